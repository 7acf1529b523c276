#include "node/frontend/tls/acme/served.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/frontend/tls/certificates.h"

#include <stdio.h>

enum { AGAIN_MS = 2000, FAILURES_TOLD = 3 /* of a renewal, which begins early enough for more */ };

struct served {
    struct services *services;
    struct tls *tls;
    _Atomic bool changed;
    _Atomic unsigned lacking; /* names */
    int64_t next_ms;
    uint64_t mark;                               /* of all that clients see now */
    unsigned refused;                            /* of these: what TLS does not take */
    char refused_name[CERTIFICATE_NAME_MAX + 1]; /* the first of them */
    char problem[400];
};

static double lacking_read(void *arg)
{
    return atomic_load((_Atomic unsigned *)arg);
}

struct served *served_new(struct services *s, struct tls *t, struct metrics *m)
{
    struct served *v = mem_zalloc(sizeof *v);
    v->services = s;
    v->tls = t;
    atomic_store(&v->changed, true);
    metrics_gauge(m, "merlion_certificates_lacking",
                  "Names in the certificates setting for which the cluster cannot obtain a certificate", NULL,
                  lacking_read, &v->lacking);
    return v;
}

void served_free(struct served **s)
{
    mem_free(PTR_TAKE(*s));
}

void served_changed(struct served *s)
{
    atomic_store(&s->changed, true);
}

/* ---- trouble ---- */

static void problem_find(struct served *s, struct store_view *v, const struct certificates_wish *w)
{
    struct certificate_trouble t;
    struct certificate_kept c;
    unsigned lacking = s->refused;
    s->problem[0] = 0;
    if (s->refused)
        snprintf(s->problem, sizeof s->problem,
                 "no new certificate for %s: the stored certificate is unusable: request another with mailctl "
                 "certificate renew",
                 s->refused_name);
    for (unsigned i = 0; i < w->n; i++) {
        unsigned told = certificate_get(v, w->names[i], &c) ? FAILURES_TOLD : 1;
        if (!certificate_fails(v, w, w->names[i], &t) || t.failures < told)
            continue;
        if (lacking++ == 0)
            snprintf(s->problem, sizeof s->problem, "no new certificate for %s: %.*s", w->names[i],
                     (int)slice_first(t.why, 200).n, (const char *)t.why.p);
    }
    atomic_store(&s->lacking, lacking);
}

/* ---- what clients see ---- */

/* Appends the open key. ERR_UNAVAILABLE: not yet. */
static int key_open(struct served *s, const char *name, const struct certificate_kept *c, struct buf *key)
{
    char setting[CERTIFICATE_SETTING_MAX];
    certificate_setting(name, setting);
    return secret_open(s->services->replication, setting, c->key, key);
}

/* Tells TLS when there are others than it has. names: of each. */
static void show(struct served *s, const struct tls_given *given, const char *const *names, unsigned n)
{
    struct buf marks = {0};
    uint64_t refused[2];
    for (unsigned i = 0; i < n; i++)
        buf_put_u64(&marks, checksum64(given[i].chain));
    uint64_t mark = n ? checksum64(buf_slice(&marks)) : 0;
    buf_close(&marks);
    if (mark == s->mark)
        return;
    s->mark = mark;
    s->refused = 0;
    tls_given_set(s->tls, given, n, refused);
    for (unsigned i = 0; i < n; i++) {
        if (!(refused[i / 64] >> i % 64 & 1))
            continue;
        if (s->refused++ == 0)
            snprintf(s->refused_name, sizeof s->refused_name, "%s", names[i]);
        log_event(LOG_ERROR, "a certificate of the cluster's cannot be used", LOG_S("name", names[i]));
    }
    log_event(LOG_INFO, "clients get the cluster's certificates", LOG_U("certificates", n - s->refused));
}

/* False: not all can be opened yet. */
static bool certificates_take(struct served *s, struct store_view *v, const struct certificates_wish *w)
{
    struct tls_given given[CERTIFICATES_MAX];
    struct buf keys[CERTIFICATES_MAX] = {{0}};
    const char *names[CERTIFICATES_MAX];
    unsigned n = 0;
    bool all = true;
    for (unsigned i = 0; i < w->n; i++) {
        struct certificate_kept c;
        if (!certificate_get(v, w->names[i], &c))
            continue;
        int r = key_open(s, w->names[i], &c, &keys[i]);
        all = all && r != ERR_UNAVAILABLE;
        if (r)
            continue;
        names[n] = w->names[i];
        given[n++] = (struct tls_given){c.chain, buf_slice(&keys[i])};
    }
    show(s, given, names, n);
    for (unsigned i = 0; i < w->n; i++)
        buf_wipe(&keys[i]);
    return all;
}

static bool look(struct served *s, struct certificates_wish *w)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->services->store, &v))
        return false;
    if (certificates_wish_get(v, w))
        w->n = 0;
    bool all = certificates_take(s, v, w);
    problem_find(s, v, w);
    if (!all && !s->problem[0]) /* after a start for a second or two; after a restore without keys until it is done */
        snprintf(s->problem, sizeof s->problem,
                 "no new certificate for names whose keys cannot be decrypted: run mailctl certificate renew "
                 "--new-account to create new keys");
    return all;
}

int served_run(struct background_job *job)
{
    struct served *s = job->state;
    int64_t now = clock_steady_ms();
    if (now < s->next_ms || !atomic_exchange(&s->changed, false))
        return BACKGROUND_IDLE;
    struct certificates_wish *w = mem_alloc(sizeof *w);
    const bool is_complete = look(s, w);
    if (!is_complete) {
        atomic_store(&s->changed, true);
        s->next_ms = now + AGAIN_MS;
    }
    mem_free(w);
    return is_complete && !s->refused ? 0 : err_set(&job->error, ERR_UNAVAILABLE, "%s", s->problem);
}

const char *served_problem(const struct served *s)
{
    return s->problem;
}
