/* Email/get (RFC 8621 section 4.2). The metadata and previews come from the JMAP index, and protocol/jmap/message.h makes the rest.
 * On the request's coroutine. */
#include "node/frontend/jmap/blob.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/snooze.h"
#include "protocol/mime/opaque.h"

enum { PREVIEWS_STEP = 64 }; /* missing previews that are computed together */

struct getting {
    struct jmap_message_options options;
    size_t scanned; /* ids of the call that were checked for a missing preview */
    size_t n;
    uint64_t handles[PREVIEWS_STEP];
    struct slice previews[PREVIEWS_STEP];
};

bool jmap_email_get_check(struct jmap_call *c, const json_t *wanted)
{
    struct getting *g = c->data = arena_alloc(&c->arena, sizeof *g);
    if (jmap_wants(wanted, "senderVerdict") && !jmap_is_using(c, JMAP_VERDICT))
        return jmap_fail(c, "invalidArguments", "`using` lacks the capability of senderVerdict");
    if (jmap_wants(wanted, "senderWarning") && !jmap_is_using(c, JMAP_VERDICT))
        return jmap_fail(c, "invalidArguments", "`using` lacks the capability of senderWarning");
    if (jmap_wants(wanted, "snooze") && !jmap_is_using(c, JMAP_SNOOZE))
        return jmap_fail(c, "invalidArguments", "`using` lacks the capability of snooze");
    return jmap_message_options_parse(c, wanted, &g->options);
}

/* ---- metadata ---- */

static json_t *mailbox_ids_json(struct jmap_call *c, const struct store_email *e)
{
    json_t *set = json_object();
    char id[JMAP_ID_SIZE];
    for (unsigned i = 0; i < e->copy_n; i++)
        json_object_set_new_nocheck(set, jmap_mailbox_id(c, e->copies[i].mailbox, id), json_true());
    return set;
}

json_t *jmap_email_keywords(const struct store_email *e)
{
    json_t *set = json_object();
    for (unsigned i = 0; i < e->keyword_n; i++)
        json_object_setn_new(set, (const char *)e->keywords[i].p, e->keywords[i].n, json_true());
    return set;
}

static json_t *metadata_json(struct jmap_call *c, const struct store_email *e, const json_t *wanted)
{
    json_t *email = json_object();
    if (jmap_wants(wanted, "blobId"))
        json_object_set_new_nocheck(email, "blobId", jmap_blob_id_json(&(struct jmap_blob_id){.hash = e->hash}));
    if (jmap_wants(wanted, "threadId"))
        json_object_set_new_nocheck(email, "threadId", jmap_id_json(JMAP_ID_THREAD, e->thread));
    if (jmap_wants(wanted, "mailboxIds"))
        json_object_set_new_nocheck(email, "mailboxIds", mailbox_ids_json(c, e));
    if (jmap_wants(wanted, "keywords"))
        json_object_set_new_nocheck(email, "keywords", jmap_email_keywords(e));
    if (jmap_wants(wanted, "size"))
        json_object_set_new_nocheck(email, "size", json_integer((json_int_t)e->size));
    if (jmap_wants(wanted, "receivedAt"))
        json_object_set_new_nocheck(email, "receivedAt", jmap_utc_date(e->received_ms));
    return email;
}

static json_t *verdict_json(struct jmap_call *c, const struct store_email *e)
{
    static const char *const results[VERDICT_RESULTS] = {[VERDICT_LOCAL] = "local",
                                                         [VERDICT_PASS] = "pass",
                                                         [VERDICT_FAIL] = "fail",
                                                         [VERDICT_UNVERIFIED] = "unverified"};
    const struct sender_verdict v = jmap_email_verdict(c, e);
    struct slice signer;
    if (v.result == VERDICT_UNKNOWN)
        return json_null();
    json_t *signers = json_array();
    for (size_t at = 0; verdict_signer_next(&v, &at, &signer);)
        json_array_append_new(signers, jmap_text(signer));
    return json_pack("{s:s, s:o}", "result", results[v.result], "signers", signers);
}

/* ---- previews ---- */

/* Adds later Emails of the call whose preview is not stored either, so that their bodies are read in parallel. */
static void missing_add(struct jmap_call *c, struct getting *g)
{
    const json_t *ids = jmap_arg(c, "ids");
    struct slice stored;
    for (; g->scanned < json_array_size(ids) && g->n < PREVIEWS_STEP && jmap_yield(c); g->scanned++) {
        uint64_t handle =
            store_email_handle(jmap_view(c), jmap_account(c), json_slice(json_array_get(ids, g->scanned)));
        if (handle != 0 && handle != g->handles[0] &&
            !store_email_preview(jmap_view(c), jmap_account(c), handle, &stored))
            g->handles[g->n++] = handle;
    }
}

