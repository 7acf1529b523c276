#include "node/core/cluster/setting.h"
#include "node/admin/cluster/settings.h"

#include "node/identity/access/quota_bound.h"
#include "node/admin/admin.h"
#include "node/admin/cluster/leader.h"
#include "node/admin/cluster/setting_change.h"
#include "node/admin/cluster/setting_entries.h"
#include "node/admin/cluster/time_zone.h"
#include "node/admin/common/text_check.h"
#include "node/admin/monitor/checklist.h"
#include "node/identity/auth/lockout.h"
#include "node/identity/auth/policy.h"
#include "node/identity/auth/unusual.h"
#include "node/transport/outbound/evidence.h"
#include "node/transfer/backup/schedule.h"
#include "node/transport/delivery/complaints/complaint.h"
#include "node/transport/domain/access.h"
#include "node/transport/domain/topology.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/operations/balancers/ways.h"
#include "node/operations/monitor/alert_channel.h"
#include "node/operations/monitor/probe_heartbeat.h"
#include "node/operations/monitor/probe_plan.h"
#include "node/operations/monitor/uptime_store.h"
#include "node/transport/outbound/queue/plan/sender_route.h"
#include "node/transport/outbound/queue/plan/settings.h"
#include "node/transport/relay/networks.h"
#include "node/core/runtime/address.h"
#include "node/frontend/tls/acme/shared.h"
#include "node/frontend/tls/certificates.h"
#include "node/transport/outbound/forward.h"
#include "node/identity/directory/directory.h"
#include "node/core/settings/journal.h"
#include "node/core/settings/pools.h"
#include "node/core/cluster/sealed.h"
#include "node/core/settings/route_password.h"
#include "node/core/cluster/zones.h"
#include "node/core/trace/files.h"
#include "protocol/backend.h"
#include "protocol/mime/idn.h"
#include "protocol/smtp/warning.h"
#include "protocol/smtp/sts.h"
#include "store/command.pb-c.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/removal.h"

#include <ctype.h>
#include <stdio.h>

/* ---- what a value may be ---- */

static int postmaster_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    uint64_t accounts[RECIPIENT_ACCOUNTS_MAX];
    unsigned n;
    (void)name;
    enum resolve found = directory_resolve(v, value, accounts, RECIPIENT_ACCOUNTS_MAX, &n, NULL);
    if (found == RESOLVE_LOCAL || found == RESOLVE_OVERQUOTA || found == RESOLVE_MANY)
        return 0;
    return err_set(e, ERR_INVALID, "postmaster must be the address of a local user or alias: see mailctl user list");
}

static int domain_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    if (value.n == 0 || store_domain_place(v, value) != DOMAIN_OUTSIDE)
        return 0;
    return err_set(e, ERR_INVALID, "%s must be a local domain or a paired cluster's: see mailctl domain list", name);
}

/* A route that domain rename --no-alias has left behind must not block changes to the others. */
static bool is_local_or_routed(void *view, struct slice domain)
{
    return store_domain_place(view, domain) == DOMAIN_HERE ||
           sender_route_removal_check(setting_value(view, SETTING_QUEUE_ROUTES), domain, nullptr) == ERR_CONFLICT;
}

static int queue_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    if (strcmp(name, setting_name(SETTING_QUEUE_ROUTES)) == 0)
        return sender_route_domains_check(value, is_local_or_routed, v, e);
    return queue_setting_check(slice_str(name), value, e);
}

static int inbox_prefix_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    if (slice_eq(value, SLICE_LITERAL("yes")) || slice_eq(value, SLICE_LITERAL("no")))
        return 0;
    for (struct slice word; (word = slice_word(&value)).n > 0;)
        if (store_domain_place(v, word) != DOMAIN_HERE)
            return err_set(e, ERR_INVALID, "%s: expected yes, no, or local domains separated by spaces, but got %.*s",
                           name, (int)slice_first(word, 100).n, (const char *)word.p);
    return 0;
}

