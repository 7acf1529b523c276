/* Messages come in: read, packed, stored on a majority, and then in the mailbox, many with one command. */
#include "node/transfer/import/internal.h"

#include "base/json.h"
#include "node/transport/delivery/notes.h"
#include "node/transport/delivery/stage.h"
#include "node/transfer/import/keywords.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/repair.h"
#include "store/account_load.h"
#include "store/bodies.h"

#include <unistd.h>

enum { MEMORY_WAIT_US = 50 * 1000, MEMORY_WAITS = 600 };

/* Which of a message's keywords are stored. KEEP_KNOWN: those that the mailbox already has. */
enum keep { KEEP_ALL, KEEP_KNOWN, KEEP_NONE };

/* The hash of the first bytes of a message. */
struct beginning {
    uint64_t left;
    struct body_hasher hasher;
};

struct incoming {
    json_t *told; /* what mailctl said of it; the line's */
    struct import_listed listed;
    struct map_pair *pair; /* once it is to be stored */
    int64_t time_ms;
    struct stage_result stage;
    struct write_body body;
    uint64_t size;             /* as announced; once it is read, as stored */
    struct body_hash original; /* before any repair; only where the mailbox is searched for it */
    bool taken;                /* it is to be stored */
    struct beginning cut[2];   /* of a sample: see struct import_sample */
};
struct batch {
    struct importing *i;
    struct incoming at[IMPORT_MESSAGES_MAX];
    unsigned n;
    json_t *refused;
    unsigned added, present;
    uint64_t bytes; /* of those that were added */
};

static void refuse(struct batch *b, unsigned at, const char *why, bool added)
{
    json_array_append_new(b->refused, json_pack("{s:i, s:s, s:b}", "at", (int)at, "error", why, "added", added));
    if (!added && b->at[at].pair)
        map_pair_drop(b->at[at].pair);
}

/* ---- reading ---- */

/* Memory is shared with all mail that comes in. */
static int memory_take(struct importing *i, uint64_t octets)
{
    for (unsigned n = 0; atomic_load(&i->services->memory_full) || !budget_take(i->services->budget, &i->claim, octets);
         n++) {
        if (n == MEMORY_WAITS)
            return err_set(&i->e, ERR_NOSPACE, "the memory budget for incoming mail is exhausted");
        usleep(MEMORY_WAIT_US);
    }
    return 0;
}

/* Feeds the stage all full blocks, and at the end of the message the rest too. */
static void blocks_feed(struct stage *stage, struct buf *bytes, bool is_end)
{
    while (buf_len(bytes) >= (is_end ? 1 : BLOB_BLOCK)) {
        struct slice block = slice_first(buf_slice(bytes), BLOB_BLOCK);
        stage_feed(stage, block);
        buf_consume(bytes, block.n);
    }
}

static void beginning_feed(struct beginning *b, struct slice octets)
{
    const struct slice part = slice_first(octets, b->left);
    if (part.n)
        body_hasher_feed(&b->hasher, part);
    b->left -= part.n;
}

static int message_read(struct importing *i, struct incoming *m, bool is_searched)
{
    struct stage *stage = stage_new(0, NULL);
    struct mime_binary_scanner *scanner = mime_binary_scanner_new(0);
    struct body_hasher original = {0};
    AUTO(mime_repair) repair;
    AUTO_BUF repaired = {};
    struct slice octets;
    int rc = 0;
    mime_repair_init(&repair, 0, scanner);
    for (uint64_t left = m->size; left && rc == 0; left -= octets.n) {
        rc = stream_octets(&i->stream, left < BLOB_BLOCK ? (size_t)left : BLOB_BLOCK, &octets);
        if (rc)
            break;
        if (is_searched)
            body_hasher_feed(&original, octets);
        beginning_feed(&m->cut[0], octets);
        beginning_feed(&m->cut[1], octets);
        mime_repair_feed(&repair, octets, &repaired);
        if (repair.size > BLOB_BODY_MAX)
            buf_clear(&repaired);
        blocks_feed(stage, &repaired, false);
        buf_consume(&i->stream.in, octets.n);
    }
    mime_repair_end(&repair, &repaired);
    m->size = repair.size;
    if (rc == 0 && m->size <= BLOB_BODY_MAX) {
        blocks_feed(stage, &repaired, true);
        stage_end(stage, &m->stage);
    }
    if (is_searched)
        m->original = body_hasher_end(&original);
    mime_binary_scanner_free(&scanner);
    stage_free(&stage);
    m->body.record = m->stage.record;
    return rc;
}

