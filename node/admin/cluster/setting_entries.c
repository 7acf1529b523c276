/* mailctl settings add and remove: single entries of a setting that is a list. Main loop. */
#include "node/admin/cluster/setting_entries.h"

#include "base/json.h"
#include "node/admin/cluster/setting_change.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/text_check.h"
#include "node/admin/preview/effects.h"
#include "node/core/cluster/sealed.h"
#include "node/core/cluster/setting.h"
#include "node/core/settings/route_password.h"

enum shape {
    WORDS,
    WORDS_WITH_OPTIONS, /* a KEY=VALUE belongs to the word before it */
    LINES,              /* one for each first word */
};

static const struct list_setting {
    enum setting_id id;
    enum shape shape;
    const char *emptied; /* the value without entries; NULL: there is none, because unset admits more */
} lists[] = {
    {SETTING_CHECK_EXCEPT, WORDS, ""},      {SETTING_CHECK_LISTS, WORDS, ""},
    {SETTING_CHECK_TRUSTED, WORDS, "none"}, {SETTING_CERTIFICATES, WORDS, NULL},
    {SETTING_JOURNAL_OF, WORDS, "none"},    {SETTING_LEADER_PREFER, WORDS, ""},
    {SETTING_NETWORK_EXCEPT, WORDS, ""},    {SETTING_QUEUE_HOSTS, LINES, ""},
    {SETTING_QUEUE_ROUTES, LINES, ""},      {SETTING_QUEUE_POOLS, LINES, ""},
    {SETTING_QUEUE_WARMUP, LINES, ""},      {SETTING_RELAY_NETWORKS, WORDS_WITH_OPTIONS, ""},
    {SETTING_RELAY_SENDERS, WORDS, NULL},   {SETTING_CHECK_GATEWAYS, WORDS, ""},
    {SETTING_ABUSE_BLOCKLISTS, WORDS, ""},  {SETTING_ABUSE_REPORTERS, WORDS, "none"},
    {SETTING_CHECKLIST_SKIP, WORDS, ""},    {SETTING_FILTER_SPAM_MILTERS, WORDS, ""},
};

static const struct list_setting *list_find(const struct setting *known)
{
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        if (known == &settings[lists[i].id])
            return &lists[i];
    return NULL;
}

static void entry_append(json_t *entries, enum shape shape, struct slice text)
{
    size_t n = json_array_size(entries);
    if (shape == WORDS_WITH_OPTIONS && n > 0 && slice_find(text, '=') < text.n)
        json_array_set_new(entries, n - 1,
                           json_sprintf("%s %.*s", json_string_value(json_array_get(entries, n - 1)), (int)text.n,
                                        (const char *)text.p));
    else if (text.n > 0 && !(shape < LINES && slice_eq(text, SLICE_LITERAL("none"))))
        json_array_append_new(entries, admin_text(text));
}

static json_t *entries_split(enum shape shape, struct slice value)
{
    json_t *entries = json_array();
    while (value.n > 0) {
        const size_t n = route_text_span(value, shape >= LINES ? "\n;" : " \t\n");
        entry_append(entries, shape, slice_trim(slice_first(value, n)));
        value = slice_from(value, n + 1);
    }
    return entries;
}

void setting_entries_show(struct store_view *v, const struct setting *known, json_t *row)
{
    const struct list_setting *list = list_find(known);
    if (list)
        json_object_set_new(row, "entries", entries_split(list->shape, setting_value(v, list->id)));
}

/* ---- the commands ---- */

static bool entry_matches(struct slice entry, struct slice given)
{
    return slice_ieq(slice_word(&entry), slice_word(&given));
}

static void entries_put(json_t *entries, json_t *given)
{
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (entry_matches(json_slice_at(entries, i), slice_str(json_string_value(given)))) {
            json_array_set(entries, i, given);
            return;
        }
    json_array_append(entries, given);
}

/* False: there is no such entry. */
static bool entries_drop(json_t *entries, struct slice given)
{
    size_t before = json_array_size(entries);
    for (size_t i = before; i-- > 0;)
        if (entry_matches(json_slice_at(entries, i), given))
            json_array_remove(entries, i);
    return json_array_size(entries) < before;
}

