/* Abridges, encodes and decodes entries of the cold index (cold_entry.h). */
#include "node/mailbox/search/cold/cold_entry.h"

#include "base/base64.h"
#include "base/err.h"
#include "base/hash.h"
#include "protocol/mime/record.h"
#include "protocol/mime/text.h"

#define ZLIB_CONST
#include <zlib.h>

enum {
    VERSION = 1,
    VERSION_WITH_SUMMARY = 2,
    SUMMARY_USED_MAX = 8192,
    BASE64_RUN_MIN = 24,
    UNABRIDGED_MAX = 2048,    /* bytes of a header */
    EXTENSION_KEPT_MAX = 128, /* bytes of the value of an X- field */
    /* A value that begins with it counts as overwritten. One that really does so is merely read from the bucket. */
    FILLER = 0x7f,
    WINDOW_BITS = 14,
    MEMORY_LEVEL = 5,
};

/* Part of the format: a change needs a new version. */
static const struct slice dictionary = SLICE_LITERAL(
    "List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\nList-Unsubscribe: <https://www.>, <mailto:\r\nList-Id: \r\n"
    "Precedence: bulk\r\nFeedback-ID: \r\nUser-Agent: Mozilla Thunderbird\r\nX-Mailer: Microsoft Outlook \r\n"
    "X-Priority: \r\nImportance: \r\nX-Spam-Status: No, score=\r\nX-Google-DKIM-Signature: \r\nX-Gm-Message-State: \r\n"
    "X-Google-Smtp-Source: \r\nX-Received: @mail.gmail.com>\r\nX-MS-Has-Attach: \r\nX-MS-TNEF-Correlator: \r\n"
    "X-MS-Exchange-CrossTenant-\r\nX-MS-Exchange-AntiSpam-MessageData-\r\nX-Forefront-Antispam-Report: \r\n"
    "X-Microsoft-Antispam-Message-Info: \r\nX-OriginatorOrg: .prod.outlook.com>\r\nThread-Topic: \r\nThread-Index: \r\n"
    "Accept-Language: en-US\r\nContent-Language: en-US\r\nReturn-Path: <>\r\nDelivered-To: \r\nReceived-SPF: pass \r\n"
    "ARC-Seal: \r\nARC-Message-Signature: \r\nARC-Authentication-Results: ; spf=pass smtp.mailfrom=;\r\n"
    " dkim=pass header.d=; dmarc=pass action=none header.from=\r\nReceived: from  with ESMTPS id \r\n"
    "DKIM-Signature: v=1; a=rsa-sha256; c=relaxed/relaxed; d=; s=selector1;\r\n"
    " h=From:Date:Subject:Message-ID:Content-Type:MIME-Version;\r\n bh==;\r\n b=\r\nSender: \r\nFrom: \r\nTo: \r\nCc: "
    "\r\n"
    "Subject: Re: =?UTF-8?B?\r\nDate:  +0000\r\nMessage-ID: <>\r\nIn-Reply-To: <>\r\nReferences: <\r\n"
    "Content-Type: multipart/mixed;\r\nContent-Type: text/plain; charset=utf-8\r\n"
    "Content-Transfer-Encoding: quoted-printable\r\nMIME-Version: 1.0\r\n"
    "Content-Type: multipart/alternative;\r\n boundary=\"_000_\"\r\n\r\n");

/* The first prefix that matches a field's name says how long a value is kept. All other fields are kept. These include
 * DKIM-Signature and Authentication-Results, with which Apple Mail lists messages, as it does with the first three. */
static const struct {
    const char *prefix;
    size_t kept_max;
} rules[] = {
    {"Received-SPF", SIZE_MAX},
    {"X-Spam-Status", SIZE_MAX},
    {"X-Forefront-Antispam-Report", SIZE_MAX},
    {"Received", 0},
    {"X-Received", 0},
    {"ARC-", 0},
    {"X-MS-Exchange-", 0},
    {"DomainKey-Signature", 0},
    {"X-", EXTENSION_KEPT_MAX},
};

static bool is_kept(const struct header_field *f)
{
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        const struct slice prefix = slice_str(rules[i].prefix);
        if (slice_ieq(slice_first(f->name, prefix.n), prefix))
            return f->value.n <= rules[i].kept_max;
    }
    return true;
}

static void abridge(uint8_t *header, size_t n)
{
    struct header_field f;
    for (size_t at = 0; header_next(slice_make(header, n), &at, &f);)
        if (f.value.n > 0 && !is_kept(&f))
            memset(header + (f.value.p - header), FILLER, f.value.n);
}

bool cold_header_suffices(struct slice header, const struct read_hint *hint)
{
    struct header_field f;
    for (size_t at = 0; header_next(header, &at, &f);)
        if (f.value.n > 0 && f.value.p[0] == FILLER &&
            (!hint || !hint->needs_field || hint->needs_field(hint->arg, f.name)))
            return false;
    return true;
}

/* ---- runs ---- */

/* The length of the run at the start of `text`, or 0. Identifiers end otherwise than signatures do, and stay for the dictionary. */
static size_t run_length(struct slice text, size_t *skip_r)
{
    size_t n = 0;
    while (n < text.n && (text.p[0] == FILLER ? text.p[n] == FILLER : base64_value(text.p[n]) >= 0))
        n++;
    *skip_r = n > 0 ? n : 1;
    if (text.p[0] == FILLER)
        return n;
    return n >= BASE64_RUN_MIN && n < text.n && (text.p[n] == '=' || text.p[n] == '\r') ? n / 4 * 4 : 0;
}

