/* mailctl phishing report and phishing list. A domain's recent reports are a JSON array in one attribute, oldest first. It is written
 * before the administrators are mailed, so concurrent reports cause one mail, and a node that dies loses only that mail. Main loop. */
#include "base/domain_part.h"
#include "base/json.h"
#include "node/admin/common/link_url.h"
#include "node/admin/common/mail.h"
#include "node/admin/mail/invitations.h"
#include "node/admin/mail/mail_tools.h"
#include "node/admin/steps.h"
#include "node/identity/access/access_walk.h"
#include "node/identity/access/role_grant.h"
#include "node/transport/outbound/from_domain.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"
#include "protocol/smtp/trace.h"
#include "store/email.h"

#define REPORTS SLICE_LITERAL("phishing-reports")
#define DAY_MS (1000LL * 24 * 3600)
enum { REPORTS_MAX = 50, REPORT_DAYS = 30, USER_DAILY_MAX = 5, TEXT_MAX = 200, ROWS_MAX = 1000, ATTEMPTS_MAX = 20 };

struct report {
    struct admin_call *call;
    struct mail_hit hit; /* its account is the reporter's */
    json_t *entry;
    struct compute_job job;
    struct invitations invitations;
    int status;
};

/* A new array, without the expired ones. */
static json_t *reports_read(const struct admin_call *c, struct slice stored)
{
    json_t *all = json_parse(stored, 0);
    while (json_array_size(all) > 0 &&
           json_get_int(json_array_get(all, 0), "reported_ms") < admin_now_ms(c) - REPORT_DAYS * DAY_MS)
        json_array_remove(all, 0);
    return all ? all : json_array();
}

/* ---- the message ---- */

static void field_add(struct report *r, const char *key, enum mime_field field)
{
    AUTO_BUF text = {}, line = {};
    if (mime_summary_check(r->hit.summary) == 0)
        mime_summary_field(r->hit.summary, field, &text);
    mime_line_write(buf_slice(&text), TEXT_MAX, &line);
    json_object_set_new(r->entry, key, admin_text(buf_slice(&line)));
}

/* Only what the user may read, also in a shared mailbox. False: the call has failed. */
static bool message_find(struct report *r)
{
    struct admin_call *c = r->call;
    struct arena *arena = admin_arena(c);
    struct store_account user, owner;
    struct store_email email;
    struct slice summary;
    char name[ADMIN_ADDRESS_MAX];
    struct store_view *v = admin_account_view(c, "user", &user);
    if (!v)
        return false;
    owner = user;
    int rc = arg(c, "shared")[0] ? store_account_find(v, admin_lower(arg(c, "shared"), name), &owner) : 0;
    store_view_as(v, user.id);
    rc = rc ? rc : store_email_ready(v, owner.id);
    rc =
        rc ? rc : store_email_get(v, arena, owner.id, store_email_handle(v, owner.id, slice_str(arg(c, "id"))), &email);
    rc = rc ? rc : store_summary(v, email.content, &summary);
    store_view_as(v, 0);
    if (rc)
        return admin_refuse(c, rc, "to remove a message without a report, see: mailctl mail purge --help", "%s",
                            rc == ERR_BUSY ? "the account has no JMAP index yet: open it in webmail, and try again"
                                           : "no such message");
    CRASH_MESSAGE(.hash = email.hash);
    r->hit = (struct mail_hit){.account = {.id = user.id, .address = arena_copy(arena, user.address)},
                               .summary = arena_copy(arena, mime_summary_guarded(arena, summary, email.size)),
                               .hash = email.hash,
                               .received_ms = email.received_ms};
    r->entry = admin_own(c, json_pack("{s:I, s:o, s:o}", "reported_ms", (json_int_t)admin_now_ms(c), "user",
                                      admin_text(user.address), "from", mail_from_address(r->hit.summary)));
    field_add(r, "subject", MIME_SUBJECT);
    field_add(r, "message_id", MIME_MESSAGE_ID);
    return true;
}

/* ---- telling the administrators ---- */

