#include "node/frontend/tls/acme/renewal.h"

#include "base/hash.h"
#include "base/log.h"
#include "node/frontend/tls/acme/acme.h"

#include <stdio.h>

/* Intervals between polls (RFC 9773 4.3). */
enum { POLL_MIN_S = 60, POLL_FAILED_S = 3600, POLL_DEFAULT_S = 6 * 3600, POLL_MAX_S = 24 * 3600 };

static int64_t keep_now_ms(const struct keep *k)
{
    return replication_trusted_ms(k->services->replication);
}

int64_t renewal_time(struct renewal *r, const struct acme_window *w, const struct acme_certificate *validity,
                     int64_t now_ms)
{
    int64_t due = w->start_ms + (int64_t)(r->chain_mark % (uint64_t)(w->end_ms - w->start_ms));
    int64_t latest = validity->ends_ms - (validity->ends_ms - validity->from_ms) / 20;
    if (due > latest)
        due = latest;
    if (!r->has_window) {
        r->has_window = true;
        r->not_before_ms = r->overdue ? now_ms + acme_rest_ms(r->overdue) : now_ms;
        r->overdue = due <= now_ms ? r->overdue + 1 : 0;
    }
    return due > r->not_before_ms ? due : r->not_before_ms;
}

void renewal_id_get(struct keep *k, const char *name, char id_r[ACME_RENEWAL_ID_MAX])
{
    struct acme_certificate validity;
    AUTO_BUF chain = {};
    int64_t due_ms;
    id_r[0] = 0;
    if (keep_chain(k, name, &chain, &due_ms))
        acme_renewal_id(buf_slice(&chain), id_r, &validity);
}

/* Is it time to ask about this name? Appends its chain. */
static bool is_due(struct renewal *r, struct keep *k, const char *name, struct buf *chain, int64_t *due_ms_r)
{
    if (!keep_chain(k, name, chain, due_ms_r))
        return false;
    uint64_t mark = checksum64(buf_slice(chain));
    if (mark != r->chain_mark)
        *r = (struct renewal){.chain_mark = mark, .overdue = r->overdue};
    return keep_now_ms(k) >= r->next_ms;
}

bool renewals_are_due(struct renewals *all, struct keep *k)
{
    AUTO_BUF chain = {};
    int64_t due_ms;
    bool any = false;
    for (unsigned i = 0; i < k->wish.n && !any; i++) {
        buf_clear(&chain);
        any = is_due(&all->names[i], k, k->wish.names[i], &chain, &due_ms);
    }
    return any;
}

static unsigned poll_interval_s(const struct acme_client *c)
{
    if (c->retry_s == 0)
        return c->status >= 500 ? POLL_FAILED_S : POLL_DEFAULT_S;
    return c->retry_s < POLL_MIN_S ? POLL_MIN_S : c->retry_s > POLL_MAX_S ? POLL_MAX_S : c->retry_s;
}

/* Sets r->next_ms. An error means that the CA cannot be asked about other names either. */
static int ask(struct renewal *r, struct keep *k, struct acme_client *c, const char *name, struct slice chain,
               int64_t due_ms, struct err_detail *e)
{
    char id[ACME_RENEWAL_ID_MAX], url[ACME_URL_MAX + ACME_RENEWAL_ID_MAX + 1];
    struct acme_certificate validity;
    struct acme_window window;
    int64_t now = keep_now_ms(k);
    size_t base_n = strlen(c->at.renewal);
    if (base_n == 0 || !acme_renewal_id(chain, id, &validity) || validity.ends_ms <= now) {
        r->next_ms = now + (int64_t)POLL_MAX_S * 1000;
        return 0;
    }
    snprintf(url, sizeof url, "%s%s%s", c->at.renewal, c->at.renewal[base_n - 1] == '/' ? "" : "/", id);
    int rc = client_get(c, url, e);
    if (rc)
        return rc;
    r->next_ms = now + (int64_t)poll_interval_s(c) * 1000;
    if (c->status != 200 || acme_window_read(buf_slice(&c->body), &window))
        return 0;
    int64_t suggested = renewal_time(r, &window, &validity, now);
    if (suggested == due_ms)
        return 0;
    if (keep_renewal(k, name, r->chain_mark, suggested))
        r->next_ms = now + (int64_t)POLL_MIN_S * 1000;
    else
        log_event(LOG_INFO, "certificate renewal scheduled", LOG_S("name", name),
                  LOG_I("in_s", (suggested - now) / 1000));
    return 0;
}

void renewals_poll(struct renewals *all, struct keep *k, struct acme_client *c)
{
    struct err_detail e = {{0}};
    AUTO_BUF chain = {};
    int rc = client_open(c, &e);
    for (unsigned i = 0; i < k->wish.n && rc != ERR_CANCELED; i++) {
        struct renewal *r = &all->names[i];
        int64_t due_ms;
        buf_clear(&chain);
        if (!is_due(r, k, k->wish.names[i], &chain, &due_ms))
            continue;
        if (rc == 0)
            rc = ask(r, k, c, k->wish.names[i], buf_slice(&chain), due_ms, &e);
        if (rc && rc != ERR_CANCELED)
            r->next_ms = keep_now_ms(k) + (int64_t)POLL_FAILED_S * 1000;
    }
    if (rc && rc != ERR_CANCELED)
        log_event(LOG_WARN, "no certificate renewal information", LOG_S("why", e.text));
    client_close(c);
}
