/* Compares the settings of two clusters, as the column `move` of settings.def declares (defaults.h). */
#include "node/pairing/move/defaults.h"

#include "base/json.h"
#include "base/utf8.h"
#include "node/core/cluster/srs_setting.h"
#include "node/pairing/move/finding.h"
#include "node/core/settings/pools.h"
#include "store/attributes.h"
#include "store/domains.h"

#define NONE SLICE_LITERAL("")

/* ---- the part of a value that concerns a domain ---- */

static void inbox_prefix_part(struct store_view *v, struct slice domain, struct slice value, struct buf *out)
{
    bool applies = false;
    for (struct slice word; (word = slice_word(&value)).n > 0;)
        applies |= slice_ieq(word, SLICE_LITERAL("yes")) || slice_ieq(store_domain_primary(v, word), domain);
    buf_append_str(out, applies ? "yes" : "no");
}

static void srs_part(struct store_view *, struct slice, struct slice value, struct buf *out)
{
    buf_append_slice(out, srs_setting_word(value));
}

/* Of a table of route.h. */
static struct slice line_take(struct slice *text)
{
    size_t n = 0;
    while (n < text->n && !strchr("\r\n;", text->p[n]))
        n++;
    const struct slice line = slice_first(*text, n);
    *text = slice_from(*text, n + 1);
    return line;
}

/* Leaves out comments, passwords and the senders of other domains. The result is still a valid table. */
static void lines_part(struct store_view *v, struct slice domain, struct slice value, struct buf *out)
{
    while (value.n > 0) {
        struct slice line = line_take(&value);
        struct slice word = slice_word(&line);
        const struct slice sender = slice_from(word, slice_find(word, '@') + 1);
        if (word.n == 0 || word.p[0] == '#' || (sender.n && !slice_ieq(store_domain_primary(v, sender), domain)))
            continue;
        buf_append_str(out, buf_len(out) ? "; " : "");
        buf_append_slice(out, word);
        while ((word = slice_word(&line)).n > 0) {
            buf_append_byte(out, ' ');
            buf_append_slice(out, slice_istarts(word, SLICE_LITERAL("password=")) ? SLICE_LITERAL("password=sealed:")
                                                                                  : word);
        }
    }
}

/* ---- the table ---- */

/* Which value on the target is a loss. Any other difference is a note. */
enum worse { NEVER, IF_LESS, IF_TIGHTER /* less, where 0 is no limit */, IF_DIFFERENT, IF_NOT_DEFAULT, IF_LESS_TLS };

/* The settings by their ids, and then prefixes of the cluster's attributes. */
static const struct cluster_default {
    const char *name;
    const char *effect; /* NULL: it is not compared */
    enum worse worse;
    void (*part)(struct store_view *v, struct slice domain, struct slice value, struct buf *out);
} defaults[] = {
#define UNRELATED .effect = NULL
#define LOSS(when, text) .effect = (text), .worse = (when)
#define NOTE(text) LOSS(NEVER, text)
#define NOTED NOTE("the target's setting applies")
#define PART(function) , .part = (function)
#define SETTING(id, text, default_value, section, move, validator, help) {.name = (text), move},
#include "protocol/admin/settings.def"
#undef SETTING
    {"expire.", LOSS(IF_TIGHTER, "mail expires by the target's rule, unless the domain or a user has one")},
    {"app-password-policy",
     LOSS(IF_DIFFERENT, "the target decides whether clients need app passwords, unless the domain does")},
    {"totp-required", LOSS(IF_DIFFERENT, "the target's requirement of a second factor replaces this cluster's")},
};
enum { DEFAULTS = sizeof defaults / sizeof *defaults };

static bool value_add(void *values, struct slice name, struct slice value)
{
    json_object_setn_new(values, (const char *)name.p, name.n,
                         value.n && utf8_valid(value) ? json_stringn((const char *)value.p, value.n) : json_string(""));
    return true;
}

json_t *move_defaults(struct store_view *v, struct slice domain)
{
    json_t *values = json_object();
    for (enum setting_id id = 0; id < SETTING_COUNT; id++) {
        const struct cluster_default *d = &defaults[id];
        AUTO_BUF part = {};
        if (d->part)
            d->part(v, domain, setting_value(v, id), &part);
        if (d->effect)
            value_add(values, slice_str(d->name), d->part ? buf_slice(&part) : setting_value(v, id));
    }
    for (size_t i = SETTING_COUNT; i < DEFAULTS; i++)
        store_attribute_each(v, owner_cluster(), slice_str(defaults[i].name), NONE, value_add, values);
    AUTO_ROUTES routes = pools_load(v);
    if (routes)
        json_object_set_new(values, "pools", pools_of_domain(v, routes, domain));
    return values;
}

/* ---- the comparison ---- */

struct route_table {
    struct routes *routes;      /* NULL: it is invalid */
    const struct route *sender; /* the domain's own, or NULL */
};

