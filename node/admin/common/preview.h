/* Previews: what an operation would destroy, and whom it would lock out. mailctl and the console show a preview and ask before they
 * run the operation. A preview changes nothing and is not audited, but needs the same rights as its operation.
 *
 * An operation declares `.preview = PREVIEW(name)`, and a source file below node/admin defines it:
 *
 *     static const struct effect locked = {"locked", "Logins are refused", "user", "users"};
 *
 *     static void lock_count(struct preview *p)
 *     {
 *         struct store_account a;
 *         if (preview_account(p, "address", &a))
 *             preview_add(p, &locked, a.address, 0, 0);
 *     }
 *     ADMIN_PREVIEW(lock, lock_count)
 *
 * A request that the operation would refuse needs no check here: a dry run of its handler comes first and reports that. So the handler
 * must follow the rules of node/admin/dry_run.h. Counters run on a compute thread, after a read barrier. */
#ifndef NODE_ADMIN_PREVIEW_H
#define NODE_ADMIN_PREVIEW_H

#include "node/admin/admin.h"
#include "store/attributes.h"

enum {
    PREVIEW_ROWS_MAX = 250000, /* records that one preview reads */
    PREVIEW_NAMES_MAX = 5,     /* names that an effect lists */
};

/* A kind of consequence. */
struct effect {
    const char *code;       /* for programs; never renamed */
    const char *title;      /* a sentence without its full stop */
    const char *one, *many; /* what is affected: "user", "users" */
};

struct preview {
    struct store_view *view;
    const struct admin_request *request; /* NULL in the plan of `apply` */
    const struct principal *principal;   /* the same */
    struct services *services;           /* the same */
    uint64_t author;                     /* the account whose web login makes the request, or 0 */
    const char *client;                  /* the author's address */
    int64_t now_ms;
    const void *arg; /* preview_start */
    json_t *effects;
    size_t rows, name_bytes; /* so far */
    bool
        lists_all; /* the operator must act on each name: all rows are read, and as many names are listed as an answer holds */
};

typedef void preview_counter(struct preview *p);
/* Defines the preview `name`. No semicolon follows it. */
#define ADMIN_PREVIEW(name, counter)                                                                                   \
    static void name##_preview(struct admin_call *c)                                                                   \
    {                                                                                                                  \
        preview_start(c, counter, NULL);                                                                               \
    }                                                                                                                  \
    admin_handler *const admin_preview_##name = name##_preview;

/* Main loop. Runs the counter and ends the call. Takes `arg`, which is NULL or from mem_alloc. */
void preview_start(struct admin_call *c, preview_counter *counter, void *arg);

/* Adds one affected user, alias or other thing to an effect, with its mail. An empty name adds only the effect and the mail. */
void preview_add(struct preview *p, const struct effect *e, struct slice name, uint64_t messages, uint64_t bytes);
/* Call it for each record that a walk reads. False: the walk must stop, and the preview says that its numbers are lower bounds. */
bool preview_step(struct preview *p);

/* An argument of the request; empty if it is not given. */
struct slice preview_argument(const struct preview *p, const char *name);
/* What an argument names; false if there is no such user, or no such user, domain or "cluster". */
bool preview_account(const struct preview *p, const char *argument, struct store_account *a_r);
struct admin_scope;
bool preview_scope(const struct preview *p, const char *argument, struct admin_scope *scope_r);
/* Visits the users of the cluster, of a domain, or one user. It calls preview_step. */
typedef void preview_visitor(struct preview *p, const struct store_account *a, const void *arg);
void preview_users(struct preview *p, struct attribute_owner owner, preview_visitor *visit, const void *arg);
/* Adds each of those users to an effect. */
void preview_add_users(struct preview *p, struct attribute_owner owner, const struct effect *e);

/* {effects: [{code, title, unit, count, names, messages, bytes}], complete}, as a new reference. Ends the preview. */
json_t *preview_finish(struct preview *p);

#endif
