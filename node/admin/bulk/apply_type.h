/* Further types of lines for `mailctl apply` and `export`, such as {"forward": "ann@example.org", "targets": [...]}.
 *
 * To add one, define a struct apply_type in a file of its own, declare it here and list it in apply_type.c. Its lines are
 * planned after all domains, users, aliases, shares and settings, and its changes are made after those have been added or
 * set. All functions run on the compute pool, except apply_change.command. */
#ifndef NODE_ADMIN_APPLY_TYPE_H
#define NODE_ADMIN_APPLY_TYPE_H

#include "node/admin/bulk/apply.h"

/* A line whose fields are all known to its type and have the right JSON types. Valid until apply_free. */
struct apply_line {
    const struct apply_type *type;
    unsigned number;
    const char *name; /* the value of the type's key, as written */
    json_t *object;
};

struct apply_field {
    const char *name; /* NULL ends the list */
    json_type type;   /* JSON_TRUE stands for both booleans */
    bool required;
};

struct apply_type {
    const char *key;
    const struct apply_field *fields;
    /* Calls apply_wrong, or apply_change_add for each difference from the state. */
    void (*plan)(struct apply *a, struct store_view *v, const struct apply_line *line);
    /* After all lines are planned, if this type is pruned. What a removed user has stays with them. May be NULL. */
    void (*prune)(struct apply *a, struct store_view *v);
    /* Calls apply_line_write for each line of an export. */
    void (*write)(struct apply *a, struct store_view *v);
};
extern const struct apply_type apply_script_type, apply_vacation_type, apply_forward_type, apply_role_type;

/* One command of the plan. All that it points to is static, or lives until apply_free (a->arena, a line's object). */
struct apply_change {
    const char *verb;    /* the mailctl command that does the same, for the audit log */
    const char *subject; /* the user or domain, for the audit log and errors */
    const char *detail;  /* a further word for the audit log; may be NULL */
    unsigned line;       /* 0: not from the file */
    bool first;          /* made before all changes of these types that lack it; those run concurrently */
    bool before_users;   /* made earlier still: when the domains exist, before users are added */
    const char *pruned;  /* "script": the change is a removal by --prune, to be confirmed as "2 scripts". May be NULL */
    /* Builds the command in the arena, when the file's users exist. NULL: the subject has been removed. Main loop. */
    Merlion__Command *(*command)(const struct apply_change *change, struct store_view *v, struct arena *arena);
    const void *data;
};
/* Copies *change. The format describes it on one line, such as "+ forward ann@example.org: ...". */
void apply_change_add(struct apply *a, const struct apply_change *change, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- for the types ---- */

/* The stored form of an address or a domain that will exist when the file is applied, in a->arena. Otherwise these record
 * an error and return NULL. */
const char *apply_line_user(struct apply *a, struct store_view *v, const struct apply_line *line, const char *address);
const char *apply_line_domain(struct apply *a, struct store_view *v, const struct apply_line *line, const char *domain);
/* Records that the line declares `what` of `subject`, such as "the forward". False, with an error: an earlier one does. */
bool apply_line_declare(struct apply *a, const struct apply_line *line, const char *what, const char *subject);
bool apply_is_declared(const struct apply *a, const char *what, struct slice subject);
/* Whether mail to the address will be accepted: it is remote, or leads to a user. apply_plan.c */
bool apply_address_accepts(struct apply *a, struct store_view *v, const char *address);
/* Takes the object. */
void apply_line_write(struct apply *a, json_t *object);

/* ---- for the rest of apply ---- */

/* False: the object does not have exactly one type's key. Otherwise the line is kept, or an error is recorded. */
bool apply_types_read(struct apply *a, unsigned number, json_t *object);
/* Appends the keys for an error message, each as `, "script"`. */
void apply_types_list(struct buf *out);
void apply_types_plan(struct apply *a, struct store_view *v);
void apply_types_prune(struct apply *a, struct store_view *v);
void apply_types_write(struct apply *a, struct store_view *v);

/* The argument of a walk over the store, for prune and write. */
struct apply_walk {
    struct apply *a;
    struct store_view *v;
};

#endif
