/* Rewrites references to a renamed user or domain (store/address_places.h). Applier thread. */
#include "base/split.h"
#include "store/address_places.h"
#include "store/apply/attribute_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/rename_state.h"
#include "store/removal.h"

enum { WRITE_WORK = 16 }; /* writing a record, in addresses read */

static bool is_domain(const struct retarget *t)
{
    return slice_find(t->from, '@') == t->from.n;
}

static struct slice local_part(struct slice address)
{
    return slice_first(address, slice_find(address, '@'));
}

static struct slice concat(struct store *s, struct slice a, struct slice b)
{
    uint8_t *p = arena_alloc(&s->command_arena, a.n + b.n + 1);
    if (a.p)
        memcpy(p, a.p, a.n);
    if (b.p)
        memcpy(p + a.n, b.p, b.n);
    return slice_make(p, a.n + b.n);
}

/* "old+detail" becomes "new+detail", unless one of the two means someone else. */
static bool detail_retarget(struct store *s, const struct retarget *t, struct slice address, struct slice *result_r)
{
    struct slice canonical;
    struct slice local = local_part(t->to);
    struct slice detail = slice_from(local_part(address), local_part(t->from).n);
    *result_r = concat(s, concat(s, local, detail), slice_from(t->to, local.n));
    return address_check(&s->command_arena, *result_r, &canonical) &&
           address_extends(batch_reader(s), canonical, t->to);
}

static bool user_retarget(struct store *s, const struct retarget *t, struct slice address, struct slice *result_r)
{
    struct slice local = local_part(address);
    bool exact = slice_ieq(local, local_part(t->from));
    if (!exact && !address_extends(batch_reader(s), address, t->from))
        return false;
    struct slice domain = arena_lower(&s->command_arena, address_domain(address));
    if (!slice_eq(domain_primary(batch_reader(s), domain), address_domain(t->from)))
        return false;
    *result_r = t->to;
    return exact || detail_retarget(s, t, address, result_r);
}

bool retarget_address(struct store *s, const struct retarget *t, struct slice address, struct slice *result_r)
{
    if (!is_domain(t))
        return user_retarget(s, t, address, result_r);
    if (!slice_ieq(address_domain(address), t->from))
        return false;
    *result_r = concat(s, slice_first(address, local_part(address).n + 1), t->to);
    return true;
}

/* ---- lists of targets ---- */

static bool list_has_domain(struct slice list, struct slice domain)
{
    while (list.n)
        if (slice_ieq(address_domain(split_next(&list, 0)), domain))
            return true;
    return false;
}

bool retarget_list(struct store *s, const struct retarget *t, struct slice list, struct slice *result_r)
{
    AUTO_BUF out = {};
    bool changed = false;
    bool may_repeat = !is_domain(t) || list_has_domain(list, t->to); /* spares most lists the quadratic search */
    for (struct slice rest = list; rest.n > 0;) {
        struct slice target = split_next(&rest, 0);
        struct slice renamed;
        bool affected = retarget_address(s, t, target, &renamed);
        changed |= affected;
        if (affected && may_repeat && split_ihas(list, 0, renamed))
            continue;
        buf_append_slice(&out, affected ? renamed : target);
        buf_append_byte(&out, 0);
    }
    if (changed)
        *result_r = arena_copy(&s->command_arena, buf_slice(&out));
    return changed;
}

static size_t list_count(struct slice list)
{
    size_t n = 0;
    for (; list.n > 0; n++)
        (void)split_next(&list, 0);
    return n;
}

struct slice address_of_key(struct store *s, struct slice key, struct slice domain)
{
    struct slice local = slice_from(key, slice_find(key, 0) + 1);
    return concat(s, concat(s, local, SLICE_LITERAL("@")), domain);
}