static int delimiter_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    const struct slice allowed = SLICE_LITERAL("+-_.=~#$&^");
    bool is_valid = value.n <= allowed.n;
    for (size_t i = 0; i < value.n; i++)
        is_valid &= slice_find(allowed, value.p[i]) < allowed.n;
    if (!is_valid && !slice_eq(value, SLICE_LITERAL("none")))
        return err_set(e, ERR_INVALID, "%s: expected none, or some of %s without spaces", name,
                       (const char *)allowed.p);
    return 0;
}

static int word_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    const char *const *words = setting_find(name)->words;
    AUTO_BUF list = {};
    for (size_t i = 0; words[i]; i++)
        if (slice_eq(value, slice_str(words[i])))
            return 0;
    for (size_t i = 0; words[i]; i++)
        buf_printf(&list, "%s%s", i == 0 ? "" : words[i + 1] ? ", " : " or ", words[i]);
    return err_set(e, ERR_INVALID, "%s: expected %s", name, buf_terminate(&list));
}

static int number_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    const struct setting *known = setting_find(name);
    uint64_t n;
    if (slice_u64(value, known->max, &n) == 0 && n >= known->min)
        return 0;
    return err_set(e, ERR_INVALID, "%s: expected a number from %llu to %llu (%s)", name, (unsigned long long)known->min,
                   (unsigned long long)known->max, known->hint);
}

static int server_check(struct store_view *, const char *, struct slice value, struct err_detail *e)
{
    struct mail_access a;
    return access_parse(value, &a, e);
}

static int warning_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)v;
    (void)name;
    return warning_text_check(value, e);
}

static int sts_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    AUTO_BUF policy = {};
    (void)v;
    (void)name;
    return sts_policy_write(value, &policy, e);
}

static int certificates_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    AUTO_FREE struct certificates_wish *w = mem_alloc(sizeof *w);
    (void)v;
    (void)name;
    return certificates_wish_parse(value, w, e);
}

static int eab_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct certificates_eab eab;
    (void)v;
    (void)name;
    return certificates_eab_parse(value, &eab, e);
}

static int srs_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    (void)name;
    return forward_setting_check(v, value, e);
}

/* leader.prefer may name nodes and zones that are yet to come. */
static int names_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ' || value.p[i] == ',' || value.p[i] == ';')
            return err_set(e, ERR_INVALID, "%s: expected node and zone names separated by spaces", name);
    return strcmp(name, setting_name(SETTING_PROBE_EXCEPT)) == 0 ? probe_except_check(v, name, value, e) : 0;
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
    AUTO_ARENA a = {};
    struct slice address;
    if (slice_eq(value, SLICE_LITERAL(NOBODY))) /* as the removal of the user leaves it */
        return 0;
    AUTO_FREE struct journal *j = mem_alloc(sizeof *j);
    bool fits = store_address_form(&a, value, &address);
    enum resolve found = fits ? journal_resolve(v, value, j) : RESOLVE_UNKNOWN;
    bool limited = found == RESOLVE_OVERQUOTA || (found == RESOLVE_LOCAL && has_quota(v, j));
    if (limited)
        return err_set(e, ERR_INVALID,
                       "%s: the mailbox has a quota, which any user could fill by sending mail to themselves. Remove "
                       "the quota first: mailctl user quota ADDRESS 0 --messages 0",
                       name);
    if (found == RESOLVE_MANY)
        return err_set(e, ERR_INVALID, "%s: the address expands to more than %d users, the limit for a journal copy",
                       name, RECIPIENT_ACCOUNTS_MAX);
    if (found == RESOLVE_FOREIGN || found == RESOLVE_LOCAL)
        return 0;
    return err_set(e, ERR_INVALID, "%s must be a local or remote address that accepts mail", name);
}

static bool is_user_or_domain(struct store_view *v, struct slice word)
{
    struct store_account a;
    if (store_domain_is_alias(v, slice_find(word, '@') < word.n ? slice_from(word, slice_find(word, '@') + 1) : word))
        return false;
    return slice_find(word, '@') < word.n ? store_account_find(v, word, &a) == 0
                                          : store_domain_place(v, word) == DOMAIN_HERE;
}

