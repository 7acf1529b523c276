/* mailctl user vacation. The handler runs on the main loop. */
#include "node/admin/sieve/vacation.h"

#include "base/json.h"
#include "node/admin/common/commands.h"
#include "node/admin/sieve/script_owner.h"
#include "node/admin/sieve/set_by.h"
#include "node/core/settings/settings.h"
#include "node/transport/delivery/sieve/operator.h"
#include "protocol/admin/date.h"
#include "protocol/admin/duration.h"
#include "store/binary.h"

#include <ctype.h>
#include <time.h>

enum { DAY_S = 24 * 3600, DAY_MS = DAY_S * 1000, DATE_TEXT_MAX = 32, YEAR_MIN = 1971, YEAR_MAX = 9998 };

/* ---- dates and intervals ---- */

/* is_end: a day without a time stands for its end. */
static bool date_parse(const char *text, bool is_end, int64_t *ms_r)
{
    struct date d;
    struct tm tm = {0};
    *ms_r = 0;
    if (!date_read(text, &d))
        return strcmp(text, "none") == 0 || (is_end && strcmp(text, "never") == 0);
    *ms_r = date_ms(&d, is_end);
    gmtime_r(&(time_t){d.clock_s}, &tm);
    return tm.tm_year >= YEAR_MIN - 1900 && tm.tm_year <= YEAR_MAX - 1900;
}

static const char *date_format(int64_t ms, bool is_end, char out[DATE_TEXT_MAX])
{
    bool is_day = ms % DAY_MS == 0;
    time_t seconds = (time_t)(ms / 1000 - (is_day && is_end ? DAY_S : 0));
    struct tm tm = {0};
    gmtime_r(&seconds, &tm);
    strftime(out, DATE_TEXT_MAX, is_day ? "%Y-%m-%d" : tm.tm_sec ? "%Y-%m-%d %H:%M:%S" : "%Y-%m-%d %H:%M", &tm);
    return out;
}

static int date_take(const json_t *fields, const char *name, int64_t *ms_r, struct err_detail *e)
{
    const char *text = json_get_string(fields, name);
    if (!text || date_parse(text, strcmp(name, "until") == 0, ms_r))
        return 0;
    return err_set(e, ERR_INVALID,
                   "%s: expected a date such as 2027-01-08, \"2027-01-08 17:00\" or \"2027-01-08 17:00 +01:00\", "
                   "or none",
                   name);
}

static json_t *interval_json(uint32_t s)
{
    if (s % DAY_S == 0)
        return json_sprintf("%ud", s / DAY_S);
    if (s % 3600 == 0)
        return json_sprintf("%uh", s / 3600);
    return s % 60 == 0 ? json_sprintf("%um", s / 60) : json_sprintf("%us", s);
}

/* ---- fields ---- */

static int vacation_check(const struct store_vacation *v, struct err_detail *e)
{
    if (v->text.n > STORE_VACATION_TEXT_MAX)
        return err_set(e, ERR_INVALID, "the text is longer than 64 KiB");
    if (v->subject.n > STORE_VACATION_SUBJECT_MAX)
        return err_set(e, ERR_INVALID, "the subject is longer than %d bytes", STORE_VACATION_SUBJECT_MAX);
    for (size_t i = 0; i < v->subject.n; i++)
        if (iscntrl(v->subject.p[i]))
            return err_set(e, ERR_INVALID, "the subject must be one line without control characters");
    if (v->until_ms != 0 && v->until_ms <= v->from_ms)
        return err_set(e, ERR_INVALID, "the vacation must end after it begins");
    return 0;
}

int vacation_parse(const json_t *fields, struct store_vacation *vacation, struct err_detail *e)
{
    const char *text = json_get_string(fields, "text");
    const char *subject = json_get_string(fields, "subject");
    const char *interval = json_get_string(fields, "interval");
    int64_t interval_ms = 0;

    if (date_take(fields, "from", &vacation->from_ms, e) != 0 ||
        date_take(fields, "until", &vacation->until_ms, e) != 0)
        return ERR_INVALID;
    if (interval && (duration_parse(slice_str(interval), DURATION_YEAR_MS, &interval_ms) != 0 || interval_ms == 0))
        return err_set(e, ERR_INVALID, "interval: expected a time from 1s to 365d, such as 12h or 3d");
    if (interval)
        vacation->interval_s = (uint32_t)(interval_ms / 1000);
    if (text)
        vacation->text = slice_str(text);
    if (subject)
        vacation->subject = slice_str(subject);
    return vacation_check(vacation, e);
}

