#include "node/cluster/setting.h"
#include "node/admin/settings.h"

#include "node/admin/admin.h"
#include "node/auth/policy.h"
#include "node/domain/access.h"
#include "node/inbound/checks/checks.h"
#include "node/outbound/queue/plan/settings.h"
#include "node/tls/certificates.h"
#include "node/outbound/forward.h"
#include "node/directory/directory.h"
#include "node/directory/journal.h"
#include "node/cluster/sealed.h"
#include "node/trace/files.h"
#include "protocol/backend.h"
#include "protocol/smtp/warning.h"
#include "protocol/smtp/sts.h"
#include "store/command.pb-c.h"

static const char *arg(struct admin_call *c, const char *name)
{
    const char *value = admin_arg_string(&c->request, name);
    return value ? value : "";
}

/* ---- what a value may be ---- */

static int postmaster_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t accounts[RECIPIENT_ACCOUNTS_MAX];
    unsigned n;
    (void)name;
    enum resolve found = directory_resolve(v, value, accounts, RECIPIENT_ACCOUNTS_MAX, &n, NULL);
    if (found == RESOLVE_LOCAL || found == RESOLVE_OVERQUOTA || found == RESOLVE_MANY)
        return 0;
    return err_set(e, ERR_INVALID, "postmaster is an address of a user or alias here: see mailctl user list");
}

static int domain_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    if (value.n == 0 || store_domain_is_ours(v, value))
        return 0;
    return err_set(e, ERR_INVALID, "%s is a domain here: see mailctl domain list", name);
}

static int queue_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)v;
    return queue_setting_check(slice_str(name), value, e);
}

static int yes_no_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)v;
    if (slice_eq(value, SLICE_LITERAL("yes")) || slice_eq(value, SLICE_LITERAL("no")))
        return 0;
    return err_set(e, ERR_INVALID, "%s: write yes or no", name);
}

static int length_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t n;
    (void)v;
    if (slice_u64(value, POLICY_LENGTH_MAX, &n) == 0 && n >= POLICY_LENGTH_MIN)
        return 0;
    return err_set(e, ERR_INVALID, "%s is a number from %d to %d", name, POLICY_LENGTH_MIN, POLICY_LENGTH_MAX);
}

static int server_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct mail_access a;
    (void)v;
    (void)name;
    return access_parse(value, &a, e);
}

static int days_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t n;
    (void)v;
    if (slice_u64(value, FILES_DAYS_MAX, &n) == 0)
        return 0;
    return err_set(e, ERR_INVALID, "%s is a number of days up to %d; with 0 nothing is kept", name, FILES_DAYS_MAX);
}

static int messages_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t n;
    (void)v;
    if (slice_u64(value, UINT32_MAX, &n) == 0)
        return 0;
    return err_set(e, ERR_INVALID, "%s is a number of messages; 0: no limit", name);
}

static int warning_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)v;
    (void)name;
    return warning_text_check(value, e);
}

static int kept_days_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t n;
    (void)v;
    if (slice_u64(value, STORE_KEEP_MAX, &n) == 0)
        return 0;
    return err_set(e, ERR_INVALID, "%s is a number of days from 0 to %d", name, STORE_KEEP_MAX);
}

static int sts_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct buf policy = {0};
    (void)v;
    (void)name;
    int r = sts_policy_write(value, &policy, e);
    buf_close(&policy);
    return r;
}

static int certificates_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct certificates_wish *w = mem_alloc(sizeof *w);
    (void)v;
    (void)name;
    int r = certificates_wish_parse(value, w, e);
    mem_free(w);
    return r;
}

static int srs_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)name;
    return forward_setting_check(v, value, e);
}

static int check_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)v;
    return check_setting_check(slice_str(name), value, e);
}

/* Which nodes and zones there are, and when, is not for a setting to say. */
static int names_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)v;
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ' || value.p[i] == ',' || value.p[i] == ';')
            return err_set(e, ERR_INVALID,
                           "%s: write names of nodes and zones with blanks between them, the best first", name);
    return 0;
}

static bool has_quota(struct store_view *v, const struct journal *j)
{
    struct store_account a;
    for (unsigned i = 0; i < j->n; i++)
        if (store_account_get(v, j->accounts[i], &a) == 0 && (a.quota_bytes || a.quota_messages))
            return true;
    return false;
}

/* An address here must be somebody's now, who has room for what everybody else removes: any user could fill a quota with mail
 * to himself. */
