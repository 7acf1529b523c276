/* The vacation action (RFC 5230, 6131). It only collects the arguments; compose.h decides on the reply and writes it. */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/compose_address.h"
#include "protocol/sieve/run.h"
#include "protocol/smtp/srs.h"

enum { SLOT_PERIOD = SLOT_OWN, SLOT_SUBJECT, SLOT_FROM, SLOT_ADDRESSES, SLOT_HANDLE, SLOT_REASON };
enum { PERIOD_DAYS = 1, PERIOD_SECONDS };
enum { DAY_SECONDS = 86400, DAYS_DEFAULT = 7, DAYS_MAX = 366, ADDRESSES_MAX = 1000 };

static bool vacation_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *from = sieve_op_arg(op, SLOT_FROM), *addresses = sieve_op_arg(op, SLOT_ADDRESSES);
    struct sieve_mailbox mailbox;
    if (from && !from->fragments && !sieve_mailbox_parse(from->items[0], &c->temporary, &mailbox))
        return sieve_compile_fail(c, from->positions[0], "\"%.*s\" is not a valid address", SHOWN(from->items[0]));
    if (addresses && addresses->count > ADDRESSES_MAX)
        return sieve_compile_fail(c, addresses->positions[0], ":addresses has more than %d items", ADDRESSES_MAX);
    sieve_action_note(c, op, SIEVE_VACATION, (struct slice){0});
    return true;
}

/* Values out of range are replaced with the nearest one (RFC 5230 4.1). */
static uint32_t period_seconds(const struct sieve_op *op)
{
    const struct sieve_arg *period = sieve_op_arg(op, SLOT_PERIOD);
    const uint64_t max = (uint64_t)DAYS_MAX * DAY_SECONDS;
    uint64_t n = !period ? DAYS_DEFAULT : period->number > max ? max : period->number;
    if (!period || period->value == PERIOD_DAYS)
        n = (n ? n : 1) * DAY_SECONDS;
    return (uint32_t)(n > max ? max : n);
}

static struct slice unexpanded(const struct sieve_op *op, unsigned slot)
{
    return sieve_op_has(op, slot) ? sieve_op_arg(op, slot)->items[0] : (struct slice){0};
}

/* RFC 5230 4.2. The default handle is made before variables are expanded, or each subject would get its own reply. */
static void key_make(struct sieve_run *run, const struct sieve_op *op, uint8_t key_r[SIEVE_HASH_SIZE])
{
    char original[SRS_ADDRESS_MAX];
    struct slice sender = arena_lower(&run->scratch, srs_original(run->env.from, original));
    const struct slice named[] = {sender, sieve_string(run, SLOT_HANDLE)};
    const struct slice derived[] = {sender, unexpanded(op, SLOT_REASON), unexpanded(op, SLOT_SUBJECT),
                                    unexpanded(op, SLOT_FROM), slice_str(sieve_op_has(op, SLOT_MIME) ? "mime" : "")};
    if (sieve_op_has(op, SLOT_HANDLE))
        sieve_text_hash(named, COUNT_OF(named), key_r);
    else
        sieve_text_hash(derived, COUNT_OF(derived), key_r);
}

/* Invalid ones cannot be a recipient of the message, and are left out. */
static struct sieve_strings addresses_parse(struct sieve_run *run)
{
    struct sieve_strings texts = sieve_strings(run, SLOT_ADDRESSES);
    struct slice *addresses = arena_alloc(&run->arena, texts.count * sizeof *addresses);
    size_t count = 0;
    for (size_t i = 0; i < texts.count; i++) {
        struct sieve_mailbox mailbox;
        sieve_charge(run, texts.items[i].n);
        if (sieve_mailbox_parse(texts.items[i], &run->arena, &mailbox))
            addresses[count++] = mailbox.address;
    }
    return (struct sieve_strings){addresses, count};
}

static enum sieve_outcome vacation_run(struct sieve_run *run, const struct sieve_op *op)
{
    const struct sieve_action *earlier = sieve_action_find(run, 0, SIEVE_VACATION);
    if (earlier && earlier->origin.stage != run->stage.index)
        return SIEVE_TRUE;
    struct sieve_action action = {.kind = SIEVE_VACATION};
    struct sieve_vacation *v = &action.vacation;
    struct sieve_mailbox from;
    v->reason = sieve_string_keep(run, SLOT_REASON);
    v->subject = sieve_string_keep(run, SLOT_SUBJECT);
    if (sieve_op_has(op, SLOT_FROM) && sieve_mailbox_parse(sieve_string(run, SLOT_FROM), &run->scratch, &from))
        v->from = sieve_string_keep(run, SLOT_FROM);
    v->addresses = addresses_parse(run);
    v->mime = sieve_op_has(op, SLOT_MIME);
    v->seconds = period_seconds(op);
    key_make(run, op, v->key);
    sieve_charge(run, 40 + v->reason.n / 8);
    return sieve_action_add(run, action);
}

static const struct sieve_tag vacation_tags[] = {
    {"days", EXT_BASE, SLOT_PERIOD, ARG_NUMBER, PERIOD_DAYS},
    {"seconds", EXT_VACATION_SECONDS, SLOT_PERIOD, ARG_NUMBER, PERIOD_SECONDS},
    {"subject", EXT_BASE, SLOT_SUBJECT, ARG_STRING, 0},
    {"from", EXT_BASE, SLOT_FROM, ARG_STRING, 0},
    {"addresses", EXT_BASE, SLOT_ADDRESSES, ARG_LIST, 0},
    {"mime", EXT_BASE, SLOT_MIME, ARG_NONE, 0},
    {"handle", EXT_BASE, SLOT_HANDLE, ARG_STRING, 0},
    {0},
};

const struct sieve_command sieve_vacation_commands[] = {
    {"vacation", EXT_VACATION, .needs = SIEVE_NEEDS_VACATION, .tags = {vacation_tags},
     .parameters = {{"reason", SLOT_REASON, ARG_STRING, false}}, .compile = vacation_compile, .run = vacation_run},
    {0},
};
