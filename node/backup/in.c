#include "node/backup/in.h"

#include "base/crash.h"
#include "node/backup/account_identity.h"
#include "node/backup/attributes.h"
#include "node/backup/jmap_settings.h"
#include "node/backup/repair.h"
#include "node/backup/retained.h"
#include "node/backup/scripts.h"
#include "node/backup/shares.h"
#include "node/objectstore/storage.h"
#include "node/runtime/body_source.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/verdict.h"

#include <stdio.h>

enum { BATCH_MAX = 32, BATCH_BYTES = 8 << 20, BATCH_KEYWORDS = 2048 };

struct copied {
    struct store_message message;
    struct slice summary;
    struct write_body body;
};

struct restoring {
    struct services *s;
    const struct restore_order *o;
    const struct backup_watch *w;
    struct restore_result *result;
    struct err_detail *e;
    struct backup *backup;
    struct scratch scratch;
    struct store_view *view; /* of that */
    struct slice address;    /* of the account under way, in the backup */
    struct waiter waiter;
    struct repair repair;
    struct backup_progress progress;
    uint64_t account; /* the living one */
    bool made;        /* just now */
    struct retained retained;
    int rc;
    /* Of the mailbox under way. */
    const struct store_mailbox *from;
    char name[IMAP_NAME_MAX + 1]; /* of the living one */
    uint64_t to;                  /* that; 0: it is made when something comes into it */
    struct message_index present; /* its messages */
    struct copied batch[BATCH_MAX];
    const struct message_entry
        *undelete[BATCH_MAX]; /* for each of the batch: its retained copy, or NULL to append it */
    unsigned n, keywords;
    uint64_t bytes;
};

/* ---- commands ---- */

/* 0, or why it was refused, with its text in r->e. */
static int send(struct restoring *r, const Merlion__Command *c, uint64_t *id_r, uint64_t *voters_r)
{
    Merlion__Result *result;
    int rc = write_command(r->s, &r->waiter, c, &result, voters_r, r->e);
    if (rc)
        return rc;
    *id_r = result->id;
    merlion__result__free_unpacked(result, NULL);
    return 0;
}

/* Who was locked for a reason stays so: a stolen account has its old password. */
static int account_set(struct restoring *r, const struct store_account *a)
{
    Merlion__UserSet u = MERLION__USER_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    uint64_t id, voters;
    u.address = mem_strndup(a->address);
    u.has_locked = u.locked = a->state != ACCOUNT_ACTIVE;
    u.keep_mail = a->state == ACCOUNT_NO_LOGIN;
    u.keep_login = a->state == ACCOUNT_NO_SENDING;
    u.has_held = u.held = a->held;
    u.has_keep_days = a->keep_days != STORE_KEEP_AS_ALL;
    u.keep_days = (uint32_t)(u.has_keep_days ? a->keep_days : 0);
    c.op_case = MERLION__COMMAND__OP_USER_SET;
    c.user_set = &u;
    int rc = u.has_locked || u.has_held || u.has_keep_days ? send(r, &c, &id, &voters) : 0;
    mem_free(u.address);
    return rc;
}

static bool is_over_quota(int rc)
{
    return rc == ERR_QUOTA || rc == ERR_MESSAGES;
}

static int account_make(struct restoring *r, const struct store_account *a)
{
    Merlion__UserAdd u = MERLION__USER_ADD__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    uint64_t voters;
    u.address = account_identity_address(r->s->store, 0, a->address);
    u.password = mem_strndup(a->password);
    u.quota_bytes = a->quota_bytes;
    u.has_quota_messages = a->own_messages != STORE_AS_ALL;
    u.quota_messages = a->own_messages;
    c.op_case = MERLION__COMMAND__OP_USER_ADD;
    c.user_add = &u;
    int rc = send(r, &c, &r->account, &voters);
    mem_free(u.address);
    mem_free(u.password);
    r->made = rc == 0;
    r->result->account_made |= r->made;
    struct shares_in shares = {r->s, &r->waiter, r->view, r->e};
    rc = rc ? rc : account_set(r, a);
    rc = rc ? rc : account_identity_inherit(r->s, &r->waiter, r->view, a, r->account, r->e);
    rc = rc ? rc : attributes_restore(r->s, &r->waiter, r->view, a->id, r->account, r->e);
    rc = rc ? rc : shares_user(&shares, a->id);
    struct scripts_restore x = {r->s, &r->waiter, r->view, r->e};
    if (rc == 0 && r->o->account) /* it reads all aliases, which is too much for each of many users */
        rc = aliases_restore(&x, a, r->account, &r->result->lists_left);
    rc = rc ? rc : scripts_restore(&x, a->id, r->account, true);
    return rc ? rc : jmap_identities_restore(&x, a->id, r->account);
}

