/* fileinto (RFC 5228 4.1) with :copy (RFC 3894), and the extensions mailbox, mboxmetadata (RFC 5490 3) and special-use
 * (RFC 8579). */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

#include "base/utf8.h"
#include "protocol/mime/idn.h"

enum { SLOT_MAILBOX = SLOT_OWN, SLOT_USE, SLOT_COPY, SLOT_CREATE };
enum { NAME_MAX_BYTES = 4096, USE_MAX_BYTES = 64 };
enum { REPAIRED_BYTES_MAX = 1000, REPAIRED_LEVELS_MAX = 20 }; /* what the store accepts */

static bool name_valid(struct slice name)
{
    return name.n > 0 && name.n <= NAME_MAX_BYTES && utf8_is_line(name);
}

/* use-attr-ext = "\" atom (RFC 6154 6) */
static bool use_valid(struct slice use)
{
    return use.n <= USE_MAX_BYTES && slice_istarts(use, SLICE_LITERAL("\\")) && sieve_text_is_atom(slice_from(use, 1));
}

static bool uses_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *uses = sieve_op_arg(op, SLOT_USE);
    for (size_t i = 0; uses && i < uses->count; i++)
        if (sieve_arg_constant(uses, i) && !use_valid(uses->items[i]))
            return sieve_compile_fail(c, uses->positions[i],
                                      "\"%.*s\" is not a special-use attribute like \"\\\\Junk\"",
                                      SHOWN(uses->items[i]));
    return true;
}

static enum sieve_outcome use_fail(struct sieve_run *run, struct slice use)
{
    return sieve_fail(run, "\"%.*s\" is not a special-use attribute", SHOWN(use));
}

static void fileinto_note(struct sieve_compiler *c, const struct sieve_op *op, struct slice name)
{
    if (!name_valid(name))
        sieve_failure_note(c, op, "\"%.*s\" is not a valid mailbox name", SHOWN(name));
    if (slice_ieq(name, SLICE_LITERAL("INBOX")))
        name = SLICE_LITERAL("INBOX");
    else if (!sieve_op_has(op, SLOT_CREATE) && !sieve_op_has(op, SLOT_USE))
        sieve_mailbox_note(c, op, name);
    sieve_action_note(c, op, SIEVE_FILEINTO, name);
}

static bool fileinto_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *mailbox = sieve_op_arg(op, SLOT_MAILBOX);
    if (!mailbox->fragments && !utf8_valid(mailbox->items[0]))
        return sieve_compile_fail(c, mailbox->positions[0], "the mailbox name is not valid UTF-8");
    if (!mailbox->fragments)
        fileinto_note(c, op, mailbox->items[0]);
    return uses_compile(c, op);
}

static void level_repair(struct slice level, struct buf *out)
{
    if (level.n == 0 || slice_eq(level, SLICE_LITERAL(".")) || slice_eq(level, SLICE_LITERAL("..")))
        level = SLICE_LITERAL("_");
    while (level.n > 0) {
        int32_t code;
        struct slice character = utf8_take(&level, &code);
        buf_append_slice(out, utf8_is_control(code) ? SLICE_LITERAL("_") : character);
    }
}

/* Truncates a name that has text from the message, and writes "_" for each invalid character or level. */
static struct slice name_repair(struct sieve_run *run, struct slice name)
{
    struct buf *out = &run->unfolded;
    buf_clear(out);
    size_t max = idn_is_ascii(name) ? REPAIRED_BYTES_MAX : REPAIRED_BYTES_MAX / 3; /* NFC can triple it */
    name = sieve_text_cut(name, max);
    sieve_charge(run, name.n / 4);
    for (unsigned depth = 1;; depth++) {
        struct slice level = slice_first(name, slice_find(name, '/'));
        level_repair(level, out);
        if (level.n == name.n || buf_len(out) + sizeof "/..." > max)
            break;
        buf_append_byte(out, depth < REPAIRED_LEVELS_MAX ? '/' : '_');
        name = slice_from(name, level.n + 1);
    }
    return arena_copy(&run->arena, sieve_text_cut(buf_slice(out), max));
}

static enum sieve_outcome fileinto_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_action action = {.kind = SIEVE_FILEINTO, .copy = sieve_op_has(op, SLOT_COPY)};
    struct sieve_store *store = &action.store;
    struct slice name = sieve_string(run, SLOT_MAILBOX);
    bool repair = sieve_tainted(run) && !sieve_arg_constant(sieve_op_arg(op, SLOT_MAILBOX), 0);
    if (repair && name.n == 0 && !sieve_by_operator(run)) {
        action.failure = "the mailbox name is empty";
        return sieve_action_add(run, action);
    }
    store->mailbox = repair && name.n > 0 ? name_repair(run, name) : sieve_string_keep(run, SLOT_MAILBOX);
    store->special_use = sieve_string_keep(run, SLOT_USE);
    store->create = sieve_op_has(op, SLOT_CREATE);
    if (!name_valid(store->mailbox))
        return sieve_fail(run, "\"%.*s\" is not a valid mailbox name", SHOWN(store->mailbox));
    if (sieve_op_has(op, SLOT_USE) && !use_valid(store->special_use))
        return use_fail(run, store->special_use);
    if (slice_ieq(store->mailbox, SLICE_LITERAL("INBOX")))
        store->mailbox = SLICE_LITERAL("INBOX");
    sieve_charge(run, store->mailbox.n / SIEVE_BYTES_PER_STEP);
    return sieve_store_add(run, action);
}