static int journal_to_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct arena a = {0};
    struct slice address;
    struct journal *j = mem_alloc(sizeof *j);
    bool fits = store_address_form(&a, value, &address);
    enum resolve found = fits ? journal_resolve(v, value, j) : RESOLVE_UNKNOWN;
    bool limited = found == RESOLVE_OVERQUOTA || (found == RESOLVE_LOCAL && has_quota(v, j));
    arena_close(&a);
    mem_free(j);
    if (limited)
        return err_set(
            e, ERR_INVALID,
            "%s: its mailbox has a quota, which any user could fill with mail to himself: first mailctl user "
            "quota ADDRESS 0 --messages 0",
            name);
    if (found == RESOLVE_MANY)
        return err_set(e, ERR_INVALID, "%s: that leads to more than %d users, and a copy goes to fewer", name,
                       RECIPIENT_ACCOUNTS_MAX);
    if (found == RESOLVE_FOREIGN || found == RESOLVE_LOCAL)
        return 0;
    return err_set(e, ERR_INVALID, "%s is an address that gets mail, here or elsewhere", name);
}

static bool is_user_or_domain(struct store_view *v, struct slice word)
{
    struct store_account a;
    return slice_find(word, '@') < word.n ? store_account_find(v, word, &a) == 0 : store_domain_is_ours(v, word);
}

static int journal_of_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    for (struct slice rest = slice_trim(value); rest.n;) {
        struct slice word = slice_first(rest, slice_find(rest, ' '));
        if (!is_user_or_domain(v, word))
            return err_set(e, ERR_INVALID, "%s: %.*s is neither a user nor a domain here", name, (int)word.n,
                           (const char *)word.p);
        rest = slice_trim(slice_from(rest, word.n));
    }
    return 0;
}

const struct setting settings[] = {
    {"audit.days", "365", days_check},
    {"certificates", "", certificates_check},
    {"check.mail", "yes", check_check},
    {"check.dmarc", "obey", check_check},
    {"check.trusted", "private", check_check},
    {"check.except", "", check_check},
    {"check.lists", "", check_check},
    {"check.greylist", "0", check_check},
    {"clients.server", "", server_check},
    {"deleted.days", "14", kept_days_check},
    {"filter.learn", "yes", check_check},
    {"filter.on_failure", "accept", check_check},
    {"filter.stop_after", "10", check_check},
    {"filter.users", "yes", check_check},
    {"journal.to", "", journal_to_check},
    {"journal.of", "", journal_of_check},
    {"journal.required", "no", yes_no_check},
    {"leader.prefer", "", names_check},
    {"logins.domain", "", domain_check},
    {"mta_sts", "", sts_check},
    {"network.connections", "10000", check_check},
    {"network.messages", "10000", check_check},
    {"network.recipients", "20000", check_check},
    {"network.except", "", check_check},
    {"password.length", "12", length_check},
    {"pop3.mark_read", "no", yes_no_check},
    {"postmaster", "", postmaster_check},
    {"quota.messages", "0", messages_check},
    {"quota.text", "", warning_check},
    {"quota.warnings", "yes", yes_no_check},
    {"queue.schedule", "5m 10m 30m 1h 2h 4h", queue_check},
    {"queue.lifetime", "5d", queue_check},
    {"queue.notice_after", "4h", queue_check},
    {"queue.destination_max", "20", queue_check},
    {"queue.rate", "2000", queue_check},
    {"queue.sender", "own", queue_check},
    {"queue.routes", "", queue_check},
    {"queue.sources", "", queue_check},
    {"queue.hosts", "", queue_check},
    {"queue.private", "no", queue_check},
    {"queue.reports", "yes", queue_check},
    {"queue.warmup", "", queue_check},
    {"queue.rotate", "0", queue_check},
    {"queue.srs", "", srs_check},
    {"sharing.users", "yes", yes_no_check},
    {"trace.days", "30", days_check},
};
const size_t setting_n = sizeof settings / sizeof settings[0];

const struct setting *setting_find(const char *name)
{
    for (size_t i = 0; i < setting_n; i++)
        if (strcmp(settings[i].name, name) == 0)
            return &settings[i];
    return NULL;
}

unsigned setting_password_length(struct store_view *v)
{
    struct slice value;
    uint64_t length = POLICY_LENGTH;
    if (store_setting_get(v, SLICE_LITERAL("password.length"), &value) || slice_u64(value, POLICY_LENGTH_MAX, &length))
        return POLICY_LENGTH;
    return (unsigned)length;
}

static bool has_secrets(const struct setting *known)
{
    return strcmp(known->name, "queue.routes") == 0 || known->check == srs_check;
}

