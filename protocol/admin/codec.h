/* Requests and answers between mailctl and a node: one JSON object a line over a Unix socket (mode 0600).
 *
 *   request   {"verb":"user add","args":{"address":"ann@example.org","password":"…","quota":1073741824},"by":"eve"}
 *   answer    {"ok":true,"data":{…}}
 *             {"ok":false,"code":"notfound","error":"no such user: …","hint":"see: mailctl user list"}
 *   before it   {"progress":{"what":"copying messages","bodies":1200,"total":90000,"bytes":73400320}}, once a second while
 *             long work is being done. It stops when the connection is closed
 *
 * A connection carries any number of requests, answered in order. `code` is an err.h name. Pure; jansson's json_t is
 * the tree. */
#ifndef ADMIN_CODEC_H
#define ADMIN_CODEC_H

#include "base/buf.h"
#include "base/err.h"
#include "base/path_identity.h"
#include "protocol/admin/verbs.h"

#include <jansson.h>

enum {
    ADMIN_LINE_MAX = 1 << 20,    /* octets of a line, its LF included */
    ADMIN_ANSWER_MAX = 32 << 20, /* the same for a result: 10,000 mailboxes with the longest names fit */
    ADMIN_DEPTH_MAX = 32,        /* nesting of a JSON value */
};

/* Takes the next line out of what has been read: its length including the LF, 0 when more is needed, ERR_TOOBIG
 * (negative) when no line can come of it any more. */
int64_t admin_line_find(struct slice in);
int64_t admin_answer_find(struct slice in);

/* A line's JSON object, NULL when it is none, or nested too deep. The caller's to let go of. */
json_t *admin_object_parse(struct slice line);

/* Before the name of a verb, it asks for the verb's preview. A node that lacks the preview knows no such verb, and so runs nothing. */
#define ADMIN_PREVIEW_PREFIX "preview "
/* The verb after that prefix; NULL if the name has no such prefix, or the verb no preview. */
const struct admin_verb *admin_preview_find(const char *name);

struct admin_request {
    const struct admin_verb *verb;
    json_t *args; /* object; checked against verb->args */
    char by[64];  /* who asks, as mailctl says: whoever may use the socket may say anything. "": nobody says */
    /* How mailctl sees the ADMIN_PATH argument; "": not sent. */
    char path_identity[PATH_IDENTITY_MAX];
    bool preview; /* the verb's preview is wanted, and the verb must not run */
};

/* line: with or without its LF. 0; ERR_PROTOCOL (no JSON, no request), ERR_NOTFOUND (verb), ERR_INVALID (arguments:
 * missing, unknown, wrong type). detail says which. The request is to be closed after 0 only. */
int admin_request_parse(struct slice line, struct admin_request *r_r, struct err_detail *detail);
void admin_request_close(struct admin_request *r); /* wipes passwords */
/* Checks args against the verb's table. 0 or ERR_INVALID. */
int admin_args_check(const struct admin_verb *verb, json_t *args, struct err_detail *detail);
/* The declaration of an operation's argument. NULL: it has none of that name. */
const struct admin_arg *admin_verb_arg(const struct admin_verb *verb, const char *name);
/* Appends the line. args: borrowed object, may be NULL; by and path_id, too. ERR_TOOBIG over ADMIN_LINE_MAX (nothing is appended). */
int admin_request_write(const char *verb, json_t *args, const char *by, const char *path_id, struct buf *out);

/* The argument, NULL or 0 or false when it is not there; of the type the table says. Valid until admin_request_close.
 */
const char *admin_arg_string(const struct admin_request *r, const char *name);
uint64_t admin_arg_size(const struct admin_request *r, const char *name);
bool admin_arg_bool(const struct admin_request *r, const char *name);
bool admin_arg_given(const struct admin_request *r, const char *name);
size_t admin_arg_list(const struct admin_request *r, const char *name, const char **items_r, size_t max);
/* Whether the request changes nothing, by the table of verbs. */
bool admin_request_only_looks(const struct admin_request *r);

enum admin_answer_kind { ADMIN_OK, ADMIN_ERROR, ADMIN_PROGRESS };
struct admin_answer {
    enum admin_answer_kind kind;
    json_t *root;
    json_t *data;     /* not of ADMIN_ERROR: borrowed from root, may be NULL */
    const char *text; /* ADMIN_ERROR: into root */
    const char *hint; /* may be NULL */
    int code;         /* ADMIN_ERROR: err.h; a name that this build does not know is ERR_INVALID */
};
/* 0 or ERR_PROTOCOL. */
int admin_answer_parse(struct slice line, struct admin_answer *a_r);
void admin_answer_close(struct admin_answer *a);

/* data: borrowed, may be NULL (null). Data over ADMIN_ANSWER_MAX is answered as an error of code "toobig". */
void admin_ok_write(json_t *data, struct buf *out);
void admin_progress_write(json_t *progress, struct buf *out); /* takes the reference */
/* hint may be NULL. */
void admin_error_write(int code, const char *text, const char *hint, struct buf *out);

#endif
