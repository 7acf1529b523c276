#include "ctl/source/status_fields.h"

#include "base/hash.h"
#include "base/text.h"
#include "protocol/backend.h"
#include "protocol/mime/text.h"

enum { KEYWORD_LENGTH_MAX = 100 }; /* the longest that a node stores */

/* Thunderbird's nsMsgMessageFlags. X-Mozilla-Status has the low 16 bits, X-Mozilla-Status2 the others. */
enum {
    MOZILLA_READ = 0x1,
    MOZILLA_REPLIED = 0x2,
    MOZILLA_MARKED = 0x4,
    MOZILLA_EXPUNGED = 0x8,
    MOZILLA_FORWARDED = 0x1000,
    MOZILLA_IMAP_DELETED = 0x200000,
    MOZILLA_MDN_SENT = 0x800000,
    MOZILLA_LABEL_SHIFT = 25, /* three bits */
};
/* Evolution's CamelMessageFlags. */
enum { CAMEL_ANSWERED = 0x1, CAMEL_DELETED = 0x2, CAMEL_DRAFT = 0x4, CAMEL_FLAGGED = 0x8, CAMEL_SEEN = 0x10 };

struct reading {
    struct status_fields *f;
    bool below_trace; /* the field may be the sender's */
};

static uint32_t decimal_take(struct slice *value)
{
    return (uint32_t)slice_u64_or(slice_token(value, ""), UINT32_MAX - 1, 0);
}

/* 0 unless the word has one to eight hex digits and nothing else. */
static uint32_t hex_of(struct slice word)
{
    uint32_t n = 0;
    for (size_t i = 0; i < word.n; i++) {
        int digit = hex_value(word.p[i]);
        if (digit < 0 || i == 8)
            return 0;
        n = n << 4 | (uint32_t)digit;
    }
    return n;
}

static void deleted_set(struct reading *r)
{
    if (r->below_trace)
        r->f->claims_deleted = true;
    else
        r->f->flags |= FLAG_DELETED;
}

/* flag-keyword = atom (RFC 9051 9) */
bool status_keyword_is_valid(struct slice word)
{
    return word.n > 0 && word.n <= KEYWORD_LENGTH_MAX && slice_is_visible(word, "(){%*\"\\]");
}

static void keyword_add(struct status_fields *f, struct slice word)
{
    if (status_keyword_is_valid(word))
        buf_printf(&f->keywords, "%.*s ", (int)word.n, (const char *)word.p);
    else
        f->has_invalid_keyword = true;
}

static void keywords_read(struct reading *r, struct slice value)
{
    for (struct slice word = slice_token(&value, ","); word.n; word = slice_token(&value, ","))
        keyword_add(r->f, word);
}

/* 0 for a word such as "Delivered" or "DRAFT". Some clients write further letters, or a filler for each flag that is not set, but
 * no letter twice, and at most three beside "D". */
static uint32_t letters_flags(struct slice value)
{
    uint32_t flags = 0;
    unsigned letters = 0;
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c > ' ' && !strchr("RAFDTONUCGQS$-", c))
            return 0;
        if (c >= 'A' && slice_find(value, c) < i)
            return 0;
        letters += c >= 'A';
        flags |= c == 'R'   ? FLAG_SEEN
                 : c == 'A' ? FLAG_ANSWERED
                 : c == 'F' ? FLAG_FLAGGED
                 : c == 'D' ? FLAG_DELETED
                 : c == 'T' ? FLAG_DRAFT
                            : 0;
    }
    return letters > 4 && (flags & FLAG_DELETED) ? 0 : flags;
}

static void status_read(struct reading *r, struct slice value)
{
    r->f->flags |= letters_flags(value) & ~(uint32_t)FLAG_DELETED;
}

static void x_status_read(struct reading *r, struct slice value)
{
    status_read(r, value);
    if (letters_flags(value) & FLAG_DELETED)
        deleted_set(r);
}

static void uid_read(struct reading *r, struct slice value)
{
    r->f->uid = decimal_take(&value);
}

/* UIDVALIDITY, the last UID in use, and the mailbox's keywords. */
static void imap_base_read(struct reading *r, struct slice value)
{
    r->f->uidvalidity = decimal_take(&value);
    r->f->last_uid = decimal_take(&value);
}

static void imap_read(struct reading *r, struct slice value)
{
    if (r->below_trace)
        return;
    imap_base_read(r, value);
    r->f->is_placeholder = r->f->uidvalidity > 0;
}

static void mozilla_status_read(struct reading *r, struct slice value)
{
    uint32_t bits = hex_of(slice_token(&value, ""));
    r->f->flags |= (bits & MOZILLA_READ ? FLAG_SEEN : 0U) | (bits & MOZILLA_REPLIED ? FLAG_ANSWERED : 0U) |
                   (bits & MOZILLA_MARKED ? FLAG_FLAGGED : 0U);
    if (bits & MOZILLA_FORWARDED)
        keyword_add(r->f, SLICE_LITERAL("$Forwarded"));
    if ((bits & MOZILLA_EXPUNGED) && r->below_trace)
        r->f->claims_deleted = true;
    else if (bits & MOZILLA_EXPUNGED)
        r->f->is_expunged = true;
}