void setting_keep(struct replication *r, const struct setting *known, struct slice value, struct buf *out)
{
    struct buf whole = {0};
    if (known->check == srs_check)
        forward_setting_write(value, &whole);
    else
        buf_append_slice(&whole, value);
    if (has_secrets(known))
        secret_seal_words(r, known->name, "password=", buf_slice(&whole), out);
    else
        buf_append_slice(out, buf_slice(&whole));
    buf_wipe(&whole);
}

bool setting_same(struct replication *r, const struct setting *known, struct slice kept, struct slice value)
{
    struct buf a = {0}, b = {0};
    if (known->check == srs_check && slice_eq(forward_setting_domain(kept), slice_trim(value)))
        return true; /* the domain alone: the secret stays */
    if (slice_eq(kept, value) || !has_secrets(known))
        return slice_eq(kept, value);
    bool same = secret_open_words(r, known->name, "password=", kept, &a) == 0 &&
                secret_open_words(r, known->name, "password=", value, &b) == 0 &&
                slice_eq(buf_slice(&a), buf_slice(&b));
    buf_wipe(&a);
    buf_wipe(&b);
    return same;
}

/* ---- commands ---- */

/* Fails the call for a name that is none. */
static const struct setting *setting_named(struct admin_call *c)
{
    const struct setting *known = setting_find(arg(c, "name"));
    if (!known)
        admin_fail(c, ERR_NOTFOUND,
                   "see: mailctl settings list; what is a node's own, as limits.*, stands in its maild.conf",
                   "no such setting: %s", arg(c, "name"));
    return known;
}

/* NULL: the call has failed. */
static struct store_view *view_open(struct admin_call *c)
{
    struct store_view *v = NULL;
    int r = store_view_open(c->host->services->store, &v);
    if (r)
        admin_fail(c, r, NULL, "the store does not answer: %s", err_text(r));
    return r ? NULL : v;
}

static json_t *setting_json(struct store_view *v, const struct setting *known)
{
    struct slice value;
    if (store_setting_get(v, slice_str(known->name), &value))
        value = slice_make(NULL, 0);
    return json_pack("{s:s, s:o, s:s}", "name", known->name, "value",
                     json_stringn_nocheck(value.n ? (const char *)value.p : "", value.n), "default", known->otherwise);
}

static void settings_list_now(struct admin_call *c)
{
    struct store_view *v = view_open(c);
    if (!v)
        return;
    json_t *rows = json_array();
    for (size_t i = 0; i < setting_n; i++)
        json_array_append_new(rows, setting_json(v, &settings[i]));
    store_view_close(&v);
    admin_ok(c, json_pack("{s:o}", "settings", rows));
}

static void settings_list(struct admin_call *c)
{
    admin_synced(c, settings_list_now);
}

static void settings_get_now(struct admin_call *c)
{
    struct store_view *v = view_open(c);
    if (!v)
        return;
    json_t *data = setting_json(v, setting_find(arg(c, "name")));
    store_view_close(&v);
    admin_ok(c, data);
}

static void settings_get(struct admin_call *c)
{
    if (setting_named(c))
        admin_synced(c, settings_get_now);
}

static void setting_propose(struct admin_call *c, const struct setting *known)
{
    struct buf kept = {0};
    setting_keep(c->host->services->replication, known, slice_str(arg(c, "value")), &kept);
    struct setting_command set;
    setting_command(&set, known->name, buf_slice(&kept));
    admin_propose(c, &set.command, "name", "see: mailctl settings list");
    buf_wipe(&kept);
}

static void settings_set_now(struct admin_call *c)
{
    const struct setting *known = setting_find(arg(c, "name"));
    struct err_detail why = {{0}};
    struct store_view *v = view_open(c);
    if (!v)
        return;
    int r = arg(c, "value")[0] ? known->check(v, known->name, slice_str(arg(c, "value")), &why) : 0; /* "": removed */
    store_view_close(&v);
    if (r)
        admin_fail(c, ERR_INVALID, "see: mailctl settings list --help", "%s", why.text);
    else
        setting_propose(c, known);
}

static void settings_set(struct admin_call *c)
{
    const struct setting *known = setting_named(c);
    if (!known)
        return;
    if (known->check == postmaster_check || known->check == journal_to_check)
        json_object_set_new(c->request.args, "value", admin_ascii(json_object_get(c->request.args, "value")));
    admin_synced(c, settings_set_now);
}

const struct admin_handler_entry admin_setting_handlers[] = {
    {"settings list", settings_list},
    {"settings get", settings_get},
    {"settings set", settings_set},
    {NULL, NULL},
};
