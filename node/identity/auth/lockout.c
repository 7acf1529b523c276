/* The stored form, little-endian: u8 format, u64 version, u32 failures, u32 failed, u32 pending, u32 for each password. */
#include "node/identity/auth/lockout.h"

#include "node/core/settings/settings.h"

enum { FORMAT = 1, CLOCK_MARGIN_S = 30 };
enum { LOCKED_OUT = 0 }; /* in place of a fingerprint */

struct lockout_policy lockout_policy_get(struct store_view *v)
{
    uint64_t threshold = setting_number(v, SETTING_LOGINS_LOCKOUT_THRESHOLD, LOCKOUT_THRESHOLD_MAX);
    return (struct lockout_policy){
        .threshold = threshold < LOCKOUT_THRESHOLD_MIN ? LOCKOUT_THRESHOLD_MIN : (uint32_t)threshold,
        .window_s = (uint32_t)setting_number(v, SETTING_LOGINS_LOCKOUT_MINUTES, LOCKOUT_MINUTES_MAX) * 60};
}

static int64_t age_s(uint32_t then, uint32_t now)
{
    return (int64_t)now - then;
}

struct lockout lockout_read(struct slice value, uint64_t version, const struct lockout_policy *policy, uint32_t now)
{
    const struct lockout empty = {.version = version};
    struct lockout r = empty;
    struct reader in = {.in = value};
    if (read_u8(&in) != FORMAT || read_u64(&in) != version)
        return empty;
    r.failures = read_u32(&in);
    r.failed = read_u32(&in);
    r.pending = read_u32(&in);
    while (in.in.n && !in.failed && r.password_n < LOCKOUT_PASSWORDS_MAX)
        r.passwords[r.password_n++] = read_u32(&in);
    if (in.failed)
        return empty;
    if (r.pending && age_s(r.pending, now) >= LOCKOUT_PENDING_S) {
        r.failures++;
        r.failed = r.failed > r.pending ? r.failed : r.pending;
        r.pending = 0;
    }
    if (age_s(r.failed, now) >= (int64_t)policy->window_s + CLOCK_MARGIN_S)
        return (struct lockout){.version = version, .pending = r.pending};
    return r;
}

void lockout_write(const struct lockout *r, struct buf *out)
{
    if (!r->failures && !r->pending)
        return;
    buf_put_u8(out, FORMAT);
    buf_put_u64(out, r->version);
    buf_put_u32(out, r->failures);
    buf_put_u32(out, r->failed);
    buf_put_u32(out, r->pending);
    for (unsigned i = 0; i < r->password_n; i++)
        buf_put_u32(out, r->passwords[i]);
}

bool lockout_has_password(const struct lockout *r, uint32_t fingerprint)
{
    for (unsigned i = 0; i < r->password_n; i++)
        if (r->passwords[i] == fingerprint)
            return true;
    return false;
}

enum lockout_decision lockout_decide(const struct lockout *r, const struct lockout_policy *policy,
                                     enum lockout_trust trust, bool repeated, uint32_t now)
{
    /* With the lowest threshold, the failure that lockout_restart leaves would otherwise use up the only attempt. */
    uint32_t untrusted_max = policy->threshold - 2 + lockout_is_locked_out(r);
    /* A device with an old password leaves the last untrusted attempt to a person who types the new one. */
    if (repeated && (age_s(r->failed, now) < LOCKOUT_RETRY_S || r->failures + 1 >= untrusted_max))
        return LOCKOUT_REPEATED;
    /* The usual login: it costs no write, and does not queue behind a guesser. */
    if (trust == TRUST_PASSWORD && !repeated && r->failures + (r->pending != 0) < policy->threshold)
        return LOCKOUT_BIND;
    if (r->pending)
        return LOCKOUT_WAIT;
    return r->failures < untrusted_max + (trust != TRUST_NONE) ? LOCKOUT_RESERVE : LOCKOUT_EXHAUSTED;
}

void lockout_add_failure(struct lockout *r, uint32_t fingerprint, uint32_t now)
{
    r->failures++;
    r->failed = now;
    if (lockout_has_password(r, fingerprint))
        return;
    if (r->password_n == LOCKOUT_PASSWORDS_MAX)
        memmove(r->passwords, r->passwords + 1, --r->password_n * sizeof r->passwords[0]);
    r->passwords[r->password_n++] = fingerprint;
}

void lockout_restart(struct lockout *r, uint32_t now)
{
    *r = (struct lockout){.version = r->version, .pending = r->pending};
    lockout_add_failure(r, LOCKED_OUT, now);
}

bool lockout_is_locked_out(const struct lockout *r)
{
    return r->failures == 1 && r->password_n == 1 && r->passwords[0] == LOCKED_OUT;
}

void lockout_add_unanswered(struct lockout *r, const struct lockout_policy *policy, enum lockout_trust trust,
                            uint32_t now)
{
    /* A trusted password also leaves the attempt of a known network: a change of the directory's settings ends its trust. */
    uint32_t most = policy->threshold - (trust == TRUST_PASSWORD ? 2 : 1);
    if (r->failures < most)
        r->failures++;
    r->failed = now;
}
