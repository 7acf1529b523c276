/* Dumps accounts from a backup, filters their streams by the operator's selection, and transfers them (restore.h). */
#include "node/transfer/stream/restore.h"

#include "base/crash.h"
#include "node/groupware/calendar/booking.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/mailbox/objectstore/storage.h"
#include "node/transfer/stream/restore_target.h"
#include "node/transfer/stream/transfer.h"
#include "protocol/admin/import.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"
#include "protocol/mime/opaque.h"
#include "store/address.h"
#include "store/deleted_folders.h"
#include "store/domains.h"
#include "store/hidden.h"
#include "store/ownership.h"
#include "store/queue.h"
#include "store/removed_users.h"

struct restoring {
    const struct restore_order *o;
    const struct backup_watch *watch;
    struct restore_result *result;
    struct err_detail *e;
    struct store *live;
    struct backup *backup;
    struct scratch scratch;
    struct restore_target target;
    struct account_transfer transfer;
    struct slice domain; /* the retained one; empty: all that the backup's cluster served */
    uint64_t mailbox;    /* the open one, in the backup */
    struct buf record;
    json_t *kept; /* keys: the identities of the cluster's removed users */
    bool is_kept; /* destination_find: the account is one of them */
    int status;
};

/* ---- the selection ---- */

static bool selects_messages(const struct restore_order *o)
{
    return o->message || o->since_ms != INT64_MIN || o->until_ms != INT64_MAX;
}

static bool is_whole(const struct restore_order *o)
{
    return !o->mailbox && !o->to && !selects_messages(o);
}

bool restore_selects_dav(const struct restore_order *o)
{
    return !o->mail_only && !o->mailbox && !o->to && !o->message && o->until_ms == INT64_MAX;
}

static bool is_message_selected(const struct restore_order *o, const struct stream_message *m)
{
    CRASH_MESSAGE(.hash = m->hash);
    return m->save_ms >= o->since_ms && m->save_ms < o->until_ms &&
           (!o->message || mime_guarded_message_id_is(m->summary, slice_str(o->message)));
}

static void loss_report(struct restoring *r, uint32_t uid)
{
    struct store_view *v = r->scratch.view;
    struct store_mailbox mailbox;
    struct store_message m;
    r->result->lost++;
    if (store_mailbox_get(v, r->mailbox, &mailbox) == 0 && store_message_get(v, r->mailbox, uid, &m) == 0)
        losses_add(&r->result->losses, v, r->transfer.head.ref.address, mailbox.name, &m);
}

static int message_pass(struct restoring *r, struct stream_message m)
{
    m.flags &= ~(uint32_t)FLAG_DELETED; /* or the next client would expunge it */
    int rc = account_transfer_record(&r->transfer, stream_record_write(&r->record, &stream_type_message, &m));
    if (r->target.lost > r->result->lost)
        loss_report(r, m.uid);
    return rc;
}

/* One message or one mailbox goes into o->to; its subfolders, or all mailboxes, go below it. */
static void mailbox_name(const struct restore_order *o, struct slice from, struct buf *name)
{
    bool is_one = o->mailbox || o->message;
    if (o->to)
        buf_printf(name, "%s%s", o->to, is_one ? "" : "/");
    if (!o->to || !is_one)
        buf_append_slice(name, from);
    else if (!o->message)
        buf_append_slice(name, slice_from(from, strlen(o->mailbox)));
}

static int mailbox_pass(struct restoring *r, struct stream_mailbox m)
{
    AUTO_ARENA a = {};
    AUTO_BUF name = {};
    r->mailbox = m.id;
    mailbox_name(r->o, m.name, &name);
    int rc = imap_name_read(&a, true, buf_slice(&name), &m.name);
    if (rc || m.name.n > IMAP_NAME_MAX)
        rc = err_set(r->e, rc ? rc : ERR_INVALID, "invalid mailbox name: %.*s", (int)buf_len(&name),
                     (const char *)buf_slice(&name).p);
    else
        rc = account_transfer_record(&r->transfer, stream_record_write(&r->record, &stream_type_open, &m));
    return rc;
}

static int record_filter(void *arg, struct stream_record record)
{
    struct restoring *r = arg;
    struct stream_message message;
    struct stream_mailbox mailbox;
    if (!r->watch->step(r->watch->arg, &r->target.progress))
        r->status = err_set(r->e, ERR_CANCELED, "stopped");
    else if (stream_record_read(record, &stream_type_message, &message))
        r->status = is_message_selected(r->o, &message) ? message_pass(r, message) : 0;
    else if (stream_record_read(record, &stream_type_open, &mailbox))
        r->status = folder_is_within(mailbox.name, r->o->mailbox) ? mailbox_pass(r, mailbox) : STREAM_SKIP;
    else if (!is_whole(r->o) && stream_record_read(record, &stream_type_name, &mailbox))
        r->status = STREAM_SKIP;
    else
        r->status = account_transfer_record(&r->transfer, record);
    return r->status;
}

