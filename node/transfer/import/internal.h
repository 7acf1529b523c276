/* Between the parts of an import; all on its thread. */
#ifndef NODE_IMPORT_INTERNAL_H
#define NODE_IMPORT_INTERNAL_H

#include "base/auto.h"
#include "node/core/cluster/writes.h"
#include "node/transfer/import/flag_state.h"
#include "node/transfer/import/import.h"
#include "node/transfer/import/item_map.h"
#include "node/transfer/import/map.h"
#include "protocol/admin/codec.h"
#include "protocol/admin/import.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"

/* ---- stream.c: the connection ---- */

struct import_stream {
    int fd;
    struct buf in;
};
/* The next line, which is consumed. 0; ERR_CLOSED: that was all; ERR_PROTOCOL, ERR_TOOBIG. The caller lets go of it. */
int stream_line(struct import_stream *s, json_t **line_r);
/* The next n octets, for buf_consume(&s->in) when they were used; valid until the next call. 0 or ERR_CLOSED. */
int stream_octets(struct import_stream *s, size_t n, struct slice *octets_r);
int stream_answer(struct import_stream *s, json_t *data); /* takes the reference */
int stream_progress(struct import_stream *s);             /* keeps mailctl from timing out */
int stream_refuse(struct import_stream *s, int code, const char *text);

/* ---- the account, and the mailbox under way ---- */

/* A message that the mailbox had when it was opened. Each one stands for one message of the source. */
struct import_present {
    uint64_t email_id;
    uint32_t uid;
    uint32_t taken; /* in the first of identical messages: how many of them have been matched */
    bool is_own;    /* it came from this source */
};
/* The account's message map, as this run has changed it. */
struct import_map {
    uint64_t source;    /* checksum of the source's address; 0: mailctl has not named it */
    bool is_known;      /* it had parts of this source */
    bool keeps_dropped; /* the parts of deleted mailboxes stay stored, for import_map_first_uid */
    struct arena arena;
    struct map_part *parts;
    size_t stored_n;
    struct flag_states states;
    bool is_compared, is_recognized; /* see import_sources_compare */
    /* Filled when first needed. */
    struct number_map by_id, listed_emails;
    bool has_ids, has_listed_emails;
};
/* The calendar or address book that items go to. */
struct import_collection {
    json_t *line; /* that chose it; NULL: none has */
    uint64_t id;  /* 0: it is created with its first item */
    bool is_contacts, overwrites, books_room;
    struct item_map map;
};

struct importing {
    struct services *services;
    struct import_stream stream;
    uint64_t account; /* 0: a dry run for a user who does not exist yet */
    uint64_t message_max;
    uint64_t stored; /* messages */
    struct waiter waiter;
    struct err_detail e;
    const char *(*refusal_text)(const char *text); /* for e.text, before it is sent */
    struct budget_claim claim;
    struct number_map visited; /* the ids of the mailboxes that were opened */
    unsigned visit;            /* counts the openings. Several files can fill one mailbox, and overlap */
    struct import_map map;
    struct import_collection collection;
    /* The email ids of all the account's mail, also of retained deleted mail, ascending. Read when first needed. */
    uint64_t *owned;
    size_t owned_n, owned_cap;
    bool has_owned;

