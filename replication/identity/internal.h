/* Inside of the room: files, certificates, TLS. Pure but for the kernel's randomness and the clock. */
#ifndef REPLICATION_IDENTITY_INTERNAL_H
#define REPLICATION_IDENTITY_INTERNAL_H

#include "base/mem.h"
#include "base/slice.h"
#include "replication/identity/identity.h"

#include <pthread.h>

/* ---- dir.c ---- */

/* DIR/node as a file descriptor, or a negative error; `make`: with its parent, lasting. */
int identity_dir_open(const char *data_dir, bool make, struct err_detail *e);
/* Whole or not at all: a temporary name, synced and renamed. */
int identity_dir_write(int dir, const char *name, struct slice s, struct err_detail *e);
/* In its place, synced. Takes no space when the file is as long already; a crash leaves it torn. */
int identity_dir_overwrite(int dir, const char *name, struct slice s, struct err_detail *e);
/* mem_free *text_r. ERR_NOTFOUND; ERR_CORRUPT: no text, or too long. */
int identity_dir_read(int dir, const char *name, char **text_r, struct err_detail *e);
/* 16 hexadecimal digits. */
bool identity_hex_read(struct slice s, uint64_t *v_r);

/* ---- marks.c ---- */

bool identity_is_marked(const char *data_dir, const char *mark);

/* ---- trust.c ---- */

struct trust {
    pthread_mutex_t lock;
    struct roster roster, lost;
    X509 *cert; /* this node's own; cert.c's */
    EVP_PKEY *key;
    STACK_OF(X509) * before; /* those that it had, the last one first */
    struct seal *seal;       /* the identity's; may be NULL */
    bool (*invited)(void *arg, struct slice name, struct invitation *i_r);
    void *invited_arg;
};

/* ---- cert.c ---- */

/* Shows this certificate from now on, in all contexts of `t`. */
int identity_pair_use(struct trust *t, const char *pair, struct err_detail *e);
void identity_pair_drop(struct trust *t);
int identity_contexts_make(struct trust *t, SSL_CTX **client_r, SSL_CTX **server_r, struct err_detail *e);
/* A client that knows this secret and nothing else. */
int identity_join_context_make(const char *secret, SSL_CTX **client_r, struct err_detail *e);

#endif