struct edit {
    const struct setting *known;
    const struct list_setting *list;
    bool adds;
    struct buf before; /* as stored */
    struct buf after;  /* with its secrets open */
    struct err_detail why;
};

static int entries_change(struct edit *e, json_t *entries, const json_t *given)
{
    if (json_array_size(given) == 0)
        return err_set(&e->why, ERR_INVALID, "specify an entry");
    for (size_t i = 0; i < json_array_size(given); i++) {
        struct slice entry = json_slice_at(given, i);
        struct slice first = slice_first(entry, slice_find(entry, ' '));
        if (e->adds)
            entries_put(entries, json_array_get(given, i));
        else if (!entries_drop(entries, entry))
            return err_set(&e->why, ERR_NOTFOUND, "%s has no such entry: %.*s", e->known->name, (int)first.n,
                           (const char *)first.p);
        while (!e->adds && e->list->shape == LINES && entry.n > 0) /* further words may name other lines */
            entries_drop(entries, slice_word(&entry));
    }
    if (json_array_size(entries) == 0 && !e->list->emptied)
        return err_set(&e->why, ERR_INVALID, "%s needs at least one entry; setting it to \"\" restores its default",
                       e->known->name);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        if (i > 0)
            buf_append_byte(&e->after, e->list->shape >= LINES ? '\n' : ' ');
        buf_append_slice(&e->after, json_slice_at(entries, i));
    }
    if (json_array_size(entries) == 0)
        buf_append_str(&e->after, e->list->emptied);
    return 0;
}

/* The words of the argument, split as the setting's value is. */
static json_t *given_split(const struct admin_request *request, struct store_view *v, struct edit *e, int *rc_r)
{
    AUTO_SECRET joined = {};
    AUTO_SECRET respelled = {};
    JSON_EACH(word, json_object_get(request->args, "entries"))
        buf_printf(&joined, "%s ", json_string_value(word));
    AUTO_FREE char *text = mem_strndup(buf_slice(&joined));
    *rc_r = text_check_setting(e->known->name, text, &e->why);
    setting_respell(v, e->known, slice_str(text), &respelled);
    json_t *given = entries_split(e->list->shape, buf_slice(&respelled));
    mem_wipe(text, strlen(text));
    return given;
}

static int edit_make(struct admin_call *c, struct store_view *v, struct edit *e)
{
    struct slice stored;
    AUTO_SECRET open = {};
    int rc;
    if (store_setting_get(v, slice_str(e->known->name), &stored) == 0)
        buf_append_slice(&e->before, stored);
    else if (e->list->id == SETTING_JOURNAL_OF && setting_value(v, SETTING_JOURNAL_TO).n > 0)
        return err_set(&e->why, ERR_INVALID, "all mail is journaled: to narrow that, set journal.of as a whole");
    json_auto_t *given = given_split(&c->request, v, e, &rc);
    if (rc == 0 && secret_open_words(c->host->services->replication, e->known->name,
                                     "password=", setting_value(v, e->list->id), &open) != 0)
        rc = err_set(&e->why, ERR_INVALID, "cannot decrypt a password in %s: set it as a whole", e->known->name);
    json_auto_t *entries = entries_split(e->list->shape, buf_slice(&open));
    if (rc == 0)
        rc = entries_change(e, entries, given);
    if (rc == 0 && buf_len(&e->after) > 0 && e->known->check(v, e->known->name, buf_slice(&e->after), &e->why) != 0)
        rc = ERR_INVALID;
    return rc;
}

static void entries_report(struct admin_call *c, json_t *data)
{
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    setting_entries_show(v, setting_find(arg(c, "name")), data);
}

static void edit_now(struct admin_call *c);

static void edit_propose(struct admin_call *c, const struct edit *e)
{
    AUTO_SECRET kept = {};
    struct setting_command set;
    setting_keep(c->host->services->replication, e->known, buf_slice(&e->after), &kept);
    setting_swap_command(&set, e->known->name, buf_slice(&kept), buf_slice(&e->before));
    c->after = entries_report;
    admin_propose_or_retry(c, &set.command, "name", edit_now);
}