/* Shortens `text` in place, and returns its new length. */
static size_t runs_extract(uint8_t *text, size_t size, struct buf *runs)
{
    size_t kept = 0;
    for (size_t at = 0, skip; at < size;) {
        const size_t n = run_length(slice_make(text + at, size - at), &skip);
        if (n > 0) {
            mime_put_number(runs, text[at] == FILLER ? 2 * n : 2 * (n / 4 * 3) + 1);
            ENSURE(text[at] == FILLER || base64_decode(slice_make(text + at, n), n, runs) == 0);
            text[kept++] = FILLER;
        }
        memmove(text + kept, text + at + n, skip - n);
        kept += skip - n;
        at += skip;
    }
    return kept;
}

/* Stops if the result would exceed `max` bytes. */
static void runs_restore(struct slice text, struct reader *runs, size_t max, struct buf *out)
{
    for (size_t at; !runs->failed && (at = slice_find(text, FILLER)) < text.n; text = slice_from(text, at + 1)) {
        const uint64_t run = mime_read_number(runs), n = run / 2;
        buf_append(out, text.p, at);
        if (n == 0 || buf_len(out) + n > max) {
            runs->failed = true;
        } else if (run % 2) {
            base64_encode(read_exact(runs, n), out);
        } else {
            memset(buf_reserve(out, n), FILLER, n);
            buf_commit(out, n);
        }
    }
    buf_append_slice(out, text);
}

/* ---- entries ---- */

static uint32_t summary_checksum(struct slice summary)
{
    return (uint32_t)checksum64(slice_first(summary, SUMMARY_USED_MAX));
}

/* In a raw stream, zlib appends a second dictionary to the first. */
static bool dictionaries_set(z_stream *z, int (*set)(z_stream *, const Bytef *, uInt), struct slice summary)
{
    return set(z, dictionary.p, (uInt)dictionary.n) == Z_OK &&
           (summary.n == 0 || set(z, summary.p, (uInt)slice_first(summary, SUMMARY_USED_MAX).n) == Z_OK);
}

static void compress_append(struct slice in, struct slice summary, struct buf *out)
{
    z_stream z = {.next_in = in.p, .avail_in = (uInt)in.n};
    if (deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, -WINDOW_BITS, MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK)
        mem_lacking(0);
    ENSURE(dictionaries_set(&z, deflateSetDictionary, summary));
    z.avail_out = (uInt)deflateBound(&z, in.n);
    z.next_out = buf_reserve(out, z.avail_out);
    ENSURE(deflate(&z, Z_FINISH) == Z_STREAM_END);
    buf_commit(out, z.total_out);
    deflateEnd(&z);
}

void cold_entry_encode(struct slice header, struct slice preview, struct slice summary, struct buf *out)
{
    AUTO_BYTES plain = bytes_new(header.n + preview.n);
    AUTO_BUF runs = {};
    size_t n = plain->n;
    memcpy(plain->p, header.p, header.n);
    if (preview.n > 0)
        memcpy(plain->p + header.n, preview.p, preview.n);
    if (header.n > UNABRIDGED_MAX)
        abridge(plain->p, header.n);
    buf_append_byte(out, summary.n > 0 ? VERSION_WITH_SUMMARY : VERSION);
    buf_put_u32(out, (uint32_t)header.n);
    buf_put_u16(out, (uint16_t)preview.n);
    if (summary.n > 0) {
        n = runs_extract(plain->p, n, &runs);
        buf_put_u32(out, summary_checksum(summary));
        mime_put_string(out, buf_slice(&runs));
    }
    compress_append(slice_make(plain->p, n), summary, out);
}

/* Returns the part of `room` that it has filled; nothing if the input is invalid. */
static struct slice decompress(struct slice in, struct slice summary, struct bytes *room)
{
    z_stream z = {.next_in = in.p, .avail_in = (uInt)in.n, .next_out = room->p, .avail_out = (uInt)room->n};
    bool is_intact = inflateInit2(&z, -WINDOW_BITS) == Z_OK && dictionaries_set(&z, inflateSetDictionary, summary) &&
                     inflate(&z, Z_FINISH) == Z_STREAM_END;
    inflateEnd(&z);
    return slice_make(room->p, is_intact ? room->n - z.avail_out : 0);
}

bool cold_entry_decode(struct slice in, struct slice summary, struct cold_entry *e_r)
{
    struct reader r = {.in = in}, runs = {0};
    AUTO_BUF restored = {};
    const uint8_t version = read_u8(&r);
    const size_t header_n = read_u32(&r);
    const size_t preview_n = read_u16(&r);
    if (e_r)
        *e_r = (struct cold_entry){0};
    if (summary.n > 0 && read_u32(&r) != summary_checksum(summary))
        return false;
    if (summary.n > 0)
        runs.in = mime_read_string(&r);
    if (r.failed || version != (summary.n > 0 ? VERSION_WITH_SUMMARY : VERSION) || header_n == 0 ||
        header_n > COLD_HEADER_MAX || preview_n > COLD_PREVIEW_MAX)
        return false;
    if (!e_r)
        return true;
    AUTO_BYTES room = bytes_new(header_n + preview_n);
    struct slice plain = decompress(r.in, summary, room);
    if (summary.n > 0) {
        runs_restore(plain, &runs, room->n, &restored);
        plain = buf_slice(&restored);
    }
    if (!runs.failed && plain.n == room->n) {
        e_r->header = bytes_copy(slice_first(plain, header_n));
        e_r->preview = preview_n > 0 ? bytes_copy(slice_from(plain, header_n)) : NULL;
    }
    return e_r->header != NULL;
}

void cold_entry_close(struct cold_entry *e)
{
    bytes_unref(&e->header);
    bytes_unref(&e->preview);
}
