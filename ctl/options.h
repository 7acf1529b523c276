/* mailctl's command line. */
#ifndef CTL_OPTIONS_H
#define CTL_OPTIONS_H

#include "base/auto.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "protocol/admin/verbs.h"

#include <jansson.h>

/* Exit codes; they are promised in the manual. */
enum ctl_exit {
    CTL_OK = 0,
    CTL_FAILED = 1,
    CTL_USAGE = 2,       /* the command line is wrong */
    CTL_NOTFOUND = 3,    /* what it names does not exist */
    CTL_UNAVAILABLE = 4, /* no maild, no leader, no majority, or not in time: try again */
    CTL_REFUSED = 5,     /* a rule forbids it, or a prompt was answered with no */
};
enum ctl_exit exit_of_error(int code);

struct options {
    const char *socket;
    const char *time_zone;                     /* NULL: not given */
    const char *server, *ca_file, *token_file; /* server NULL: the socket is used */
    struct buf token;                          /* for the server, with a NUL */
    bool json, yes, password_stdin, wait, watch, preview, help, version;
    bool search, all; /* `mailctl help`, which searches if the words are no command; its --all */
    unsigned timeout_s;
    char name[64];                 /* the verb's name; when verb is NULL, the words given */
    const struct admin_verb *verb; /* NULL: none, or only the first word of one */
    json_t *args;                  /* without passwords */
    json_t *pairs;                 /* of settings set NAME=VALUE...: the arguments of each; otherwise NULL */
    const char *warning;           /* about a doubtful form that was used, or NULL */
    char hint[256];                /* after a typing error: what was probably meant; otherwise empty */
};

/* An argument of the command; NULL if it is not given. */
static inline const char *ctl_arg(const struct options *o, const char *name)
{
    return json_get_string(o->args, name);
}

static inline bool ctl_flag(const struct options *o, const char *name)
{
    return json_get_bool(o->args, name);
}

/* 0, or ERR_INVALID with detail. o points into argv; options_close in either case. */
int options_parse(int argc, char **argv, struct options *o, struct err_detail *detail);
void options_close(struct options *o);
/* Required arguments that are still missing: ERR_INVALID with detail. Passwords do not count. */
int options_check(const struct options *o, struct err_detail *detail);

/* "--catch-all" for "catch_all", "ADDRESS" for "address". */
void option_name(const char *arg, char *out, size_t n);
void placeholder_name(const char *arg, char *out, size_t n);
/* The argument that an option such as "--catch-all" sets, or NULL. */
const struct admin_arg *option_arg(const struct admin_verb *verb, const char *option);

#endif
