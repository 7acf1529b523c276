/* Answers the questions by which mailctl checks that a source is the mailbox that an earlier run imported. Changes nothing. */
#include "node/transfer/import/internal.h"

#include "base/json.h"
#include "base/order.h"
#include "protocol/mime/summary.h"

#include <stdlib.h>

/* The stored message that an earlier run imported under this UID of a source. */
static struct map_pair *paired_get(struct importing *i, struct store_view *v, uint32_t uid, struct store_message *m_r)
{
    struct map_pair *p = import_pair_by_source_uid(i, uid);
    return p && p->uid && store_message_get(v, i->mailbox, p->uid, m_r) == 0 ? p : NULL;
}

int shared_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const json_t *uids = json_object_get(line, "shared");
    AUTO_VIEW v = nullptr;
    struct store_message m;
    if (!i->mailbox || json_array_size(uids) > IMPORT_FOLLOW_MAX)
        return err_set(&i->e, ERR_PROTOCOL, "no mailbox is selected, or the UID list is too long");
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    bool has_map = false;
    IMPORT_PART_EACH(part, i)
        has_map |= part->source != MAP_SOURCE_UNKNOWN && part->uidvalidity == i->origin;
    json_t *positions = json_array();
    for (size_t k = 0; k < json_array_size(uids); k++) {
        uint32_t uid = (uint32_t)json_integer_value(json_array_get(uids, k));
        if ((uid >= i->kept && !has_map) || paired_get(i, v, uid, &m))
            json_array_append_new(positions, json_integer((json_int_t)k));
    }
    *answer_r = json_pack("{s:o}", "at", positions);
    return 0;
}

/* ---- mail that was moved or deleted here ---- */

static void owned_add(struct importing *i, uint64_t email_id)
{
    ARRAY_GROW(i->owned, i->owned_n, i->owned_cap, 1024);
    i->owned[i->owned_n++] = email_id;
}

static bool owned_message_add(void *arg, const struct store_message *m)
{
    owned_add(arg, m->email_id);
    return true;
}

static bool owned_kept_add(void *arg, const struct store_kept *k)
{
    owned_add(arg, k->email_id);
    return true;
}

struct owned_walk {
    struct importing *i;
    struct store_view *view;
};

static bool owned_mailbox_add(void *arg, const struct store_mailbox *m)
{
    struct owned_walk *w = arg;
    if (m->id && m->selectable)
        store_message_each(w->view, m->id, 1, UINT32_MAX, owned_message_add, w->i);
    return true;
}

static void owned_read(struct importing *i, struct store_view *v)
{
    struct store_account a;
    i->has_owned = true;
    store_mailbox_each(v, i->account, owned_mailbox_add, &(struct owned_walk){i, v});
    if (store_account_get(v, i->account, &a) == 0)
        store_kept_each(v, &a, &(struct store_kept){0}, false, owned_kept_add, i);
    if (i->owned_n)
        qsort(i->owned, i->owned_n, sizeof *i->owned, order_u64);
}

/* For a message that the mailbox does not have, but may have had. */
static const char *absent_verdict(struct importing *i, struct store_view *v, const struct import_sample *s)
{
    struct store_content c;
    for (unsigned k = 0; k < s->hash_n; k++) {
        if (store_content_get(v, &s->hash[k], &c) != 0)
            continue;
        if (!i->has_owned)
            owned_read(i, v);
        if (i->owned_n && bsearch(&c.email_id, i->owned, i->owned_n, sizeof *i->owned, order_u64))
            return "moved";
    }
    return "unknown";
}

/* ---- samples ---- */

uint64_t import_sample_stored_size(struct importing *i, uint32_t uid)
{
    AUTO_VIEW v = nullptr;
    struct store_message m;
    if (store_view_open(i->services->store, &v) != 0)
        return 0;
    const uint64_t size = paired_get(i, v, uid, &m) ? m.size : 0;
    return size;
}

