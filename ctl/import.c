#include "ctl/import.h"

#include "base/clock.h"
#include "base/json.h"
#include "ctl/hand_in.h"
#include "ctl/import_folders.h"
#include "ctl/prompt.h"
#include "ctl/show.h"
#include "ctl/source/protocol_log.h"
#include "protocol/admin/uidl.h"
#include "ctl/text_file.h"
#include "protocol/admin/import.h"
#include "protocol/admin/size.h"
#include "protocol/admin/duration.h"
#include "ctl/accounts.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { JOBS = 2, JOBS_MAX = 8, FILE_MAX = 1 << 28, POLL_US = 20 * 1000, ID_DIGITS = 16 };
enum { PROGRESS_TERMINAL_MS = 200, PROGRESS_JSON_MS = 1000, PROGRESS_LINE_MS = 5000 };

struct work {
    const struct options *o;
    struct accounts accounts;
    struct hand_in *of; /* one an account */
    _Atomic size_t next;
    _Atomic unsigned running;
    pthread_mutex_t lock;                   /* for `active` */
    pthread_cond_t ended;                   /* an element of `active` was cleared */
    const struct hand_in *active[JOBS_MAX]; /* taken by a worker; NULL: a free slot */
    struct import_progress progress;
    struct import_report report;
    struct import_tokens tokens;
    int64_t new_since_ms;
    FILE *log; /* --protocol-log */
};
static _Atomic bool stopped; /* Ctrl-C: what is under way is finished, and no more begins */

static void stop(int signal_number)
{
    (void)signal_number;
    atomic_store(&stopped, true);
}

/* Otherwise it is `calendar import` or `contacts import`. */
static bool is_mail(const struct options *o)
{
    return strcmp(o->verb->name, "import") == 0;
}

/* Two sources of one user must not run at once: both would take an empty mailbox for their own. */
static bool must_wait(const struct work *w, const struct hand_in *h)
{
    for (size_t k = 0; k < JOBS_MAX; k++)
        if (w->active[k] && w->active[k] < h && strcasecmp(w->active[k]->who->account, h->who->account) == 0)
            return true;
    return false;
}

static void *worker(void *arg)
{
    struct work *w = arg;
    pthread_mutex_lock(&w->lock);
    for (size_t i; !atomic_load(&stopped) && (i = atomic_fetch_add(&w->next, 1)) < w->accounts.n;) {
        size_t slot = 0;
        while (w->active[slot])
            slot++;
        w->active[slot] = &w->of[i];
        while (must_wait(w, &w->of[i]))
            pthread_cond_wait(&w->ended, &w->lock);
        pthread_mutex_unlock(&w->lock);
        if (!atomic_load(&stopped))
            (is_mail(w->o) ? hand_in : hand_in_groupware)(&w->of[i]);
        pthread_mutex_lock(&w->lock);
        w->active[slot] = NULL;
        pthread_cond_broadcast(&w->ended);
    }
    pthread_mutex_unlock(&w->lock);
    atomic_fetch_sub(&w->running, 1);
    return NULL;
}

/* ---- who, and from where ---- */

static bool is_stdin(const char *path)
{
    return path && (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0);
}

static int accounts_read(struct accounts *a, const char *path, const struct moving *otherwise, struct err_detail *e)
{
    AUTO_SECRET text = {};
    struct err_detail why = {{0}};
    int rc = text_file_read(path, FILE_MAX, &text, &why);
    if (rc == 0)
        rc = accounts_parse(a, buf_slice(&text), otherwise, &why);
    return rc ? err_set(e, rc == ERR_NOTFOUND ? rc : ERR_INVALID, "%s: %s", path, why.text) : 0;
}

/* IMAP wants one, unless the table has them. */
static int password_take(const struct options *o, struct buf *password, struct err_detail *e)
{
    const char *from = ctl_arg(o, "from");
    bool is_server = (from && (!is_mail(o) || strncmp(from, "imap", 4) == 0) && strstr(from, "://")) ||
                     json_object_get(o->args, "groupware");
    bool asked = is_server && (!ctl_arg(o, "users") || ctl_arg(o, "login") || (!is_mail(o) && o->password_stdin));
    if (ctl_arg(o, "oauth"))
        return 0;
    if (asked && o->password_stdin && is_stdin(ctl_arg(o, "users")))
        return err_set(e, ERR_INVALID, "--users and --password-stdin cannot both read standard input");
    return asked ? secret_read(o->password_stdin, "Password on the old server: ", password, e) : 0;
}

