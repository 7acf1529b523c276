/* One pass a second over the members' host names. It never waits for a lookup. */
#include "node/operations/maintenance/peer_names.h"

#include "base/log.h"
#include "io/resolver.h"
#include "node/core/cluster/problems.h"
#include "node/core/runtime/rounds.h"
#include "replication/addresses.h"

#include <stdio.h>

enum { SLOW_MS = 3000 };

enum severity { RESOLVED, SLOW, FAILED, UNKNOWN };

struct finding {
    enum severity severity;
    char member[64], host[RESOLVER_HOST_SIZE];
    const char *why;
};

struct peer_names {
    struct rounds rounds;
    struct services *services;
    const struct config *config;
    struct buf saved;
    bool save_failed;
    pthread_mutex_t lock; /* for changing `worst`, and for other threads that read it */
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
    char *text = mem_strndup(address);
    if (resolver_split(text, f.host, &port) && f.host[0] && f.host[0] != '*' && !strchr(f.host, ':') &&
        !resolver_address_parse(f.host, &literal)) {
        resolver_watch(f.host, &answer);
        peer_addresses_add(&pass->text, f.host, &answer);
        f.severity = severity_of(&answer);
        f.why = answer.error ? answer.error : "a lookup takes more than 3 s";
    }
    mem_free(text);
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
    pthread_mutex_lock(&p->lock);
    p->worst = *f;
    pthread_mutex_unlock(&p->lock);
}

static void save(struct peer_names *p, struct slice text)
{
    struct err_detail e;
    if (slice_eq(text, buf_slice(&p->saved)))
        return;
    bool failed = peer_addresses_save(p->config->data, text, &e) != 0;
    if (!failed) {
        buf_clear(&p->saved);
        buf_append_slice(&p->saved, text);
    } else if (!p->save_failed) {
        log_event(LOG_WARN, "peer addresses not saved", LOG_S("why", e.text));
    }
    p->save_failed = failed;
}

static void pass_run(void *arg)
{
    struct peer_names *p = arg;
    struct pass pass = {.config = p->config};
    struct replication_now now;
    struct store_view *v;
    replication_now(p->services->replication, &now);
    if (store_view_open(p->services->store, &v) != 0)
        return;
    store_member_each(v, member_watch, &pass);
    store_view_close(&v);
    address_watch(&pass, slice_str(p->config->peer_listen));
    finding_publish(p, &pass.worst);
    if (now.level) /* a store that is being rebuilt lacks members */
        save(p, buf_slice(&pass.text));
    buf_close(&pass.text);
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

static void overrides_check(struct store *store, struct slice overrides)
{
    struct slice name, address;
    struct store_view *v;
    if (store_view_open(store, &v) != 0)
        return;
    while (peer_override_next(&overrides, &name, &address)) {
        struct member_search search = {.name = name};
        char *text = mem_strndup(name);
        store_member_each(v, member_match, &search);
        if (!search.found)
            log_event(LOG_WARN, "unknown member in peer addresses", LOG_S("member", text));
        mem_free(text);
    }
    store_view_close(&v);
}

struct peer_names *peer_names_start(struct services *s, const struct config *c)
{
    struct peer_names *p = mem_alloc(sizeof *p);
    *p = (struct peer_names){
        .rounds = {.name = "peer-names", .rest_s = 1, .work = pass_run, .arg = p}, .services = s, .config = c};
    pthread_mutex_init(&p->lock, NULL);
    if (c->peer_addresses)
        overrides_check(s->store, slice_str(c->peer_addresses));
    rounds_start(&p->rounds);
    return p;
}

/* The text names the member and not its host, because the status page shows no addresses. */
void peer_names_problems(struct peer_names *p, struct member_problems *out)
{
    if (!p)
        return;
    pthread_mutex_lock(&p->lock);
    const struct finding *f = &p->worst;
    if (f->severity != RESOLVED)
        member_problems_add(out, PROBLEM_PEER_NAME,
                            "it %s the host name of %s (%s), and %s: check the DNS record and the name servers in "
                            "/etc/resolv.conf",
                            f->severity == SLOW ? "is slow to resolve" : "cannot resolve", f->member, f->why,
                            f->severity == UNKNOWN ? "knows no address for it" : "uses its last known address");
    pthread_mutex_unlock(&p->lock);
}

void peer_names_stop(struct peer_names **p)
{
    if (!*p)
        return;
    rounds_stop(&(*p)->rounds);
    pthread_mutex_destroy(&(*p)->lock);
    buf_close(&(*p)->saved);
    mem_free(*p);
    *p = NULL;
}
