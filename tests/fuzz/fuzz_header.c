/* Any bytes as a header block, and its values as addresses, words, parameters and dates. Also what rewrites a header on its way out. */
#include "protocol/mime/address.h"
#include "protocol/mime/date.h"
#include "protocol/mime/from_rewrite.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/param.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/text.h"
#include "protocol/mime/verdict.h"
#include "tests/fuzz/fuzz_fields.h"

enum { ADDRESS_MAX = 320 };

struct count {
    size_t addresses, octets;
    int groups;
    struct buf qualified; /* the addresses that have a domain */
};

static bool address(void *arg, const struct mime_address *a)
{
    struct count *c = arg;
    c->addresses++;
    c->octets += a->mailbox.n + a->host.n + a->route.n;
    c->groups += a->kind == MIME_ADDRESS_GROUP ? 1 : a->kind == MIME_ADDRESS_GROUP_END ? -1 : 0;
    ENSURE(c->groups == 0 || c->groups == 1);
    if (a->host.n > 0) {
        buf_append_slice(&c->qualified, a->mailbox);
        buf_append_byte(&c->qualified, '@');
        buf_append_slice(&c->qualified, a->host);
        buf_append_byte(&c->qualified, ',');
    }
    return true;
}

/* ENVELOPE must show the addresses that the sender rules and DMARC have judged. */
static void addresses_try(struct slice value)
{
    struct count c[2] = {0};
    bool clear = mime_address_each(value, address, &c[0]);
    mime_address_each_repaired(value, address, &c[1]);
    ENSURE(!clear || slice_eq(buf_slice(&c[0].qualified), buf_slice(&c[1].qualified)));
    for (size_t i = 0; i < 2; i++) {
        ENSURE(c[i].groups == 0 && c[i].octets <= value.n && c[i].addresses <= value.n * 2 + 1);
        buf_close(&c[i].qualified);
    }
}

static void spellings_try(struct slice address)
{
    struct buf ascii = {0}, other = {0};
    idn_ascii_write(address, &ascii);
    idn_form_write(address, IDN_NFD, &other);
    ENSURE(idn_needs_utf8(address) == !idn_is_ascii(buf_slice(&ascii)));
    ENSURE(idn_is_same(address, address));
    (void)idn_labels_valid(slice_from(buf_slice(&ascii), slice_find(buf_slice(&ascii), '@') + 1));
    (void)idn_respell(address, &other);
    buf_close(&ascii);
    buf_close(&other);
}

static void value_try(struct slice value)
{
    spellings_try(slice_first(value, ADDRESS_MAX));
    addresses_try(value);
    struct arena arena = {0};
    struct mime_value v;
    mime_value_parse(value, &arena, &v);
    ENSURE(v.n <= MIME_PARAMS_MAX && v.token.n <= value.n);
    struct slice tokens[8];
    ENSURE(mime_tokens_parse(value, tokens, 8) <= 8);
    arena_close(&arena);
    struct mime_date date;
    if (mime_date_parse(value, &date))
        ENSURE(date.ms / 86400000 - date.local_day < 6 && date.local_day - date.ms / 86400000 < 6);
    struct buf out = {0};
    text_decode_words(value, &out);
    buf_close(&out);
}

/* No rewrite adds an author, or ends the header early. */
static void rewrites_try(struct slice header)
{
    struct buf folded = {0}, ascii = {0}, forwarded = {0};
    unsigned authors = fuzz_fields_count(header, "From");
    header_fold(header, &folded);
    ENSURE(fuzz_fields_count(buf_slice(&folded), "From") == authors);
    ENSURE(header_length(buf_slice(&folded)) == buf_len(&folded));
    if (idn_header_write(header, &ascii))
        ENSURE(idn_is_ascii(buf_slice(&ascii)) && fuzz_fields_count(buf_slice(&ascii), "From") == authors);
    header_from_rewrite(header, SLICE_LITERAL("relay@example.org"), header.n % 2 ? FROM_VIA : FROM_FORWARDED,
                        &forwarded);
    ENSURE(fuzz_fields_count(buf_slice(&forwarded), "From") == 1);
    ENSURE(header_length(buf_slice(&forwarded)) == buf_len(&forwarded));

    struct sender_verdict v = {.result = VERDICT_PASS};
    verdict_header_edited(&v, header, header);
    ENSURE(v.result == VERDICT_PASS);
    verdict_header_filtered(&v, header, buf_slice(&forwarded));
    ENSURE(v.result != VERDICT_PASS || authors == 1);
    buf_close(&folded);
    buf_close(&ascii);
    buf_close(&forwarded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice header = slice_make(data, n);
    struct header_field f;
    size_t before = 0, length = header_length(header);
    ENSURE(length <= n);
    for (size_t at = 0; header_next(header, &at, &f); before = at) {
        ENSURE(at > before && at <= length);
        ENSURE(f.line.p + f.line.n == data + at && f.name.p >= data + before && f.name.n > 0);
        struct buf line = {0};
        header_unfold(f.value, &line);
        ENSURE(slice_find(buf_slice(&line), '\n') == buf_len(&line) &&
               slice_find(buf_slice(&line), 0) == buf_len(&line));
        value_try(buf_slice(&line));
        buf_close(&line);
    }
    value_try(header);
    rewrites_try(slice_first(header, length));
    return 0;
}