static int mailbox_make(struct restoring *r)
{
    Merlion__MailboxCreate m = MERLION__MAILBOX_CREATE__INIT;
    Merlion__Subscribe s = MERLION__SUBSCRIBE__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    uint64_t ignored, voters;
    m.account = s.account = r->account;
    m.name = s.name = r->name;
    m.use = r->o->to ? 0 : r->from->use;
    c.op_case = MERLION__COMMAND__OP_MAILBOX_CREATE;
    c.mailbox_create = &m;
    int rc = send(r, &c, &r->to, &voters);
    if (rc || !r->from->subscribed)
        return rc;
    s.on = true;
    c.op_case = MERLION__COMMAND__OP_SUBSCRIBE;
    c.subscribe = &s;
    return send(r, &c, &ignored, &voters);
}

/* ---- messages ---- */

/* On a majority of the voters; those that were there at `voters` already have it. */
static int bodies_put(struct restoring *r, uint64_t voters)
{
    int rc = 0;
    for (unsigned i = 0; i < r->n; i++)
        write_body(r->s, &r->waiter, &r->batch[i].body, voters);
    waiter_wait(&r->waiter);
    for (unsigned i = 0; i < r->n && rc == 0; i++)
        rc = r->batch[i].body.put.status;
    return rc ? err_set(r->e, rc, "messages could not be stored: %s", err_text(rc)) : 0;
}

/* A backup may be of a cluster with a newer format. */
static struct slice summary_downgrade(const struct restoring *r, struct slice summary, struct arena *a)
{
    struct buf plain = {0};
    if (store_format(r->s->store) >= STORE_FORMAT_VERDICT)
        return summary;
    buf_append_slice(&plain, summary);
    verdict_summary_set(&plain, &(struct sender_verdict){0});
    summary = arena_copy(a, buf_slice(&plain));
    buf_close(&plain);
    return summary;
}

/* Who restores a message does not want it expunged by the next client. */
static void message_pack(const struct restoring *r, const struct copied *m, struct arena *a,
                         Merlion__AppendMessage **out)
{
    Merlion__Body *b = arena_alloc(a, sizeof *b);
    *out = arena_alloc(a, sizeof **out);
    merlion__body__init(b);
    merlion__append_message__init(*out);
    b->hash = (ProtobufCBinaryData){BODY_HASH_SIZE, (uint8_t *)(uintptr_t)m->message.hash.b};
    struct slice summary = summary_downgrade(r, m->summary, a);
    b->summary = (ProtobufCBinaryData){summary.n, (uint8_t *)(uintptr_t)summary.p};
    b->size = m->message.size;
    b->until_ms = m->body.put.until_ms;
    (*out)->body = b;
    (*out)->flags = m->message.flags & ~(uint32_t)FLAG_DELETED;
    (*out)->internal_ms = m->message.internal_ms;
    (*out)->keywords = arena_alloc(a, (keyword_set_count(&m->message.keywords) + 1) * sizeof(char *));
    KEYWORD_SET_EACH(slot, &m->message.keywords) {
        if (slot < r->from->keywords.n)
            (*out)->keywords[(*out)->n_keywords++] = arena_str(a, keyword_table_name(&r->from->keywords, slot));
    }
}

static int batch_append(struct restoring *r, uint64_t *voters_r)
{
    struct arena a = {0};
    Merlion__AppendMessage *all[BATCH_MAX];
    Merlion__Append ap = MERLION__APPEND__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    uint64_t id;
    for (unsigned i = 0; i < r->n; i++)
        if (!r->undelete[i])
            message_pack(r, &r->batch[i], &a, &all[ap.n_messages++]);
    ap.mailbox = r->to;
    ap.messages = all;
    ap.ignores_quota = r->made; /* a full account is normally above its quota */
    c.op_case = MERLION__COMMAND__OP_APPEND;
    c.append = &ap;
    int rc = ap.n_messages ? send(r, &c, &id, voters_r) : 0;
    arena_close(&a);
    return rc;
}

