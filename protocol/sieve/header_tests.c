/* The tests header, address, envelope, exists and size (RFC 5228 5), with subaddresses (RFC 5233) and the MIME options
 * (RFC 5703 4). */
#include "protocol/sieve/compiler.h"
#include "base/subaddress.h"
#include "base/text.h"
#include "protocol/sieve/run.h"

enum { SLOT_OPTION = SLOT_OWN, SLOT_LIMIT };
enum address_part { PART_ALL, PART_LOCAL, PART_DOMAIN, PART_USER, PART_DETAIL };
enum mime_option { OPTION_NONE, OPTION_TYPE, OPTION_SUBTYPE, OPTION_CONTENT_TYPE, OPTION_PARAM };
enum { SIZE_OVER = 1, SIZE_UNDER };

/* ---- header ---- */

static bool header_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    if (sieve_op_has(op, SLOT_OPTION) && !sieve_op_has(op, SLOT_MIME))
        return sieve_compile_fail(c, op->at, ":type, :subtype, :contenttype and :param need :mime");
    return sieve_fields_compile(c, op);
}

static enum sieve_outcome text_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    const struct sieve_field *field;
    enum sieve_outcome outcome = sieve_field_next(run, op, &field);
    if (outcome == SIEVE_TRUE)
        *value_r = sieve_field_text(field);
    return outcome;
}

/* RFC 5703 4.1. A disposition has no subtype, and other fields have no type. */
static enum sieve_outcome type_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    const struct sieve_field *field;
    enum sieve_outcome outcome = sieve_field_next(run, op, &field);
    if (outcome != SIEVE_TRUE)
        return outcome;
    struct sieve_strings names = sieve_strings(run, SLOT_NAMES);
    struct slice name = names.items[(run->progress.cursor.name + names.count - 1) % names.count];
    struct slice token =
        words_have("content-type content-disposition", name) ? sieve_field_mime(field)->token : (struct slice){0};
    size_t slash = slice_find(token, '/');
    unsigned option = sieve_op_tag(op, SLOT_OPTION);
    sieve_charge(run, token.n / SIEVE_BYTES_PER_STEP);
    *value_r = option == OPTION_TYPE      ? slice_first(token, slash)
               : option == OPTION_SUBTYPE ? slice_from(token, slash + 1)
                                          : token;
    return SIEVE_TRUE;
}

/* Makes progress.field the next field if the previous one is finished. */
static enum sieve_outcome field_hold(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_progress *p = &run->progress;
    if (p->field)
        return SIEVE_TRUE;
    p->item = 0;
    return sieve_field_next(run, op, &p->field);
}

static enum sieve_outcome param_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    struct sieve_progress *p = &run->progress;
    enum sieve_outcome outcome = field_hold(run, op);
    if (outcome != SIEVE_TRUE)
        return outcome;
    const struct mime_value *mime = sieve_field_mime(p->field);
    if (p->item == mime->n) {
        p->field = NULL;
        return SIEVE_AGAIN;
    }
    const struct mime_param *param = &mime->params[p->item++];
    struct sieve_strings wanted = sieve_strings(run, SLOT_OPTION);
    for (size_t i = 0; i < wanted.count; i++) {
        sieve_charge(run, 1 + wanted.items[i].n / SIEVE_BYTES_PER_STEP);
        if (slice_ieq(param->name, wanted.items[i])) {
            *value_r = param->value;
            return SIEVE_TRUE;
        }
    }
    return SIEVE_AGAIN;
}

static enum sieve_outcome header_run(struct sieve_run *run, const struct sieve_op *op)
{
    unsigned option = sieve_op_tag(op, SLOT_OPTION);
    return sieve_match_values(run, op,
                              option == OPTION_NONE    ? text_next
                              : option == OPTION_PARAM ? param_next
                                                       : type_next);
}

/* ---- address and envelope ---- */

/* Returns SIEVE_AGAIN if the address has no such part. An empty address has all parts, and :count counts addresses. */
static enum sieve_outcome part_select(struct sieve_run *run, const struct sieve_op *op, struct sieve_address address,
                                      struct slice *value_r)
{
    unsigned part = sieve_op_tag(op, SLOT_OPTION);
    *value_r = address.all;
    if (part == PART_ALL || address.all.n == 0 || op->matching->type == MATCH_COUNT)
        return SIEVE_TRUE;
    if (!address.local.p)
        return SIEVE_AGAIN;
    if (part == PART_DOMAIN || part == PART_LOCAL) {
        *value_r = part == PART_DOMAIN ? address.domain : address.local;
        return SIEVE_TRUE;
    }
    const struct slice delimiters = run->env.delimiters.p ? run->env.delimiters : SUBADDRESS_DEFAULT;
    size_t separator = subaddress_split(delimiters, address.local, run->env.user);
    sieve_charge(run, (delimiters.n > 1 ? delimiters.n * address.local.n : separator) / SIEVE_BYTES_PER_STEP);
    *value_r = part == PART_USER ? slice_first(address.local, separator) : slice_from(address.local, separator + 1);
    return part == PART_USER || separator < address.local.n ? SIEVE_TRUE : SIEVE_AGAIN;
}

