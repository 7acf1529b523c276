#include "protocol/dkim/internal.h"

#include "base/base64.h"
#include "base/hash.h"

#include <stdio.h>

enum { LINE = 72, OCCURRENCES_MAX = 8 };

/* What a reader sees or a program acts on (RFC 6376 5.4.1), as far as the message has it. */
static const char *const names[] = {
    "From",
    "Reply-To",
    "Subject",
    "Date",
    "To",
    "Cc",
    "Message-ID",
    "In-Reply-To",
    "References",
    "MIME-Version",
    "Content-Type",
    "Sender",
    "Resent-From",
    "Resent-Date",
    "Resent-To",
    "Resent-Cc",
    "List-Id",
    "List-Unsubscribe",
    "List-Unsubscribe-Post",
    "Content-Transfer-Encoding",
};

/* A word of the field that may begin a line: `:`-lists and tags are folded between words. */
static void word(struct buf *out, size_t *column, const char *before, struct slice text)
{
    size_t n = strlen(before) + text.n;
    if (*column + n > LINE) {
        buf_append_str(out, "\r\n ");
        *column = 1;
    }
    buf_append_str(out, before);
    buf_append_slice(out, text);
    *column += n;
}

/* Hashes the fields and names them in h=. */
static void fields_sign(struct slice header, struct arena *a, struct buf *canonical, struct buf *out, size_t *column)
{
    struct dkim_fields f;
    bool any = false;
    dkim_fields_open(&f, header, a);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct header_field *field;
        struct slice name = slice_str(names[i]);
        for (unsigned n = 0; n < OCCURRENCES_MAX && (field = dkim_fields_take(&f, name)) != NULL; n++) {
            dkim_field_canonical(field, true, canonical);
            word(out, column, any ? ":" : "", name);
            any = true;
        }
    }
    word(out, column, any ? ":" : "", slice_str(names[0]));
}

static void base64_put(struct buf *out, size_t *column, struct slice in)
{
    AUTO_BUF text = {};
    base64_encode(in, &text);
    for (struct slice left = buf_slice(&text); left.n > 0;) {
        size_t room = *column < LINE ? LINE - *column : 0;
        struct slice part = slice_first(left, room ? room : LINE - 1);
        word(out, column, "", part);
        left = slice_from(left, part.n);
    }
}

void dkim_sign(const struct dkim_signer *s, struct slice header, const uint8_t body_hash[SIGN_HASH], struct buf *out)
{
    AUTO_ARENA a = {};
    AUTO_BUF field = {}, canonical = {}, signature = {};
    char time[40];
    size_t column = strlen("DKIM-Signature: ");
    word(&field, &column, "v=1; a=",
         sign_key_kind(s->key) == SIGN_RSA ? SLICE_LITERAL("rsa-sha256;") : SLICE_LITERAL("ed25519-sha256;"));
    word(&field, &column, " c=relaxed/relaxed;", SLICE_LITERAL(""));
    word(&field, &column, " d=", s->domain);
    word(&field, &column, "; s=", s->selector);
    snprintf(time, sizeof time, "; t=%lld;", (long long)s->time_s);
    word(&field, &column, time, SLICE_LITERAL(""));
    buf_append_str(&field, "\r\n h=");
    column = 3;
    fields_sign(header, &a, &canonical, &field, &column);
    buf_append_str(&field, ";\r\n bh=");
    column = 4;
    base64_put(&field, &column, slice_make(body_hash, SIGN_HASH));
    buf_append_str(&field, ";\r\n b=");
    column = 3;

    dkim_value_canonical(SLICE_LITERAL("DKIM-Signature"), buf_slice(&field), &canonical);
    struct body_hash hash = body_hash_of(buf_slice(&canonical));
    sign_make(s->key, hash.b, &signature);
    base64_put(&field, &column, buf_slice(&signature));
    buf_append_str(out, "DKIM-Signature: ");
    buf_append_slice(out, buf_slice(&field));
    buf_append_str(out, "\r\n");
}