static void batch_drop(struct restoring *r)
{
    for (unsigned i = 0; i < r->n; i++)
        bytes_unref(&r->batch[i].body.record);
    r->n = r->keywords = 0;
    r->bytes = 0;
}

static int batch_flush(struct restoring *r)
{
    uint64_t voters = 0;
    int rc = r->n && r->to == 0 ? mailbox_make(r) : 0;
    if (rc == 0 && r->n)
        rc = bodies_put(r, 0);
    if (rc == 0)
        rc = retained_undelete(&r->retained, r->name, r->undelete, r->n, &voters);
    if (rc == 0 && r->n && (rc = batch_append(r, &voters)) == 0) {
        r->result->restored += r->n;
        rc = bodies_put(r, voters); /* a voter that has them may have been replaced meanwhile */
    }
    batch_drop(r);
    return rc;
}

/* The id of this content in the running cluster; 0 if it has none. */
static uint64_t live_email_id(struct restoring *r, const struct body_hash *hash)
{
    struct store_view *v;
    struct store_content c;
    if (store_view_open(r->s->store, &v) != 0)
        return 0;
    bool known = store_content_get(v, hash, &c) == 0;
    store_view_close(&v);
    return known ? c.email_id : 0;
}

static int message_lose(struct restoring *r, const struct store_message *m)
{
    r->result->lost++;
    losses_add(&r->result->losses, r->view, r->address, r->from->name, m);
    return 0;
}

/* The cluster may have the body as that of a deleted message, or of another user's. */
static int body_read(struct restoring *r, const struct body_hash *hash, struct bytes **record_r)
{
    if (blob_record_read(r->s->blobs, hash, record_r) == 0)
        return 0;
    int rc = repair_read(&r->repair, hash, record_r);
    return rc == ERR_NOTFOUND && r->s->cold && r->s->cold->record(r->s->cold, hash, false, record_r, r->e) == 0 ? 0
                                                                                                                : rc;
}

static bool is_named(const struct copied *c, const char *message_id)
{
    CRASH_MESSAGE(.hash = c->message.hash);
    return mime_guarded_message_id_is(c->summary, slice_str(message_id));
}

static int message_take(struct restoring *r, const struct store_message *m)
{
    struct copied *c = &r->batch[r->n];
    *c = (struct copied){.message = *m};
    if (m->save_ms < r->o->since_ms || m->save_ms >= r->o->until_ms)
        return 0;
    if (store_summary(r->view, m->email_id, &c->summary) != 0 || (r->o->message && !is_named(c, r->o->message)))
        return 0;
    uint64_t email_id = live_email_id(r, &m->hash);
    if (message_index_take(&r->present, email_id, 0)) {
        int rc = repair_body(&r->repair, &m->hash);
        r->result->present += rc == 0;
        return rc == ERR_NOTFOUND ? message_lose(r, m) : rc;
    }
    int rc = body_read(r, &m->hash, &c->body.record);
    if (rc)
        return rc == ERR_NOTFOUND ? message_lose(r, m) : rc;
    r->undelete[r->n] = retained_take(&r->retained, r->name, email_id);
    r->bytes += c->body.record->n;
    r->keywords += keyword_set_count(&m->keywords);
    r->progress.bodies++;
    r->progress.bytes += c->body.record->n;
    return ++r->n == BATCH_MAX || r->bytes >= BATCH_BYTES || r->keywords >= BATCH_KEYWORDS ? batch_flush(r) : 0;
}

static bool message_next(void *arg, const struct store_message *m)
{
    struct restoring *r = arg;
    r->rc = message_take(r, m);
    if (r->rc == 0 && !r->w->step(r->w->arg, &r->progress))
        r->rc = err_set(r->e, ERR_CANCELED, "stopped");
    return r->rc == 0;
}

/* ---- mailboxes ---- */

/* An identical message that was saved before --since is another copy, not the one to restore. */
static bool present_note(void *arg, const struct store_message *m)
{
    struct restoring *r = arg;
    if (m->save_ms >= r->o->since_ms)
        message_index_add(&r->present, (struct message_entry){.email_id = m->email_id});
    return true;
}

/* The living mailbox of that name, if there is one, and what it has. */
static int mailbox_look(struct restoring *r)
{
    struct store_view *v;
    struct store_mailbox m;
    message_index_close(&r->present);
    r->to = 0;
    int rc = store_view_open(r->s->store, &v);
    if (rc)
        return err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
    if (store_mailbox_find(v, r->account, slice_str(r->name), &m) == 0 && m.selectable) {
        r->to = m.id;
        store_message_each(v, m.id, 1, UINT32_MAX, present_note, r);
    }
    store_view_close(&v);
    message_index_sort(&r->present);
    return 0;
}