static int journal_of_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    if (slice_eq(value, SLICE_LITERAL(NOBODY)))
        return 0;
    for (struct slice rest = slice_trim(value); rest.n;) {
        struct slice word = slice_first(rest, slice_find(rest, ' '));
        if (!is_user_or_domain(v, word))
            return err_set(e, ERR_INVALID, "%s: %.*s is not a local user or domain, or is spelled with a domain alias",
                           name, (int)word.n, (const char *)word.p);
        rest = slice_trim(slice_from(rest, word.n));
    }
    return 0;
}

const struct setting settings[] = {
#define ONE_OF(...) .check = word_check, .words = {__VA_ARGS__, NULL}
#define NUMBER(low, high, text) .check = number_check, .min = (low), .max = (high), .hint = (text)
#define CUSTOM(function) .check = (function)
#define LINES(function) .check = (function), .multiline = true
#define SETTING(id, text, default_value, section, move, validator, help)                                               \
    {.name = (text), .otherwise = (default_value), validator},
#include "protocol/admin/settings.def"
#undef SETTING
};
const size_t setting_n = SETTING_COUNT;

const struct setting *setting_find(const char *name)
{
    enum setting_id id;
    return setting_lookup(slice_str(name), &id) ? &settings[id] : NULL;
}

/* The store keeps the old value, which a node of 0.8.0 may still read. */
struct slice setting_migrate(const struct setting *known, struct slice value)
{
    const bool is_gone = known == &settings[SETTING_MAILCTL_CONFIRM] && slice_eq(value, SLICE_LITERAL("auto"));
    return is_gone ? SLICE_LITERAL("") : value;
}

struct slice setting_stored(struct store_view *v, const struct setting *known)
{
    struct slice value;
    return store_setting_get(v, slice_str(known->name), &value) ? SLICE_LITERAL("") : setting_migrate(known, value);
}

unsigned setting_password_length(struct store_view *v)
{
    return (unsigned)setting_number(v, SETTING_PASSWORD_LENGTH, POLICY_LENGTH_MAX);
}

static bool has_secrets(const struct setting *known)
{
    return known == &settings[SETTING_QUEUE_ROUTES] || known == &settings[SETTING_QUEUE_SRS] ||
           known == &settings[SETTING_CERTIFICATES_EAB] || setting_has_secret_urls(known->name);
}

int setting_check(struct replication *r, struct store_view *v, const struct setting *known, struct slice value,
                  struct err_detail *e)
{
    AUTO_SECRET urls = {};
    int rc = known->check(v, known->name, value, e);
    if (rc == 0 && setting_has_secret_urls(known->name) && secret_open_words(r, known->name, "", value, &urls) != 0)
        rc = err_set(e, ERR_INVALID, "%s: cannot decrypt the sealed value; give the URL itself", known->name);
    return rc;
}

void setting_keep(struct replication *r, const struct setting *known, struct slice value, struct buf *out)
{
    AUTO_SECRET whole = {};
    if (known->check == srs_check)
        forward_setting_write(value, &whole);
    else
        buf_append_slice(&whole, value);
    if (setting_has_secret_urls(known->name))
        secret_seal_urls(r, known->name, buf_slice(&whole), out);
    else if (has_secrets(known))
        secret_seal_words(r, known->name, "password=", buf_slice(&whole), out);
    else
        buf_append_slice(out, buf_slice(&whole));
}

/* Whether a word of this setting is an address or a host name. is_first: of its line. */
static bool word_is_name(const struct setting *known, struct slice word, bool is_first)
{
    static const enum setting_id lists[] = {SETTING_POSTMASTER,        SETTING_JOURNAL_TO,         SETTING_JOURNAL_OF,
                                            SETTING_QUEUE_SRS,         SETTING_LOGINS_DOMAIN,      SETTING_CERTIFICATES,
                                            SETTING_MTA_STS,           SETTING_CLIENTS_SERVER,     SETTING_ALERT_TO,
                                            SETTING_IMAP_INBOX_PREFIX, SETTING_CERTIFICATES_SHARED};
    if (idn_is_ascii(word) || word.n >= ADDRESS_TEXT_MAX || slice_find(word, '=') < word.n)
        return false;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        if (known == &settings[lists[i]])
            return true;
    return is_first && word.p[0] != '#' && known->check == queue_check && known->multiline;
}

