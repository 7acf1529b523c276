/* What a DMARC record says (RFC 9989 4.7, 4.8). */
#include "protocol/dmarc/dmarc.h"

#include "base/err.h"
#include "protocol/dkim/tags.h"

const char *const dmarc_wish_names[] = {
    [DMARC_WISH_NONE] = "none", [DMARC_WISH_QUARANTINE] = "quarantine", [DMARC_WISH_REJECT] = "reject"};

/* The tags that we know, as they stand there; p NULL: not there. */
enum tag { TAG_P, TAG_SP, TAG_NP, TAG_ADKIM, TAG_ASPF, TAG_T, TAG_PSD, TAG_RUA, TAG_PCT, TAGS };
static const char *const tag_names[TAGS] = {"p", "sp", "np", "adkim", "aspf", "t", "psd", "rua", "pct"};

/* What is no tag is passed over (4.8); of two with one name the first counts. */
static void tags_read(struct slice text, struct slice value[TAGS])
{
    struct dkim_tag tag;
    size_t at = 0;
    for (int rc; (rc = dkim_tag_next(text, &at, &tag)) != ERR_NOTFOUND;)
        for (unsigned i = 0; i < TAGS && rc == 0; i++)
            if (!value[i].p && slice_ieq(tag.name, slice_str(tag_names[i])))
                value[i] = tag.value.p ? tag.value : SLICE_LITERAL("");
}

static bool wish_read(struct slice value, enum dmarc_wish otherwise, enum dmarc_wish *w_r)
{
    *w_r = otherwise;
    if (!value.p)
        return true;
    for (unsigned i = 0; i <= DMARC_WISH_REJECT; i++)
        if (slice_ieq(value, slice_str(dmarc_wish_names[i]))) {
            *w_r = (enum dmarc_wish)i;
            return true;
        }
    return false;
}

static bool is_letter(struct slice value, char c)
{
    return value.n == 1 && (value.p[0] | 0x20) == c;
}

bool dmarc_has_version(struct slice text)
{
    struct dkim_tag version;
    size_t at = 0;
    return dkim_tag_next(text, &at, &version) == 0 && slice_eq(version.name, SLICE_LITERAL("v")) &&
           slice_eq(version.value, SLICE_LITERAL("DMARC1"));
}

bool dmarc_record_read(struct slice text, struct dmarc_record *r_r)
{
    struct slice value[TAGS] = {{0}};
    *r_r = (struct dmarc_record){.suffix = 'u'};
    if (!dmarc_has_version(text))
        return false;
    tags_read(text, value);
    bool good = value[TAG_P].p && wish_read(value[TAG_P], DMARC_WISH_NONE, &r_r->domain);
    good = wish_read(value[TAG_SP], r_r->domain, &r_r->below) && good;
    good = wish_read(value[TAG_NP], r_r->below, &r_r->missing) && good;
    if (!good) /* he wants reports at least, or says nothing that can be understood (4.10.1) */
        r_r->domain = r_r->below = r_r->missing = DMARC_WISH_NONE;
    r_r->names_missing = r_r->missing != r_r->below;
    r_r->dkim_strict = is_letter(value[TAG_ADKIM], 's');
    r_r->spf_strict = is_letter(value[TAG_ASPF], 's');
    r_r->testing = is_letter(value[TAG_T], 'y');
    r_r->exempt_percent = 100 - (unsigned)slice_u64_or(value[TAG_PCT], 100, 100);
    if (is_letter(value[TAG_PSD], 'y') || is_letter(value[TAG_PSD], 'n'))
        r_r->suffix = (char)(value[TAG_PSD].p[0] | 0x20);
    r_r->wants_reports = slice_find(value[TAG_RUA], ':') < value[TAG_RUA].n;
    return good || r_r->wants_reports;
}

const char *dmarc_next_step(const struct dmarc_record *r)
{
    if (r->domain == DMARC_WISH_NONE)
        return "change p=none to p=quarantine";
    if (r->testing)
        return "remove t=y";
    if (r->exempt_percent > 0)
        return "remove the pct tag";
    return r->domain == DMARC_WISH_QUARANTINE ? "change p=quarantine to p=reject" : NULL;
}
