/* What a DKIM-Signature says (RFC 6376 3.5, 6.1.1). */
#include "base/arena_take.h"
#include "protocol/dkim/internal.h"
#include "protocol/dkim/tags.h"

#include "base/base64.h"
#include "base/err.h"

#include <stdio.h>

enum { SIGNATURE_MAX = 1024, NUMBER_DIGITS = 12, NAMES_MAX = 200 };

static void broken(struct dkim_signature *s, enum dkim_result r, const char *why)
{
    if (s->broken != DKIM_PASS)
        return;
    s->broken = r;
    s->why = why;
}

static struct slice packed(struct slice value, struct arena *a)
{
    struct buf b = {0};
    dkim_value_pack(value, &b);
    return arena_take(a, &b);
}

static struct slice base64_value_of(struct slice value, struct arena *a)
{
    AUTO_BUF b = {};
    struct slice out = {NULL, 0};
    if (base64_decode(packed(value, a), SIGNATURE_MAX, &b) == 0)
        out = arena_copy(a, buf_slice(&b));
    return out;
}

static void algorithm_read(struct dkim_signature *s, struct slice a)
{
    if (slice_ieq(a, SLICE_LITERAL("rsa-sha256")))
        s->kind = SIGN_RSA;
    else if (slice_ieq(a, SLICE_LITERAL("ed25519-sha256")))
        s->kind = SIGN_ED25519;
    else if (slice_ieq(a, SLICE_LITERAL("rsa-sha1")))
        broken(s, DKIM_POLICY, "SHA-1 signatures are not accepted");
    else
        broken(s, DKIM_NEUTRAL, "unknown algorithm");
}

static bool canonical_is(struct slice name, bool *relaxed_r)
{
    *relaxed_r = slice_ieq(name, SLICE_LITERAL("relaxed"));
    return *relaxed_r || slice_ieq(name, SLICE_LITERAL("simple"));
}

static void canonical_read(struct dkim_signature *s, struct slice c)
{
    if (!c.p)
        return; /* simple/simple */
    size_t bar = slice_find(c, '/');
    bool known = canonical_is(slice_first(c, bar), &s->header_relaxed);
    if (bar < c.n)
        known = canonical_is(slice_from(c, bar + 1), &s->body_relaxed) && known;
    if (!known)
        broken(s, DKIM_NEUTRAL, "unknown canonicalization");
}

static void number_read(struct dkim_signature *s, struct slice text, uint64_t *n_r)
{
    if (text.p && (text.n > NUMBER_DIGITS || slice_u64(text, INT64_MAX, n_r) != 0))
        broken(s, DKIM_NEUTRAL, "malformed numeric tag");
}

/* NULL: From is among them, and they are not so many that looking for them all takes long. */
static const char *fields_objection(struct slice fields)
{
    struct slice item;
    bool from = false;
    unsigned n = 0;
    for (size_t at = 0; dkim_item_next(fields, &at, &item); n++)
        from = from || slice_ieq(item, SLICE_LITERAL("from"));
    return n > NAMES_MAX ? "too many signed header fields" : from ? NULL : "From is not signed";
}

/* i= must be of the domain, or below it. */
static bool identity_fits(const struct dkim_signature *s)
{
    struct slice host = slice_from(s->identity, slice_find(s->identity, '@') + 1), d = s->domain;
    if (host.n == d.n)
        return slice_ieq(host, d);
    return host.n > d.n && host.p[host.n - d.n - 1] == '.' && slice_ieq(slice_from(host, host.n - d.n), d);
}

static void domain_read(struct dkim_signature *s, struct slice list, struct arena *a)
{
    s->domain = packed(dkim_tag(list, "d"), a);
    s->selector = packed(dkim_tag(list, "s"), a);
    struct slice i = dkim_tag(list, "i");
    s->identity = packed(i.p ? i : s->domain, a);
    int n = snprintf(s->key_name, sizeof s->key_name, "%.*s._domainkey.%.*s", (int)s->selector.n,
                     (const char *)s->selector.p, (int)s->domain.n, (const char *)s->domain.p);
    if (s->domain.n == 0 || s->selector.n == 0 || n >= (int)sizeof s->key_name)
        broken(s, DKIM_NEUTRAL, "missing or invalid domain or selector");
    else if (i.p && !identity_fits(s))
        broken(s, DKIM_NEUTRAL, "i= is not within the signing domain");
}

/* Where the value of b= lies in the field: the hash is over the field without it. */
static void signature_place(struct dkim_signature *s, struct slice b)
{
    s->value_at = (size_t)(b.p - s->line.p);
    s->value_n = b.n;
}

static void signature_read(struct slice list, struct arena *a, struct dkim_signature *s)
{
    struct slice b = dkim_tag(list, "b"), bh = dkim_tag(list, "bh"), q = dkim_tag(list, "q");
    uint64_t expires = 0;
    if (!dkim_tags_good(list)) {
        broken(s, DKIM_NEUTRAL, "malformed tag list");
        return;
    }
    if (!slice_eq(dkim_tag(list, "v"), SLICE_LITERAL("1")))
        broken(s, DKIM_NEUTRAL, "unknown version");
    algorithm_read(s, dkim_tag(list, "a"));
    canonical_read(s, dkim_tag(list, "c"));
    domain_read(s, list, a);
    number_read(s, dkim_tag(list, "l"), &s->length);
    number_read(s, dkim_tag(list, "x"), &expires);
    s->expires_s = (int64_t)expires;
    s->fields = dkim_tag(list, "h");
    const char *why = fields_objection(s->fields);
    if (why)
        broken(s, DKIM_NEUTRAL, why);
    if (q.p && !slice_ieq(q, SLICE_LITERAL("dns/txt")))
        broken(s, DKIM_NEUTRAL, "unsupported key query method");
    struct slice hash = base64_value_of(bh, a);
    s->signature = base64_value_of(b, a);
    if (hash.n != SIGN_HASH || s->signature.n == 0) {
        broken(s, DKIM_NEUTRAL, "missing or malformed signature or body hash");
        return;
    }
    memcpy(s->body_hash, hash.p, SIGN_HASH);
    signature_place(s, b);
}

unsigned dkim_read(struct slice header, struct arena *a, struct dkim_signature s_r[DKIM_SIGNATURES_MAX])
{
    struct header_field f;
    unsigned n = 0;
    for (size_t at = 0; n < DKIM_SIGNATURES_MAX && header_next(header, &at, &f);) {
        if (!slice_ieq(f.name, SLICE_LITERAL("dkim-signature")))
            continue;
        s_r[n] = (struct dkim_signature){.line = f.line, .length = UINT64_MAX};
        signature_read(f.value, a, &s_r[n++]);
    }
    return n;
}