static int booking_filter(struct load_target *target, Merlion__DavChange *put, bool *is_taken_r)
{
    struct restoring *r = container_of(target, struct restoring, target.target);
    int rc = booking_check(r->target.repair.services, put, is_taken_r);
    if (rc)
        return err_set(r->e, rc, "cannot check a room's bookings: %s", err_text(rc));
    if (*is_taken_r)
        r->o->conflict(r->o->arg, r->transfer.head.ref.address, slice_make(put->item->uid.data, put->item->uid.len));
    return 0;
}

static void withheld_report(struct load_target *target, const char *what, struct slice name)
{
    const struct restoring *r = container_of(target, struct restoring, target.target);
    if (r->o->withheld)
        r->o->withheld(r->o->arg, r->transfer.head.ref.address, what, name);
}

/* ---- accounts ---- */

static int live_view_open(struct restoring *r, struct store_view **v_r)
{
    int rc = store_view_open(r->live, v_r);
    return rc ? err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc)) : 0;
}

struct kept_walk {
    struct store_view *view;
    json_t *identities;
};

static bool kept_add(void *arg, const struct removed_user *user)
{
    const struct kept_walk *w = arg;
    char text[IDENTITY_TEXT_SIZE];
    struct store_account a;
    if (store_account_get_stored(w->view, user->id, &a) == 0) {
        const struct slice identity = account_ref_make(w->view, &a, text).identity;
        json_object_setn_new_nocheck(w->identities, (const char *)identity.p, identity.n, json_true());
    }
    return true;
}

/* A removed account is newer than any backup of it, and knows which of its mail was purged. */
static bool is_kept(const struct restoring *r, const struct store_account *was)
{
    char text[IDENTITY_TEXT_SIZE];
    const struct slice identity = account_ref_make(r->scratch.view, was, text).identity;
    return json_object_getn(r->kept, (const char *)identity.p, identity.n) != NULL;
}

/* The account that gets the mail of the backup's account `was`, or 0 if it has to be created or completed. */
static int destination_find(struct restoring *r, const struct store_account *was, uint64_t *account_r)
{
    char text[IDENTITY_TEXT_SIZE];
    struct account_ref ref = account_ref_make(r->scratch.view, was, text);
    AUTO_VIEW v = nullptr;
    struct store_account now;
    int rc = live_view_open(r, &v);
    if (rc)
        return rc;
    if (store_domain_is_elsewhere(v, address_domain(was->address)))
        return err_set(r->e, ERR_CONFLICT, "%.*s has moved to another cluster: restore it there", (int)was->address.n,
                       (const char *)was->address.p);
    if (!r->kept)
        store_removed_user_each(v, SLICE_LITERAL(""), kept_add, &(struct kept_walk){v, r->kept = json_object()});
    rc = account_ref_find(v, &ref, &now);
    *account_r = account_is_loading(&now) && !r->o->mail_only ? 0 : now.id;
    r->is_kept = rc == ERR_NOTFOUND && is_kept(r, was);
    if (rc == 0 || rc == ERR_NOTFOUND || (*account_r && r->o->into_new_account))
        return 0;
    return err_set(r->e, rc, "%.*s now belongs to %s", (int)was->address.n, (const char *)was->address.p,
                   *account_r ? "a different account than in the backup"
                   : now.id   ? "the unfinished restore of a different account"
                              : "an alias");
}

static int unmerged_count(struct restoring *r, const struct store_account *was, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    struct store_account now;
    int rc = live_view_open(r, &v);
    if (rc)
        return rc;
    rc = store_account_get(v, account, &now);
    if (rc == 0)
        merge_check(r->scratch.view, was, v, &now, &r->result->unmerged);
    return rc ? err_set(r->e, rc, "%.*s was removed meanwhile", (int)was->address.n, (const char *)was->address.p) : 0;
}

