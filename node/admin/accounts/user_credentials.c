/* mailctl user credentials list, and what other commands say and do about these credentials. Main loop. */
#include "node/admin/accounts/user_credentials.h"

#include "base/json.h"
#include "node/identity/access/credentials.h"
#include "node/admin/common/leaver_record.h"
#include "node/admin/common/mail.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/app_password.h"

#include <inttypes.h>

enum { TOKEN_REMOVALS_MAX = ATTRIBUTE_CHANGES_MAX - 10 };

static bool manages_tokens(const struct admin_call *c)
{
    return c->principal.role == ROLE_ADMINISTRATOR;
}

/* ---- API tokens ---- */

struct token_search {
    struct store_view *v;
    uint64_t maker;
    int64_t now_ms;
    bool expired_too; /* and those that have ended; the links that an expired token made still work */
    bool unless_paused;
    json_t *names;               /* may be NULL */
    Merlion__AttributesSet *set; /* gets their removals; may be NULL */
    struct arena *arena;
    unsigned n;
};

static bool token_see(void *arg, struct slice key, struct slice stored)
{
    struct token_search *s = arg;
    struct token_record t;
    if (!token_record_decode(stored, &t) || token_maker(s->v, &t) != s->maker)
        return true;
    enum token_standing standing = token_standing(s->v, &t);
    if ((!s->expired_too && (standing == TOKEN_ENDED || token_record_expired(&t, s->now_ms))) ||
        (s->unless_paused && standing == TOKEN_PAUSED))
        return true;
    if (s->names)
        json_array_append_new(s->names, admin_text(slice_from(key, strlen(TOKEN_PREFIX))));
    if (s->set && s->n < TOKEN_REMOVALS_MAX)
        attributes_command_add(s->arena, s->set, owner_cluster(), key, SLICE_LITERAL(""));
    s->n++;
    return true;
}

/* Returns how many there are. */
static unsigned tokens_search(const struct admin_call *c, struct token_search s)
{
    s.now_ms = admin_now_ms(c);
    store_attribute_each(s.v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_see, &s);
    return s.n;
}

static bool suspended_see(void *arg, struct slice name, struct slice)
{
    struct token_search *s = arg;
    if (s->names)
        json_array_append_new(s->names, admin_text(slice_from(name, strlen(LEAVER_TOKEN_PREFIX TOKEN_PREFIX))));
    if (s->set && s->set->n_changes < TOKEN_REMOVALS_MAX)
        attributes_command_add(s->arena, s->set, owner_account(s->maker), name, SLICE_LITERAL(""));
    s->n++;
    return true;
}

/* The same for a leaver's suspended tokens. No program depends on those, so any principal revokes them. */
static unsigned suspended_search(struct token_search s)
{
    store_attribute_each(s.v, owner_account(s.maker), SLICE_LITERAL(LEAVER_TOKEN_PREFIX TOKEN_PREFIX),
                         SLICE_LITERAL(""), suspended_see, &s);
    return s.n;
}

/* ---- what is valid ---- */

static json_t *describe(const struct admin_call *c, struct store_view *v, const struct store_account *a,
                        bool unless_paused)
{
    struct app_passwords list;
    json_t *passwords = json_array();
    json_t *tokens = json_array();
    app_passwords_get(v, a->id, &list);
    for (const struct app_password *p = list.all; p < list.all + list.n; p++)
        if (!app_password_expired(p, (uint32_t)(admin_now_ms(c) / 1000)))
            json_array_append_new(passwords, admin_text(slice_str(p->name)));
    unsigned n = tokens_search(
        c, (struct token_search){
               .v = v, .maker = a->id, .unless_paused = unless_paused, .names = manages_tokens(c) ? tokens : NULL});
    return json_pack("{s:o, s:b, s:o, s:o}", "app_passwords", passwords, "oauth_tokens", account_has_provider(v, a),
                     "api_tokens", tokens, "other_api_tokens", number(manages_tokens(c) ? 0 : n));
}

json_t *user_credentials_describe(const struct admin_call *c, struct store_view *v, const struct store_account *a)
{
    return describe(c, v, a, false);
}

json_t *user_credentials_revocable(const struct admin_call *c, struct store_view *v, const struct store_account *a)
{
    json_t *all = user_credentials_describe(c, v, a);
    if (manages_tokens(c))
        suspended_search((struct token_search){.v = v, .maker = a->id, .names = json_object_get(all, "api_tokens")});
    return all;
}

static void names_append(struct buf *out, const char *what, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        buf_printf(out, "%s\"%s\"", i ? ", " : what, json_string_value(json_array_get(names, i)));
}

/* Each kind that there is follows "; ". */
static void credentials_word(const json_t *valid, struct buf *out)
{
    names_append(out, "; app passwords ", json_object_get(valid, "app_passwords"));
    if (json_get_bool(valid, "oauth_tokens"))
        buf_append_str(out, "; any OAuth tokens from the domain's provider");
    names_append(out, "; the user's API tokens ", json_object_get(valid, "api_tokens"));
    if (json_get_int(valid, "other_api_tokens"))
        buf_append_str(out, "; API tokens that the user has made, which only an administrator can revoke");
}

