/* mailctl domain show and domain usage. Main loop; the addresses are read in steps on the compute pool. */
#include "node/identity/access/access_walk.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/domains/hosted.h"
#include "node/admin/steps.h"
#include "store/domain_limits.h"
#include "store/domains.h"

#include <stdio.h>

enum {
    STEP_ADDRESSES = 2000,
    PAGE_DOMAINS = 200,
    PAGE_ADDRESSES = 100000, /* a page ends with the domain that exceeds this */
};

struct report {
    struct admin_call *call;
    bool one;      /* only the domain that was named */
    bool detailed; /* domain show */
    int64_t time_ms;
    struct store_view *view;        /* during a step */
    char domain[ADMIN_ADDRESS_MAX]; /* being read, or else the last one that was */
    bool reading;
    struct store_domain_usage usage;
    uint64_t addresses;
    bool page_full;
    json_t *rows;
};

static const char *const state_names[] = {[DOMAIN_ACTIVE] = "active",
                                          [DOMAIN_SUSPENDED_ACCEPT] = "suspended",
                                          [DOMAIN_SUSPENDED_DEFER] = "suspended-deferring"};

static void details_add(struct store_view *v, struct slice name, json_t *row)
{
    struct store_domain domain;
    (void)store_domain_find(v, name, &domain);
    json_object_set_new(row, "catch_all", admin_text(domain.catch_all));
    json_object_set_new(row, "domain_aliases", admin_words(store_domain_aliases(v, name)));
    json_object_set_new(row, "postmaster", admin_domain_postmaster(v, name));
}

static json_t *row_new(const struct report *r)
{
    const struct store_domain_usage *u = &r->usage;
    struct slice name = slice_str(r->domain);
    json_t *row =
        json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:b}", "name", admin_text(name), "state",
                  state_names[store_domain_suspension(r->view, name)], "users", number(u->users), "aliases",
                  number(u->aliases), "messages", number(u->messages), "used", number(u->bytes), "deleted_messages",
                  number(u->kept_messages), "deleted", number(u->kept_bytes), "full", store_domain_full(r->view, name));
    json_object_set_new(row, "sent",
                        store_domain_number(r->view, name, DOMAIN_RATE)
                            ? number(store_domain_sent(r->view, name, r->time_ms))
                            : json_null());
    admin_domain_limits_add(r->view, name, row);
    if (r->detailed)
        details_add(r->view, name, row);
    return row;
}

static bool domain_begin(void *arg, const struct store_domain *d)
{
    struct report *r = arg;
    if (store_domain_is_alias(r->view, d->name))
        return true;
    snprintf(r->domain, sizeof r->domain, "%.*s", (int)d->name.n, (const char *)d->name.p);
    r->usage = (struct store_domain_usage){0};
    r->reading = true;
    return false;
}

/* True: there is another step. */
static bool report_step(void *arg, struct store_view *v)
{
    struct report *r = arg;
    r->view = v;
    if (!r->reading) {
        char after[sizeof r->domain];
        memcpy(after, r->domain, sizeof after);
        access_domain_each(r->view, &r->call->principal, slice_str(after), domain_begin, r);
        if (!r->reading)
            return false;
    }
    if (store_domain_usage_step(r->view, slice_str(r->domain), &r->usage, STEP_ADDRESSES))
        return true;
    r->reading = false;
    r->addresses += r->usage.users + r->usage.aliases;
    json_array_append_new(r->rows, row_new(r));
    r->page_full = !r->one && (json_array_size(r->rows) >= PAGE_DOMAINS || r->addresses >= PAGE_ADDRESSES);
    return !r->one && !r->page_full;
}

