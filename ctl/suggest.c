#include "ctl/suggest.h"

#include "base/split.h"
#include "ctl/complete.h"
#include "ctl/search.h"

#include <ctype.h>
#include <stdio.h>

constexpr size_t ABBREVIATION_MIN = 3;
constexpr size_t SHORT_WORD = 4;
constexpr size_t LONG_WORD = 6;
constexpr size_t COMMAND_WORDS_MAX = 3;

/* Damerau-Levenshtein distance: an edit adds, omits or replaces a character, or swaps two neighbors. */
// NOLINTNEXTLINE(misc-no-recursion): `edits` limits the depth
static bool is_within(struct slice a, struct slice b, unsigned edits)
{
    for (; a.n > 0 && b.n > 0 && tolower(a.p[0]) == tolower(b.p[0]); b = slice_from(b, 1))
        a = slice_from(a, 1);
    if (a.n == 0 || b.n == 0 || edits == 0)
        return a.n + b.n <= edits;
    const bool is_swap = a.n > 1 && b.n > 1 && a.p[0] == b.p[1] && a.p[1] == b.p[0];
    return is_within(slice_from(a, 1), b, edits - 1) || is_within(a, slice_from(b, 1), edits - 1) ||
           is_within(slice_from(a, 1 + is_swap), slice_from(b, 1 + is_swap), edits - 1);
}

/* 3 for the word itself, 2 for one typing error, 1 for what is further away, and 0 for another word. */
static unsigned likeness(struct slice typed, struct slice word)
{
    if (typed.n == word.n && word.n <= SHORT_WORD && typed.n > 0 && !memchr(word.p, tolower(typed.p[0]), word.n))
        return 0; /* "jump" is no attempt at "dump" */
    if (is_within(typed, word, 1))
        return slice_ieq(typed, word) ? 3 : 2;
    return (typed.n >= ABBREVIATION_MIN && slice_istarts(word, typed)) ||
           (typed.n >= LONG_WORD && is_within(typed, word, 2));
}

bool suggest_resembles(struct slice typed, struct slice word)
{
    return likeness(typed, word) > 0;
}

/* 0 unless each word of the name resembles the typed word in its place. A longer name always counts more. */
static unsigned name_likeness(const char *name, const char *const *words, size_t n)
{
    unsigned sum = 0;
    size_t i = 0;
    for (struct slice rest = slice_str(name); rest.n > 0; i++) {
        const unsigned points = i < n ? likeness(slice_str(words[i]), split_next(&rest, ' ')) : 0;
        if (points == 0)
            return 0;
        sum += 10 + points;
    }
    return sum;
}

/* A word too many may precede a command of two words. */
static const char *by_spelling(const struct options *o, const char *const *words, size_t n)
{
    const char *name = nullptr;
    unsigned best = o->verb ? name_likeness(o->verb->name, words, n) : 0;
    for (size_t from = 0; from <= (!o->verb && n > 2); from++)
        for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
            const unsigned points = from && !strchr(v->name, ' ') ? 0 : name_likeness(v->name, words + from, n - from);
            name = points > best ? v->name : name;
            best = points > best ? points : best;
        }
    return name;
}

static bool is_in(const struct admin_verb *v, const char *group)
{
    return strncmp(v->name, group, strlen(group)) == 0 && v->name[strlen(group)] == ' ';
}

static bool is_group(const char *word)
{
    for (size_t i = 0; i < admin_verb_n; i++)
        if (is_in(&admin_verbs[i], word))
            return true;
    return false;
}

/* The subcommand is missing: the group's first one that takes the option, or without one a path. */
static const char *by_argument(const char *group, const char *option)
{
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++)
        if (is_in(v, group) && (option ? option_arg(v, option) != nullptr : v->args[0].type == ADMIN_PATH))
            return v->name;
    return nullptr;
}

static bool is_word(const char *text)
{
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-")] == '\0';
}

void suggest_command(struct options *o, const char *const *words, size_t n, const char *option)
{
    size_t plain = 0;
    while (plain < n && plain < COMMAND_WORDS_MAX && is_word(words[plain]))
        plain++;
    const char *name = by_spelling(o, words, plain);
    const char *path = !name && plain == 1 && n > 1 && strchr(words[1], '/') ? words[1] : nullptr;
    if (!name && !o->verb && (path || option))
        name = by_argument(words[0], path ? nullptr : option);
    if (name)
        (void)snprintf(o->hint, sizeof o->hint, "Did you mean: mailctl %s%s%s", name, path ? " " : "",
                       path ? path : "");
    else if (!o->verb && plain > 0 && (plain > 1 || !is_group(words[0])))
        search_commands(plain > 1 ? o->name : words[0], o->hint, sizeof o->hint);
}

void suggest_option(struct options *o, const char *option)
{
    AUTO_BUF options = {};
    unsigned best = 0;
    complete_options(o->verb, "", &options);
    for (struct slice rest = buf_slice(&options); rest.n > 0;) {
        const struct slice one = split_next(&rest, '\n');
        const unsigned points = likeness(slice_str(option + strspn(option, "-")), slice_from(one, 2));
        if (points > best)
            (void)snprintf(o->hint, sizeof o->hint, "Did you mean: %.*s", (int)one.n, (const char *)one.p);
        best = points > best ? points : best;
    }
}
