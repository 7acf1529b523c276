/* What the files behind message.h share. Pure.
 *
 *   message.c          arguments, and the table of properties
 *   message_reader.c   header properties of the message and of its parts; counting of memory
 *   message_parts.c    EmailBodyPart
 *   message_values.c   EmailBodyValue */
#ifndef PROTOCOL_JMAP_MESSAGE_INTERNAL_H
#define PROTOCOL_JMAP_MESSAGE_INTERNAL_H

#include "protocol/jmap/message.h"
#include "protocol/jmap/parts.h"

/* One message, while its properties are made. After a failure, functions do little and return values of no meaning. */
struct jmap_reader {
    const struct jmap_message *m;
    bool failed;
    size_t bytes;                   /* of JSON so far */
    struct jmap_parts parts;        /* empty until jmap_reader_parts */
    json_t **part_objects;          /* by index; a part can be in several properties */
    const struct jmap_part *loaded; /* whose header is in `header` */
    struct buf header;
};
void jmap_reader_close(struct jmap_reader *r);
const struct jmap_parts *jmap_reader_parts(struct jmap_reader *r);
void jmap_reader_read(struct jmap_reader *r, uint64_t at, uint64_t n, bool (*take)(void *arg, struct slice piece),
                      void *arg);
/* Appends those bytes. */
void jmap_reader_load(struct jmap_reader *r, uint64_t at, uint64_t n, struct buf *out);
/* A small message can make large JSON, so it is counted while it grows. Also yields. Returns !r->failed. */
bool jmap_reader_count(struct jmap_reader *r, size_t bytes);
/* "headers", or a "header:" property. That of the first part is the message's. */
json_t *jmap_reader_header(struct jmap_reader *r, const struct jmap_part *p, const char *property);

extern const struct jmap_field jmap_part_properties[];
/* The EmailBodyPart of the part with that index. */
json_t *jmap_part_json(struct jmap_reader *r, unsigned index);
json_t *jmap_body_values_json(struct jmap_reader *r);

#endif
