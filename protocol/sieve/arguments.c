/* Parses the arguments of a Sieve command or test (RFC 5228 2.6) and checks them against its table entry. */
#include "protocol/sieve/compiler.h"

/* An argument as written. */
struct operand {
    struct sieve_arg arg;
    struct sieve_position at;
    enum sieve_arg_type type; /* ARG_NUMBER, ARG_STRING or ARG_LIST */
};

struct binding {
    struct sieve_op *op;
    struct sieve_arg args[SLOT_COUNT];
    const struct sieve_tag *tags[SLOT_COUNT];
    uint8_t count;
};

static bool at_operand(const struct sieve_compiler *c)
{
    return c->token.kind == TOKEN_NUMBER || c->token.kind == TOKEN_STRING || c->token.kind == '[';
}

/* Consumes a string. It is dropped if items is NULL. */
static bool item_parse(struct sieve_compiler *c, struct buf *items, struct buf *positions)
{
    if (c->token.kind != TOKEN_STRING)
        return sieve_token_unexpected(c, "a string");
    if (items) {
        struct slice text = c->token.text;
        if (sieve_enabled(c, EXT_ENCODED_CHARACTER) && !sieve_encoded_characters_decode(c, c->token.at, &text))
            return false;
        text = arena_copy(&c->script->arena, text);
        buf_append(items, &text, sizeof text);
        buf_append(positions, &c->token.at, sizeof c->token.at);
    }
    return sieve_token_next(c);
}

/* string-list = "[" string *("," string) "]" / string */
static bool items_parse(struct sieve_compiler *c, struct buf *items, struct buf *positions)
{
    if (c->token.kind != '[')
        return item_parse(c, items, positions);
    do {
        if (!sieve_token_next(c) || !item_parse(c, items, positions))
            return false;
    } while (c->token.kind == ',');
    return c->token.kind == ']' ? sieve_token_next(c) : sieve_token_unexpected(c, "\",\" or \"]\"");
}

static bool operand_parse(struct sieve_compiler *c, struct operand *operand_r)
{
    *operand_r = (struct operand){.at = c->token.at, .type = c->token.kind == '[' ? ARG_LIST : ARG_STRING};
    struct sieve_arg *arg = &operand_r->arg;
    if (c->token.kind == TOKEN_NUMBER) {
        operand_r->type = ARG_NUMBER;
        arg->number = c->token.number;
        return sieve_token_next(c);
    }
    AUTO_BUF items = {}, positions = {};
    bool ok = items_parse(c, &items, &positions);
    arg->count = (uint32_t)(buf_len(&items) / sizeof *arg->items);
    arg->items = (struct slice *)arena_copy(&c->script->arena, buf_slice(&items)).p;
    arg->positions = (const struct sieve_position *)arena_copy(&c->temporary, buf_slice(&positions)).p;
    return ok;
}

static const char *type_describe(enum sieve_arg_type type)
{
    if (type == ARG_NUMBER)
        return "a number";
    return type == ARG_STRING || type == ARG_NAME ? "a string" : "a string or a list of strings";
}

static bool type_fits(const struct operand *operand, enum sieve_arg_type type)
{
    if (type == ARG_LIST || type == ARG_NAMES)
        return operand->type != ARG_NUMBER;
    return operand->type == (type == ARG_NAME ? ARG_STRING : type);
}

static bool slot_fill(struct sieve_compiler *c, struct binding *b, uint8_t slot, enum sieve_arg_type type,
                      struct sieve_arg arg)
{
    if ((type == ARG_STRING || type == ARG_LIST) && !sieve_fragments_compile(c, &arg))
        return false;
    b->args[b->count++] = arg;
    b->op->slots[slot] = b->count;
    return true;
}

static const struct sieve_tag *tag_find(const struct sieve_command *command, struct slice name)
{
    for (size_t i = 0; i < SIEVE_TAG_TABLES && command->tags[i]; i++)
        for (const struct sieve_tag *tag = command->tags[i]; tag->name; tag++)
            if (slice_ieq(name, slice_str(tag->name)))
                return tag;
    return NULL;
}

static bool tag_parse(struct sieve_compiler *c, struct binding *b)
{
    struct sieve_position at = c->token.at;
    const struct sieve_tag *tag = tag_find(b->op->command, c->token.text);
    if (!tag)
        return sieve_compile_fail(c, at, "%s has no option :%.*s", b->op->command->name, SHOWN(c->token.text));
    const struct sieve_tag *other = b->tags[tag->slot];
    if (other == tag)
        return sieve_compile_fail(c, at, ":%s is given twice", tag->name);
    if (other)
        return sieve_compile_fail(c, at, ":%s cannot be combined with :%s", tag->name, other->name);
    b->tags[tag->slot] = tag;
    if (!sieve_extension_check(c, tag->extension, at, ":", tag->name) || !sieve_token_next(c))
        return false;
    struct operand operand = {.type = ARG_NONE};
    if (tag->type != ARG_NONE) {
        bool present = at_operand(c);
        if (present && !operand_parse(c, &operand))
            return false;
        if (!present || !type_fits(&operand, tag->type))
            return sieve_compile_fail(c, at, ":%s must be followed by %s", tag->name, type_describe(tag->type));
    }
    operand.arg.value = tag->value;
    return slot_fill(c, b, tag->slot, tag->type, operand.arg);
}

static bool positionals_parse(struct sieve_compiler *c, struct binding *b)
{
    const struct sieve_command *command = b->op->command;
    struct operand operands[SIEVE_PARAMETERS_MAX];
    size_t wanted = 0, given = 0;
    while (wanted < SIEVE_PARAMETERS_MAX && command->parameters[wanted].name)
        wanted++;
    for (; at_operand(c); given++) {
        if (given == wanted)
            return sieve_compile_fail(c, c->token.at, "too many arguments for %s", command->name);
        if (!operand_parse(c, &operands[given]))
            return false;
    }
    if (c->token.kind == TOKEN_TAG)
        return sieve_compile_fail(c, c->token.at, ":%.*s must come before the other arguments of %s",
                                  SHOWN(c->token.text), command->name);
    for (size_t i = 0, used = 0; i < wanted; i++) {
        const struct sieve_parameter *p = &command->parameters[i];
        if (p->optional && given < wanted)
            continue;
        if (used == given)
            return sieve_compile_fail(c, c->token.at, "the %s of %s is missing", p->name, command->name);
        const struct operand *operand = &operands[used++];
        if (!type_fits(operand, p->type))
            return sieve_compile_fail(c, operand->at, "the %s of %s must be %s", p->name, command->name,
                                      type_describe(p->type));
        if (!slot_fill(c, b, p->slot, p->type, operand->arg))
            return false;
    }
    return true;
}

bool sieve_arguments_parse(struct sieve_compiler *c, struct sieve_op *op)
{
    struct binding b = {.op = op};
    while (c->token.kind == TOKEN_TAG)
        if (!tag_parse(c, &b))
            return false;
    if (!positionals_parse(c, &b))
        return false;
    op->args = (struct sieve_arg *)arena_copy(&c->script->arena, slice_make(b.args, b.count * sizeof b.args[0])).p;
    return true;
}

bool sieve_arguments_skip(struct sieve_compiler *c)
{
    bool ok = true;
    while (ok && (at_operand(c) || c->token.kind == TOKEN_TAG)) {
        bool simple = c->token.kind == TOKEN_TAG || c->token.kind == TOKEN_NUMBER;
        ok = simple ? sieve_token_next(c) : items_parse(c, NULL, NULL);
    }
    return ok;
}
