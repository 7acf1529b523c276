#include "node/admin/api/targets.h"

#include "node/identity/access/access.h"
#include "protocol/admin/route_args.h"

enum { ENDPOINT_BODY_MAX = 64 * 1024, PREFIX_LENGTH = sizeof API_PREFIX - 1 };

static bool matches(const char *pattern, const struct slice *path)
{
    return !path || (slice_eq(slice_first(*path, PREFIX_LENGTH), SLICE_LITERAL(API_PREFIX)) &&
                     route_path_matches(pattern, slice_from(*path, PREFIX_LENGTH)));
}

static void route_visit(const struct admin_verb *verb, void (*each)(void *arg, const struct api_target *t), void *arg)
{
    struct api_target t = {.method = verb->route.method, .path = verb->route.path, .verb = verb, .route = &verb->route};
    snprintf(t.name, sizeof t.name, "%s", verb->name);
    each(arg, &t);
    if (!t.verb->looks_without_options)
        return;
    snprintf(t.name, sizeof t.name, "%s show", verb->name);
    t.method = "GET";
    t.show_only = true;
    each(arg, &t);
}

void api_targets_each(const struct slice *path, void (*each)(void *arg, const struct api_target *t), void *arg)
{
    const struct api_endpoint *tables[] = {api_session_endpoints, api_link_endpoints,    api_bulk_endpoints,
                                           api_health_endpoints,  api_preview_endpoints, api_openapi_endpoints};
    for (int pass = 0; pass < 2; pass++) /* GET first, which is the order of an Allow header */
        for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++)
            if (v->route.method && (strcmp(v->route.method, "GET") == 0) == (pass == 0) && matches(v->route.path, path))
                route_visit(v, each, arg);
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        for (const struct api_endpoint *e = tables[i]; e->name; e++) {
            if (!matches(e->path, path))
                continue;
            struct api_target t = {.method = e->method, .path = e->path, .endpoint = e};
            snprintf(t.name, sizeof t.name, "%s", e->name);
            each(arg, &t);
        }
    }
}

static void keep_if_method(void *arg, const struct api_target *t)
{
    struct api_target *found = arg;
    if (strcmp(t->method, found->method) == 0)
        *found = *t;
}

bool api_target_find(const char *method, struct slice path, struct api_target *t_r)
{
    *t_r = (struct api_target){.method = method};
    api_targets_each(&path, keep_if_method, t_r);
    return t_r->path != NULL;
}

static bool serves_enrollment(const struct api_target *t)
{
    static const char *const names[] = {"session show", "session end", "session reauthenticate", "user totp enroll",
                                        "user totp confirm"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(t->name, names[i]) == 0)
            return true;
    return t->endpoint && t->endpoint->anonymous;
}

bool api_target_allowed(const struct api_target *t, const struct principal *p)
{
    if (p->must_enroll && !serves_enrollment(t))
        return false;
    if (t->verb)
        return access_may_run(p, t->verb);
    const struct admin_verb *needed = t->endpoint->needs ? admin_verb_find(t->endpoint->needs) : NULL;
    return !t->endpoint->needs || (needed && access_may_run(p, needed));
}

size_t api_body_max(const char *method, struct slice path)
{
    struct api_target t;
    if (!admin_method_has_body(method) || !api_target_find(method, path, &t))
        return ENDPOINT_BODY_MAX; /* enough to be told what is wrong */
    return t.verb ? ADMIN_LINE_MAX : t.endpoint->body_max ? t.endpoint->body_max : ENDPOINT_BODY_MAX;
}

struct listing {
    const struct principal *principal;
    json_t *operations;
};

static void list_if_allowed(void *arg, const struct api_target *t)
{
    const struct listing *l = arg;
    if (api_target_allowed(t, l->principal))
        json_object_set_new(l->operations, t->name,
                            json_pack("{s:s, s:s+, s:o*}", "method", t->method, "path", API_PREFIX, t->path, "preview",
                                      t->verb && t->verb->preview && !t->show_only ? json_true() : NULL));
}

json_t *api_operations_of(const struct principal *p)
{
    struct listing l = {p, json_object()};
    api_targets_each(NULL, list_if_allowed, &l);
    return l.operations;
}
