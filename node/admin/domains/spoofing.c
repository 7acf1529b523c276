/* mailctl domain spoofing and domain impostors: what happens to inbound mail in the name of a local domain or user. Main loop. */
#include "node/admin/domains/spoofing.h"

#include "node/admin/common/attributes.h"
#include "node/admin/common/list_edit.h"
#include "node/transport/senders/entry.h"
#include "store/attribute_value.h"
#include "store/command.pb-c.h"

/* ---- JSON forms ---- */

const char *spoofing_field_read(const json_t *given, struct buf *out)
{
    struct slice name = slice_str(json_string_value(given));
    if (spoofing_action_parse(name) != SPOOFING_ACTIONS)
        buf_append_slice(out, name);
    else if (!slice_eq(name, SLICE_LITERAL("default")))
        return "\"junk\", \"reject\", \"off\" or \"default\"";
    return NULL;
}

static const char *exceptions_read(const json_t *given, size_t max, struct buf *out)
{
    size_t n = json_array_size(given);
    if (!json_is_array(given) || n > max)
        return "a list of at most 100 addresses, domains and networks";
    for (size_t i = 0; i < n; i++) {
        const char *pattern = json_string_value(json_array_get(given, i));
        if (pattern && n == 1 && strcmp(pattern, "none") == 0)
            return NULL;
        if (!pattern || strchr(pattern, ' ') || !strpbrk(pattern, ".:"))
            return "addresses, domains such as mailer.example, or networks";
        if (i > 0)
            buf_append_byte(out, ' ');
        const char *expected = sender_pattern_read(pattern, out);
        if (expected)
            return expected;
    }
    return NULL;
}

const char *spoofing_except_field_read(const json_t *given, struct buf *out)
{
    return exceptions_read(given, SPOOFING_EXCEPTIONS_MAX, out);
}

const char *impostors_field_read(const json_t *given, struct buf *out)
{
    const char *name = json_is_string(given) ? json_string_value(given) : "";
    if (impostor_action_parse(slice_str(name)))
        buf_append_str(out, name);
    else if (strcmp(name, "default") != 0)
        return "\"warn\", \"subject\", \"junk\", \"off\" or \"default\"";
    return NULL;
}

const char *impostors_except_field_read(const json_t *given, struct buf *out)
{
    const size_t before = buf_len(out);
    if (exceptions_read(given, IMPOSTOR_EXCEPTIONS_MAX, out) || buf_len(out) - before > ATTRIBUTE_VALUE_MAX ||
        slice_find(slice_from(buf_slice(out), before), '/') < buf_len(out) - before)
        return "a list of at most 1000 addresses and domains, such as ann@mail.example or tickets.example";
    return NULL;
}

/* ---- the commands ---- */

struct policy {
    const char *action_attribute, *except_attribute, *hint;
    const char *(*action_read)(const json_t *given, struct buf *out);
    const char *(*except_read)(const json_t *given, struct buf *out);
    const char *(*effective)(struct store_view *v, struct slice domain);
};

static const char *spoofing_action_name(struct store_view *v, struct slice domain)
{
    return spoofing_action_names[spoofing_action_find(v, domain)];
}

static admin_handler policy_change;

static void domain_impostors(struct admin_call *c)
{
    policy_change(c);
}

static const struct policy *policy_of(const struct admin_call *c)
{
    static const struct policy spoofing = {
        SPOOFING_ATTRIBUTE,  SPOOFING_EXCEPT_ATTRIBUTE,  "see: mailctl domain spoofing --help",
        spoofing_field_read, spoofing_except_field_read, spoofing_action_name};
    static const struct policy impostors = {
        IMPOSTORS_ATTRIBUTE,  IMPOSTORS_EXCEPT_ATTRIBUTE,  "see: mailctl domain impostors --help",
        impostors_field_read, impostors_except_field_read, impostor_action_name};
    return admin_handler_of(c->request.verb) == domain_impostors ? &impostors : &spoofing;
}

