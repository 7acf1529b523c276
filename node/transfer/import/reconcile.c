/* The end of a run: compares a mailbox with what the source has listed, and applies the source's flag changes and deletions. All new
 * mail has been copied by then, so a moved message is never absent, and is told from a lost one. The import's thread. */
#include "base/hash.h"
#include "base/json.h"
#include "node/transfer/import/internal.h"
#include "node/transfer/import/loss.h"

/* The counts are those of the answer (protocol/admin/import.h). */
struct comparison {
    struct importing *i;
    bool is_gone, overwrites;

    struct store_view *view;
    struct store_mailbox mailbox;
    bool has_own_part;
    struct flag_changes changes;
    uint64_t flags_id;
    uint32_t first_flags;
    struct uid_set missing;
    struct import_loss loss;
    json_int_t conflicts, changed_here, unclear, local, listed;
};

static void comparison_reset(struct comparison *c)
{
    mem_free(c->changes.items);
    uid_set_close(&c->missing);
    *c = (struct comparison){.i = c->i, .is_gone = c->is_gone, .overwrites = c->overwrites};
}

/* A message has moved if the source lists a copy of it. Not during a scan of messages, whose cursor the lookups share. */
static void listed_emails_read(struct comparison *c)
{
    struct import_map *map = &c->i->map;
    struct store_message m;
    for (struct map_part *part = map->parts; part && !map->has_listed_emails; part = part->next)
        MAP_PAIR_EACH(p, part)
            if (p->is_listed && p->uid && store_message_get(c->view, part->mailbox, p->uid, &m) == 0)
                number_map_add(&map->listed_emails, m.email_id, 0);
    map->has_listed_emails = true;
}

static void flags_compare(struct comparison *c, struct map_pair *p, uint64_t here)
{
    uint64_t wanted = p->listed_flags;
    if (wanted == FLAG_STATE_UNKNOWN)
        return;
    if (here != wanted && p->flags != FLAG_STATE_UNKNOWN) {
        /* An earlier release may have changed a mirror's flags without updating the map. */
        bool is_mirrored = c->i->mirrors && p->uidvalidity == c->i->origin && p->source_uid == p->uid;
        wanted = flag_state_merge(&c->i->map.states, is_mirrored ? here : p->flags, wanted, here);
    } else if (here != wanted && !c->overwrites) {
        c->conflicts++;
        return;
    }
    c->changed_here += wanted != p->listed_flags;
    if (here != wanted) {
        const uint64_t change[] = {p->uidvalidity, p->source_uid, p->listed_flags};
        c->flags_id += checksum64(slice_make(change, sizeof change));
        c->first_flags = c->changes.n ? c->first_flags : p->source_uid;
        flag_changes_add(&c->changes, p->uid, wanted);
    } else if (p->flags != p->listed_flags) {
        p->flags = p->listed_flags;
        p->part->is_dirty = true;
    }
}

static bool is_renamed_here(const struct comparison *c, const struct map_part *part)
{
    return c->is_gone && part->name != c->i->mailbox_name;
}

static bool message_compare(void *arg, const struct store_message *m)
{
    struct comparison *c = arg;
    struct map_pair *p = import_pair_by_uid(c->i, m->uid);
    if (c->i->map.keeps_dropped && !import_pair_lacks_keywords(p))
        return true; /* such a run changes no other mail */
    if (!import_pair_is_own(c->i, p) || is_renamed_here(c, p->part)) {
        bool is_unclear = p && (!(p->part->source & MAP_SOURCE_REAL) || p->part->is_similar);
        ++*(is_unclear ? &c->unclear : &c->local);
        return true;
    }
    uint64_t here = flag_state_stored(&c->i->map.states, &c->mailbox, m);
    if (!p->is_new)
        import_loss_count(&c->loss, p->source_uid, m->added,
                          !p->is_listed && !number_map_get(&c->i->map.listed_emails, m->email_id, NULL));
    if (p->is_listed) {
        c->listed--;
        flags_compare(c, p, here);
        return true;
    }
    uid_set_add(&c->missing, m->uid, m->uid);
    c->changed_here += here != p->flags;
    return true;
}

