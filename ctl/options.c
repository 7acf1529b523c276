#include "ctl/options.h"

#include "ctl/setting_pairs.h"
#include "ctl/suggest.h"
#include "protocol/admin/codec.h"
#include "protocol/admin/duration.h"
#include "protocol/admin/size.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum ctl_exit exit_of_error(int code)
{
    switch (code) {
    case 0:
        return CTL_OK;
    case ERR_INVALID:
        return CTL_USAGE;
    case ERR_NOTFOUND:
        return CTL_NOTFOUND;
    case ERR_UNAVAILABLE:
    case ERR_TIMEOUT:
    case ERR_BUSY:
    case ERR_NOTLEADER:
    case ERR_CANCELED:
    case ERR_CLOSED:
        return CTL_UNAVAILABLE;
    case ERR_DENIED:
    case ERR_EXISTS:
    case ERR_CONFLICT:
    case ERR_QUOTA:
    case ERR_MESSAGES:
    case ERR_NOSPACE:
    case ERR_VERSION:
        return CTL_REFUSED;
    default:
        return CTL_FAILED;
    }
}

static void map_name(const char *arg, char *out, size_t n, const char *prefix, bool upper)
{
    snprintf(out, n, "%s%s", prefix, arg);
    for (char *c = out; *c; c++) {
        if (*c == '_')
            *c = '-';
        else if (upper && *c >= 'a' && *c <= 'z')
            *c = (char)(*c - 'a' + 'A');
    }
}

void option_name(const char *arg, char *out, size_t n)
{
    map_name(arg, out, n, "--", false);
}

void placeholder_name(const char *arg, char *out, size_t n)
{
    map_name(arg, out, n, "", true);
}

const struct admin_arg *option_arg(const struct admin_verb *verb, const char *option)
{
    char name[64];

    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        option_name(a->name, name, sizeof(name));
        if (a->type != ADMIN_PASSWORD && !a->inner && strcmp(name, option) == 0)
            return a;
    }
    return NULL;
}

/* ---- options ---- */

struct words {
    int argc, at;
    char **argv;
    const char *word[1100]; /* what is no option */
    unsigned n;
};

/* The value of option `name`: after "=", or the next word. */
static int value_take(struct words *w, const char *name, const char *after, const char **value_r,
                      struct err_detail *detail)
{
    if (after)
        *value_r = after;
    else if (w->at + 1 < w->argc)
        *value_r = w->argv[++w->at];
    else
        return err_set(detail, ERR_INVALID, "%s requires a value", name);
    return 0;
}

static bool *switch_find(struct options *o, const char *name)
{
    const struct {
        const char *name;
        bool *value;
    } switches[] = {{"--json", &o->json},       {"--yes", &o->yes},        {"-y", &o->yes},
                    {"--wait", &o->wait},       {"--watch", &o->watch},    {"--password-stdin", &o->password_stdin},
                    {"--help", &o->help},       {"-h", &o->help},          {"--version", &o->version},
                    {"--preview", &o->preview}, {"--dry-run", &o->preview}};

    for (size_t i = 0; i < sizeof(switches) / sizeof(switches[0]); i++)
        if (strcmp(name, switches[i].name) == 0)
            return switches[i].value;
    return NULL;
}

/* maild has another folder to start from. */
static json_t *path_absolute(const char *text)
{
    char here[PATH_MAX];

    if (text[0] == '/' || !getcwd(here, sizeof(here)))
        return json_string(text);
    return json_sprintf("%s/%s", here, text);
}

