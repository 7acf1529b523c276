/* Encoding and hashing of the audit log's records. Pure. */
#include "store/tables/audit_schema.h"
#include "store/tables/fields.h"

static const struct field head_fields[] = {
    U64(struct audit_head, first),     U64(struct audit_head, next),         HASH(struct audit_head, hash),
    U64(struct audit_head, pruned_ms), U64(struct audit_head, earlier_next), U32(struct audit_head, earlier_days),
    U32(struct audit_head, minor_day), U32(struct audit_head, minor_bytes),  FIELDS_END};

enum { OUTCOME_MAX = 2 * COMMAND_MAX }; /* a refusal may quote its command, and is not cut */
#define TEXT(member) BYTES(struct audit_record, member, AUDIT_TEXT_MAX)
static const struct field record_fields[] = {U64(struct audit_record, id),
                                             U64(struct audit_record, time_ms),
                                             U64(struct audit_record, logged_ms),
                                             TEXT(node),
                                             TEXT(who),
                                             TEXT(client),
                                             TEXT(command),
                                             BYTES(struct audit_record, outcome, OUTCOME_MAX),
                                             TEXT(detail),
                                             TEXT(domains),
                                             TEXT(keys),
                                             HASH(struct audit_record, previous),
                                             HASH(struct audit_record, hash),
                                             FIELDS_END};

void record_audit_head_write(struct buf *b, const struct audit_head *r)
{
    fields_write(b, head_fields, r);
}

bool record_audit_head_read(struct slice v, struct audit_head *r)
{
    return fields_read_all(v, head_fields, r) && r->first > 0 && r->first <= r->next;
}

void record_audit_write(struct buf *b, const struct audit_record *r)
{
    fields_write(b, record_fields, r);
}

bool record_audit_read(struct slice v, uint64_t seq, struct audit_record *r)
{
    r->seq = seq;
    return fields_read_all(v, record_fields, r);
}

bool record_audit_valid(enum table t, struct slice key, struct slice value)
{
    struct audit_head head;
    struct audit_record record;
    uint64_t seq = get_be64(key.p);
    if (t == TABLE_AUDIT_ID)
        return record_u64_read(value, &seq);
    return seq == AUDIT_HEAD_KEY ? record_audit_head_read(value, &head) : record_audit_read(value, seq, &record);
}

/* ---- the chain ---- */

void audit_detail_hash(const struct audit_record *r, char hex_r[AUDIT_HEX_SIZE])
{
    hex_r[0] = '\0';
    if (r->detail.n == 0)
        return;
    struct body_hash hash = body_hash_of(r->detail);
    hex_encode(slice_make(hash.b, sizeof hash.b), hex_r);
}

void audit_operation_text(const struct audit_record *r, char hex_r[AUDIT_OPERATION_SIZE])
{
    uint8_t id[8];
    put_be64(id, r->id);
    hex_encode(slice_make(id, sizeof id - AUDIT_STEP_BITS / 8), hex_r);
}

struct body_hash audit_record_hash(const struct audit_record *r)
{
    char previous[AUDIT_HEX_SIZE];
    char detail[AUDIT_HEX_SIZE];
    char operation[AUDIT_OPERATION_SIZE];
    AUTO_BUF text = {};
    hex_encode(slice_make(r->previous.b, sizeof r->previous.b), previous);
    audit_detail_hash(r, detail);
    audit_operation_text(r, operation);
    buf_printf(&text, "%llu%c%lld%c%lld", (unsigned long long)r->seq, 0, (long long)r->time_ms, 0,
               (long long)r->logged_ms);
    const struct slice fields[] = {
        slice_str(operation), r->node, r->who, r->client, r->command, r->outcome, slice_str(detail),
        slice_str(previous)};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        buf_append_byte(&text, 0);
        buf_append_slice(&text, fields[i]);
    }
    return body_hash_of(buf_slice(&text));
}

/* ---- limits ---- */

uint32_t audit_days_read(struct slice setting)
{
    uint64_t days;
    return setting.n == 0 || slice_u64(setting, AUDIT_DAYS_MAX, &days) ? AUDIT_DAYS_DEFAULT : (uint32_t)days;
}

bool audit_record_expired(const struct audit_head *head, const struct audit_record *r, uint32_t days, int64_t now_ms)
{
    if (r->seq < head->earlier_next && head->earlier_days > days)
        days = head->earlier_days;
    return now_ms - r->logged_ms >= days_ms(days);
}

uint32_t audit_minor_used(const struct audit_head *head, int64_t now_ms)
{
    return now_ms / days_ms(1) > head->minor_day ? 0 : head->minor_bytes;
}