void vacation_fields_add(const struct store_vacation *vacation, struct slice zone, json_t *fields)
{
    char date[DATE_TEXT_MAX];
    const char *utc = slice_eq(zone, SLICE_LITERAL("UTC")) ? "" : " UTC";
    if (vacation->from_ms)
        json_object_set_new(fields, "from", json_sprintf("%s%s", date_format(vacation->from_ms, false, date), utc));
    if (vacation->until_ms)
        json_object_set_new(fields, "until", json_sprintf("%s%s", date_format(vacation->until_ms, true, date), utc));
    if (vacation->interval_s)
        json_object_set_new(fields, "interval", interval_json(vacation->interval_s));
    if (vacation->subject.n)
        json_object_set_new(fields, "subject", admin_text(vacation->subject));
    json_object_set_new(fields, "text", admin_text(vacation->text));
}

const char *vacation_state(const struct store_vacation *vacation, int64_t now_ms)
{
    return sieve_operator_vacation_active(vacation, now_ms) ? "on" : now_ms < vacation->from_ms ? "scheduled" : "ended";
}

void vacation_period_describe(const struct store_vacation *vacation, struct buf *out)
{
    char date[DATE_TEXT_MAX];
    if (vacation->from_ms)
        buf_printf(out, ", from %s UTC", date_format(vacation->from_ms, false, date));
    if (vacation->until_ms)
        buf_printf(out, ", until %s UTC", date_format(vacation->until_ms, true, date));
}

Merlion__Command *vacation_command(struct arena *a, uint64_t account, const struct store_vacation *vacation)
{
    Merlion__Command *command = command_new(a, MERLION__COMMAND__OP_VACATION_SET);
    Merlion__VacationSet *op = command->vacation_set = PROTO_NEW(a, VacationSet, vacation_set);

    op->account = account;
    op->subject = arena_str(a, vacation->subject);
    op->text = arena_str(a, vacation->text);
    op->from_ms = vacation->from_ms;
    op->until_ms = vacation->until_ms;
    op->interval_s = vacation->interval_s;
    op->by_user = vacation->by_user;
    return command;
}

/* ---- the command ---- */

/* All zero if the user has none. */
struct store_vacation vacation_get(struct store_view *v, uint64_t account)
{
    const struct script_owner owner = {.kind = SCRIPT_OWNER_ACCOUNT, .account = account};
    struct store_sieve s;
    struct store_vacation vacation;
    bool found = store_sieve_get(v, &owner, &s) == 0 && s.vacation && store_vacation_get(v, s.vacation, &vacation) == 0;
    return found ? vacation : (struct store_vacation){0};
}

static void current_report(struct admin_call *c, json_t *data)
{
    struct named_owner owner;

    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    (void)script_owner_find(v, admin_arg_string(&c->request, "address"), &owner);
    struct store_vacation vacation = vacation_get(v, owner.id.account);
    json_object_update_new(data, json_pack("{s:s, s:s, s:n, s:n, s:n, s:n, s:n}", "address", owner.name, "state", "off",
                                           "from", "until", "interval", "subject", "text"));
    json_object_set_new(data, "set_by", vacation.text.n ? json_string(set_by_name(vacation.by_user)) : json_null());
    if (vacation.text.n) {
        int64_t now_ms = admin_now_ms(c);
        json_object_update_new(data,
                               json_pack("{s:s, s:s}", "state", vacation_state(&vacation, now_ms), "interval", "7d"));
        vacation_fields_add(&vacation, setting_value(v, SETTING_TIME_ZONE), data);
    }
}

/* Files take only dates, so that applying one twice changes nothing. The command also takes a duration from now. */
static void duration_resolve(json_t *fields, const char *name, bool is_end, int64_t now_ms)
{
    char date[DATE_TEXT_MAX];
    int64_t ms;
    if (duration_parse(json_get_slice(fields, name), DURATION_MAX_MS, &ms) == 0)
        json_object_set_new(fields, name, json_string(date_format(now_ms / 1000 * 1000 + ms, is_end, date)));
}

static int request_parse(const struct admin_call *c, struct store_vacation *vacation, struct err_detail *e)
{
    int64_t now_ms = admin_now_ms(c);
    json_auto_t *fields = json_copy(c->request.args); /* shares its strings with the request */
    duration_resolve(fields, "from", false, now_ms);
    duration_resolve(fields, "until", true, now_ms);
    return vacation_parse(fields, vacation, e);
}

