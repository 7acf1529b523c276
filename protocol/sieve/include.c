/* The include extension (RFC 6609). Included scripts are fetched when a run reaches them, so the order in which scripts
 * are uploaded does not matter. */
#include "protocol/sieve/compiler.h"
#include "protocol/sieve/run.h"

enum { SLOT_LOCATION = SLOT_OWN, SLOT_ONCE, SLOT_OPTIONAL };
enum { LOCATION_PERSONAL, LOCATION_GLOBAL };
enum { SCRIPT_NAME_MAX = 512 };

static bool include_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *arg = sieve_op_arg(op, SLOT_NAMES);
    struct slice name = arg->items[0];
    if (arg->fragments)
        return sieve_compile_fail(c, arg->positions[0], "the name of an included script cannot contain variables");
    if (name.n == 0 || name.n > SCRIPT_NAME_MAX || !utf8_is_line(name))
        return sieve_compile_fail(c, arg->positions[0], "\"%.*s\" is not a valid script name", SHOWN(name));
    sieve_reference_add(c, op,
                        (struct sieve_reference){.kind = SIEVE_REFERENCE_INCLUDE,
                                                 .value = name,
                                                 .global = sieve_op_tag(op, SLOT_LOCATION) == LOCATION_GLOBAL,
                                                 .optional = sieve_op_has(op, SLOT_OPTIONAL)});
    return true;
}

/* The script, if this stage has included it before. *count_r is the number of scripts that it has included. */
static struct sieve_script *included_find(struct sieve_run *run, struct slice name, bool global, size_t *count_r)
{
    const struct sieve_included *included = (const struct sieve_included *)buf_slice(&run->included).p;
    *count_r = 0;
    if (!included)
        return NULL;
    for (size_t i = buf_len(&run->included) / sizeof *included; i > 0 && included[i - 1].stage == run->stage.index;
         i--) {
        sieve_charge(run, 1);
        if (included[i - 1].global == global && slice_eq(included[i - 1].name, name))
            return included[i - 1].script;
        ++*count_r;
    }
    return NULL;
}

/* The stage's own script did not come from an include, so it is recognized by its name and its source. */
static bool is_running(const struct sieve_run *run, const struct sieve_script *script, struct slice name)
{
    for (unsigned i = 0; i < run->depth; i++)
        if (run->frames[i].script->checksum == script->checksum && slice_eq(run->frames[i].name, name))
            return true;
    return false;
}

/* SIEVE_FALSE: there is no such script. */
static enum sieve_outcome script_fetch(struct sieve_run *run, struct sieve_included *included)
{
    int err = ERR_NOTFOUND;
    if (run->env.include)
        err = run->env.include(run->env.arg, included->name, included->global, &included->script);
    if (err == ERR_INVALID)
        return sieve_fail(run, "the included script \"%.*s\" has errors", SHOWN(included->name));
    if (!err)
        buf_append(&run->included, included, sizeof *included);
    return sieve_answer(run, err == ERR_NOTFOUND ? 0 : err ? err : 1, "included script");
}

static enum sieve_outcome include_run(struct sieve_run *run, const struct sieve_op *op)
{
    struct sieve_included included = {
        .name = sieve_string(run, SLOT_NAMES),
        .global = sieve_op_tag(op, SLOT_LOCATION) == LOCATION_GLOBAL,
        .stage = run->stage.index,
    };
    bool once = sieve_op_has(op, SLOT_ONCE);
    size_t count;
    included.script = included_find(run, included.name, included.global, &count);
    if (included.script && once)
        return SIEVE_TRUE;
    if (!included.script && count == SIEVE_INCLUDES_MAX)
        return sieve_fail(run, "more than %d included scripts", SIEVE_INCLUDES_MAX);
    enum sieve_outcome outcome = included.script ? SIEVE_TRUE : script_fetch(run, &included);
    if (outcome == SIEVE_FALSE && !sieve_op_has(op, SLOT_OPTIONAL))
        return sieve_fail(run, "the %s script \"%.*s\" does not exist", included.global ? "global" : "personal",
                          SHOWN(included.name));
    if (outcome != SIEVE_TRUE)
        return outcome == SIEVE_FALSE ? SIEVE_TRUE : outcome;
    ENSURE(included.script != NULL);
    if (is_running(run, included.script, included.name))
        return once ? SIEVE_TRUE : sieve_fail(run, "the script \"%.*s\" includes itself", SHOWN(included.name));
    if (run->depth == COUNT_OF(run->frames))
        return sieve_fail(run, "includes are nested more than %d deep", SIEVE_INCLUDE_DEPTH_MAX);
    return sieve_frame_push(run, included.script, included.name);
}

static enum sieve_outcome return_run(struct sieve_run *run, const struct sieve_op *)
{
    run->op = NULL;
    return SIEVE_MOVED;
}

static bool global_compile(struct sieve_compiler *c, struct sieve_op *op)
{
    const struct sieve_arg *names = sieve_op_arg(op, SLOT_NAMES);
    bool ok = sieve_extension_check(c, EXT_VARIABLES, op->at, "", "global");
    for (size_t i = 0; ok && i < names->count; i++)
        ok = sieve_global_declare(c, names, i);
    return ok;
}

static const struct sieve_tag include_tags[] = {
    {"personal", EXT_BASE, SLOT_LOCATION, ARG_NONE, LOCATION_PERSONAL},
    {"global", EXT_BASE, SLOT_LOCATION, ARG_NONE, LOCATION_GLOBAL},
    {"once", EXT_BASE, SLOT_ONCE, ARG_NONE, 0},
    {"optional", EXT_BASE, SLOT_OPTIONAL, ARG_NONE, 0},
    {0},
};

const struct sieve_command sieve_include_commands[] = {
    {"include", EXT_INCLUDE, .needs = SIEVE_NEEDS_INCLUDES, .tags = {include_tags},
     .parameters = {{"script name", SLOT_NAMES, ARG_STRING, false}}, .compile = include_compile, .run = include_run},
    {"return", EXT_INCLUDE, .compile = sieve_end_compile, .run = return_run},
    {"global", EXT_INCLUDE, .parameters = {{"variable list", SLOT_NAMES, ARG_NAMES, false}}, .compile = global_compile},
    {0},
};
