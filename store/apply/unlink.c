/* Takes removed addresses out of the places that refer to them (store/address_places.h). Applier thread. */
#include "store/address_places.h"
#include "store/apply/attribute_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/revocation_state.h"
#include "store/tables/attribute_schema.h"
#include "store/tables/sieve_schema.h"

enum { ENTRY_WORK = 2, WRITE_WORK = 16 };

bool names_removed(struct store *s, struct slice text)
{
    return removed_name_find(batch_reader(s), &s->command_arena, text).n > 0;
}

/* One value that is being swept. */
struct site {
    const struct address_place *place;
    struct attribute_owner owner; /* not in the map */
    struct slice detail;          /* for struct dormant_reference; not in the map */
    struct slice dormant;         /* the last address that has become dormant */
    size_t work;
};

static struct site site_of(enum place_storage storage, struct attribute_owner owner)
{
    struct site site = {.place = address_places, .owner = owner};
    while (site.place->storage != storage)
        site.place++;
    return site;
}

static struct slice site_name(struct store *s, const struct site *site)
{
    const struct account *a = site->owner.kind == OWNER_ACCOUNT ? batch_account(s, site->owner.account) : NULL;
    return a ? a->r.address : site->place->name ? slice_str(site->place->name) : site->owner.name;
}

/* True: the address must go. The state may have been written then, so nothing in the map is valid any more. */
static bool site_loses(struct store *s, struct site *site, struct slice address)
{
    struct slice removed = removed_name_find(batch_reader(s), &s->command_arena, address);
    if (removed.n == 0)
        return false;
    struct dormant_reference r = {.place = site->place,
                                  .owner = site->owner,
                                  .address = arena_copy(&s->command_arena, address),
                                  .detail = site->detail};
    size_t work = dormant_note(s, removed, r);
    if (work > 0)
        site->dormant = r.address;
    site->work += work;
    if (site->place->routes_mail)
        revocation_of_reference(s, removed, site_name(s, site));
    return true;
}

/* An address in a removed domain alias follows its domain, in the places where it would follow a rename. */
static struct slice site_follow(struct store *s, const struct site *site, struct slice address)
{
    const enum place_rename rule = site->place->on_rename;
    if (rule != ON_RENAME_FOLLOWS && rule != ON_RENAME_STAYS_COVERED)
        return address;
    const struct slice followed = removed_domain_follow(batch_reader(s), &s->command_arena, address);
    return slice_eq(followed, address) ? address : address_renamed(s, followed);
}

static bool list_has(struct site *site, struct slice list, struct slice address)
{
    site->work += list.n / 1024;
    while (list.n > 0)
        if (slice_ieq(place_entry_next(site->place->syntax, &list, NULL), address))
            return true;
    return false;
}

/* The entries that stay, with the separator between them. False: all stay. */
static bool list_filter(struct store *s, struct site *site, struct slice list, struct slice *left_r)
{
    const enum place_syntax syntax = site->place->syntax;
    AUTO_BUF left = {};
    bool changed = false;
    list = arena_copy(&s->command_arena, list);
    while (list.n > 0) {
        struct slice entry;
        const struct slice written = place_entry_next(syntax, &list, &entry), address = site_follow(s, site, written);
        const bool follows = !slice_eq(address, written);
        site->work += ENTRY_WORK;
        if (syntax == SYNTAX_LINES)
            site->detail = slice_from(slice_trim(entry), written.n);
        changed |= follows;
        if ((follows && (list_has(site, buf_slice(&left), address) || list_has(site, list, address))) ||
            site_loses(s, site, address)) {
            changed = true;
        } else if (entry.n > 0) {
            if (buf_len(&left) > 0)
                buf_append_byte(&left, place_separator(syntax));
            buf_append_slice(&left, follows ? address : slice_trim(entry));
        }
    }
    if (changed) {
        *left_r = slice_make(arena_str(&s->command_arena, buf_slice(&left)), buf_len(&left));
        site->work += WRITE_WORK;
    }
    return changed;
}

size_t unlink_alias(struct store *s, struct slice key, struct slice value, bool *emptied_r, struct slice *dormant_r)
{
    struct address_record r;
    if (!record_address_read(value, &r) || r.kind != ADDRESS_ALIAS)
        return 0;
    struct site site =
        site_of(PLACE_TARGETS, owner_alias(address_of_key(s, key, slice_first(key, slice_find(key, 0)))));
    if (list_filter(s, &site, r.targets, &r.targets)) {
        struct buf *b = batch_value(s);
        record_address_write(b, &r);
        batch_put(s, TABLE_ADDRESS, key, buf_slice(b));
        *emptied_r = r.targets.n == 0;
        *dormant_r = site.dormant;
    }
    return site.work;
}

static struct slice or_emptied(const struct address_place *p, struct slice left)
{
    return left.n == 0 && p->emptied ? slice_str(p->emptied) : left;
}

static size_t attribute_unlink(struct store *s, const struct address_place *p, struct attribute_owner owner)
{
    struct slice words;
    struct site site = {.place = p, .owner = owner, .work = 1};
    if (batch_attribute_get(s, owner, slice_str(p->name), &words) && list_filter(s, &site, words, &words))
        batch_attribute_set(s, owner, slice_str(p->name), or_emptied(p, words));
    return site.work;
}