static int who_take(const struct options *o, struct accounts *a, struct err_detail *e)
{
    AUTO_SECRET password = {};
    if (json_get_int(o->args, "jobs") > JOBS_MAX)
        return err_set(e, ERR_INVALID, "--jobs: at most %d users can be imported in parallel", JOBS_MAX);
    const bool is_for_all = ctl_flag(o, "all") || ctl_arg(o, "domain");
    if ((ctl_arg(o, "user") != NULL) + (ctl_arg(o, "users") != NULL) + is_for_all != 1)
        return err_set(e, ERR_INVALID, "specify either --user ADDRESS%s or --users FILE",
                       is_mail(o) ? "" : ", --domain DOMAIN, --all");
    if (!ctl_arg(o, "from") && !ctl_arg(o, "users"))
        return err_set(e, ERR_INVALID, "FROM is missing: %s",
                       is_mail(o) ? "a Maildir, an mbox file or an IMAP URL" : "a file, a directory or a server");
    int rc = password_take(o, &password, e);
    const struct moving m = {.account = ctl_arg(o, "user"),
                             .from = ctl_arg(o, "from"),
                             .login = ctl_arg(o, "login"),
                             .sieve = ctl_arg(o, "sieve"),
                             .password = buf_len(&password) ? (const char *)buf_slice(&password).p : NULL};
    if (rc == 0 && m.account)
        accounts_add(a, &m);
    else if (rc == 0 && is_for_all)
        rc = groupware_users_list(o, m, true, a, e);
    else if (rc == 0)
        rc = accounts_read(a, ctl_arg(o, "users"), &m, e);
    return rc;
}

/* ---- meanwhile ---- */

static bool is_throttled(const struct work *w)
{
    for (size_t i = 0; i < w->accounts.n; i++)
        if (atomic_load(&w->of[i].source_status.is_waiting))
            return true;
    return false;
}

static void progress_json_show(struct work *w)
{
    const unsigned long long messages = atomic_load(&w->progress.messages), bytes = atomic_load(&w->progress.bytes);
    const unsigned long long earlier = atomic_load(&w->progress.earlier), listed = atomic_load(&w->progress.listed);
    fprintf(stderr, "{\"messages\":%llu,\"bytes\":%llu,\"done\":%llu,\"total\":%llu,\"throttled\":%s}\n", messages,
            bytes, messages + earlier, listed, is_throttled(w) ? "true" : "false");
}

/* A terminal's line is overwritten; a log gets a new one. */
static void progress_show(struct work *w, bool is_terminal)
{
    AUTO_BUF line = {};
    size_t begun = atomic_load(&w->next), all = w->accounts.n;
    uint64_t scanned = atomic_load(&w->progress.scanned);
    buf_append_str(&line, is_terminal ? "\r\033[K" : "");
    if (all > 1)
        buf_printf(&line, "user %zu of %zu, ", begun < all ? begun : all, all);
    if (scanned) {
        show_bytes(scanned, &line);
        buf_append_str(&line, " scanned, ");
    }
    buf_printf(&line, "%llu %s, ",
               (unsigned long long)atomic_load(is_mail(w->o) ? &w->progress.messages : &w->progress.items),
               is_mail(w->o) ? "messages" : "items");
    show_bytes(atomic_load(&w->progress.bytes), &line);
    if (is_throttled(w))
        buf_append_str(&line, ", waiting for the old server");
    if (atomic_load(&stopped))
        buf_append_str(&line, ", stopping");
    buf_append_str(&line, is_terminal ? "" : "\n");
    fwrite(buf_slice(&line).p, 1, buf_len(&line), stderr);
}

static void run(struct work *w)
{
    size_t jobs = (size_t)json_get_int(w->o->args, "jobs");
    pthread_t threads[JOBS_MAX];
    const bool as_json = ctl_flag(w->o, "progress"), shown = !as_json && !w->o->json && isatty(STDERR_FILENO);
    const int64_t interval_ms = as_json ? PROGRESS_JSON_MS : shown ? PROGRESS_TERMINAL_MS : PROGRESS_LINE_MS;
    int64_t line_ms = clock_steady_ms() + (shown ? 0 : interval_ms);
    jobs = jobs == 0 ? JOBS : jobs;
    jobs = jobs > w->accounts.n ? w->accounts.n : jobs;
    atomic_init(&w->running, (unsigned)jobs);
    for (size_t i = 0; i < jobs; i++)
        ENSURE(pthread_create(&threads[i], NULL, worker, w) == 0);
    for (; atomic_load(&w->running); usleep(POLL_US)) {
        if (clock_steady_ms() < line_ms)
            continue;
        if (as_json)
            progress_json_show(w);
        else if (!w->o->json)
            progress_show(w, shown);
        line_ms = clock_steady_ms() + interval_ms;
    }
    if (as_json)
        progress_json_show(w);
    for (size_t i = 0; i < jobs; i++)
        pthread_join(threads[i], NULL);
    if (shown)
        fputs("\r\033[K", stderr);
}

