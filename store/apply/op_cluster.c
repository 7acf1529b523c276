#include "base/log.h"
#include "store/apply/probe.h"
#include "store/apply/removal_state.h"
#include "store/conditions.h"
#include "store/removed_users.h"
#include "store/safe_defaults.h"
#include "store/tables/domain_schema.h"
#include "store/tables/removal_schema.h"
#include "store/apply/address_release.h"

/* What the cluster knows of itself: settings, members, the active format. */

enum { MEMBER_TEXT_MAX = 255, INVITATION_MAX = 255, SETTINGS_AT_ONCE_MAX = 1000 };
enum { STORE_FORMAT_OWN_SETTINGS = 6 };

/* Printable ASCII without spaces. */
static bool setting_name_valid(struct slice name)
{
    return name.n > 0 && name.n <= SETTING_NAME_MAX && slice_is_visible(name, "");
}

/* Apply keeps the progress of its own work in these, and takes a value that does not fit the other records for corruption. */
static bool is_written_by_apply(const struct store *s, struct slice name)
{
    return s->st.format >= STORE_FORMAT_OWN_SETTINGS &&
           (slice_eq(name, RENAME_SETTING) || slice_eq(name, SWEEP_SETTING) ||
            key_starts(name, SLICE_LITERAL(ALIASES_PREFIX)) || key_starts(name, SLICE_LITERAL(REMOVED_PREFIX)) ||
            key_starts(name, SLICE_LITERAL(RETURNING_PREFIX)) ||
            (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && key_starts(name, SLICE_LITERAL(REMOVED_USER_PREFIX))));
}

static bool is_as_expected(struct store *s, const Merlion__Setting *set)
{
    struct slice present;
    if (!set->has_expected || s->st.format < STORE_FORMAT_CONDITIONS)
        return true;
    (void)batch_setting(s, set->name, &present);
    return slice_eq(present, slice_make(set->expected.data, set->expected.len));
}

static int settings_check(struct store *s, const Merlion__Settings *set, const char **why_r)
{
    struct slice v;
    *why_r = "too many settings at once";
    if (set->n_set > SETTINGS_AT_ONCE_MAX)
        return ERR_TOOBIG;
    for (size_t i = 0; i < set->n_set; i++) {
        struct slice name = slice_str(set->set[i]->name);
        *why_r = "not a setting's name";
        if (!setting_name_valid(name) || (set->set[i]->value.len && is_written_by_apply(s, name)))
            return ERR_INVALID;
        *why_r = "the setting's value is too long";
        if (set->set[i]->value.len > SETTING_VALUE_MAX)
            return ERR_TOOBIG;
        *why_r = "the setting exists";
        if (set->only_if_absent && batch_get(s, TABLE_SETTING, name, &v))
            return ERR_EXISTS;
        *why_r = "the value was changed concurrently";
        if (!is_as_expected(s, set->set[i]))
            return ERR_CONFLICT;
    }
    return 0;
}

static void setting_put(struct store *s, const Merlion__Setting *set)
{
    struct slice name = slice_str(set->name), v;
    if (set->value.len) {
        struct buf *b = batch_value(s);
        record_bytes_write(b, slice_make(set->value.data, set->value.len));
        batch_put(s, TABLE_SETTING, name, buf_slice(b));
    } else if (batch_get(s, TABLE_SETTING, name, &v)) {
        batch_del(s, TABLE_SETTING, name);
    }
    if (!set->has_expected)
        dormant_place_replaced(s, owner_cluster(), PLACE_SETTING, name);
}

