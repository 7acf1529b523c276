/* Abridges, encodes and decodes entries of the cold index (cold_entry.h). */
#include "node/mailbox/search/cold/cold_entry.h"

#include "base/err.h"
#include "protocol/mime/text.h"

#define ZLIB_CONST
#include <zlib.h>

enum {
    VERSION = 1,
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

static void compress_append(struct slice in, struct buf *out)
{
    z_stream z = {.next_in = in.p, .avail_in = (uInt)in.n};
    if (deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, -WINDOW_BITS, MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK)
        mem_lacking(0);
    ENSURE(deflateSetDictionary(&z, dictionary.p, (uInt)dictionary.n) == Z_OK);
    z.avail_out = (uInt)deflateBound(&z, in.n);
    z.next_out = buf_reserve(out, z.avail_out);
    ENSURE(deflate(&z, Z_FINISH) == Z_STREAM_END);
    buf_commit(out, z.total_out);
    deflateEnd(&z);
}

void cold_entry_encode(struct slice header, struct slice preview, struct buf *out)
{
    struct bytes *plain = bytes_new(header.n + preview.n);
    memcpy(plain->p, header.p, header.n);
    if (preview.n > 0)
        memcpy(plain->p + header.n, preview.p, preview.n);
    if (header.n > UNABRIDGED_MAX)
        abridge(plain->p, header.n);
    buf_append_byte(out, VERSION);
    buf_put_u32(out, (uint32_t)header.n);
    buf_put_u16(out, (uint16_t)preview.n);
    compress_append(bytes_slice(plain), out);
    bytes_unref(&plain);
}

/* False unless it fills `plain` exactly. */
static bool decompress(struct slice in, struct bytes *plain)
{
    z_stream z = {.next_in = in.p, .avail_in = (uInt)in.n, .next_out = plain->p, .avail_out = (uInt)plain->n};
    bool is_intact = inflateInit2(&z, -WINDOW_BITS) == Z_OK &&
                     inflateSetDictionary(&z, dictionary.p, (uInt)dictionary.n) == Z_OK &&
                     inflate(&z, Z_FINISH) == Z_STREAM_END && z.avail_out == 0;
    inflateEnd(&z);
    return is_intact;
}

bool cold_entry_decode(struct slice in, struct cold_entry *e_r)
{
    struct reader r = {.in = in};
    const uint8_t version = read_u8(&r);
    const size_t header_n = read_u32(&r);
    const size_t preview_n = read_u16(&r);
    *e_r = (struct cold_entry){0};
    if (r.failed || version != VERSION || header_n > COLD_HEADER_MAX || preview_n > COLD_PREVIEW_MAX)
        return false;
    struct bytes *plain = bytes_new(header_n + preview_n);
    if (decompress(r.in, plain)) {
        e_r->header = bytes_copy(slice_first(bytes_slice(plain), header_n));
        e_r->preview = preview_n > 0 ? bytes_copy(slice_from(bytes_slice(plain), header_n)) : NULL;
    }
    bytes_unref(&plain);
    return e_r->header != NULL;
}

void cold_entry_close(struct cold_entry *e)
{
    bytes_unref(&e->header);
    bytes_unref(&e->preview);
}
