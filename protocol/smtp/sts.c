#include "protocol/smtp/sts.h"

#include "base/hash.h"
#include "base/split.h"
#include "base/text.h"

static bool is_id(struct slice s)
{
    return s.n > 0 && s.n <= STS_ID_MAX && slice_is_alnum(s, "");
}

struct slice sts_record_field(const char *texts, unsigned n, const char *version, const char *name)
{
    struct slice fields = {0};
    unsigned records = 0;
    for (; n; n--, texts += strlen(texts) + 1) {
        struct slice rest = slice_str(texts);
        if (!slice_eq(slice_trim(split_next(&rest, ';')), slice_str(version)))
            continue;
        records++;
        fields = rest;
    }
    while (records == 1 && fields.n) {
        struct slice value = split_next(&fields, ';');
        if (slice_eq(slice_trim(split_next(&value, '=')), slice_str(name)))
            return slice_trim(value);
    }
    return (struct slice){0};
}

/* "v=STSv1; id=20160831085700Z; …" */
struct slice sts_id(const char *texts, unsigned n)
{
    struct slice id = sts_record_field(texts, n, "v=STSv1", "id");
    return is_id(id) ? id : (struct slice){0};
}

/* "name: value"; lines end in CRLF or LF. */
static struct slice field_take(struct slice *text, struct slice *value_r)
{
    struct slice line = split_next(text, '\n');
    if (line.n && line.p[line.n - 1] == '\r')
        line.n--;
    struct slice name = slice_trim(split_next(&line, ':'));
    *value_r = slice_trim(line);
    return name;
}

static bool mode_of(struct slice value, enum sts_mode *m_r)
{
    static const char *const modes[] = {[STS_NONE] = "none", [STS_TESTING] = "testing", [STS_ENFORCE] = "enforce"};
    for (unsigned i = 0; i < sizeof modes / sizeof modes[0]; i++)
        if (slice_eq(value, slice_str(modes[i]))) {
            *m_r = (enum sts_mode)i;
            return true;
        }
    return false;
}

bool sts_policy_parse(struct slice text, struct sts_policy *p_r)
{
    /* Of what is there twice the first counts; mx may be there often. */
    struct slice version = {0}, mode = {0}, age = {0}, value, left = text;
    unsigned hosts = 0;
    *p_r = (struct sts_policy){.text = text};
    while (left.n) {
        struct slice name = field_take(&left, &value);
        struct slice *field = slice_eq(name, SLICE_LITERAL("version"))   ? &version
                              : slice_eq(name, SLICE_LITERAL("mode"))    ? &mode
                              : slice_eq(name, SLICE_LITERAL("max_age")) ? &age
                                                                         : NULL;
        if (field && !field->n)
            *field = value;
        hosts += slice_eq(name, SLICE_LITERAL("mx")) && value.n;
    }
    if (!slice_eq(version, SLICE_LITERAL("STSv1")) || !mode_of(mode, &p_r->mode) ||
        slice_u64(age, UINT64_MAX, &p_r->max_age_s))
        return false;
    if (p_r->max_age_s > STS_AGE_MAX_S)
        p_r->max_age_s = STS_AGE_MAX_S;
    return hosts > 0 || p_r->mode == STS_NONE;
}

/* "*.example.org" is any name with one label more. */
static bool matches(struct slice pattern, struct slice host)
{
    if (!slice_istarts(pattern, SLICE_LITERAL("*.")))
        return slice_ieq(pattern, host);
    size_t dot = slice_find(host, '.');
    return dot > 0 && slice_ieq(slice_from(pattern, 1), slice_from(host, dot));
}

bool sts_policy_permits(const struct sts_policy *p, struct slice host)
{
    struct slice left = p->text, value;
    while (left.n)
        if (slice_eq(field_take(&left, &value), SLICE_LITERAL("mx")) && value.n && matches(value, host))
            return true;
    return false;
}

/* ---- ours ---- */

enum { ENFORCE_S = 14 * 24 * 3600, OTHERWISE_S = 24 * 3600 }; /* a mistake in a trial is over soon */

static bool is_host(struct slice name)
{
    (void)slice_iskip(&name, "*.");
    return name.n > 0 && name.n < 254 && name.p[0] != '.' && slice_has(name, '.') && slice_is_alnum(name, "-.");
}

int sts_policy_write(struct slice setting, struct buf *out, struct err_detail *e)
{
    struct slice left = slice_trim(setting), word = split_next(&left, ' ');
    enum sts_mode mode;
    unsigned hosts = 0;
    if (!mode_of(word, &mode))
        return err_set(e, ERR_INVALID, "mta_sts: the value must start with testing, enforce or none");
    buf_printf(out, "version: STSv1\r\nmode: %.*s\r\nmax_age: %d\r\n", (int)word.n, (const char *)word.p,
               mode == STS_ENFORCE ? ENFORCE_S : OTHERWISE_S);
    while ((left = slice_trim(left)).n) {
        word = split_next(&left, ' ');
        if (!is_host(word))
            return err_set(e, ERR_INVALID,
                           "mta_sts: %.*s is not a valid MX host name, such as mail1.example.org or *.example.org",
                           (int)slice_first(word, 60).n, (const char *)word.p);
        buf_printf(out, "mx: %.*s\r\n", (int)word.n, (const char *)word.p);
        hosts++;
    }
    if (hosts == 0 && mode != STS_NONE)
        return err_set(e, ERR_INVALID,
                       "mta_sts: list all MX host names after the mode, as they appear in the MX records");
    return 0;
}

void sts_record_write(struct slice policy, struct buf *out)
{
    buf_printf(out, "v=STSv1; id=%016llx;", (unsigned long long)checksum64(policy));
}
