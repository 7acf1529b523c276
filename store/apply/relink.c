/* Puts a dormant reference back into its place: the inverse of unlink.c. Applier thread.
 *
 * The value has not been replaced since, but it may have been edited, and other references may have left or returned. */
#include "base/arena_take.h"
#include "store/apply/attribute_state.h"
#include "store/apply/removal_state.h"

enum { WRITE_WORK = 32, WORK_BYTES = 16 };

/* The list with the entry at its end, in the arena. Empty: it has the address already, or `max` entries. */
static struct slice list_extend(struct store *s, const struct dormant_reference *r, struct slice list, size_t max)
{
    size_t n = 0;
    for (struct slice rest = list; rest.n > 0; n++) {
        struct slice entry;
        struct slice address = place_entry_next(r->place->syntax, &rest, &entry);
        if (slice_ieq(address, r->address) &&
            (r->place->syntax != SYNTAX_LINES || slice_eq(slice_from(slice_trim(entry), address.n), r->detail)))
            return SLICE_LITERAL("");
    }
    AUTO_BUF out = {};
    if (list.n > 0 && !slice_eq(list, SLICE_LITERAL(NOBODY))) {
        buf_append_slice(&out, list);
        buf_append_byte(&out, place_separator(r->place->syntax));
    }
    buf_append_slice(&out, r->address);
    buf_append_slice(&out, r->detail);
    return n < max ? arena_copy(&s->command_arena, buf_slice(&out)) : SLICE_LITERAL("");
}

static size_t target_relink(struct store *s, const struct dormant_reference *r)
{
    struct slice old;
    if (!alias_targets_get(s, r->owner.name, &old))
        return 0;
    struct slice targets = list_extend(s, r, old, ALIAS_TARGETS_MAX);
    if (targets.n > 0)
        alias_targets_put(s, r->owner.name, targets);
    if (old.n == 0)
        (void)dormant_wake(s, r->owner.name, NULL);
    return old.n;
}

/* A place that is unset although it is never emptied has its default, which an entry would change. */
static size_t attribute_relink(struct store *s, const struct dormant_reference *r)
{
    struct slice old;
    if (!batch_attribute_get(s, r->owner, place_id(r->place), &old) && r->place->emptied)
        return 0;
    struct slice value = list_extend(s, r, old, SIZE_MAX);
    if (value.n > 0 && value.n <= ATTRIBUTE_VALUE_MAX &&
        (old.n > 0 || batch_attribute_count(s, r->owner) < store_attributes_max(r->owner.kind)))
        batch_attribute_set(s, r->owner, place_id(r->place), value);
    return old.n;
}

static void sender_entry_relink(struct store *s, const struct dormant_reference *r)
{
    struct key k;
    struct slice present;
    struct slice name = key_domain_setting(&k, r->place->name, r->address);
    if (name.n > 0 && !batch_attribute_get(s, r->owner, name, &present) &&
        batch_attribute_count(s, r->owner) < store_attributes_max(r->owner.kind))
        batch_attribute_set(s, r->owner, name, r->detail);
}

/* The value of senders= behind this network, within the text. Empty: it has none. */
static struct slice network_senders(struct slice text, struct slice network)
{
    const struct slice option = SLICE_LITERAL(RELAY_SENDERS_OPTION);
    struct slice current = {0};
    while (text.n > 0) {
        struct slice word = slice_first(text, relay_word_length(text, true));
        if (slice_find(word, '=') < word.n)
            word = slice_first(text, relay_word_length(text, false));
        else if (word.n > 0)
            current = word;
        if (slice_istarts(word, option) && slice_eq(current, network))
            return slice_from(word, option.n);
        text = slice_from(text, word.n + 1);
    }
    return text;
}

/* As list_extend. senders: the list, which lies within the text. */
static struct slice relay_extend(struct store *s, const struct dormant_reference *r, struct slice text,
                                 struct slice senders)
{
    for (struct slice rest = senders, word; rest.n > 0; rest = slice_from(rest, word.n + 1))
        if (slice_ieq(word = slice_first(rest, relay_word_length(rest, true)), r->address))
            return SLICE_LITERAL("");
    if (senders.n == 0)
        return senders;
    struct buf out = {0};
    size_t start = (size_t)(senders.p - text.p);
    bool is_emptied = slice_eq(senders, SLICE_LITERAL(NOBODY));
    buf_append_slice(&out, slice_first(text, is_emptied ? start : start + senders.n));
    if (!is_emptied)
        buf_append_byte(&out, r->place->syntax == SYNTAX_RELAY_NETWORKS ? ',' : ' ');
    buf_append_slice(&out, r->address);
    buf_append_slice(&out, slice_from(text, start + senders.n));
    return arena_take(&s->command_arena, &out);
}

static size_t setting_relink(struct store *s, const struct dormant_reference *r)
{
    const struct address_place *p = r->place;
    struct slice old = batch_string(s, TABLE_SETTING, place_id(p));
    struct slice value = p->syntax == SYNTAX_RELAY_SENDERS    ? relay_extend(s, r, old, old)
                         : p->syntax == SYNTAX_RELAY_NETWORKS ? relay_extend(s, r, old, network_senders(old, r->detail))
                                                              : list_extend(s, r, old, SIZE_MAX);
    if (value.n > 0 && value.n <= SETTING_VALUE_MAX && (old.n > 0 || !p->emptied))
        batch_setting_put(s, place_id(p), value);
    return old.n;
}

size_t relink(struct store *s, const struct dormant_reference *r)
{
    size_t bytes = 0;
    switch (r->place->storage) {
    case PLACE_TARGETS:
        bytes = target_relink(s, r);
        break;
    case PLACE_ATTRIBUTE:
        bytes = attribute_relink(s, r);
        break;
    case PLACE_SENDER_ENTRY:
        sender_entry_relink(s, r);
        break;
    case PLACE_SETTING:
        bytes = setting_relink(s, r);
        break;
    case PLACE_CATCH_ALL:
        if (batch_string(s, TABLE_DOMAIN, r->owner.name).n == 0)
            batch_string_put(s, TABLE_DOMAIN, r->owner.name, r->address);
        break;
    case PLACE_FORWARD:
        if (r->detail.n == 1 && forward_target_add(s, r->owner.account, r->address, r->detail.p[0]))
            return SIZE_MAX;
        break;
    case PLACE_SCRIPT:
        break;
    }
    s->cluster_changed = true;
    return WRITE_WORK + bytes / WORK_BYTES;
}
