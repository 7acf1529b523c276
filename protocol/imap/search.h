/* SEARCH keys as a tree (RFC 9051 6.4.4; RFC 3501's NEW, OLD, RECENT; OLDER and YOUNGER of RFC 5032; MODSEQ of RFC 7162; EMAILID of RFC 8474), and
 * whether a message matches, as far as what is known of it tells. */
#ifndef PROTOCOL_IMAP_SEARCH_H
#define PROTOCOL_IMAP_SEARCH_H

#include "protocol/body.h"
#include "protocol/imap/internal.h"
#include "protocol/imap/partial.h"
#include "protocol/mime/match.h"
#include "protocol/text_lookup.h"

enum search_kind {
    SEARCH_AND,
    SEARCH_OR, /* of its children */
    SEARCH_NOT,
    SEARCH_NONE, /* matches nothing */
    SEARCH_SET,
    SEARCH_FLAG,
    SEARCH_KEYWORD,
    SEARCH_BEFORE,
    SEARCH_ON,
    SEARCH_SINCE,
    SEARCH_OLDER, /* RFC 5032 */
    SEARCH_YOUNGER,
    SEARCH_LARGER,
    SEARCH_SMALLER,
    SEARCH_MODSEQ,
    SEARCH_EMAILID,
    SEARCH_THREADID,
    SEARCH_SENTBEFORE, /* from here on the summary is needed */
    SEARCH_SENTON,
    SEARCH_SENTSINCE,
    SEARCH_FIELD,
    SEARCH_HEADER, /* from here on the body */
    SEARCH_BODY,
    SEARCH_TEXT,
};

struct search_key {
    enum search_kind kind;
    struct search_key *child, *next; /* next: of the same parent */
    uint32_t flag;
    uint64_t number; /* octets, MODSEQ, seconds; the keyword's slot once resolved */
    int32_t day;
    int64_t day_begin_ms, day_end_ms; /* BEFORE, ON, SINCE: that day in the setting time_zone */
    int field;                        /* enum mime_field */
    struct slice name;                /* keyword, header field, EMAILID, THREADID */
    struct slice text;                /* to be found */
    enum text_rule rule;
    struct search_key *text_next;
    struct search_group *group; /* with those that look for a text in the same place */
    uint32_t text_number;       /* in the group's keys */
    uint32_t text_place;        /* in search.texts */
    uint64_t term;              /* its bit in search_known; 0: none */
    bool uid;                   /* SET: of UIDs */
    bool numbered;              /* as written, it depends on the moment: sequence numbers, "$" */
    struct imap_set set;
    struct uid_set numbers;   /* SET, once resolved: UIDs or sequence numbers; not of "$" */
    const struct uid_set *in; /* numbers, or what "$" stands for */
    struct search_key *set_next;
};

/* The keys that look in one place: a field of the summary, fields of the header by name, text parts, or all. */
struct search_group {
    enum search_kind kind;
    int field;
    struct slice name;
    struct text_keys *keys;
};

enum search_verdict { SEARCH_NO, SEARCH_YES, SEARCH_UNKNOWN };

enum { SEARCH_TERMS_MAX = 64 }; /* bits of search_known; further keys do without the index */

/* Decides messages by the full-text index alone. */
struct search_judge {
    const struct search *s;
    struct text_lookup *lookup; /* of s->terms; NULL: there is no index */
    /* Private, and zero at first. Most messages are like the one before. */
    bool has_last;
    struct search_known last;
    enum search_verdict verdict;
};

/* The lookup of an IMAP command. All zero is an unused one. */
struct search_index {
    struct search_judge judge; /* its lookup may become NULL between two turns */
    uint64_t account;
    /* Private. */
    struct imap *im;
    void (*then)(struct imap *im);
    struct backend *backend;
    struct backend_memory *memory;
    struct backend_compute compute;
    size_t taken;
    bool is_working, is_complete, is_revoked;
};

enum search_return {
    RETURN_MIN = 1,
    RETURN_MAX = 2,
    RETURN_ALL = 4,
    RETURN_COUNT = 8,
    RETURN_SAVE = 16,
    RETURN_PARTIAL = 32,
    RETURN_UPDATE = 64, /* RFC 5267 */
};

