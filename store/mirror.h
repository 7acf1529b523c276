/* Makes another cluster's copy of a domain equal to this one, while the domain is in use (docs/internals/accounts.md).
 *
 *   source                                   target
 *   mirror_source_next ── MIRROR_OFFER ────► mirror_compare, after a read barrier
 *   mirror_source_answer ◄── which key ranges differ
 *   mirror_source_next ── MIRROR_PAGE ─────► mirror_page_bodies, mirror_page_seal, then the command MirrorPage,
 *   mirror_source_answer ◄── mirror_page_answer     again while Result.next is set
 *   mirror_source_next: MIRROR_ROUND_END     the next call begins another round
 *
 * A source's first round compares everything, and later ones only what has changed. Nothing but differences is sent, so there is no
 * cursor to store: after any failure, repeat the request or start with a new source. A page that a later one has overtaken is refused.
 *
 * Each call does bounded work, and keeps nothing of its view. A source's views must be of one store. Any thread, one at a time. */
#ifndef STORE_MIRROR_H
#define STORE_MIRROR_H

#include "store/store.h"

struct Merlion__Result;

enum {
    STORE_FORMAT_MIRROR = 5,
    MIRROR_REQUEST_MAX = 3 << 20,      /* bytes of an offer or a page; most have under 300 KiB */
    MIRROR_PAGE_ITEMS = 512,           /* and so its bodies */
    MIRROR_PAGE_BODY_BYTES = 16 << 20, /* a page ends with the body that exceeds this */
};

/* Decrypts or encrypts what is stored under the cluster's key. It gets each item of the sections that have secrets, and appends the
 * value, changed or not. Returns 0 or an error, which ends the call. */
struct mirror_secrets {
    int (*convert)(void *arg, struct slice key, struct slice value, struct buf *out);
    void *arg;
};

/* ---- the source ---- */

struct mirror_options {
    struct slice domain;        /* a primary domain; copied */
    struct mirror_secrets open; /* decrypts */
    unsigned items;             /* of a page; 0: MIRROR_PAGE_ITEMS */
    struct store *store; /* of the views; it must outlive the source. NULL: no round leaves out unchanged accounts */
};
struct mirror_source *mirror_source_new(const struct mirror_options *o);
void mirror_source_free(struct mirror_source **m);
/* The next round is full: it leaves out no account. */
void mirror_source_review(struct mirror_source *m);

enum mirror_step { MIRROR_OFFER = 1, MIRROR_PAGE, MIRROR_ROUND_END };
/* Returns a step or an error. An offer or page replaces the contents of `request`, and must be answered before the next call.
 * After an error of either function the source can only be freed. */
int mirror_source_next(struct mirror_source *m, struct store_view *v, struct buf *request);
int mirror_source_answer(struct mirror_source *m, struct slice answer);

/* Of the round under way, or the one that has just ended. */
struct mirror_progress {
    bool is_full;
    uint64_t accounts;       /* reached */
    uint64_t compared, sent; /* items */
    uint64_t messages;       /* items with a body that were sent or found equal: the progress of a first round */
    /* 0 after a round that began with the domain frozen: the copy is equal. The first frozen round sends the last changes, and the
     * second or third normally finds none. */
    uint64_t differences;
    const char *section; /* static: where the first difference was, or NULL */
    uint64_t account;    /* and in which account, or 0 */
};
struct mirror_progress mirror_source_progress(const struct mirror_source *m);

/* ---- the target. Requests are untrusted: ERR_PROTOCOL if malformed. Output is appended ---- */

int mirror_compare(struct store_view *v, struct slice domain, struct mirror_secrets open, struct slice offer,
                   struct buf *answer);

struct mirror_body {
    struct body_hash hash;
    uint64_t size;
};
/* The bodies that MirrorPage.bodies must have, each once; `bodies` has room for MIRROR_PAGE_ITEMS. Returns their number or an error.
 * The peer must send their bytes even if this cluster has them: knowing a hash must not give access to another domain's mail.
 * v NULL: all that the page names, for the source to check what it is asked for. */
int mirror_page_bodies(struct store_view *v, struct slice domain, struct slice page, struct mirror_body *bodies);
/* The page with its secrets encrypted. */
int mirror_page_seal(struct slice page, struct mirror_secrets seal, struct buf *out);
/* From the result of a MirrorPage that has succeeded, without Result.next. */
void mirror_page_answer(const struct Merlion__Result *r, struct buf *answer);

#endif
