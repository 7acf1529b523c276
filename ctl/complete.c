#include "ctl/complete.h"

#include "base/split.h"
#include "ctl/help.h"
#include "ctl/options.h"
#include "protocol/admin/codec.h"

static void offer(struct slice word, const char *begun, struct buf *out)
{
    size_t n = strlen(begun);

    if (word.n == 0 || word.n < n || memcmp(word.p, begun, n) != 0)
        return;
    buf_append_slice(out, word);
    buf_append_byte(out, '\n');
}

/* group "": the first words of all verbs; else the next ones of a group's. */
static void verbs_offer(const char *group, const char *begun, struct buf *out)
{
    struct slice before = {0};
    size_t n = strlen(group);

    for (size_t i = 0; i < admin_verb_n; i++) {
        const char *name = admin_verbs[i].name;
        struct slice rest = slice_from(slice_str(name), n ? n + 1 : 0), word = slice_word(&rest);
        if ((n > 0 && (strncmp(name, group, n) != 0 || name[n] != ' ')) || slice_eq(word, before))
            continue;
        offer(word, begun, out);
        before = word;
    }
}

static void choices_offer(const struct admin_arg *a, const char *begun, struct buf *out)
{
    struct slice rest = slice_str(a->choices ? a->choices : "");

    while (rest.n > 0) {
        struct slice one = split_next(&rest, ' ');
        offer(one, begun, out);
    }
}

/* They stand in the usage, as "[--quota". */
void complete_options(const struct admin_verb *verb, const char *begun, struct buf *out)
{
    AUTO_BUF usage = {};

    if (verb)
        help_usage(verb, &usage);
    buf_append_str(&usage, " --json --timeout --socket --help");
    buf_append_str(&usage, verb ? " --time-zone" : " --time-zone --server --version");
    if (verb && admin_verb_arg(verb, "dry_run")) /* its usage has --preview */
        buf_append_str(&usage, " --dry-run");
    else if (verb && verb->preview)
        buf_append_str(&usage, " --preview --dry-run");
    for (struct slice rest = buf_slice(&usage); rest.n > 0;) {
        size_t n = slice_span(rest, "-abcdefghijklmnopqrstuvwxyz");
        if (n > 2 && rest.p[0] == '-' && rest.p[1] == '-')
            offer(slice_first(rest, n), begun, out);
        rest = slice_from(rest, n + 1);
    }
}

static const struct admin_arg *arg_next(const struct options *o)
{
    for (const struct admin_arg *a = o->verb->args; a < o->verb->args + ADMIN_ARGS_MAX && a->name; a++)
        if (a->positional && !json_object_get(o->args, a->name))
            return a;
    return NULL;
}

void complete_write(int argc, char **argv, struct buf *out)
{
    struct options o;
    struct err_detail ignored;
    const char *begun = argc > 1 ? argv[argc - 1] : "";
    bool waits_for_value = options_parse(argc > 1 ? argc - 1 : 1, argv, &o, &ignored) != 0;

    if (!o.verb && !waits_for_value) {
        verbs_offer(o.name, begun, out);
    } else if (o.verb && begun[0] == '-' && !waits_for_value) {
        complete_options(o.verb, begun, out);
    } else if (o.verb) {
        const struct admin_arg *a = waits_for_value ? option_arg(o.verb, argv[argc - 2]) : arg_next(&o);
        if (a)
            choices_offer(a, begun, out);
    }
    options_close(&o);
}