/* One message, or one mailbox, comes into the mailbox that is named; its subfolders, or all mailboxes, come below it. */
static int mailbox_name(struct restoring *r, struct slice from)
{
    struct arena a = {0};
    struct buf b = {0};
    struct slice name;
    bool one = r->o->mailbox || r->o->message;
    if (r->o->to)
        buf_append_str(&b, r->o->to);
    if (r->o->to && !one)
        buf_append_byte(&b, '/');
    if (!r->o->to || !one)
        buf_append_slice(&b, from);
    else if (r->o->mailbox && !r->o->message)
        buf_append_slice(&b, slice_from(from, strlen(r->o->mailbox)));
    int rc = imap_name_read(&a, true, buf_slice(&b), &name);
    if (rc == 0 && name.n >= sizeof r->name)
        rc = ERR_INVALID;
    if (rc == 0)
        snprintf(r->name, sizeof r->name, "%.*s", (int)name.n, (const char *)name.p);
    else
        err_set(r->e, rc, "invalid mailbox name: %.*s", (int)buf_len(&b), (const char *)buf_slice(&b).p);
    buf_close(&b);
    arena_close(&a);
    return rc;
}

/* Of some messages: no mailbox is made for none. */
static bool is_part(const struct restore_order *o)
{
    return o->message || o->since_ms != INT64_MIN || o->until_ms != INT64_MAX;
}

static bool is_selected(struct restoring *r, struct slice name)
{
    struct slice top = slice_str(r->o->mailbox);
    if (!r->o->mailbox || slice_eq(name, top))
        return true;
    bool below = name.n > top.n && name.p[top.n] == '/' && slice_eq(slice_first(name, top.n), top);
    r->result->subfolders_left += below && !r->o->subfolders;
    return below && r->o->subfolders;
}

static bool mailbox_next(void *arg, const struct store_mailbox *m)
{
    struct restoring *r = arg;
    if (!m->selectable || !is_selected(r, m->name))
        return true;
    r->from = m;
    if ((r->rc = mailbox_name(r, m->name)) == 0)
        r->rc = mailbox_look(r);
    bool anew = r->to == 0 || r->made;
    if (r->rc == 0)
        store_message_each(r->view, m->id, 1, UINT32_MAX, message_next, r);
    if (r->rc == 0)
        r->rc = batch_flush(r);
    if (r->rc == 0 && r->to == 0 && !is_part(r->o))
        r->rc = mailbox_make(r);
    if (r->rc == 0 && r->to && anew && !r->o->to)
        r->rc = shares_mailbox(&(struct shares_in){r->s, &r->waiter, r->view, r->e}, m, r->to);
    if (r->rc == 0 && r->to && anew && !r->o->to)
        r->rc = jmap_sort_order_restore(&(struct scripts_restore){r->s, &r->waiter, r->view, r->e}, m, r->to);
    batch_drop(r);
    return r->rc == 0;
}

/* ---- the account ---- */

/* Sets r->account, to 0 if the address has no account. */
static int account_look(struct restoring *r, const struct store_account *was)
{
    int rc = account_identity_find(r->s->store, r->view, was, &r->account);
    r->made = false;
    if (rc == 0 || rc == ERR_NOTFOUND || (rc == ERR_CONFLICT && r->account && r->o->into_new_account))
        return 0;
    if (rc == ERR_CONFLICT)
        return err_set(r->e, rc, "%.*s now belongs to %s", (int)was->address.n, (const char *)was->address.p,
                       r->account ? "a different account than in the backup" : "an alias");
    return err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
}

static int account_restore(struct restoring *r, const struct store_account *was)
{
    if (r->account == 0 && (r->rc = account_make(r, was)) != 0)
        return r->rc;
    r->address = was->address;
    r->retained = (struct retained){
        .services = r->s, .waiter = &r->waiter, .e = r->e, .account = r->account, .since_ms = r->o->since_ms};
    if ((r->rc = retained_load(&r->retained)) == 0)
        store_mailbox_each(r->view, was->id, mailbox_next, r);
    message_index_close(&r->retained.index);
    bool is_whole = r->o->account && !r->o->mail_only && !r->o->mailbox && !r->o->to && !is_part(r->o);
    if (r->rc == 0 && !r->made && is_whole)
        r->rc = scripts_restore(&(struct scripts_restore){r->s, &r->waiter, r->view, r->e}, was->id, r->account, false);
    return r->rc;
}