/* ---- what came of it ---- */

static const char *error_code(const struct hand_in *h)
{
    const struct source_status *s = &h->source_status;
    if (h->status == 0)
        return "";
    if (s->paused_until_ms || s->is_private || s->is_login_refused)
        return s->paused_until_ms ? "paused" : s->is_private ? "private" : "login";
    if (import_is_over_quota(h->status))
        return "quota";
    if (h->status == ERR_CANCELED)
        return "interrupted";
    return exit_of_error(h->status) == CTL_UNAVAILABLE ? "unavailable" : "other";
}

static json_int_t differences(const struct hand_in *h)
{
    return h->differences + h->skipped + h->waiting + (hand_in_is_dry(h->o) ? h->added + h->changed + h->removed : 0);
}

/* Apart from what is left behind. */
static bool is_complete(const struct hand_in *h)
{
    return h->status == 0 && !h->is_partial && differences(h) == h->skipped && !ctl_flag(h->o, "check") &&
           !h->new_since_ms;
}

/* --check. The table's quota is the one that an import would set. */
static json_t *sizes_json(struct hand_in *h)
{
    uint64_t quota = (uint64_t)h->quota_bytes;
    if (h->who->quota)
        size_parse(h->who->quota, &quota);
    bool fits = quota == 0 || (uint64_t)h->source_bytes <= quota;
    if (!fits && h->status == 0 && !hand_in_is_job(h->o))
        h->status = err_set(&h->e, ERR_QUOTA, "the mail exceeds the quota: see mailctl user quota");
    return json_pack("{s:I, s:I, s:I, s:b}", "bytes", h->source_bytes, "source_bytes", h->source_bytes, "quota_bytes",
                     (json_int_t)quota, "fits", fits);
}

static json_t *counts_json(const struct hand_in *h)
{
    bool is_unread = hand_in_is_dry(h->o) && hand_in_is_imap(h->who);
    return json_pack("{s:o, s:I, s:I, s:I, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "user",
                     report_string(h->who->account), "mailboxes", h->mailboxes, "found", h->found, "messages", h->added,
                     "bytes", is_unread ? json_null() : json_integer(h->added_bytes), "present", h->present,
                     "already_present", h->present + h->earlier, "changed", h->changed, "removed", h->removed,
                     "not_removed", h->not_removed, "waiting", h->waiting, "discarded", h->discarded, "skipped",
                     h->skipped, "skipped_folders", h->skipped_folders, "refused", h->refused, "scripts", h->scripts,
                     "error", report_string(h->status ? h->e.text : ""));
}

static json_t *row_json(struct hand_in *h)
{
    if (!is_mail(h->o))
        return groupware_row(h->o, &h->groupware, h->who->account, h->status ? h->e.text : "");
    const int64_t until_ms = h->source_status.paused_until_ms;
    json_t *sizes = ctl_flag(h->o, "check") ? sizes_json(h) : json_object();
    json_t *row = counts_json(h);
    json_object_update_new(row, json_pack("{s:s, s:o, s:b, s:I, s:I}", "error_code", error_code(h), "paused_until_ms",
                                          until_ms ? json_integer(until_ms) : json_null(), "equal",
                                          is_complete(h) && !h->left.n, "differences", differences(h), "changed_here",
                                          h->changed_here));
    json_object_update_new(row, sizes);
    if (json_object_size(h->non_mail))
        json_object_set(row, "non_mail", h->non_mail);
    return row;
}

static bool is_plain(const char *hash)
{
    return hash && (strncasecmp(hash, "{PLAIN}", 7) == 0 || strncasecmp(hash, "{CLEAR", 6) == 0);
}

static json_int_t total(const json_t *rows, const char *name)
{
    json_int_t sum = 0;
    for (size_t i = 0; i < json_array_size(rows); i++)
        sum += json_integer_value(json_object_get(json_array_get(rows, i), name));
    return sum;
}