struct search {
    struct search_key *root;
    struct search_key *texts, *sets; /* all keys that have one */
    struct search_group *groups; /* in the order of SEARCH_FIELD, SEARCH_HEADER (by name), SEARCH_BODY, SEARCH_TEXT */
    unsigned group_n;
    struct fts_term *terms; /* the first body_term_n are those that no summary decides */
    unsigned term_n, body_term_n;
    uint64_t attached_terms; /* those that are also sought in attachments */
    struct search_index index;
    unsigned keys;
    bool has_return, has_modseq, has_threadid;
    const char *bad_charset; /* the response if the strings cannot be decoded, else NULL */
    bool ages;               /* what it finds changes with time */
    struct slice text, atts; /* the keys as written; UPDATE: what is fetched */
    unsigned returns;
    struct imap_partial partial;
    void (*then)(struct imap *im); /* takes the messages that match; NULL: they are the answer */
    const void *program;           /* and what it is to do with them */
    int64_t now_ms;                /* when it began */
    bool attached;                 /* texts of attachments are searched, too */
    bool shown_fields;             /* for SEARCH_TEXT, as in text_wanted */
    bool links;                    /* SEARCH_TEXT also looks in the targets of links */
    bool exact_a_labels;           /* they do not also stand for their U-labels, which match without their accents */
    struct search_among *among;    /* ESEARCH: many mailboxes; NULL: the selected one */
    struct search_update *update;  /* it looks at update->asked alone (update.h); NULL: at all */
    struct search_run *run;        /* under way, or the last one */
};
/* The parts of SEARCH's grammar, for commands that begin like it. The search is im->data; NULL is never returned. */
struct search *search_new(struct imap *im);
bool search_returns_take(struct imap *im, struct search *s, struct imap_args *a);  /* ["RETURN" … SP] */
bool search_criteria_take(struct imap *im, struct search *s, struct imap_args *a); /* charset SP keys */
bool search_program_take(struct imap *im, struct search *s, struct imap_args *a);  /* returns and criteria */
struct search *search_again(struct imap *im, struct slice text);                   /* search.text; NULL: not now */
void search_group(struct search *s, struct arena *a);                              /* once parsed */
void search_groups_make(struct search *s, struct arena *a); /* its part that needs only s->texts */
void search_close(struct search *s);                        /* groups and sets */
/* Searches a mailbox: its id and uids are set; it may be another one than the selected. */
void search_begin(struct imap *im, struct search *s, const struct imap_box *box);

/* esearch.c, for the answer: */
void search_among_tell(struct imap *im); /* which mailbox it is about */
void search_among_next(struct imap *im); /* it is written, or there is none */
void search_among_close(struct search_among *e);

/* One message, looked at as far as the verdict needs: metadata, then fields of the summary, then the body in pieces. What
 * was read is read once, however many keys ask. All zero is an empty one; its memory serves message after message. */
struct search_look {
    const struct search *s;
    struct message_info info;
    uint32_t seq;
    struct search_known known;
    bool has_summary, has_octets;
    bool lacks_info; /* may be set after search_look_begin: keys about `info` are undecided */
    struct slice summary;
    uint64_t at; /* where the octets begin */
    struct slice octets;
    struct search_found *found; /* by group */
    struct text_scan *scan;     /* of the body, under way */
    bool header_read, body_read, attached_read;
    struct slice parsed; /* the result of imap_parse_search, if that has read the message instead */
};
void search_look_begin(struct search_look *l, const struct search *s, const struct message_info *info, uint32_t seq);
void search_look_close(struct search_look *l);
/* SEARCH_UNKNOWN: depends on a part that l does not have, or has not read. */
enum search_verdict search_look_verdict(struct search_look *l);
/* Which octets of the body the verdict needs next, or the first of them. Give them with search_look_give; they stay valid
 * until it needs others. False: none. */
bool search_look_wants(const struct search_look *l, uint64_t *at_r, uint64_t *end_r);
void search_look_give(struct search_look *l, uint64_t at, struct slice octets);
/* Reads on in what it was given. False: it needs others, or there is nothing more to read. Any thread. */
bool search_look_read(struct search_look *l);

/* Is the text of this key in the summary's field, or in what has been read? */
bool search_look_has(struct search_look *l, const struct search_key *k);

