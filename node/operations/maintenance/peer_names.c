/* One pass over the members' host names. It never waits for a lookup. */
#include "node/operations/maintenance/peer_names.h"

#include "base/auto.h"
#include "base/log.h"
#include "io/resolver.h"
#include "replication/addresses.h"
#include "replication/condition.h"

#include <stdio.h>

enum { SLOW_MS = 3000 };

enum severity { RESOLVED, SLOW, FAILED, UNKNOWN };

struct finding {
    enum severity severity;
    char member[64], host[RESOLVER_HOST_SIZE];
    const char *why;
};

struct peer_names {
    const struct config *config;
    struct buf saved;
    bool has_run, save_failed;
    struct finding worst;
};

struct pass {
    const struct config *config;
    struct buf text;
    struct finding worst;
};

static enum severity severity_of(const struct resolver_answer *a)
{
    if (a->error && (!a->pending || a->lookup_ms >= SLOW_MS))
        return a->n ? FAILED : UNKNOWN;
    return a->lookup_ms >= SLOW_MS ? SLOW : RESOLVED;
}

static struct finding address_watch(struct pass *pass, struct slice address)
{
    struct finding f = {.severity = RESOLVED};
    struct resolver_answer answer;
    union resolver_address literal;
    uint16_t port;
    AUTO_FREE char *text = mem_strndup(address);
    if (resolver_split(text, f.host, &port) && f.host[0] && f.host[0] != '*' && !strchr(f.host, ':') &&
        !resolver_address_parse(f.host, &literal)) {
        resolver_watch(f.host, &answer);
        peer_addresses_add(&pass->text, f.host, &answer);
        f.severity = severity_of(&answer);
        f.why = answer.error ? answer.error : "a lookup takes more than 3 s";
    }
    return f;
}

/* No link depends on this node's own name, or on that of a node which is only invited. */
static bool member_watch(void *arg, const struct store_member *m)
{
    struct pass *pass = arg;
    if (m->pins.n == 0)
        return true;
    struct finding f = address_watch(pass, peer_address(pass->config->peer_addresses, m->name, m->address));
    snprintf(f.member, sizeof f.member, "%.*s", (int)m->name.n, (const char *)m->name.p);
    if (f.severity > pass->worst.severity && strcmp(f.member, pass->config->name) != 0)
        pass->worst = f;
    return true;
}

static void finding_publish(struct peer_names *p, const struct finding *f)
{
    if (f->severity == p->worst.severity && f->why == p->worst.why && strcmp(f->host, p->worst.host) == 0)
        return;
    if (f->severity == RESOLVED)
        log_event(LOG_INFO, "peer names resolve again");
    else
        log_event(LOG_WARN, "peer name lookup failing", LOG_S("member", f->member), LOG_S("host", f->host),
                  LOG_S("why", f->why), LOG_S("address", f->severity == UNKNOWN ? "unknown" : "remembered"));
    p->worst = *f;
}

static int save(struct peer_names *p, struct slice text, struct err_detail *e)
{
    if (slice_eq(text, buf_slice(&p->saved)))
        return 0;
    int rc = peer_addresses_save(p->config->data, text, e);
    if (rc == 0) {
        buf_set(&p->saved, text);
    } else if (!p->save_failed) {
        log_event(LOG_WARN, "peer addresses not saved", LOG_S("why", e->text));
    }
    p->save_failed = rc != 0;
    return rc;
}

struct member_search {
    struct slice name;
    bool found;
};

static bool member_match(void *arg, const struct store_member *m)
{
    struct member_search *search = arg;
    search->found = slice_eq(m->name, search->name);
    return !search->found;
}

static void overrides_check(struct store_view *v, struct slice overrides)
{
    struct slice name, address;
    while (peer_override_next(&overrides, &name, &address)) {
        struct member_search search = {.name = name};
        AUTO_FREE char *text = mem_strndup(name);
        store_member_each(v, member_match, &search);
        if (!search.found)
            log_event(LOG_WARN, "unknown member in peer addresses", LOG_S("member", text));
    }
}

/* The text names the member and not its host, because the status page shows no addresses. */
static void problem_add(const struct finding *f, struct conditions *out)
{
    if (f->severity != RESOLVED)
        condition_add(out, CONDITION_PEER_NAME_LOOKUP, "it %s the host name of %s (%s), and %s",
                      f->severity == SLOW ? "is slow to resolve" : "cannot resolve", f->member, f->why,
                      f->severity == UNKNOWN ? "knows no address for it" : "uses its last known address");
}

static int pass_run(struct background_job *job)
{
    struct peer_names *p = job->state;
    struct pass pass = {.config = p->config};
    struct store_view *v;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    if (!p->has_run)
        overrides_check(v, slice_str(p->config->peer_addresses));
    p->has_run = true;
    store_member_each(v, member_watch, &pass);
    store_view_close(&v);
    address_watch(&pass, slice_str(p->config->peer_listen));
    finding_publish(p, &pass.worst);
    problem_add(&p->worst, &job->conditions);
    if (job->now.level) /* a store that is being rebuilt lacks members */
        rc = save(p, buf_slice(&pass.text), &job->error);
    buf_close(&pass.text);
    return rc;
}

struct peer_names *peer_names_new(const struct config *c)
{
    struct peer_names *p = mem_zalloc(sizeof *p);
    p->config = c;
    return p;
}

static void peer_names_close(struct background_job *job)
{
    struct peer_names *p = job->state;
    buf_close(&p->saved);
    mem_free(p);
}

const struct background_calls peer_names_job = {.run = pass_run, .close = peer_names_close};