/* The text has no other domain's senders. */
static struct route_table table_parse(struct slice text)
{
    struct route_table t = {0};
    (void)routes_new(text, NONE, NONE, &t.routes, NULL);
    while (t.routes && !t.sender && text.n > 0) {
        struct slice line = line_take(&text);
        const struct slice pattern = slice_word(&line);
        if (slice_istarts(pattern, SLICE_LITERAL("@")))
            t.sender = route_find(t.routes, pattern);
    }
    return t;
}

static const struct route *route_to(const struct route_table *t, struct slice destination)
{
    const struct route *route = route_find(t->routes, destination);
    return route->pattern[0] || !t->sender ? route : t->sender;
}

static unsigned tls_strength(const struct route *r)
{
    return r->tls == SMTP_TLS_MAY || r->tls == SMTP_TLS_NONE ? 0 : r->tls == SMTP_TLS_REQUIRE ? 1 : 2;
}

/* Tries the patterns of both tables, because a specific route on the target can undo a general rule of the source. The TLS that
 * a password implies protects only that password, so it does not count as a rule. */
static void tls_compare(const char *name, const struct slice texts[2], json_t *findings)
{
    static const struct finding_type weaker = {
        "default", FINDING_LOSS,
        "the target's route to this destination has a weaker tls=, so mail may leave unprotected"};
    struct route_table source = table_parse(texts[0]), target = table_parse(texts[1]);
    for (size_t side = 0; source.routes && target.routes && side < 2; side++)
        for (struct slice rest = texts[side]; rest.n > 0;) {
            struct slice line = line_take(&rest);
            struct slice pattern = slice_word(&line);
            if (slice_istarts(pattern, SLICE_LITERAL("@")))
                pattern = SLICE_LITERAL("*");
            const struct route *before = route_to(&source, pattern);
            if (before->has_tls && tls_strength(route_to(&target, pattern)) < tls_strength(before))
                finding_add(findings, weaker, slice_str(name), pattern);
        }
    routes_free(&source.routes);
    routes_free(&target.routes);
}

static bool is_loss(const struct cluster_default *d, struct slice source, struct slice target)
{
    const uint64_t theirs = slice_u64_or(target, UINT64_MAX, 0), ours = slice_u64_or(source, UINT64_MAX, 0);
    if (d->worse == IF_LESS)
        return theirs < ours;
    if (d->worse == IF_TIGHTER)
        return theirs > 0 && (ours == 0 || theirs < ours);
    if (d->worse == IF_NOT_DEFAULT)
        return !slice_eq(target, setting_default((enum setting_id)(d - defaults)));
    return d->worse == IF_DIFFERENT;
}

/* A setting that the source does not send is one that its release does not compare. An attribute is then unset. */
static const struct cluster_default *default_find(const char *name, const json_t *source)
{
    enum setting_id id;
    if (setting_lookup(slice_str(name), &id))
        return defaults[id].effect && json_object_get(source, name) ? &defaults[id] : NULL;
    for (size_t i = SETTING_COUNT; i < DEFAULTS; i++)
        if (slice_istarts(slice_str(name), slice_str(defaults[i].name)))
            return &defaults[i];
    return NULL;
}

static void default_compare(const char *name, const json_t *source, const json_t *target, json_t *findings)
{
    enum { SHOWN_MAX = 190 }; /* so that a finding has room for both values */
    const struct cluster_default *d = default_find(name, source);
    const struct slice values[] = {slice_str(json_get_text(source, name)), slice_str(json_get_text(target, name))};
    AUTO_BUF change = {};
    if (!d || slice_eq(values[0], values[1]))
        return;
    for (size_t side = 0; side < 2; side++) {
        buf_append_str(&change, side ? " -> " : "");
        buf_append_slice(&change, values[side].n ? slice_first(values[side], SHOWN_MAX) : SLICE_LITERAL("unset"));
        buf_append_str(&change, values[side].n > SHOWN_MAX ? "..." : "");
    }
    const char *severity = is_loss(d, values[0], values[1]) ? FINDING_LOSS : FINDING_NOTE;
    finding_add(findings, (struct finding_type){"default", severity, d->effect}, slice_str(name), buf_slice(&change));
    if (d->worse == IF_LESS_TLS)
        tls_compare(name, values, findings);
}

/* Assignments move with the domain, and name the target's pools from then on. */
static void pools_compare(struct store_view *v, json_t *used, json_t *findings)
{
    static const struct finding_type missing = {
        "default", FINDING_LOSS, "the target has no pool of this name, so the outbound mail of its senders will wait"};
    AUTO_ROUTES routes = pools_load(v);
    JSON_EACH_MEMBER(name, unused, used)
        if (!routes || !route_pool_exists(routes, slice_str(name)))
            finding_add(findings, missing, slice_str(setting_name(SETTING_QUEUE_POOLS)), slice_str(name));
}

void move_defaults_compare(struct store_view *v, struct slice domain, json_t *source, json_t *findings)
{
    json_auto_t *target = move_defaults(v, domain);
    JSON_EACH_MEMBER(name, value, target)
        default_compare(name, source, target, findings);
    JSON_EACH_MEMBER(name, value, source)
        if (!json_object_get(target, name))
            default_compare(name, source, target, findings);
    pools_compare(v, json_object_get(source, "pools"), findings);
}