static int message_skip(struct importing *i, uint64_t left)
{
    struct slice octets;
    int rc = 0;
    for (; left && rc == 0; left -= octets.n) {
        rc = stream_octets(&i->stream, left < BLOB_BLOCK ? (size_t)left : BLOB_BLOCK, &octets);
        if (rc)
            break;
        buf_consume(&i->stream.in, octets.n);
    }
    return rc;
}

/* A message that another folder of the source has brought. Its body is stored again, because that copy could go at any time. */
static bool copy_read(struct importing *i, struct incoming *m)
{
    struct store_view *v;
    struct store_message stored;
    struct slice summary;
    if (store_view_open(i->services->store, &v) != 0)
        return false;
    bool is_found = import_message_by_id(i, v, m->listed.id, &stored) && stored.size == m->size &&
                    store_summary(v, stored.email_id, &summary) == 0;
    if (is_found) {
        buf_append_slice(&m->stage.summary, summary);
        m->original = m->stage.name = stored.hash;
        m->time_ms = stored.internal_ms;
    }
    store_view_close(&v);
    is_found = is_found && blob_record_read(i->services->blobs, &m->stage.name, &m->stage.record) == 0;
    m->body.record = m->stage.record;
    return is_found;
}

/* Earlier releases imported messages without repair, and their mailctl may have made another text of the same source. */
static bool is_present(struct importing *i, const struct incoming *m)
{
    struct slice hex = slice_str(json_string_value(json_object_get(m->told, "earlier")));
    struct import_sample text = {.hash = {m->stage.name, m->original}};
    text.hash_n = hex_decode(hex, text.hash[2].b, BODY_HASH_SIZE) == 0 ? 3 : 2;
    return import_present_match(i, &text, &m->listed);
}

/* Sets the crash context for a message of which only the size is known yet. False: it is blocked. */
static bool request_begin(const struct importing *i, uint64_t size)
{
    crash_context_set(&(struct crash_context){.request = {.command = "import", .account = i->account}});
    crash_context.request.fingerprint = crash_fingerprint(&crash_context.request, slice_make(&size, sizeof size));
    return !crash_request_is_blocked();
}

static void told_read(struct importing *i, struct incoming *m)
{
    json_int_t size = json_integer_value(json_object_get(m->told, "size"));
    m->size = size > 0 ? (uint64_t)size : 0;
    m->time_ms = json_integer_value(json_object_get(m->told, "time_ms"));
    m->listed.uid = (uint32_t)json_integer_value(json_object_get(m->told, "uid"));
    m->listed.id = (uint64_t)json_integer_value(json_object_get(m->told, "id"));
    m->listed.flags = flag_state_of(&i->map.states, (uint32_t)json_integer_value(json_object_get(m->told, "flags")),
                                    json_object_get(m->told, "keywords"));
}

static void message_accept(struct batch *b, struct incoming *m)
{
    m->taken = !b->i->by_body || !is_present(b->i, m);
    b->present += !m->taken;
}

static int copy_take(struct batch *b, unsigned at)
{
    int rc = memory_take(b->i, b->at[at].size);
    if (rc == 0 && copy_read(b->i, &b->at[at]))
        message_accept(b, &b->at[at]);
    else if (rc == 0)
        refuse(b, at, "its copy in another mailbox cannot be read: run the import again", false);
    return rc;
}