void op_settings(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const char *why;
    int rc = settings_check(s, c->settings, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    for (size_t i = 0; i < c->settings->n_set; i++)
        setting_put(s, c->settings->set[i]);
    probe_account_ensure(s);
    s->cluster_changed = true;
}

/* ---- members ---- */

/* An empty text keeps what is stored. */
static struct slice text_or(struct store *s, const char *given, struct slice stored)
{
    return given[0] ? slice_str(given) : arena_copy(&s->command_arena, stored);
}

static bool text_fits(const char *text)
{
    return strlen(text) <= MEMBER_TEXT_MAX && utf8_valid(slice_str(text));
}

static int member_check(struct store *s, const Merlion__MemberSet *m, struct member_record *old, const char **why_r)
{
    struct key k;
    struct slice v;
    *old = (struct member_record){0};
    *why_r = "a member has an id, and texts of at most 255 bytes";
    if (m->id == 0 || !text_fits(m->name) || !text_fits(m->address) || !text_fits(m->version) ||
        m->invited_until_ms < 0 || m->pins.len % STORE_PIN_N || m->pins.len > STORE_PIN_N * STORE_PINS_MAX ||
        m->invitation.len > INVITATION_MAX)
        return ERR_INVALID;
    if (batch_get(s, TABLE_MEMBER, key_u64(&k, m->id), &v) && !record_member_read(v, old))
        batch_fail(s, ERR_CORRUPT, "member", 0);
    *why_r = "the invitation was used by another node";
    if (m->instance && old->instance && m->instance != old->instance)
        return ERR_CONFLICT;
    *why_r = "it is a member already";
    if (m->invitation.len && old->instance)
        return ERR_EXISTS;
    *why_r = "the invitation has expired";
    if (m->pins.len && old->invitation.n && old->invited_until_ms < s->st.time_ms)
        return ERR_DENIED;
    return 0;
}

/* An invitation is used up by a certificate, and takes away what an earlier one brought. */
static void member_admit(struct store *s, const Merlion__MemberSet *m, const struct member_record *old,
                         struct member_record *new)
{
    new->pinned_ms = m->pins.len ? s->st.time_ms : old->pinned_ms;
    new->pins = slice_make(m->pins.data, m->pins.len);
    new->invitation = slice_make(m->invitation.data, m->invitation.len);
    if (m->pins.len || m->invitation.len)
        return;
    new->pins = arena_copy(&s->command_arena, old->pins);
    new->invitation = arena_copy(&s->command_arena, old->invitation);
}

/* From here on all replicas write it. Nobody has seen this command whose program lacks it; one that is put back afterwards
 * stops here, and has lost nothing. */
static void format_begin(struct store *s, uint32_t format)
{
    if (format > store_format_newest) {
        log_event(LOG_ERROR,
                  "the cluster has gone over to a newer format: install the version that the other nodes have",
                  LOG_U("format", format), LOG_U("newest", store_format_newest), LOG_S("version", MERLION_VERSION));
        batch_fail(s, ERR_VERSION, "format", 0);
    } else if (format > s->st.format) {
        s->st.format = format;
        s->cluster_changed = true;
    }
}

static bool is_first_member(struct store *s)
{
    struct slice key, v;
    return !batch_seek(s, TABLE_MEMBER, slice_str(""), &key, &v);
}

/* A new cluster has the newest format that its first node knows. */
void op_member_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__MemberSet *m = c->member_set;
    struct member_record old;
    struct key k;
    const char *why;
    int rc = member_check(s, m, &old, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    struct member_record new = {
        .instance = m->instance ? m->instance : old.instance,
        .invited_until_ms = m->invited_until_ms,
        .format_max = m->format_max ? m->format_max : old.format_max,
        .name = text_or(s, m->name, old.name),
        .address = text_or(s, m->address, old.address),
        .version = text_or(s, m->version, old.version),
    };
    if (is_first_member(s))
        format_begin(s, new.format_max);
    member_admit(s, m, &old, &new);
    struct buf *b = batch_value(s);
    record_member_write(b, &new);
    batch_put(s, TABLE_MEMBER, key_u64(&k, m->id), buf_slice(b));
    s->cluster_changed = true;
    r->id = m->id;
}

void op_member_remove(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct key k;
    struct slice v, key = key_u64(&k, c->member_remove->id);
    if (!batch_get(s, TABLE_MEMBER, key, &v)) {
        op_refuse(r, ERR_NOTFOUND, "no such member");
        return;
    }
    batch_del(s, TABLE_MEMBER, key);
    s->cluster_changed = true;
}

/* Every member that has joined understands it. Invited ones are asked when they come. */
static bool members_support(struct store *s, uint32_t format)
{
    struct slice key, v;
    struct member_record m;
    for (bool has = batch_seek(s, TABLE_MEMBER, slice_str(""), &key, &v); has;
         has = batch_next(s, TABLE_MEMBER, &key, &v))
        if (!record_member_read(v, &m) || (m.invited_until_ms == 0 && m.format_max < format))
            return false;
    return true;
}

void op_format_raise(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    uint32_t format = c->format_raise->format;
    if (format < s->st.format) {
        op_refuse(r, ERR_INVALID, "the active format is higher: it is never lowered");
    } else if (format > s->st.format && !members_support(s, format)) {
        op_refuse(r, ERR_CONFLICT, "a member does not support that format");
    } else {
        bool had_releases = s->st.format >= STORE_FORMAT_ADDRESS_RELEASE;
        format_begin(s, format);
        if (!had_releases)
            address_release(s, SLICE_LITERAL(""));
    }
}
