/* The server's TLS identity: certificates and keys, reloadable while connections come and go. Clients get the one for the name
 * that they ask for (SNI):
 *
 *   1. the files of the configuration, whose first one is also for clients that ask for no name, or for another one
 *   2. what the cluster gets by itself (tls_given_set), and without files its first one for those
 *   3. without both a generated, self-signed one
 */
#ifndef NODE_TLS_TLS_H
#define NODE_TLS_TLS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "node/core/config/listener_config.h"
#include "replication/condition.h"

#include <openssl/ssl.h>

struct secrets;
struct tls;

struct tls_config {
    const char *certificate, *key; /* the first pair; both NULL: a generated certificate */
    const struct tls_files *more;  /* for further names */
    unsigned more_n;
    const char *data;      /* folder where a generated one is kept (tls-selfsigned.pem, mode 0600) */
    const char *host_name; /* its name */
    bool legacy; /* tls_context_legacy is used: keep a self-signed RSA certificate in `data` (tls-selfsigned-rsa.pem) */
    struct secrets *secrets; /* tickets are the cluster's (tls_ticket.h); NULL: of this process alone */
    bool *key_failed_r;      /* may be NULL; set to true if an error is about a key file, not a certificate file */
};

/* 0, or an error with detail. Nothing of c is kept. */
int tls_new(const struct tls_config *c, struct tls **t_r, struct err_detail *e);
void tls_free(struct tls **t); /* contexts that were handed out live on */
/* Reads the files that c names now. On failure the old ones stay in use. New connections use the new context. The thread of
 * tls_new. ERR_CONFLICT: a file's new certificate is worse than its valid old one, which stays; the other files are in use. */
int tls_reload(struct tls *t, const struct tls_config *c, struct err_detail *e);

struct tls_given {
    struct slice chain, key; /* PEM, the name's own certificate first; DER */
};
/* Would clients get it? ERR_INVALID: no, with the reason; a chain may be good, and too weak for what is asked for here. Any
 * thread. */
int tls_given_check(const struct tls_given *g, struct err_detail *e);
/* Instead of all that were given before. The same thread. Those that cannot be used are left out: refused_r has them, a bit each
 * (n <= 128). */
void tls_given_set(struct tls *t, const struct tls_given *given, unsigned n, uint64_t refused_r[2]);

/* Any thread. The present context with a reference of the caller's own: SSL_CTX_free it. */
SSL_CTX *tls_context(struct tls *t);
/* The same for listeners that serve old TLS 1.2 clients. It adds CBC suites, RSA key exchange, and
 * an RSA certificate where the name's own is of another type (tls_names.h). Other clients negotiate as with tls_context. */
SSL_CTX *tls_context_legacy(struct tls *t);
/* When the first of the certificates that clients may see ends, seconds since the epoch; for metrics. */
int64_t tls_not_after(struct tls *t);
/* Does one end soon, and nobody has renewed it? */
bool tls_ends_soon(struct tls *t, int64_t now_s);

/* ---- for people; the thread of tls_new ---- */

enum { TLS_NAMES_TEXT_MAX = 100 };

struct tls_shown {
    char names[TLS_NAMES_TEXT_MAX]; /* the first ones that it is for */
    const char *file;               /* NULL: the cluster's */
    bool generated;                 /* by this node: nobody trusts it */
    int64_t from_s, ends_s, warn_s; /* warn: from then on somebody should look after it */
};
void tls_each(struct tls *t, void (*each)(void *arg, const struct tls_shown *s), void *arg);
/* Appends what a client gets that asks for that name: DER, one after the other, its own first. False: that is a makeshift, generated
 * or for other names, and gives way to the next best. */
bool tls_chain_write(struct tls *t, const char *name, struct buf *out);
/* What is wrong with them, in words: "the TLS certificate for …"; "": nothing. Returns the condition, or CONDITION_OK. */
enum condition_code tls_problem(struct tls *t, int64_t now_s, char *out, size_t n);

#endif