static void report(struct admin_call *c, json_t *data, bool only_api_tokens)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_account a;
    AUTO_BUF text = {};
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    bool found = store_account_find(v, admin_lower(arg(c, "address"), address), &a) == 0;
    json_t *valid = found ? describe(c, v, &a, only_api_tokens) : NULL;
    if (!valid)
        return;
    if (only_api_tokens)
        json_object_update_new(valid, json_pack("{s:[], s:b}", "app_passwords", "oauth_tokens", false));
    credentials_word(valid, &text);
    json_object_set_new(data, "still_valid", valid);
    if (buf_len(&text)) {
        admin_note(data, json_sprintf("Still valid:%.*s.", (int)buf_len(&text) - 1, buf_slice(&text).p + 1));
        admin_note(data, json_sprintf("To revoke them, run: mailctl user credentials revoke %s", address));
    }
}

void user_credentials_report(struct admin_call *c, json_t *data)
{
    AUTO_BUF text = {};
    names_append(&text, "Revoked the app passwords ", json_object_get(data, "revoked_app_passwords"));
    if (buf_len(&text))
        admin_note(data, json_sprintf("%.*s. Each device needs a new one.", (int)buf_len(&text), buf_slice(&text).p));
    report(c, data, false);
}

void user_api_tokens_report(struct admin_call *c, json_t *data)
{
    report(c, data, true);
}

void user_orphaned_tokens_report(struct admin_call *c, json_t *data)
{
    struct token_search search = {.maker = json_get_u64(data, "id")};
    if (search.maker == 0)
        return;
    search.v = admin_view_if_possible(c);
    if (!search.v)
        return;
    AUTO_BUF note = {};
    search.names = manages_tokens(c) ? json_array() : nullptr;
    const unsigned n = tokens_search(c, search);
    buf_append_str(&note, "API tokens that the user has made are still valid");
    names_append(&note, ": ", search.names);
    buf_append_byte(&note, '.');
    if (n)
        admin_note(data, admin_text(buf_slice(&note)));
    json_decref(search.names);
}

/* ---- revocation ---- */

void user_credentials_revoke(const struct admin_call *c, struct store_view *v, uint64_t account, struct arena *a,
                             Merlion__AttributesSet *set)
{
    char now[24];
    snprintf(now, sizeof now, "%" PRId64, replication_trusted_ms(c->host->services->replication));
    set->notify = true;
    attributes_command_add(a, set, owner_account(account), SLICE_LITERAL(APP_PASSWORDS_ATTRIBUTE), SLICE_LITERAL(""));

    attributes_command_add(a, set, owner_account(account), SLICE_LITERAL(REVOKED_ATTRIBUTE), slice_str(now));
    if (manages_tokens(c))
        tokens_search(c, (struct token_search){.v = v, .maker = account, .expired_too = true, .set = set, .arena = a});
    suspended_search((struct token_search){.v = v, .maker = account, .set = set, .arena = a});
}

bool user_credentials_remain(const struct admin_call *c, struct store_view *v, uint64_t account)
{
    struct app_passwords list;
    app_passwords_get(v, account, &list);
    struct token_search tokens = {.v = v, .maker = account, .expired_too = true};
    return list.n > 0 || suspended_search(tokens) > 0 || (manages_tokens(c) && tokens_search(c, tokens) > 0);
}

/* ---- user credentials list ---- */

static void user_credentials_list(struct admin_call *c)
{
    struct store_account a;
    struct store_view *v = admin_account_view(c, "address", &a);
    if (!v)
        return;
    json_t *data = user_credentials_describe(c, v, &a);
    json_object_set_new(data, "address", admin_text(a.address));
    admin_ok(c, data);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_credentials_list, 401, user_credentials_list,
    .name = "user credentials list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List what gives access to a user's account besides the password",
    .about = "Lists the user's app passwords and the API tokens that the user has made, and says whether the domain "
             "accepts OAuth tokens. Of these, a password reset ends only the app passwords.\n\n"
             "Only administrators see the names of API tokens. Others get their number (JSON: `other_api_tokens`).",
    .manual = "guide/security.md",
    .examples = "mailctl user credentials list ann@example.org\n",
    .args = {ADDRESS_ARG},
    .columns = {{"address", "USER", ADMIN_TEXT}, {"app_passwords", "APP PASSWORDS", ADMIN_JOINED},
                {"oauth_tokens", "OAUTH TOKENS", ADMIN_TEXT}, {"api_tokens", "API TOKENS", ADMIN_JOINED},
                {"other_api_tokens", "OTHER API TOKENS", ADMIN_NUMBER}},
    .route = {"GET", "/users/{address}/credentials", "{address, " CREDENTIALS_FIELDS "}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS})