static int account_restore(struct restoring *r, const struct store_account *was, uint64_t account)
{
    const struct restore_order *o = r->o;
    /* A scan of all aliases is too much for each of many users. */
    const struct dump_order dump = {.read = record_filter, .arg = r, .with_aliases = o->account && !account};
    r->transfer = (struct account_transfer){.load = {.target = &r->target.target,
                                                     .totals = &r->result->loaded,
                                                     .account = account,
                                                     .with_scripts = o->account && !o->mail_only && is_whole(o),
                                                     .with_dav = restore_selects_dav(o),
                                                     .some_messages = selects_messages(o),
                                                     .relocated = o->to != NULL,
                                                     .since_ms = o->since_ms}};
    int rc = account_dump(r->scratch.view, was, &dump);
    if (rc && rc != r->status)
        err_set(r->e, rc, "the backup's metadata of %.*s is corrupt", (int)was->address.n,
                (const char *)was->address.p);
    r->result->account_made |= r->transfer.activated;
    if (r->transfer.activated && was->held && !o->retained_domain)
        r->result->held += was->kept_messages;
    else if (o->account)
        r->result->retained = was->kept_messages;
    r->result->unfinished |= !account && r->transfer.load.account && !r->transfer.activated;
    account = r->transfer.load.account;
    account_transfer_close(&r->transfer);
    return rc || !o->retained_domain ? rc : unmerged_count(r, was, account);
}

/* The backup may be older than the rename of the domain, which has left its old name as a domain alias. */
static int spelling_find(struct restoring *r, struct store_view *live, struct store_account *was_r)
{
    const char *address = r->o->account;
    const char *at = strrchr(address, '@');
    AUTO_BUF spelling = {};
    struct slice aliases = at ? store_domain_aliases(live, slice_str(at + 1)) : (struct slice){0};
    int rc = store_account_find(r->scratch.view, slice_str(address), was_r);
    while (rc && aliases.n) {
        const struct slice domain = slice_first(aliases, slice_find(aliases, ' '));
        buf_truncate(&spelling, 0);
        buf_append(&spelling, address, (size_t)(at + 1 - address));
        buf_append_slice(&spelling, domain);
        rc = store_account_find(r->scratch.view, buf_slice(&spelling), was_r);
        aliases = slice_from(aliases, domain.n + 1);
    }
    return rc;
}

/* Finds the backup's account that the operator means: by its present address, or else by its address in the backup.
 * *owner_r: the account that has the address now, or 0. */
static int source_find(struct restoring *r, struct store_account *was_r, uint64_t *owner_r)
{
    char text[IDENTITY_TEXT_SIZE];
    struct slice address = slice_str(r->o->account);
    AUTO_VIEW v = nullptr;
    struct store_account now;
    int rc = live_view_open(r, &v);
    if (rc)
        return rc;
    rc = store_account_find_any(v, address, &now);
    *owner_r = rc ? 0 : now.id;
    if (rc == 0) {
        struct account_ref ref = account_ref_make(v, &now, text);
        rc = account_ref_find(r->scratch.view, &ref, was_r);
    }
    if (rc)
        rc = spelling_find(r, v, was_r);
    if (rc == 0 && r->domain.n && !slice_eq(address_domain(was_r->address), r->domain))
        return err_set(r->e, ERR_INVALID, "%s is not a user of %s", r->o->account, r->o->retained_domain);
    if (rc == 0 && !store_account_is_hidden(r->scratch.view, was_r->id))
        return 0;
    return err_set(r->e, ERR_NOTFOUND, "restore point %s has no user %s; see mailctl %sbackup list",
                   backup_point(r->backup)->name, r->o->account, r->o->place->bucket ? "storage " : "");
}

static int one_restore(struct restoring *r)
{
    const struct restore_order *o = r->o;
    const char *point = backup_point(r->backup)->name;
    struct store_account was = {0};
    struct store_mailbox m;
    uint64_t owner = 0;
    uint64_t account = 0;
    int rc = source_find(r, &was, &owner);
    if (rc)
        return rc;
    rc = destination_find(r, &was, &account);
    if (o->mail_only && (rc == ERR_CONFLICT || (rc == 0 && (!account || account != owner))))
        return err_set(r->e, ERR_NOTFOUND, "in restore point %s, %s was the address of a different account", point,
                       o->account);
    r->result->is_kept = rc == 0 && r->is_kept && !o->into_new_account;
    if (r->result->is_kept)
        return err_set(r->e, ERR_CONFLICT, "%s is kept as a removed user, who is newer than the backup", o->account);
    if (o->mailbox && store_mailbox_find(r->scratch.view, was.id, slice_str(o->mailbox), &m) != 0)
        return err_set(r->e, ERR_NOTFOUND, "in restore point %s, %s has no mailbox %s", point, o->account, o->mailbox);
    rc = rc ? rc : account_restore(r, &was, account);
    if (import_is_over_quota(rc)) {
        struct err_detail why = *r->e;
        return err_set(r->e, rc, "%s was not restored completely: %s", o->account, why.text);
    }
    if (rc == 0 && o->message && r->result->loaded.added + r->result->loaded.present + r->result->lost == 0)
        return err_set(r->e, ERR_NOTFOUND, "restore point %s has no message %s for this user", point, o->message);
    return rc;
}

