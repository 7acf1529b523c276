/* How an administrative operation is declared: once, in the source file of its handler. The command line, completion, the HTTP
 * API, OpenAPI, access checks and the reference all follow from the declaration. CONTRIBUTING.md has an example.
 *
 * Declarations are the last section of their file, which starts with the comment "---- declarations (node/admin/operation.h) ----".
 * mailctl needs them too but links no node code, so the build copies these sections into the table of protocol/admin/verbs.c
 * (operations.cmake). A section can therefore hold only declarations, comments and macros. It can use the macros of
 * protocol/admin/verbs_shared.h, and nothing else from its own file. */
#ifndef NODE_ADMIN_OPERATION_H
#define NODE_ADMIN_OPERATION_H

struct admin_call;
struct admin_verb;
typedef void admin_handler(struct admin_call *c);

/* id       a unique identifier: the operation's name with underscores
 * order    a number by which `mailctl --help` sorts; operations with the same number are sorted by id
 * handler  a function of this file, called on the main loop after the checks of the arguments and the access rule,
 *          and after the read barrier that the operation declares
 * ...      the members of struct admin_verb (protocol/admin/verbs.h)
 *
 * It starts at the beginning of a line, and no semicolon follows it. */
#define ADMIN_OPERATION(id, order, handler, ...) admin_handler *const admin_operation_##id = handler;

/* `verb` is an element of admin_verbs. */
admin_handler *admin_handler_of(const struct admin_verb *verb);
/* The handler of verb->preview, which is not NULL. */
admin_handler *admin_preview_of(const struct admin_verb *verb);

#endif
