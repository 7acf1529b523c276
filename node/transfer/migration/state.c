#include "node/transfer/migration/state.h"

#include "base/arena_take.h"
#include "base/clock.h"
#include "base/domain_part.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/json_string.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "protocol/admin/import.h"

#include <stdio.h>

enum {
    RETRY_FIRST_MS = 15 * 1000,
    RETRY_DOUBLINGS_MAX = 8, /* about an hour */
    PAUSE_MAX_MS = 24 * 3600 * 1000,
    DETAILS_MAX = 5,
    TEXT_MAX = 250, /* bytes */
    WORD_MAX = 16,
    NON_MAIL_MAX = 4096,
};

/* ---- attributes ---- */

json_t *migration_job_read(struct store_view *v, struct slice domain)
{
    struct slice value;
    if (store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(MIGRATION_JOB), &value))
        return NULL;
    return json_parse(value, 0);
}

json_t *migration_user_read(struct store_view *v, struct slice domain, uint64_t account,
                            struct migration_entry *entry_r)
{
    char name[MIGRATION_NAME_SIZE];
    struct store_account a;
    struct slice value;
    if (store_account_get(v, account, &a) || !slice_eq(domain_part(a.address), domain) ||
        store_attribute_get(v, owner_domain(domain), migration_entry_name(account, name), &value))
        return NULL;
    *entry_r = migration_entry_read(value);
    json_t *user = json_parse(entry_r->state, 0);
    return user ? user : json_object(); /* UserAdd writes no state */
}

struct slice migration_report_name(uint64_t account, unsigned part, char out[MIGRATION_NAME_SIZE])
{
    snprintf(out, MIGRATION_NAME_SIZE, MIGRATION_REPORT "%llx/%u", (unsigned long long)account, part);
    return slice_str(out);
}

static bool is_discarded(const json_t *entry)
{
    return strcmp(json_get_text(entry, "kind"), "discarded") == 0;
}

json_t *migration_behind_read(struct store_view *v, struct slice domain, uint64_t account, const json_t *user)
{
    char name[MIGRATION_NAME_SIZE];
    struct slice value;
    (void)store_attribute_get(v, owner_domain(domain), migration_report_name(account, 0, name), &value);
    json_t *list = value.n ? json_parse(value, 0) : json_array();
    JSON_EACH(entry, list) {
        const bool is_accepted = strstr(json_get_text(user, "accepted"), json_get_text(entry, "id"));
        json_object_set_new(entry, "accepted", json_boolean(is_accepted));
    }
    return list;
}

struct slice migration_job_value(struct arena *a, const json_t *job)
{
    size_t n = json_dumpb(job, NULL, 0, JSON_COMPACT);
    char *text = arena_alloc(a, n);
    return slice_make(text, json_dumpb(job, text, n, JSON_COMPACT));
}

struct slice migration_user_value(struct arena *a, struct migration_entry entry, const json_t *user)
{
    struct buf out = {0};
    entry.state = migration_job_value(a, user);
    migration_entry_write(&entry, &out);
    return arena_take(a, &out);
}

/* ---- passes ---- */

enum migration_pass migration_pass_next(const json_t *job, const json_t *user)
{
    if (!json_object_get(job, "secret"))
        return PASS_NONE;
    if (json_get_int(user, "request"))
        return (enum migration_pass)json_get_int(user, "request");
    switch (json_get_int(user, "phase")) {
    case PHASE_NEW:
        return PASS_CHECK;
    case PHASE_CUTTING_OVER:
        return PASS_LAST;
    case PHASE_CUT_OVER:
        return PASS_LATE;
    default:
        return json_get_bool(job, "started") || json_get_bool(user, "started") ? PASS_COPY : PASS_NONE;
    }
}

void migration_pass_request(json_t *user, enum migration_pass pass)
{
    static const char *const outdated[] = {"passed", "next_ms", "progress", "failures", "error_code", "error"};
    uint32_t serial;
    random_bytes(&serial, sizeof serial);
    for (size_t i = 0; i < sizeof outdated / sizeof outdated[0]; i++)
        json_object_del(user, outdated[i]);
    json_set_int(user, "serial", (int64_t)serial + 1);
    json_set_int(user, "request", pass);
}

