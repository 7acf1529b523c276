/* The commands addheader and deleteheader (RFC 5293). The view holds the edits and knows the protected fields. */
#include "protocol/sieve/compiler.h"
#include "protocol/mime/compose.h"
#include "protocol/sieve/run.h"

enum { SLOT_VALUE = SLOT_OWN };
enum {
    EDIT_STEPS = 20,
    ADDED_FIELD_MAX = 2048,   /* bytes of name and value */
    TAINTED_VALUE_MAX = 8192, /* a value with text from the message is truncated to this instead */
};

/* These return NULL, or what is wrong. */
static const char *name_problem(struct slice name)
{
    return name.n <= SIEVE_FIELD_NAME_MAX && sieve_field_name_valid(name) ? NULL : "is not a valid header field name";
}

static const char *value_problem(struct slice value)
{
    if (value.n > ADDED_FIELD_MAX)
        return "is too long for an added header field";
    return sieve_field_value_valid(value) ? NULL : "is not a valid header field value";
}

static bool constant_check(struct sieve_compiler *c, const struct sieve_arg *arg, const char *(*problem)(struct slice))
{
    const char *text = arg->fragments ? NULL : problem(arg->items[0]);
    return !text || sieve_compile_fail(c, arg->positions[0], "\"%.*s\" %s", SHOWN(arg->items[0]), text);
}

static bool value_check(struct sieve_run *run, struct slice value, const char *(*problem)(struct slice))
{
    const char *text = problem(value);
    if (text)
        sieve_fail(run, "\"%.*s\" %s", SHOWN(value), text);
    return !text;
}

static bool addheader_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    return constant_check(c, sieve_op_arg(op, SLOT_NAMES), name_problem) &&
           constant_check(c, sieve_op_arg(op, SLOT_VALUE), value_problem);
}

/* On one line, with spaces for control characters and U+FFFD for invalid UTF-8. */
static struct slice value_repair(struct sieve_run *run, struct slice value)
{
    buf_clear(&run->unfolded);
    mime_line_write(value, TAINTED_VALUE_MAX, &run->unfolded);
    return buf_slice(&run->unfolded);
}

static enum sieve_outcome addheader_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct slice name = sieve_string(run, SLOT_NAMES), value = sieve_string(run, SLOT_VALUE);
    if (sieve_tainted(run) && name_problem(name))
        return SIEVE_TRUE;
    if (sieve_tainted(run))
        value = value_repair(run, value);
    else if (!value_check(run, name, name_problem) || !value_check(run, value, value_problem))
        return SIEVE_FAILED;
    else if (name.n + value.n > ADDED_FIELD_MAX)
        return sieve_fail(run, "an added header field can have up to %d bytes", ADDED_FIELD_MAX);
    sieve_charge(run, EDIT_STEPS + value.n / 8);
    int err = sieve_view_field_add(run->view, name, value, sieve_op_has(op, SLOT_LAST));
    if (err == ERR_TOOBIG)
        return sieve_fail_limit(run, "more than %d added header fields", SIEVE_ADDED_FIELDS_MAX);
    if (err && err != ERR_DENIED)
        return sieve_fail(run, "cannot add the header field %.*s: %s", SHOWN(name), err_text(err));
    return SIEVE_TRUE;
}

static bool deleteheader_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    return constant_check(c, sieve_op_arg(op, SLOT_NAMES), name_problem) && sieve_fields_compile(c, op);
}

static enum sieve_outcome deleteheader_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_progress *p = &run->progress;
    if (p->cursor.phase == CURSOR_NEW && !sieve_tainted(run) &&
        !value_check(run, sieve_string(run, SLOT_NAMES), name_problem))
        return SIEVE_FAILED;
    enum sieve_outcome outcome = p->match.busy ? SIEVE_TRUE : sieve_field_next(run, op, &p->field);
    if (outcome != SIEVE_TRUE)
        return outcome == SIEVE_FALSE ? SIEVE_TRUE : outcome;
    if (sieve_op_has(op, SLOT_KEYS))
        outcome = sieve_match_value(run, op, sieve_field_text(p->field));
    if (outcome == SIEVE_TRUE) {
        sieve_charge(run, EDIT_STEPS);
        sieve_view_field_delete(run->view, p->field); /* a protected field silently stays (RFC 5293 6) */
    }
    return outcome == SIEVE_TRUE || outcome == SIEVE_FALSE ? SIEVE_AGAIN : outcome;
}

static const struct sieve_tag last_tags[] = {{"last", EXT_BASE, SLOT_LAST, ARG_NONE, 0}, {0}};
static const struct sieve_tag index_tags[] = {{"index", EXT_BASE, SLOT_INDEX, ARG_NUMBER, 0}, {0}};

const struct sieve_command sieve_editheader_commands[] = {
    {"addheader", EXT_EDITHEADER, .needs = SIEVE_NEEDS_EDITS, .tags = {last_tags},
     .parameters = {{"field name", SLOT_NAMES, ARG_STRING, false}, {"value", SLOT_VALUE, ARG_STRING, false}},
     .compile = addheader_compile, .run = addheader_run},
    {"deleteheader", EXT_EDITHEADER, .needs = SIEVE_NEEDS_EDITS, .tags = {sieve_match_tags, index_tags, last_tags},
     .parameters = {{"field name", SLOT_NAMES, ARG_STRING, false}, {"pattern list", SLOT_KEYS, ARG_LIST, true}},
     .compile = deleteheader_compile, .run = deleteheader_run},
    {0},
};