void setting_respell(struct store_view *v, const struct setting *known, struct slice value, struct buf *out)
{
    char text[ADDRESS_TEXT_MAX];
    for (bool is_first = true; value.n > 0;) {
        const size_t n = route_text_span(value, " \t\n;");
        struct slice word = slice_first(value, n);
        buf_append_slice(out, word_is_name(known, word, is_first) ? slice_str(address_to_store(v, word, text)) : word);
        buf_append_slice(out, slice_first(slice_from(value, n), 1));
        is_first = (is_first && n == 0) || (n < value.n && strchr("\n;", value.p[n]));
        value = slice_from(value, n + 1);
    }
}

bool setting_same(struct replication *r, const struct setting *known, struct slice kept, struct slice value)
{
    AUTO_SECRET a = {}, b = {};
    if (known->check == srs_check && slice_eq(srs_setting_word(kept), slice_trim(value)))
        return true; /* the domain alone: the secret stays */
    if (slice_eq(kept, value) || !has_secrets(known))
        return slice_eq(kept, value);
    const char *key = setting_has_secret_urls(known->name) ? "" : "password=";
    return secret_open_words(r, known->name, key, kept, &a) == 0 &&
           secret_open_words(r, known->name, key, value, &b) == 0 && slice_eq(buf_slice(&a), buf_slice(&b));
}

/* ---- commands ---- */

/* Shows the commands that do what the first given line asked for. */
static void old_sources_refuse(struct admin_call *c)
{
    const json_t *words = json_object_get(c->request.args, "entries");
    const char *first = words ? json_string_value(json_array_get(words, 0)) : admin_arg_string(&c->request, "value");
    const char *second = json_string_value(json_array_get(words, 1));
    char sender[200] = "SENDER", address[50] = "ADDRESS", line[300];
    (void)snprintf(line, sizeof line, "%s %s", first ? first : "", second ? second : "");
    (void)sscanf(line, " %199[!-~] %49[0-9a-fA-F.:]", sender, address);
    admin_fail(c, ERR_NOTFOUND, "see: mailctl pool list --help",
               "pools have replaced " OLD_SOURCES_SETTING ". Run: mailctl settings add queue.pools %s pool=NAME "
               "node=NODE, and then: mailctl pool assign %s NAME",
               address, sender + (sender[0] == '@'));
}

const struct setting *setting_named(struct admin_call *c)
{
    const struct setting *known = setting_find(arg(c, "name"));
    if (strcmp(arg(c, "name"), OLD_SOURCES_SETTING) == 0)
        old_sources_refuse(c);
    else if (!known)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl settings list; per-node options such as limits.* are in maild.conf",
                   "no such setting: %s", arg(c, "name"));
    return known;
}

static json_t *setting_json(struct store_view *v, const struct setting *known)
{
    struct slice value = setting_stored(v, known);
    json_t *row =
        json_pack("{s:s, s:o, s:s}", "name", known->name, "value",
                  json_stringn_nocheck(value.n ? (const char *)value.p : "", value.n), "default", known->otherwise);
    setting_entries_show(v, known, row);
    return row;
}

#define SECTION(section, title, introduction) static const char section##_title[] = title;
#define SETTING(id, name, otherwise, section, move, validator, help)
#include "protocol/admin/settings.def"
#undef SETTING

/* In the order of `settings`. */
static const struct {
    const char *section, *help;
} descriptions[] = {
#define SETTING(id, name, otherwise, section, move, validator, help) {section##_title, help},
#include "protocol/admin/settings.def"
#undef SETTING
};

static const struct {
    const char *label, *unit;
} labels[SETTING_COUNT] = {
#define LABEL(id, ...) [SETTING_##id] = {.label = __VA_ARGS__},
#include "protocol/admin/settings_labels.def"
#undef LABEL
};

