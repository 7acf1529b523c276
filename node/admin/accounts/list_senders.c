/* The options --senders and --send-as of mailctl alias, and their fields in apply and export. */
#include "base/arena_take.h"
#include "base/split.h"
#include "node/identity/access/access.h"
#include "node/admin/accounts/sender_policy.h"

#include "node/admin/common/attributes.h"
#include "node/admin/common/list_edit.h"
#include "node/core/runtime/address.h"
#include "store/attribute_value.h"
#include "store/binary.h"
#include "store/domain_place.h"
#include "store/removal.h"
#include "store/subaddress.h"

struct list_option {
    const char *argument, *attribute;
    const char *alone;       /* a keyword that cannot be combined, as NOBODY cannot */
    const char *keywords[2]; /* the others */
    const char *expected;
};

static const struct list_option options[] = {
    {"senders",
     ATTRIBUTE_LIST_SENDERS,
     "anyone",
     {"members", "domain"},
     "anyone or none alone, or up to 100 of: members, domain, mail addresses"},
    {"send_as", ATTRIBUTE_LIST_SEND_AS, "none", {"members"}, "none alone, or up to 100 of: members, mail addresses"},
};
enum { OPTION_COUNT = sizeof options / sizeof options[0] };

static bool word_read(const struct list_option *option, const char *word, bool is_alone, struct buf *out)
{
    char ascii[ADDRESS_TEXT_MAX];
    AUTO_ARENA arena = {};
    struct slice canonical = slice_str(word);
    bool valid = is_alone && (strcmp(word, option->alone) == 0 || strcmp(word, NOBODY) == 0);
    for (size_t i = 0; i < 2 && option->keywords[i]; i++)
        valid = valid || strcmp(word, option->keywords[i]) == 0;
    if (!valid && !strpbrk(word, ", *"))
        valid = store_address_form(&arena, slice_str(address_ascii(slice_str(word), ascii)), &canonical);
    if (valid)
        buf_append_slice(out, canonical);
    return valid;
}

/* given: one word, or an array of them. */
static const char *option_read(const struct list_option *option, const json_t *given, struct buf *out)
{
    size_t n = json_is_string(given) ? 1 : json_array_size(given);
    if (n == 0 || n > LIST_WORDS_LIMIT)
        return option->expected;
    for (size_t i = 0; i < n; i++) {
        const char *word = json_string_value(json_is_string(given) ? given : json_array_get(given, i));
        if (i > 0)
            buf_append_byte(out, 0);
        if (!word || !word_read(option, word, n == 1, out))
            return option->expected;
    }
    return NULL;
}

const char *list_senders_field_read(const json_t *given, struct buf *out)
{
    return option_read(&options[0], given, out);
}

const char *list_send_as_field_read(const json_t *given, struct buf *out)
{
    return option_read(&options[1], given, out);
}

/* An address outside the principal's domains may stay, but cannot be added. False: the call has failed. */
static bool send_as_check(struct admin_call *c, struct slice words)
{
    char alias[ADMIN_ADDRESS_MAX];
    struct slice refused = {0};
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    struct slice present = store_list_send_as(v, admin_lower(admin_arg_string(&c->request, "address"), alias));
    while (words.n > 0 && refused.n == 0) {
        struct slice word = split_next(&words, 0);
        if (slice_find(word, '@') < word.n && !access_reaches(v, &c->principal, word) && !split_has(present, 0, word))
            refused = word;
    }
    if (refused.n > 0)
        admin_fail(c, ERR_DENIED, "ask an administrator to add it", "send_as: %.*s is not within your domains",
                   (int)refused.n, (const char *)refused.p);
    return refused.n == 0;
}

/* False: the call has failed. */
static bool words_take(struct admin_call *c, const struct list_option *option, const json_t *given, struct arena *a,
                       struct slice *stored_r)
{
    struct buf value = {0};
    const char *expected = option_read(option, given, &value);
    *stored_r = arena_take(a, &value);
    if (expected)
        return admin_refuse(c, ERR_INVALID, "separate the values with spaces, and give the targets before this option",
                            "%s: expected %s", option == options ? "--senders" : "--send-as", expected);
    return option == options || send_as_check(c, *stored_r);
}

static bool option_take(struct admin_call *c, const struct list_option *option, struct arena *a, Merlion__AliasAdd *op)
{
    const json_t *given = json_object_get(c->request.args, option->argument);
    struct slice stored;
    if (!given)
        return true;
    if (!words_take(c, option, given, a, &stored))
        return false;
    Merlion__Attribute *attribute = PROTO_NEW(a, Attribute, attribute);
    attribute->name = (ProtobufCBinaryData){strlen(option->attribute), (uint8_t *)option->attribute};
    attribute->value = (ProtobufCBinaryData){stored.n, (uint8_t *)stored.p};
    op->attributes[op->n_attributes++] = attribute;
    return true;
}

