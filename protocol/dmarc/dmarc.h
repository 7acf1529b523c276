/* DMARC (RFC 9989, before it 7489): does who wrote a message, as its reader sees it, answer for it, and what does his domain
 * wish for mail of which nobody does? Pure: whoever checks asks DNS.
 *
 * A domain's policy and its organisation are found by walking up the names (4.10), with no list of public suffixes:
 *
 *   dmarc_walk_begin ──► dmarc_walk_name ──► TXT ──► dmarc_walk_take ──► … ──► NULL: organisation, policy */
#ifndef DMARC_H
#define DMARC_H

#include "base/slice.h"

enum { DMARC_QUESTIONS_MAX = 8, DMARC_NAME_MAX = 255 };

enum dmarc_wish { DMARC_WISH_NONE, DMARC_WISH_QUARANTINE, DMARC_WISH_REJECT };
extern const char *const dmarc_wish_names[];

struct dmarc_record {
    enum dmarc_wish domain, below, missing; /* p, sp, np: for itself, for names below it, for such that do not exist */
    bool names_missing;                     /* np is there and is not the same as sp */
    bool dkim_strict, spf_strict;           /* adkim, aspf */
    bool testing;                           /* t */
    unsigned exempt_percent;                /* 100 - pct (RFC 7489 6.3) */
    bool wants_reports;                     /* it has a rua tag */
    char suffix;                            /* psd: 'y', 'n', 'u' */
};
bool dmarc_has_version(struct slice text); /* it begins with v=DMARC1 */
/* Is this text a record that counts (4.7, 4.10.1)? */
bool dmarc_record_read(struct slice text, struct dmarc_record *r_r);

struct dmarc_walk {
    char domain[DMARC_NAME_MAX + 1]; /* where it began, lower case */
    struct {
        size_t at; /* in domain: the name that the record is of */
        struct dmarc_record record;
    } found[DMARC_QUESTIONS_MAX];
    unsigned found_n;
    size_t at;          /* in domain: the name that is asked for now */
    bool over, unknown; /* unknown: DNS did not answer, so nothing is known */
};
/* domain: ASCII. */
void dmarc_walk_begin(struct dmarc_walk *w, struct slice domain);
/* "_dmarc.example.org" into name_r; false: the walk is over. */
bool dmarc_walk_name(const struct dmarc_walk *w, char name_r[DMARC_NAME_MAX + 8]);
/* The TXT records of that name; n = 0: there are none. unknown: DNS did not answer. */
void dmarc_walk_take(struct dmarc_walk *w, const char *const *texts, unsigned n, bool unknown);

/* ---- after the walk ---- */

/* The organisation that the domain belongs to (4.10.2); of w. */
const char *dmarc_organisation(const struct dmarc_walk *w);
/* The record that counts for the domain (4.10.1), or NULL: DMARC is not for it. of_r: whose record that is. */
const struct dmarc_record *dmarc_policy(const struct dmarc_walk *w, const char **of_r);
/* May the other one be of the same organisation? Its own walk tells; no need for it when this says no. */
bool dmarc_is_below(struct slice name, struct slice organisation);
/* What a record wishes for that domain's mail when it fails, `t` reckoned in. exists: matters when names_missing. */
enum dmarc_wish dmarc_wish(const struct dmarc_record *r, bool own, bool exists);
/* The same for one message: one that `pct` does not select is treated one step milder (RFC 7489 6.6.4), as under `t`.
 * draw: random, 0 to 99. */
enum dmarc_wish dmarc_wish_sampled(const struct dmarc_record *r, bool own, bool exists, unsigned draw);
/* The change that makes the record one step stricter for its own domain, in words; NULL: it rejects already. */
const char *dmarc_next_step(const struct dmarc_record *r);

#endif
