#include "node/operations/monitor/alert_channel.h"

#include "base/text.h"
#include "node/core/cluster/sealed.h"
#include "node/core/runtime/fetch.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "protocol/smtp/path.h"
#include "store/domain_place.h"

#include <stdio.h>

enum { ADDRESSES_MAX = 16, WEBHOOKS_MAX = 8 };

const char *alert_channel_kind_name(enum alert_channel_kind kind)
{
    return (const char *const[]){"mailbox", "mail", "json", "slack", "teams", "alertmanager"}[kind];
}

/* NULL: it is there already, or the list is full, which the last channel then reports. */
static struct alert_channel *channel_add(struct alert_channels *all, enum alert_channel_kind kind, struct slice name,
                                         struct slice destination)
{
    struct alert_channel c = {.kind = kind, .name = arena_str(&all->arena, name)};
    const struct body_hash hash = body_hash_of(destination);
    snprintf(c.id, sizeof c.id, "%016llx", (unsigned long long)(get_le64(hash.b) ^ (uint64_t)kind));
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->list[i].id, c.id) == 0)
            return NULL;
    if (all->n == ALERT_CHANNELS_MAX) {
        all->list[all->n - 1].error = "alerts have too many recipients, so this and later ones get none";
        return NULL;
    }
    all->list[all->n] = c;
    return &all->list[all->n++];
}

/* ---- mail ---- */

static void address_add(struct alert_channels *all, struct store_view *v, struct slice address, bool is_explicit)
{
    struct letter *l = mem_zalloc(sizeof *l);
    bool found = letter_to(l, v, address);
    if (found ? l->account_n > 0 : is_explicit) {
        struct alert_channel *c = channel_add(all, ALERT_MAILBOX, address, address);
        if (c && !found)
            c->error = "the address is unknown, locked or over quota";
    }
    const char *remote = l->foreign.text;
    for (unsigned i = 0; found && i < l->foreign.count; i++, remote += strlen(remote) + 1)
        channel_add(all, ALERT_MAIL, slice_str(remote), slice_str(remote));
    mem_free(l);
}

/* Without the setting, only the domain of the host name is known to be the operator's. Another may be a customer's. */
static void postmaster_add(struct alert_channels *all, struct store_view *v, const char *hostname)
{
    struct buf address = {0};
    buf_append_slice(&address, slice_trim(setting_value(v, SETTING_POSTMASTER)));
    for (struct slice d = slice_str(hostname); d.n && !buf_len(&address); d = slice_from(d, slice_find(d, '.') + 1))
        if (store_domain_place(v, d) != DOMAIN_OUTSIDE)
            buf_printf(&address, "postmaster@%.*s", (int)d.n, (const char *)d.p);
    if (buf_len(&address) > 0)
        address_add(all, v, buf_slice(&address), false);
    buf_close(&address);
}

static bool accepts_mail(struct store_view *v, struct slice address)
{
    struct letter *l = mem_zalloc(sizeof *l);
    struct smtp_path path;
    size_t used;
    buf_printf(&l->text, "<%.*s>", (int)address.n, (const char *)address.p);
    bool accepts = smtp_path_parse(buf_slice(&l->text), SMTP_PATH_RETURN, &path, &used) == SMTP_PATH_OK &&
                   used == buf_len(&l->text) && letter_to(l, v, address);
    letter_close(l);
    mem_free(l);
    return accepts;
}

int alert_to_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct slice address;
    bool is_off = slice_eq(value, SLICE_LITERAL("none"));
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ') /* renames and removals know no other separator */
            return err_set(e, ERR_INVALID, "%s: write the addresses on one line, separated by spaces", name);
    for (unsigned n = 0; !is_off && (address = slice_token(&value, "")).n > 0; n++) {
        if (n == ADDRESSES_MAX)
            return err_set(e, ERR_INVALID, "%s: at most %d addresses are allowed", name, ADDRESSES_MAX);
        if (!accepts_mail(v, address))
            return err_set(e, ERR_INVALID, "%s: %.*s is not an address that accepts mail; separate several with spaces",
                           name, (int)address.n, (const char *)address.p);
    }
    return 0;
}

/* ---- webhooks ---- */

/* ALERT_CHANNEL_KINDS: the word is no webhook format. */
static enum alert_channel_kind format_find(struct slice word)
{
    enum alert_channel_kind kind = ALERT_JSON;
    while (kind < ALERT_CHANNEL_KINDS && !slice_eq(word, slice_str(alert_channel_kind_name(kind))))
        kind++;
    return kind;
}

/* The messages quote nothing, because they go to the log. */
int alert_webhooks_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    struct slice format;
    for (unsigned n = 1; (format = slice_token(&value, "")).n > 0; n++) {
        struct slice url = slice_token(&value, "");
        if (n > WEBHOOKS_MAX)
            return err_set(e, ERR_INVALID, "%s: at most %d webhooks are allowed", name, WEBHOOKS_MAX);
        if (format_find(format) == ALERT_CHANNEL_KINDS || !(fetch_url_is_valid(url) || secret_is_sealed(url)))
            return err_set(e, ERR_INVALID,
                           "%s: webhook %u: expected json, slack, teams or alertmanager, and then an HTTP or HTTPS URL",
                           name, n);
    }
    return 0;
}

static void webhooks_add(struct alert_channels *all, struct replication *r, struct slice text)
{
    enum alert_channel_kind kind;
    for (unsigned n = 1; (kind = format_find(slice_token(&text, ""))) != ALERT_CHANNEL_KINDS; n++) {
        char name[32];
        struct buf url = {0};
        struct slice sealed = slice_token(&text, "");
        bool opened = secret_open(r, setting_name(SETTING_ALERT_WEBHOOKS), sealed, &url) == 0;
        snprintf(name, sizeof name, "webhook %u", n);
        struct alert_channel *c = channel_add(all, kind, slice_str(name), opened ? buf_slice(&url) : sealed);
        if (c && opened)
            c->url = arena_str(&all->arena, buf_slice(&url));
        else if (c)
            c->error = "its URL cannot be decrypted, so set alert.webhooks again";
        buf_wipe(&url);
    }
}

/* ---- the list ---- */

void alert_channels_read(struct alert_channels *all, struct replication *r, struct store_view *v, const char *hostname)
{
    struct slice to = slice_trim(setting_value(v, SETTING_ALERT_TO)), address;
    alert_channels_close(all);
    webhooks_add(all, r, setting_value(v, SETTING_ALERT_WEBHOOKS));
    if (to.n == 0)
        postmaster_add(all, v, hostname);
    else if (!slice_eq(to, SLICE_LITERAL("none")))
        while ((address = slice_token(&to, "")).n > 0)
            address_add(all, v, address, true);
}

void alert_channels_close(struct alert_channels *all)
{
    for (unsigned i = 0; i < all->n; i++)
        if (all->list[i].url)
            mem_wipe(all->list[i].url, strlen(all->list[i].url));
    arena_close(&all->arena);
    memset(all, 0, sizeof *all);
}
