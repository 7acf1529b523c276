#include "node/core/cluster/srs_setting.h"

#include "node/core/cluster/sealed.h"
#include "node/core/runtime/address.h"
#include "store/domain_place.h"

static const char name[] = "queue.srs";
static const char key[] = SRS_SETTING_SECRET;

bool srs_domain_is_local(struct store_view *v, struct slice domain)
{
    char ascii[ADDRESS_TEXT_MAX];

    return domain.n > 0 && store_domain_place(v, slice_str(address_ascii(domain, ascii))) == DOMAIN_HERE;
}

struct slice srs_setting_word(struct slice value)
{
    value = slice_trim(value);
    return slice_first(value, slice_find(value, ' '));
}

int srs_setting_open(struct replication *r, struct store_view *v, struct srs_setting *s_r)
{
    struct slice value;

    *s_r = (struct srs_setting){0};
    if (store_setting_get(v, slice_str(name), &value) || value.n == 0)
        return ERR_NOTFOUND;
    s_r->is_off = slice_eq(value, SLICE_LITERAL(SRS_SETTING_OFF));
    int rc = secret_open_words(r, name, key + 1, value, &s_r->text);
    if (rc)
        return rc;
    struct slice word = srs_setting_word(buf_slice(&s_r->text));
    s_r->secret = slice_from(buf_slice(&s_r->text), word.n + sizeof key - 1);
    if (srs_domain_is_local(v, word))
        s_r->domain = word;
    bool is_auto = slice_eq(word, SLICE_LITERAL(SRS_SETTING_AUTO));
    return s_r->secret.n > 0 && (is_auto || s_r->domain.n > 0) ? 0 : ERR_NOTFOUND;
}

struct slice srs_setting_without_exposed(struct replication *r, struct slice stored)
{
    struct slice word = srs_setting_word(stored);
    return secret_has_current_key(r, slice_from(stored, word.n + sizeof key - 1)) ? stored : word;
}

bool srs_setting_stays(struct replication *r, struct store_view *v, struct slice value)
{
    struct slice stored;
    struct srs_setting s;

    if (store_setting_get(v, slice_str(name), &stored) || !slice_ieq(srs_setting_word(stored), slice_trim(value)))
        return false;
    bool stays = srs_setting_open(r, v, &s) == 0 && srs_setting_without_exposed(r, stored).n == stored.n;
    buf_wipe(&s.text);
    return stays;
}
