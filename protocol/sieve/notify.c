/* The enotify extension (RFC 5435) with the mailto method (RFC 5436). */
#include "base/percent.h"
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/compose_address.h"
#include "protocol/mime/compose.h"
#include "protocol/sieve/run.h"

enum { SLOT_METHOD = SLOT_OWN, SLOT_FROM, SLOT_IMPORTANCE, SLOT_OPTIONS, SLOT_MESSAGE };
enum { IMPORTANCE_DEFAULT = 2, URI_STEPS = 20, REPAIRED_VALUE_MAX = 2048 };

/* option = l-d *l-d-p "=" *(%x01-09 / %x0B-0C / %x0E-FF). mailto has no options, so only the syntax matters. */
static bool option_valid(struct slice option)
{
    size_t equals = slice_find(option, '=');
    for (size_t i = 0; i < option.n; i++) {
        uint8_t c = option.p[i];
        bool in_name = ascii_is_letter(c) || ascii_is_digit(c) || (i > 0 && (c == '.' || c == '-' || c == '_'));
        if (i < equals ? !in_name : c == 0 || c == '\r' || c == '\n')
            return false;
    }
    return equals > 0 && equals < option.n;
}

static void references_add(struct sieve_compiler *c, const struct sieve_op *op, struct sieve_strings values,
                           bool variable)
{
    for (size_t i = 0; i < values.count; i++)
        sieve_reference_add(
            c, op,
            (struct sieve_reference){.kind = SIEVE_REFERENCE_NOTIFY, .value = values.items[i], .variable = variable});
}

static bool method_compile(struct sieve_compiler *c, const struct sieve_op *op)
{
    const struct sieve_arg *method = sieve_op_arg(op, SLOT_METHOD);
    if (method->fragments) {
        references_add(c, op, (struct sieve_strings){method->items, 1}, true);
        return true;
    }
    struct sieve_notify n = {0};
    struct err_detail e;
    if (sieve_mailto_parse(method->items[0], &c->script->arena, &n, &e))
        return sieve_compile_fail(c, method->positions[0], "invalid notification method: %s", e.text);
    references_add(c, op, n.to, false);
    references_add(c, op, n.cc, false);
    if (n.to.count == 1 && n.cc.count == 0)
        sieve_action_note(c, op, SIEVE_NOTIFY, n.to.items[0]);
    return true;
}

static bool notify_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *from = sieve_op_arg(op, SLOT_FROM), *options = sieve_op_arg(op, SLOT_OPTIONS);
    const struct sieve_arg *importance = sieve_op_arg(op, SLOT_IMPORTANCE);
    struct sieve_mailbox mailbox;
    if (from && !from->fragments && !sieve_mailbox_parse(from->items[0], &c->temporary, &mailbox))
        return sieve_compile_fail(c, from->positions[0], "\"%.*s\" is not a valid address", SHOWN(from->items[0]));
    uint64_t level = IMPORTANCE_DEFAULT;
    if (importance && (importance->items[0].n != 1 || slice_u64(importance->items[0], 3, &level) || level == 0))
        return sieve_compile_fail(c, importance->positions[0], ":importance must be \"1\", \"2\" or \"3\"");
    op->operand = (uint32_t)level;
    for (size_t i = 0; options && i < options->count; i++)
        if (sieve_arg_constant(options, i) && !option_valid(options->items[i]))
            return sieve_compile_fail(c, options->positions[i], "an option must have the form name=value");
    return method_compile(c, op);
}

static bool strings_contain(struct sieve_strings strings, struct slice text)
{
    for (size_t i = 0; i < strings.count; i++)
        if (slice_eq(strings.items[i], text))
            return true;
    return false;
}

static bool already_notified(struct sieve_run *run, struct slice address)
{
    size_t count;
    const struct sieve_action *a = sieve_actions(run, &count);
    for (size_t i = 0; i < count; i++)
        if (a[i].kind == SIEVE_NOTIFY &&
            (strings_contain(a[i].notify.to, address) || strings_contain(a[i].notify.cc, address)))
            return true;
    return false;
}

/* Each address gets one notification for a message (RFC 5436 2.7). false: an address is not permitted. */
static bool recipients_filter(struct sieve_run *run, struct sieve_strings *recipients)
{
    struct slice *kept = arena_alloc(&run->arena, recipients->count * sizeof *kept);
    size_t count = 0;
    for (size_t i = 0; i < recipients->count; i++) {
        if (sieve_forward_check(run, recipients->items[i]) == SIEVE_FAILED)
            return false;
        if (!already_notified(run, recipients->items[i]))
            kept[count++] = recipients->items[i];
    }
    *recipients = (struct sieve_strings){kept, count};
    return true;
}

