/* SEARCH keys as a tree (RFC 9051 6.4.4; RFC 3501's NEW, OLD, RECENT; OLDER and YOUNGER of RFC 5032; MODSEQ of RFC 7162; EMAILID of RFC 8474), and
 * whether a message matches, as far as what is known of it tells. */
#ifndef PROTOCOL_IMAP_SEARCH_H
#define PROTOCOL_IMAP_SEARCH_H

#include "protocol/body.h"
#include "protocol/imap/internal.h"
#include "protocol/imap/partial.h"
#include "protocol/mime/grams.h"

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
    int field;         /* enum mime_field */
    struct slice name; /* keyword, header field, EMAILID, THREADID */
    struct slice text; /* to be found */
    struct search_key *text_next;
    struct search_group *group; /* with those that look for a text in the same place */
    uint32_t text_number;       /* in the group's keys */
    uint64_t hint;              /* its bit in search_look.lacks; 0: none */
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

/* A text that is looked for in bodies: an index may tell in which messages it cannot be. */
struct search_hint {
    enum search_kind kind;
    struct grams_key grams;
};
enum { SEARCH_HINTS_MAX = 63 };
/* In search_look.lacks, beside the hints: no attachment has a text. */
#define SEARCH_NOTHING_ATTACHED ((uint64_t)1 << 63)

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
    struct search_hint *hints;
    unsigned hint_n;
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
void search_close(struct search *s);                                               /* groups and sets */
/* Searches a mailbox: its id and uids are set; it may be another one than the selected. */
void search_begin(struct imap *im, struct search *s, const struct imap_box *box);

/* esearch.c, for the answer: */
void search_among_tell(struct imap *im); /* which mailbox it is about */
void search_among_next(struct imap *im); /* it is written, or there is none */
void search_among_close(struct search_among *e);

enum search_verdict { SEARCH_NO, SEARCH_YES, SEARCH_UNKNOWN };

/* One message, looked at as far as the verdict needs: metadata, then fields of the summary, then the body in pieces. What
 * was read is read once, however many keys ask. All zero is an empty one; its memory serves message after message. */
struct search_look {
    const struct search *s;
    struct message_info info;
    uint32_t seq;
    uint64_t lacks; /* hints: texts that it does not have, as is known without reading it */
    bool has_summary, has_octets;
    bool lacks_info; /* may be set after search_look_begin: keys about `info` are undecided */
    struct slice summary;
    uint64_t at; /* where the octets begin */
    struct slice octets;
    struct search_found *found; /* by group */
    struct text_scan *scan;     /* of the body, under way */
    bool header_read, body_read, attached_read;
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

/* A portion of what the message's attachments say; last: that was all. */
void search_look_attached(struct search_look *l, struct slice text, bool last);
/* Can anything that is looked for be in there? bits: its grams. */
bool search_attached_may(const struct search *s, struct slice bits);

/* Some messages that are to be read, one after the other on the pool. All zero is an unused one. */
enum { SEARCH_BATCH = 16 };
struct search_candidate {
    struct message_info info;
    uint32_t seq;
    uint64_t lacks;
    struct bytes *summary;
    bool found; /* result: it matches */
};
struct search_batch {
    struct imap *im; /* only for search_batch_start */
    struct backend *backend;
    const struct search *s;
    void (*done)(struct search_batch *b, int status); /* on the loop; not after the session is closed */
    struct search_candidate candidates[SEARCH_BATCH];
    unsigned n, at; /* at: those before are read */
    uint64_t size;  /* of all together */
    bool begun;     /* look is about the one at `at` */
    bool asked;     /* body is open */
    bool under_way; /* the owner's to use */
    struct backend_compute compute;
    struct search_look look;
    struct bytes *octets;    /* that the pool read */
    struct bytes *attached;  /* what the attachments say: read before the body, which may not be wanted then */
    struct slice text;       /* what is left of it */
    uint64_t given;          /* octets that the pool has to read yet */
    struct body_reader body; /* for what is not on this node */
};
/* What is known of it is copied. False: there is no room for another one. */
bool search_batch_add(struct search_batch *b, const struct search_look *l, struct slice summary);
void search_batch_start(struct search_batch *b);
/* The part of it that runs on the pool, as backend_compute.work. If it ends with at < n, `look` wants octets that are not on this
 * node. */
bool search_batch_work(void *batch);
void search_batch_close(struct search_batch *b); /* while nothing of it is under way; empty again */

/* What the backend's index of texts tells of messages, of many in a row at a time. All zero is an unused one. */
struct search_known {
    struct imap *im;
    const struct search *s;
    uint64_t mailbox;
    void (*here)(struct imap *im);
    /* The pool's, while it asks. */
    struct backend_compute compute;
    struct backend *backend;
    struct known_message *messages; /* ascending by UID */
    size_t n, cap, at;
    uint32_t until; /* of those with lower UIDs all is here that there is */
    bool asking;
};
void search_known_open(struct search_known *k, struct imap *im, const struct search *s, uint64_t mailbox,
                       void (*here)(struct imap *im));
void search_known_close(struct search_known *k); /* while it does not ask */
/* Of messages in ascending order. False: it asks, and calls here() when it is to be asked again. */
bool search_known_get(struct search_known *k, const struct message_info *m, uint64_t *lacks_r);

/* search_look.lacks of the message with this index entry. */
uint64_t search_lacks(const struct search *s, const struct grams_entry *e);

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