static bool has_same(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

/* 0: it is new. ERR_EXISTS: a message like it was reported within a day. ERR_QUOTA: the user has made too many reports in that time. */
static int report_store(struct report *r)
{
    struct admin_call *c = r->call;
    struct store_view *v = admin_view_if_possible(c);
    struct attribute_owner domain = owner_domain(domain_part(r->hit.account.address));
    struct slice before;
    Merlion__Command command;
    unsigned own = 0;
    if (!v)
        return ERR_UNAVAILABLE;
    (void)store_attribute_get(v, domain, REPORTS, &before);
    json_t *all = admin_own(c, reports_read(c, before));
    JSON_EACH(old, all) {
        if (json_get_int(old, "reported_ms") < admin_now_ms(c) - DAY_MS)
            continue;
        if (has_same(old, r->entry, "from") && has_same(old, r->entry, "subject"))
            return ERR_EXISTS;
        own += has_same(old, r->entry, "user");
    }
    if (own >= USER_DAILY_MAX)
        return ERR_QUOTA;
    json_array_append(all, r->entry);
    while (json_array_size(all) > REPORTS_MAX || json_dumpb(all, NULL, 0, JSON_COMPACT) > ATTRIBUTE_VALUE_MAX)
        json_array_remove(all, 0);
    struct arena *arena = admin_arena(c);
    char *text = arena_alloc(arena, ATTRIBUTE_VALUE_MAX);
    struct slice after = slice_make(text, json_dumpb(all, text, ATTRIBUTE_VALUE_MAX, JSON_COMPACT));
    attribute_change_expect(
        arena, attributes_command_add(arena, attributes_command(arena, &command), domain, REPORTS, after), before);
    return admin_try(c, &command, &(struct admin_outcome){0});
}

struct audience {
    struct store_view *view;
    struct slice domain;
    enum admin_role role;
    struct letter letter;
};

static bool administrator_add(void *arg, struct slice key, struct slice stored)
{
    struct audience *a = arg;
    struct store_account account;
    struct grant g;
    if (!grant_decode(a->view, stored, &g) || g.role != a->role ||
        store_account_get(a->view, role_key_account(key), &account) != 0 || !account_logs_in(account.state))
        return true;
    bool is_concerned = !g.confined;
    for (unsigned i = 0; i < g.domain_n; i++)
        is_concerned |= slice_eq(slice_str(g.domains[i].name), a->domain);
    if (is_concerned)
        a->letter.accounts[a->letter.account_n++] = account.id;
    return a->letter.account_n < RECIPIENT_ACCOUNTS_MAX;
}

static void text_write(const struct report *r, struct store_view *v, struct slice domain, struct buf *out)
{
    const struct admin_host *host = r->call->host;
    const char *from = json_get_text(r->entry, "from"), *subject = json_get_text(r->entry, "subject");
    char origin[LINK_ORIGIN_SIZE];
    const char *unknown = link_console_origin(host->config, host->services, v, origin);
    buf_printf(
        out,
        "%s has reported a message as phishing. Its sender chose these texts:\n\n    From: %s\n    Subject: %s\n\n"
        "To find and purge its copies, open Search and purge in the admin console:\n\n    %s/admin/#/search/%lld\n\n"
        "Or see mailctl phishing list --domain %.*s\n\n"
        "Further reports of this sender and subject cause no mail for a day.\n",
        json_get_text(r->entry, "user"), from, subject, unknown ? "" : origin, json_get_int(r->entry, "reported_ms"),
        (int)domain.n, (const char *)domain.p);
}

/* The domain's own administrators, so that a provider does not hear from all its customers; else the cluster's; else the postmaster. */
static void administrators_mail(const struct report *r, struct store_view *v)
{
    struct admin_call *c = r->call;
    AUTO_FREE struct audience *a = mem_zalloc(sizeof *a);
    struct letter *l = &a->letter;
    AUTO_BUF text = {};
    Merlion__Command command = MERLION__COMMAND__INIT;
    char from[FROM_DOMAIN_SIZE], postmaster[ADMIN_ADDRESS_MAX];
    a->view = v;
    a->domain = store_domain_primary(v, domain_part(r->hit.account.address));
    for (a->role = ROLE_DOMAIN_ADMINISTRATOR; a->role <= ROLE_ADMINISTRATOR && l->account_n == 0; a->role++)
        store_attribute_each(v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), SLICE_LITERAL(""), administrator_add, a);
    snprintf(postmaster, sizeof postmaster, "postmaster@%.*s", (int)a->domain.n, (const char *)a->domain.p);
    if (l->account_n > 0 || letter_to(l, v, slice_str(postmaster))) {
        l->id = "phishing";
        l->flags = QUEUE_NOTICE;
        l->now_ms = admin_now_ms(c);
        l->lifetime_ms = DAY_MS;
        from_domain_for_notice(v, r->hit.account.address, c->host->config->hostname, from);
        letter_begin(l);
        smtp_date_field_write(l->now_ms, &l->text);
        smtp_message_id_write(l->now_ms, from, &l->text);
        buf_printf(&l->text,
                   "From: Mail server <mailer-daemon@%s>\r\nTo: Administrators:;\r\nSubject: A user has reported "
                   "phishing\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n",
                   from);
        text_write(r, v, a->domain, &text);
        mime_text_part_write(buf_slice(&text), &l->text);
        letter_end(l);
        command.op_case = MERLION__COMMAND__OP_DELIVER;
        command.deliver = letter_pack(l, true, admin_arena(c));
        int rc = admin_try(c, &command, &(struct admin_outcome){0});
        if (rc)
            log_event(LOG_WARN, "notice lost", LOG_B("user", r->hit.account.address), LOG_E("error", rc));
    }
    letter_close(l);
}

/* ---- the operations ---- */

