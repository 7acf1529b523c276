/* Distribution lists: aliases that restrict who may send to them, or as them. Any thread.
 *
 * Both restrictions are attributes of the alias. Their value is a sequence of keywords and canonical addresses, separated by NULs.
 * An address in it also stands for everyone whom it leads to, if it is an alias. */
#ifndef STORE_LISTS_H
#define STORE_LISTS_H

#include "store/store.h"

#define ATTRIBUTE_LIST_SENDERS "list.senders" /* "anyone", or any of "members", "domain" and addresses */
#define ATTRIBUTE_LIST_SEND_AS "list.send_as" /* "none", or any of "members" and addresses */

enum { LIST_WORDS_LIMIT = 100, LIST_ADDRESS_MAX = 400 };

/* The values in effect, with their defaults. Valid until the view closes. alias: canonical. */
struct slice store_list_senders(struct store_view *v, struct slice alias);
struct slice store_list_send_as(struct store_view *v, struct slice alias);
/* Is this canonical address, with or without a detail, an alias that restricts who may send to it or as it? */
bool store_list_is_restricted(struct store_view *v, struct slice address);

enum list_sender {
    LIST_SENDER_ANONYMOUS,
    LIST_SENDER_USER,    /* logged in as `account` */
    LIST_SENDER_RELAYED, /* a trusted application, with the envelope sender `address` */
    LIST_SENDER_REMOTE,  /* another server has authenticated `address` */
    LIST_SENDER_PENDING, /* anonymous, or remote with an address that is not known yet */
};

/* Decides which restricted lists an expansion enters. The others are skipped, with all that they lead to. */
struct list_gate {
    enum list_sender sender;
    uint64_t account;
    struct slice address; /* lower case, with an A-label domain */
    struct slice author;  /* the same; of a paired cluster's user, who may write from an alias. May be empty */
    unsigned lookups;     /* that membership tests may still use */
    /* results */
    bool exhausted;                /* `lookups` was not enough: the expansion is incomplete */
    bool pending;                  /* a list was entered that admits only some remote addresses */
    char denied[LIST_ADDRESS_MAX]; /* the first list that was skipped, or "" */
};
/* May the gate's sender be this address, which is not in this cluster? */
bool store_list_gate_matches(const struct list_gate *gate, struct slice address);
/* May the gate's sender send to this canonical alias? The lists that it leads to are not considered. */
bool store_list_admits(struct store_view *v, struct list_gate *gate, struct slice alias);
/* Does the canonical alias lead to the account, through any aliases? */
bool store_list_has(struct store_view *v, struct slice alias, uint64_t account);
/* Call before store_list_go_on. The gate must outlive the expansion. */
void store_list_gate_set(struct store_list *l, struct list_gate *gate);
/* store_resolve through a gate. */
enum resolve store_resolve_gated(struct store_view *v, struct slice address, struct list_gate *gate, uint64_t *accounts,
                                 unsigned max, unsigned *n_r, struct resolve_foreign *foreign);

#endif
