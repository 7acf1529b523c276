/* A signature against its message and its key (RFC 6376 3.6.1, 6.1.2, 6.1.3; RFC 8301). */
#include "base/trim.h"
#include "protocol/dkim/internal.h"
#include "protocol/dkim/tags.h"

#include "base/base64.h"
#include "base/err.h"
#include "base/hash.h"

enum { RSA_BITS_MIN = 1024, RSA_BITS_MAX = 4096 /* longer ones cost more than they prove */, KEY_MAX = 2048 };

const char *const dkim_result_names[] = {
    [DKIM_PASS] = "pass",       [DKIM_FAIL] = "fail",           [DKIM_POLICY] = "policy",
    [DKIM_NEUTRAL] = "neutral", [DKIM_TEMPERROR] = "temperror", [DKIM_PERMERROR] = "permerror",
};

/* A list with colons has the word, or is not there. */
static bool allows(struct slice list, const char *word)
{
    struct slice item;
    for (size_t at = 0; dkim_item_next(list, &at, &item);)
        if (slice_ieq(item, slice_str(word)) || slice_eq(item, SLICE_LITERAL("*")))
            return true;
    return !list.p;
}

const char *dkim_record_objection(struct slice record, enum sign_kind kind)
{
    struct slice v = dkim_tag(record, "v"), k = dkim_tag(record, "k");
    if (!dkim_tags_good(record) || (v.p && !slice_eq(v, SLICE_LITERAL("DKIM1"))))
        return "malformed key record";
    if (!slice_ieq(k.p ? k : SLICE_LITERAL("rsa"), kind == SIGN_RSA ? SLICE_LITERAL("rsa") : SLICE_LITERAL("ed25519")))
        return "key type does not match the signature algorithm";
    if (!allows(dkim_tag(record, "h"), "sha256") || !allows(dkim_tag(record, "s"), "email"))
        return "key does not allow SHA-256 or email use";
    return NULL;
}

static const char *key_objection(const struct dkim_signature *s, struct slice record)
{
    struct slice flags = dkim_tag(record, "t"), flag;
    const char *why = dkim_record_objection(record, s->kind);
    if (why)
        return why;
    for (size_t at = 0; dkim_item_next(flags, &at, &flag);)
        if (slice_eq(flag, SLICE_LITERAL("s")) &&
            !slice_ieq(slice_from(s->identity, slice_find(s->identity, '@') + 1), s->domain) &&
            !slice_ieq(s->identity, s->domain))
            return "key does not allow subdomains";
    return NULL;
}

static enum dkim_result key_read(const struct dkim_signature *s, struct slice record, struct sign_key **k_r,
                                 const char **why_r)
{
    AUTO_BUF text = {}, der = {};
    struct slice p = dkim_tag(record, "p");
    *why_r = NULL;
    if (p.n == 0)
        *why_r = p.p ? "key is revoked" : "key record has no public key";
    dkim_value_pack(p, &text);
    if (!*why_r && (base64_decode(buf_slice(&text), KEY_MAX, &der) != 0 ||
                    sign_key_public_read(s->kind, buf_slice(&der), k_r) != 0))
        *why_r = "malformed public key";
    if (*why_r)
        return DKIM_PERMERROR;
    unsigned bits = sign_key_bits(*k_r);
    if (s->kind == SIGN_ED25519 || (bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX))
        return DKIM_PASS;
    sign_key_free(k_r);
    *why_r = bits < RSA_BITS_MIN ? "key is too short" : "key is too long";
    return DKIM_POLICY;
}

static enum dkim_result key_find(const struct dkim_signature *s, struct slice record, struct keyring *known,
                                 struct sign_key **k_r, const char **why_r)
{
    *why_r = key_objection(s, record);
    if (*why_r)
        return DKIM_PERMERROR;
    if (known && (*k_r = keyring_get(known, record)))
        return DKIM_PASS;
    enum dkim_result r = key_read(s, record, k_r, why_r);
    if (known && r == DKIM_PASS)
        keyring_put(known, record, *k_r);
    return r;
}

static void own_field_canonical(const struct dkim_signature *s, struct buf *out)
{
    AUTO_BUF line = {};
    buf_append_slice(&line, slice_first(s->line, s->value_at));
    buf_append_slice(&line, slice_from(s->line, s->value_at + s->value_n));
    const struct slice all = trim_end(buf_slice(&line), "\r\n");
    size_t colon = slice_find(all, ':');
    if (s->header_relaxed)
        dkim_value_canonical(slice_trim(slice_first(all, colon)), slice_from(all, colon + 1), out);
    else
        buf_append_slice(out, all);
}

static struct body_hash header_hash(const struct dkim_signature *s, struct slice header)
{
    AUTO_ARENA a = {};
    AUTO_BUF b = {};
    struct dkim_fields f;
    struct slice name;
    dkim_fields_open(&f, header, &a);
    for (size_t at = 0; dkim_item_next(s->fields, &at, &name);) {
        const struct header_field *field = dkim_fields_take(&f, name);
        if (field)
            dkim_field_canonical(field, s->header_relaxed, &b);
    }
    own_field_canonical(s, &b);
    return body_hash_of(buf_slice(&b));
}

enum dkim_result dkim_check(const struct dkim_signature *s, struct slice header, const uint8_t body_hash[SIGN_HASH],
                            struct slice record, struct keyring *known, int64_t now_s, const char **why_r)
{
    struct sign_key *k = NULL;
    *why_r = s->why;
    if (s->broken != DKIM_PASS)
        return s->broken;
    *why_r = "the signature has expired";
    if (s->expires_s != 0 && s->expires_s < now_s)
        return DKIM_POLICY;
    *why_r = "the header has too many fields";
    if (dkim_fields_count(header) > DKIM_FIELDS_MAX)
        return DKIM_POLICY;
    *why_r = "body hash did not verify";
    if (memcmp(s->body_hash, body_hash, SIGN_HASH) != 0)
        return DKIM_FAIL;
    enum dkim_result r = key_find(s, record, known, &k, why_r);
    if (r != DKIM_PASS)
        return r;
    struct body_hash hash = header_hash(s, header);
    bool good = sign_check(k, hash.b, s->signature);
    sign_key_free(&k);
    *why_r = good ? "" : "signature did not verify";
    return good ? DKIM_PASS : DKIM_FAIL;
}

bool dkim_is_signed(struct slice header)
{
    AUTO_ARENA a = {};
    struct dkim_signature s[DKIM_SIGNATURES_MAX];
    bool found = false;
    for (unsigned n = dkim_read(header, &a, s); n > 0 && !found; n--)
        found = s[n - 1].broken == DKIM_PASS;
    return found;
}

bool dkim_signatures_survive(struct slice header, struct slice changed)
{
    if (slice_eq(header, changed))
        return true;
    AUTO_ARENA a = {};
    struct dkim_signature before[DKIM_SIGNATURES_MAX], after[DKIM_SIGNATURES_MAX];
    unsigned n = dkim_read(header, &a, before);
    bool same = dkim_read(changed, &a, after) == n;
    for (unsigned i = 0; i < n && same; i++) {
        if (before[i].broken != DKIM_PASS)
            continue;
        same = after[i].broken == DKIM_PASS &&
               memcmp(header_hash(&before[i], header).b, header_hash(&after[i], changed).b, SIGN_HASH) == 0;
    }
    return same;
}
