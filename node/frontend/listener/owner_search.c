#include "node/frontend/listener/owner_search.h"

#include "base/domain_part.h"
#include "node/identity/directory/credential.h"
#include "node/identity/directory/directory.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/jwt/jwt.h"
#include "store/attributes.h"
#include "store/domains.h"

#include <stdio.h>

enum { RETRIES_MAX = 4, PAUSE_STEP_MS = 300, CLAIMS_MAX = 8 };

static struct services *services_of(const struct owner_search *o)
{
    return worker_of(o->session->backend)->services;
}

void owner_search_name(struct owner_search *o, struct slice name)
{
    char ascii[ADDRESS_TEXT_MAX];
    AUTO_ARENA arena = {};
    struct slice domain;
    o->domain[0] = 0;
    if (name.n && store_domain_form(&arena, slice_str(address_ascii(domain_part_or_all(name), ascii)), &domain))
        snprintf(o->domain, sizeof o->domain, "%.*s", (int)domain.n, (const char *)domain.p);
}

void owner_search_login(struct owner_search *o, struct slice user, char name_r[ADDRESS_TEXT_MAX])
{
    struct store_view *v;
    struct store_account account;
    char completed[ADDRESS_TEXT_MAX];
    user = slice_first(user, ADDRESS_TEXT_MAX - 1);
    snprintf(name_r, ADDRESS_TEXT_MAX, "%.*s", (int)user.n, user.n ? (const char *)user.p : "");
    memcpy(completed, name_r, user.n + 1);
    if (store_view_open(services_of(o)->store, &v) == 0) {
        (void)directory_login_find(v, completed, sizeof completed, o->session->host->now_ms(o->session->host),
                                   &account);
        store_view_close(&v);
    }
    if (!strchr(name_r, '@')) /* other spellings are for the owner to resolve */
        memcpy(name_r, completed, strlen(completed) + 1);
    owner_search_name(o, domain_part(slice_str(completed)));
}

/* A token that a local domain might accept must not be shown to another cluster. */
static struct slice claimed_domain(struct owner_search *o, struct store_view *v, json_t *claims)
{
    struct slice remote = {0};
    struct slice config;
    unsigned tried = 0;
    for (void *at = json_object_iter(claims); at && tried < CLAIMS_MAX; at = json_object_iter_next(claims, at)) {
        struct slice name = domain_part(slice_str(json_string_value(json_object_iter_value(at))));
        owner_search_name(o, name);
        tried += name.n > 0;
        struct slice domain = slice_str(o->domain);
        enum pair_place place = domain.n ? pair_route_find(v, domain).place : PAIR_UNKNOWN;
        if (place == PAIR_HERE && store_attribute_get(v, owner_domain(store_domain_primary(v, domain)),
                                                      SLICE_LITERAL(ATTRIBUTE_OIDC), &config) == 0)
            return name;
        if (place == PAIR_REMOTE && remote.n == 0)
            remote = name;
    }
    return remote;
}

void owner_search_token(struct owner_search *o, struct slice token)
{
    struct jwt jwt = {0};
    AUTO_VIEW v = nullptr;
    if (jwt_parse(token, &jwt) == 0 && store_view_open(services_of(o)->store, &v) == 0)
        owner_search_name(o, claimed_domain(o, v, jwt.claims));
    jwt_close(&jwt);
}

void owner_search_host(struct owner_search *o, struct slice host)
{
    host = slice_first(host, ADDRESS_TEXT_MAX);
    do {
        owner_search_name(o, host);
        host = slice_from(host, slice_find(host, '.') + 1);
    } while (owner_search_route(o).place == PAIR_UNKNOWN);
}

struct pair_route owner_search_route(const struct owner_search *o)
{
    struct pair_route route = {.place = o->domain[0] ? PAIR_UNKNOWN : PAIR_HERE};
    AUTO_VIEW v = nullptr;
    if (o->domain[0] && store_view_open(services_of(o)->store, &v) == 0)
        route = pair_route_find(v, slice_str(o->domain));
    return route;
}

static void report(struct owner_search *o, struct pair_route route)
{
    o->found(o, route.place == PAIR_REMOTE ? route.cluster : 0);
}

static void queried(struct task *t)
{
    struct owner_search *o = container_of(t, struct owner_search, query.task);
    struct session *s = o->session;
    report(o, o->query.route);
    if (session_op_end(s))
        s->host->wake(s->host);
}

static void query(struct owner_search *o)
{
    o->query = (struct pair_route_query){
        .task.run = queried, .home = home_of(worker_of(o->session->backend)), .domain = slice_str(o->domain)};
    if (o->session->closed)
        queried(&o->query.task);
    else
        pair_route_query_start(services_of(o), &o->query);
}

void owner_search_start(struct owner_search *o)
{
    struct pair_route route = owner_search_route(o);
    if (route.place != PAIR_UNKNOWN) {
        report(o, route);
        return;
    }
    o->session->pending++;
    query(o);
}

static void pause_closed(uv_handle_t *h)
{
    query(container_of((uv_timer_t *)h, struct owner_search, pause));
}

static void pause_ended(uv_timer_t *t)
{
    uv_close((uv_handle_t *)t, pause_closed);
}

/* The pauses bridge the moment of a switch in which neither cluster has the domain. */
bool owner_search_retry(struct owner_search *o)
{
    if (o->retries == RETRIES_MAX || o->session->closed || !o->domain[0])
        return false;
    pair_routes_refresh(services_of(o));
    o->session->pending++;
    uv_timer_init(&worker_of(o->session->backend)->loop->uv, &o->pause);
    uv_timer_start(&o->pause, pause_ended, (uint64_t)o->retries++ * PAUSE_STEP_MS, 0);
    return true;
}