/* Rewrites the value of each field of the URI as one percent-encoded line. Text that is not a field is left out. */
static struct slice uri_repair(struct sieve_run *run, struct slice uri)
{
    AUTO_BUF out = {}, decoded = {}, line = {};
    size_t query = slice_find(uri, '?');
    uint8_t separator = '?';
    buf_append_slice(&out, slice_first(uri, query));
    for (struct slice rest = slice_from(uri, query + 1); rest.n > 0;) {
        struct slice field = slice_first(rest, slice_find(rest, '&')),
                     name = slice_first(field, slice_find(field, '='));
        rest = slice_from(rest, field.n + 1);
        if (name.n == field.n || !sieve_text_is_atom(name) || slice_find(name, ':') < name.n)
            continue;
        buf_clear(&decoded);
        buf_clear(&line);
        (void)percent_decode_append(slice_from(field, name.n + 1), &decoded); /* a stray "%" stands for itself */
        mime_line_write(buf_slice(&decoded), REPAIRED_VALUE_MAX, &line);
        buf_append_byte(&out, separator);
        percent_encode(name, PERCENT_UNRESERVED, &out);
        buf_append_byte(&out, '=');
        percent_encode(buf_slice(&line), PERCENT_UNRESERVED, &out);
        separator = '&';
    }
    uri = arena_copy(&run->scratch, buf_slice(&out));
    return uri;
}

static enum sieve_outcome notify_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_action action = {.kind = SIEVE_NOTIFY};
    struct sieve_notify *n = &action.notify;
    struct slice uri = sieve_string(run, SLOT_METHOD);
    struct sieve_mailbox from;
    struct err_detail e;
    n->from = sieve_string_keep(run, SLOT_FROM);
    sieve_charge(run, URI_STEPS + uri.n + n->from.n);
    int err = sieve_mailto_parse(uri, &run->arena, n, &e);
    if (err && sieve_tainted(run) && sieve_mailto_parse(uri_repair(run, uri), &run->arena, n, &e))
        return sieve_action_add(run, (struct sieve_action){.kind = SIEVE_NOTIFY,
                                                           .notify.importance = (uint8_t)op->operand,
                                                           .failure = "not a valid notification method"});
    if (err && !sieve_tainted(run))
        return sieve_fail(run, "invalid notification method \"%.*s\": %s", SHOWN(uri), e.text);
    if (sieve_op_has(op, SLOT_FROM) && !sieve_mailbox_parse(n->from, &run->scratch, &from)) {
        if (!sieve_tainted(run))
            return sieve_fail(run, "\"%.*s\" is not a valid address", SHOWN(n->from));
        n->from = (struct slice){0};
    }
    if (!recipients_filter(run, &n->to) || !recipients_filter(run, &n->cc))
        return SIEVE_FAILED;
    if (sieve_op_has(op, SLOT_MESSAGE))
        n->subject = sieve_string_keep(run, SLOT_MESSAGE);
    n->importance = (uint8_t)op->operand;
    return n->to.count + n->cc.count > 0 ? sieve_action_add(run, action) : SIEVE_TRUE;
}

static bool method_valid(struct sieve_run *run, struct slice uri)
{
    AUTO_ARENA arena = {};
    struct sieve_notify n = {0};
    int err = sieve_mailto_parse(uri, &arena, &n, NULL);
    sieve_charge(run, URI_STEPS + uri.n);
    return err == 0;
}

static enum sieve_outcome valid_method_run(struct sieve_run *run, const struct sieve_op *)
{
    struct sieve_strings uris = sieve_strings(run, SLOT_METHOD);
    if (!method_valid(run, uris.items[run->progress.item++]))
        return SIEVE_FALSE;
    return run->progress.item == uris.count ? SIEVE_TRUE : SIEVE_AGAIN;
}

/* RFC 5436 2.2: whether a recipient is online is not known. */
static enum sieve_outcome capability_run(struct sieve_run *run, const struct sieve_op *op)
{
    if (!run->progress.match.busy && (!slice_ieq(sieve_string(run, SLOT_NAMES), SLICE_LITERAL("online")) ||
                                      !method_valid(run, sieve_string(run, SLOT_METHOD))))
        return SIEVE_FALSE;
    return sieve_match_single(run, op, SLICE_LITERAL("maybe"));
}

static const struct sieve_tag notify_tags[] = {
    {"from", EXT_BASE, SLOT_FROM, ARG_STRING, 0},
    {"importance", EXT_BASE, SLOT_IMPORTANCE, ARG_NAME, 0},
    {"options", EXT_BASE, SLOT_OPTIONS, ARG_LIST, 0},
    {"message", EXT_BASE, SLOT_MESSAGE, ARG_STRING, 0},
    {0},
};

const struct sieve_command sieve_notify_commands[] = {
    {"notify", EXT_ENOTIFY, .needs = SIEVE_NEEDS_NOTIFY, .tags = {notify_tags},
     .parameters = {{"method", SLOT_METHOD, ARG_STRING, false}}, .compile = notify_compile, .run = notify_run},
    {"valid_notify_method", EXT_ENOTIFY, .test = true, .parameters = {{"URI list", SLOT_METHOD, ARG_LIST, false}},
     .run = valid_method_run},
    {"notify_method_capability", EXT_ENOTIFY, .test = true, .tags = {sieve_match_tags},
     .parameters = {{"URI", SLOT_METHOD, ARG_STRING, false},
                    {"capability", SLOT_NAMES, ARG_STRING, false},
                    {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = sieve_matching_compile, .run = capability_run},
    {0},
};