static int arg_set(struct options *o, const struct admin_arg *a, const char *text, struct err_detail *detail)
{
    char name[64];
    uint64_t size;
    json_t *value;

    if (a->type == ADMIN_TOKEN)
        return err_set(detail, ERR_INVALID,
                       "a token is not accepted as an argument, because other users can see a command line: omit it "
                       "to be prompted, or pass it on standard input");
    placeholder_name(a->name, name, sizeof(name));
    if (a->unit_s && duration_parse_units(slice_str(text), a->unit_s, UINT32_MAX, &size) == 0) {
        value =
            a->type == ADMIN_COUNT ? json_integer((json_int_t)size) : json_sprintf("%llu", (unsigned long long)size);
    } else if (a->type == ADMIN_COUNT) {
        if (slice_u64(slice_str(text), UINT32_MAX, &size) != 0)
            return err_set(detail, ERR_INVALID, "%s: %s is not a number%s", name, text,
                           a->unit_s == 86400 ? " or a duration in whole days"
                           : a->unit_s == 60  ? " or a duration in whole minutes"
                           : a->unit_s        ? " or a duration in seconds"
                                              : "");
        value = json_integer((json_int_t)size);
    } else if (a->type == ADMIN_PATH) {
        value = path_absolute(text);
    } else if (a->type == ADMIN_SIZE) {
        if (size_parse(text, &size) != 0)
            return err_set(detail, ERR_INVALID, "%s: %s is not a size; use bytes, or a unit as in 500M or 10G", name,
                           text);
        if (size_is_tiny(size) && !text[strspn(text, "0123456789")])
            o->warning = "a size without a unit is in bytes; for gigabytes, write it as in 5G";
        value = json_integer((json_int_t)size);
    } else {
        value = json_string(text);
    }
    if (!value)
        return err_set(detail, ERR_INVALID, "%s: not valid UTF-8", name);
    if (a->type != ADMIN_LIST) {
        json_object_set_new(o->args, a->name, value);
        return 0;
    }
    json_t *list = json_object_get(o->args, a->name);
    if (!list) {
        list = json_array();
        json_object_set_new(o->args, a->name, list);
    }
    json_array_append_new(list, value);
    return 0;
}

/* "--name VALUE" of the verb itself; what has a place may be named as well. */
static int verb_option(struct options *o, struct words *w, const char *name, const char *after,
                       struct err_detail *detail)
{
    const struct admin_arg *a = o->verb ? option_arg(o->verb, name) : NULL;
    const char *value = NULL;

    if (!a) {
        suggest_option(o, name);
        return err_set(detail, ERR_INVALID, "unknown option %s", name);
    }
    if (a->type == ADMIN_BOOL) {
        json_object_set_new(o->args, a->name, json_true());
        return after ? err_set(detail, ERR_INVALID, "%s takes no value", name) : 0;
    }
    if (a->type != ADMIN_LIST && json_object_get(o->args, a->name))
        return err_set(detail, ERR_INVALID, "%s may be given only once", name);
    int rv = value_take(w, name, after, &value, detail);
    rv = rv != 0 ? rv : arg_set(o, a, value, detail);
    while (rv == 0 && a->variadic && !after && w->at + 1 < w->argc && w->argv[w->at + 1][0] != '-')
        rv = arg_set(o, a, w->argv[++w->at], detail);
    return rv;
}

static void name_set(struct options *o, const struct words *w, unsigned n)
{
    o->name[0] = '\0';
    for (size_t i = 0, at = 0; i < n && i < w->n; i++, at = strlen(o->name))
        (void)snprintf(o->name + at, sizeof(o->name) - at, "%s%s", i > 0 ? " " : "", w->word[i]);
}

static void verb_look(struct options *o, const struct words *w)
{
    for (unsigned n = w->n < 3 ? w->n : 3; n >= 1 && !o->verb; n--) {
        name_set(o, w, n);
        o->verb = admin_verb_find(o->name);
    }
}

static unsigned words_count(const char *name)
{
    return 1 + (unsigned)slice_count(slice_str(name), ' ');
}

/* Some commands have options of the same names. After such a command, the option is the command's. */
static const char **remote_option_find(struct options *o, const struct words *w, const char *name)
{
    const char **value = strcmp(name, "--server") == 0       ? &o->server
                         : strcmp(name, "--ca-file") == 0    ? &o->ca_file
                         : strcmp(name, "--token-file") == 0 ? &o->token_file
                                                             : NULL;
    struct options so_far = {.verb = o->verb};

    if (value)
        verb_look(&so_far, w);
    return so_far.verb && option_arg(so_far.verb, name) ? NULL : value;
}

