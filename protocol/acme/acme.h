/* ACME (RFC 8555) without its connections: requests as they are signed, and what a directory answers. Pure.
 *
 * What comes from a directory is believed as far as it must be: addresses lead to the directory's own server, and what is
 * kept of a text fits here and can be printed. */
#ifndef PROTOCOL_ACME_ACME_H
#define PROTOCOL_ACME_ACME_H

#include "base/buf.h"
#include "base/err.h"

enum {
    ACME_URL_MAX = 512,
    ACME_NONCE_MAX = 256,
    ACME_ANSWER_MAX = 256 * 1024, /* octets of an answer */
    ACME_RENEWAL_ID_MAX = 192,
    ACME_CHAIN_MAX = 10, /* certificates */
};

/* ---- keys: EC P-256 for the account; that or RSA for certificates ---- */

struct acme_key; /* immutable: any thread */
struct acme_key *acme_key_make(void);
struct acme_key *acme_key_make_rsa(void);                               /* 2048 bits; only for certificates */
void acme_key_write(const struct acme_key *k, struct buf *out);         /* DER; a secret: buf_wipe it */
int acme_key_read(struct slice der, struct acme_key **k_r);             /* ERR_INVALID: no such key */
int acme_certificate_key_read(struct slice der, struct acme_key **k_r); /* the same; may also be RSA */
void acme_key_thumbprint(const struct acme_key *k, struct buf *out);    /* RFC 7638, as base64url */
void acme_key_free(struct acme_key **k);                                /* NULL is fine */

/* ---- requests ---- */

/* The body of a POST (6.2). account: its URL; NULL: the key itself goes along (7.3). payload: JSON, or empty to read what is
 * there (6.3). nonce and url: acme_nonce_take, acme_url_is_allowed. */
void acme_request_write(const struct acme_key *k, const char *account, const char *nonce, const char *url,
                        struct slice payload, struct buf *out);
/* External account binding (7.3.4): credentials that the CA issued outside ACME. */
struct acme_binding {
    const char *id; /* needs no escaping in JSON */
    struct slice mac_key;
    const struct acme_key *account_key;
    const char *url; /* of newAccount */
};
/* The payload of newAccount. contact: an address, or "". binding may be NULL. */
void acme_account_write(const char *contact, const struct acme_binding *binding, struct buf *out);
/* Of newOrder, for one host name. replaces: the renewal id of the certificate that it succeeds (RFC 9773 5), or "". */
void acme_order_write(const char *name, const char *replaces, struct buf *out);
/* Of finalize: the certificate request for that name and key. */
void acme_finalize_write(const struct acme_key *k, const char *name, struct buf *out);

/* ---- answers ---- */

/* Whether a URL is on the directory's own server (https, the same name and port), and has only the characters of URLs. */
bool acme_url_is_allowed(const char *directory, const char *url);
bool acme_nonce_take(struct slice field, char nonce_r[ACME_NONCE_MAX]);

struct acme_directory {
    char nonce[ACME_URL_MAX], account[ACME_URL_MAX], order[ACME_URL_MAX]; /* newNonce … */
    char renewal[ACME_URL_MAX]; /* renewalInfo (RFC 9773 3); "": not offered on this server */
    bool bound;                 /* accounts are made elsewhere first (externalAccountRequired) */
};

enum acme_state { ACME_PENDING, ACME_READY, ACME_PROCESSING, ACME_VALID, ACME_INVALID };
/* Why not (6.7): the last word of the type, and the directory's own words, printable, or "". */
struct acme_refusal {
    char type[32], detail[300];
};
struct acme_order {
    enum acme_state state;
    char authorization[ACME_URL_MAX], finalize[ACME_URL_MAX];
    char certificate[ACME_URL_MAX]; /* of a valid one */
    struct acme_refusal refusal;
};
struct acme_authorization {
    enum acme_state state;
    char challenge[ACME_URL_MAX]; /* http-01; "": it is not offered */
    char token[129];              /* of that challenge; "": it has none, or a longer one */
    struct acme_refusal refusal;
};
/* 0, or ERR_PROTOCOL: it makes no sense. directory: its URL. */
int acme_directory_read(const char *directory, struct slice json, struct acme_directory *d_r);
int acme_order_read(const char *directory, struct slice json, struct acme_order *o_r);
int acme_authorization_read(const char *directory, struct slice json, struct acme_authorization *a_r);
void acme_refusal_read(struct slice json, struct acme_refusal *r_r); /* of a document that is none: both "" */

/* ---- certificates ---- */

struct acme_certificate {
    int64_t from_ms, ends_ms; /* since the epoch */
};
/* The chain as a directory sends it, written anew to out: for that key and name, the name's own certificate first. */
int acme_chain_read(const struct acme_key *k, const char *name, struct slice pem, struct acme_certificate *c_r,
                    struct buf *out, struct err_detail *e);
/* Is it good now, give or take an hour that clocks differ? Else ERR_PROTOCOL: clients would refuse it. */
int acme_certificate_check(const struct acme_certificate *c, int64_t now_ms, struct err_detail *e);

/* ---- renewal information (RFC 9773) ---- */

/* The id of a chain's first certificate (4.1), and its validity. False: it has no authority key identifier, or is no certificate. */
bool acme_renewal_id(struct slice pem, char id_r[ACME_RENEWAL_ID_MAX], struct acme_certificate *c_r);
struct acme_window {
    int64_t start_ms, end_ms; /* since the epoch; start < end */
};
/* The suggested window of a RenewalInfo object (4.2). 0 or ERR_PROTOCOL. */
int acme_window_read(struct slice json, struct acme_window *w_r);

#endif