static size_t sender_entries_unlink(struct store *s, const struct address_place *p, struct attribute_owner owner,
                                    uint64_t holder)
{
    struct key k;
    struct slice key;
    struct slice record;
    struct slice action;
    struct site site = {.place = p, .owner = owner, .work = 1};
    struct slice prefix = key_attribute(&k, holder, slice_str(p->name));
    for (struct slice at = prefix; batch_seek(s, TABLE_ATTRIBUTE, at, &key, &record) && key_starts(key, prefix);) {
        at = slice_make(arena_str(&s->command_arena, key), key.n + 1); /* with the NUL: the least greater key */
        struct slice name = slice_from(slice_first(at, key.n), prefix.n - strlen(p->name));
        site.work += ENTRY_WORK;
        if (!record_opaque_read(record, &action) || !place_has_sender_entry(p, action))
            continue;
        site.detail = arena_copy(&s->command_arena, action);
        if (site_loses(s, &site, slice_from(name, strlen(p->name))))
            batch_attribute_set(s, owner, name, SLICE_LITERAL(""));
    }
    return site.work;
}

size_t unlink_attributes(struct store *s, struct slice key, struct slice value)
{
    struct key k;
    struct attribute_owner owner;
    struct holder_record holder;
    if (!key_holder_read(key, &k, &owner) || !record_holder_read(value, &holder))
        return 0;
    size_t work = 0;
    for (const struct address_place *p = address_places; p->kind; p++)
        if (place_has_owner(p, owner.kind) && place_is_swept(p, s->st.format))
            work += p->storage == PLACE_ATTRIBUTE ? attribute_unlink(s, p, owner)
                                                  : sender_entries_unlink(s, p, owner, holder.id);
    return work;
}

size_t unlink_catch_all(struct store *s, struct slice key, struct slice value)
{
    struct slice address;
    struct site site = site_of(PLACE_CATCH_ALL, owner_domain(key));
    if (!record_bytes_read(value, &address))
        return ENTRY_WORK;
    const struct slice followed = site_follow(s, &site, address);
    const bool follows = !slice_eq(followed, address), is_lost = site_loses(s, &site, followed);
    if (follows || is_lost) {
        batch_string_put(s, TABLE_DOMAIN, key, is_lost ? SLICE_LITERAL("") : followed);
        s->cluster_changed = true;
    }
    return ENTRY_WORK + site.work;
}

size_t unlink_forward(struct store *s, struct slice key, struct slice value)
{
    struct key k;
    struct store_sieve sieve;
    struct store_forward forward;
    struct slice left;
    if (!key_sieve_read(key, &sieve.owner) || !record_sieve_read(value, &sieve) || !sieve.forward ||
        !batch_get(s, TABLE_SCRIPT, key_u64(&k, sieve.forward), &value) || !record_forward_read(value, &forward))
        return 0;
    const uint8_t bits = (forward.keep ? FORWARD_KEEP : 0) | (forward.by_user ? FORWARD_BY_USER : 0);
    struct site site = site_of(PLACE_FORWARD, owner_account(sieve.owner.account));
    site.detail = slice_make(&bits, 1);
    if (!list_filter(s, &site, forward.targets, &left))
        return site.work;
    forward_targets_put(s, sieve.owner.account, slice_make(left.p, left.n + (left.n > 0)));
    return left.n > 0 ? SIZE_MAX : site.work;
}

size_t relay_word_length(struct slice text, bool ends_at_comma)
{
    size_t n = 0;
    while (n < text.n && text.p[n] > ' ' && !(ends_at_comma && text.p[n] == ','))
        n++;
    return n;
}

/* Appends the senders that stay, or NOBODY: an empty list would admit more. False: all stay. */
static bool relay_senders_filter(struct store *s, struct site *site, struct slice list, uint8_t separator,
                                 struct buf *out)
{
    size_t start = buf_len(out);
    bool changed = false;
    for (struct slice word; list.n > 0; list = slice_from(list, word.n + 1)) {
        word = slice_first(list, relay_word_length(list, true));
        if (site_loses(s, site, word)) {
            changed = true;
        } else if (word.n > 0) {
            if (buf_len(out) > start)
                buf_append_byte(out, separator);
            buf_append_slice(out, word);
        }
    }
    if (buf_len(out) == start)
        buf_append_str(out, NOBODY);
    return changed;
}

static bool relay_networks_filter(struct store *s, struct site *site, struct slice text, struct buf *out)
{
    const struct slice option = SLICE_LITERAL(RELAY_SENDERS_OPTION);
    bool changed = false;
    for (bool begins_word = true; text.n > 0;) {
        struct slice word = slice_first(text, begins_word ? relay_word_length(text, true) : 0);
        if (word.n > 0 && slice_find(word, '=') == word.n)
            site->detail = word; /* the network */
        begins_word = relay_word_length(slice_first(text, 1), true) == 0;
        bool is_list = slice_istarts(text, option);
        struct slice taken = slice_first(text, is_list ? relay_word_length(text, false) : 1);
        buf_append_slice(out, is_list ? option : taken);
        if (is_list && relay_senders_filter(s, site, slice_from(taken, option.n), ',', out))
            changed = true;
        text = slice_from(text, taken.n);
    }
    return changed;
}

static void setting_unlink(struct store *s, const struct address_place *p)
{
    struct slice text = batch_string(s, TABLE_SETTING, slice_str(p->name));
    AUTO_BUF relay = {};
    struct site site = {.place = p, .owner = owner_cluster()};
    bool changed = p->syntax == SYNTAX_RELAY_SENDERS    ? relay_senders_filter(s, &site, text, ' ', &relay)
                   : p->syntax == SYNTAX_RELAY_NETWORKS ? relay_networks_filter(s, &site, text, &relay)
                                                        : list_filter(s, &site, text, &text);
    if (changed) {
        batch_setting_put(s, slice_str(p->name), buf_len(&relay) > 0 ? buf_slice(&relay) : or_emptied(p, text));
        s->cluster_changed = true;
    }
}

void unlink_settings(struct store *s)
{
    for (const struct address_place *p = address_places; p->kind; p++)
        if (p->storage == PLACE_SETTING && place_is_swept(p, s->st.format))
            setting_unlink(s, p);
}