static int message_take(struct batch *b, unsigned at)
{
    struct importing *i = b->i;
    struct incoming *m = &b->at[at];
    told_read(i, m);
    if (json_is_true(json_object_get(m->told, "copy")))
        return copy_take(b, at);
    if (m->size == 0 || m->size > i->message_max) {
        refuse(b, at,
               m->size ? "the message exceeds this node's size limit: see [limits] message_size_mb"
                       : "the message is empty",
               false);
        return message_skip(i, m->size);
    }
    CRASH_SCOPE;
    if (!request_begin(i, m->size)) {
        refuse(b, at, "a message of this size has crashed a node: see mailctl crash list", false);
        return message_skip(i, m->size);
    }
    int rc = memory_take(i, m->size);
    if (rc == 0)
        rc = message_read(i, m, i->by_body && i->present_n > 0);
    if (rc)
        return rc;
    if (m->size > BLOB_BODY_MAX) {
        refuse(b, at, "the message is too large to store once its line ends are repaired", false);
        return 0;
    }
    message_accept(b, m);
    return 0;
}

/* ---- storing ---- */

static int bodies_put(struct batch *b, unsigned first, unsigned n, uint64_t voters)
{
    int rc = 0;
    for (unsigned k = first; k < first + n; k++)
        if (b->at[k].taken)
            write_body(b->i->services, &b->i->waiter, &b->at[k].body, voters);
    waiter_wait(&b->i->waiter);
    for (unsigned k = first; k < first + n && rc == 0; k++)
        rc = b->at[k].taken ? b->at[k].body.put.status : 0;
    return rc ? err_set(&b->i->e, rc, "messages could not be stored: %s", err_text(rc)) : 0;
}

static Merlion__AppendMessage *message_pack(const struct importing *i, const struct incoming *m, struct arena *a,
                                            enum keep keywords)
{
    Merlion__Body *b = arena_alloc(a, sizeof *b);
    Merlion__AppendMessage *out = arena_alloc(a, sizeof *out);
    const json_t *names = json_object_get(m->told, "keywords");
    merlion__body__init(b);
    merlion__append_message__init(out);
    b->hash = (ProtobufCBinaryData){BODY_HASH_SIZE, (uint8_t *)(uintptr_t)m->stage.name.b};
    b->summary =
        (ProtobufCBinaryData){buf_len(&m->stage.summary), (uint8_t *)(uintptr_t)buf_slice(&m->stage.summary).p};
    b->size = m->size;
    b->until_ms = m->body.put.until_ms;
    out->body = b;
    out->flags = (uint32_t)json_integer_value(json_object_get(m->told, "flags"));
    out->internal_ms = m->time_ms;
    out->keywords = arena_alloc(a, (json_array_size(names) + 1) * sizeof(char *));
    for (size_t k = 0; keywords != KEEP_NONE && k < json_array_size(names); k++)
        if (json_is_string(json_array_get(names, k)))
            out->keywords[out->n_keywords++] = arena_str(a, json_slice_at(names, k));
    if (keywords == KEEP_KNOWN)
        out->n_keywords = import_keywords_known(i->services->store, i->mailbox, out->keywords, out->n_keywords);
    if (i->origin && !i->late) {
        out->uid = m->listed.uid;
        out->uidl = arena_str(a, slice_str(json_get_text(m->told, "uidl")));
    }
    return out;
}