/* A portion of what the message's attachments say; last: that was all. */
void search_look_attached(struct search_look *l, struct slice text, bool last);
/* Can the text of attachments still decide a key? */
bool search_look_wants_attached(const struct search_look *l);
/* For read_hint.needs_field. */
bool search_look_needs_field(const struct search_look *l, struct slice name);
/* By `known` alone. */
enum search_verdict search_known_verdict(const struct search *s, const struct search_known *known);
/* Does the index leave a key open that only the message's own bytes decide? */
bool search_needs_message(const struct search *s, const struct search_known *known);

/* Some messages that are to be read, one after the other on the pool. All zero is an unused one. */
enum { SEARCH_BATCH = 16 };
struct search_candidate {
    struct message_info info;
    uint32_t seq;
    struct search_known known;
    struct bytes *summary;
    struct bytes *parsed; /* as in search_look, or NULL */
    bool is_refused;      /* by the parser process */
    bool found;           /* result: it matches */
};
struct search_batch {
    struct imap *im; /* only for search_batch_start */
    struct backend *backend;
    const struct search *s;
    void (*done)(struct search_batch *b, int status); /* on the loop; not after the session is closed */
    struct search_candidate candidates[SEARCH_BATCH];
    unsigned n, at;  /* at: those before are read */
    unsigned parsed; /* and the parser process about those before */
    uint64_t size;   /* of all together */
    bool begun;      /* look is about the one at `at` */
    bool asked;      /* body is open */
    bool under_way;  /* the owner's to use */
    struct backend_compute compute;
    struct backend_parse parse;
    struct search_look look;
    struct bytes *octets;    /* that the pool read */
    struct bytes *attached;  /* what the attachments say: read before the body, which may not be wanted then */
    struct slice text;       /* what is left of it */
    uint64_t given;          /* octets that the pool has to read yet */
    struct body_reader body; /* for what is not on this node */
};
/* Does the parser process look for its texts (parse_job.h)? */
bool search_is_delegated(const struct search *s, const struct backend *b);
/* What is known of it is copied. False: there is no room for another one. */
bool search_batch_add(struct search_batch *b, const struct search_look *l, struct slice summary);
void search_batch_start(struct search_batch *b);
/* The part of it that runs on the pool, as backend_compute.work. If it ends with at < n, `look` wants octets that are not on this
 * node. */
bool search_batch_work(void *batch);
/* For the read of those octets. */
struct read_hint search_batch_hint(struct search_batch *b);
void search_batch_close(struct search_batch *b); /* while nothing of it is under way; empty again */

/* search_known.c */
void search_terms_make(struct search *s, struct arena *a); /* for search_group */
struct search_known search_known_get(const struct search *s, const struct text_lookup *lookup, uint64_t content);
/* Never SEARCH_YES for a message that is blocked after a crash. */
enum search_verdict search_judge_verdict(struct search_judge *j, uint64_t content);

/* search_index.c. Makes s->index that of the account, and calls `then`: at once if it already is. */
void search_index_open(struct imap *im, struct search *s, uint64_t account, void (*then)(struct imap *im));
void search_index_close(struct search_index *x); /* not before `then` */
/* True: no message of that mailbox of x->account matches. Gives up on a large one. */
bool search_index_rules_out(struct search_index *x, uint64_t mailbox, uint32_t uidvalidity, uint32_t uidnext);

/* What was found, and the answer: written in portions. First in im->data while the command runs. */
struct search_answer {
    struct search *s;
    const struct imap_box *box;
    struct uid_set found;
    uint32_t min_uid, max_uid;
    uint64_t min_modseq, max_modseq, top_modseq;
    uint64_t modseq; /* of the mailbox, and the highest UID, when the search began */
    uint32_t top, uidvalidity;
    struct uid_set window; /* PARTIAL: those of found that it names */
    uint64_t shown_modseq; /* the highest of those */
    uint32_t window_at;
    struct imap_cursor cursor; /* through found or window: what is written. Or, of SORT, all that is: */
    uint32_t *sorted;          /* numbers as the command has them */
    size_t sorted_n, sorted_at;
    struct backend_memory *memory; /* for sorted, while it is written */
    uint32_t min_number, max_number;
    uint32_t first, last; /* of a run of numbers that is not written yet; 0: none */
    bool any;             /* a run was written */
    bool lacking;         /* messages that the client knows are expunged */
};
void search_answer(struct imap *im);
void search_sorted_free(struct imap *im); /* of the command's answer, if it has any */

#endif
