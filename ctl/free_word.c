#include "ctl/free_word.h"

#include "ctl/suggest.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { WORD_SIZE = 32, SHORT_MAX = 4 };

/* What people try when they do not know the subcommands. */
static bool is_guess(const char *word)
{
    static const char guesses[] = ",add,cancel,check,clean,cleanup,config,create,del,delete,disable,enable,get,help,"
                                  "history,info,init,ll,ls,now,prune,purge,rm,schedule,show,start,stop,test,";
    char padded[WORD_SIZE + 2];

    (void)snprintf(padded, sizeof padded, ",%s,", word);
    return strstr(guesses, padded) != NULL;
}

/* The command whose last word resembles `word`, or NULL. */
static const char *subcommand_find(const struct admin_verb *verb, const char *word, bool *has_any_r)
{
    const size_t n = strlen(verb->name);

    *has_any_r = false;
    for (size_t i = 0; i < admin_verb_n; i++) {
        const char *name = admin_verbs[i].name;
        if (strncmp(name, verb->name, n) != 0 || name[n] != ' ')
            continue;
        *has_any_r = true;
        const char *last = name + n + 1;
        const bool is_other_word = strlen(last) <= SHORT_MAX && word[strspn(word, last)]; /* "jump" for "dump" */
        if (!is_other_word && suggest_resembles(slice_str(word), slice_str(last)))
            return name;
    }
    return NULL;
}

/* A backup writes all mail and keys into a new directory of that name. */
static int path_check(const char *path, const char *word, struct err_detail *detail)
{
    struct stat st;

    if (!path[0])
        return err_set(detail, ERR_INVALID, "the directory's name is empty");
    if (strcmp(word, "help") == 0 && (stat(path, &st) != 0 || !S_ISDIR(st.st_mode)))
        return err_set(detail, ERR_INVALID, "%s is no directory. For a new one, write ./%s", path, path);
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
        return path_check(word, lower, detail);
    return a->type == ADMIN_LIST ? term_check(o, a, word, lower, detail) : 0;
}
