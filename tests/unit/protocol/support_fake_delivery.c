/* The optional delivery operations of the fake backend (support_fake_optional.h). */
#include "tests/unit/protocol/support_fake_optional.h"

#include "base/task.h"
#include "protocol/backend_paired.h"
#include "tests/unit/protocol/support_fake_state.h"

#include <stdio.h>

enum { PAIRED_CLUSTER = 2 };

static struct fake_backend *fake_of(struct backend *b)
{
    return container_of(b, struct fake_backend, backend);
}

static bool starts(struct slice text, const char *prefix)
{
    return slice_istarts(text, slice_str(prefix));
}

static bool contains(struct slice text, const char *part)
{
    return text.n > 0 && memmem(text.p, text.n, part, strlen(part));
}

/* ---- recipients ---- */

static void remote_add(struct recipient *r, struct slice address)
{
    r->kind = RECIPIENT_LOCAL;
    memcpy(r->foreign + r->foreign_bytes, address.p, address.n);
    r->foreign_bytes += address.n;
    r->foreign[r->foreign_bytes++] = '\0';
    r->foreign_n++;
}

/* All accounts, and an address elsewhere. */
static void list_expand(struct fake_backend *fb, struct recipient *r)
{
    for (const struct fake_account *a = fb->accounts; a != NULL; a = a->next) {
        r->accounts = mem_realloc(r->accounts, (r->n + 1) * sizeof *r->accounts);
        r->accounts[r->n++] = a->id;
        r->journaled |= a->id == fb->journaled;
    }
    remote_add(r, SLICE_LITERAL("member@far.test"));
}

static void recipient(struct backend *b, struct slice address, struct recipient *r)
{
    static const struct {
        const char *prefix;
        enum recipient_kind kind;
    } kinds[] = {{"locked", RECIPIENT_LOCKED},      {"full", RECIPIENT_OVERQUOTA},
                 {"many", RECIPIENT_MANY},          {"unsure", RECIPIENT_UNSURE},
                 {"blocked", RECIPIENT_BLOCKED},    {"restricted", RECIPIENT_RESTRICTED},
                 {"suspended", RECIPIENT_SUSPENDED}};
    fake_recipient(b, address, r);
    if (r->kind != RECIPIENT_UNKNOWN)
        return;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (starts(address, kinds[i].prefix))
            r->kind = kinds[i].kind;
    if (starts(address, "list"))
        list_expand(fake_of(b), r);
    else if (starts(address, "forward"))
        remote_add(r, SLICE_LITERAL("member@far.test"));
    else if (starts(address, "old"))
        remote_add(r, address);
    if (starts(address, "list-closed"))
        snprintf(r->list, sizeof r->list, "list-closed@x.test");
}

static void list(struct backend *b, struct backend_list *op)
{
    recipient(b, op->address, &op->found);
    if (starts(op->address, "many@") && op->found.kind == RECIPIENT_MANY)
        list_expand(fake_of(b), &op->found);
    fake_defer(b, &op->op, NULL);
}

/* The sender's first digits are the outcomes of each recipient's targets. */
static bool screen(struct backend *b, struct sender_screening *s)
{
    struct slice digits = slice_first(slice_str(s->sender.envelope), strspn(s->sender.envelope, "0123"));
    (void)b;
    for (size_t i = 0; digits.n > 0 && i < s->recipient_n; i++) {
        struct screened_recipient *r = &s->recipients[i];
        for (size_t k = 0; k < r->account_n + r->remote_n; k++)
            r->outcomes[k] = (uint8_t)(digits.p[(i + k) % digits.n] - '0');
        snprintf(r->note, sizeof r->note, "entry %zu", i % 2);
    }
    return false;
}

static bool at_old_server(struct backend *b, struct slice address)
{
    (void)b;
    return starts(address, "old");
}

static void verify(struct backend *b, struct backend_verify *op)
{
    struct slice address = slice_str(op->address);
    op->result = starts(address, "old-unknown")    ? VERIFY_UNKNOWN
                 : starts(address, "old-deferred") ? VERIFY_DEFERRED
                 : starts(address, "old-loop")     ? VERIFY_LOOP
                                                   : VERIFY_EXISTS;
    if (contains(address, "staged"))
        op->account = fake_of(b)->accounts->id;
    snprintf(op->catch_all, sizeof op->catch_all, "%s", strchr(op->address, '+') ? strchr(op->address, '+') + 1 : "");
    if (starts(slice_str(op->catch_all), "old"))
        op->catch_all[0] = '\0';
    fake_defer(b, &op->op, NULL);
}