/* The backup may know the address as that of another account, which has been renamed or removed since. */
static bool is_present_owner(const struct restoring *r)
{
    struct store_view *v;
    struct store_account now;
    if (store_view_open(r->s->store, &v))
        return false;
    bool is = store_account_find(v, slice_str(r->o->account), &now) == 0 && now.id == r->account;
    store_view_close(&v);
    return is;
}

static int one_restore(struct restoring *r)
{
    struct store_account was;
    struct store_mailbox m;
    const char *point = backup_point(r->backup)->name;
    if (account_identity_named(r->s->store, r->view, slice_str(r->o->account), &was) != 0)
        return err_set(r->e, ERR_NOTFOUND, "restore point %s has no user %s; see mailctl %sbackup list", point,
                       r->o->account, r->o->place->bucket ? "storage " : "");
    int rc = account_look(r, &was);
    if (r->o->mail_only && (rc == ERR_CONFLICT || (rc == 0 && !is_present_owner(r))))
        return err_set(r->e, ERR_NOTFOUND, "in restore point %s, %s was the address of a different account", point,
                       r->o->account);
    if (r->o->mailbox && store_mailbox_find(r->view, was.id, slice_str(r->o->mailbox), &m) != 0)
        return err_set(r->e, ERR_NOTFOUND, "in restore point %s, %s has no mailbox %s", point, r->o->account,
                       r->o->mailbox);
    if (rc == 0)
        rc = account_restore(r, &was);
    if (is_over_quota(rc)) {
        struct err_detail why = *r->e;
        return err_set(r->e, rc, "%s was not restored completely: %s", r->o->account, why.text);
    }
    if (rc == 0 && r->o->message && r->result->restored + r->result->present + r->result->lost == 0)
        return err_set(r->e, ERR_NOTFOUND, "restore point %s has no message %s for this user", point, r->o->message);
    return rc;
}

/* Who was there before that time, and is not here, has been removed since. */
static bool account_next(void *arg, const struct store_account *was)
{
    struct restoring *r = arg;
    r->rc = account_look(r, was);
    if (r->rc == ERR_CONFLICT) {
        r->o->skipped(r->o->arg, was->address);
        r->rc = 0;
    } else if (r->rc == 0 && (r->account || was->created_ms >= r->o->since_ms)) {
        account_restore(r, was);
    }
    if (is_over_quota(r->rc)) {
        r->o->over_quota(r->o->arg, was->address, r->e->text);
        r->rc = 0;
    }
    return r->rc == 0;
}

static int accounts_restore(struct restoring *r)
{
    r->progress = (struct backup_progress){.what = "restoring messages"};
    if (r->o->account)
        return one_restore(r);
    store_account_each(r->view, (struct slice){0}, (struct slice){0}, account_next, r);
    return r->rc;
}

int restore_in(struct services *s, const struct restore_order *o, const struct backup_watch *w,
               struct restore_result *result, struct err_detail *e)
{
    struct restoring *r = mem_zalloc(sizeof *r);
    *r = (struct restoring){.s = s, .o = o, .w = w, .result = result, .e = e};
    *result = (struct restore_result){0};
    waiter_init(&r->waiter);
    int rc = backup_open(o->place, o->point, &r->backup, e);
    if (rc == 0 && (rc = scratch_open(&r->scratch, &o->scratch, r->backup, w, e)) == 0) {
        r->view = r->scratch.view;
        r->repair = (struct repair){.services = s,
                                    .sources = {.backup = r->backup,
                                                .store = r->scratch.store,
                                                .cold = s->storage ? storage_access(s->storage) : NULL},
                                    .view = r->view,
                                    .watch = w,
                                    .e = e};
        losses_begin(&result->losses, o->scratch.data, LOSSES_OF_RESTORE);
        rc = repair_finish(&r->repair, accounts_restore(r));
        losses_end(&result->losses);
        result->salvaged = r->repair.sources.salvaged || backup_was_salvaged(r->backup);
        result->refers_to_cold = backup_point(r->backup)->cold > 0;
        result->repaired = r->repair.repaired;
    }
    scratch_close(&r->scratch);
    backup_close(&r->backup);
    waiter_close(&r->waiter);
    message_index_close(&r->present);
    mem_free(r);
    return rc;
}
