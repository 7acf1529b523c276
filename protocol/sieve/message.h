/* Access to a message for Sieve scripts. Pure.
 *
 *   sieve_message   one per message, shared by the scripts of all recipients, on any number of threads at once. Fields are
 *                   decoded on first use, once.
 *   sieve_view      one per run, on one thread at a time: the message with that run's header edits (RFC 5293), and its reader.
 *   sieve_body      one per evaluation of a body test (RFC 5173): a stream of decoded pieces.
 *
 * Calls that read the message may return ERR_BUSY, which is the reader's "not yet": repeat the same call when the bytes are
 * available. Other errors of the reader are passed on unchanged. */
#ifndef SIEVE_MESSAGE_H
#define SIEVE_MESSAGE_H

#include "base/buf.h"
#include "protocol/mime/param.h"

enum {
    SIEVE_HEADER_MAX = 1 << 20,   /* bytes of the header that scripts see, and again of all part headers together */
    SIEVE_FIELD_NAME_MAX = 900,   /* of an added field */
    SIEVE_ADDED_FIELDS_MAX = 64,  /* for each run */
    SIEVE_BODY_TYPES_MAX = 256,   /* further content types of one body test are ignored */
    SIEVE_BODY_PIECE = 16 * 1024, /* bytes of the message that one sieve_body_next decodes at most */
};

#define SIEVE_REDIRECTED_FIELD "X-Sieve-Redirected-From"
#define SIEVE_HEADER_CUT "the header is larger than 1 MiB"

struct sieve_script;

/* ---- the shared message ---- */

struct sieve_message;
/* header: the start of the message, at least up to the empty line (or SIEVE_HEADER_MAX bytes); more is ignored.
 * size: of the whole message. summary: the message's (protocol/mime/summary.h). Both slices are borrowed until the free. */
struct sieve_message *sieve_message_new(struct slice header, uint64_t size, struct slice summary);
void sieve_message_free(struct sieve_message **m);
/* The original header as scripts see it: whole fields only, without the empty line. An edited message is the output of
 * sieve_view_header_write followed by the original message from this length on. */
struct slice sieve_message_header(const struct sieve_message *m);

/* MIME parts are numbered in depth-first order; 0 is the message itself, so there is at least one. The parts below `part`, at
 * any depth, are [part + 1, sieve_message_part_end). The message inside a message/rfc822 part is a part below it. */
uint32_t sieve_message_part_end(const struct sieve_message *m, uint32_t part);

/* ---- header fields. Results are valid while the message and the view exist ---- */

struct sieve_field;
struct sieve_fields {
    const struct sieve_field *const *v; /* in header order */
    size_t n;
};
/* The fields of the original header with this name, in any case. */
struct sieve_fields sieve_message_fields(const struct sieve_message *m, struct slice name);

/* Unfolded and trimmed, but not decoded. */
struct slice sieve_field_raw(const struct sieve_field *f);
/* Unfolded, RFC 2047 words decoded, trailing white space removed; UTF-8. */
struct slice sieve_field_text(const struct sieve_field *f);

struct sieve_address {
    struct slice all;           /* local@domain, the local part quoted if it needs that */
    struct slice local, domain; /* unquoted. Both have p == NULL if this is no valid address: only :all can match it */
};
struct sieve_addresses {
    const struct sieve_address *v;
    size_t n;
};
/* The addresses of an address list, group members included (RFC 5228 5.1). As in Dovecot, a value without any
 * address gives one entry whose `all` is the value; if that is empty, `local` and `domain` are empty but not NULL. */
struct sieve_addresses sieve_field_addresses(const struct sieve_field *f);

/* The value read as Content-Type or Content-Disposition (RFC 5703 4.1): token "type/subtype" and parameters, with names in lower
 * case and without RFC 2231's "*", and values decoded to UTF-8. */
const struct mime_value *sieve_field_mime(const struct sieve_field *f);

/* The date in the field, which follows the last ";" if there is one (RFC 5260 4). false: there is none. */
bool sieve_field_date(const struct sieve_field *f, int64_t *unix_seconds_r, int *zone_minutes_r);

/* RFC 5322 field-name. */
bool sieve_field_name_valid(struct slice name);
/* UTF-8 without control characters other than tab, CR and LF. */
bool sieve_field_value_valid(struct slice value);

/* ---- one run's view ---- */

