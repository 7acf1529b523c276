/* The node's side of mailctl user export: pages of the account stream, which mailctl (ctl/user_export.c) turns into files, and the API
 * (node/admin/api/bulk_download.c) into an archive. The node keeps no state between them, and never opens `dir`.
 * `calendar export` and `contacts export` use the same steps.
 * Each runs on the low-priority pool with one view.
 *
 *   step       arguments                     result
 *   run        address                       {"address","account","created_ms","ticket","messages","size","held",
 *                                             "scripts":[{"name","version","size","active"}]}
 *   mailboxes  after                         {"mailboxes":[{"id","name","selectable","subscribed","use","uidvalidity",
 *                                             "uidnext"}],"more"}, sorted by name
 *   messages   id, uid, end, offset          {"uidvalidity","keywords":[names],"messages":[{"uid","flags","keywords":[positions],
 *                                             "received_ms","size","sha256","uidl","offset","data"}],"more"}
 *   script     id (its version), offset      {"data"}
 *   dav        id, after                     a page of calendars and contacts (export_dav.h)
 *   held       id, uid, offset               like `messages`, for the mail that a legal hold retains, if `run` has "held". A message
 *                                            also has "file" and "id"; its id and UID together ascend
 *   held-dav   id, after                     like `dav`, for the items that the hold retains
 *   end        error, if it failed; sent     none
 *
 * `messages` starts at `offset` of the message `uid`, or at the next message if that one is gone, and stops before the UID `end`.
 * "data" is base64, and null if the body is lost. Only the last message can be incomplete.
 *
 * The audit log records the start before `run`, and the outcome at `end` or at the first step that fails. The other steps need the
 * account and ticket of `run`, so that no mail is read without a record. The ticket ends with the mark of the account's mail
 * (leaver_export.h), which `end` stores for a leaver. */
#include "base/json.h"
#include "base/utc.h"
#include "node/admin/audit.h"
#include "node/admin/common/leaver_export.h"
#include "node/admin/common/attributes.h"
#include "node/admin/mail/body_range.h"
#include "node/admin/mail/export_dav.h"
#include "node/admin/mail/mail_scan.h"
#include "node/identity/access/access.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/auth/account_kind.h"
#include "protocol/zip/zip_writer.h"
#include "store/account_stream.h"
#include "store/dav_kept.h"

#include <inttypes.h>

enum {
    DATA_MAX = 192 * 1024 /* bytes in one result */,
    MESSAGES_MAX = 128,
    MAILBOXES_MAX = 256,
    UPKEEP_WAIT_MS = 200,
    KEYWORDS_IN_PAGE = 16384,
    TICKET_DIGEST_LENGTH = 2 * BODY_HASH_SIZE
};

struct export_step {
    struct admin_call *call;
    struct compute_job job;
    int (*read)(struct export_step *x, struct store_view *v);
    int status;
    struct err_detail error;
    json_t *data;
    struct store_view *view; /* during `read` */
    struct store_account account;
    char ticket[TICKET_DIGEST_LENGTH + 1]; /* without the mark */
    bool is_held;                          /* and the caller may know it */
    bool awaits_upkeep;

    /* messages */
    struct body_hash hash[MESSAGES_MAX];
    size_t planned_bytes, keyword_n;
    size_t row, data_bytes; /* of the bodies that are in the result */
    struct buf body;
    struct body_range range;
};

static uint8_t ticket_key[32]; /* set once on the main loop, before the first step */

static void ticket_make(struct export_step *x)
{
    uint8_t input[sizeof ticket_key + 8];
    memcpy(input, ticket_key, sizeof ticket_key);
    put_le64(input + sizeof ticket_key, x->account.id);
    struct body_hash hash = body_hash_of(slice_make(input, sizeof input));
    hex_encode(slice_make(hash.b, sizeof hash.b), x->ticket);
}

static uint64_t number(const struct export_step *x, const char *name)
{
    return admin_arg_size(&x->call->request, name);
}