static void report_run(struct admin_call *c, bool detailed)
{
    struct admin_scope scope;
    bool one = admin_arg_given(&c->request, "name");
    if (one && !admin_scope_find(c, "name", SCOPE_DOMAIN, &scope))
        return;
    struct store_view *v = admin_list_view(c);
    if (!v)
        return;
    struct report r = {.call = c, .one = one, .reading = one, .detailed = detailed, .rows = admin_own(c, json_array())};
    struct slice first = one ? store_domain_primary(v, scope.owner.name) : slice_str(arg(c, "after"));
    snprintf(r.domain, sizeof r.domain, "%.*s", (int)first.n, (const char *)first.p);
    r.time_ms = replication_time_ms(c->host->services->replication);
    if (!admin_pieces(c, c->host->services->compute, 0, report_step, &r))
        return;
    if (detailed)
        admin_ok(c, json_incref(json_array_get(r.rows, 0)));
    else
        admin_ok(c, json_pack("{s:O, s:s*}", "domains", r.rows, "after", r.page_full ? r.domain : NULL));
}

ADMIN_COROUTINE(domain_show)
{
    report_run(c, true);
}

ADMIN_COROUTINE(domain_usage)
{
    report_run(c, false);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define DOMAIN_USAGE_FIELDS \
    "name, state, users:int, aliases:int, messages:int, used:int, deleted_messages:int, deleted:int, " \
    "full:bool, sent:int|null, " LIMITS_FIELDS

/* Sizes are bytes, and a limit of 0 is none. `sent` is null without a rate. */
ADMIN_OPERATION(domain_show, 230, domain_show,
    .name = "domain show",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show a domain's state, usage, limits and postmaster",
    .about = "For a domain alias, it shows the primary domain.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain show example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}},
    .columns = {{"name", "DOMAIN", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"users", "USERS", ADMIN_NUMBER},
                {"max_users", "MAX USERS", ADMIN_LIMIT},
                {"aliases", "ALIASES", ADMIN_NUMBER},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"used", "USED", ADMIN_BYTES},
                {"quota", "QUOTA", ADMIN_QUOTA},
                {"full", "FULL", ADMIN_TEXT},
                {"user_quota", "DEFAULT USER QUOTA", ADMIN_QUOTA},
                {"deleted_messages", "DELETED MESSAGES", ADMIN_NUMBER},
                {"deleted", "DELETED MAIL", ADMIN_BYTES},
                {"sent", "RECIPIENTS THIS HOUR", ADMIN_NUMBER},
                {"rate", "HOURLY LIMIT", ADMIN_LIMIT},
                {"postmaster", "POSTMASTER", ADMIN_JOINED},
                {"catch_all", "CATCH-ALL", ADMIN_TEXT},
                {"domain_aliases", "DOMAIN ALIASES", ADMIN_JOINED}},
    .route = {"GET", "/domains/{name}",
              "{" DOMAIN_USAGE_FIELDS ", catch_all, domain_aliases:[string], postmaster:[string]}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, BY_NAME})

ADMIN_OPERATION(domain_usage, 240, domain_usage,
    .name = "domain usage",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Report the users and storage of each domain, against its limits",
    .about = "USED is the sum of the users' mail. DELETED is retained deleted mail, which counts in no quota. SENT is the "
             "number of remote recipients in this hour, and is counted only for domains with a sending limit (RATE).",
    .manual = "guide/domains.md",
    .examples = "mailctl domain usage\nmailctl domain usage example.org --json\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .idn = true, .help = "only this domain"}, AFTER},
    .rows = "domains",
    .columns = {{"name", "DOMAIN", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"users", "USERS", ADMIN_NUMBER},
                {"max_users", "MAX", ADMIN_LIMIT},
                {"aliases", "ALIASES", ADMIN_NUMBER},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"used", "USED", ADMIN_BYTES},
                {"quota", "QUOTA", ADMIN_QUOTA},
                {"deleted", "DELETED", ADMIN_BYTES},
                {"sent", "SENT", ADMIN_NUMBER},
                {"rate", "RATE", ADMIN_LIMIT}},
    .route = {"GET", "/domain-usage", "{domains:[{" DOMAIN_USAGE_FIELDS "}], after?}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, BY_NAME, .free = "after"})
