/* Encoding of the Sieve tables, and the functions of store/sieve.h that need no view. */
#include "store/tables/fields.h"
#include "store/tables/script_dates.h"
#include "store/tables/sieve_schema.h"
#include "store/tables/text.h"

/* ---- keys ---- */

struct slice key_sieve(struct key *k, const struct script_owner *owner)
{
    size_t n = 1;
    k->b[0] = (uint8_t)owner->kind;
    if (owner->kind == SCRIPT_OWNER_ACCOUNT) {
        put_be64(k->b + 1, owner->account);
        n += 8;
    } else if (owner->kind == SCRIPT_OWNER_DOMAIN && owner->domain.n) {
        struct slice domain = slice_first(owner->domain, KEY_MAX - 1);
        memcpy(k->b + 1, domain.p, domain.n);
        n += domain.n;
    }
    return slice_make(k->b, n);
}

bool key_sieve_read(struct slice key, struct script_owner *owner_r)
{
    *owner_r = (struct script_owner){.kind = (enum script_owner_kind)key.p[0]};
    if (key.p[0] == SCRIPT_OWNER_ACCOUNT && key.n == 9) {
        owner_r->account = get_be64(key.p + 1);
        return true;
    }
    owner_r->domain = slice_from(key, 1);
    return key.p[0] == (key.n == 1 ? SCRIPT_OWNER_CLUSTER : SCRIPT_OWNER_DOMAIN);
}

struct slice key_sieve_key(struct key *k, uint64_t account, enum sieve_key_kind kind, const uint8_t *digest)
{
    put_be64(k->b, account);
    k->b[8] = (uint8_t)kind;
    memcpy(k->b + SIEVE_KEY_PREFIX, digest, SIEVE_KEY_SIZE);
    return slice_make(k->b, SIEVE_KEY_PREFIX + SIEVE_KEY_SIZE);
}

struct slice key_sieve_expiry(struct key *k, uint64_t account, enum sieve_key_kind kind, int64_t expires_ms,
                              const uint8_t *digest)
{
    put_be64(k->b, account);
    k->b[8] = (uint8_t)kind;
    put_be64(k->b + SIEVE_KEY_PREFIX, (uint64_t)expires_ms);
    if (digest)
        memcpy(k->b + SIEVE_KEY_PREFIX + 8, digest, SIEVE_KEY_SIZE);
    return slice_make(k->b, SIEVE_KEY_PREFIX + 8 + (digest ? SIEVE_KEY_SIZE : 0));
}

/* ---- an owner's record ---- */

void record_sieve_write(struct buf *b, uint64_t vacation, uint64_t forward)
{
    buf_put_u8(b, RECORD_VERSION);
    buf_put_u64(b, vacation);
    buf_put_u64(b, forward);
}

void record_sieve_add(struct buf *b, const struct store_script *script)
{
    buf_put_u64(b, script->version);
    buf_put_u32(b, script->size);
    buf_put_u8(b, (uint8_t)script->role);
    buf_put_u64(b, (uint64_t)script->modified_ms);
    buf_put_bytes(b, script->name);
}

bool store_script_next(struct slice *scripts, struct store_script *script_r)
{
    struct reader in = {.in = *scripts};
    script_r->version = read_u64(&in);
    script_r->size = read_u32(&in);
    uint8_t role = read_u8(&in);
    script_r->modified_ms = (int64_t)read_u64(&in);
    script_r->name = read_bytes(&in, STORE_SCRIPT_NAME_MAX);
    if (in.failed || role > SCRIPT_AFTER || script_r->version == 0)
        return false;
    script_r->role = (enum script_role)role;
    *scripts = in.in;
    return true;
}

bool record_sieve_read(struct slice v, struct store_sieve *s)
{
    struct store_script *const slot[] = {
        [SCRIPT_ACTIVE] = &s->active, [SCRIPT_BEFORE] = &s->before, [SCRIPT_AFTER] = &s->after};
    struct reader in = {.in = v};
    struct store_script script;
    struct slice last = {0};
    bool known = read_u8(&in) == RECORD_VERSION;

    *s = (struct store_sieve){.owner = s->owner};
    s->vacation = read_u64(&in);
    s->forward = read_u64(&in);
    if (!known || in.failed)
        return false;
    s->scripts = in.in;
    for (; in.in.n > 0; last = script.name) {
        if (!store_script_next(&in.in, &script) || slice_cmp(last, script.name) >= 0 || s->count == STORE_SCRIPTS_MAX)
            return false;
        if (script.role != SCRIPT_INACTIVE)
            *slot[script.role] = script;
        s->count++;
        s->bytes += script.size;
    }
    return true;
}

int store_script_find(const struct store_sieve *s, struct slice name, struct store_script *script_r)
{
    for (struct slice rest = s->scripts; store_script_next(&rest, script_r);)
        if (slice_eq(script_r->name, name))
            return 0;
    *script_r = (struct store_script){0};
    return ERR_NOTFOUND;
}

bool store_script_name_valid(struct slice name)
{
    return name.n > 0 && name.n <= STORE_SCRIPT_NAME_MAX && line_check(name);
}

