#include "store/tables/text.h"

#include "base/text.h"
#include "base/utf8.h"
#include "store/tables/schema.h"

/* RFC 5321 4.5.3.1 and RFC 1035 2.3.4. */
enum { LOCAL_MAX = 64, DOMAIN_MAX = 253, LABEL_MAX = 63, ADDRESS_MAX = 254 };

bool line_check(struct slice text)
{
    return utf8_is_line(text);
}

static bool label_valid(struct slice label)
{
    if (label.n == 0 || label.n > LABEL_MAX || label.p[0] == '-' || label.p[label.n - 1] == '-')
        return false;
    for (size_t i = 0; i < label.n; i++) {
        uint8_t c = label.p[i];
        if (!(c >= 0x80 || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'))
            return false;
    }
    return true;
}

bool domain_check(struct arena *a, struct slice in, struct slice *out_r)
{
    if (in.n == 0 || in.n > DOMAIN_MAX || !utf8_is_line(in))
        return false;
    *out_r = arena_lower(a, in);
    for (struct slice rest = *out_r;;) {
        size_t at = slice_find(rest, '.');
        if (!label_valid(slice_first(rest, at)))
            return false;
        if (at == rest.n)
            return true;
        rest = slice_from(rest, at + 1);
    }
}

/* A dot-string (RFC 5321 4.1.2) with UTF-8 (RFC 6531 3.3). */
static bool local_valid(struct slice s)
{
    if (s.n == 0 || s.n > LOCAL_MAX || !utf8_is_line(s) || s.p[0] == '.' || s.p[s.n - 1] == '.')
        return false;
    for (size_t i = 0; i < s.n; i++)
        if (slice_has(SLICE_LITERAL(" \"(),:;<>@[\\]"), s.p[i]) || (i > 0 && s.p[i] == '.' && s.p[i - 1] == '.'))
            return false;
    return true;
}

bool address_check(struct arena *a, struct slice in, struct slice *out_r)
{
    size_t at = slice_find(in, '@');
    struct slice domain;
    if (at == in.n || in.n > ADDRESS_MAX || !local_valid(slice_first(in, at)) ||
        !domain_check(a, slice_from(in, at + 1), &domain))
        return false;
    *out_r = arena_lower(a, in);
    return true;
}

struct slice address_domain(struct slice address)
{
    return slice_from(address, slice_find(address, '@') + 1);
}

bool keyword_check(struct slice name)
{
    return name.n > 0 && name.n <= KEYWORD_BYTES_MAX && slice_is_visible(name, "(){%*\"\\]");
}

/* "." and ".." are no names: clients that keep mailboxes in folders of that name give up the whole account. */
static bool level_valid(struct slice level)
{
    return level.n > 0 && !slice_eq(level, SLICE_LITERAL(".")) && !slice_eq(level, SLICE_LITERAL(".."));
}

static bool levels_valid(struct slice name)
{
    for (unsigned depth = 1;; depth++) {
        size_t at = slice_find(name, '/');
        if (!level_valid(slice_first(name, at)) || depth > MAILBOX_DEPTH_MAX)
            return false;
        if (at == name.n)
            return true;
        name = slice_from(name, at + 1);
    }
}

/* RFC 9051 5.1: INBOX in any case is the same mailbox; its inferiors follow. */
static void inbox_capitals(uint8_t *p, size_t n)
{
    if (slice_istarts(slice_make(p, n), SLICE_LITERAL("INBOX")) && (n == 5 || p[5] == '/'))
        memcpy(p, "INBOX", 5);
}

/* All but NFC, which is the proposer's to make: Unicode's tables differ between builds of utf8proc, and replicas must
 * never disagree. */
bool mailbox_name_check(struct arena *a, uint32_t format, struct slice in, struct slice *out_r)
{
    size_t max = format >= STORE_FORMAT_WIDE ? MAILBOX_NAME_MAX : MAILBOX_NAME_NARROW;
    if (in.n == 0 || in.n > max || !utf8_is_line(in) || !levels_valid(in))
        return false;
    uint8_t *p = arena_alloc(a, in.n);
    memcpy(p, in.p, in.n);
    inbox_capitals(p, in.n);
    *out_r = slice_make(p, in.n);
    return true;
}

bool shared_name_split(struct slice name, struct slice *address_r, struct slice *inner_r)
{
    struct slice prefix = SLICE_LITERAL(SHARED_PREFIX);
    if (name.n <= prefix.n || !slice_eq(slice_first(name, prefix.n), prefix))
        return false;
    struct slice rest = slice_from(name, prefix.n);
    *address_r = slice_first(rest, slice_find(rest, '/'));
    *inner_r = slice_from(rest, address_r->n + 1);
    return slice_find(*address_r, '@') < address_r->n;
}

static bool local_part_is(struct slice address, const char *name)
{
    struct slice local = slice_first(address, slice_find(address, '@'));
    return slice_ieq(slice_first(local, slice_find(local, '+')), slice_str(name));
}

bool address_is_postmaster(struct slice address)
{
    return local_part_is(address, "postmaster");
}

bool address_is_abuse(struct slice address)
{
    return local_part_is(address, "abuse");
}