/* RFC 5228 5.1 restricts the test to fields that hold addresses. */
static bool holds_addresses(struct slice name)
{
    static const char names[] = "from to cc bcc sender return-path x-admin x-beenthere for-approval for-handling "
                                "for-comment return-receipt-requested";
    /* Reply-To, Delivered-To, X-Original-To, Resent-Cc, X-Envelope-From, Registered-Mail-Reply-Requested-By... */
    static const char *const endings[] = {"-to", "-from", "-sender", "-cc", "-bcc", "-recipient", "-requested-by"};
    for (size_t i = 0; i < COUNT_OF(endings); i++) {
        struct slice ending = slice_str(endings[i]);
        if (name.n > ending.n && slice_ieq(slice_from(name, name.n - ending.n), ending))
            return true;
    }
    return words_have(names, name);
}

static bool address_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *names = sieve_op_arg(op, SLOT_NAMES);
    for (size_t i = 0; i < names->count && !sieve_op_has(op, SLOT_MIME); i++)
        if (sieve_arg_constant(names, i) && !holds_addresses(names->items[i]))
            return sieve_compile_fail(c, names->positions[i], "\"%.*s\" is not an address field; use the header test",
                                      SHOWN(names->items[i]));
    return sieve_fields_compile(c, op);
}

static enum sieve_outcome address_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    struct sieve_progress *p = &run->progress;
    enum sieve_outcome outcome = field_hold(run, op);
    if (outcome != SIEVE_TRUE)
        return outcome;
    struct sieve_addresses addresses = sieve_field_addresses(p->field);
    size_t item = p->item++;
    if (p->item >= addresses.n)
        p->field = NULL;
    /* A field without addresses is matched as text, but does not count. */
    if (item == addresses.n || (op->matching->type == MATCH_COUNT && addresses.v[item].domain.n == 0))
        return SIEVE_AGAIN;
    return part_select(run, op, addresses.v[item], value_r);
}

static bool envelope_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *names = sieve_op_arg(op, SLOT_NAMES);
    for (size_t i = 0; i < names->count; i++)
        if (sieve_arg_constant(names, i) && !words_have("from to auth", names->items[i]))
            return sieve_compile_fail(c, names->positions[i],
                                      "the envelope part must be from, to or auth, not \"%.*s\"",
                                      SHOWN(names->items[i]));
    return sieve_matching_compile(c, op);
}

static struct slice local_part_unquote(struct sieve_run *run, struct slice local)
{
    if (local.n < 2 || local.p[0] != '"')
        return local;
    buf_clear(&run->unfolded);
    for (size_t i = 1; i + 1 < local.n; i++) {
        i += local.p[i] == '\\';
        buf_append_byte(&run->unfolded, local.p[i]);
    }
    return buf_len(&run->unfolded) ? buf_slice(&run->unfolded) : slice_first(local, 0);
}

static enum sieve_outcome envelope_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    struct sieve_strings names = sieve_strings(run, SLOT_NAMES);
    if (run->progress.item == names.count)
        return SIEVE_FALSE;
    struct slice name = names.items[run->progress.item++];
    static const char *const envelope_parts[] = {"from", "to", "auth"};
    const struct slice values[] = {run->env.from, run->env.to, run->env.auth};
    size_t part = 0;
    while (part < COUNT_OF(values) && !slice_ieq(name, slice_str(envelope_parts[part])))
        part++;
    if (part == COUNT_OF(values))
        return SIEVE_AGAIN;
    bool recipient = slice_ieq(name, SLICE_LITERAL("to"));
    run->result.read_recipient |= recipient;
    run->result.operator_read_recipient |= recipient && sieve_by_operator(run);
    struct sieve_address address = {.all = values[part]};
    /* The null sender is matched as the empty string (RFC 5228 5.4), but does not count (RFC 5231 4.2). */
    if (address.all.n == 0 && (part > 0 || op->matching->type == MATCH_COUNT))
        return SIEVE_AGAIN;
    const uint8_t *at = address.all.n ? memrchr(address.all.p, '@', address.all.n) : NULL;
    if (at) {
        address.local = local_part_unquote(run, slice_first(address.all, (size_t)(at - address.all.p)));
        address.domain = slice_from(address.all, (size_t)(at - address.all.p) + 1);
    }
    return part_select(run, op, address, value_r);
}