/* One round of a test that is true if all of `count` mailboxes exist. */
static enum sieve_outcome mailbox_ask(struct sieve_run *run, struct slice name, struct slice use, size_t count)
{
    int answer = run->env.mailbox_exists ? run->env.mailbox_exists(run->env.arg, name, use) : 0;
    enum sieve_outcome outcome = sieve_answer(run, answer, "mailbox");
    return outcome == SIEVE_TRUE && ++run->progress.item < count ? SIEVE_AGAIN : outcome;
}

static enum sieve_outcome mailboxexists_run(struct sieve_run *run, const struct sieve_op *)
{
    struct sieve_strings names = sieve_strings(run, SLOT_MAILBOX);
    struct slice name = names.items[run->progress.item];
    return name_valid(name) ? mailbox_ask(run, name, (struct slice){0}, names.count) : SIEVE_FALSE;
}

static enum sieve_outcome specialuse_exists_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_strings uses = sieve_strings(run, SLOT_USE);
    struct slice name = sieve_string(run, SLOT_MAILBOX), use = uses.items[run->progress.item];
    if (sieve_op_has(op, SLOT_MAILBOX) && !name_valid(name))
        return SIEVE_FALSE;
    return use_valid(use) ? mailbox_ask(run, name, use, uses.count) : use_fail(run, use);
}

/* Reads an annotation into run->unfolded. */
static enum sieve_outcome annotation_ask(struct sieve_run *run, struct slice entry)
{
    struct slice name = sieve_string(run, SLOT_MAILBOX);
    buf_clear(&run->unfolded);
    if (!run->env.annotation || !name_valid(name))
        return SIEVE_FALSE;
    return sieve_answer(run, run->env.annotation(run->env.arg, name, entry, &run->unfolded), "annotation");
}

/* As in Pigeonhole, a missing annotation is false even for :count. */
static enum sieve_outcome metadata_run(struct sieve_run *run, const struct sieve_op *op)
{
    enum sieve_outcome found =
        run->progress.match.busy ? SIEVE_TRUE : annotation_ask(run, sieve_string(run, SLOT_NAMES));
    return found == SIEVE_TRUE ? sieve_match_single(run, op, buf_slice(&run->unfolded)) : found;
}

static enum sieve_outcome metadataexists_run(struct sieve_run *run, const struct sieve_op *)
{
    struct sieve_strings entries = sieve_strings(run, SLOT_NAMES);
    enum sieve_outcome outcome = annotation_ask(run, entries.items[run->progress.item]);
    return outcome == SIEVE_TRUE && ++run->progress.item < entries.count ? SIEVE_AGAIN : outcome;
}

static const struct sieve_tag fileinto_tags[] = {
    {"copy", EXT_COPY, SLOT_COPY, ARG_NONE, 0},
    {"create", EXT_MAILBOX, SLOT_CREATE, ARG_NONE, 0},
    {"flags", EXT_IMAP4FLAGS, SLOT_FLAGS, ARG_LIST, 0},
    {"specialuse", EXT_SPECIAL_USE, SLOT_USE, ARG_STRING, 0},
    {0},
};

const struct sieve_command sieve_mailbox_commands[] = {
    {"fileinto", EXT_FILEINTO, .tags = {fileinto_tags}, .parameters = {{"mailbox", SLOT_MAILBOX, ARG_STRING, false}},
     .compile = fileinto_compile, .run = fileinto_run},
    {"mailboxexists", EXT_MAILBOX, .test = true, .needs = SIEVE_NEEDS_MAILBOXES,
     .parameters = {{"mailbox list", SLOT_MAILBOX, ARG_LIST, false}}, .run = mailboxexists_run},
    {"metadata", EXT_MBOXMETADATA, .test = true, .needs = SIEVE_NEEDS_MAILBOXES, .tags = {sieve_match_tags},
     .parameters = {{"mailbox", SLOT_MAILBOX, ARG_STRING, false},
                    {"annotation name", SLOT_NAMES, ARG_STRING, false},
                    {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = sieve_matching_compile, .run = metadata_run},
    {"metadataexists", EXT_MBOXMETADATA, .test = true, .needs = SIEVE_NEEDS_MAILBOXES,
     .parameters = {{"mailbox", SLOT_MAILBOX, ARG_STRING, false}, {"annotation list", SLOT_NAMES, ARG_LIST, false}},
     .run = metadataexists_run},
    {"specialuse_exists", EXT_SPECIAL_USE, .test = true, .needs = SIEVE_NEEDS_MAILBOXES,
     .parameters = {{"mailbox", SLOT_MAILBOX, ARG_STRING, true}, {"attribute list", SLOT_USE, ARG_LIST, false}},
     .compile = uses_compile, .run = specialuse_exists_run},
    {0},
};
