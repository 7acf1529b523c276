/* What mailctl does for a command beyond its declaration (protocol/admin/verbs.h). Most commands need nothing. */
#ifndef CTL_COMMANDS_H
#define CTL_COMMANDS_H

#include "ctl/options.h"

/* Each member is optional. They are in the order of their use. */
struct command {
    const char *verb;
    /* Replaces everything after the parsing of the command line. */
    enum ctl_exit (*dialog)(const struct options *o);
    /* Add arguments from a file, and from a prompt or standard input. */
    int (*file)(struct options *o, struct err_detail *e);
    int (*secret)(struct options *o, struct err_detail *e);
    /* Replaces the declared question. */
    int (*confirm)(struct options *o, struct err_detail *e);
    /* Replace the request to the node. `run` prints its own result. */
    enum ctl_exit (*run)(const struct options *o);
    int (*work)(const struct options *o, json_t **data_r, struct err_detail *e);
    const char *invalid_hint;       /* for ERR_INVALID from `work` */
    const char *const *csv_columns; /* with --csv, its rows are printed so (csv_rows.h) */
    /* Prints more after the result, unless --json is given. */
    void (*epilogue)(const struct options *o, const json_t *data);
    /* The exit status for the verdict of a check. Work that is partly done says so itself (protocol/admin/result.h). */
    enum ctl_exit (*exit)(const json_t *data);
    bool limit_is_one_page; /* with --limit, further pages are not fetched */
    bool prints_new_leader; /* with --wait and no target, the result is known only afterwards */
    bool prints_after_wait; /* with --wait, the result is printed only once it is true */
    bool always_previews;   /* the preview is printed also with --yes, and with --json to standard error */
    bool notes_to_stderr;   /* its output is usually redirected to a file */
};

/* Never NULL. */
const struct command *command_of(const struct options *o);
bool command_is_about_backup(const struct options *o);

#endif
