/* mailctl token. Main loop. */
#include "node/identity/access/credentials.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/roles/roles.h"
#include "node/identity/auth/app_password.h"
#include "protocol/mime/keys.h"
#include "store/domains.h"
#include "store/ownership.h"

#define LIST_HINT "see: mailctl token list"

static const int64_t DEFAULT_LIFETIME_MS = 90LL * 24 * 3600 * 1000;

static json_t *row_make(struct store_view *v, struct slice name, const struct token_record *t, const struct grant *g,
                        int64_t now)
{
    static const char *const states[] = {[TOKEN_ACTIVE] = "active", [TOKEN_PAUSED] = "paused", [TOKEN_ENDED] = "ended"};
    struct store_account owner;
    bool has_owner = token_is_personal(t) && store_account_get(v, token_maker(v, t), &owner) == 0;
    struct slice by = slice_from(t->created_by, token_has_program_mark(t) ? strlen(TOKEN_PROGRAM_MARK) : 0);
    return json_pack(
        "{s:o, s:s, s:o?, s:s, s:o, s:s, s:I, s:o, s:o}", "name", admin_text(name), "kind",
        token_is_personal(t) ? "personal" : "program", "owner", has_owner ? admin_text(owner.address) : NULL, "role",
        admin_role_name(g->role), "domains", grant_domains_json(g), "state",
        token_record_expired(t, now) ? "expired" : states[token_standing(v, t)], "created_ms",
        (json_int_t)t->created_ms, "created_by", admin_text(by), "expires_ms", admin_time_or_null(t->expires_ms));
}

/* The token keeps its maker, who has seen the secret: `user secure` still revokes it. created_by then points into text_r. */
static void program_mark(struct token_record *t, char text_r[TOKEN_ACTOR_MAX])
{
    if (!token_is_personal(t))
        return;
    snprintf(text_r, TOKEN_ACTOR_MAX, TOKEN_PROGRAM_MARK "%.*s", (int)t->created_by.n, (const char *)t->created_by.p);
    t->created_by = slice_str(text_r);
}

static void change_propose(struct admin_call *c, struct slice key, struct slice before, struct slice after)
{
    const struct admin_attribute_replacement r = {
        .owner = owner_cluster(),
        .name = key,
        .before = before,
        .after = after,
        .hint = "another command changed this token at the same time; " LIST_HINT};
    admin_attribute_replace(c, &r, "name");
}

/* ---- add ---- */

struct census {
    struct buf wanted, folded; /* keys, as text_fold makes them */
    unsigned n;
    char taken[TOKEN_NAME_MAX + 1]; /* the name of a token that has the wanted key, or "" */
};

static bool token_count(void *arg, struct slice key, struct slice)
{
    struct census *s = arg;
    struct slice name = slice_from(key, strlen(TOKEN_PREFIX));
    s->n++;
    buf_clear(&s->folded);
    text_fold(key, &s->folded);
    if (slice_eq(buf_slice(&s->folded), buf_slice(&s->wanted)))
        snprintf(s->taken, sizeof s->taken, "%.*s", (int)name.n, (const char *)name.p);
    return !s->taken[0];
}

/* Also finds token_record.maker. False: the call has failed. */
static bool slot_check(struct admin_call *c, struct slice key, uint64_t *maker_r)
{
    struct census s = {0};
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    struct slice caller = principal_token(&c->principal);
    if (caller.n && !token_get(v, caller, &(struct token_record){})) /* the new token would have no owner */
        return admin_refuse(c, ERR_DENIED, NULL, "your token has been revoked");
    *maker_r = principal_maker(v, &c->principal);
    text_fold(key, &s.wanted);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_count, &s);
    buf_close(&s.wanted);
    buf_close(&s.folded);
    if (s.taken[0])
        admin_fail(c, ERR_EXISTS, "choose another name, or first run: mailctl token remove NAME",
                   "there is already a token named \"%s\"", s.taken);
    else if (s.n >= TOKENS_MAX)
        admin_fail(c, ERR_QUOTA, "remove tokens that have expired or are unused; " LIST_HINT,
                   "there are already %d tokens, which is the limit", TOKENS_MAX);
    return !s.taken[0] && s.n < TOKENS_MAX;
}

static bool caller_is_program(struct store_view *v, const struct principal *p)
{
    struct token_record t;
    return p->local || (token_get(v, principal_token(p), &t) && !token_is_personal(&t));
}