static void state_show(struct admin_call *c, json_t *data)
{
    struct admin_scope scope;
    struct store_view *v = admin_scope_if_possible(c, "scope", SCOPE_CLUSTER | SCOPE_DOMAIN, &scope);
    if (!v)
        return;
    struct slice action = attribute_value(v, scope.owner, policy_of(c)->action_attribute);
    struct slice exceptions = attribute_value(v, scope.owner, policy_of(c)->except_attribute);
    json_object_update_new(data,
                           json_pack("{s:s, s:o, s:s, s:o}", "scope", scope.name, "action",
                                     admin_text(action.n > 0 ? action : SLICE_LITERAL("default")), "effective",
                                     policy_of(c)->effective(v, scope.owner.name), "except", admin_words(exceptions)));
}

/* Adds the argument to the command, if it is given. False: the call has failed. */
static bool change_add(struct admin_call *c, struct arena *a, Merlion__AttributesSet *set, struct attribute_owner owner,
                       const char *argument)
{
    bool is_action = strcmp(argument, "action") == 0;
    const json_t *given = json_object_get(c->request.args, argument);
    AUTO_BUF value = {};
    if (!given)
        return true;
    const char *expected =
        is_action ? policy_of(c)->action_read(given, &value) : policy_of(c)->except_read(given, &value);
    if (expected)
        admin_fail(c, ERR_INVALID, policy_of(c)->hint, "%s: expected %s", argument, expected);
    else
        attributes_command_add(a, set, owner,
                               slice_str(is_action ? policy_of(c)->action_attribute : policy_of(c)->except_attribute),
                               buf_slice(&value));
    return !expected;
}

/* The patterns of an argument in their stored form. NULL: the call has failed. */
static json_t *patterns_read(struct admin_call *c, const json_t *given)
{
    AUTO_BUF value = {};
    const char *expected = given ? policy_of(c)->except_read(given, &value) : NULL;
    json_t *patterns = expected ? NULL : admin_words(buf_slice(&value));
    if (expected)
        admin_fail(c, ERR_INVALID, policy_of(c)->hint, "exceptions: expected %s", expected);
    return patterns;
}

static bool patterns_edit(struct admin_call *c, json_t *patterns, const char *argument, bool add)
{
    json_auto_t *given = patterns_read(c, json_object_get(c->request.args, argument));
    return given && list_edit(c, patterns, given, add, "the exceptions");
}

static bool edits_exceptions(const struct admin_call *c)
{
    return admin_arg_given(&c->request, "add_except") || admin_arg_given(&c->request, "remove_except");
}

/* Adds --add-except and --remove-except to the command. False: the call has failed. */
static bool edit_add(struct admin_call *c, struct arena *a, Merlion__AttributesSet *set, struct attribute_owner owner)
{
    const struct slice name = slice_str(policy_of(c)->except_attribute);
    AUTO_BUF after = {};
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    const struct slice before = arena_copy(a, attribute_value(v, owner, policy_of(c)->except_attribute));
    json_auto_t *patterns = admin_words(before);
    bool valid = patterns_edit(c, patterns, "remove_except", false) && patterns_edit(c, patterns, "add_except", true);
    const char *expected = valid ? policy_of(c)->except_read(patterns, &after) : NULL;
    if (expected)
        admin_fail(c, ERR_INVALID, policy_of(c)->hint, "exceptions: expected %s", expected);
    else if (valid)
        attribute_change_expect(a, attributes_command_add(a, set, owner, name, buf_slice(&after)), before);
    return valid && !expected;
}

static void changes_propose(struct admin_call *c, struct attribute_owner owner)
{
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    if (change_add(c, arena, set, owner, "action") && change_add(c, arena, set, owner, "except") &&
        (!edits_exceptions(c) || edit_add(c, arena, set, owner))) {
        c->after = state_show;
        admin_propose_or_retry(c, &command, "scope", policy_change);
    }
}

