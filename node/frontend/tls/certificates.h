/* The certificates that the cluster gets by itself (node/frontend/tls/acme), as its settings have them:
 *
 *   certificates            the operator's wish: host names, terms=agreed, and maybe contact=ADDRESS directory=URL
 *   certificates.key        ecdsa or rsa: the type of new keys
 *   certificates.eab        id=KEY_ID password=MAC_KEY: external account binding.
 *   acme.account            DIRECTORY THUMBPRINT KEY: who the cluster is there
 *   acme.certificate.NAME   DUE ENDS KEY, times in ms; from the next line on the chain as PEM
 *   acme.trouble.NAME       FAILURES NEXT WISH WHY…; of "*" when no name can be had at all
 *   acme.rekey.NAME         set: the next certificate is due, with a new key. Else the key stays, as TLSA records name it
 *   acme.renewal.NAME       CHAIN DUE: replaces DUE while the chain has that checksum (renewal information, RFC 9773)
 *   acme.names              the names that have one of these
 *
 * KEY is sealed (sealed.h). Those that begin with "acme." are no settings for people. Any thread; slices are of the view. */
#ifndef NODE_TLS_CERTIFICATES_H
#define NODE_TLS_CERTIFICATES_H

#include "node/core/cluster/sealed.h"
#include "store/store.h"

enum {
    CERTIFICATES_MAX = 100,
    CERTIFICATE_NAME_MAX = 230, /* the name of its setting is longer */
    CERTIFICATE_SETTING_MAX = 256,
    CERTIFICATE_URL_MAX = 512,
};

struct certificates_wish {
    unsigned n;
    uint64_t mark;                                          /* of the whole text: trouble with another wish is none */
    char names[CERTIFICATES_MAX][CERTIFICATE_NAME_MAX + 1]; /* lower case */
    bool rsa;                                               /* new keys are */
    char contact[320], directory[CERTIFICATE_URL_MAX];
};
/* Copies a host name in lower case. False: it can have no certificate. */
bool certificates_name_parse(struct slice word, char out[CERTIFICATE_NAME_MAX + 1]);
/* 0, or ERR_INVALID with what is wrong. */
int certificates_wish_parse(struct slice text, struct certificates_wish *w_r, struct err_detail *e);
/* ERR_NOTFOUND: the operator wants none. */
int certificates_wish_get(struct store_view *v, struct certificates_wish *w_r);

/* The mark of the wish that the view has. */
uint64_t certificates_wish_mark(struct store_view *v);

struct certificates_eab {
    char id[256];
    struct slice password; /* the MAC key as base64url, or sealed; of the text */
};
/* 0, or ERR_INVALID with what is wrong. */
int certificates_eab_parse(struct slice text, struct certificates_eab *b_r, struct err_detail *e);
/* Appends the MAC key of a password that is not sealed: buf_wipe it. ERR_INVALID. */
int certificates_eab_key(struct slice password, struct buf *out);

struct certificates_account {
    struct slice directory, thumbprint, key;
};
bool certificates_account_get(struct store_view *v, struct certificates_account *a_r);
void certificates_account_write(const struct certificates_account *a, struct buf *out);
/* Appends what proves to the authority that a host name leads to us (RFC 8555 8.3): for any token the same thumbprint, so no
 * node needs to know which ones are under way. ERR_NOTFOUND: there is no account, or that is no token. */
int certificates_proof(struct store *s, struct slice token, struct buf *out);
bool certificates_is_token(struct slice s); /* or a thumbprint */

struct certificate_kept {
    int64_t due_ms, ends_ms; /* due: when the next one is to come */
    struct slice key, chain;
};
bool certificate_get(struct store_view *v, const char *name, struct certificate_kept *c_r);
void certificate_write(const struct certificate_kept *c, struct buf *out);
/* The value of acme.renewal.NAME. chain_mark: checksum64 of the chain. */
void certificate_renewal_write(uint64_t chain_mark, int64_t due_ms, struct buf *out);

struct certificate_trouble {
    uint64_t failures;
    int64_t next_ms;
    struct slice why;
};
/* With this wish. name "*": nothing can be had. failures 0: the operator wants one now. */
bool certificate_trouble_get(struct store_view *v, const struct certificates_wish *w, const char *name,
                             struct certificate_trouble *t_r);
/* Was the last try one that failed, for this name or for all? */
bool certificate_fails(struct store_view *v, const struct certificates_wish *w, const char *name,
                       struct certificate_trouble *t_r);
void certificate_trouble_write(const struct certificates_wish *w, const struct certificate_trouble *t, struct buf *out);
bool certificate_wants_key(struct store_view *v, const char *name); /* a new one */
/* Is it time to get one? */
bool certificate_is_due(struct store_view *v, const struct certificates_wish *w, const char *name, int64_t now_ms);

/* The next of acme.names; empty: there is no more. */
struct slice certificates_name_next(struct slice *names);

void certificate_setting(const char *name, char out[CERTIFICATE_SETTING_MAX]);
void certificate_trouble_setting(const char *name, char out[CERTIFICATE_SETTING_MAX]);
void certificate_rekey_setting(const char *name, char out[CERTIFICATE_SETTING_MAX]);
void certificate_renewal_setting(const char *name, char out[CERTIFICATE_SETTING_MAX]);

#endif