static bool step_is(const struct admin_call *c, const char *name)
{
    return slice_eq(slice_str(admin_arg_string(&c->request, "step")), slice_str(name));
}

static int excerpt_read(struct export_step *x, struct store_view *v, struct dump_order order)
{
    order.arg = x;
    int rc = account_dump(v, &x->account, &order);
    return rc ? err_set(&x->error, rc, "cannot read the metadata store") : 0;
}

static void export_record(const struct export_step *x, struct access_event e)
{
    e.owner = x->account.id;
    audit_access_event(x->call, "export", &e);
    access_record(x->call->host->services, &e);
}

/* ---- the account and its scripts ---- */

static int script_list(void *arg, struct stream_record record)
{
    struct export_step *x = arg;
    struct stream_script s;
    if (stream_record_read(record, &stream_type_script, &s))
        json_array_append_new(json_object_get(x->data, "scripts"),
                              json_pack("{s:o, s:I, s:I, s:b}", "name", admin_text(s.name), "version",
                                        (json_int_t)s.version, "size", (json_int_t)s.text.n, "active", s.active));
    return 0;
}

static int account_read(struct export_step *x, struct store_view *v)
{
    const struct store_account *a = &x->account;
    x->data = json_pack("{s:o, s:I, s:I, s:o, s:I, s:I, s:[]}", "address", admin_text(a->address), "account",
                        (json_int_t)a->id, "created_ms", (json_int_t)a->created_ms, "ticket",
                        json_sprintf("%s%" PRIu64, x->ticket, leaver_mail_mark(v, a->id)), "messages",
                        (json_int_t)a->messages, "size", (json_int_t)a->used_bytes, "scripts");
    json_object_update_new(x->data, json_pack("{s:b, s:b}", "dav", true, "held", x->is_held));
    return excerpt_read(x, v, (struct dump_order){.read = script_list, .part = "scripts"});
}

static int script_copy(void *arg, struct stream_record record)
{
    struct export_step *x = arg;
    struct stream_script s;
    if (!stream_record_read(record, &stream_type_script, &s) || s.version != number(x, "id"))
        return 0;
    x->data = json_pack("{s:o}", "data", admin_base64(slice_first(slice_from(s.text, number(x, "offset")), DATA_MAX)));
    return STREAM_STOP;
}

static int script_read(struct export_step *x, struct store_view *v)
{
    int rc = excerpt_read(x, v, (struct dump_order){.read = script_copy, .part = "scripts"});
    return rc || x->data ? rc : err_set(&x->error, ERR_BUSY, "a Sieve script changed during the export");
}

/* ---- mailboxes ---- */

/* Keeps the page sorted. The stream nearly is, except for INBOX and very long names. */
static int mailbox_add(void *arg, struct stream_record record)
{
    struct export_step *x = arg;
    struct stream_mailbox m;
    json_t *rows = json_object_get(x->data, "mailboxes");
    if (!stream_record_read(record, &stream_type_name, &m) ||
        slice_cmp(m.name, slice_str(admin_arg_string(&x->call->request, "after"))) <= 0)
        return 0;
    size_t at = json_array_size(rows);
    if (at == MAILBOXES_MAX)
        json_object_set_new(x->data, "more", json_true());
    while (at > 0 && slice_cmp(json_get_slice(json_array_get(rows, at - 1), "name"), m.name) > 0)
        at--;
    if (at < MAILBOXES_MAX)
        json_array_insert_new(rows, at,
                              json_pack("{s:I, s:o, s:b, s:b, s:I, s:I, s:I}", "id", (json_int_t)m.id, "name",
                                        admin_text(m.name), "selectable", m.selectable, "subscribed", m.subscribed,
                                        "use", (json_int_t)m.use, "uidvalidity", (json_int_t)m.uidvalidity, "uidnext",
                                        (json_int_t)m.uidnext));
    json_array_remove(rows, MAILBOXES_MAX);
    return 0;
}

