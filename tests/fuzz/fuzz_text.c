/* Decoding and search: in portions it gives what it gives at once, and UTF-8 always comes out. */
#include "base/utf8.h"
#include "protocol/mime/charset.h"
#include "protocol/mime/text.h"
#include "protocol/mime/transfer.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/protocol/support_search.h"

static const char *const charsets[] = {
    "utf-8",        "iso-8859-1", "iso-2022-jp", "utf-7",        "utf-16",       "gb18030",       "big5",
    "euc-jp",       "shift_jis",  "euc-kr",      "windows-1255", "utf-32",       "iso-2022-kr",   "big5-hkscs",
    "windows-1258", "tcvn",       "johab",       "euc-tw",       "euc-jisx0213", "iso-2022-jp-2", "iso-2022-jp-3",
    "cp930",        "cp933",      "cp935",       "cp937",        "cp939",        "cp950",         "utf-16be"};
static const char *const encodings[] = {"base64", "quoted-printable", "8bit"};

/* Both steps, cut as the dice say; seed 0: at once. */
static void decode(struct slice in, const char *encoding, const char *charset, struct fuzz_dice *dice, struct buf *out)
{
    struct transfer t;
    struct charset c;
    ENSURE(charset_open(&c, slice_str(charset)) == 0);
    transfer_open(&t, slice_str(encoding));
    while (in.n > 0) {
        struct buf octets = {0};
        struct slice part = dice ? slice_first(in, 1 + fuzz_roll(dice, 40)) : in;
        transfer_feed(&t, part, &octets);
        charset_feed(&c, buf_slice(&octets), out);
        in = slice_from(in, part.n);
        buf_close(&octets);
    }
    struct buf octets = {0};
    transfer_end(&t, &octets);
    charset_feed(&c, buf_slice(&octets), out);
    charset_end(&c, out);
    buf_close(&octets);
    transfer_close(&t);
    charset_close(&c);
}

static void match(struct slice key, struct slice text, struct fuzz_dice *dice)
{
    struct text_keys *keys = text_keys_new();
    struct text_match m = {0};
    struct slice part = slice_from(key, key.n / 2);
    bool found = search_text(text, key), part_found = search_text(text, part);
    text_keys_add(keys, key);
    text_keys_add(keys, part);
    text_keys_ready(keys);
    text_match_begin(&m, keys);
    for (struct slice left = text; left.n > 0;) {
        struct slice portion = slice_first(left, 1 + fuzz_roll(dice, 9));
        text_match_feed(&m, portion);
        left = slice_from(left, portion.n);
    }
    ENSURE(text_match_has(&m, 0) == found && text_match_has(&m, 1) == part_found);
    text_match_close(&m);
    text_keys_free(&keys);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n);
    struct fuzz_dice dice = fuzz_dice_take(&in);
    const char *charset = charsets[fuzz_roll(&dice, sizeof(charsets) / sizeof(charsets[0]))];
    const char *encoding = encodings[fuzz_roll(&dice, 3)];
    struct buf whole = {0}, parts = {0}, words = {0};
    decode(in, encoding, charset, NULL, &whole);
    decode(in, encoding, charset, &dice, &parts);
    ENSURE(slice_eq(buf_slice(&whole), buf_slice(&parts)));
    ENSURE(utf8_valid(buf_slice(&whole)));
    struct slice text = buf_slice(&whole);
    size_t from = text.n ? fuzz_roll(&dice, (uint32_t)text.n) : 0;
    struct slice key = slice_first(slice_from(text, from), fuzz_roll(&dice, 12));
    match(key, text, &dice);
    match(slice_first(in, fuzz_roll(&dice, 12)), in, &dice);
    text_decode_words(in, &words);
    buf_close(&whole);
    buf_close(&parts);
    buf_close(&words);
    return 0;
}