static void token_add(struct admin_call *c)
{
    char by[TOKEN_ACTOR_MAX];
    char key[TOKEN_KEY_SIZE];
    char text[TOKEN_TEXT_SIZE];
    struct grant g;
    struct slice name = slice_str(arg(c, "name"));
    struct token_record t = {.created_ms = admin_now_ms(c), .created_by = slice_str(c->principal.name)};
    t.expires_ms = t.created_ms + DEFAULT_LIFETIME_MS;
    if (name.n > TOKEN_NAME_MAX || !app_password_name_valid(name)) {
        admin_fail(c, ERR_INVALID, "see: mailctl token add --help",
                   "the name must be one line of up to %d bytes, without spaces at the ends", TOKEN_NAME_MAX);
        return;
    }
    if (!admin_expires_from_call(c, t.created_ms, &t.expires_ms) || !admin_grant_from_call(c, &g, token_add) ||
        !slot_check(c, token_key(name, key), &t.maker))
        return;
    struct store_view *v = admin_view(c);
    AUTO_BUF grant = {};
    AUTO_BUF record = {};
    if (admin_arg_bool(&c->request, "program") || caller_is_program(v, &c->principal))
        program_mark(&t, by);
    token_generate(name, text);
    grant_encode(&g, &grant);
    t.hash = body_hash_of(slice_str(text));
    t.grant = buf_slice(&grant);
    token_record_encode(&t, &record);
    json_t *row = row_make(v, name, &t, &g, t.created_ms);
    json_object_set_new(row, "token", json_string(text));
    mem_wipe(text, sizeof text);
    json_object_update_new(admin_result(c), row);
    change_propose(c, slice_str(key), SLICE_LITERAL(""), buf_slice(&record));
}

/* ---- set ---- */

static void token_set(struct admin_call *c)
{
    char text[TOKEN_KEY_SIZE];
    char by[TOKEN_ACTOR_MAX];
    struct slice stored;
    struct token_record t;
    AUTO_BUF record = {};
    struct slice key = token_key(slice_str(arg(c, "name")), text);
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    if (!admin_arg_bool(&c->request, "program")) {
        admin_fail(c, ERR_INVALID, "see: mailctl token set --help", "specify --program");
    } else if (!key.n || store_attribute_get(v, owner_cluster(), key, &stored) || !token_record_decode(stored, &t)) {
        admin_fail(c, ERR_NOTFOUND, LIST_HINT, "no such token: %s", arg(c, "name"));
    } else if (token_standing(v, &t) == TOKEN_ENDED) {
        admin_fail(c, ERR_CONFLICT, "remove it, and make a new one with: mailctl token add NAME --program",
                   "the token has ended with its owner's role or account");
    } else {
        t.maker = token_maker(v, &t);
        program_mark(&t, by);
        token_record_encode(&t, &record);
        change_propose(c, key, stored, buf_slice(&record));
    }
}

/* ---- list and remove ---- */

struct listing {
    struct admin_call *call;
    struct store_view *v;
    json_t *rows;
};

static bool token_list(void *arg, struct slice key, struct slice stored)
{
    struct listing *l = arg;
    struct token_record t;
    struct grant g;
    if (token_record_decode(stored, &t) && grant_decode(l->v, t.grant, &g) && grant_is_within(&g, &l->call->principal))
        json_array_append_new(l->rows,
                              row_make(l->v, slice_from(key, strlen(TOKEN_PREFIX)), &t, &g, admin_now_ms(l->call)));
    return true;
}

static void list_begin(struct admin_call *c)
{
    struct listing l = {.call = c, .v = admin_view(c)};
    if (!l.v)
        return;
    l.rows = json_array();
    store_attribute_each(l.v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_list, &l);
    admin_ok(c, json_pack("{s:o}", "tokens", l.rows));
}

static bool may_remove(struct store_view *v, const struct principal *p, struct slice stored)
{
    struct token_record t;
    struct grant g;
    return p->role == ROLE_ADMINISTRATOR ||
           (token_record_decode(stored, &t) && grant_decode(v, t.grant, &g) && grant_is_managed_by(&g, p));
}

struct copy_search {
    struct store_view *view;
    struct slice token;
    char domain[ADMIN_ADDRESS_MAX]; /* result: the domain of another cluster that the token belongs to, or "" */
};

static bool copy_visit(void *arg, struct slice domain, const struct ownership *o)
{
    struct copy_search *s = arg;
    struct slice id;
    if (ownership_is_elsewhere(o) &&
        store_attribute_get(s->view, owner_domain(domain), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), &id) == 0 &&
        token_is_only_for(s->token, id))
        snprintf(s->domain, sizeof s->domain, "%.*s", (int)domain.n, (const char *)domain.p);
    return !s->domain[0];
}

