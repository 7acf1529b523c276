#include "ctl/free_word.h"

#include "ctl/spellings.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { WORD_SIZE = 32, ABBREVIATION_MIN = 3, SHORT_MAX = 4 };

/* What people try when they do not know the subcommands. */
static bool is_guess(const char *word)
{
    static const char guesses[] = ",add,cancel,check,clean,cleanup,config,create,del,delete,disable,enable,get,help,"
                                  "history,info,init,ll,ls,now,prune,purge,rm,schedule,show,start,stop,test,";
    char padded[WORD_SIZE + 2];

    (void)snprintf(padded, sizeof padded, ",%s,", word);
    return strstr(guesses, padded) != NULL;
}

/* Ordinary names are one letter away from some subcommands: "last", "sat", "remote", "restored". So these allow no foreign letter. */
static bool resembles(const char *word, const char *subcommand)
{
    const size_t n = strlen(word);
    const bool has_neighbors = strlen(subcommand) <= SHORT_MAX || strncmp(subcommand, "re", 2) == 0;

    if (n >= ABBREVIATION_MIN && strncmp(word, subcommand, n) == 0)
        return true;
    return is_misspelling(word, subcommand) &&
           (!has_neighbors || (word[0] == subcommand[0] && strspn(word, subcommand) == n));
}

/* The command whose last word resembles `word`, or NULL. */
static const char *subcommand_find(const struct admin_verb *verb, const char *word, bool *has_any_r)
{
    const size_t n = strlen(verb->name);

    *has_any_r = false;
    for (size_t i = 0; i < 2 * admin_verb_n; i++) { /* in both spellings */
        const char *name = i % 2 ? admin_verbs[i / 2].name : spelling_chosen(&admin_verbs[i / 2]);
        if (strncmp(name, verb->name, n) != 0 || name[n] != ' ')
            continue;
        *has_any_r = true;
        if (resembles(word, name + n + 1))
            return name;
    }
    return NULL;
}

/* A backup writes all mail and keys into a new directory of that name. */
static int path_check(const struct admin_verb *verb, const char *path, const char *word, struct err_detail *detail)
{
    struct stat st;
    bool is_group;
    const char *meant = subcommand_find(verb, word, &is_group);

    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return 0;
    if (is_group && !path[0])
        return err_set(detail, ERR_INVALID, "the directory's name is empty");
    if (meant)
        return err_set(detail, ERR_INVALID, "did you mean mailctl %s? For a new directory, write ./%s", meant, path);
    if (is_group ? is_guess(word) : strcmp(word, "help") == 0)
        return err_set(detail, ERR_INVALID,
                       "%s is neither a subcommand nor a directory. For a new directory, write ./%s", path, path);
    return 0;
}

/* A search that finds nothing succeeds, which `audit verfy` must not. A guess may be a useful term, so it only gets a warning. */
static int term_check(struct options *o, const struct admin_arg *a, const char *term, const char *word,
                      struct err_detail *detail)
{
    bool is_group;
    const char *meant = subcommand_find(o->verb, word, &is_group);

    if (meant)
        return err_set(detail, ERR_INVALID, "did you mean mailctl %s? To search for the word, write --%s %s", meant,
                       a->name, term);
    if (is_group && is_guess(word))
        o->warning = "the first word is no subcommand, so it was used as a search term; see --help";
    return 0;
}

/* The other free words name a user or a domain, and the command fails if there is none. */
int free_word_check(struct options *o, const struct admin_arg *a, const char *word, struct err_detail *detail)
{
    char lower[WORD_SIZE] = "";

    if (o->help || strlen(word) >= sizeof lower || word[strcspn(word, "/.@,")])
        return 0;
    for (size_t i = 0; word[i]; i++)
        lower[i] = (char)tolower((unsigned char)word[i]);
    if (a->type == ADMIN_PATH)
        return path_check(o->verb, word, lower, detail);
    return a->type == ADMIN_LIST ? term_check(o, a, word, lower, detail) : 0;
}
