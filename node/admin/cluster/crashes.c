/* mailctl crash: shows crash records, and lifts their blocks. None of it needs a quorum. Main loop. */
#include "base/json.h"
#include "node/admin/admin.h"
#include "node/core/cluster/crash_sync.h"
#include "node/core/crash/blocks.h"
#include "node/core/crash/records.h"
#include "node/core/crash/report.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/record.h"

static void unknown_fail(struct admin_call *c)
{
    admin_fail(c, ERR_NOTFOUND, "see: mailctl crash list", "no such crash: %s", admin_arg_string(&c->request, "id"));
}

static void crash_list(struct admin_call *c)
{
    admin_ok(c, json_pack("{s:o}", "crashes", crash_report(c->host->services->store)));
}

/* It is mail text, so it is looked up and not recorded. */
static json_t *message_id_json(struct store *store, const json_t *row)
{
    const struct body_hash hash = crash_record_context(row).message.hash;
    AUTO_VIEW v = nullptr;
    struct store_content content;
    struct slice summary, id = SLICE_LITERAL("");
    AUTO_ARENA arena = {};
    if (store_view_open(store, &v))
        return json_string("");
    if (store_content_get(v, &hash, &content) == 0 && store_summary(v, content.email_id, &summary) == 0) {
        CRASH_MESSAGE(.content = content.email_id, .hash = hash);
        id = mime_summary_message_id(mime_summary_guarded(&arena, summary, content.size));
    }
    return id.n ? admin_text(id) : json_string("");
}

static void crash_show(struct admin_call *c)
{
    struct store *store = c->host->services->store;
    json_t *rows = crash_report(store), *row = NULL;
    for (size_t i = 0; i < json_array_size(rows) && !row; i++)
        if (strcmp(json_get_text(json_array_get(rows, i), "id"), admin_arg_string(&c->request, "id")) == 0)
            row = json_incref(json_array_get(rows, i));
    json_decref(rows);
    if (!row) {
        unknown_fail(c);
        return;
    }
    json_object_set_new(row, "message_id", message_id_json(store, row));
    json_object_set_new(row, "notes", json_copy(json_object_get(row, "backtrace")));
    admin_ok(c, row);
}

struct clearing {
    struct question question;
    struct admin_call *call;
    unsigned cleared;
};

static void clearing_reply(const struct clearing *k, struct store_view *v)
{
    json_t *unreached = json_array(), *notes = json_array();
    for (unsigned i = 0; i < k->question.answer_n; i++) {
        if (k->question.answers[i].heard)
            continue;
        json_t *name = admin_node_name(v, k->question.answers[i].node);
        json_array_append_new(
            notes, json_sprintf("%s has not answered. If it has these blocks, it lifts them when it reconnects.",
                                json_string_value(name)));
        json_array_append_new(unreached, name);
    }
    admin_ok(k->call, json_pack("{s:i, s:o, s:o}", "cleared", (int)k->cleared, "unreached", unreached, "notes", notes));
}

static void clearing_answered(struct task *t)
{
    struct clearing *k = container_of(t, struct clearing, question.task);
    struct store_view *v = admin_view(k->call);
    if (v)
        clearing_reply(k, v);
    question_close(&k->question);
    mem_free(k);
}

static void crash_clear(struct admin_call *c)
{
    const char *id = admin_arg_string(&c->request, "id");
    struct err_detail e;
    unsigned cleared;
    if (!admin_needs_member(c))
        return;
    if (crashes_clear(strcmp(id, "all") == 0 ? NULL : id, &cleared)) {
        unknown_fail(c);
    } else if (crashes_save(&e)) {
        admin_fail(c, ERR_IO, "check this node's disk, and repeat the command", "%s", e.text);
    } else {
        struct clearing *k = mem_alloc(sizeof *k);
        *k = (struct clearing){.question.task.run = clearing_answered, .call = c, .cleared = cleared};
        crash_sync_send(c->host->questions, &k->question);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define CRASH_COLUMNS \
    {"id", "ID", ADMIN_TEXT}, {"time_ms", "TIME", ADMIN_MOMENT}, {"node", "NODE", ADMIN_TEXT}, {"cause", "CAUSE", ADMIN_TEXT}, \
    {"blocks", "BLOCKS", ADMIN_JOINED}, {"serving", "SERVING", ADMIN_TEXT}
#define CRASH_FIELDS \
    "id, time_ms:int, node, version, cause, thread, protocol, command, user, client, sender, hash, scripts_of, peer, " \
    "serving, blocks:[string], backtrace:[string]"

ADMIN_OPERATION(crash_list, 1624, crash_list,
    .name = "crash list",
    .looks = true,
    .summary = "List crashes, and what is blocked because of them",
    .about = "Shows the crashes of all nodes that have not been cleared, newest first. It works without a quorum. BLOCKS "
             "says what the nodes avoid since then:\n\n"
             "  message    a stored message is not parsed, but can be downloaded and deleted\n"
             "  structure  nor are its envelope and MIME structure shown\n"
             "  request    this request or arriving message gets a temporary error\n"
             "  command    so does this command of the user or client, for 15 minutes\n"
             "  client     so does this protocol for the user or client, for 15 minutes\n"
             "  scripts    so does mail that runs this recipient's Sieve scripts, for 15 minutes\n",
    .manual = "runbooks/crashes.md",
    .examples = "mailctl crash list\n",
    .rows = "crashes",
    .columns = {CRASH_COLUMNS},
    .route = {"GET", "/crashes", "{crashes:[{" CRASH_FIELDS "}]}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(crash_show, 1625, crash_show,
    .name = "crash show",
    .looks = true,
    .summary = "Show a crash with its backtrace",
    .about = "For a stored message it also shows the Message-ID, which `mailctl mail search` and `mailctl mail purge` accept.",
    .manual = "runbooks/crashes.md",
    .examples = "mailctl crash show 5c1e09a47be2d310\n",
    .args = {{"id", ADMIN_STRING, REQUIRED, .help = "the crash, from `mailctl crash list`"}},
    .columns = {CRASH_COLUMNS, {"message_id", "MESSAGE-ID", ADMIN_TEXT}, {"version", "VERSION", ADMIN_TEXT},
                {"thread", "THREAD", ADMIN_TEXT}},
    .route = {"GET", "/crashes/{id}", "{" CRASH_FIELDS ", message_id}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(crash_clear, 1626, crash_clear,
    .name = "crash clear",
    .zones = ZONE_NEED_NONE,
    .summary = "Clear a crash, and unblock its message or request",
    .about = "Lifts the blocks on all nodes. Other crashes that share one of these blocks are cleared too. If the cause "
             "is still there, one node crashes again and the block returns.",
    .manual = "runbooks/crashes.md",
    .examples = "mailctl crash clear 5c1e09a47be2d310\nmailctl crash clear all\n",
    .args = {{"id", ADMIN_STRING, REQUIRED, .help = "the crash, from `mailctl crash list`, or `all`"}},
    .columns = {{"cleared", "CLEARED", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .route = {"DELETE", "/crashes/{id}", "{cleared:int, " UNREACHED "}"},
    .access = {ADMINISTRATORS_ONLY})