static int mailboxes_read(struct export_step *x, struct store_view *v)
{
    x->data = json_pack("{s:[], s:b}", "mailboxes", "more", false);
    return excerpt_read(x, v, (struct dump_order){.read = mailbox_add, .part = "mail"});
}

/* ---- messages ---- */

/* id: what the argument of that name is in a call that continues this message. */
static int message_add(struct export_step *x, uint64_t id, uint64_t mailbox, const struct stream_message *m)
{
    struct store_content content;
    json_t *rows = json_object_get(x->data, "messages");
    char sha256[2 * BODY_HASH_SIZE + 1];
    size_t n = json_array_size(rows);
    if (n == MESSAGES_MAX || x->planned_bytes >= DATA_MAX || x->keyword_n >= KEYWORDS_IN_PAGE) {
        json_object_set_new(x->data, "more", json_true());
        return STREAM_STOP;
    }
    json_t *keywords = json_array();
    for (struct reader in = {.in = m->keywords}; in.in.n > 0;)
        json_array_append_new(keywords, json_integer(read_u16(&in)));
    uint64_t offset =
        id == number(x, "id") && m->uid == number(x, "uid") && number(x, "offset") < m->size ? number(x, "offset") : 0;
    hex_encode(slice_make(m->hash.b, sizeof m->hash.b), sha256);
    x->hash[n] = m->hash;
    x->planned_bytes += m->size - offset;
    x->keyword_n += json_array_size(keywords);
    json_t *row = json_pack("{s:I, s:I, s:o, s:I, s:I, s:s, s:I}", "uid", (json_int_t)m->uid, "flags",
                            (json_int_t)m->flags, "keywords", keywords, "received_ms", (json_int_t)m->internal_ms,
                            "size", (json_int_t)m->size, "sha256", sha256, "offset", (json_int_t)offset);
    if (m->uidl.n > 0)
        json_object_set_new(row, "uidl", admin_text(m->uidl));
    json_array_append_new(rows, row);
    const struct given_message given = {store_content_get(x->view, &m->hash, &content) ? 0 : content.email_id, m->uid};
    export_record(x, (struct access_event){.act = ACT_CONTENT, .mailbox = mailbox, .messages = &given, .message_n = 1});
    return 0;
}

static int contents_add(void *arg, struct stream_record record)
{
    struct export_step *x = arg;
    struct stream_message message;
    struct stream_mailbox m;
    struct keyword_table keywords;
    if (stream_record_read(record, &stream_type_message, &message))
        return message.uid < number(x, "end") ? message_add(x, number(x, "id"), number(x, "id"), &message)
                                              : STREAM_STOP;
    if (stream_record_read(record, &stream_type_open, &m) && keyword_table_init(&keywords, m.keywords)) {
        json_object_set_new(x->data, "uidvalidity", json_integer(m.uidvalidity));
        for (unsigned slot = 0; slot < keywords.n; slot++)
            json_array_append_new(json_object_get(x->data, "keywords"),
                                  admin_text(keyword_table_name(&keywords, slot)));
    }
    return 0;
}

/* A mailbox that is gone has UIDVALIDITY 0 and no messages. */
static int messages_read(struct export_step *x, struct store_view *v)
{
    uint64_t first = number(x, "uid"), end = number(x, "end");
    if (first == 0 || end == 0 || first > UINT32_MAX || end > UINT32_MAX)
        return err_set(&x->error, ERR_INVALID, "\"uid\" and \"end\" must be UIDs");
    x->data = json_pack("{s:i, s:[], s:[], s:b}", "uidvalidity", 0, "keywords", "messages", "more", false);
    return excerpt_read(
        x, v,
        (struct dump_order){
            .read = contents_add, .part = "mail", .mailbox = number(x, "id"), .after_uid = (uint32_t)first - 1});
}

