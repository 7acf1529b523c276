#include "node/transport/outbound/queue/deliver/sign.h"

#include "base/auto.h"
#include "base/log.h"
#include "node/core/cluster/sealed.h"
#include "node/transport/outbound/alignment.h"
#include "protocol/mime/address.h"
#include "protocol/mime/text.h"
#include "store/domains.h"

#include <stdio.h>

enum { PIECE = 256 * 1024, FROM_WITHIN = 64 * 1024 /* octets of a header; a From behind that is for nobody's eyes */ };

/* ---- whose it is ---- */

static bool host_take(void *arg, const struct mime_address *a)
{
    struct signing *s = arg;
    if (a->kind != MIME_ADDRESS_MAILBOX || a->host.n == 0)
        return true;
    snprintf(s->domain, sizeof s->domain, "%.*s", (int)a->host.n, (const char *)a->host.p);
    return false;
}

static void from_read(struct signing *s)
{
    struct header_field f;
    struct slice header = slice_first(s->message, FROM_WITHIN);
    for (size_t at = 0; header_next(header, &at, &f);)
        if (slice_ieq(f.name, SLICE_LITERAL("from"))) {
            AUTO_BUF line = {};
            header_unfold(f.value, &line);
            mime_address_each(buf_slice(&line), host_take, s);
            return;
        }
}

static bool keys_load(struct signing *s, struct store_view *v, struct slice domain)
{
    char name[300];
    struct slice text;
    if (!dkim_keys_setting(domain, name, sizeof name) || store_setting_get(v, slice_str(name), &text))
        return false;
    if (s->only_for && !slice_eq(store_domain_primary(v, slice_str(name + strlen("dkim."))), *s->only_for))
        return false;
    buf_set(&s->text, text);
    dkim_keys_read(buf_slice(&s->text), &s->keys);
    memmove(s->domain, name + strlen("dkim."), strlen(name) - strlen("dkim.") + 1);
    return s->keys.n > 0;
}

static bool keys_find(struct signing *s, struct slice sender)
{
    AUTO_VIEW v = nullptr;
    s->domain[0] = 0;
    s->keys.n = 0;
    from_read(s);
    if (store_view_open(s->ground->services->store, &v))
        return false;
    char host[sizeof s->domain];
    memcpy(host, s->domain, sizeof host);
    return keys_load(s, v, slice_str(host)) || keys_load(s, v, slice_from(sender, slice_find(sender, '@') + 1));
}

/* ---- signing, on the compute pool ---- */

static int key_open(const struct signing *s, const struct dkim_key *k, struct sign_key **key_r)
{
    char setting[300];
    AUTO_SECRET der = {};
    *key_r = keyring_get(s->ring, k->sealed);
    if (*key_r)
        return 0;
    dkim_keys_setting(slice_str(s->domain), setting, sizeof setting);
    int rc = secret_open(s->ground->services->replication, setting, k->sealed, &der);
    if (rc == 0)
        rc = sign_key_read(buf_slice(&der), key_r);
    if (rc == 0)
        keyring_put(s->ring, k->sealed, *key_r);
    return rc;
}

static int sign_with(struct signing *s, const struct dkim_key *k, struct slice header, const uint8_t hash[SIGN_HASH])
{
    struct sign_key *key = NULL;
    int rc = key_open(s, k, &key);
    if (rc == 0) {
        int64_t time_ms = s->time_ms ? s->time_ms : replication_clock_ms(s->ground->services->replication);
        const struct dkim_signer signer = {slice_str(s->domain), k->selector, key, time_ms / 1000};
        dkim_sign(&signer, header, hash, &s->fields);
    }
    sign_key_free(&key);
    return rc;
}

static void sign_all(struct signing *s)
{
    uint8_t hash[SIGN_HASH];
    struct slice header = slice_first(s->message, s->header_n);
    dkim_body_end(&s->body, hash);
    for (unsigned kind = 0; kind < 2; kind++)
        for (unsigned i = s->keys.n; i-- > 0 && s->status == 0;)
            if (s->chosen[kind] >> i & 1)
                s->status = sign_with(s, &s->keys.key[i], header, s->hash ? s->hash : hash);
}

