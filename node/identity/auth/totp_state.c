/* The stored form of a second factor, and the rules for an attempt.
 *
 *   u8 version (1), bytes secret, bytes pending, u64 confirmed_ms, u64 used_ms, u64 failed_ms, u64 last_step, u32 failures,
 *   16 bytes of salt, u8 count, 32 bytes for each recovery code
 *
 * Integers are little-endian; "bytes" is a u32 length and that many bytes. */
#include "node/identity/auth/totp_state.h"

#include "base/err.h"
#include "base/mem.h"

#include <openssl/crypto.h>
#include <stdio.h>

enum { VERSION = 1, SEALED_MAX = 1024, DRIFT_STEPS = 1 /* in either direction (RFC 6238 5.2) */ };

int totp_state_decode(struct slice value, struct totp_state *state_r)
{
    struct reader in = {.in = value};
    struct totp_state s = {0};

    *state_r = s;
    if (value.n == 0)
        return 0;
    if (read_u8(&in) != VERSION)
        return ERR_VERSION;
    s.secret = read_bytes(&in, SEALED_MAX);
    s.pending = read_bytes(&in, SEALED_MAX);
    s.confirmed_ms = (int64_t)read_u64(&in);
    s.used_ms = (int64_t)read_u64(&in);
    s.failed_ms = (int64_t)read_u64(&in);
    s.last_step = read_u64(&in);
    s.failures = read_u32(&in);
    struct slice salt = read_exact(&in, sizeof s.salt);
    s.recovery_n = read_u8(&in);
    if (in.failed || s.recovery_n > TOTP_RECOVERY_CODES || in.in.n != s.recovery_n * sizeof s.recovery[0])
        return ERR_CORRUPT;
    memcpy(s.salt, salt.p, salt.n);
    memcpy(s.recovery, in.in.p, in.in.n);
    *state_r = s;
    return 0;
}

void totp_state_encode(const struct totp_state *state, struct buf *out)
{
    if (state->secret.n == 0 && state->pending.n == 0)
        return;
    buf_put_u8(out, VERSION);
    buf_put_bytes(out, state->secret);
    buf_put_bytes(out, state->pending);
    buf_put_u64(out, (uint64_t)state->confirmed_ms);
    buf_put_u64(out, (uint64_t)state->used_ms);
    buf_put_u64(out, (uint64_t)state->failed_ms);
    buf_put_u64(out, state->last_step);
    buf_put_u32(out, state->failures);
    buf_append(out, state->salt, sizeof state->salt);
    buf_put_u8(out, (uint8_t)state->recovery_n);
    buf_append(out, state->recovery, state->recovery_n * sizeof state->recovery[0]);
}

bool totp_input_parse(struct slice typed, struct totp_input *input_r)
{
    size_t n = 0;
    size_t digits = 0;

    *input_r = (struct totp_input){0};
    for (size_t i = 0; i < typed.n; i++) {
        uint8_t c = typed.p[i] >= 'a' && typed.p[i] <= 'z' ? (uint8_t)(typed.p[i] - 'a' + 'A') : typed.p[i];
        bool is_digit = c >= '0' && c <= '9';
        if (c == ' ' || c == '-')
            continue;
        if (n == TOTP_RECOVERY_LENGTH || (!is_digit && (c < 'A' || c > 'Z')))
            return false;
        digits += is_digit;
        input_r->text[n++] = (char)c;
    }
    input_r->is_recovery_code = n == TOTP_RECOVERY_LENGTH;
    return input_r->is_recovery_code || (n == TOTP_DIGITS && digits == n);
}

/* ---- recovery codes ---- */

static struct body_hash recovery_hash(const struct totp_state *state, const char *text)
{
    uint8_t salted[TOTP_SALT_SIZE + TOTP_RECOVERY_LENGTH];

    memcpy(salted, state->salt, TOTP_SALT_SIZE);
    memcpy(salted + TOTP_SALT_SIZE, text, TOTP_RECOVERY_LENGTH);
    struct body_hash hash = body_hash_of(slice_make(salted, sizeof salted));
    mem_wipe(salted, sizeof salted);
    return hash;
}