/* For the message map and mailctl trace. UIDs ascend as the messages do. */
static void stored_note(const struct batch *b, unsigned first, unsigned n, const Merlion__Result *r)
{
    const struct importing *i = b->i;
    struct notes_import one = {.account = i->account, .mailbox = i->mailbox};
    size_t range = 0;
    for (unsigned k = first; k < first + n && range < r->n_uids; k++) {
        if (!b->at[k].taken)
            continue;
        one.uid = one.uid < r->uids[range]->first ? r->uids[range]->first : one.uid + 1;
        import_pair_stored(b->at[k].pair, one.uid);
        CRASH_SCOPE;
        crash_context_set(&(struct crash_context){.request = {.command = "import", .account = i->account},
                                                  .message.hash = b->at[k].stage.name});
        one.summary = crash_message_is_blocked() ? mime_opaque_empty() : buf_slice(&b->at[k].stage.summary);
        notes_imported(i->services->trace, &one);
        range += one.uid == r->uids[range]->last;
    }
}

static void added_count(struct batch *b, unsigned first, unsigned n)
{
    for (unsigned k = first; k < first + n; k++) {
        b->added += b->at[k].taken;
        b->bytes += b->at[k].taken ? b->at[k].size : 0;
    }
}

static int append(struct batch *b, unsigned first, unsigned n, enum keep keywords)
{
    struct importing *i = b->i;
    AUTO_ARENA a = {};
    Merlion__AppendMessage *all[IMPORT_MESSAGES_MAX];
    Merlion__Append ap = MERLION__APPEND__INIT;
    Merlion__Result *r = NULL;
    uint64_t voters;
    for (unsigned k = first; k < first + n; k++)
        if (b->at[k].taken)
            all[ap.n_messages++] = message_pack(i, &b->at[k], &a, keywords);
    ap.mailbox = i->mailbox;
    ap.origin = i->late ? 0 : i->origin;
    ap.messages = all;
    const Merlion__Command *c = LOAD_COMMAND(APPEND, append, &ap);
    int rc = ap.n_messages ? write_command(i->services, &i->waiter, c, &r, &voters, &i->e) : 0;
    if (r) {
        stored_note(b, first, n, r);
        merlion__result__free_unpacked(r, NULL);
        added_count(b, first, n);
        i->stored += ap.n_messages;
        rc = bodies_put(b, first, n, voters); /* a voter that has them may have been replaced meanwhile */
    }
    return rc;
}

/* It is the message's fault, and not that of what there is to store it in. */
static bool is_its_own(int rc)
{
    return rc == ERR_INVALID || rc == ERR_TOOBIG;
}

/* One bad message keeps no other one out, and bad keywords not even itself. */
static int append_one(struct batch *b, unsigned at)
{
    char why[sizeof b->i->e.text + 64];
    int rc = append(b, at, 1, KEEP_ALL);
    if (!is_its_own(rc))
        return rc;
    snprintf(why, sizeof why, "%s", b->i->refusal_text(b->i->e.text));
    bool has_keywords = json_array_size(json_object_get(b->at[at].told, "keywords")) > 0;
    if (has_keywords && rc == ERR_TOOBIG && (rc = append(b, at, 1, KEEP_KNOWN)) == 0)
        snprintf(why, sizeof why, "imported without the keywords that do not fit: %s",
                 b->i->refusal_text(b->i->e.text));
    if (has_keywords && is_its_own(rc) && (rc = append(b, at, 1, KEEP_NONE)) == 0)
        snprintf(why, sizeof why, "imported without its keywords: %s", b->i->refusal_text(b->i->e.text));
    if (rc && !is_its_own(rc))
        return rc;
    b->at[at].pair->flags &= FLAG_STATE_FLAGS; /* later runs try the keywords again */
    b->at[at].pair->flags |= b->i->map.keeps_dropped ? FLAG_STATE_REFUSED : 0;
    refuse(b, at, why, rc == 0);
    return 0;
}

/* Saved before the messages are stored, so that no crash leaves imported mail that looks like the user's own. Without UIDs, the next
 * run reads and pairs all messages anyway. */
static int pairs_announce(struct batch *b)
{
    struct importing *i = b->i;
    for (struct incoming *m = b->at; m < b->at + b->n; m++) {
        if (!m->taken)
            continue;
        m->pair = import_pair_add(i, 0, m->listed.flags);
        m->pair->pending = import_pending_of(&m->stage.name);
        import_pair_list(i, m->pair, &m->listed);
    }
    return i->origin ? import_map_save(i) : 0;
}