struct sieve_reader {
    /* Gives at least one byte of the message from `at` on (at < size), valid until the next call. Returns 0, ERR_BUSY if they
     * are not available yet, or another error. Offsets increase within one body test or one load of part headers. */
    int (*read)(void *arg, uint64_t at, struct slice *bytes_r);
    void *arg;
};
/* Reads a message that is in memory as a whole. *message must outlive the reader. */
struct sieve_reader sieve_reader_of(struct slice *message);

struct sieve_view;
struct sieve_view *sieve_view_new(const struct sieve_message *m, struct sieve_reader reader);
void sieve_view_free(struct sieve_view **v);

/* The size of the message with the edits so far. */
uint64_t sieve_view_size(const struct sieve_view *v);
/* The fields with this name in the header of a part. For part 0 this includes the edits so far and always returns 0. For other
 * parts, the header is read on first use. The list (not its fields) is valid until the next sieve_view_fields of this view;
 * edits do not change it. */
int sieve_view_fields(struct sieve_view *v, uint32_t part, struct slice name, struct sieve_fields *fields_r);
/* Whether sieve_view_fields has searched a header that was cut at SIEVE_HEADER_MAX since the last call. */
bool sieve_view_header_missed(struct sieve_view *v);
/* Checks whether a limit hides MIME parts or their content. One call checks one part; repeat it until *done_r is set.
 * *hidden_r is then NULL or a static text that names the limit. */
int sieve_view_parts_check(struct sieve_view *v, bool *done_r, const char **hidden_r);
/* The outcome of a test that depends only on the body, shared by all views of the message. `test` is an address within the
 * script. The get returns false if the outcome is not known. */
bool sieve_view_memo_get(const struct sieve_view *v, const void *test, bool *matched_r);
void sieve_view_memo_put(struct sieve_view *v, const struct sieve_script *script, const void *test, bool matched);

/* Adds a field at the top of the header, or at its end. The value is encoded and folded as needed. Returns 0;
 * ERR_DENIED for a protected field, which a script ignores (RFC 5293 6); ERR_INVALID for an invalid name or value;
 * ERR_TOOBIG beyond SIEVE_FIELD_NAME_MAX or SIEVE_ADDED_FIELDS_MAX. */
int sieve_view_field_add(struct sieve_view *v, struct slice name, struct slice value, bool last);
/* Deletes a field that sieve_view_fields gave for part 0. Returns 0, or ERR_DENIED for a protected field. */
int sieve_view_field_delete(struct sieve_view *v, const struct sieve_field *f);
/* The number of edits so far. An action applies to the header as it was when the action ran (RFC 5293 7), so it records this. */
uint32_t sieve_view_edits(const struct sieve_view *v);
/* Undoes all but that many edits. Fields that they added become invalid. */
void sieve_view_edits_undo(struct sieve_view *v, uint32_t edits);
/* Appends the header as it was after that many edits, without the empty line. */
void sieve_view_header_write(const struct sieve_view *v, uint32_t edits, struct buf *out);

/* ---- the body test ---- */

enum sieve_transform { SIEVE_BODY_RAW, SIEVE_BODY_CONTENT, SIEVE_BODY_TEXT };

/* The transform yields a list of strings, each of which is matched by itself, and each in one or more pieces. A piece may be empty
 * and may end within a character. The end of the list is a call of its own, without a piece. */
struct sieve_piece {
    struct slice text; /* valid until the next call */
    size_t read;       /* bytes of the message that were decoded for it, for counting work */
    bool last;         /* of this string */
    bool done;         /* there are no more strings; text is empty and last is false */
};

struct sieve_body;
/* types: the content types of :content, borrowed until the free. The view must outlive the stream. */
struct sieve_body *sieve_body_new(struct sieve_view *v, enum sieve_transform transform, const struct slice *types,
                                  size_t type_n);
/* The :text transform of one part, without those below it: one string, or none if it is not text (RFC 5703 7). */
struct sieve_body *sieve_body_new_part(struct sieve_view *v, uint32_t part);
bool sieve_body_is_raw(const struct sieve_body *b);
int sieve_body_next(struct sieve_body *b, struct sieve_piece *piece_r);
/* Drops the rest of the current string: the next piece is the first of the next string. */
void sieve_body_skip(struct sieve_body *b);
void sieve_body_free(struct sieve_body **b);

#endif