/* ERR_BUSY: call it again after body_range_submit. */
static int bodies_add(struct export_step *x)
{
    json_t *rows = json_object_get(x->data, "messages");
    int rc = 0;
    for (; x->row < json_array_size(rows) && rc == 0; x->row++) {
        json_t *row = json_array_get(rows, x->row);
        uint64_t offset = json_get_u64(row, "offset");
        uint64_t left = json_get_u64(row, "size") - offset;
        size_t room = DATA_MAX - x->data_bytes, count = left < room ? (size_t)left : room;
        x->range.hint = (struct read_hint){.mailbox = x->read == messages_read ? number(x, "id") : 0,
                                           .uid = (uint32_t)json_get_int(row, "uid")};
        rc = body_range_fill(&x->range, x->call->host->services, &x->hash[x->row], offset, count, &x->body);
        if (rc == ERR_BUSY)
            return err_set(&x->error, rc, "stopped");
        x->data_bytes += count;
        json_object_set_new(row, "data", rc ? json_null() : admin_base64(buf_slice(&x->body)));
        buf_clear(&x->body);
        if (count < left)
            json_object_set_new(x->data, "more", json_true());
        rc = rc == ERR_NOTFOUND ? 0 : rc;
    }
    return rc ? err_set(&x->error, ERR_UNAVAILABLE, "cannot fetch a message from another node or the bucket: %s",
                        err_text(rc))
              : 0;
}

/* ---- calendars and contacts ---- */

static enum dav_kind exported_kind(const struct admin_request *r)
{
    if (strcmp(r->verb->name, "user export") == 0)
        return DAV_KIND_HOME;
    return strcmp(r->verb->name, "calendar export") == 0 ? DAV_KIND_CALENDAR : DAV_KIND_ADDRESSBOOK;
}

static int dav_read(struct export_step *x, struct store_view *v)
{
    const struct admin_request *r = &x->call->request;
    const struct export_dav_order order = {x->account.id, exported_kind(r),
                                           admin_arg_bool(r, "deleted") || step_is(x->call, "held-dav"),
                                           number(x, "id"), slice_str(admin_arg_string(r, "after"))};
    int rc = export_dav_page(v, &order, &x->data, &x->error);
    for (size_t i = 0; i < json_array_size(json_object_get(x->data, "items")); i++)
        export_record(x, (struct access_event){.act = ACT_ITEM});
    return rc;
}

/* ---- what a legal hold retains ---- */

static bool held_add(void *arg, const struct store_kept *k)
{
    struct export_step *x = arg;
    AUTO_BUF file = {};
    char day[UTC_TEXT_SIZE];
    const struct stream_message m = {
        .uid = k->uid, .internal_ms = k->internal_ms, .size = k->size, .hash = mail_retained_hash(x->view, k)};
    if (message_add(x, k->modseq, k->mailbox_id, &m))
        return false;
    buf_append_str(&file, EXPORT_HELD_DIRECTORY "/mail/");
    zip_directory_path(k->mailbox, &file);
    buf_printf(&file, "%s-%" PRIu64 "-%" PRIu32 ".eml", utc_text(k->deleted_ms, UTC_DAY, day), k->modseq, k->uid);
    const json_t *rows = json_object_get(x->data, "messages");
    json_object_update_new(json_array_get(rows, json_array_size(rows) - 1),
                           json_pack("{s:I, s:o}", "id", (json_int_t)k->modseq, "file", admin_text(buf_slice(&file))));
    return true;
}

/* The contents of a deleted folder or calendar join the retained ones in the background, so it waits for that. */
static int held_read(struct export_step *x, struct store_view *v)
{
    const struct store_kept after = {.modseq = number(x, "id"), .uid = (uint32_t)number(x, "uid") - 1};
    if (!x->is_held)
        return err_set(&x->error, ERR_CONFLICT, "no legal hold applies");
    x->awaits_upkeep = store_kept_left(v, &x->account) || store_dav_kept_pending(v, x->account.id);
    if (step_is(x->call, "held-dav"))
        return dav_read(x, v);
    x->data = json_pack("{s:[], s:b}", "messages", "more", false);
    if (!x->awaits_upkeep)
        store_kept_each(v, &x->account, &after, false, held_add, x);
    return 0;
}

