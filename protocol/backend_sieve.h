/* The Sieve part of the backend: a user's scripts, for ManageSieve. Threads and operations follow the conventions of
 * protocol/backend.h. Script names are UTF-8 in NFC, without NUL bytes.
 *
 * Refusals, with their response codes (RFC 5804 1.3):
 *
 *   ERR_NOTFOUND  NONEXISTENT      ERR_TOOBIG    QUOTA/MAXSIZE       ERR_INVALID  not a valid name
 *   ERR_EXISTS    ALREADYEXISTS    ERR_MESSAGES  QUOTA/MAXSCRIPTS    ERR_DENIED   the user may not log in any more
 *   ERR_CONFLICT  ACTIVE           ERR_QUOTA     QUOTA */
#ifndef PROTOCOL_BACKEND_SIEVE_H
#define PROTOCOL_BACKEND_SIEVE_H

#include "protocol/backend.h"

enum script_write_kind { SCRIPT_WRITE_PUT, SCRIPT_WRITE_ACTIVATE, SCRIPT_WRITE_DELETE, SCRIPT_WRITE_RENAME };

/* Changes a script of op.client's account. Status: 0, a refusal, ERR_NOSPACE, ERR_UNAVAILABLE or ERR_TIMEOUT. The slices are
 * copied before the call returns. */
struct script_write {
    struct backend_op op;
    enum script_write_kind kind;
    struct slice name;     /* ACTIVATE: empty deactivates the active script */
    struct slice new_name; /* RENAME */
    struct slice text;     /* PUT: a script that compiles */
    char reason[128];      /* result: explains a refusal to the user */
};

/* All but `write` are immediate, may be called on any thread, and read this node's state: run `sync` first. Those that return
 * int may also fail with ERR_UNAVAILABLE. Slices given to a callback are valid until it returns. */
struct backend_sieve_ops {
    /* In bytewise order of names. */
    int (*list)(struct backend *b, uint64_t account, void (*each)(void *arg, struct slice name, bool active),
                void *arg);
    /* 0 or ERR_NOTFOUND. `found` may be NULL. */
    int (*get)(struct backend *b, uint64_t account, struct slice name, void (*found)(void *arg, struct slice text),
               void *arg);
    /* Could a script of this name and size be stored? 0, or a refusal with a static text in *reason_r. */
    int (*room)(struct backend *b, uint64_t account, struct slice name, uint64_t size, const char **reason_r);
    /* NULL if a user's script may redirect or notify to the address, otherwise a static reason. */
    const char *(*forward_denied)(struct backend *b, struct slice address);
    /* Could fileinto store a message there now? Also true if that cannot be found out. */
    bool (*mailbox_accepts)(struct backend *b, uint64_t account, struct slice name);
    void (*write)(struct backend *b, struct script_write *op);
    unsigned (*redirects_max)(struct backend *b); /* the setting sieve.max_redirects */
};

#endif
