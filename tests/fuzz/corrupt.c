#include "tests/fuzz/corrupt.h"

#include "base/gcm.h"
#include "base/poison.h"

enum { EDIT_OVERWRITE, EDIT_INSERT, EDIT_DELETE, EDIT_TRUNCATE, EDIT_KINDS, EDIT_FROM_END = 0x80 };

uint64_t constant_checksum(struct slice s) FUZZ_WRAP(checksum64);
void null_encrypt(struct gcm *g, struct slice plain, uint8_t *out) FUZZ_WRAP(gcm_encrypt);
void null_tag(struct gcm *g, uint8_t *tag_r) FUZZ_WRAP(gcm_tag);
bool null_decrypt(struct gcm *g, struct slice sealed, uint8_t *out) FUZZ_WRAP(gcm_decrypt);

uint64_t constant_checksum(struct slice s)
{
    ENSURE(s.n == 0 || (!IS_POISONED(s.p) && !IS_POISONED(s.p + s.n - 1)));
    return 1;
}

void null_encrypt(struct gcm *g, struct slice plain, uint8_t *out)
{
    (void)g;
    memcpy(out, plain.p, plain.n);
}

void null_tag(struct gcm *g, uint8_t *tag_r)
{
    (void)g;
    memset(tag_r, 0, GCM_TAG_SIZE);
}

bool null_decrypt(struct gcm *g, struct slice sealed, uint8_t *out)
{
    (void)g;
    if (sealed.n < GCM_TAG_SIZE)
        return false;
    memcpy(out, sealed.p, sealed.n - GCM_TAG_SIZE);
    return sealed.p[sealed.n - 1] == 0;
}

static void splice_bytes(struct buf *file, size_t at, size_t removed, struct slice added)
{
    size_t tail = slice_from(buf_slice(file), at + removed).n, n = buf_len(file);
    uint8_t *p = buf_reserve(file, added.n) - n;
    memmove(p + at + added.n, p + n - tail, tail);
    if (added.n > 0)
        memcpy(p + at, added.p, added.n);
    buf_commit(file, added.n);
    buf_truncate(file, at + added.n + tail);
}

void corrupt_copy(struct slice file, size_t index, size_t count, struct slice edits, struct buf *out)
{
    buf_append_slice(out, file);
    for (struct reader r = {.in = edits}; !r.failed;) {
        size_t target = read_u8(&r) % count, flags = read_u8(&r), kind = flags % EDIT_KINDS;
        size_t at = read_u16(&r) % (buf_len(out) + 1), n = read_u8(&r);
        struct slice bytes = read_exact(&r, n < r.in.n ? n : r.in.n);
        size_t removed = kind == EDIT_INSERT ? 0 : kind == EDIT_TRUNCATE ? buf_len(out) : bytes.n;
        if (!r.failed && target == index)
            splice_bytes(out, flags & EDIT_FROM_END ? buf_len(out) - at : at, removed,
                         slice_first(bytes, kind <= EDIT_INSERT ? n : 0));
    }
}
