/* mailctl sieve forwards: the targets of forwards, and of redirect and notify in the scripts that run. Each request
 * scans one page of owners on the compute pool, one owner in each turn. */
#include "base/domain_part.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/script_owner.h"
#include "node/admin/steps.h"
#include "node/core/runtime/address.h"
#include "node/identity/access/access_walk.h"
#include "node/transport/delivery/sieve/operator.h"
#include "protocol/sieve/cache.h"
#include "store/domain_place.h"

enum {
    PAGE_OWNERS = 500,
    PAGE_BYTES = 128 << 10,
    ROW_BYTES = 120,
    OWNER_ROWS_MAX = 200, /* with PAGE_BYTES, this keeps an answer below ADMIN_LINE_MAX */
    TARGET_SHOWN_MAX = 384,
    CACHE_BYTES = 16 << 20,
};

struct scan {
    struct admin_call *call;
    struct lru cache;        /* for global scripts; the scan must not evict the scripts of deliveries */
    struct named_owner only; /* kind 0: all owners */
    bool outside_only;
    json_t *rows, *after;
    size_t owners, bytes;
};

/* One owner's scripts, in the order in which includes are found. */
struct walk {
    struct scan *scan;
    struct store_view *v;
    const struct store_sieve *own;
    struct store_sieve cluster;
    struct slice owner;
    json_t *listed; /* a set: each target is listed once */
    struct pending {
        struct store_script script;
        bool global;
    } pending[2 * STORE_SCRIPTS_MAX];
    size_t count;
};

struct row {
    const char *action, *scope;
    struct slice target;
    const struct pending *source; /* NULL: the forward */
    uint32_t line;
    bool by_user; /* sieve.redirect applies to it */
};

static const char *scope_of(const struct walk *w, struct slice address)
{
    char domain[ADDRESS_TEXT_MAX];
    bool is_local =
        store_domain_place(w->v, slice_str(address_ascii(domain_part_or_all(address), domain))) != DOMAIN_OUTSIDE;
    return is_local && access_knows(w->v, &w->scan->call->principal, address) ? "local" : "outside";
}

static json_t *source_json(const struct pending *source)
{
    if (!source)
        return json_null();
    return json_sprintf("%s%.*s", source->global ? SCRIPT_OWNER_CLUSTER_NAME "/" : "", (int)source->script.name.n,
                        (const char *)source->script.name.p);
}

static void row_add(struct walk *w, struct row r)
{
    if (w->scan->outside_only && strcmp(r.scope, "local") == 0)
        return;
    json_auto_t *target = admin_text(slice_first(r.target, TARGET_SHOWN_MAX));
    json_auto_t *key = json_sprintf("%s %s", r.action, json_string_value(target));
    bool is_new = json_object_size(w->listed) <= OWNER_ROWS_MAX && !json_object_get(w->listed, json_string_value(key));

    if (is_new && json_object_size(w->listed) == OWNER_ROWS_MAX) {
        r.scope = "unknown";
        json_string_set(target, "(further targets are not listed)");
    }
    if (is_new) {
        bool is_address = strcmp(r.scope, "local") == 0 || strcmp(r.scope, "outside") == 0;
        bool blocked = is_address && r.by_user && sieve_forward_denied(w->v, r.target);
        json_object_set_new(w->listed, json_string_value(key), json_true());
        json_array_append_new(w->scan->rows,
                              json_pack("{s:o, s:s, s:O, s:s, s:b, s:o, s:o}", "owner", admin_text(w->owner), "action",
                                        r.action, "target", target, "scope", r.scope, "blocked", blocked, "script",
                                        source_json(r.source), "line", r.line ? json_integer(r.line) : json_null()));
        w->scan->bytes +=
            w->owner.n + json_string_length(target) + (r.source ? r.source->script.name.n : 0) + ROW_BYTES;
    }
}

static void script_enqueue(struct walk *w, const struct store_script *script, bool global)
{
    for (size_t i = 0; i < w->count; i++)
        if (w->pending[i].script.version == script->version)
            return;
    if (script->version)
        w->pending[w->count++] = (struct pending){*script, global};
}

static void reference_take(struct walk *w, const struct pending *source, const struct sieve_reference *r)
{
    struct store_script included;
    if (r->kind != SIEVE_REFERENCE_INCLUDE)
        row_add(w, (struct row){r->kind == SIEVE_REFERENCE_REDIRECT ? "redirect" : "notify",
                                r->variable ? "variable" : scope_of(w, r->value), r->value, source, r->line,
                                w->own->owner.kind == SCRIPT_OWNER_ACCOUNT});
    else if ((r->global || w->own->owner.kind == SCRIPT_OWNER_ACCOUNT) &&
             store_script_find(r->global ? &w->cluster : w->own, r->value, &included) == 0)
        script_enqueue(w, &included, r->global);
}

static void script_scan(struct walk *w, const struct pending *source)
{
    struct sieve_script *script = sieve_cache_get(&w->scan->cache, source->script.version);
    struct sieve_error error;
    struct slice text;
    size_t count;

    if (!script &&
        (store_script_text(w->v, source->script.version, &text) != 0 || sieve_compile(text, &script, &error) != 0)) {
        row_add(w, (struct row){"error", "unknown", SLICE_LITERAL("(the script does not compile)"), source, 0, false});
        return;
    }
    if (source->global)
        sieve_cache_put(&w->scan->cache, source->script.version, script);
    const struct sieve_reference *references = sieve_script_references(script, &count);
    for (size_t i = 0; i < count; i++)
        reference_take(w, source, &references[i]);
    sieve_script_unref(&script);
}

