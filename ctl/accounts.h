/* Who moves in, and where their mail is. */
#ifndef CTL_ACCOUNTS_H
#define CTL_ACCOUNTS_H

#include "base/err.h"
#include "base/mem.h"

#include <jansson.h>

struct moving {
    const char *account, *from, *login, *password; /* NULL: not said */
    const char *hash;                              /* of the user's password: he is added with it if he is not there */
    const char *quota;                             /* checked, and in a form that `user add --quota` accepts */
    const char *sieve;                             /* the home directory with Sieve scripts, or "none" */
    const char *networks;                          /* a new user's limit on logins, as in allow_nets */
    bool is_blocked;                               /* a new user is added without logins */
};
struct accounts {
    struct arena arena;
    struct moving *at;
    size_t n, cap;
    const char **notes; /* UTF-8 sentences for the operator, such as the columns and rows that were ignored */
    size_t n_notes;
};
void accounts_close(struct accounts *a); /* wipes passwords */
/* Replaces %u, %n and %d. NULL stays NULL. */
const char *accounts_expand(struct arena *arena, const char *text, struct slice account);
/* Everything is copied. %u, %n and %d in from, login and sieve are those of the account. */
void accounts_add(struct accounts *a, const struct moving *m);
/* Reads the table of `import --users` (docs/reference/csv-files.md) from the output of text_file_read. `otherwise`: the
 * values for missing columns and empty fields. Returns 0, or ERR_INVALID with the line and the cause. */
int accounts_parse(struct accounts *a, struct slice text, const struct moving *otherwise, struct err_detail *e);

/* The note for n existing users whose password in a file is ignored, as a new reference. */
json_t *passwords_kept_note(json_int_t n);

#endif