/* ERR_NOTFOUND: the words before this option are no command. */
static int option_take(struct options *o, struct words *w, struct err_detail *detail)
{
    const char *word = w->argv[w->at], *equals = strchr(word, '='), *value = NULL;
    char name[64];
    uint64_t seconds;

    snprintf(name, sizeof(name), "%.*s", (int)(equals ? equals - word : (long)strlen(word)), word);
    const char *after = equals ? equals + 1 : NULL;
    bool *on = switch_find(o, name);
    if (on) {
        *on |= !after;
        return after ? err_set(detail, ERR_INVALID, "%s takes no value", name) : 0;
    }
    if (o->help && w->n == 0 && strcmp(word, "--all") == 0) {
        o->all = true;
        return 0;
    }
    if (strcmp(name, "--socket") == 0)
        return value_take(w, name, after, &o->socket, detail);
    if (strcmp(name, "--time-zone") == 0)
        return value_take(w, name, after, &o->time_zone, detail);
    const char **remote = remote_option_find(o, w, name);
    if (remote)
        return value_take(w, name, after, remote, detail);
    if (strcmp(name, "--timeout") == 0) {
        if (value_take(w, name, after, &value, detail) != 0)
            return ERR_INVALID;
        if (duration_parse_units(slice_str(value), 1, 86400, &seconds) != 0 || seconds == 0)
            return err_set(detail, ERR_INVALID, "--timeout requires a number of seconds from 1 to 86400");
        o->timeout_s = (unsigned)seconds;
        return 0;
    }
    verb_look(o, w);
    if (o->verb || w->n == 0)
        return verb_option(o, w, name, after, detail);
    name_set(o, w, 2);
    suggest_command(o, w->word, w->n, name);
    return ERR_NOTFOUND;
}

/* ---- words ---- */

/* The remaining words are one value, separated by spaces. */
static int words_join(struct options *o, const struct admin_arg *a, const struct words *w, unsigned at,
                      struct err_detail *detail)
{
    AUTO_SECRET text = {};

    for (; at < w->n; at++) {
        buf_append_str(&text, w->word[at]);
        buf_append_byte(&text, at + 1 < w->n ? ' ' : '\0');
    }
    return arg_set(o, a, (const char *)buf_slice(&text).p, detail);
}

/* Keeps a mistyped or guessed subcommand from becoming the first argument. A backup would write all mail and keys into a new directory
 * of that name, and `audit verfy` would find nothing and succeed. Other such arguments name a user or a domain, which must exist. */
static int free_word_check(struct options *o, const struct words *w, unsigned at, struct err_detail *detail)
{
    static const char guesses[] = ",add,cancel,check,clean,cleanup,config,create,del,delete,disable,enable,get,help,"
                                  "history,info,init,ll,ls,now,prune,purge,rm,schedule,show,start,stop,test,";
    const char *word = w->word[at];
    char padded[32];

    if (o->verb->args[0].type == ADMIN_PATH && (!word[0] || strcasecmp(word, "help") == 0) && access(word, F_OK) != 0)
        return err_set(detail, ERR_INVALID, "\"%s\" is no directory. For a new one, write ./%s", word,
                       word[0] ? word : "NAME");
    if (strcmp(o->verb->name, "audit") != 0)
        return 0;
    suggest_command(o, w->word, at + 1, NULL);
    if (o->hint[0])
        return err_set(detail, ERR_INVALID, "%s is no subcommand. To search for the word, write --what %s", word, word);
    (void)snprintf(padded, sizeof padded, ",%s,", word);
    if (!strchr(word, ',') && strcasestr(guesses, padded)) /* it may be a useful term */
        o->warning = "the first word is no subcommand, so it was used as a search term; see --help";
    return 0;
}

