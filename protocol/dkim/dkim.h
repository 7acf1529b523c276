/* DKIM signatures (RFC 6376, with 8301 and 8463): who answers for a message, proven over its header and body. Pure: keys
 * come from the caller, DNS is the caller's.
 *
 *   signing     body ─► dkim_body ─► hash ─┐
 *               header ────────────────────┴─► dkim_sign ─► a header field, to be put in front
 *   checking    header ─► dkim_read: what signatures say ─► dkim_bodies ─► dkim_check with the TXT record of its key */
#ifndef DKIM_H
#define DKIM_H

#include "base/keyring.h"
#include "base/mem.h"
#include "base/sign.h"

/* ---- the body's hash (3.4.3, 3.4.4, 3.7), of portions as they come ---- */

struct dkim_body;
/* limit: canonical octets that count (l=); UINT64_MAX: all. */
struct dkim_body *dkim_body_new(bool relaxed, uint64_t limit);
void dkim_body_feed(struct dkim_body *b, struct slice in);
/* Frees it. Returns how many canonical octets it hashed. */
uint64_t dkim_body_end(struct dkim_body **b, uint8_t hash_r[SIGN_HASH]);

/* ---- signing ---- */

struct dkim_signer {
    struct slice domain, selector;
    const struct sign_key *key;
    int64_t time_s;
};
/* Appends the field with its CRLF. header: the message's, as it goes out. body_hash: relaxed. From is signed once more
 * than it is there, so that nobody can add one. */
void dkim_sign(const struct dkim_signer *s, struct slice header, const uint8_t body_hash[SIGN_HASH], struct buf *out);

/* ---- checking ---- */

enum dkim_result {
    DKIM_PASS,
    DKIM_FAIL,      /* the message is another one than was signed */
    DKIM_POLICY,    /* a signature that we do not count: too weak a key or hash (RFC 8301) */
    DKIM_NEUTRAL,   /* cannot be read */
    DKIM_TEMPERROR, /* the key could not be had now: the caller's to say */
    DKIM_PERMERROR, /* there is no such key, or it is of no use */
};
extern const char *const dkim_result_names[]; /* as in Authentication-Results (RFC 8601 2.7.1) */

enum { DKIM_SIGNATURES_MAX = 8, DKIM_KEY_NAME_MAX = 255 };
struct dkim_signature {
    struct slice domain, selector, identity; /* d, s, i */
    char key_name[DKIM_KEY_NAME_MAX + 1];    /* where its key is: a TXT record */
    bool header_relaxed, body_relaxed;
    uint64_t length;         /* l; UINT64_MAX: all */
    enum dkim_result broken; /* not DKIM_PASS: it needs no key to be judged, and why says what is wrong */
    const char *why;
    enum sign_kind kind;
    int64_t expires_s;   /* x; 0: never */
    struct slice fields; /* h */
    uint8_t body_hash[SIGN_HASH];
    struct slice signature;
    struct slice line;        /* the whole field */
    size_t value_at, value_n; /* in line: the value of b */
};
/* The topmost signatures of a header, at most DKIM_SIGNATURES_MAX. Slices are of header and arena. */
unsigned dkim_read(struct slice header, struct arena *a, struct dkim_signature s_r[DKIM_SIGNATURES_MAX]);

/* The hashes of a body that some signatures ask for, two at most. */
struct dkim_bodies {
    struct dkim_body *open[2]; /* simple, relaxed; NULL: nobody asks */
    uint8_t hash[2][SIGN_HASH];
    uint64_t octets[2];
};
void dkim_bodies_begin(struct dkim_bodies *b, const struct dkim_signature *s, unsigned n);
void dkim_bodies_feed(struct dkim_bodies *b, struct slice in);
void dkim_bodies_end(struct dkim_bodies *b); /* also when nobody wants them any more */
/* What that signature's own is to be compared with. NULL: it covers only a part of the body (l=), to which anybody may have
 * added something (8.2). */
const uint8_t *dkim_bodies_hash(const struct dkim_bodies *b, const struct dkim_signature *s);

/* Why no signature of that kind is believed with this key record, whatever key it has; static. NULL: it will do. */
const char *dkim_record_objection(struct slice record, enum sign_kind kind);
/* record: its key's, strings joined. known: keys of earlier records, or NULL. why_r: for a person, static; "" for a pass. */
enum dkim_result dkim_check(const struct dkim_signature *s, struct slice header, const uint8_t body_hash[SIGN_HASH],
                            struct slice record, struct keyring *known, int64_t now_s, const char **why_r);

/* ---- changing a signed message; no keys are needed ---- */

/* The header has a well-formed signature. */
bool dkim_is_signed(struct slice header);
/* Each well-formed signature of `header` has the same header hash in `changed`. */
bool dkim_signatures_survive(struct slice header, struct slice changed);

#endif