bool migration_user_has_failed(const json_t *user)
{
    return json_get_int(user, "failures") > 0;
}

/* text: UTF-8. */
static json_t *shortened(const char *text, size_t max)
{
    return json_of_slice(utf8_cut(slice_str(text), max));
}

static json_t *details_of(const json_t *skipped)
{
    json_t *details = json_array();
    for (size_t i = 0; i < json_array_size(skipped) && i < DETAILS_MAX; i++) {
        const json_t *entry = json_array_get(skipped, i);
        const char *mailbox =
            json_get_text(entry, strcmp(json_get_text(entry, "kind"), "item") == 0 ? "origin" : "mailbox");
        AUTO_BUF line = {};
        buf_append_str(&line, mailbox);
        if (json_get_int(entry, "uid"))
            buf_printf(&line, ", UID %lld", (long long)json_get_int(entry, "uid"));
        buf_printf(&line, "%s%s", mailbox[0] ? ": " : "", json_get_text(entry, "reason"));
        json_array_append_new(details, shortened(buf_terminate(&line), TEXT_MAX));
    }
    return details;
}

/* Shortens the texts until the list fits into an attribute. */
static struct slice behind_value(struct arena *a, const json_t *entries, size_t text_max)
{
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(entries) && i < LEFT_BEHIND_ENTRIES_MAX; i++) {
        const json_t *e = json_array_get(entries, i);
        json_array_append_new(
            list, json_pack("{s:o, s:o, s:I, s:o, s:o}", "id", shortened(json_get_text(e, "id"), WORD_MAX), "kind",
                            shortened(json_get_text(e, "kind"), WORD_MAX), "items", json_get_int(e, "items"), "where",
                            shortened(json_get_text(e, "where"), text_max), "reason",
                            shortened(json_get_text(e, "reason"), text_max)));
    }
    const struct slice value = json_array_size(list) ? migration_job_value(a, list) : SLICE_LITERAL("");
    json_decref(list);
    return value.n <= ATTRIBUTE_VALUE_MAX ? value : behind_value(a, entries, text_max * 3 / 4);
}

static bool has_entry(const json_t *entries, const json_t *id)
{
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (json_equal(json_object_get(json_array_get(entries, i), "id"), id))
            return true;
    return false;
}

/* Exchange's stand-ins in Deleted Items need consent only for `finish`, and come last in the list. Scheduled passes see only
 * new ones. */
static void discarded_record(json_t *user, const json_t *row, const struct migration_outcome *o, json_t *entries)
{
    const json_t *found = json_object_get(json_object_get(row, "stand_ins"), "entries");
    int64_t n = o->pass == PASS_LATE ? json_get_int(user, "discarded") : 0;
    json_t *entry;
    for (size_t i = 0; (entry = json_array_get(found, i)); i++)
        if (!has_entry(entries, json_object_get(entry, "id"))) {
            json_array_append(entries, entry);
            n += json_get_int(entry, "items");
        }
    json_set_int(user, "discarded", n);
}

