/* Who this node is: DIR/node with its ids, its certificate and key, who is a member, and the key that opens the cluster's
 * secrets. Made by init, or by joining. */
#ifndef REPLICATION_IDENTITY_IDENTITY_H
#define REPLICATION_IDENTITY_IDENTITY_H

#include "base/err.h"
#include "replication/identity/seal.h"
#include "replication/identity/trust.h"

#include <openssl/ssl.h>

struct link_identity {
    uint64_t cluster_id, node_id, instance; /* a joining node has no cluster and no id yet */
    uint64_t incarnation;                   /* of this process; not on disk (core/duplicate.c) */
    char name[64];
    uint32_t format_max;
    struct trust *trust;
    struct seal *seal;
    SSL_CTX *client, *server; /* TLS 1.3 only; at both ends a certificate that `trust` knows */
};

/* Loads DIR/node. ERR_NOTFOUND: no member yet. The SSL contexts are made here. */
int identity_load(const char *data_dir, struct link_identity *id_r, struct err_detail *e);
void identity_close(struct link_identity *id);
/* Wipes and frees a string that holds a key or a join token. NULL is fine. */
void identity_secret_free(char *text);
/* This node made the cluster (init): with an empty Raft log it bootstraps Raft with itself as the only voter. */
bool identity_is_first(const char *data_dir);
/* The number of this start: now_ms, or one more than the last start's when the clock was set back. Kept in DIR/node
 * before it is used, also on a full disk: a number used twice would give new requests the results of old ones, one
 * lower than earlier ones would be refused as too old, and what an earlier start leased would be nobody's
 * (queue/void.c). ERR_NOSPACE: there is no file yet to write over. */
int identity_boot_next(const char *data_dir, uint64_t now_ms, uint64_t *boot_r, struct err_detail *e);
/* Keeps who is a member: whom to believe when the state is lost or damaged. */
int identity_roster_keep(const char *data_dir, const struct roster *r, struct err_detail *e);

/* All its keys, on disk. */
int identity_seal_keep(const char *data_dir, struct seal *s, struct err_detail *e);

/* Who is at the other end, after the handshake. */
struct identity_peer {
    uint64_t id;    /* the member; of a joining node its token_number; 0: its hello says (a joiner's own side) */
    bool joins;     /* proved a join token, and has no certificate */
    bool lost;      /* no member any more, and to be told that it was given up (trust_lost) */
    struct pin pin; /* else: of the certificate that it is known by */
};
int identity_peer_check(SSL *ssl, const struct link_identity *id, struct identity_peer *p_r); /* ERR_DENIED */
/* After a dialled connection has failed: when the node that answered was restored from a backup of this cluster. Else 0. */
int64_t identity_peer_restored_ms(SSL *ssl);

/* ---- joining ---- */

/* For link_dial: an identity that can only join. identity_close it. */
int identity_joiner_make(const struct identity_token *t, struct link_identity *id_r, struct err_detail *e);

/* Notes the public name of the token that this node has joined with. A failure only loses identity_token_is_own. */
void identity_token_keep(const char *data_dir, const struct identity_token *t);
bool identity_token_is_own(const char *data_dir, const struct identity_token *t);
/* False: the node has created or restored its cluster. */
bool identity_has_joined(const char *data_dir);

/* What a new member writes, the identity last. */
struct identity_new {
    uint64_t cluster_id, node_id;
    uint64_t instance; /* 0: a new one */
    bool first;
    const char *name, *pair; /* identity_pair_make's */
    const struct roster *roster;
    const struct seal_keys *keys;
};
int identity_write(const char *data_dir, const struct identity_new *n, struct err_detail *e);

/* A new certificate and its key, as one PEM text: wipe it, mem_free. of: the node that has one and replaces it, NULL: its first.
 * The old one signs the new one, and goes with it: so members that were away know the node all the same. */
int identity_pair_make(const struct link_identity *of, char **pair_r, struct err_detail *e);
/* The first one of a restored node. It proves the time of the restore to nodes that have these keys. */
int identity_pair_make_restored(const struct seal_keys *keys, int64_t time_ms, char **pair_r, struct err_detail *e);
int identity_pair_pin(const char *pair, struct pin *pin_r);
/* Takes the place of the one in DIR/node, and is shown from now on. */
int identity_pair_renew(const char *data_dir, struct link_identity *id, const char *pair, struct err_detail *e);
void identity_pin(const struct link_identity *id, struct pin *pin_r); /* of the certificate in use */

/* This node was made its cluster's only one after the others were lost (replication_recover): they have to be removed
 * before anybody is let in. Lasting until it is cleared. */
int identity_alone_set(const char *data_dir, struct err_detail *e);
bool identity_alone(const char *data_dir);
void identity_alone_clear(const char *data_dir);
bool identity_recovered(const char *data_dir); /* identity_alone_set was called at some time */
/* Who was lost, for good: trust_lost_set of this and each later start. */
int identity_lost_keep(const char *data_dir, struct trust *t, const struct roster *lost, struct err_detail *e);

/* This node is one of those that were lost (replication_given_up). `by`: the address of who said so, for people. */
int identity_given_up_set(const char *data_dir, const char *by, struct err_detail *e);
void identity_given_up_clear(const char *data_dir);

/* This member was found running from another data directory (core/duplicate.c). Lasts until it is cleared. */
int identity_duplicate_set(const char *data_dir, struct err_detail *e);
bool identity_duplicate(const char *data_dir);
void identity_duplicate_clear(const char *data_dir);

/* A damaged end of the Raft log was dropped (core/torn_log.c). Lasts until it is cleared. */
int identity_torn_log_set(const char *data_dir, struct err_detail *e);
bool identity_torn_log(const char *data_dir);
void identity_torn_log_clear(const char *data_dir);

#endif