static int positionals_take(struct options *o, const struct words *w, unsigned at, struct err_detail *detail)
{
    const struct admin_verb *v = o->verb;

    if (strcmp(v->name, "settings set") == 0 && json_object_size(o->args) == 0 && at < w->n && strchr(w->word[at], '='))
        return setting_pairs_parse(o, w->word + at, w->n - at, detail);
    for (const struct admin_arg *a = v->args; a < v->args + ADMIN_ARGS_MAX && a->name; a++) {
        if (!a->positional || json_object_get(o->args, a->name)) /* none, or named */
            continue;
        if (a == v->args && at < w->n && !o->help && free_word_check(o, w, at, detail) != 0)
            return ERR_INVALID;
        do {
            if (at >= w->n)
                return 0;
            int rv = arg_set(o, a, w->word[at++], detail);
            if (rv != 0)
                return rv;
        } while (a->type == ADMIN_LIST);
        if (at < w->n && strcmp(v->name, "settings set") == 0 && strcmp(a->name, "value") == 0)
            return words_join(o, a, w, at - 1, detail);
    }
    if (at >= w->n)
        return 0;
    suggest_command(o, w->word, w->n, NULL);
    return err_set(detail, ERR_INVALID, "unexpected argument: %s", w->word[at]);
}

/* What is wrong with the words before it is told in JSON, too. */
static bool wants_json(int argc, char **argv)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--json") == 0)
            return true;
    return false;
}

int options_parse(int argc, char **argv, struct options *o, struct err_detail *detail)
{
    struct words w = {.argc = argc, .at = 1, .argv = argv};
    bool only_words = false;

    *o = (struct options){.args = json_object(), .timeout_s = 300, .json = wants_json(argc, argv)};
    for (; w.at < argc; w.at++) {
        if (!only_words && strcmp(argv[w.at], "--") == 0) {
            only_words = true;
        } else if (!only_words && argv[w.at][0] == '-' && argv[w.at][1]) {
            int rv = option_take(o, &w, detail);
            if (rv != 0)
                return rv == ERR_NOTFOUND ? 0 : rv;
        } else if (w.n == sizeof(w.word) / sizeof(w.word[0])) {
            return err_set(detail, ERR_INVALID, "too many arguments");
        } else if (w.n == 0 && !only_words && strcmp(argv[w.at], "help") == 0) {
            o->help = o->search = true;
        } else {
            w.word[w.n++] = argv[w.at];
        }
    }
    verb_look(o, &w);
    if (!o->verb) {
        name_set(o, &w, o->search ? w.n : 2);
        suggest_command(o, w.word, w.n, NULL);
        return 0;
    }
    if (o->preview && admin_verb_arg(o->verb, "dry_run")) {
        o->preview = o->verb->preview != NULL;
        json_object_set_new(o->args, "dry_run", json_true());
    }
    return positionals_take(o, &w, words_count(o->name), detail);
}

void options_close(struct options *o)
{
    json_decref(o->pairs);
    json_decref(o->args);
    o->args = o->pairs = NULL;
    buf_wipe(&o->token);
}

int options_check(const struct options *o, struct err_detail *detail)
{
    const struct admin_verb *v = o->verb;
    char name[64];

    if (o->watch && strcmp(v->name, "status") != 0)
        return err_set(detail, ERR_INVALID, "--watch is only valid with status");
    if (o->preview && !v->preview)
        return err_set(detail, ERR_INVALID, "this command does not support --preview or --dry-run");
    if (o->wait && !v->wait)
        return err_set(detail, ERR_INVALID, "%s does not support --wait", o->name);
    for (const struct admin_arg *a = v->args; a < v->args + ADMIN_ARGS_MAX && a->name; a++) {
        const json_t *value = json_object_get(o->args, a->name);
        placeholder_name(a->name, name, sizeof(name));
        if (a->required && !value && !admin_is_secret(a->type) && !a->inner)
            return err_set(detail, ERR_INVALID, "%s is missing: %s", name, a->help);
    }
    return 0;
}
