/* Runs check passes of a migration on this node, without recording them. Main loop. */
#include "node/admin/migration/probe.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/admin/migration/users.h"
#include "node/admin/refusal.h"
#include "node/transfer/migration/child.h"

/* Some users may have no mailbox at the source, but many failed logins could get the node blocked there. */
static constexpr size_t LOGINS_MAX = 5;
/* Dovecot can close the connection if a master login names an unknown user. So only a failure that takes this long ends the test. */
static constexpr int64_t DOWN_MS = 10000;
static constexpr unsigned POLL_MS = 100;

/* The user's state after the pass, with the "address" at the source, as from admin_own. nullptr: the call has failed. */
static json_t *pass_run(struct admin_call *c, const json_t *job, uint64_t account, size_t done)
{
    struct migration_child child;
    struct store_account a = {};
    if (!admin_view(c))
        return nullptr;
    if (imports_full(c->host->imports)) {
        admin_fail(c, ERR_BUSY, "try again, or use another node", "too many imports are running on this node");
        return nullptr;
    }
    (void)store_account_get(admin_view(c), account, &a); /* the pass fails for a user who was removed meanwhile */
    struct migration_entry entry = {.source = a.address};
    json_decref(migration_user_read(admin_view(c), migration_domain(c), account, &entry));
    json_t *user = admin_own(c, json_pack("{s:o}", "address", admin_text(entry.source)));
    const int fd = migration_child_start(&child, c->host->services->replication,
                                         &(struct migration_order){job, user, entry.source, PASS_CHECK});
    if (fd >= 0)
        import_begin(c->host->imports, fd, &(struct buf){}, account, 0, admin_refusal_text);
    while (!child.result && admin_sleep(c, POLL_MS) == 0 &&
           admin_progress(c, json_pack("{s:s, s:I}", "what", "testing the source", "bodies", (json_int_t)done)))
        migration_child_poll(&child);
    const bool has_ended = child.result != nullptr;
    if (has_ended)
        migration_pass_record(job, user, &(struct migration_outcome){.pass = PASS_CHECK, .result = child.result});
    else
        admin_fail(c, ERR_CANCELED, "nothing was changed", "the test of the source was interrupted");
    migration_child_close(&child);
    return has_ended ? user : nullptr;
}

bool migration_probe(struct admin_call *c, const json_t *job, const json_t *selection, bool checks_all)
{
    json_t *logins = admin_own(c, json_copy(json_object_get(selection, "enrolled")));
    json_t *trial = admin_own(c, json_deep_copy(job));
    json_array_extend(logins, json_object_get(selection, "others"));
    if (!checks_all && json_object_get(selection, "working"))
        json_array_insert(logins, 0, json_object_get(selection, "working"));
    if (!checks_all) /* the login alone takes little time */
        json_object_update_new(trial, json_pack("{s:[s], s:[]}", "exclude", "*", "groupware"));
    const size_t n = json_array_size(logins);
    for (size_t i = 0; i < n; i++) {
        const int64_t began_ms = clock_steady_ms();
        const json_t *user = pass_run(c, trial, (uint64_t)json_integer_value(json_array_get(logins, i)), i);
        if (!user)
            return false;
        const char *code = json_get_text(user, "error_code");
        const bool is_down = strcmp(code, "unavailable") == 0, is_last = i + 1 == n;
        if (!code[0] && (is_last || !checks_all))
            return true;
        const bool has_timed_out = is_down && clock_steady_ms() - began_ms > DOWN_MS;
        if (code[0] && (is_last || checks_all || has_timed_out || i + 1 == LOGINS_MAX))
            return admin_refuse(
                c, is_down ? ERR_UNAVAILABLE : ERR_INVALID,
                "nothing was changed. Check the source and its credentials, or select other users with --user",
                "the test of the source failed for %s: %s", json_get_text(user, "address"),
                json_get_text(user, "error"));
    }
    return admin_refuse(c, ERR_NOTFOUND,
                        "add a user first. To create the job before its users, run: mailctl migration check",
                        "there is no user with whom to test the credentials");
}