/* Without a label of its own, "quota.helpdesk_max" is "Quota helpdesk max". */
static json_t *label_json(size_t i)
{
    if (labels[i].label)
        return json_string(labels[i].label);
    AUTO_FREE char *text = mem_strdup(settings[i].name);
    for (char *c = text; (c = strpbrk(c, "._")) != NULL;)
        *c = ' ';
    text[0] = (char)toupper((unsigned char)text[0]);
    return json_string(text);
}

/* The hint of a number begins with its unit. */
static json_t *unit_json(size_t i)
{
    const char *hint = settings[i].hint ? settings[i].hint : "";
    return labels[i].unit ? json_string(labels[i].unit) : json_stringn(hint, strcspn(hint, ",;"));
}

/* With what the admin console needs to offer the setting. */
static json_t *described_json(struct store_view *v, size_t i)
{
    json_t *row = setting_json(v, &settings[i]), *choices = json_array();
    for (const char *const *word = settings[i].words; *word; word++)
        json_array_append_new(choices, json_string(*word));
    json_object_update_new(row,
                           json_pack("{s:s, s:s, s:o, s:b}", "section", descriptions[i].section, "help",
                                     descriptions[i].help, "choices", choices, "multiline", settings[i].multiline));
    json_object_update_new(row, json_pack("{s:o, s:o}", "label", label_json(i), "unit", unit_json(i)));
    if (settings[i].check == number_check)
        json_object_update_new(
            row, json_pack("{s:I, s:I}", "min", (json_int_t)settings[i].min, "max", (json_int_t)settings[i].max));
    return row;
}

static void settings_list(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_t *rows = json_array();
    for (size_t i = 0; i < setting_n; i++)
        json_array_append_new(rows, described_json(v, i));
    admin_ok(c, json_pack("{s:o}", "settings", rows));
}

static void settings_get_now(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (v)
        admin_ok(c, setting_json(v, setting_find(arg(c, "name"))));
}

static void settings_get(struct admin_call *c)
{
    if (setting_named(c))
        admin_synced(c, settings_get_now);
}

static void backup_schedule_warn(struct admin_call *c)
{
    const char *obstacle = backup_schedule_obstacle(c->host->services);
    if (obstacle)
        json_object_set_new(c->answer, "notes", json_pack("[s+]", "Warning: ", obstacle));
    admin_ok(c, c->answer);
}

/* Somebody else has changed the setting first. The next attempt needs an audit record of its own, for the previous value. */
static void setting_change_again(struct admin_call *c)
{
    c->audit.more_follows = false;
    setting_change(c);
}

static void setting_propose(struct admin_call *c, const struct setting *known, struct slice previous)
{
    AUTO_SECRET kept = {};
    setting_keep(c->host->services->replication, known, slice_str(arg(c, "value")), &kept);
    struct setting_command set;
    setting_command(&set, known->name, buf_slice(&kept));
    /* A conditional write alone counts as an edit, which would keep the setting's dormant references (store/dormant.h). */
    Merlion__Setting condition = set.one;
    Merlion__Setting *both[] = {&condition, &set.one};
    condition.has_expected = true;
    condition.expected = (ProtobufCBinaryData){previous.n, (uint8_t *)(uintptr_t)previous.p};
    set.op.set = both;
    set.op.n_set = 2;
    if (known == &settings[SETTING_MTA_STS])
        c->finish = setting_sts_warn;
    if (known == &settings[SETTING_LEADER_PREFER])
        c->finish = admin_preferred_leaders_check;
    if (known == &settings[SETTING_BACKUP_EVERY_MINUTES] || known == &settings[SETTING_BACKUP_EVERY_HOURS] ||
        known == &settings[SETTING_BACKUP_DRILL_DAYS])
        c->finish = backup_schedule_warn;
    admin_propose_or_retry(c, &set.command, "name", setting_change_again);
}

