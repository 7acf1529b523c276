#include "node/transport/outbound/queue/deliver/tokens.h"

#include "base/clock.h"
#include "node/transport/outbound/queue/deliver/attempt.h"
#include "node/core/settings/route_credentials.h"
#include "protocol/oauth/oauth.h"

enum { REQUEST_INTERVAL_MS = 10000 }; /* after a failure, or a token that does not work */

struct token {
    struct list link, lookups;
    struct buf key;  /* the user and the credentials */
    struct buf text; /* NUL-terminated; empty after a failure */
    struct smtp_outcome failure;
    int64_t asked_ms, until_ms; /* steady */
    bool is_pending;
    struct fetch fetch;
};

static void request_end(struct token *k, int status, const char *why)
{
    k->is_pending = false;
    if (status == 0) {
        buf_append_byte(&k->text, 0);
        return;
    }
    buf_wipe(&k->text);
    k->until_ms = clock_steady_ms() + REQUEST_INTERVAL_MS;
    outcome_set(&k->failure, SMTP_DEFERRED, status == ERR_DENIED ? "4.7.8" : "4.4.1", "no OAuth token: %.400s", why);
}

static void lookups_answer(struct token *k)
{
    while (!k->is_pending && !list_empty(&k->lookups)) {
        struct token_lookup *l = container_of(k->lookups.next, struct token_lookup, waiting);
        list_remove(&l->waiting);
        if (buf_len(&k->text) > 0)
            l->done(l, (const char *)buf_slice(&k->text).p, NULL);
        else
            l->done(l, NULL, &k->failure);
    }
}

static void fetched(struct fetch *f, const struct fetch_response *r, const char *why)
{
    struct token *k = container_of(f, struct token, fetch);
    struct err_detail e = {{0}};
    int64_t usable_ms = 0;
    int rc = r ? oauth_response_parse(r->status, r->body, &k->text, &usable_ms, &e) : ERR_UNAVAILABLE;
    k->until_ms = k->asked_ms + usable_ms;
    request_end(k, rc, r ? e.text : why);
    lookups_answer(k);
}

static void request_begin(struct tokens *t, struct token *k, const char *user, const char *credentials)
{
    struct oauth_credentials c;
    struct err_detail e;
    struct buf body = {0};
    buf_wipe(&k->text);
    k->asked_ms = clock_steady_ms();
    if (route_credentials_parse(credentials, &c, &e) != 0) {
        request_end(k, ERR_DENIED, e.text);
        return;
    }
    if (oauth_request_write(&c, user, replication_clock_ms(t->ground->services->replication), &body) == 0) {
        k->is_pending = true;
        k->fetch = (struct fetch){.url = c.token_uri,
                                  .type = OAUTH_REQUEST_TYPE,
                                  .post = buf_slice(&body),
                                  .trust = t->trust,
                                  .dns = t->dns,
                                  .body_max = OAUTH_RESPONSE_MAX,
                                  .any_status = true,
                                  .done = fetched};
        fetch_begin(&k->fetch, t->http);
    } else {
        request_end(k, ERR_DENIED, "user= is not valid");
    }
    buf_wipe(&body);
    oauth_credentials_close(&c);
}

static struct token *token_get(struct tokens *t, const char *user, const char *credentials)
{
    struct buf key = {0};
    buf_printf(&key, "%s %s", user, credentials);
    LIST_EACH_OF(struct token, k, &t->all, link) {
        if (slice_eq(buf_slice(&k->key), buf_slice(&key))) {
            buf_wipe(&key);
            return k;
        }
    }
    struct token *k = mem_zalloc(sizeof *k);
    k->key = key;
    list_init(&k->lookups);
    list_append(&t->all, &k->link);
    return k;
}

static bool has_expired(const struct token *k)
{
    return !k->is_pending && clock_steady_ms() >= k->until_ms;
}

void token_ask(struct tokens *t, const char *user, const char *credentials, struct token_lookup *l)
{
    struct token *k = token_get(t, user, credentials);
    const bool is_first = list_empty(&k->lookups); /* otherwise a request, or a caller up the stack, answers it */
    list_append(&k->lookups, &l->waiting);
    if (is_first && has_expired(k))
        request_begin(t, k, user, credentials);
    if (is_first)
        lookups_answer(k);
}

void token_refused(struct tokens *t, const char *token)
{
    LIST_EACH_OF(struct token, k, &t->all, link)
        if (slice_eq(buf_slice(&k->text), slice_make(token, strlen(token) + 1)) &&
            k->until_ms > k->asked_ms + REQUEST_INTERVAL_MS)
            k->until_ms = k->asked_ms + REQUEST_INTERVAL_MS;
}

void tokens_flush(struct tokens *t)
{
    LIST_EACH(it, tmp, &t->all)
        container_of(it, struct token, link)->until_ms = 0;
}

static void token_free(struct token *k)
{
    fetch_cancel(&k->fetch);
    list_remove(&k->link);
    buf_wipe(&k->key);
    buf_wipe(&k->text);
    mem_free(k);
}

void tokens_tick(struct tokens *t)
{
    LIST_EACH(it, tmp, &t->all)
        if (has_expired(container_of(it, struct token, link)))
            token_free(container_of(it, struct token, link));
}

void tokens_close(struct tokens *t)
{
    LIST_EACH(it, tmp, &t->all)
        token_free(container_of(it, struct token, link));
}