    uint64_t mailbox;                        /* 0: none yet */
    uint32_t origin;                         /* its UIDVALIDITY over there; 0: messages have no UIDs */
    uint32_t kept;                           /* messages with a UID below this one have the same UID here */
    uint32_t next;                           /* earlier runs have passed the source's UIDs below this one */
    uint64_t mailbox_name;                   /* its checksum */
    bool mirrors;                            /* it has the source's UIDs, and only imports have changed it */
    bool is_mapped;                          /* an earlier run has saved a map for this source and UIDVALIDITY */
    bool is_subscribed;                      /* in the source */
    bool has_no_map;                         /* of any source */
    uint64_t confirmed_source;               /* of a pair that a sample has matched */
    struct number_map by_uid, by_source_uid; /* its pairs, as of import_pairs_index */
    bool dry;                                /* nothing is changed */
    bool late;                               /* messages come behind those that followed them there */
    bool by_body;                            /* what the mailbox has already is known by its body */
    struct import_present *present;          /* by ascending email id */
    size_t present_n, present_cap;
};
int import_view_open(struct importing *i, struct store_view **v_r);
/* Also reads the mailbox under way. The view is closed after an error. */
int import_mailbox_view(struct importing *i, struct store_view **v_r, struct store_mailbox *m_r);
/* Makes a mailbox the one under way without changing it; i->mailbox is 0 if there is none. */
int import_mailbox_reopen(struct importing *i, const char *name, bool *is_unvisited_r);
int import_subscribe(struct importing *i, const char *name, bool on);
static inline int import_write(struct importing *i, const Merlion__Command *c, Merlion__Result **r_r)
{
    return write_command(i->services, &i->waiter, c, r_r, NULL, &i->e);
}
/* Where the result says no more than that it was done. */
static inline int import_do(struct importing *i, const Merlion__Command *c)
{
    return import_write(i, c, NULL);
}

/* Each answers one kind of line: 0 with *answer_r, or why not, with text in i->e. ERR_CLOSED: the connection broke. */
int mailbox_line(struct importing *i, json_t *line, json_t **answer_r);
int end_line(struct importing *i, json_t *line, json_t **answer_r);
int messages_line(struct importing *i, json_t *line, json_t **answer_r);
int follow_line(struct importing *i, json_t *line, json_t **answer_r);
int late_line(struct importing *i, json_t *line, json_t **answer_r);
int shared_line(struct importing *i, json_t *line, json_t **answer_r);
int source_line(struct importing *i, json_t *line, json_t **answer_r);
int have_line(struct importing *i, json_t *line, json_t **answer_r);
int reconcile_line(struct importing *i, json_t *line, json_t **answer_r);
int unvisited_line(struct importing *i, json_t *line, json_t **answer_r);

/* A message of the source that an earlier run should have imported. */
struct import_sample {
    uint32_t uid;
    struct body_hash hash[3]; /* of the texts under which it may be stored */
    unsigned hash_n;
    struct slice summary;
    struct body_hash
        cut[2]; /* of its beginning, at the size of the stored message: as it is, and with a line end added */
};
/* The size of the stored message that a sample is compared with, or 0. */
uint64_t import_sample_stored_size(struct importing *i, uint32_t uid);
/* Whether the mailbox has that message: "same", "different", "moved" or "unknown" (protocol/admin/import.h). */
const char *import_sample_verdict(struct importing *i, const struct import_sample *s);
/* Whether the mailbox has lost messages, and the account has this one elsewhere or retains it as deleted. */
bool import_was_moved(struct importing *i, struct store_view *v, const struct import_sample *s);

/* ---- sources.c ---- */

int import_map_save(struct importing *i);
void import_map_close(struct import_map *map);
void import_part_drop(struct map_part *part);
/* The first UID of the source's folder that belongs in the mailbox under way: lower ones went to a mailbox that has since been renamed
 * or deleted here. 0: the map cannot tell. */
uint64_t import_map_first_uid(const struct importing *i, struct slice name);
/* mailctl has accepted the samples: takes over the mailbox's pairs of confirmed_source. False if nothing has changed. */
bool import_source_confirm(struct importing *i);
/* After the last mailbox. Sets is_recognized if the source still has any mail that it brought earlier, and is_similar in parts. */
void import_sources_compare(struct import_map *map);

/* ---- pairs.c ---- */

/* What the source says of a message. */
struct import_listed {
    uint32_t uid;
    uint64_t flags, id; /* as in struct map_pair */
};