void totp_recovery_generate(struct totp_state *state, char codes_r[TOTP_RECOVERY_CODES][TOTP_RECOVERY_TEXT_SIZE])
{
    uint8_t bits[TOTP_RECOVERY_LENGTH * 5 / 8];
    char text[TOTP_RECOVERY_LENGTH + 1];

    random_bytes(state->salt, sizeof state->salt);
    state->recovery_n = TOTP_RECOVERY_CODES;
    for (unsigned i = 0; i < TOTP_RECOVERY_CODES; i++) {
        random_bytes(bits, sizeof bits);
        totp_base32(slice_make(bits, sizeof bits), text);
        state->recovery[i] = recovery_hash(state, text);
        snprintf(codes_r[i], TOTP_RECOVERY_TEXT_SIZE, "%.4s-%.4s-%.4s-%.4s", text, text + 4, text + 8, text + 12);
    }
    mem_wipe(bits, sizeof bits);
    mem_wipe(text, sizeof text);
}

static enum totp_outcome recovery_use(struct totp_state *state, const char *text)
{
    struct body_hash hash = recovery_hash(state, text);

    for (unsigned i = 0; i < state->recovery_n; i++)
        if (CRYPTO_memcmp(&hash, &state->recovery[i], sizeof hash) == 0) {
            state->recovery[i] = state->recovery[--state->recovery_n];
            return TOTP_ACCEPTED;
        }
    return TOTP_WRONG;
}

/* ---- attempts ---- */

/* If two steps have the same code, the later one is used up, so that the code cannot be accepted twice. */
static enum totp_outcome code_use(struct totp_state *state, struct slice secret, const char *text, int64_t now_ms)
{
    char code[TOTP_DIGITS + 1];
    int64_t now = now_ms / TOTP_STEP_MS;
    int64_t matched = -1;

    for (int64_t step = now - DRIFT_STEPS; step <= now + DRIFT_STEPS; step++) {
        totp_code(secret, (uint64_t)step, code);
        if (CRYPTO_memcmp(code, text, TOTP_DIGITS) == 0)
            matched = step;
    }
    mem_wipe(code, sizeof code);
    if (matched < 0)
        return TOTP_WRONG;
    if ((uint64_t)matched <= state->last_step)
        return TOTP_REPLAYED;
    state->last_step = (uint64_t)matched;
    return TOTP_ACCEPTED;
}

int64_t totp_wait_ms(const struct totp_state *state, int64_t now_ms)
{
    int64_t wait = TOTP_WAIT_FIRST_MS;

    /* A failure far in the future was recorded by a node with a wrong clock, and must not lock the user out until then. */
    if (state->failures < TOTP_FAILURES_FREE || state->failed_ms > now_ms + TOTP_WAIT_MAX_MS)
        return 0;
    for (uint32_t i = TOTP_FAILURES_FREE; i < state->failures && wait < TOTP_WAIT_MAX_MS; i++)
        wait *= 2;
    int64_t until = state->failed_ms + (wait < TOTP_WAIT_MAX_MS ? wait : TOTP_WAIT_MAX_MS);
    return until > now_ms ? until - now_ms : 0;
}

enum totp_outcome totp_attempt(struct totp_state *state, struct slice secret, const struct totp_input *input,
                               int64_t now_ms)
{
    bool throttled = totp_wait_ms(state, now_ms) > 0;
    enum totp_outcome outcome = TOTP_WRONG;

    if (input->is_recovery_code)
        outcome = recovery_use(state, input->text);
    else if (!throttled)
        outcome = code_use(state, secret, input->text, now_ms);
    if (outcome == TOTP_WRONG && throttled)
        return TOTP_THROTTLED;
    if (outcome == TOTP_WRONG) {
        state->failures++;
        state->failed_ms = now_ms;
    } else if (outcome == TOTP_ACCEPTED) {
        state->failures = 0;
        state->used_ms = now_ms;
    }
    return outcome;
}