static void policy_change(struct admin_call *c)
{
    struct admin_scope scope;
    if (!admin_scope_find(c, "scope", SCOPE_CLUSTER | SCOPE_DOMAIN, &scope))
        return;
    if (!admin_arg_given(&c->request, "action") && !admin_arg_given(&c->request, "except") && !edits_exceptions(c)) {
        state_show(c, admin_result(c));
        admin_done(c);
    } else if (admin_arg_given(&c->request, "except") && edits_exceptions(c)) {
        admin_fail(c, ERR_INVALID, NULL,
                   "--except replaces the exceptions: do not combine it with --add-except or --remove-except");
    } else {
        changes_propose(c, scope.owner);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_spoofing, 185, policy_change,
    .name = "domain spoofing",
    .barrier = BARRIER_REQUIRED,
    .looks_without_options = true,
    .summary = "Junk or reject outside mail that forges a local domain",
    .about = "Applies to inbound mail whose From names the domain, one of its aliases or a subdomain, and that passes "
             "neither SPF nor DKIM for it, whatever the DMARC record says. The action of `cluster` is the default of all "
             "present and future domains; it is `junk` unless you change it. Without an action or option, the command shows the current state.\n\n"
             "Users who log in, `relay.networks`, `check.trusted`, the domain's old server and trusted lists "
             "(`mailctl sender trust`) are exempt. Name other services that send in the domain's name with `--except`. "
             "They remain subject to DMARC.",
    .manual = "guide/inbound-checks.md",
    .examples = "mailctl domain spoofing cluster reject\n"
                "mailctl domain spoofing example.org reject --except mailer.example 192.0.2.7\n"
                "mailctl domain spoofing example.org default --except none\n"
                "mailctl domain spoofing example.org\n",
    .args = {{"scope", ADMIN_STRING, REQUIRED, .idn = true, .help = "a domain or `cluster`"},
             {"action", ADMIN_STRING, .positional = true, .choices = "junk reject off default",
              .help = "what happens to such mail; `default` follows the cluster"},
             {"except", ADMIN_LIST, .variadic = true,
              .help = "replaces the exceptions: domains or envelope senders that pass SPF or DKIM, networks, or `none`"},
             {"add_except", ADMIN_LIST, .variadic = true, .help = "adds exceptions, and keeps the others"},
             {"remove_except", ADMIN_LIST, .variadic = true, .help = "removes exceptions, and keeps the others"}},
    .columns = {{"scope", "FOR", ADMIN_TEXT}, {"action", "SET HERE", ADMIN_TEXT}, {"effective", "IN EFFECT", ADMIN_TEXT},
                {"except", "EXCEPT", ADMIN_JOINED}},
    .destroys = NOTHING,
    .route = {"PATCH", "/spoofing-policies/{scope}", "{scope, action, effective, except:[string]}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = AUDITOR, ARGS(ARG("scope", SCOPE)), 
               .free = "action except add_except remove_except"})

ADMIN_OPERATION(domain_impostors, 186, domain_impostors,
    .name = "domain impostors",
    .barrier = BARRIER_REQUIRED,
    .looks_without_options = true,
    .summary = "Mark or junk outside mail that poses as a colleague",
    .about = "Applies to mail from outside the domain that has a user's name in From or Reply-To, also in a short form, or an "
             "address in a look-alike domain. With `warn`, the default, webmail shows a warning and the message gets the header "
             "field X-Merlion-Impostor. `subject` also tags its subject, which every mail program shows, and `junk` delivers it "
             "to Junk.\n\n"
             "The action of `cluster` is the default of all domains, and its exceptions apply to all. Without an action or "
             "option, the command shows the current state.",
    .manual = "guide/inbound-checks.md",
    .examples = "mailctl domain impostors example.org subject\n"
                "mailctl domain impostors example.org --add-except david.tan@mail.example tickets.example\n"
                "mailctl domain impostors example.org\n",
    .args = {{"scope", ADMIN_STRING, REQUIRED, .idn = true, .help = "a domain or `cluster`"},
             {"action", ADMIN_STRING, .positional = true, .choices = "warn subject junk off default",
              .help = "what happens to such mail; `default` follows the cluster"},
             {"except", ADMIN_LIST, .variadic = true,
              .help = "replaces the exceptions: colleagues' outside addresses, domains that may use their names, or `none`"},
             {"add_except", ADMIN_LIST, .variadic = true, .help = "adds exceptions, and keeps the others"},
             {"remove_except", ADMIN_LIST, .variadic = true, .help = "removes exceptions, and keeps the others"}},
    .columns = {{"scope", "FOR", ADMIN_TEXT}, {"action", "SET HERE", ADMIN_TEXT}, {"effective", "IN EFFECT", ADMIN_TEXT},
                {"except", "EXCEPT", ADMIN_JOINED}},
    .destroys = NOTHING,
    .route = {"PATCH", "/impostor-policies/{scope}", "{scope, action, effective, except:[string]}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = AUDITOR, ARGS(ARG("scope", SCOPE)),
               .free = "action except add_except remove_except"})
