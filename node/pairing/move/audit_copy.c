/* Both sides of the copy of audit records (audit_copy.h). */
#include "node/pairing/move/audit_copy.h"

#include "base/utf8.h"
#include "node/identity/access/access.h"
#include "node/identity/directory/domain_tenure.h"
#include "node/pairing/routes.h"
#include "store/audit.h"
#include "store/binary.h"
#include "store/command_of.h"
#include "store/ownership.h"

enum { STEP_RECORDS = 5000, REQUEST_BYTES = 256 * 1024 };

/* What the domain's own auditor could see. */
static bool concerns_only(struct store_view *v, struct slice domain, struct slice domains, int64_t time_ms,
                          int64_t logged_ms)
{
    struct principal auditor = {.role = ROLE_AUDITOR, .confined = true, .domain_n = 1};
    bool has_any = false;
    (void)snprintf(auditor.domains[0], sizeof auditor.domains[0], "%.*s", (int)domain.n, (const char *)domain.p);
    for (; domains.n > 0; domains = slice_from(domains, slice_find(domains, 0) + 1)) {
        struct slice name = slice_first(domains, slice_find(domains, 0));
        if (name.n > 0 && !(access_reaches(v, &auditor, name) && domain_tenure_covers(v, name, time_ms, logged_ms)))
            return false;
        has_any |= name.n > 0;
    }
    return has_any;
}

/* ---- the source ---- */

struct audit_batch {
    struct pair_sender *sender;
    uint64_t next;
    struct audit_head head;
    struct buf request;
    unsigned count;
};

static void record_write(struct buf *out, const struct audit_record *r)
{
    const struct slice texts[] = {r->node, r->who, r->client, r->command, r->outcome, r->detail, r->domains, r->keys};
    buf_put_u64(out, r->id);
    buf_put_u64(out, (uint64_t)r->time_ms);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        buf_put_bytes(out, texts[i]);
}

static int batch_fill(void *arg, struct store_view *v)
{
    struct audit_batch *b = arg;
    struct audit_record r;
    store_audit_head(v, &b->head);
    b->next = b->next > b->head.first ? b->next : b->head.first;
    buf_put_bytes(&b->request, b->sender->domain);
    for (uint64_t end = b->next + STEP_RECORDS;
         b->next < end && b->next < b->head.next && b->count < AUDIT_APPEND_MAX && buf_len(&b->request) < REQUEST_BYTES;
         b->next++)
        if (store_audit_get(v, b->next, &r) == 0 &&
            concerns_only(v, b->sender->domain, r.domains, r.time_ms, r.logged_ms)) {
            record_write(&b->request, &r);
            b->count++;
        }
    return 0;
}

int move_audit_send(struct pair_sender *sender, uint64_t *next, struct err_detail *e)
{
    for (;;) {
        struct audit_batch b = {.sender = sender, .next = *next};
        AUTO_BUF reply = {};
        int rc = pair_job_read(sender->job, batch_fill, &b);
        if (rc == 0 && b.count > 0)
            rc = pair_sender_call(sender, MOVE_METHOD_AUDIT, buf_slice(&b.request), &reply, e);
        buf_close(&b.request);
        *next = rc ? *next : b.next;
        if (rc || b.next >= b.head.next)
            return rc;
    }
}

/* ---- the target ---- */

static ProtobufCBinaryData field_read(struct reader *in, struct arena *a)
{
    struct slice bytes = read_bytes(in, AUDIT_TEXT_MAX);
    return (ProtobufCBinaryData){bytes.n, (uint8_t *)arena_str(a, bytes)};
}

/* Up to the first byte that is not text. */
static ProtobufCBinaryData text_read(struct reader *in, struct arena *a, size_t max)
{
    ProtobufCBinaryData field = field_read(in, a);
    size_t end = strnlen((const char *)field.data, max);
    int32_t code;
    field.len = 0;
    for (int n; field.len < end && (n = utf8_step(field.data + field.len, end - field.len, &code)) > 0;)
        field.len += (size_t)n;
    field.data[field.len] = 0;
    return field;
}

static Merlion__AuditEvent *event_read(struct reader *in, struct arena *a, const char *cluster)
{
    enum { PLACE_MAX = 400, CLIENT_SIZE = 3 * PLACE_MAX };
    Merlion__AuditEvent *e = PROTO_NEW(a, AuditEvent, audit_event);
    char *client = arena_alloc(a, CLIENT_SIZE);
    e->id = read_u64(in);
    e->time_ms = (int64_t)read_u64(in);
    const char *node = (const char *)text_read(in, a, PLACE_MAX).data;
    e->who = text_read(in, a, AUDIT_TEXT_MAX);
    (void)snprintf(client, CLIENT_SIZE, "%s (%s of cluster %s)", (const char *)text_read(in, a, PLACE_MAX).data, node,
                   cluster);
    e->client = (ProtobufCBinaryData){strlen(client), (uint8_t *)client};
    e->command = text_read(in, a, AUDIT_TEXT_MAX);
    e->outcome = text_read(in, a, AUDIT_TEXT_MAX);
    e->detail = text_read(in, a, AUDIT_TEXT_MAX);
    e->domains = field_read(in, a);
    e->keys = field_read(in, a);
    return e;
}

static int events_read(struct pair_request *r, struct store_view *v, struct arena *a, Merlion__AuditAppend *op)
{
    struct pair_peer peer;
    struct slice domain;
    struct reader in = {.in = r->payload};
    if (in.in.n > (size_t)2 * REQUEST_BYTES || !store_domain_form(a, read_bytes(&in, in.in.n), &domain))
        return ERR_PROTOCOL;
    const struct ownership o = store_ownership(v, domain);
    if (o.state != OWNERSHIP_INCOMING || o.peer != r->cluster || pair_peer_get(v, r->cluster, &peer))
        return err_set(&r->why, ERR_CONFLICT, "it is not receiving this domain");
    store_view_show_copies(v);
    while (in.in.n > 0 && op->n_events < AUDIT_APPEND_MAX) {
        Merlion__AuditEvent *e = op->events[op->n_events++] = event_read(&in, a, peer.name);
        if (in.failed || e->time_ms < 0 ||
            !concerns_only(v, domain, slice_make(e->domains.data, e->domains.len), INT64_MAX, INT64_MAX))
            return err_set(&r->why, ERR_PROTOCOL, "an audit record is malformed, or concerns another domain");
    }
    return in.in.n > 0 ? ERR_PROTOCOL : 0;
}

int move_audit_receive(struct pair_request *r)
{
    AUTO_ARENA arena = {};
    struct store_view *v;
    Merlion__AuditEvent *events[AUDIT_APPEND_MAX];
    Merlion__AuditAppend op = MERLION__AUDIT_APPEND__INIT;
    op.events = events;
    Merlion__Command command = COMMAND_OF(AUDIT_APPEND, audit_append, &op);
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    rc = events_read(r, v, &arena, &op);
    store_view_close(&v);
    return rc ? rc : frame_commit(r->job, &command, NULL, &r->why);
}