/* A missing user who was created before --since has been removed on purpose. */
static bool next_restore(void *arg, const struct store_account *was)
{
    struct restoring *r = arg;
    uint64_t account = 0;
    int rc = destination_find(r, was, &account);
    if (rc == ERR_CONFLICT) {
        r->o->skipped(r->o->arg, was->address);
        return true;
    }
    const bool is_wanted = account || was->created_ms >= r->o->since_ms;
    if (rc == 0 && r->is_kept && (is_wanted || r->o->retained_domain))
        r->o->kept(r->o->arg, was->address);
    else if (rc == 0 && is_wanted)
        rc = account_restore(r, was, account);
    else if (rc == 0 && r->o->retained_domain)
        r->o->removed(r->o->arg, was->address);
    if (import_is_over_quota(rc))
        r->o->over_quota(r->o->arg, was->address, r->e->text);
    r->status = import_is_over_quota(rc) ? 0 : rc;
    return r->status == 0;
}

static int owner_check(struct restoring *r)
{
    AUTO_VIEW v = nullptr;
    int rc = live_view_open(r, &v);
    if (rc)
        return rc;
    if (store_domain_is_elsewhere(v, r->domain))
        rc = err_set(r->e, ERR_INVALID, "this cluster has given %s up: run the restore at its owner",
                     r->o->retained_domain);
    return rc;
}

/* A restore point in which the domain is still served lacks the mail that arrived until its release. */
static int retained_copy_show(struct restoring *r)
{
    struct store_view *v = r->scratch.view;
    const struct slice name = slice_str(r->o->retained_domain);
    if (!name.n || store_ownership(v, name).state != OWNERSHIP_RETAINED)
        return err_set(
            r->e, ERR_NOTFOUND,
            "restore point %s has no retained copy of %s: back up the cluster after it has given the domain up",
            backup_point(r->backup)->name, r->o->retained_domain);
    store_view_show_copies(v);
    r->domain = store_domain_primary(v, name);
    return owner_check(r);
}

static bool queued_count(void *arg, const struct store_queue_item *i)
{
    struct restoring *r = arg;
    r->result->queued += i->received_ms >= r->o->since_ms && !(i->flags & QUEUE_REPORT);
    return true;
}

static int accounts_restore(struct restoring *r, struct services *s)
{
    struct restore_result *result = r->result;
    r->target.repair = (struct repair){.services = s,
                                       .sources = {.backup = r->backup,
                                                   .store = r->scratch.store,
                                                   .cold = s->storage ? storage_access(s->storage) : NULL},
                                       .view = r->scratch.view,
                                       .watch = r->watch,
                                       .e = r->e};
    restore_target_init(&r->target);
    r->target.target.booking_check = booking_filter;
    r->target.target.withheld = withheld_report;
    losses_begin(&result->losses, r->o->scratch.data, LOSSES_OF_RESTORE);
    if (r->o->account)
        r->status = one_restore(r);
    else
        store_account_each(r->scratch.view, r->domain, (struct slice){0}, next_restore, r);
    int rc = restore_target_close(&r->target, r->status);
    losses_end(&result->losses);
    scheduling_reviews_wait(s);
    result->salvaged = r->target.repair.sources.salvaged || backup_was_salvaged(r->backup);
    result->refers_to_cold = backup_point(r->backup)->cold > 0;
    result->repaired = r->target.repair.repaired;
    return rc;
}

int restore_in(struct services *s, const struct restore_order *o, const struct backup_watch *w,
               struct restore_result *result, struct err_detail *e)
{
    AUTO_FREE struct restoring *r = mem_zalloc(sizeof *r);
    *r = (struct restoring){.live = s->store, .o = o, .watch = w, .result = result, .e = e};
    *result = (struct restore_result){0};
    int rc = backup_open(o->place, o->point, &r->backup, e);
    rc = rc ? rc : scratch_open(&r->scratch, &o->scratch, r->backup, w, e);
    if (rc == 0 && o->retained_domain)
        rc = retained_copy_show(r);
    rc = rc ? rc : accounts_restore(r, s);
    struct replication_now now; /* a salvage reads a fenced node's backup, which has another cluster ID */
    replication_now(s->replication, &now);
    if (rc == 0 && !o->account && !r->domain.n && o->since_ms != INT64_MIN &&
        backup_point(r->backup)->cluster_id != now.cluster_id)
        store_queue_item_each(r->scratch.view, 0, queued_count, r);
    scratch_close(&r->scratch);
    backup_close(&r->backup);
    buf_close(&r->record);
    json_decref(r->kept);
    return rc;
}