static void token_remove(struct admin_call *c)
{
    char text[TOKEN_KEY_SIZE];
    struct slice stored;
    AUTO_BUF before = {};
    struct slice key = token_key(slice_str(arg(c, "name")), text);
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    if (key.n && store_attribute_get(v, owner_cluster(), key, &stored) == 0 && may_remove(v, &c->principal, stored))
        buf_append_slice(&before, stored);
    struct copy_search copy = {.view = v, .token = buf_slice(&before)};
    store_view_show_copies(v);
    if (copy.token.n > 0)
        store_ownership_each(v, SLICE_LITERAL(""), copy_visit, &copy);
    if (copy.domain[0]) /* removing the copy would leave the token valid */
        admin_fail(c, ERR_CONFLICT, "see: mailctl domain owner DOMAIN; mailctl domain purge deletes the copy here",
                   "the token belongs to %s, which another cluster has: revoke it there", copy.domain);
    else if (buf_len(&before))
        change_propose(c, key, buf_slice(&before), SLICE_LITERAL(""));
    else
        admin_fail(c, ERR_NOTFOUND, LIST_HINT, "no such token: %s", arg(c, "name"));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define TOKEN_FIELDS "name, kind, owner:string|null, " GRANT_FIELDS ", state, created_ms:int, created_by, expires_ms:int|null"

ADMIN_OPERATION(token_add, 1020, token_add,
    .name = "token add",
    .barrier = BARRIER_REQUIRED,
    .summary = "Create a token for the HTTP API and mailctl --server",
    .about = "The token is shown once (JSON: `token`); only its hash is stored. It works on every node. A cluster can "
             "have 1000 tokens.\n\n"
             "A token that a user makes, in the console or with a personal token, is personal. It is paused while the "
             "user is locked, works only from the user's networks, and ends with the user's role or account. A token "
             "is a program's, and independent of any user, if it is made with --program, on a node, or with another "
             "program's token.",
    .manual = "guide/http-api.md",
    .examples = "mailctl token add laptop\n"
                "mailctl token add billing --program --domain example.org --expires 365d\n"
                "mailctl token add dashboard --role auditor --expires never\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "what the token is for; the audit log shows it as token:NAME"},
             {"role", ADMIN_STRING, ROLE_CHOICES,
              .help = "what the token may do (default: administrator; with --domain, domain-administrator)"},
             ROLE_DOMAINS_ARG,
             {"program", ADMIN_BOOL, .help = "the token is for a program, and outlives its maker (default on a node)"},
             {"expires", ADMIN_STRING, .time = true,
              .help = "a duration (12h, 365d), a time such as \"2030-06-30 18:00\", or `never` (default: 90d)"}},
    .columns = {{"name", "NAME", ADMIN_TEXT}, ROLE_COLUMNS, {"expires_ms", "EXPIRES", ADMIN_TIME},
                {"token", "TOKEN", ADMIN_TEXT}},
    .destroys = NOTHING,
    .done = "Copy the token now: it cannot be shown again.\n",
    .route = {"POST", "/tokens", "{" TOKEN_FIELDS ", token}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(token_set, 1025, token_set,
    .name = "token set",
    .barrier = BARRIER_REQUIRED,
    .summary = "Make a personal API token a program's, without a new secret",
    .about = "The token then outlives a lock, the role and the account of the user who made it, and works from any "
             "network. A paused token works again; one that has ended cannot be changed. Tokens that were made with it "
             "stay personal.\n\n"
             "The user has seen the secret, so `mailctl user secure` and `mailctl user credentials revoke` still revoke "
             "the token.",
    .manual = "guide/http-api.md",
    .examples = "mailctl token set billing --program\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the token's name"},
             {"program", ADMIN_BOOL, .help = "the token is for a program"}},
    .columns = {{"name", "NAME", ADMIN_TEXT}},
    .destroys = NOTHING,
    .done = "The token %s is now a program's.\n",
    .route = {"PATCH", "/tokens/{name}", "{name}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(token_list, 1030, list_begin,
    .name = "token list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the API tokens",
    .about = "A token that has expired or ended is listed until it is removed. In JSON, `domains` is null for a token "
             "that is not confined.\n\n"
             "  KIND   `program`, or `personal`: the token follows the account of its OWNER\n"
             "  STATE  `active`, `expired`, `paused` (the owner is locked, or in a suspended domain), or `ended` (the "
             "owner has been removed, or is no longer an administrator)",
    .manual = "guide/http-api.md",
    .examples = "mailctl token list\n",
    .rows = "tokens",
    .columns = {{"name", "NAME", ADMIN_TEXT}, ROLE_COLUMNS, {"state", "STATE", ADMIN_TEXT},
                {"created_ms", "CREATED", ADMIN_TIME}, {"created_by", "BY", ADMIN_TEXT},
                {"expires_ms", "EXPIRES", ADMIN_TIME}, {"kind", "KIND", ADMIN_TEXT}, {"owner", "OWNER", ADMIN_TEXT}},
    .route = {"GET", "/tokens", "{tokens:[{" TOKEN_FIELDS "}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(token_remove, 1040, token_remove,
    .name = "token remove",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = "the token",
    .preview = PREVIEW(token_removal),
    .summary = "Revoke an API token",
    .about = "Every node refuses the token from then on.",
    .manual = "guide/http-api.md",
    .examples = "mailctl token remove laptop\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the token's name"}},
    .columns = {{"name", "NAME", ADMIN_TEXT}},
    .done = "Revoked the token %s.\n",
    .route = {"DELETE", "/tokens/{name}", "{name}"},
    .access = {.flags = RULE_SENSITIVE})