bool migration_behind_record(json_t *user, const struct migration_outcome *o, struct arena *a, struct slice *list_r)
{
    const json_t *row = json_array_get(json_object_get(o->result, "users"), 0);
    const json_t *left = json_object_get(row, "left_behind");
    const bool is_accepted = json_get_bool(left, "accepted");
    if (json_get_text(row, "error_code")[0] || o->pass == PASS_CHECK || o->pass == PASS_COMPARE)
        return false;
    const bool has_recurred = strcmp(json_get_text(left, "id"), json_get_text(user, "last_left")) == 0;
    json_object_set_new(user, "last_left", shortened(json_get_text(left, "id"), WORD_MAX));
    if (json_get_bool(left, "doubtful") && !has_recurred && !is_accepted)
        return false;
    json_auto_t *entries = json_array();
    json_int_t items = json_get_int(left, "items");
    json_array_extend(entries, json_object_get(left, "entries"));
    for (size_t i = 0; o->pass == PASS_LATE && i < json_array_size(o->behind); i++) {
        json_t *old = json_array_get(o->behind, i); /* such a pass does not see the older mail */
        if ((json_get_bool(old, "accepted") || is_discarded(old)) && !has_entry(entries, json_object_get(old, "id"))) {
            json_array_append(entries, old);
            items += is_discarded(old) ? 0 : json_get_int(old, "items");
        }
    }
    if (o->pass != PASS_COPY)
        discarded_record(user, row, o, entries);
    json_set_int(user, "left_behind", items);
    json_object_set_new(user, "is_accepted", json_boolean(is_accepted));
    *list_r = behind_value(a, entries, 2 * (size_t)TEXT_MAX);
    return true;
}

static void error_set(json_t *user, const char *code, const char *text)
{
    json_object_update_new(
        user, json_pack("{s:o, s:o}", "error_code", shortened(code, TEXT_MAX), "error", shortened(text, TEXT_MAX)));
}

static void phase_reach(json_t *user, enum migration_phase phase)
{
    if (json_get_int(user, "phase") < phase)
        json_set_int(user, "phase", phase);
}

static void check_record(json_t *user, const json_t *row)
{
    json_set_int(user, "source_bytes", json_get_int(row, "source_bytes"));
    json_set_int(user, "quota_bytes", json_get_int(row, "quota_bytes"));
    json_object_set_new(user, "fits", json_boolean(json_get_bool(row, "fits")));
    if (json_get_bool(row, "fits"))
        phase_reach(user, PHASE_CHECKED);
    else
        error_set(user, "quota", "the mail exceeds the quota: see mailctl user quota");
}

/* What a comparison would change is a difference. What the last pass has changed is none. */
static void comparison_record(json_t *user, const json_t *row, const struct migration_outcome *o)
{
    const json_t *undone = o->pass == PASS_COMPARE ? row : NULL;
    json_set_int(user, "compared_ms", o->now_ms);
    json_set_int(user, "missing", json_get_int(undone, "messages") + json_get_int(row, "skipped"));
    json_set_int(user, "changed", json_get_int(undone, "changed"));
    json_set_int(user, "extra", json_get_int(undone, "removed") + json_get_int(row, "not_removed"));
    json_set_int(user, "changed_here", json_get_int(row, "changed_here"));
    json_object_set_new(user, "equal", json_boolean(json_get_bool(row, "equal")));
}

/* Such a pass does not list all of the source. */
static void late_record(json_t *user, const json_t *row)
{
    const int64_t done = json_get_int(user, "done") + json_get_int(row, "messages");
    json_set_int(user, "done", done);
    if (done > json_get_int(user, "found"))
        json_set_int(user, "found", done);
    if (json_get_int(row, "skipped") && json_get_bool(user, "equal")) { /* the last comparison is outdated */
        json_object_del(user, "equal");
        json_object_del(user, "missing");
    }
}

/* A pass that has run to its end. */
static void completion_record(json_t *user, const json_t *row, const struct migration_outcome *o)
{
    const bool is_whole = json_get_bool(o->result, "whole");
    if (o->pass != PASS_LATE)
        json_set_int(user, "found", json_get_int(row, "found"));
    if (o->pass == PASS_CHECK)
        check_record(user, row);
    else if (o->pass != PASS_COMPARE)
        json_set_int(user, "synced_ms", o->now_ms);
    if (o->pass == PASS_COMPARE || o->pass == PASS_LAST)
        comparison_record(user, row, o);
    if (json_dumpb(json_object_get(row, "non_mail"), NULL, 0, JSON_COMPACT) <= NON_MAIL_MAX)
        json_object_set(user, "non_mail", json_object_get(row, "non_mail"));
    if (o->pass == PASS_COPY)
        phase_reach(user, PHASE_COPIED);
    if (o->pass == PASS_LAST)
        json_object_del(user, "allow_deletions"); /* it does not cover what the source loses later */
    if (o->pass == PASS_LAST && is_whole) {
        phase_reach(user, PHASE_CUT_OVER);
        json_set_int(user, "cutover_ms", o->begun_ms);
    }
    if ((o->pass == PASS_LAST || o->pass == PASS_LATE) && !is_whole)
        error_set(user, MIGRATION_DIFFERENCES_ERROR, "the two sides differ");
}