static void work(struct compute_job *job)
{
    struct signing *s = container_of(job, struct signing, job);
    struct slice piece = slice_first(slice_from(s->message, s->hashed), PIECE);
    dkim_body_feed(s->body, piece);
    s->hashed += piece.n;
    job->more = s->hashed < s->message.n;
    if (!job->more)
        sign_all(s);
}

static void signed_home(struct task *t)
{
    struct signing *s = container_of(t, struct signing, job.task);
    ground_job_end(s->ground);
    if (s->status)
        log_event(LOG_ERROR, "mail is not signed", LOG_S("domain", s->domain), LOG_E("error", s->status));
    s->done(s, s->status);
}

static void sign_begin(struct signing *s)
{
    s->header_n = header_length(s->message);
    s->hashed = s->header_n;
    s->body = dkim_body_new(true, UINT64_MAX);
    s->job = (struct compute_job){.task.run = signed_home, .home = ground_home(s->ground), .work = work};
    ground_job_begin(s->ground);
    compute_submit(s->ground->services->compute, &s->job);
}

/* ---- which keys are published ---- */

static void key_next(struct signing *s);

static void key_looked_up(struct dns_lookup *l, const struct dns_answer *a)
{
    struct signing *s = container_of(l, struct signing, lookup);
    const struct dkim_key *k = &s->keys.key[s->at];
    const char *text = a->texts;
    /* Without an answer this one may not be published yet, and older ones not any more: one of them all is. */
    for (unsigned i = s->wanted == ROUTE_DKIM_ALL ? 0 : s->at; a->result == DNS_TEMPORARY && i <= s->at; i++)
        if (s->keys.key[i].kind == k->kind)
            s->chosen[k->kind] |= 1u << i;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n && !s->chosen[k->kind]; i++, text += strlen(text) + 1)
        if (dkim_key_shown(k, slice_str(text)))
            s->chosen[k->kind] = 1u << s->at;
    key_next(s);
}

static void key_next(struct signing *s)
{
    char name[DKIM_KEY_NAME_MAX + 300]; /* what is longer than a name may be is none: DNS says so */
    while (s->at > 0) {
        const struct dkim_key *k = &s->keys.key[--s->at];
        if (s->chosen[k->kind] || s->wanted == (k->kind == SIGN_RSA ? ROUTE_DKIM_ED25519 : ROUTE_DKIM_RSA))
            continue;
        snprintf(name, sizeof name, "%.*s._domainkey.%s", (int)k->selector.n, (const char *)k->selector.p, s->domain);
        dns_ask(s->dns, DNS_TXT, name, &s->lookup);
        return;
    }
    if (s->chosen[SIGN_RSA] || s->chosen[SIGN_ED25519])
        sign_begin(s);
    else /* no record was published yet: nobody expects a signature */
        s->done(s, 0);
}

/* ---- life ---- */

void signing_init(struct signing *s, struct ground *g, struct dns *dns, struct keyring *keys,
                  void (*done)(struct signing *s, int status))
{
    *s = (struct signing){.ground = g, .dns = dns, .ring = keys, .done = done, .lookup.done = key_looked_up};
}

int signing_begin(struct signing *s, struct slice message, const uint8_t *hash, struct slice sender)
{
    s->message = hash ? slice_first(message, header_length(message)) : message;
    s->hash = hash;
    s->status = 0;
    buf_clear(&s->fields);
    memset(s->chosen, 0, sizeof s->chosen);
    if (author_is_unchecked(slice_first(message, header_length(message))) || !keys_find(s, sender))
        return 0;
    s->at = s->keys.n;
    key_next(s);
    return 1;
}

void signing_close(struct signing *s)
{
    dns_cancel(&s->lookup);
    buf_close(&s->text);
    buf_close(&s->fields);
}
