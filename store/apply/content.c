#include "store/apply/tiering_state.h"
#include "store/binary.h"

/* Bodies that the state refers to, by email id: what came together lies together, so that what goes together does, too. */

bool batch_content_get(struct store *s, uint64_t email_id, struct store_content *c)
{
    struct key k;
    struct slice v;
    if (batch_get(s, TABLE_CONTENT, key_u64(&k, email_id), &v) && record_content_read(v, c))
        return true;
    batch_fail(s, ERR_CORRUPT, "content", 0);
    return false;
}

static void content_put(struct store *s, uint64_t email_id, const struct store_content *c)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_content_write(b, c);
    batch_put(s, TABLE_CONTENT, key_u64(&k, email_id), buf_slice(b));
}

int body_check(struct store *s, const Merlion__Body *body, const char **why_r)
{
    struct store_content c;
    *why_r = "the message body's hash is not 32 bytes";
    if (!body || body->hash.len != BODY_HASH_SIZE)
        return ERR_INVALID;
    *why_r = "the message is over a limit";
    if (body->size > BODY_SIZE_MAX || body->summary.len > BODY_SUMMARY_MAX || body->record.len > BODY_RECORD_MAX)
        return ERR_TOOBIG;
    *why_r = "the same message is known with another size";
    uint64_t known = batch_email_find(s, binary_slice(body->hash));
    return known && batch_content_get(s, known, &c) && c.size != body->size ? ERR_INVALID : 0;
}

uint64_t batch_email_id(struct store *s, const Merlion__Body *body)
{
    uint64_t known = batch_email_find(s, binary_slice(body->hash));
    if (known)
        return known;
    s->next_summary = binary_slice(body->summary);
    return s->st.next_email;
}

static uint64_t content_new(struct store *s, const Merlion__Body *body, const struct store_content *c)
{
    struct key k;
    struct buf *b = batch_value(s);
    uint64_t id = s->st.next_email++;
    record_opaque_write(b, binary_slice(body->summary));
    batch_insert(s, TABLE_SUMMARY, key_u64(&k, id), buf_slice(b));
    hash_put(s, &c->hash, id);
    content_put(s, id, c);
    s->st.bodies++;
    s->st.body_bytes += c->size;
    linger_end(s, id, c);
    return id;
}

void batch_content_add_uncounted(struct store *s, const Merlion__Body *body, uint64_t refs)
{
    struct store_content c = {.refs = refs, .size = body->size};
    memcpy(c.hash.b, body->hash.data, BODY_HASH_SIZE);
    uint64_t known = batch_email_find(s, key_hash(&c.hash));
    if (!known)
        known = content_new(s, body, &c);
    else if (batch_content_get(s, known, &c)) {
        c.refs += refs;
        content_put(s, known, &c);
    }
    if (s->events.body_referenced && !location_get(s, known, &(struct location_record){0}) && !s->failed)
        s->events.body_referenced(s->events.arg, &c.hash, s->st.time_ms, binary_slice(body->record));
}

void batch_content_add(struct store *s, const Merlion__Body *body, uint64_t refs)
{
    atomic_fetch_add_explicit(&s->arrived, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&s->arrived_bytes, body->size, memory_order_relaxed);
    batch_content_add_uncounted(s, body, refs);
}

void batch_content_ref(struct store *s, uint64_t email_id)
{
    batch_content_refs(s, email_id, 1);
}

void batch_content_refs(struct store *s, uint64_t email_id, uint64_t refs)
{
    struct store_content c;
    if (!batch_content_get(s, email_id, &c))
        return;
    c.refs += refs;
    content_put(s, email_id, &c);
}

void batch_body_freed(struct store *s, const struct body_hash *hash)
{
    ARRAY_GROW(s->freed, s->freed_n, s->freed_cap, 64);
    s->freed[s->freed_n++] = *hash;
}

void batch_content_unref(struct store *s, uint64_t email_id, uint64_t refs)
{
    struct key k;
    struct store_content c;
    if (!batch_content_get(s, email_id, &c))
        return;
    if (c.refs < refs) {
        batch_fail(s, ERR_CORRUPT, "references", 0);
        return;
    }
    c.refs -= refs;
    if (c.refs > 0) {
        content_put(s, email_id, &c);
        return;
    }
    batch_del(s, TABLE_CONTENT, key_u64(&k, email_id));
    batch_del(s, TABLE_SUMMARY, key_u64(&k, email_id));
    s->st.bodies--;
    s->st.body_bytes -= c.size;
    linger_begin(s, email_id, &c);
    hash_leave(s);
    batch_body_freed(s, &c.hash);
}

void batch_body_unref(struct store *s, const struct body_hash *hash)
{
    uint64_t id = batch_email_find(s, key_hash(hash));
    if (id)
        batch_content_unref(s, id, 1);
    else
        batch_fail(s, ERR_CORRUPT, "hash", 0);
}