/* The last line of the text output. */
static json_t *summary_json(const struct work *w, const json_t *rows, bool whole)
{
    static const char *const rare[][2] = {{"waiting", "left for --last"}, {"discarded", "deleted at the source"}};
    AUTO_BUF b = {};
    json_int_t found = total(rows, "found");
    const char *noun = is_mail(w->o) ? "message" : "item";
    if (ctl_flag(w->o, "check"))
        return json_string(whole ? "All sources can be read, and fit the quotas." : "The check failed: see above.");
    if (ctl_flag(w->o, "compare") && whole && json_object_get(w->o->args, "accept"))
        return json_string("Both sides are equal, except for what is listed above.");
    if (ctl_flag(w->o, "compare") && whole && total(rows, "changed_here"))
        return json_string("Both sides are equal, except for the changes made on this cluster.");
    if (ctl_flag(w->o, "compare"))
        return json_string(whole ? "Both sides are equal."
                                 : "The two sides differ, or could not be compared: see above.");
    buf_printf(&b, "Found %lld %s%s: %lld %s, %lld already present, %lld skipped", found, noun, found == 1 ? "" : "s",
               total(rows, is_mail(w->o) ? "messages" : "imported"), hand_in_is_dry(w->o) ? "to import" : "imported",
               total(rows, "already_present"), total(rows, "skipped"));
    for (size_t i = 0; i < sizeof rare / sizeof rare[0]; i++)
        if (total(rows, rare[i][0]))
            buf_printf(&b, ", %lld %s", total(rows, rare[i][0]), rare[i][1]);
    if (!is_mail(w->o) && total(rows, "changed"))
        buf_printf(&b, ", %lld updated", total(rows, "changed"));
    if (!is_mail(w->o) && total(rows, "changed_here"))
        buf_printf(&b, ", %lld changed or deleted here (see --overwrite)", total(rows, "changed_here"));
    buf_append_byte(&b, '.');
    json_int_t removed = total(rows, "removed");
    if (removed)
        buf_printf(&b, " %s %lld %s%s that the source no longer has.",
                   hand_in_is_dry(w->o) ? "Would remove" : "Removed", removed, noun, removed == 1 ? "" : "s");
    json_int_t kept = total(rows, "not_removed");
    if (kept)
        buf_printf(&b, " %s %lld message%s that the source lacks.", hand_in_is_dry(w->o) ? "Would keep" : "Kept", kept,
                   kept == 1 ? "" : "s");
    if (!whole)
        buf_printf(&b, " The import %s incomplete: see above.", hand_in_is_dry(w->o) ? "would be" : "is");
    if (hand_in_is_dry(w->o))
        buf_append_str(&b, " Dry run: nothing was changed.");
    return json_stringn((const char *)buf_slice(&b).p, buf_len(&b));
}

static void advice_add(const struct work *w, json_t *notes)
{
    bool plain = false, unnumbered = false, has_no_uids = false, without_scripts = false;
    json_int_t passwords_kept = 0;
    for (size_t i = 0; i < w->accounts.n; i++) {
        passwords_kept += w->of[i].keeps_password;
        plain |= is_plain(w->of[i].who->hash);
        unnumbered |= w->of[i].unnumbered > 0;
        has_no_uids |= w->of[i].has_no_uids;
        without_scripts |= hand_in_is_imap(w->of[i].who) && !w->of[i].who->sieve;
    }
    if (passwords_kept)
        json_array_append_new(notes, passwords_kept_note(passwords_kept));
    if (plain)
        json_array_append_new(notes, json_string("The --users file contains plaintext passwords. Only their hashes "
                                                 "are stored: delete the file when all users are migrated."));
    if (atomic_load(&w->tokens.lacks_admin_scope))
        json_array_append_new(notes, json_string("Labels and old mail that users have hidden from IMAP are not "
                                                 "visible. To include them, delegate the scope " GMAIL_ADMIN_SCOPE));
    if (without_scripts && !ctl_arg(w->o, "oauth") && !hand_in_is_job(w->o))
        json_array_append_new(notes,
                              json_string("Sieve scripts cannot be imported over IMAP. Copy the home directories "
                                          "and name them with --sieve, or use mailctl sieve put."));
    if (unnumbered)
        json_array_append_new(notes, json_string("Some mail was not imported yet: the old server has not assigned it a "
                                                 "UID. After stopping the old server, copy the mail again and rerun "
                                                 "the import with --last."));
    if (has_no_uids && json_get_bool(w->o->args, "last"))
        json_array_append_new(notes,
                              json_string("Some folders have no UIDs, so their messages are recognized by content. "
                                          "Mail that was moved or deleted on this cluster is imported again."));
}