static void owner_scan(struct scan *scan, struct store_view *v, const struct store_sieve *s)
{
    struct walk w = {.scan = scan, .v = v, .own = s, .owner = script_owner_name(v, &s->owner), .listed = json_object()};
    struct store_forward forward;

    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_CLUSTER}, &w.cluster);
    if (s->forward && store_forward_get(v, s->forward, &forward) == 0)
        while (forward.targets.n > 0) {
            struct slice target = slice_str(forward_target_next(&forward.targets));
            row_add(&w, (struct row){"forward", scope_of(&w, target), target, NULL, 0, forward.by_user});
        }
    script_enqueue(&w, &s->before, false);
    script_enqueue(&w, &s->active, false);
    script_enqueue(&w, &s->after, false);
    for (size_t i = 0; i < w.count; i++)
        script_scan(&w, &w.pending[i]);
    json_decref(w.listed);
}

static bool first_take(void *arg, const struct store_sieve *s)
{
    *(struct store_sieve *)arg = *s;
    return false;
}

struct next_owner {
    struct scan *scan;
    struct store_view *v;
    json_t *name;
};

static bool next_owner_scan(void *arg, struct attribute_owner owner, struct slice name)
{
    struct next_owner *next = arg;
    struct script_owner id = script_owner_of(owner);
    struct store_sieve s;
    if (store_sieve_get(next->v, &id, &s) == 0)
        owner_scan(next->scan, next->v, &s);
    next->name = admin_text(name);
    return false;
}

/* Both steps scan the next owner, and return the cursor behind it, or NULL at the end. */
static json_t *confined_step(struct scan *scan, struct store_view *v)
{
    struct next_owner next = {.scan = scan, .v = v};
    access_owner_each(v, &scan->call->principal, slice_str(json_string_value(scan->after)), next_owner_scan, &next);
    return next.name;
}

static json_t *step(struct scan *scan, struct store_view *v)
{
    struct store_sieve s = {0};
    struct script_owner after;
    if (scan->only.id.kind)
        (void)store_sieve_get(v, &scan->only.id, &s);
    else
        store_sieve_each(v, script_owner_cursor_parse(json_string_value(scan->after), &after), first_take, &s);
    if (s.owner.kind)
        owner_scan(scan, v, &s);
    return s.owner.kind && !scan->only.id.kind ? script_owner_cursor(&s.owner) : NULL;
}

static bool scan_piece(void *arg, struct store_view *v)
{
    struct scan *scan = arg;
    bool confined = !scan->only.id.kind && access_is_confined(&scan->call->principal);
    json_t *after = confined ? confined_step(scan, v) : step(scan, v);
    json_decref(scan->after);
    scan->after = after;
    return scan->after && ++scan->owners < PAGE_OWNERS && scan->bytes < PAGE_BYTES;
}

ADMIN_COROUTINE(forwards)
{
    struct scan scan = {.call = c, .outside_only = admin_arg_bool(&c->request, "outside")};

    if (!script_owner_view(c, "owner", &scan.only))
        return;
    sieve_cache_init(&scan.cache, CACHE_BYTES);
    scan.rows = admin_own(c, json_array());
    scan.after = json_copy(json_object_get(c->request.args, "after"));
    if (admin_pieces(c, c->host->services->behind, 0, scan_piece, &scan))
        admin_ok(c, json_pack("{s:O, s:O*}", "forwards", scan.rows, "after", scan.after));
    json_decref(scan.after);
    lru_close(&scan.cache);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(sieve_forwards, 780, forwards,
    .name = "sieve forwards",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List who forwards mail, and where",
    .about = "Lists the targets of `mailctl user forward`, and of `redirect` and `notify` in active, before and after "
             "scripts and the scripts that they include, in every rule that can run. SCOPE is:\n\n"
             "  local     an address in one of the cluster's domains\n"
             "  outside   an address in another domain\n"
             "  variable  computed when the script runs, so it can be any address\n"
             "  unknown   the script does not compile, or the owner has more than 200 targets\n\n"
             "BLOCKED means that the setting `sieve.redirect` forbids the target. For aliases, see `mailctl alias list`.",
    .manual = "guide/sieve.md",
    .examples = "mailctl sieve forwards --outside\nmailctl sieve forwards ann@example.org\n",
    .args = {{"owner", ADMIN_STRING, .positional = true, .idn = true, .help = "only this owner: " SIEVE_OWNER_HELP},
             {"outside", ADMIN_BOOL, .help = "leave out local targets"},
             AFTER},
    .rows = "forwards",
    .columns = {{"owner", "OWNER", ADMIN_TEXT},
                {"action", "ACTION", ADMIN_TEXT},
                {"target", "TARGET", ADMIN_TEXT},
                {"scope", "SCOPE", ADMIN_TEXT},
                {"blocked", "BLOCKED", ADMIN_TEXT},
                {"script", "SCRIPT", ADMIN_TEXT},
                {"line", "LINE", ADMIN_NUMBER}},
    .route = {"GET", "/forwards",
              "{forwards:[{owner, action, target, scope, blocked:bool, script:string|null, line:int|null}], after?}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR | USER, .flags = RULE_FILTERED, ARGS(ARG("owner", OWNER)),
               .free = "outside after"})