/* ---- steps ---- */

static int account_find(struct export_step *x, struct store_view *v)
{
    const struct admin_request *r = &x->call->request;
    char address[ADMIN_ADDRESS_MAX];
    struct slice lower = admin_lower(admin_arg_string(r, exported_kind(r) ? "user" : "address"), address);
    bool is_first = x->read == account_read;
    if (is_first ? store_account_find(v, lower, &x->account) : store_account_get(v, number(x, "account"), &x->account))
        return err_set(&x->error, ERR_NOTFOUND, "no such user: %s", address);
    ticket_make(x);
    x->is_held = x->account.held && access_sees_hold(&x->call->principal, x->account.id);
    if (!is_first &&
        !slice_eq(slice_str(x->ticket), slice_first(slice_str(admin_arg_string(r, "ticket")), TICKET_DIGEST_LENGTH)))
        return err_set(&x->error, ERR_DENIED, "the export was not started on this node");
    return 0;
}

static void step_run(struct compute_job *job)
{
    struct export_step *x = container_of(job, struct export_step, job);
    struct store_view *v;
    if (x->range.state == BODY_RANGE_FETCHED) {
        x->status = bodies_add(x);
        return;
    }
    x->status = store_view_open(x->call->host->services->store, &v);
    if (x->status) {
        err_set(&x->error, x->status, "cannot read the metadata store");
        return;
    }
    x->view = v;
    x->status = account_find(x, v);
    if (x->status == 0)
        x->status = x->read(x, v);
    store_view_close(&v);
    if (x->status == 0 && json_is_array(json_object_get(x->data, "messages")))
        x->status = bodies_add(x);
}

static void step_begin(struct admin_call *c);

static void step_done(struct task *t)
{
    struct export_step *x = container_of(t, struct export_step, job.task);
    if (x->range.state == BODY_RANGE_WANTED && x->call->client) {
        body_range_submit(&x->range, x->call->host->services, &x->job);
        return;
    }
    if (x->awaits_upkeep && x->call->client)
        admin_later(x->call, UPKEEP_WAIT_MS, step_begin);
    else if (x->status)
        admin_fail(x->call, x->status, NULL, "%s", x->error.text);
    else
        admin_ok(x->call, json_incref(x->data));
    json_decref(x->data);
    buf_close(&x->body);
    body_range_close(&x->range);
    mem_free(x);
}

static void step_begin(struct admin_call *c)
{
    static bool has_key;
    if (!c->client) { /* also at shutdown, when the pool is gone */
        admin_fail(c, ERR_CANCELED, NULL, "stopped");
        return;
    }
    if (!has_key)
        random_bytes(ticket_key, sizeof ticket_key);
    has_key = true;
    struct export_step *x = mem_zalloc(sizeof *x);
    x->call = c;
    x->read = step_is(c, "mailboxes")                        ? mailboxes_read
              : step_is(c, "messages")                       ? messages_read
              : step_is(c, "held") || step_is(c, "held-dav") ? held_read
              : step_is(c, "script")                         ? script_read
              : step_is(c, "dav")                            ? dav_read
                                                             : account_read;
    x->job = (struct compute_job){.task.run = step_done, .home = &c->host->loop->queue, .work = step_run};
    compute_submit(c->host->services->behind, &x->job);
}