/* ---- exists and size ---- */

/* With :anychild, each field must be in some part. */
static enum sieve_outcome exists_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_progress *p = &run->progress;
    struct sieve_strings names = sieve_strings(run, SLOT_NAMES);
    struct sieve_loop parts = sieve_parts_of(run, op);
    struct sieve_fields fields;
    int err = sieve_view_fields(run->view, parts.part + (uint32_t)p->subitem, names.items[p->item], &fields);
    if (err)
        return sieve_read_error(run, err);
    sieve_charge(run, 1 + names.items[p->item].n / SIEVE_BYTES_PER_STEP + fields.n / 4);
    if (fields.n == 0)
        return parts.part + ++p->subitem == parts.end ? SIEVE_FALSE : SIEVE_AGAIN;
    p->subitem = 0;
    return ++p->item == names.count ? SIEVE_TRUE : SIEVE_AGAIN;
}

static bool size_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    return sieve_op_has(op, SLOT_OPTION) || sieve_compile_fail(c, op->at, "size needs :over or :under");
}

static enum sieve_outcome size_run(struct sieve_run *run, const struct sieve_op *op)
{
    uint64_t size = sieve_view_size(run->view), limit = sieve_op_arg(op, SLOT_LIMIT)->number;
    return (sieve_op_tag(op, SLOT_OPTION) == SIZE_OVER ? size > limit : size < limit) ? SIEVE_TRUE : SIEVE_FALSE;
}

static const struct sieve_tag mime_tags[] = {
    {"mime", EXT_MIME, SLOT_MIME, ARG_NONE, 0},
    {"anychild", EXT_MIME, SLOT_ANYCHILD, ARG_NONE, 0},
    {0},
};
static const struct sieve_tag mime_option_tags[] = {
    {"type", EXT_MIME, SLOT_OPTION, ARG_NONE, OPTION_TYPE},
    {"subtype", EXT_MIME, SLOT_OPTION, ARG_NONE, OPTION_SUBTYPE},
    {"contenttype", EXT_MIME, SLOT_OPTION, ARG_NONE, OPTION_CONTENT_TYPE},
    {"param", EXT_MIME, SLOT_OPTION, ARG_LIST, OPTION_PARAM},
    {0},
};
static const struct sieve_tag part_tags[] = {
    {"all", EXT_BASE, SLOT_OPTION, ARG_NONE, PART_ALL},
    {"localpart", EXT_BASE, SLOT_OPTION, ARG_NONE, PART_LOCAL},
    {"domain", EXT_BASE, SLOT_OPTION, ARG_NONE, PART_DOMAIN},
    {"user", EXT_SUBADDRESS, SLOT_OPTION, ARG_NONE, PART_USER},
    {"detail", EXT_SUBADDRESS, SLOT_OPTION, ARG_NONE, PART_DETAIL},
    {0},
};
static const struct sieve_tag size_tags[] = {
    {"over", EXT_BASE, SLOT_OPTION, ARG_NONE, SIZE_OVER},
    {"under", EXT_BASE, SLOT_OPTION, ARG_NONE, SIZE_UNDER},
    {0},
};

const struct sieve_command sieve_header_commands[] = {
    {"header", .test = true, .tags = {sieve_match_tags, sieve_index_tags, mime_tags, mime_option_tags},
     .parameters = {{"header list", SLOT_NAMES, ARG_LIST, false}, {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = header_compile, .run = header_run},
    {"address", .test = true, .tags = {sieve_match_tags, part_tags, sieve_index_tags, mime_tags},
     .parameters = {{"header list", SLOT_NAMES, ARG_LIST, false}, {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = address_compile, .run = sieve_source_run, .source = address_next},
    {"envelope", EXT_ENVELOPE, .needs = SIEVE_NEEDS_ENVELOPE, .test = true, .tags = {sieve_match_tags, part_tags},
     .parameters = {{"envelope part", SLOT_NAMES, ARG_LIST, false}, {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = envelope_compile, .run = sieve_source_run, .source = envelope_next},
    {"exists", .test = true, .tags = {mime_tags}, .parameters = {{"header list", SLOT_NAMES, ARG_LIST, false}},
     .compile = sieve_fields_compile, .run = exists_run},
    {"size", .test = true, .tags = {size_tags}, .parameters = {{"limit", SLOT_LIMIT, ARG_NUMBER, false}},
     .compile = size_compile, .run = size_run},
    {0},
};