static int batch_store(struct batch *b)
{
    int rc = pairs_announce(b);
    if (rc)
        return rc;
    rc = bodies_put(b, 0, b->n, 0);
    if (rc == 0)
        rc = append(b, 0, b->n, KEEP_ALL);
    if (!is_its_own(rc))
        return rc;
    rc = 0;
    for (unsigned k = 0; k < b->n && rc == 0; k++)
        if (b->at[k].taken)
            rc = append_one(b, k);
    return rc;
}

static int sample_compare(struct importing *i, json_t *told, json_t **answer_r)
{
    struct incoming m = {.size = (uint64_t)json_integer_value(json_object_get(told, "size"))};
    if (m.size == 0 || m.size > i->message_max)
        return err_set(&i->e, ERR_PROTOCOL, "the sample is empty or too large");
    CRASH_SCOPE;
    if (!request_begin(i, m.size)) {
        int skipped = message_skip(i, m.size);
        if (skipped == 0)
            *answer_r = json_pack("{s:s}", "verdict", "unknown");
        return skipped;
    }
    const struct slice line_end = SLICE_LITERAL("\r\n");
    const uint32_t uid = (uint32_t)json_integer_value(json_object_get(told, "uid"));
    const uint64_t stored = import_sample_stored_size(i, uid);
    if (stored > line_end.n && stored + line_end.n < m.size) {
        m.cut[0].left = stored;
        m.cut[1].left = stored - line_end.n;
    }
    int rc = memory_take(i, m.size);
    if (rc == 0)
        rc = message_read(i, &m, true);
    body_hasher_feed(&m.cut[1].hasher, line_end);
    const struct body_hash cut[] = {body_hasher_end(&m.cut[0].hasher), body_hasher_end(&m.cut[1].hasher)};
    if (rc == 0) {
        struct import_sample s = {.uid = uid,
                                  .hash = {m.stage.name, m.original},
                                  .summary = buf_slice(&m.stage.summary),
                                  .cut = {cut[0], cut[1]}};
        s.hash_n = hex_decode(slice_str(json_get_text(told, "earlier")), s.hash[2].b, BODY_HASH_SIZE) == 0 ? 3 : 2;
        *answer_r = json_pack("{s:s}", "verdict", import_sample_verdict(i, &s));
    }
    stage_result_close(&m.stage);
    budget_shrink(i->services->budget, &i->claim, 0);
    return rc;
}

int messages_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const json_t *told = json_object_get(line, "messages");
    if (!i->mailbox || json_array_size(told) > IMPORT_MESSAGES_MAX)
        return err_set(&i->e, ERR_PROTOCOL, "no mailbox is selected, or the batch has too many messages");
    if (json_is_true(json_object_get(line, "sample")))
        return sample_compare(i, json_array_get(told, 0), answer_r);
    AUTO_FREE struct batch *b = mem_zalloc(sizeof *b);
    int rc = 0;
    b->i = i;
    b->refused = json_array();
    for (; b->n < json_array_size(told) && rc == 0; b->n++) {
        b->at[b->n].told = json_array_get(told, b->n);
        rc = message_take(b, b->n);
    }
    if (rc == 0 && i->dry)
        added_count(b, 0, b->n);
    else if (rc == 0)
        rc = batch_store(b);
    for (unsigned k = 0; k < b->n; k++)
        stage_result_close(&b->at[k].stage);
    budget_shrink(i->services->budget, &i->claim, 0);
    if (rc == 0)
        *answer_r = json_pack("{s:i, s:I, s:i, s:O}", "added", (int)b->added, "bytes", (json_int_t)b->bytes, "present",
                              (int)b->present, "refused", b->refused);
    json_decref(b->refused);
    return rc;
}