/* Calendars and contacts can fail the user, but neither hold back the phase nor delay the next pass. */
static void groupware_record(json_t *user, const json_t *result, enum migration_pass pass)
{
    const char *error = json_get_text(result, "error");
    const char *const counts[] = {"calendar_items", "contacts"};
    for (size_t i = 0; i < 2 && pass != PASS_CHECK && pass != PASS_COMPARE; i++)
        if (!error[0] || json_get_int(result, counts[i]) > json_get_int(user, counts[i]))
            json_set_int(user, counts[i], json_get_int(result, counts[i]));
    if (json_get_int(result, "differences"))
        json_array_append_new(json_object_get(user, "details"),
                              json_sprintf("calendar items and contacts that differ: %lld",
                                           (long long)json_get_int(result, "differences")));
    if (!error[0] && !json_get_bool(result, "whole") && (pass == PASS_LAST || pass == PASS_LATE))
        error = "some calendar items or contacts were not copied";
    if (error[0] && !json_get_text(user, "error_code")[0])
        error_set(user, MIGRATION_GROUPWARE_ERROR, error);
}

static int64_t delay_ms(const json_t *job, const json_t *user, const json_t *row, enum migration_pass pass)
{
    int64_t failures = json_get_int(user, "failures");
    if (failures > 0 && strcmp(json_get_text(user, "error_code"), MIGRATION_GROUPWARE_ERROR) != 0)
        return (int64_t)RETRY_FIRST_MS << (failures > RETRY_DOUBLINGS_MAX ? RETRY_DOUBLINGS_MAX : failures - 1);
    if (json_get_int(row, "paused_until_ms") > 0) {
        int64_t pause = json_get_int(row, "paused_until_ms") - clock_wall_ms(); /* the child has this node's clock */
        return pause < RETRY_FIRST_MS ? RETRY_FIRST_MS : pause > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause;
    }
    return pass == PASS_CHECK || pass == PASS_COMPARE ? 0 : 1000 * json_get_int(job, "interval");
}

void migration_pass_record(const json_t *job, json_t *user, const struct migration_outcome *o)
{
    const json_t *row = json_array_get(json_object_get(o->result, "users"), 0);
    const bool is_complete = !json_get_text(row, "error_code")[0];
    const int64_t done = json_get_int(row, "messages") + json_get_int(row, "already_present");
    error_set(user, json_get_text(row, "error_code"), json_get_text(row, "error"));
    json_object_set_new(user, "details", details_of(json_object_get(o->result, "skipped")));
    if ((o->pass == PASS_COPY || o->pass == PASS_LAST) && (is_complete || done > json_get_int(user, "done")))
        json_set_int(user, "done", done);
    if (o->pass == PASS_LATE)
        late_record(user, row);
    if (is_complete)
        completion_record(user, row, o);
    const json_t *groupware = json_object_get(row, "groupware");
    if (groupware)
        groupware_record(user, groupware, o->pass);

    const char *code = json_get_text(user, "error_code");
    const bool has_failed = code[0] && strcmp(code, "paused") != 0;
    if (json_get_int(user, "request") && !code[0] && json_get_bool(o->result, "whole") &&
        (!groupware || json_get_bool(groupware, "whole")))
        json_set_int(user, "passed", o->pass);
    json_object_del(user, "request");
    json_object_del(user, "logs");
    json_object_del(user, "progress");
    json_set_int(user, "failures", has_failed ? json_get_int(user, "failures") + 1 : 0);
    json_set_int(user, "next_ms", o->now_ms + delay_ms(job, user, row, o->pass));
}