static void edit_now(struct admin_call *c)
{
    struct edit e = {.known = setting_find(arg(c, "name")), .adds = strcmp(c->request.verb->name, "settings add") == 0};
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    e.list = list_find(e.known);
    int rc = edit_make(c, v, &e);
    if (rc == 0)
        edit_propose(c, &e);
    else
        admin_fail(c, rc, "see: mailctl settings add --help", "%s", e.why.text);
    buf_close(&e.before);
    buf_wipe(&e.after);
}

static void edit_begin(struct admin_call *c)
{
    const struct setting *known = setting_named(c);
    if (known && !list_find(known))
        admin_fail(c, ERR_INVALID, "use: mailctl settings set", "%s is not a list", known->name);
    else if (known)
        admin_synced(c, edit_now);
}

/* As for `settings set` with the resulting entries. Their passwords remain encrypted. */
static void edit_count(struct preview *p)
{
    int rc;
    struct edit e = {.known = setting_find(admin_arg_string(p->request, "name")),
                     .adds = strcmp(p->request->verb->name, "settings add") == 0};
    e.list = list_find(e.known);
    if (!e.list)
        return;
    json_auto_t *given = given_split(p->request, p->view, &e, &rc);
    json_auto_t *entries = entries_split(e.list->shape, setting_value(p->view, e.list->id));
    if (rc == 0 && entries_change(&e, entries, given) == 0)
        preview_setting(p, slice_str(e.known->name), buf_slice(&e.after));
    buf_wipe(&e.after);
}
ADMIN_PREVIEW(setting_entries, edit_count)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define ENTRY_SETTING {"name", ADMIN_STRING, REQUIRED, .help = "the setting's name"}
#define ENTRY_COLUMNS {{"name", "NAME", ADMIN_TEXT}, {"entries", "ENTRIES", ADMIN_JOINED}}

ADMIN_OPERATION(settings_add, 1142, edit_begin,
    .name = "settings add",
    .preview = PREVIEW(setting_entries),
    .summary = "Add entries to a setting that is a list",
    .about = "Keeps the other entries, also those that someone else adds at the same time. An unset setting starts from "
             "its default. An entry with the same first word is replaced.\n\n"
             "In `abuse.blocklists`, `abuse.reporters`, "
             "`check.except`, `check.gateways`, `check.lists`, `check.trusted`, `certificates`, `checklist.skip`, `journal.of`, "
             "`leader.prefer`, `network.except` and `relay.senders`, an entry is a word. In `relay.networks`, it is a network with its "
             "options. In `queue.hosts`, `queue.pools`, `queue.routes` and `queue.warmup`, it is a line.",
    .manual = "reference/settings.md",
    .examples = "mailctl settings add relay.networks 192.168.6.21 senders=scanner@example.org\n"
                "mailctl settings add journal.of ann@example.org bob@example.org\n",
    .args = {ENTRY_SETTING, {"entries", ADMIN_LIST, REQUIRED, .help = "the words of one or more entries"}},
    .columns = ENTRY_COLUMNS,
    .destroys = NOTHING,
    .route = {"POST", "/settings/{name}/entries", "{name, entries:[string]}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(settings_remove, 1144, edit_begin,
    .name = "settings remove",
    .destroys = NOTHING,
    .preview = PREVIEW(setting_entries),
    .summary = "Remove entries from a setting that is a list",
    .about = "Keeps the other entries. `mailctl settings add --help` names the settings. The first word of an entry is "
             "enough.\n\n"
             "Removing the last entry never restores a default that admits more: `check.trusted` and `journal.of` "
             "become `none`, and `relay.senders` must keep one.",
    .manual = "reference/settings.md",
    .examples = "mailctl settings remove relay.networks 192.168.6.21\n",
    .args = {ENTRY_SETTING, {"entries", ADMIN_LIST, REQUIRED, .help = "the entries, or their first words"}},
    .columns = ENTRY_COLUMNS,
    .route = {"DELETE", "/settings/{name}/entries", "{name, entries:[string]}"},
    .access = {.flags = RULE_SENSITIVE})