bool admin_list_options_take(struct admin_call *c, struct arena *a, Merlion__AliasAdd *op)
{
    op->attributes = arena_alloc(a, OPTION_COUNT * sizeof(Merlion__Attribute *));
    for (size_t i = 0; i < OPTION_COUNT; i++)
        if (!option_take(c, &options[i], a, op))
            return false;
    return true;
}

void admin_list_options_propose(struct admin_call *c, struct arena *a, const Merlion__AliasAdd *op)
{
    struct admin_scope scope;
    Merlion__Command command;
    if (op->n_attributes == 0) {
        admin_fail(c, ERR_INVALID, "see: mailctl alias set --help", "specify targets, --senders or --send-as");
        return;
    }
    if (!admin_scope_find(c, "address", SCOPE_ALIAS, &scope))
        return;
    Merlion__AttributesSet *set = attributes_command(a, &command);
    for (size_t i = 0; i < op->n_attributes; i++) {
        const Merlion__Attribute *given = op->attributes[i];
        attributes_command_add(a, set, scope.owner, slice_make(given->name.data, given->name.len),
                               slice_make(given->value.data, given->value.len));
    }
    admin_propose(c, &command, "address", "see: mailctl alias list");
}

/* Adds the change of one option to the command, if the option is given. False: the call has failed. */
static bool option_edit(struct admin_call *c, const struct list_option *option, bool add, struct attribute_owner alias,
                        struct arena *a, Merlion__AttributesSet *set)
{
    const json_t *given = json_object_get(c->request.args, option->argument);
    struct slice after;
    struct store_view *v = given ? admin_view(c) : NULL;
    if (!v)
        return !given;
    struct slice before = arena_copy(a, attribute_value(v, alias, option->attribute));
    struct slice present = option == options ? store_list_senders(v, alias.name) : store_list_send_as(v, alias.name);
    bool is_open = slice_eq(present, SLICE_LITERAL("anyone"));
    json_auto_t *words = slice_eq(present, SLICE_LITERAL(NOBODY)) ? json_array() : admin_texts(present);
    if (is_open)
        admin_fail(c, ERR_CONFLICT, "to restrict it, use: mailctl alias set --senders",
                   "anyone may send to this alias");
    bool valid = !is_open && list_edit(c, words, given, add, "the permitted senders");
    if (valid && json_array_size(words) == 0)
        json_array_append_new(words, json_string(NOBODY));
    valid = valid && words_take(c, option, words, a, &after);
    if (valid)
        attribute_change_expect(a, attributes_command_add(a, set, alias, slice_str(option->attribute), after), before);
    return valid;
}

void admin_list_options_edit(struct admin_call *c, bool add, admin_handler *again)
{
    struct admin_scope scope;
    struct arena *a = admin_arena(c);
    Merlion__Command command;
    if (!admin_scope_find(c, "address", SCOPE_ALIAS, &scope))
        return;
    Merlion__AttributesSet *set = attributes_command(a, &command);
    bool valid = true;
    for (size_t i = 0; valid && i < OPTION_COUNT; i++)
        valid = option_edit(c, &options[i], add, scope.owner, a, set);
    if (valid && set->n_changes == 0)
        admin_fail(c, ERR_INVALID, "see: mailctl alias permit --help", "specify --senders or --send-as");
    else if (valid)
        admin_propose_or_retry(c, &command, "address", again);
}

/* Why a word is unlikely to do what the operator wants, or NULL. */
static const char *word_doubt(struct store_view *v, const struct principal *p, const struct list_option *option,
                              struct slice word)
{
    uint8_t owner[SUBADDRESS_MAX];
    size_t at = slice_find(word, '@');
    if (at == word.n || !access_reaches(v, p, word))
        return NULL;
    if (store_domain_place(v, slice_from(word, at + 1)) != DOMAIN_HERE)
        return option == options ? NULL : "is remote, and only users here can send as a list";
    if (store_address_owner(v, word, owner).n > 0)
        return NULL;
    return option == options ? "is no user or alias, so it admits only relay clients" : "is no user or alias";
}

void admin_list_options_warn(const struct admin_call *c, struct store_view *v, struct slice alias, json_t *data)
{
    for (const struct list_option *option = options; option < options + OPTION_COUNT; option++) {
        struct slice rest = option == options ? store_list_senders(v, alias) : store_list_send_as(v, alias);
        while (rest.n > 0 && json_object_get(c->request.args, option->argument)) {
            struct slice word = split_next(&rest, 0);
            const char *doubt = word_doubt(v, &c->principal, option, word);
            if (doubt)
                admin_note(data, json_sprintf("Warning: %.*s %s.", (int)word.n, (const char *)word.p, doubt));
        }
    }
}

size_t admin_list_options_show(struct store_view *v, struct slice alias, json_t *row)
{
    struct slice senders = store_list_senders(v, alias);
    struct slice send_as = store_list_send_as(v, alias);
    json_object_set_new(row, "senders", admin_texts(senders));
    json_object_set_new(row, "send_as", admin_texts(send_as));
    return 2 * (senders.n + send_as.n);
}
