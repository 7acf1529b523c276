/* Appends to the audit log and prunes it. Applier thread. */
#include "store/apply/audit_state.h"

static uint32_t days_get(struct store *s)
{
    struct slice value;
    (void)batch_setting(s, AUDIT_SETTING, &value);
    return audit_days_read(value);
}

static struct audit_head head_get(struct store *s)
{
    struct key k;
    struct slice value;
    struct audit_head head = AUDIT_HEAD_EMPTY;
    if (batch_get(s, TABLE_AUDIT, key_u64(&k, AUDIT_HEAD_KEY), &value) && !record_audit_head_read(value, &head))
        batch_fail(s, ERR_CORRUPT, "audit", 0);
    return head;
}

static void head_put(struct store *s, const struct audit_head *head)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_audit_head_write(b, head);
    batch_put(s, TABLE_AUDIT, key_u64(&k, AUDIT_HEAD_KEY), buf_slice(b));
}

/* 0: no record has this id. */
static uint64_t id_find(struct store *s, uint64_t id)
{
    struct key k;
    struct slice value;
    uint64_t seq = 0;
    if (batch_get(s, TABLE_AUDIT_ID, key_u64(&k, id), &value) && !record_u64_read(value, &seq))
        batch_fail(s, ERR_CORRUPT, "audit_id", 0);
    return seq;
}

/* ---- appending ---- */

static struct slice field_of(ProtobufCBinaryData data)
{
    return slice_first(slice_make(data.data, data.len), AUDIT_TEXT_MAX);
}

static struct slice proposer_name(struct store *s)
{
    struct key k;
    struct slice value;
    struct member_record member;
    bool known = batch_get(s, TABLE_MEMBER, key_u64(&k, s->request.node), &value) && record_member_read(value, &member);
    return known ? arena_copy(&s->command_arena, member.name) : SLICE_LITERAL("?");
}

static struct audit_record record_of(const struct store *s, const Merlion__AuditEvent *e, struct slice node)
{
    return (struct audit_record){.id = e->id,
                                 .time_ms = e->time_ms < s->st.time_ms ? e->time_ms : s->st.time_ms,
                                 .node = node,
                                 .who = field_of(e->who),
                                 .client = field_of(e->client),
                                 .command = field_of(e->command),
                                 .outcome = field_of(e->outcome),
                                 .detail = field_of(e->detail),
                                 .domains = field_of(e->domains),
                                 .keys = field_of(e->keys)};
}

/* Returns the size of the record. The caller writes the head. */
static size_t append(struct store *s, struct audit_head *head, struct audit_record *r)
{
    struct key k;
    r->seq = head->next++;
    r->logged_ms = s->st.time_ms;
    r->previous = head->hash;
    r->hash = head->hash = audit_record_hash(r);
    struct buf *b = batch_value(s);
    record_audit_write(b, r);
    size_t size = buf_len(b);
    batch_insert(s, TABLE_AUDIT, key_u64(&k, r->seq), buf_slice(b));
    b = batch_value(s);
    record_u64_write(b, r->seq);
    batch_put(s, TABLE_AUDIT_ID, key_u64(&k, r->id), buf_slice(b));
    return size;
}

static void minor_append(struct store *s, struct audit_head *head, struct audit_record *r)
{
    uint32_t used = audit_minor_used(head, s->st.time_ms);
    if (used >= AUDIT_MINOR_DAILY_MAX)
        return;
    head->minor_day = (uint32_t)(s->st.time_ms / days_ms(1));
    head->minor_bytes = used + (uint32_t)append(s, head, r);
    if (head->minor_bytes < AUDIT_MINOR_DAILY_MAX)
        return;
    struct audit_record notice = {
        .id = (uint64_t)head->minor_day << AUDIT_STEP_BITS,
        .time_ms = s->st.time_ms,
        .node = r->node,
        .who = SLICE_LITERAL("maild"),
        .command = SLICE_LITERAL("audit limit"),
        .outcome = SLICE_LITERAL("too many denials and logins today: further ones are kept only on their nodes")};
    append(s, head, &notice);
}

void op_audit_append(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__AuditAppend *op = c->audit_append;
    if (op->n_events > AUDIT_APPEND_MAX) {
        op_refuse(r, ERR_TOOBIG, "too many audit records at once");
        return;
    }
    if (days_get(s) == 0)
        return;
    struct audit_head head = head_get(s);
    struct slice node = proposer_name(s);
    for (size_t i = 0; i < op->n_events; i++) {
        struct audit_record record = record_of(s, op->events[i], node);
        if (id_find(s, record.id) || (head.first > 1 && record.time_ms <= head.pruned_ms))
            continue;
        if (op->events[i]->minor)
            minor_append(s, &head, &record);
        else
            append(s, &head, &record);
    }
    head_put(s, &head);
}

/* ---- the record that a command carries ---- */

static bool concerns_log(const struct store *s, const Merlion__Command *c)
{
    return s->st.format >= STORE_FORMAT_AUDIT && (c->audit || c->op_case == MERLION__COMMAND__OP_SETTINGS);
}

uint32_t audit_command_begin(struct store *s, const Merlion__Command *c)
{
    return concerns_log(s, c) ? days_get(s) : 0;
}

/* All records so far keep the longest period that was in force for any of them. */
static void retention_shorten(struct audit_head *head, uint32_t days)
{
    if (head->first >= head->earlier_next || days > head->earlier_days)
        head->earlier_days = days;
    head->earlier_next = head->next;
}

void audit_command_end(struct store *s, const Merlion__Command *c, const Merlion__Result *r, uint32_t days)
{
    if (!concerns_log(s, c))
        return;
    uint32_t days_now = days_get(s);
    bool recorded = c->audit && (days > 0 || days_now > 0);
    if (!recorded && days_now >= days)
        return;
    struct audit_head head = head_get(s);
    if (recorded) {
        struct audit_record record = record_of(s, c->audit, proposer_name(s));
        if (r->status)
            record.outcome = slice_str(r->text && r->text[0] ? r->text : "refused");
        append(s, &head, &record);
    }
    if (days_now < days)
        retention_shorten(&head, days);
    head_put(s, &head);
}

/* ---- pruning ---- */

static bool oldest_prune(struct store *s, struct audit_head *head, uint32_t days)
{
    struct key k;
    struct slice value;
    struct audit_record r;
    if (head->first == head->next)
        return false;
    if (!batch_get(s, TABLE_AUDIT, key_u64(&k, head->first), &value) || !record_audit_read(value, head->first, &r)) {
        batch_fail(s, ERR_CORRUPT, "audit", 0);
        return false;
    }
    if (!audit_record_expired(head, &r, days, s->st.time_ms))
        return false;
    batch_del(s, TABLE_AUDIT, key_u64(&k, r.seq));
    if (id_find(s, r.id) == r.seq)
        batch_del(s, TABLE_AUDIT_ID, key_u64(&k, r.id));
    head->first++;
    head->pruned_ms = r.logged_ms;
    return true;
}

bool audit_prune(struct store *s)
{
    struct audit_head head = head_get(s);
    uint32_t days = days_get(s);
    unsigned n = 0;
    while (n < s->step && oldest_prune(s, &head, days))
        n++;
    if (n > 0)
        head_put(s, &head);
    return n > 0;
}
