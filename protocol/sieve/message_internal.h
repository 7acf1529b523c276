/* The structures behind message.h, shared by the message*.c files. */
#ifndef SIEVE_MESSAGE_INTERNAL_H
#define SIEVE_MESSAGE_INTERNAL_H

#include "protocol/mime/record.h"
#include "protocol/mime/text.h"
#include "protocol/sieve/message.h"

#include <pthread.h>

/* What can hide MIME parts or their content from a script. The texts are static; that of the first is NULL. */
enum {
    PART_LIMIT_NONE,
    PART_LIMIT_SUMMARY,
    PART_LIMIT_COMPLEX,
    PART_LIMIT_MULTIPART,
    PART_LIMIT_UUENCODED,
    PART_LIMIT_HEADER,
    PART_LIMIT_PART_HEADERS,
    PART_LIMIT_PARAMETERS,
    PART_LIMITS
};
extern const char *const sieve_part_limits[PART_LIMITS];

/* Holds what is computed on first use. The lock guards the arena and every pointer that is set late. */
struct sieve_cache {
    pthread_mutex_t lock;
    struct arena arena;
    uint32_t parts_checked; /* message_check.c */
    const char *parts_hidden;
    struct buf memos; /* message_memo.c */
};

struct sieve_decoded;
struct sieve_field {
    struct header_field source;
    struct sieve_cache *cache;
    struct sieve_decoded *decoded; /* set late */
};

struct sieve_header {
    struct slice text; /* whole fields */
    struct sieve_field *fields;
    const struct sieve_field **by_name; /* equal names in header order */
    size_t n;
    bool cut; /* there are more fields */
};

struct sieve_part {
    struct mime_record record; /* its ranges are inside the message */
    uint32_t end;
    size_t header_n;                   /* bytes of its header that are read */
    const struct sieve_header *header; /* set late, except in part 0 */
};

struct sieve_message {
    struct sieve_cache *cache;
    uint64_t size;
    struct slice start, summary; /* enough for sieve_message_new to make the same again */
    bool has_body;               /* an empty line ends the header */
    struct sieve_header header;
    struct sieve_cache *replaced; /* of the header, after sieve_message_header_replace */
    struct sieve_part *parts;
    uint32_t part_n;
};

struct sieve_added {
    struct sieve_field field;
    bool last;
    uint32_t added_at, deleted_at; /* numbers of edits, from 1; 0: not deleted */
};

struct sieve_view {
    const struct sieve_message *message;
    struct sieve_reader reader;
    uint64_t size;
    uint32_t edits;
    struct sieve_cache cache;  /* of added fields */
    struct sieve_added *added; /* NULL until the first is added; does not move */
    size_t added_n;
    uint32_t *deleted_at; /* for each original field, as in sieve_added; NULL until the first is deleted */
    struct buf list;      /* the last result of sieve_view_fields */
    struct buf gathered;  /* of sieve_view_gather: the message from this offset on */
    uint64_t gathered_at;
    bool header_missed;
};

struct sieve_fields sieve_header_fields(const struct sieve_header *h, struct slice name);
/* For a helper: scripts see this header from now on, which is borrowed. The MIME structure stays that of the original. */
void sieve_message_header_replace(struct sieve_message *m, struct slice header);
/* The header of a part, which is read through the view if no run has done so yet. */
int sieve_part_header(struct sieve_view *v, uint32_t part, const struct sieve_header **header_r);
/* At least one and at most n bytes from `at` on; n > 0. */
int sieve_view_read(struct sieve_view *v, uint64_t at, uint64_t n, struct slice *bytes_r);
/* Makes v->gathered the n bytes from `at` on. It keeps what it has read if the reader is busy. */
int sieve_view_gather(struct sieve_view *v, uint64_t at, size_t n);
void sieve_memos_close(struct sieve_cache *cache);

#endif