static void mozilla_status2_read(struct reading *r, struct slice value)
{
    uint32_t bits = hex_of(slice_token(&value, "")), label = bits >> MOZILLA_LABEL_SHIFT & 7;
    if (bits & MOZILLA_IMAP_DELETED)
        deleted_set(r);
    if (bits & MOZILLA_MDN_SENT)
        keyword_add(r->f, SLICE_LITERAL("$MDNSent"));
    if (label)
        buf_printf(&r->f->keywords, "$label%u ", label);
}

/* 0000002a-0010; flags=one,two; tags=... */
static void evolution_read(struct reading *r, struct slice value)
{
    struct slice word = slice_token(&value, ";"), user_flags = SLICE_LITERAL("flags=");
    uint32_t bits = hex_of(slice_from(word, slice_find(word, '-') + 1));
    r->f->flags |= (bits & CAMEL_SEEN ? FLAG_SEEN : 0U) | (bits & CAMEL_ANSWERED ? FLAG_ANSWERED : 0U) |
                   (bits & CAMEL_FLAGGED ? FLAG_FLAGGED : 0U) | (bits & CAMEL_DRAFT ? FLAG_DRAFT : 0U);
    if (bits & CAMEL_DELETED)
        deleted_set(r);
    word = slice_token(&value, ";");
    if (!slice_istarts(word, user_flags))
        return;
    word = slice_from(word, user_flags.n);
    if (word.n >= 2 && word.p[0] == '"' && word.p[word.n - 1] == '"')
        word = slice_make(word.p + 1, word.n - 2);
    keywords_read(r, word);
}

static void labels_read(struct reading *r, struct slice value)
{
    if (r->below_trace)
        return;
    r->f->is_gmail = true;
    r->f->labels = value;
}

static void length_read(struct reading *r, struct slice value)
{
    uint64_t n = 0;
    r->f->has_length = slice_u64(slice_token(&value, ""), UINT32_MAX, &n) == 0;
    r->f->length = (uint32_t)n;
}

static void lines_read(struct reading *r, struct slice)
{
    r->f->has_lines = true;
}

static const struct known_field {
    const char *name;
    enum status_kinds kind;
    bool is_prepended; /* the store writes it above the sender's fields: only the first one counts */
    void (*read)(struct reading *r, struct slice value);
} known[] = {
    {"Status", STATUS_MBOX, false, status_read},
    {"X-Status", STATUS_MBOX, false, x_status_read},
    {"X-Keywords", STATUS_MBOX, false, keywords_read},
    {"X-UID", STATUS_MBOX, false, uid_read},
    {"X-IMAP", STATUS_MBOX, false, imap_read},
    {"X-IMAPbase", STATUS_MBOX, false, imap_base_read},
    {"X-Mozilla-Status", STATUS_MOZILLA, true, mozilla_status_read},
    {"X-Mozilla-Status2", STATUS_MOZILLA, true, mozilla_status2_read},
    {"X-Mozilla-Keys", STATUS_MOZILLA, true, keywords_read},
    {"X-Evolution", STATUS_EVOLUTION, false, evolution_read},
    {"X-Gmail-Labels", STATUS_GMAIL, true, labels_read},
    {"Content-Length", STATUS_LENGTH, false, length_read},
    {"Lines", STATUS_LENGTH, false, lines_read},
};

static const struct known_field *known_find(struct slice name, unsigned kinds)
{
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if ((kinds & known[i].kind) && slice_ieq(name, slice_str(known[i].name)))
            return &known[i];
    return NULL;
}

static bool is_trace(struct slice name)
{
    return words_have("Received Return-Path Delivered-To", name);
}

void status_fields_read(struct slice message, unsigned kinds, struct status_fields *fields_r)
{
    struct reading r = {.f = fields_r};
    struct header_field field;
    bool seen[sizeof known / sizeof known[0]] = {false};
    *fields_r = (struct status_fields){0};
    for (size_t at = 0; header_next(message, &at, &field);) {
        const struct known_field *k = known_find(field.name, kinds);
        r.below_trace |= is_trace(field.name);
        if ((kinds & STATUS_GMAIL) && !r.below_trace && slice_ieq(field.name, SLICE_LITERAL("X-GM-THRID")))
            fields_r->is_gmail = true;
        if (!k || (k->is_prepended && seen[k - known]))
            continue;
        /* Thunderbird does not update Status and X-Status in mail that it has fetched. */
        if (fields_r->is_mozilla && (k->read == status_read || k->read == x_status_read))
            continue;
        fields_r->is_mozilla |= k->read == mozilla_status_read && !r.below_trace;
        seen[k - known] = true;
        k->read(&r, field.value);
    }
}

void status_fields_close(struct status_fields *f)
{
    buf_close(&f->keywords);
}

void status_fields_strip(struct buf *message, unsigned kinds)
{
    struct slice all = buf_slice(message);
    struct header_field field;
    AUTO_BUF kept = {};
    size_t done = 0; /* the end of the last field that is removed */
    for (size_t at = 0; header_next(all, &at, &field);) {
        if (known_find(field.name, kinds)) {
            size_t from = (size_t)(field.line.p - all.p);
            buf_append(&kept, all.p + done, from - done);
            done = from + field.line.n;
        }
    }
    /* Moving the header forward leaves the body in place. */
    struct slice header = buf_slice(&kept);
    if (header.n)
        memcpy(message->base + message->start + done - header.n, header.p, header.n);
    buf_consume(message, done - buf_len(&kept));
}