void setting_change(struct admin_call *c)
{
    const struct setting *known = setting_find(arg(c, "name"));
    struct err_detail why = {{0}};
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    struct buf value = {0};
    setting_respell(v, known, slice_str(arg(c, "value")), &value);
    if (buf_len(&value) > 0)
        json_object_set_new(c->request.args, "value", admin_text(buf_slice(&value)));
    buf_wipe(&value);
    struct slice given = slice_str(arg(c, "value")); /* empty: removed */
    int r = given.n ? setting_check(c->host->services->replication, v, known, given, &why) : 0;
    bool stays =
        known->check == srs_check && srs_setting_stays(c->host->services->replication, v, slice_str(arg(c, "value")));
    const struct slice previous = arena_copy(admin_arena(c), setting_get(v, known->name));
    json_object_update_new(admin_result(c), json_pack("{s:s, s:o}", "name", known->name, "previous",
                                                      admin_text(setting_stored(v, known))));
    if (r)
        admin_fail(c, ERR_INVALID, "see: mailctl settings list --help", "%s", why.text);
    else if (stays)
        admin_done(c);
    else
        setting_propose(c, known, previous);
}

/* False: the call has failed. */
static bool value_clean(struct admin_call *c, const struct setting *known)
{
    struct err_detail why = {{0}};
    AUTO_FREE char *value = mem_strdup(arg(c, "value"));
    int r = text_check_setting(known->name, value, &why);
    if (r == 0)
        json_object_set_new(c->request.args, "value", json_string(value));
    mem_wipe(value, strlen(value));
    if (r)
        admin_fail(c, r, NULL, "%s", why.text);
    return r == 0;
}

static void settings_set(struct admin_call *c)
{
    const struct setting *known = setting_named(c);
    if (!known || !value_clean(c, known))
        return;
    admin_synced(c, setting_change);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define SETTING_RESULT "{name, value, default, entries?:[string]}"

/* `value` is "" where the setting is not set. */
ADMIN_OPERATION(settings_list, 1120, settings_list,
    .name = "settings list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the cluster settings with their values and defaults",
    .about = settings_help,
    .manual = "reference/settings.md",
    .examples = "mailctl settings list\n",
    .rows = "settings",
    .columns = {{"name", "NAME", ADMIN_TEXT}, {"value", "VALUE", ADMIN_TEXT}, {"default", "DEFAULT", ADMIN_TEXT}},
    .route = {"GET", "/settings",
              "{settings:[{name, value, default, entries?:[string], section, help, choices:[string], multiline:bool, label, unit, min?:int, max?:int}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(settings_get, 1130, settings_get,
    .name = "settings get",
    .looks = true,
    .summary = "Show one setting",
    .about = "",
    .manual = "reference/settings.md",
    .examples = "mailctl settings get postmaster\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the setting's name"}},
    .columns = {{"name", "NAME", ADMIN_TEXT}, {"value", "VALUE", ADMIN_TEXT}, {"default", "DEFAULT", ADMIN_TEXT}},
    .route = {"GET", "/settings/{name}", SETTING_RESULT},
    .access = {.roles = AUDITOR, .free = "name"})

ADMIN_OPERATION(settings_set, 1140, settings_set,
    .name = "settings set",
    .destroys = "older mail or records if the setting is a retention period and gets shorter",
    .preview = PREVIEW(setting),
    .summary = "Change a setting on all nodes",
    .about = "Several words are joined with spaces. An empty value restores the default. The value `-` is read from standard input, which keeps passwords "
             "off the command line. `mailctl settings list --help` describes all settings.\n\n"
             "`NAME=VALUE NAME=VALUE...` changes several settings, and none if one of the values is invalid. Quote a value that has spaces.\n\n"
             "The previous value is shown, with its secrets encrypted. `mailctl settings revert` restores it.",
    .manual = "reference/settings.md",
    .examples = "mailctl settings set postmaster ann@example.org\n"
                "mailctl settings set relay.networks 192.168.5.0/24 192.168.6.20\n"
                "mailctl settings set queue.routes - <routes\n"
                "mailctl settings set postmaster=ann@example.org clients.server=mail.example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the setting's name"},
             {"value", ADMIN_STRING, REQUIRED, .empty_ok = true, .help = "the new value"}},
    .done = "Set %s.\n",
    .route = {"PUT", "/settings/{name}", "{name, value?, previous}"},
    .access = {.flags = RULE_SENSITIVE})