static inline struct map_part *import_part_from(const struct importing *i, struct map_part *part)
{
    while (part && part->mailbox != i->mailbox)
        part = part->next;
    return part;
}
/* The parts of the mailbox under way, of all sources. */
#define IMPORT_PART_EACH(part, i)                                                                                      \
    for (struct map_part *part = import_part_from(i, (i)->map.parts); part; part = import_part_from(i, part->next))

static inline bool import_pair_lacks_keywords(const struct map_pair *p)
{
    return p && p->is_listed && (p->flags & ~(uint64_t)FLAG_STATE_FLAGS) == FLAG_STATE_REFUSED;
}

static inline bool import_pair_is_own(const struct importing *i, const struct map_pair *p)
{
    return p && p->part->source == i->map.source;
}
static inline uint64_t import_pending_of(const struct body_hash *hash)
{
    return get_le64(hash->b) | 1;
}
/* Resolves pending pairs, and adds pairs for unmapped messages below the UID `kept`, which have their source's UIDs. */
int import_pairs_open(struct importing *i, uint32_t kept);
/* An import without a map has put mail into the mailbox under new UIDs: adds pairs for the messages that may be such. */
void import_pairs_guess(struct importing *i, struct store_view *v);
void import_pairs_index(struct importing *i);
/* is_partial: some texts were not read, so a message that only its text identifies may still be in the source. */
void import_pairs_end(struct importing *i, bool is_partial);
void import_pairs_close(struct importing *i);
/* Another source's pair if this source has none; or NULL. */
struct map_pair *import_pair_by_uid(const struct importing *i, uint32_t uid);
struct map_pair *import_pair_by_source_uid(const struct importing *i, uint32_t uid);
struct map_pair *import_pair_add(struct importing *i, uint32_t uid, uint64_t flags);
void import_pair_list(struct importing *i, struct map_pair *p, const struct import_listed *listed);
void import_pair_stored(struct map_pair *p, uint32_t uid);
/* In any mailbox of the account. */
bool import_message_by_id(struct importing *i, struct store_view *v, uint64_t id, struct store_message *m_r);

/* ---- present.c ---- */

int import_present_read(struct importing *i);
/* The first message with that body, or NULL. */
struct import_present *import_present_find(struct importing *i, struct store_view *v, const struct body_hash *hash);
/* Pairs a message of the source with one that the mailbox has or had. False: it must be stored. */
bool import_present_match(struct importing *i, const struct import_sample *text, const struct import_listed *listed);

/* ---- changes.c ---- */

/* Starts as all zero. The owner frees `items`. */
struct flag_changes {
    struct flag_change *items;
    size_t n, capacity;
};
void flag_changes_add(struct flag_changes *c, uint32_t uid, uint64_t state);
/* Keywords that the mailbox cannot take are left out. */
int import_flags_apply(struct importing *i, struct flag_changes *c, uint64_t unchanged_since);
/* Empties `uids`. */
int import_expunge(struct importing *i, struct uid_set *uids);
int import_mailbox_delete(struct importing *i, const char *name);

/* ---- calendars and contacts: collection.c, items.c ---- */

struct dav_item;
enum { IMPORT_RESOURCE_SIZE = 24 };
int collection_line(struct importing *i, json_t *line, json_t **answer_r);
int versions_line(struct importing *i, json_t *line, json_t **answer_r);
int items_line(struct importing *i, json_t *line, json_t **answer_r);
int prune_line(struct importing *i, json_t *line, json_t **answer_r);
int person_line(struct importing *i, json_t *line, json_t **answer_r);
int zone_line(struct importing *i, json_t *line, json_t **answer_r);
int import_collection_create(struct importing *i);
void import_collection_close(struct importing *i);
int import_item_map_save(struct importing *i);
/* The URL segment of what an import creates. */
struct slice import_resource_name(uint64_t number, const char *suffix, char name[IMPORT_RESOURCE_SIZE]);
/* interchange_digest of a stored item; 0 if it cannot be read. */
uint64_t import_item_digest(struct store_view *v, const struct dav_item *item);

#endif