/* ---- senders ---- */

static bool sender_suspended(struct backend *b, struct slice address)
{
    (void)b;
    return starts(address, "suspended");
}

static bool relay_client(struct backend *b, const char *client)
{
    (void)client;
    return fake_of(b)->relays;
}

static bool relay_sender(struct backend *b, const char *client, struct slice sender)
{
    return relay_client(b, client) && sender.n > 1 && !starts(sender, "denied");
}

static enum relay_permission relay_begin(struct backend *b, const char *client, const char *helo, struct slice sender)
{
    (void)helo;
    return !relay_client(b, client) ? RELAY_DENIED : starts(sender, "denied") ? RELAY_SENDER_DENIED : RELAY_PERMITTED;
}

static bool relay_recipient(struct backend *b, const char *client)
{
    return b->delivery->traffic(b, client, TRAFFIC_RECIPIENT);
}

/* ---- the paired cluster, which hosts paired.test ---- */

struct mail_link {
    struct fake_backend *fb;
    const char *reply; /* to what was sent last */
};

static bool paired_any(struct backend *b)
{
    (void)b;
    return true;
}

static uint64_t paired_owner(struct backend *b, struct slice address)
{
    (void)b;
    return contains(address, "@paired.test") ? PAIRED_CLUSTER : 0;
}

static bool paired_is_hosted(struct backend *b, struct slice address)
{
    return paired_owner(b, address) || contains(address, "@x.test");
}

static void paired_locate(struct backend *b, struct backend_locate *op)
{
    op->cluster = paired_owner(b, op->address);
    fake_defer(b, &op->op, NULL);
}

static uint64_t paired_srs_issuer(struct backend *b, struct slice address, unsigned n)
{
    (void)b;
    return n < 2 && starts(address, "SRS0") ? PAIRED_CLUSTER + n : 0;
}

static struct mail_link *link_open(struct backend *b, uint64_t cluster)
{
    struct mail_link *l = mem_alloc(sizeof *l);
    ENSURE(cluster != 0);
    *l = (struct mail_link){fake_of(b), ""};
    return l;
}

static bool link_is_broken(const struct mail_link *l)
{
    return l == NULL || l->fb->fail_n[FAKE_COMPUTE] > 0;
}

static bool link_send(struct mail_link *l, struct slice bytes)
{
    l->reply = slice_eq(bytes, SLICE_LITERAL("DATA\r\n")) ? "354 Go on\r\n"
               : contains(bytes, "unknown")               ? "550 5.1.1 No such user\r\n"
               : contains(bytes, "moved")                 ? "451 4.4.4 The domain is moving\r\n"
               : contains(bytes, "denied")                ? "553 5.7.1 Sender rejected\r\n"
                                                          : "250 2.0.0 Ok\r\n";
    return !l->fb->tight;
}

static void link_wait(struct mail_link *l, struct backend_link_wait *op)
{
    for (unsigned i = 1; i <= op->replies; i++)
        buf_append_str(&op->text, i == op->replies ? l->reply : "250-paired.test\r\n250 Ok\r\n");
    fake_defer(&l->fb->backend, &op->op, NULL);
}

static void link_close(struct mail_link **l)
{
    mem_free(*l);
    *l = NULL;
}

static void paired_trace(struct backend *b, uint64_t cluster, const struct backend_refusal *r)
{
    (void)cluster;
    b->delivery->refused(b, r);
}

static bool paired_has_new_owner(struct backend *b, uint64_t cluster, struct slice address, int64_t age_ms,
                                 bool is_forward)
{
    (void)b, (void)cluster;
    return contains(address, "reused") && (is_forward || age_ms > 1000);
}

void fake_delivery_attach(struct fake_backend *fb)
{
    static const struct backend_paired_ops paired = {
        paired_any,     paired_owner, paired_is_hosted, paired_locate, paired_srs_issuer, link_open,
        link_is_broken, link_send,    link_wait,        link_close,    paired_trace,      paired_has_new_owner};
    struct backend_delivery_ops *ops = &fb->delivery_ops;
    ops->recipient = recipient;
    ops->list = list;
    ops->screen = screen;
    ops->at_old_server = at_old_server;
    ops->verify = verify;
    ops->sender_suspended = sender_suspended;
    ops->relay_client = relay_client;
    ops->relay_sender = relay_sender;
    ops->relay_begin = relay_begin;
    ops->relay_recipient = relay_recipient;
    ops->paired = &paired;
}
