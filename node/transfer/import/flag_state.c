/* Flags and keywords as one number. Pure. */
#include "node/transfer/import/flag_state.h"

#include "base/auto.h"
#include "base/json.h"

enum { KEYWORD_SHIFT = 6 };

void flag_states_close(struct flag_states *s)
{
    number_map_close(&s->positions);
    json_decref(s->keywords);
}

static uint64_t keywords_of(uint64_t state)
{
    return state >> KEYWORD_SHIFT << KEYWORD_SHIFT;
}

static uint64_t name_checksum(struct slice name)
{
    uint8_t lower[UINT8_MAX] = {0};
    name = slice_first(name, sizeof lower);
    slice_lower(lower, name);
    return checksum64(slice_make(lower, name.n));
}

uint64_t flag_state_of(struct flag_states *s, uint32_t flags, json_t *keywords)
{
    uint64_t sum = 0;
    for (size_t k = 0; k < json_array_size(keywords); k++)
        sum += name_checksum(json_slice_at(keywords, k)) << KEYWORD_SHIFT;
    if (sum && number_map_add(&s->positions, sum, json_array_size(s->keywords))) {
        s->keywords = s->keywords ? s->keywords : json_array();
        json_array_append(s->keywords, keywords);
    }
    return sum | (flags & FLAG_STATE_FLAGS);
}

uint64_t flag_state_stored(struct flag_states *s, const struct store_mailbox *mailbox, const struct store_message *m)
{
    json_auto_t *keywords = NULL;
    KEYWORD_SET_EACH(slot, &m->keywords) {
        struct slice name = keyword_table_name(&mailbox->keywords, slot);
        keywords = keywords ? keywords : json_array();
        json_array_append_new(keywords, json_stringn_nocheck((const char *)name.p, name.n));
    }
    return flag_state_of(s, m->flags, keywords);
}

json_t *flag_state_keywords(const struct flag_states *s, uint64_t state)
{
    uint64_t at;
    bool has_any = keywords_of(state) && number_map_get(&s->positions, keywords_of(state), &at);
    return has_any ? json_array_get(s->keywords, at) : NULL;
}

static uint64_t keywords_unite(struct flag_states *s, uint64_t a, uint64_t b)
{
    const json_t *lists[] = {flag_state_keywords(s, a), flag_state_keywords(s, b)};
    AUTO(number_map) seen = {};
    json_auto_t *all = json_array();
    for (size_t list = 0; list < 2; list++)
        for (size_t k = 0; k < json_array_size(lists[list]); k++)
            if (number_map_add(&seen, name_checksum(json_slice_at(lists[list], k)) | 1, 0))
                json_array_append(all, json_array_get(lists[list], k));
    return flag_state_of(s, 0, all);
}

uint64_t flag_state_merge(struct flag_states *s, uint64_t base, uint64_t source, uint64_t here)
{
    uint64_t changed = base ^ source, flags = ((here & ~changed) | (source & changed)) & FLAG_STATE_FLAGS;
    if (!keywords_of(changed))
        return flags | keywords_of(here);
    return flags | (keywords_of(base ^ here) ? keywords_unite(s, source, here) : keywords_of(source));
}