static void left_behind_put(struct hand_in *h, json_t *row, json_t *notes)
{
    json_t *left = left_behind_close(&h->left, json_object_get(h->o->args, "accept"));
    h->groupware.is_partial |= h->left.has_open_groupware;
    if (is_mail(h->o) && h->left.n && (json_get_bool(left, "accepted") || !h->left.is_doubtful))
        json_array_append_new(
            notes, json_sprintf("%s: items left behind: %lld, %s --accept %s", json_get_text(row, "user"), h->left.n,
                                json_get_bool(left, "accepted") ? "as allowed by" : "which you can allow with",
                                json_get_text(left, "id")));
    json_object_set_new(row, "left_behind", left);
    if (h->stand_ins.n)
        json_object_set_new(row, "stand_ins", left_behind_close(&h->stand_ins, NULL));
}

/* Closes the report, and frees the lists of all users. */
static json_t *data_json(struct work *w)
{
    json_t *rows = json_array(), *notes = json_array(), *skipped = json_array();
    bool whole = true;
    for (size_t i = 0; i < w->accounts.n_notes; i++)
        json_array_append_new(notes, report_string(w->accounts.notes[i]));
    for (size_t i = 0; i < w->accounts.n; i++) {
        struct hand_in *h = &w->of[i];
        if (!h->has_begun)
            h->status = err_set(&h->e, ERR_CANCELED, "interrupted before this user's import started");
        json_t *row = row_json(h);
        json_array_append_new(rows, row);
        left_behind_put(h, row, h->list.notes);
        whole &= groupware_row_add(w->o, &h->groupware, row, notes) || hand_in_is_job(w->o); /* a job reads the row */
        json_array_extend(notes, h->list.notes);
        json_array_extend(skipped, h->list.skipped);
        json_decref(h->non_mail);
        json_decref(h->list.notes);
        json_decref(h->list.skipped);
        bool must_be_equal = ctl_flag(w->o, "compare") || (ctl_flag(w->o, "last") && !hand_in_is_dry(w->o));
        whole &= !h->left.has_open_mail && (must_be_equal ? is_complete(h) : h->status == 0 && !h->is_partial);
    }
    import_report_close(&w->report, notes);
    advice_add(w, notes);
    if (!w->o->json)
        json_array_append_new(notes, summary_json(w, rows, whole));
    return json_pack("{s:o, s:o, s:o, s:o, s:b}", "users", rows, "notes", notes, "skipped", skipped, "report_file",
                     w->report.path[0] ? report_string(w->report.path) : json_null(), "whole", whole);
}

/* Of one user an error is shown as that of any command, unless something came before it. */
static int one_failed(struct work *w, struct err_detail *e)
{
    struct hand_in *h = &w->of[0];
    if (!ctl_arg(w->o, "user") || h->status == 0 || h->mailboxes || atomic_load(&w->progress.items) ||
        h->source_status.paused_until_ms || ctl_flag(w->o, "progress"))
        return 0;
    for (size_t i = 0; !w->o->json && i < json_array_size(h->list.notes); i++)
        fprintf(stderr, "%s\n", json_string_value(json_array_get(h->list.notes, i)));
    *e = h->e;
    return h->status;
}

static int uidl_check(const char *format, struct err_detail *e)
{
    AUTO_BUF b = {};
    bool known = !format || uidl_expand(slice_str(format), 1, 1, SLICE_LITERAL("file"), &b);
    return known ? 0 : err_set(e, ERR_INVALID, "--uidl: only %%u, %%v and %%f are supported, as in %%08Xu%%08Xv");
}

static bool new_since_read(const char *text, int64_t *ms_r)
{
    uint64_t ms;
    if (slice_u64(slice_str(text), INT64_MAX, &ms) == 0)
        *ms_r = (int64_t)ms;
    else if (past_time_parse(text, clock_wall_ms(), ms_r) != 0)
        return false;
    return *ms_r > 0;
}

