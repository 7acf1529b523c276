/* TOTP codes, and the forms in which an authenticator app takes a secret. */
#include "node/identity/auth/totp_code.h"

#include "base/domain_part.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/percent.h"

#include <openssl/hmac.h>

/* RFC 4226 5.3 */
void totp_code(struct slice secret, uint64_t step, char code_r[TOTP_DIGITS + 1])
{
    uint8_t counter[8];
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned n = 0;

    put_be64(counter, step);
    ENSURE(HMAC(EVP_sha1(), secret.p, (int)secret.n, counter, sizeof counter, mac, &n));
    uint32_t value = get_be32(mac + (mac[n - 1] & 0x0f)) & 0x7fffffff;
    for (unsigned i = TOTP_DIGITS; i > 0; i--, value /= 10)
        code_r[i - 1] = (char)('0' + value % 10);
    code_r[TOTP_DIGITS] = '\0';
    mem_wipe(mac, sizeof mac);
}

void totp_base32(struct slice in, char *out)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    uint32_t bits = 0;
    unsigned count = 0;

    ENSURE(in.n % 5 == 0);
    for (size_t i = 0; i < in.n; i++) {
        bits = (bits & 0xff) << 8 | in.p[i];
        for (count += 8; count >= 5; count -= 5)
            *out++ = digits[bits >> (count - 5) & 31];
    }
    *out = '\0';
}

void totp_uri(struct slice address, const char *secret, struct buf *out)
{
    static const char keep[] = "abcdefghijklmnopqrstuvwxyz0123456789-._";
    struct slice domain = domain_part_or_all(address);

    buf_append_str(out, "otpauth://totp/");
    percent_encode(domain, keep, out);
    buf_append_byte(out, ':');
    percent_encode(address, keep, out);
    buf_append_str(out, "?issuer=");
    percent_encode(domain, keep, out);
    buf_append_str(out, "&secret="); /* last, so that growing leaves no copy of it */
    buf_append_str(out, secret);
}