/* The deletion of a leaver may wait for this. */
static void export_ended(struct admin_call *c)
{
    char text[LEAVER_EXPORT_TEXT_SIZE];
    uint64_t mark;
    struct slice ticket = slice_str(admin_arg_string(&c->request, "ticket"));
    const char *name = admin_arg_bool(&c->request, "sent") ? LEAVER_DOWNLOADED_ATTRIBUTE : LEAVER_EXPORTED_ATTRIBUTE;
    uint64_t account = admin_arg_size(&c->request, "account");
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    bool is_leaver = account_kind_get(v, account) == KIND_LEAVER;
    int64_t now_ms = admin_now_ms(c);
    if (is_leaver && slice_u64(slice_from(ticket, TICKET_DIGEST_LENGTH), UINT64_MAX, &mark) == 0)
        admin_attribute_set(c, owner_account(account), slice_str(name), leaver_export_text(now_ms, mark, text),
                            "address");
    else
        admin_ok(c, NULL);
}

static void user_export(struct admin_call *c)
{
    const char *error = admin_arg_string(&c->request, "error");
    if (step_is(c, "end") && error)
        admin_fail(c, ERR_CANCELED, NULL, "%s", error);
    else if (step_is(c, "end"))
        export_ended(c);
    else if (!step_is(c, "messages"))
        admin_synced(c, step_begin);
    else if (admin_needs_member(c))
        step_begin(c);
}