static int mailbox_compare(struct comparison *c)
{
    struct importing *i = c->i;
    comparison_reset(c);
    int rc = import_mailbox_view(i, &c->view, &c->mailbox);
    if (rc)
        return rc;
    IMPORT_PART_EACH(part, i) {
        c->has_own_part |= part->source == i->map.source && !is_renamed_here(c, part);
        MAP_PAIR_EACH(p, part) {
            c->listed += p->is_listed;
            if (!p->is_listed && import_pair_is_own(i, p))
                listed_emails_read(c);
        }
    }
    store_message_each(c->view, i->mailbox, 1, UINT32_MAX, message_compare, c);
    store_view_close(&c->view);
    c->changed_here += c->listed; /* those that were not found have been deleted or moved here */
    return 0;
}

/* ---- applying ---- */

static int deletions_apply(struct comparison *c)
{
    int rc = import_expunge(c->i, &c->missing);
    IMPORT_PART_EACH(part, c->i)
        MAP_PAIR_EACH(p, part)
            if (rc == 0 && import_pair_is_own(c->i, p) && !p->is_listed && !is_renamed_here(c, part))
                map_pair_drop(p);
    return rc;
}

static bool is_obsolete(const struct comparison *c, const char *name)
{
    const struct store_mailbox *m = &c->mailbox;
    return c->is_gone && c->has_own_part && !m->exists && !m->has_children && !m->use && strcasecmp(name, "INBOX") != 0;
}

static int obsolete_remove(struct importing *i, const char *name)
{
    int rc = import_mailbox_delete(i, name);
    if (rc)
        return rc;
    IMPORT_PART_EACH(part, i)
        import_part_drop(part);
    return import_subscribe(i, name, false);
}

/* Compares again afterwards, so that the answer says what the store has, not what was intended. */
static int changes_apply(struct comparison *c, const json_t *line)
{
    bool has_changes = c->changes.n || c->missing.n;
    int rc = import_flags_apply(c->i, &c->changes, c->mailbox.highest_modseq);
    if (rc == 0 && json_get_bool(line, "deletions"))
        rc = deletions_apply(c);
    return rc == 0 && has_changes ? mailbox_compare(c) : rc;
}

static json_t *comparison_json(const struct comparison *c, bool is_removed)
{
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:I, s:I, s:I, s:b, s:b, s:I, s:I}", "flags",
                     (json_int_t)c->changes.n, "conflicts", c->conflicts, "stored", (json_int_t)c->loss.stored,
                     "missing", (json_int_t)uid_set_count(&c->missing), "last_missing",
                     (json_int_t)c->loss.last_missing, "lost", (json_int_t)c->loss.missing, "large",
                     import_loss_is_large(&c->loss), "changed_here", c->changed_here, "unclear", c->unclear, "local",
                     c->local, "recognized", c->i->map.is_recognized, "removed", is_removed, "flags_id",
                     (json_int_t)c->flags_id, "first_flags", (json_int_t)c->first_flags);
}

int reconcile_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const char *name = json_get_string(line, "reconcile");
    struct comparison c = {.i = i, .overwrites = json_get_bool(line, "overwrite")};
    bool applies = json_get_bool(line, "apply") && !i->dry;
    if (!name || !i->map.source)
        return err_set(&i->e, ERR_PROTOCOL, "the source or the mailbox is not named");
    import_sources_compare(&i->map);
    int rc = import_mailbox_reopen(i, name, &c.is_gone);
    if (rc == 0 && c.is_gone != json_get_bool(line, "gone") && (i->mailbox || !i->dry))
        rc = err_set(&i->e, ERR_CONFLICT, "the mailbox was deleted or renamed on this cluster during the import");
    if (rc == 0 && i->mailbox)
        rc = mailbox_compare(&c);
    if (rc == 0 && i->mailbox && applies)
        rc = changes_apply(&c, line);
    bool is_removed = rc == 0 && applies && is_obsolete(&c, name);
    if (is_removed)
        rc = obsolete_remove(i, name);
    if (rc == 0)
        rc = import_map_save(i);
    *answer_r = rc ? NULL : comparison_json(&c, is_removed);
    comparison_reset(&c);
    i->mailbox = 0;
    return rc;
}