/* A call that fetches body values reads the bodies anyway. Storing its previews, a write on every node, would cost more than it saves. */
static void previews_compute(struct jmap_call *c, struct getting *g)
{
    AUTO_ARENA scratch = {};
    struct mailstore_previews p = {.viewer = jmap_user(c),
                                   .account = jmap_account(c),
                                   .handles = g->handles,
                                   .n = g->n,
                                   .no_store = g->options.value_lists != 0,
                                   .arena = &scratch,
                                   .previews = g->previews};
    p.op = frame_op(jmap_frame(c), jmap_client(c));
    mailstore_previews(jmap_backend(c), &p);
    int rc = frame_op_wait(jmap_frame(c), &p.op);
    if (rc != 0)
        jmap_fail(c, "serverUnavailable", "previews cannot be computed now: %s", err_text(rc));
    for (size_t i = 0; i < g->n; i++)
        g->previews[i] = rc == 0 ? arena_copy(&c->arena, g->previews[i]) : slice_make(NULL, 0);
}

static json_t *preview_json(struct jmap_call *c, struct getting *g, uint64_t handle)
{
    struct slice stored;
    if (store_email_preview(jmap_view(c), jmap_account(c), handle, &stored))
        return jmap_text(stored);
    for (size_t i = 0; i < g->n; i++)
        if (g->handles[i] == handle)
            return jmap_text(g->previews[i]);
    g->handles[0] = handle;
    g->n = 1;
    missing_add(c, g);
    previews_compute(c, g);
    return jmap_text(g->previews[0]);
}

/* ---- the Email ---- */

static bool message_fill(struct jmap_call *c, const struct getting *g, const struct store_email *e,
                         const json_t *wanted, json_t *email)
{
    struct jmap_message m = jmap_blob_message(c, &(struct jmap_blob_id){.hash = e->hash}, &g->options);
    int rc = store_summary(jmap_view(c), e->content, &m.summary);
    if (rc != 0)
        return jmap_fail(c, "serverFail", "the summary of the Email %s cannot be read: %s", e->id, err_text(rc));
    CRASH_MESSAGE(.content = e->content);
    m.summary = mime_summary_guarded(&c->arena, m.summary, e->size);
    struct jmap_reads reads = {.ids = jmap_arg(c, "ids"), .wanted = wanted, .options = &g->options};
    jmap_reads_begin(&reads, c, e);
    bool is_filled = jmap_message_fill(&m, wanted, email);
    jmap_reads_end(&reads);
    return is_filled;
}

static json_t *email_json(struct jmap_call *c, struct getting *g, const struct store_email *e, const json_t *wanted)
{
    json_t *email = metadata_json(c, e, wanted);
    if (jmap_wants(wanted, "senderVerdict"))
        json_object_set_new_nocheck(email, "senderVerdict", verdict_json(c, e));
    if (jmap_wants(wanted, "snooze"))
        json_object_set_new_nocheck(email, "snooze", jmap_snooze_json(c, e->handle));
    if (jmap_wants(wanted, "preview"))
        json_object_set_new_nocheck(email, "preview", preview_json(c, g, e->handle));
    const bool is_read = !jmap_wants(wanted, "senderWarning") ||
                         json_object_set_new_nocheck(email, "senderWarning", jmap_email_warning(c, e)) == 0;
    const bool needs_message = jmap_message_is_wanted(wanted);
    jmap_email_record(c, e,
                      g->options.value_lists && jmap_wants(wanted, "bodyValues") ? ACT_CONTENT
                      : jmap_wants(wanted, "preview")                            ? ACT_PREVIEW
                      : needs_message                                            ? ACT_HEADERS
                                                                                 : ACT_NONE);
    if (is_read && (!needs_message || message_fill(c, g, e, wanted, email)))
        return email;
    json_decref(email); /* its body was deleted meanwhile, or the call has failed */
    return NULL;
}

json_t *jmap_email_get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    struct store_email e;
    if (!jmap_email_find(c, &c->arena, jmap_account(c), id, &e))
        return NULL;
    return strcmp(c->name, "Email/get") == 0 ? email_json(c, c->data, &e, wanted)
                                             : email_json(c, &(struct getting){0}, &e, wanted);
}