/* It has no mail, so it does not count as a leaver's export. */
static void item_export(struct admin_call *c)
{
    if (!admin_arg_given(&c->request, "user"))
        admin_fail(c, ERR_INVALID, NULL, "an export requires a user");
    else if (step_is(c, "end") && !admin_arg_given(&c->request, "error"))
        admin_ok(c, NULL);
    else
        user_export(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_export, 540, user_export,
    .name = "user export",
    .audit = AUDIT_FIRST | AUDIT_STEPPED,
    .zones = ZONE_NEED_NONE,
    .fails_if = "lost",
    .summary = "Write a user's mail, Sieve scripts, calendars and contacts to a directory",
    .about = "DIR must be new, empty, or an earlier export of the same user in the same format. It gets the layout of "
             "a Dovecot home directory: the mail in `Maildir` (or `mail` for mbox), and the scripts in `sieve`. "
             "Calendars and contacts are in `calendars` and `addressbooks`. "
             "mailctl writes the files, readable only by the user who runs it.\n\n"
             "`mailctl import DIR` restores the same messages, mailboxes, UIDs, flags, keywords, dates and "
             "subscriptions. The output says where a limit of the format applies, such as 26 keywords per Maildir.\n\n"
             "If the user is on legal hold, `legal-hold` has the deleted mail, calendar items and contacts that are retained. "
             "`mailctl import` leaves that directory out.\n\n"
             "Run the command again to resume an interrupted export, or to add new mail. Messages that are already "
             "exported are not updated or removed.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl user export ann@example.org /srv/ann\n"
                "mailctl user export ann@example.org ann-mbox --format mbox\n",
    .args = {ADDRESS_ARG,
             {"dir", ADMIN_STRING, REQUIRED, .help = "the directory to write to"},
             {"format", ADMIN_STRING, .choices = "maildir mbox", .help = "`maildir` (default) or `mbox`"},
             {"step", ADMIN_STRING, .inner = true, .choices = "run mailboxes messages script dav held held-dav end", .help = "what to read"},
             {"error", ADMIN_STRING, .inner = true, .help = "why the export failed"},
             {"sent", ADMIN_BOOL, .inner = true, .help = "the mail was sent, but may not have been saved"},
             {"account", ADMIN_SIZE, .inner = true, .help = "from the first step"},
             {"ticket", ADMIN_STRING, .inner = true, .help = "from the first step"},
             {"id", ADMIN_SIZE, .inner = true, .help = "the mailbox or script"},
             {"uid", ADMIN_SIZE, .inner = true, .help = "the first message"},
             {"end", ADMIN_SIZE, .inner = true, .help = "the UID to stop before"},
             {"offset", ADMIN_SIZE, .inner = true, .help = "the first byte"},
             AFTER},
    .columns = {{"address", "USER", ADMIN_TEXT},
                {"path", "MAIL IN", ADMIN_TEXT},
                {"mailboxes", "MAILBOXES", ADMIN_NUMBER},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"size", "SIZE", ADMIN_BYTES},
                {"added", "ADDED BY THIS RUN", ADMIN_NUMBER},
                {"scripts", "SIEVE SCRIPTS", ADMIN_NUMBER},
                {"calendar_items", "CALENDAR ITEMS", ADMIN_NUMBER},
                {"contacts", "CONTACTS", ADMIN_NUMBER},
                {"held_messages", "HELD MESSAGES", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE | RULE_CONTENT, BY_ADDRESS,
               .free = "dir step error sent account ticket id uid end offset after"})

#define ITEM_EXPORT_ABOUT \
    "`%u`, `%n` and `%d` stand for the user's address, local part and domain. With --all or --domain, a path without " \
    "them gets a directory for each address. Existing files are replaced. Only the user who runs mailctl can read the files."
#define ITEM_EXPORT(...) \
    .audit = AUDIT_FIRST | AUDIT_STEPPED, \
    .zones = ZONE_NEED_NONE, \
    .fails_unless = "whole", \
    .manual = "guide/calendars.md", \
    .args = {{"to", ADMIN_STRING, REQUIRED, .help = "the file or directory to write"}, \
             {"user", ADMIN_STRING, .idn = true, .help = "the user to export"}, \
             {"domain", ADMIN_STRING, .idn = true, .help = "all users of this domain"}, \
             {"all", ADMIN_BOOL, .help = "all users"}, \
             __VA_ARGS__, \
             {"deleted", ADMIN_BOOL, .help = "instead, the deleted items and earlier versions that retention or a legal hold keeps"}, \
             {"step", ADMIN_STRING, .inner = true, .choices = "run dav end", .help = "what to read"}, \
             {"error", ADMIN_STRING, .inner = true, .help = "why the export failed"}, \
             {"account", ADMIN_SIZE, .inner = true, .help = "from the first step"}, \
             {"ticket", ADMIN_STRING, .inner = true, .help = "from the first step"}, \
             {"id", ADMIN_SIZE, .inner = true, .help = "the collection"}, \
             AFTER}, \
    .rows = "users", \
    .columns = {{"user", "USER", ADMIN_TEXT}, {"path", "PATH", ADMIN_TEXT}, {"collections", "COLLECTIONS", ADMIN_NUMBER}, \
                {"items", "ITEMS", ADMIN_NUMBER}, {"error", "ERROR", ADMIN_TEXT}}, \
    .access = {.flags = RULE_LOCAL}

ADMIN_OPERATION(calendar_export, 1498, item_export,
    .name = "calendar export",
    .destroys = NOTHING,
    .summary = "Write events and tasks to .ics files",
    .about = "TO is one .ics file for everything, or a directory that gets `calendars/NAME.ics` for each of the user's own "
             "calendars. Private events are included.\n\n" ITEM_EXPORT_ABOUT,
    .examples = "mailctl calendar export ann.ics --user ann@example.org\nmailctl calendar export /srv/export --all\n",
    ITEM_EXPORT({"only", ADMIN_STRING, .help = "only the calendar of this name"}))

ADMIN_OPERATION(contacts_export, 1499, item_export,
    .name = "contacts export",
    .destroys = NOTHING,
    .summary = "Write contacts to .vcf or CSV files",
    .about = "TO is one .vcf or .csv file for everything, or a directory that gets `addressbooks/NAME.vcf` for each of the "
             "user's own address books. CSV has no photos, groups or unusual fields.\n\n" ITEM_EXPORT_ABOUT,
    .examples = "mailctl contacts export ann.csv --user ann@example.org --format google\n",
    ITEM_EXPORT({"only", ADMIN_STRING, .help = "only the address book of this name"},
                {"format", ADMIN_STRING, .choices = "vcard outlook google", .help = "`vcard`, `outlook` (default for .csv) or `google`"}))