static void events_work(struct compute_job *job)
{
    struct report *r = container_of(job, struct report, job);
    r->status = invitations_apply(&r->invitations, &r->hit);
}

static void events_done(struct task *t)
{
    admin_wake(container_of(t, struct report, job.task)->call);
}

ADMIN_COROUTINE(phishing_report)
{
    struct report r = {.call = c,
                       .job = {.task.run = events_done, .home = &c->host->loop->queue, .work = events_work},
                       .invitations = {.services = c->host->services, .is_undo = admin_arg_bool(&c->request, "undo")}};
    if (!message_find(&r))
        return;
    int rc = r.invitations.is_undo ? ERR_EXISTS : report_store(&r);
    for (unsigned i = 0; rc == ERR_CONFLICT && i < ATTEMPTS_MAX; i++) {
        if (!admin_sync(c))
            return;
        rc = report_store(&r);
    }
    struct store_view *v = rc == 0 ? admin_view_if_possible(c) : NULL;
    if (v)
        administrators_mail(&r, v);
    r.status = rc == ERR_EXISTS || rc == ERR_QUOTA ? 0 : rc;
    for (bool is_due = invitation_is(r.hit.summary); is_due && r.status == 0;
         is_due = invitations_are_waiting(&r.invitations)) {
        r.status = ERR_CANCELED;
        if (!c->client)
            break;
        body_range_submit(&r.invitations.range, c->host->services, &r.job);
        admin_wait(c);
    }
    if (r.status)
        admin_fail(c, r.status, "try again", "the report is incomplete: %s", err_text(r.status));
    else if (r.invitations.unreadable)
        admin_fail(c, ERR_UNAVAILABLE, "try again, or change the event in the calendar",
                   "the report is incomplete: the invitation cannot be read, so its event is unchanged");
    else
        admin_ok(c, json_pack("{s:b, s:I}", "listed", rc != ERR_QUOTA, "events", (json_int_t)r.invitations.events));
    invitations_close(&r.invitations);
}

static bool domain_list(void *arg, const struct store_domain *d)
{
    struct admin_call *c = arg;
    struct slice stored;
    char name[ADMIN_ADDRESS_MAX];
    json_t *rows = json_object_get(admin_result(c), "reports");
    const char *only = admin_arg_string(&c->request, "domain");
    if ((!only || slice_eq(store_domain_primary(c->view, admin_lower(only, name)), d->name)) &&
        store_attribute_get(c->view, owner_domain(d->name), REPORTS, &stored) == 0) {
        json_auto_t *all = reports_read(c, stored);
        json_array_extend(rows, all);
    }
    if (json_array_size(rows) >= ROWS_MAX)
        admin_note(admin_result(c), json_string("Further domains may have reports. Name one with --domain."));
    return json_array_size(rows) < ROWS_MAX;
}

static void phishing_list(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_object_set_new(admin_result(c), "reports", json_array());
    access_domain_each(v, &c->principal, SLICE_LITERAL(""), domain_list, c);
    admin_done(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(phishing_list, 1532, phishing_list,
    .name = "phishing list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the messages that users have reported as phishing",
    .about = "Each domain keeps its last 50 reports for 30 days. To remove a message from all mailboxes, use `mailctl mail purge`.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl phishing list --domain example.org\n",
    .args = {{"domain", ADMIN_STRING, .idn = true, .help = "only the reports of this domain's users"}},
    .rows = "reports",
    .columns = {{"reported_ms", "REPORTED", ADMIN_TIME}, {"user", "BY", ADMIN_TEXT}, {"from", "FROM", ADMIN_TEXT},
                {"subject", "SUBJECT", ADMIN_TEXT}, {"message_id", "MESSAGE-ID", ADMIN_TEXT}},
    .route = {"GET", "/phishing-reports", "{reports:[{reported_ms:int, user, from, subject, message_id}]}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, BY_DOMAIN})

ADMIN_OPERATION(phishing_report, 1534, phishing_report,
    .name = "phishing report",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .summary = "Report a user's message as phishing, as webmail does",
    .about = "The account must have been opened in webmail or by JMAP. The administrators get mail. If the message is an invitation, its event leaves the user's calendar without an answer. "
             "The message itself is not moved. A user's reports beyond five in a day are not listed or mailed.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl phishing report ann@example.org E5d41402abc4b2a76b9719d911017c592\n",
    .args = {{"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"},
             {"id", ADMIN_STRING, REQUIRED, .help = "the message's ID in JMAP, which is its EMAILID in IMAP"},
             {"shared", ADMIN_STRING, .idn = true, .help = "the address of the shared mailbox that has the message"},
             {"undo", ADMIN_BOOL, .help = "restore the event instead; the report stays listed"}},
    .columns = {{"listed", "LISTED", ADMIN_TEXT}, {"events", "EVENTS", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .route = {"POST", "/users/{user}/phishing-reports", "{listed:bool, events:int}"},
    .access = {.roles = USER, BY_USER, .free = "id shared undo"})