/* Turns the user's current reply into the one that the request asks for. */
static int request_merge(const struct admin_call *c, struct store_vacation *vacation, struct err_detail *e)
{
    const struct admin_request *r = &c->request;

    if (admin_arg_bool(r, "off")) {
        *vacation = (struct store_vacation){0};
        return json_object_size(r->args) == 2 ? 0 : err_set(e, ERR_INVALID, "--off takes no other options");
    }
    if (admin_arg_given(r, "text"))
        *vacation = (struct store_vacation){0};
    else if (vacation->text.n == 0)
        return err_set(e, ERR_INVALID, "the user has no vacation reply to change: specify --text or --file");
    if (request_parse(c, vacation, e) != 0)
        return ERR_INVALID;
    if (strspn(admin_arg_given(r, "text") ? admin_arg_string(r, "text") : "", " \t\r\n") == vacation->text.n)
        return err_set(e, ERR_INVALID, "the text is empty");
    if (admin_arg_given(r, "until") && vacation->until_ms != 0 && vacation->until_ms <= admin_now_ms(c))
        return err_set(e, ERR_INVALID, "until: %s is in the past", admin_arg_string(r, "until"));
    return 0;
}

static void user_vacation(struct admin_call *c)
{
    struct named_owner owner;
    struct err_detail e;

    struct store_view *v = script_owner_view(c, "address", &owner);
    if (!v)
        return;
    if (admin_request_only_looks(&c->request)) {
        current_report(c, admin_result(c));
        admin_done(c);
        return;
    }
    struct store_vacation vacation = vacation_get(v, owner.id.account);
    int rc = request_merge(c, &vacation, &e);
    /* An operator who changes only an option does not adopt the user's text. */
    vacation.by_user |= set_by_user(&c->principal, owner.id.account);
    const Merlion__Command *command = rc == 0 ? vacation_command(admin_arena(c), owner.id.account, &vacation) : NULL;
    c->after = current_report;
    if (command)
        admin_propose(c, command, "address", NULL);
    else
        admin_fail(c, rc, "see: mailctl user vacation --help", "%s", e.text);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_vacation, 680, user_vacation,
    .name = "user vacation",
    .barrier = BARRIER_REQUIRED,
    .looks_without_options = true,
    .summary = "Set, show or turn off a user's out-of-office reply",
    .about = "Without options, shows the reply. --text or --file sets a new one, which replaces all earlier options. "
             "Other options alone change the existing reply.\n\n"
             "A date is `2027-01-08`, or `\"2027-01-08 17:00\"`. It is in the cluster's time zone unless an offset such as `+01:00` "
             "follows, or --time-zone is given. `none` removes it. The day in --until is the last day with replies.\n\n"
             "The reply is independent of the user's own Sieve script, which still runs. Lists, junk and automatic "
             "mail get no reply. A reply that the user set in self-service (JSON: `set_by`) stops while the user may "
             "not send.",
    .manual = "guide/sieve.md",
    .examples = "mailctl user vacation ann@example.org --text 'Back on 11 January.' --until 2027-01-08\n"
                "mailctl user vacation ann@example.org --file away.txt --subject Away --from '2027-01-04 +01:00'\n"
                "mailctl user vacation ann@example.org\nmailctl user vacation ann@example.org --off\n",
    .args = {ADDRESS_ARG,
             {"text", ADMIN_STRING, .unaudited = true, .help = "the text of the reply, up to 64 KiB"},
             {"file", ADMIN_STRING, .help = "read the text from this file, or - for standard input"},
             {"subject", ADMIN_STRING, .empty_ok = true, .unaudited = true,
              .help = "the subject (default: derived from the subject of the message)"},
             {"from", ADMIN_STRING, .time = true, .help = "the first day, or the time at which replies start, or a duration (2d) (default: now)"},
             {"until", ADMIN_STRING, .time = true, .last_day = true, .help = "the last day, or the time at which replies end, or a duration (14d) (default: none)"},
             {"interval", ADMIN_STRING, .duration = true,
              .help = "time between two replies to one sender, such as 12h or 3d (default 7d)"},
             {"off", ADMIN_BOOL, .help = "remove the reply"}},
    .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"from", "FROM", ADMIN_DATE},
                {"until", "UNTIL", ADMIN_LAST_DAY},
                {"interval", "INTERVAL", ADMIN_TEXT},
                {"subject", "SUBJECT", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/users/{address}/vacation",
              "{address, id?:int, state, from:string|null, until:string|null, interval:string|null, "
              "subject:string|null, text:string|null, set_by:string|null}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, BY_ADDRESS,
               .free = "text file subject from until interval off"})