/* The keywords among the addresses have no domain, and so stay. Returns the work. */
static size_t senders_retarget(struct store *s, const struct retarget *t, struct slice alias, const char *name)
{
    struct slice value;
    (void)batch_attribute_get(s, owner_alias(alias), slice_str(name), &value);
    size_t work = list_count(value);
    if (value.n == 0 || !retarget_list(s, t, value, &value))
        return work;
    batch_attribute_set(s, owner_alias(alias), slice_str(name), slice_first(value, value.n - 1));
    return work + WRITE_WORK;
}

static size_t targets_retarget(struct store *s, const struct retarget *t, struct slice key, struct address_record r)
{
    size_t work = list_count(r.targets);
    if (!retarget_list(s, t, r.targets, &r.targets) || r.targets.n == 0)
        return work;
    r.targets.n--; /* the last NUL */
    struct buf *b = batch_value(s);
    record_address_write(b, &r);
    batch_put(s, TABLE_ADDRESS, key, buf_slice(b));
    return work + WRITE_WORK;
}

size_t retarget_alias(struct store *s, const struct retarget *t, struct slice key)
{
    struct address_record r;
    struct slice value;
    if (!batch_get(s, TABLE_ADDRESS, key, &value) || !record_address_read(value, &r) || r.kind != ADDRESS_ALIAS)
        return 1;
    size_t work = 1 + targets_retarget(s, t, key, r);
    struct slice alias = address_of_key(s, key, slice_first(key, slice_find(key, 0)));
    for (const struct address_place *p = address_places; p->kind; p++)
        if (place_has_owner(p, OWNER_ALIAS) && p->on_rename == ON_RENAME_FOLLOWS)
            work += senders_retarget(s, t, alias, p->name);
    return work;
}

/* A domain's record, or a setting, that is one address. */
static void string_retarget(struct store *s, const struct retarget *t, enum table table, struct slice key)
{
    struct slice renamed;
    struct slice address = slice_trim(batch_string(s, table, key));
    if (local_part(address).n > 0 && retarget_address(s, t, address, &renamed)) {
        batch_string_put(s, table, key, renamed);
        s->cluster_changed = true;
    }
}

void retarget_catch_all(struct store *s, const struct retarget *t, struct slice domain)
{
    string_retarget(s, t, TABLE_DOMAIN, domain);
}

/* ---- settings ---- */

static void word_append(struct buf *out, struct slice word)
{
    buf_append_slice(out, word);
    buf_append_byte(out, ' ');
}

static void words_retarget(struct store *s, const struct retarget *t, struct slice name)
{
    AUTO_BUF out = {};
    bool changed = false;
    struct slice rest = batch_string(s, TABLE_SETTING, name);
    for (struct slice word = slice_word(&rest); word.n > 0; word = slice_word(&rest)) {
        struct slice renamed;
        bool affected = retarget_address(s, t, word, &renamed);
        changed |= affected;
        word_append(&out, affected ? renamed : word);
    }
    if (changed)
        batch_setting_put(s, name, slice_trim(buf_slice(&out)));
}

/* A user who is journaled stays so, also after leaving a journaled domain. */
static void journal_retarget(struct store *s, const struct retarget *t, struct slice name)
{
    AUTO_BUF out = {};
    bool changed = false;
    bool by_old_domain = false;
    bool covered = false;
    struct slice rest = batch_string(s, TABLE_SETTING, name);
    for (struct slice word = slice_word(&rest); word.n > 0; word = slice_word(&rest)) {
        struct slice renamed = t->to;
        bool affected = slice_ieq(word, t->from) || (is_domain(t) && retarget_address(s, t, word, &renamed));
        word = affected ? renamed : word;
        changed |= affected;
        by_old_domain |= slice_ieq(word, address_domain(t->from));
        covered |= slice_ieq(word, t->to) || slice_ieq(word, address_domain(t->to));
        word_append(&out, word);
    }
    if (by_old_domain && !covered) {
        word_append(&out, t->to);
        changed = true;
    }
    if (changed)
        batch_setting_put(s, name, slice_trim(buf_slice(&out)));
}

static bool source_names(struct slice line, struct slice name)
{
    struct slice pattern = slice_word(&line);
    return !slice_istarts(pattern, SLICE_LITERAL("#")) &&
           (slice_ieq(pattern, name) || slice_ieq(address_domain(pattern), name));
}

