/* The stored form of a revocation list, and the digests in it (store/revocations.h). Pure.
 *
 *   u8 version (1), bytes digests, u8 state, u64 password, u64 factor, bytes limits */
#include "base/hash.h"
#include "store/revocations.h"

#include <inttypes.h>
#include <stdio.h>

constexpr uint8_t VERSION = 1;

struct slice revocations_key(struct slice name, char out[REVOCATIONS_KEY_SIZE])
{
    (void)snprintf(out, REVOCATIONS_KEY_SIZE, "revocations/%016" PRIx64, checksum64(name));
    return slice_str(out);
}

struct revocations revocations_read(struct slice record)
{
    struct reader in = {.in = record};
    struct revocations list = {};
    if (read_u8(&in) != VERSION)
        return list;
    list.digests = read_bytes(&in, record.n);
    list.state = read_u8(&in);
    list.password = read_u64(&in);
    list.factor = read_u64(&in);
    list.limits = read_bytes(&in, record.n);
    return in.failed || list.state >= ACCOUNT_STATES ? (struct revocations){} : list;
}

void revocations_write(const struct revocations *list, struct buf *out)
{
    buf_put_u8(out, VERSION);
    buf_put_bytes(out, list->digests);
    buf_put_u8(out, list->state);
    buf_put_u64(out, list->password);
    buf_put_u64(out, list->factor);
    buf_put_bytes(out, list->limits);
}

bool revocations_have(const struct revocations *list, uint64_t digest)
{
    for (struct reader in = {.in = list->digests}; in.in.n >= sizeof digest;)
        if (read_u64(&in) == digest)
            return true;
    return false;
}

/* A rehash lists the old hash, and the exclusive or of both digests. */
bool revocations_have_password(const struct revocations *list, struct slice hash)
{
    const uint64_t digest = grant_digest("password", hash);
    return digest != list->password && revocations_have(list, digest) &&
           !revocations_have(list, digest ^ list->password);
}

static uint64_t digest_of(struct slice kind, struct slice value, uint64_t detail)
{
    uint8_t parts[24];
    put_le64(parts, checksum64(kind));
    put_le64(parts + 8, checksum64(value));
    put_le64(parts + 16, detail);
    return checksum64(slice_make(parts, sizeof parts)) | 1;
}

uint64_t grant_digest(const char *kind, struct slice value)
{
    return digest_of(slice_str(kind), value, 0);
}

uint64_t grant_digest_to(const char *kind, struct slice address, uint64_t detail)
{
    uint8_t lower[256];
    address = slice_first(address, sizeof lower);
    slice_lower(lower, address);
    return digest_of(slice_str(kind), slice_make(lower, address.n), detail);
}

/* The layout is that of node/identity/auth/totp_state.c. */
struct slice recovery_codes_find(struct slice totp)
{
    constexpr size_t COUNTERS_AND_SALT_SIZE = 52;
    struct reader in = {.in = slice_from(totp, 1)};
    (void)read_bytes(&in, totp.n);
    (void)read_bytes(&in, totp.n);
    (void)read_exact(&in, COUNTERS_AND_SALT_SIZE);
    return in.failed || in.in.n <= 1 ? SLICE_LITERAL("") : in.in;
}

/* An app password is known by its hash, and a second factor by the time of its enrollment, because the rest can change. The layouts
 * are those of node/identity/auth/app_password.c and totp_state.c. */
uint64_t attribute_grant_next(struct slice name, struct slice value, size_t *offset, struct slice *entry_r)
{
    const bool is_list = slice_eq(name, SLICE_LITERAL("app-passwords"));
    const size_t start = is_list && *offset == 0 ? 1 : *offset;
    struct reader in = {.in = slice_from(value, start)};
    struct slice grant = in.in;
    if (start >= value.n)
        return 0;
    if (is_list) {
        grant = read_exact(&in, BODY_HASH_SIZE);
        (void)read_exact(&in, 1 + 2 * sizeof(uint32_t));
        for (int texts = value.p[0] == 1 ? 1 : 2; texts > 0; texts--)
            (void)read_exact(&in, read_u8(&in));
    } else if (slice_eq(name, SLICE_LITERAL("totp"))) {
        (void)read_u8(&in);
        const bool is_enrolled = read_bytes(&in, value.n).n > 0;
        (void)read_bytes(&in, value.n);
        grant = read_exact(&in, is_enrolled ? sizeof(uint64_t) : 0);
    }
    *offset = is_list && !in.failed ? value.n - in.in.n : value.n;
    *entry_r = slice_make(value.p + start, *offset - start);
    return in.failed || grant.n == 0 ? 0 : digest_of(name, grant, 0);
}