static int options_take(struct work *w, struct err_detail *e)
{
    const struct options *o = w->o;
    const char *since = ctl_arg(o, "new_since"), *oauth = ctl_arg(o, "oauth");
    if (ctl_flag(o, "check") + ctl_flag(o, "compare") + ctl_flag(o, "last") + (since != NULL) > 1)
        return err_set(e, ERR_INVALID, "use only one of --check, --compare, --last and --new-since");
    if (since && !new_since_read(since, &w->new_since_ms))
        return err_set(
            e, ERR_INVALID,
            "--new-since takes an age such as 4h, a date such as \"2026-12-22 15:30 +08:00\", or milliseconds "
            "since 1970. The offset is required if no node tells the cluster's time zone");
    if ((ctl_arg(o, "protocol_log") || ctl_arg(o, "non_mail")) && !ctl_arg(o, "user"))
        return err_set(e, ERR_INVALID, "--protocol-log and --non-mail need --user");
    const json_t *ids = hand_in_is_job(o) ? NULL : json_object_get(o->args, "accept");
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        if (strlen(id) != ID_DIGITS || strspn(id, "0123456789abcdef") != ID_DIGITS)
            return err_set(e, ERR_INVALID, "--accept takes the ID that a report has printed: %d hexadecimal digits",
                           ID_DIGITS);
    }
    if (is_stdin(oauth) && is_stdin(ctl_arg(o, "users")))
        return err_set(e, ERR_INVALID, "--users and --oauth cannot both read standard input");
    int rc = uidl_check(ctl_arg(o, "uidl"), e);
    if (rc == 0)
        rc = import_folders_check(o->args, e);
    if (rc == 0)
        rc = groupware_options_check(o, e);
    w->tokens.path = oauth;
    w->tokens.is_public_only = ctl_flag(o, "public_only");
    return rc == 0 && oauth ? import_tokens_read(oauth, &w->tokens.credentials, e) : rc;
}

static int log_open(struct work *w, const char *path, struct err_detail *e)
{
    const bool is_stdout = strcmp(path, "-") == 0;
    const int fd = is_stdout ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    w->log = is_stdout ? stdout : fd < 0 ? NULL : fdopen(fd, "w");
    if (!w->log)
        return err_set(e, ERR_IO, "%s: %s", path, strerror(errno));
    protocol_log_open(w->log);
    protocol_log_hide(slice_str(w->tokens.credentials.secret));
    protocol_log_remark("mailctl ", MERLION_VERSION);
    return 0;
}

int import_run(const struct options *o, json_t **data_r, struct err_detail *detail)
{
    struct work w = {.o = o, .lock = PTHREAD_MUTEX_INITIALIZER, .ended = PTHREAD_COND_INITIALIZER};
    const struct sigaction on_stop = {.sa_handler = stop, .sa_flags = SA_RESTART | (int)SA_RESETHAND};
    int rc = options_take(&w, detail);
    if (rc == 0)
        rc = who_take(o, &w.accounts, detail);
    if (rc == 0 && ctl_arg(o, "protocol_log"))
        rc = log_open(&w, ctl_arg(o, "protocol_log"), detail);
    if (rc == 0) {
        w.of = mem_zalloc(w.accounts.n * sizeof *w.of);
        for (size_t i = 0; i < w.accounts.n; i++)
            w.of[i] = (struct hand_in){.o = o,
                                       .who = &w.accounts.at[i],
                                       .stop = &stopped,
                                       .progress = &w.progress,
                                       .report = &w.report,
                                       .tokens = w.tokens.path ? &w.tokens : NULL,
                                       .new_since_ms = w.new_since_ms,
                                       .non_mail =
                                           json_loads(ctl_arg(o, "non_mail") ? ctl_arg(o, "non_mail") : "{}", 0, NULL),
                                       .list = {.notes = json_array(), .skipped = json_array()}};
        import_report_init(&w.report, o->json);
        signal(SIGPIPE, SIG_IGN);          /* OpenSSL writes to connections that the old server may have closed */
        sigaction(SIGINT, &on_stop, NULL); /* the second one ends mailctl at once */
        sigaction(SIGTERM, &on_stop, NULL);
        run(&w);
        protocol_log_close();
        rc = one_failed(&w, detail);
        if (w.log && (ferror(w.log) | (w.log != stdout && fclose(w.log))))
            rc = err_set(detail, ERR_IO, "the protocol log could not be written completely");
        json_t *data = data_json(&w);
        if (rc == 0)
            *data_r = data;
        else
            json_decref(data);
    }
    mem_free(w.of);
    oauth_credentials_close(&w.tokens.credentials);
    accounts_close(&w.accounts);
    return rc;
}