/* The old lines stay, for queued mail and for the alias. If the new name has lines of its own, those apply. */
static void sources_retarget(struct store *s, const struct retarget *t, struct slice name)
{
    struct slice sources = batch_string(s, TABLE_SETTING, name);
    AUTO_BUF added = {};
    bool configured = false;
    for (struct slice rest = sources; rest.n > 0;) {
        struct slice renamed;
        struct slice line = split_next(&rest, '\n');
        configured |= source_names(line, t->to);
        if (source_names(line, t->from) && retarget_address(s, t, slice_word(&line), &renamed)) {
            buf_append_byte(&added, '\n');
            buf_append_slice(&added, renamed);
            buf_append_slice(&added, line);
        }
    }
    if (!configured && buf_len(&added) > 0 && sources.n + buf_len(&added) <= SETTING_VALUE_MAX)
        batch_setting_put(s, name, concat(s, sources, buf_slice(&added)));
}

/* A setting whose first word is a domain. */
static void first_word_retarget(struct store *s, const struct retarget *t, struct slice name)
{
    struct slice value = slice_trim(batch_string(s, TABLE_SETTING, name));
    struct slice word = slice_first(value, slice_find(value, ' '));
    if (slice_ieq(word, t->from))
        batch_setting_put(s, name, concat(s, t->to, slice_from(value, word.n)));
}

void retarget_settings(struct store *s, const struct retarget *t)
{
    for (const struct address_place *p = address_places; p->kind; p++) {
        /* A place that was added after removals follows from the format in which it is swept. */
        bool is_too_new = p->removed_since > STORE_FORMAT_REMOVAL && !place_is_swept(p, s->st.format);
        if (p->storage != PLACE_SETTING || is_too_new)
            continue;
        if (p->on_rename == ON_RENAME_FOLLOWS && p->syntax == SYNTAX_WORDS)
            words_retarget(s, t, slice_str(p->name));
        else if (p->on_rename == ON_RENAME_FOLLOWS)
            string_retarget(s, t, TABLE_SETTING, slice_str(p->name));
        else if (p->on_rename == ON_RENAME_STAYS_COVERED)
            journal_retarget(s, t, slice_str(p->name));
        else if (p->on_rename == ON_RENAME_LINE_COPIED)
            sources_retarget(s, t, slice_str(p->name));
    }
    first_word_retarget(s, t, SLICE_LITERAL("logins.domain"));
    s->cluster_changed = true;
}

/* Adds the new spelling after each sender. The removal of the old name then takes that one out. */
static void relay_senders_add(struct store *s, const struct retarget *t, struct slice name, uint8_t separator)
{
    const struct slice option = SLICE_LITERAL(RELAY_SENDERS_OPTION), before = batch_string(s, TABLE_SETTING, name);
    AUTO_BUF out = {};
    for (struct slice rest = before, word; rest.n > 0; rest = slice_from(rest, word.n)) {
        struct slice renamed = t->to;
        size_t n = slice_istarts(rest, option) ? option.n : relay_word_length(rest, true);
        word = slice_first(rest, n ? n : 1);
        buf_append_slice(&out, word);
        if (slice_ieq(word, t->from) || retarget_address(s, t, word, &renamed)) {
            buf_append_byte(&out, separator);
            buf_append_slice(&out, renamed);
        }
    }
    if (buf_len(&out) > before.n && buf_len(&out) <= SETTING_VALUE_MAX)
        batch_setting_put(s, name, buf_slice(&out));
}

void retarget_relay_senders(struct store *s, const struct retarget *t)
{
    relay_senders_add(s, t, SLICE_LITERAL("relay.senders"), ' ');
    relay_senders_add(s, t, SLICE_LITERAL("relay.networks"), ',');
}

void retarget_srs(struct store *s, const struct retarget *t)
{
    first_word_retarget(s, t, SLICE_LITERAL("queue.srs"));
}