int store_script_room(const struct store_sieve *s, struct slice name, uint64_t size, const char **why_r)
{
    struct store_script old;
    bool is_new = store_script_find(s, name, &old) != 0;
    *why_r = "a script name is 1 to 512 bytes of UTF-8 without control characters";
    if (!store_script_name_valid(name))
        return ERR_INVALID;
    *why_r = "the script is larger than 1 MiB";
    if (size > STORE_SCRIPT_MAX)
        return ERR_TOOBIG;
    *why_r = "the limit of 100 scripts is reached";
    if (is_new && s->count >= STORE_SCRIPTS_MAX)
        return ERR_MESSAGES;
    *why_r = "the scripts would exceed 4 MiB in total";
    return s->bytes - old.size + size > STORE_SCRIPT_BYTES_MAX ? ERR_QUOTA : 0;
}

/* ---- scripts and settings ---- */

static void head_write(struct buf *b, enum script_kind kind)
{
    buf_put_u8(b, RECORD_VERSION);
    buf_put_u8(b, (uint8_t)kind);
}

static struct reader head_read(struct slice v, enum script_kind kind)
{
    return (struct reader){.in = slice_from(v, 2), .failed = v.n < 2 || v.p[0] != RECORD_VERSION || v.p[1] != kind};
}

void record_dated_script_write(struct buf *b, struct slice dates, struct slice text)
{
    head_write(b, dates.n > 0 ? SCRIPT_KIND_DATED_TEXT : SCRIPT_KIND_TEXT);
    if (dates.n > 0)
        buf_put_bytes(b, dates);
    buf_append_slice(b, text);
}

bool record_dated_script_read(struct slice v, struct slice *dates_r, struct slice *text_r)
{
    const bool is_dated = v.n >= 2 && v.p[1] == SCRIPT_KIND_DATED_TEXT;
    struct reader in = head_read(v, is_dated ? SCRIPT_KIND_DATED_TEXT : SCRIPT_KIND_TEXT);
    *dates_r = is_dated ? read_bytes(&in, SCRIPT_DATES_SIZE_MAX) : SLICE_LITERAL("");
    *text_r = in.in;
    return !in.failed && in.in.n <= STORE_SCRIPT_MAX;
}

bool record_script_read(struct slice v, struct slice *text_r)
{
    struct slice dates;
    return record_dated_script_read(v, &dates, text_r);
}

void record_vacation_write(struct buf *b, const struct store_vacation *r)
{
    head_write(b, SCRIPT_KIND_VACATION);
    buf_put_u64(b, (uint64_t)r->from_ms);
    buf_put_u64(b, (uint64_t)r->until_ms);
    buf_put_u32(b, r->interval_s);
    buf_put_bytes(b, r->subject);
    buf_put_bytes(b, r->text);
    if (r->by_user)
        buf_put_u8(b, 1);
}

bool record_vacation_read(struct slice v, struct store_vacation *r)
{
    struct reader in = head_read(v, SCRIPT_KIND_VACATION);
    r->from_ms = (int64_t)read_u64(&in);
    r->until_ms = (int64_t)read_u64(&in);
    r->interval_s = read_u32(&in);
    r->subject = read_bytes(&in, STORE_VACATION_SUBJECT_MAX);
    r->text = read_bytes(&in, STORE_VACATION_TEXT_MAX);
    r->by_user = in.in.n > 0 && in.in.p[0] == 1;
    return !in.failed && in.in.n == (r->by_user ? 1 : 0);
}

enum { FORWARD_KEEP = 1, FORWARD_BY_USER = 2 };

void record_forward_write(struct buf *b, const struct store_forward *r)
{
    head_write(b, SCRIPT_KIND_FORWARD);
    buf_put_u8(b, (uint8_t)((r->keep ? FORWARD_KEEP : 0) | (r->by_user ? FORWARD_BY_USER : 0)));
    buf_append_slice(b, r->targets);
}

bool record_forward_read(struct slice v, struct store_forward *r)
{
    struct reader in = head_read(v, SCRIPT_KIND_FORWARD);
    uint8_t flags = read_u8(&in);
    *r = (struct store_forward){.targets = in.in, .keep = flags & FORWARD_KEEP, .by_user = flags & FORWARD_BY_USER};
    return !in.failed && flags <= (FORWARD_KEEP | FORWARD_BY_USER) && in.in.n > 0 && in.in.p[in.in.n - 1] == 0;
}

/* ---- vacation and duplicate keys ---- */

static const struct field count_fields[] = {U32(struct sieve_count_record, keys[SIEVE_KEY_VACATION]),
                                            U32(struct sieve_count_record, keys[SIEVE_KEY_DUPLICATE]),
                                            U64(struct sieve_count_record, due_ms), FIELDS_END};

void record_sieve_count_write(struct buf *b, const struct sieve_count_record *r)
{
    fields_write(b, count_fields, r);
}

bool record_sieve_count_read(struct slice v, struct sieve_count_record *r)
{
    return fields_read_all(v, count_fields, r);
}

bool record_sieve_valid(enum table t, struct slice key, struct slice value)
{
    struct store_sieve sieve;
    struct store_vacation vacation;
    struct store_forward forward;
    struct sieve_count_record count;
    struct slice text;
    uint64_t expires;
    switch (t) {
    case TABLE_SIEVE:
        return key_sieve_read(key, &sieve.owner) && record_sieve_read(value, &sieve);
    case TABLE_SCRIPT:
        return record_script_read(value, &text) || record_vacation_read(value, &vacation) ||
               record_forward_read(value, &forward);
    case TABLE_SIEVE_KEY:
        return key.p[8] < SIEVE_KEY_KINDS && record_u64_read(value, &expires);
    case TABLE_SIEVE_COUNT:
        return record_sieve_count_read(value, &count);
    default:
        return record_opaque_read(value, &text) && text.n == 0;
    }
}