/* The Message-ID suffices, because a server may send another text over IMAP than it has in its files. But the stored message must
 * not be a mere beginning, which a truncated copy of the source leaves. */
static bool is_same_message(struct store_view *v, const struct store_message *m, const struct import_sample *s)
{
    struct slice summary;
    AUTO_BUF ours = {}, theirs = {};
    for (unsigned k = 0; k < s->hash_n; k++)
        if (body_hash_eq(&m->hash, &s->hash[k]))
            return true;
    if (body_hash_eq(&m->hash, &s->cut[0]) || body_hash_eq(&m->hash, &s->cut[1]))
        return false;
    return store_summary(v, m->email_id, &summary) == 0 && summary.n && s->summary.n &&
           mime_summary_field(summary, MIME_MESSAGE_ID, &ours) &&
           mime_summary_field(s->summary, MIME_MESSAGE_ID, &theirs) && buf_len(&ours) &&
           slice_eq(buf_slice(&ours), buf_slice(&theirs));
}

static bool has_lost_messages(struct importing *i, struct store_view *v)
{
    AUTO(uid_set) expunged = {};
    bool has_all = store_changes(v, i->mailbox, 0, NULL, NULL, &expunged) == 0 && expunged.n == 0;
    return !has_all;
}

bool import_was_moved(struct importing *i, struct store_view *v, const struct import_sample *s)
{
    return strcmp(absent_verdict(i, v, s), "moved") == 0 && has_lost_messages(i, v);
}

/* A missing message proves nothing if it may have been deleted or moved here. */
static const char *verdict_of(struct importing *i, struct store_view *v, const struct import_sample *s)
{
    struct store_message m;
    const struct map_pair *p = paired_get(i, v, s->uid, &m);
    if (p && is_same_message(v, &m, s)) {
        i->confirmed_source = import_pair_is_own(i, p) ? i->confirmed_source : p->part->source;
        return "same";
    }
    if (p) {
        p->part->is_contradicted = true;
        return "different";
    }
    for (unsigned k = 0; s->uid >= i->kept && k < s->hash_n; k++)
        if (import_present_find(i, v, &s->hash[k]))
            return "same";
    return s->uid < i->kept || has_lost_messages(i, v) ? absent_verdict(i, v, s) : "different";
}

const char *import_sample_verdict(struct importing *i, const struct import_sample *s)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(i->services->store, &v) != 0)
        return "unknown";
    return verdict_of(i, v, s);
}

/* ---- mailboxes that the source no longer has ---- */

struct unvisited {
    const struct importing *i;
    struct store_view *view;
    json_t *names;
    json_int_t skip;
};

static bool is_from_source(const struct import_map *map, uint64_t mailbox)
{
    for (const struct map_part *part = map->parts; part; part = part->next)
        if (part->mailbox == mailbox && (part->source == map->source || part->is_similar))
            return true;
    return false;
}

static bool unvisited_add(void *arg, const struct store_mailbox *m)
{
    struct unvisited *u = arg;
    struct store_origin origin;
    if (m->id && m->selectable && !number_map_get(&u->i->visited, m->id, NULL) &&
        (store_origin_get(u->view, m->id, &origin) == 0 || is_from_source(&u->i->map, m->id)) && u->skip-- <= 0)
        json_array_append_new(u->names, json_stringn((const char *)m->name.p, m->name.n));
    return json_array_size(u->names) < IMPORT_UNVISITED_MAX;
}

int unvisited_line(struct importing *i, json_t *line, json_t **answer_r)
{
    struct unvisited u = {.i = i, .skip = json_get_int(line, "skip")};
    import_sources_compare(&i->map);
    int rc = import_view_open(i, &u.view);
    if (rc)
        return rc;
    u.names = json_array();
    if (i->account)
        store_mailbox_each(u.view, i->account, unvisited_add, &u);
    store_view_close(&u.view);
    *answer_r = json_pack("{s:o}", "mailboxes", u.names);
    return 0;
}
