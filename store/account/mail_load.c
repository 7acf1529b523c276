/* Loads the mailboxes and messages of an account stream (store/account_load.h). Messages get new UIDs. */
#include "store/account/retained_copies.h"
#include "store/account/stream.h"
#include "store/hidden.h"

enum { BATCH_BYTES = 8 << 20, BATCH_KEYWORDS = 2048 };

struct mail_load {
    struct message_index listed; /* of "mail.name": the checksums of the names, and whether they are selectable */
    struct message_index retained;
    bool has_opened;

    /* The open mailbox. */
    struct arena arena;
    char *name; /* NULL: none */
    struct keyword_table keywords;
    uint32_t use;
    bool subscribed, is_new;
    uint64_t id; /* 0: not created yet */
    struct message_index present;

    /* The batch. */
    struct arena batch_arena;
    Merlion__AppendMessage messages[LOAD_BATCH_MAX];
    Merlion__Body bodies[LOAD_BATCH_MAX];
    const struct message_entry *undelete[LOAD_BATCH_MAX]; /* the retained copy, or NULL to append the message */
    unsigned n;
    uint64_t bytes, keyword_n;
};

/* ---- mailboxes ---- */

/* m_r->id is 0 unless the name is that of a selectable mailbox. */
static int mailbox_find(struct account_load *l, struct slice name, struct store_mailbox *m_r)
{
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (store_mailbox_find(l->view, l->account, name, m_r) != 0 || !m_r->selectable)
        *m_r = (struct store_mailbox){0};
    return 0;
}

static int mailbox_create(struct account_load *l, char *name, uint32_t use, uint64_t *id_r)
{
    Merlion__MailboxCreate op = MERLION__MAILBOX_CREATE__INIT;
    op.account = l->account;
    op.name = name;
    op.use = use;
    return load_commit(l, LOAD_COMMAND(MAILBOX_CREATE, mailbox_create, &op), id_r);
}

static int subscribe(struct account_load *l, char *name, bool on)
{
    Merlion__Subscribe op = MERLION__SUBSCRIBE__INIT;
    op.account = l->account;
    op.name = name;
    op.on = on;
    return load_commit(l, LOAD_COMMAND(SUBSCRIBE, subscribe, &op), NULL);
}

/* All mailboxes of a new account exist before any has an ACL, which its children would inherit. */
static int name_load(struct account_load *l, const struct stream_mailbox *m)
{
    struct store_mailbox now;
    char *name = arena_str(&l->arena, m->name);
    int rc = mailbox_find(l, m->name, &now);
    if (rc == 0 && m->selectable && !now.id)
        rc = mailbox_create(l, name, m->use, &now.id);
    else if (rc == 0 && m->selectable && now.use != m->use)
        rc = annotation_set(
            l, now.id, &(struct stream_pair){SLICE_LITERAL("specialuse"), slice_make(&(uint8_t){(uint8_t)m->use}, 1)});
    if (rc)
        return rc;
    message_index_add(&l->mail->listed, (struct message_entry){.email_id = checksum64(m->name), .tag = m->selectable});
    return now.subscribed == m->subscribed ? 0 : subscribe(l, name, m->subscribed);
}

struct unlisted {
    struct account_load *load;
    struct buf names; /* each followed by a byte: has the source that name at all? */
};

static bool unlisted_add(void *arg, const struct store_mailbox *m)
{
    struct unlisted *u = arg;
    struct message_index *listed = &u->load->mail->listed;
    if (m->selectable && m->exists == 0 && !message_index_take(listed, checksum64(m->name), true)) {
        buf_put_bytes(&u->names, m->name);
        buf_put_u8(&u->names, message_index_take(listed, checksum64(m->name), false) != NULL);
    }
    return true;
}

/* Deletes the default mailboxes that the user had deleted or renamed. A visible account keeps them, as it may get mail there. */
static int unlisted_delete(struct account_load *l)
{
    struct unlisted u = {.load = l};
    Merlion__MailboxDelete op = MERLION__MAILBOX_DELETE__INIT;
    int rc = load_view(l) ? 0 : ERR_UNAVAILABLE;
    if (rc || l->mail->listed.n == 0 || !store_account_is_hidden(l->view, l->account))
        return rc;
    message_index_sort(&l->mail->listed);
    store_mailbox_each(l->view, l->account, unlisted_add, &u);
    for (struct reader in = {.in = buf_slice(&u.names)}; rc == 0 && in.in.n > 0;) {
        op.account = l->account;
        op.name = arena_str(&l->arena, read_bytes(&in, COMMAND_MAX));
        rc = read_u8(&in) ? 0 : subscribe(l, op.name, false);
        rc = rc ? rc : load_commit(l, LOAD_COMMAND(MAILBOX_DELETE, mailbox_delete, &op), NULL);
    }
    buf_close(&u.names);
    return rc;
}

static int open_mailbox_create(struct account_load *l)
{
    struct mail_load *x = l->mail;
    if (x->id)
        return 0;
    int rc = mailbox_create(l, x->name, l->relocated ? 0 : x->use, &x->id);
    return rc || !x->subscribed ? rc : subscribe(l, x->name, true);
}

/* ---- messages ---- */

static int batch_append(struct account_load *l)
{
    struct mail_load *x = l->mail;
    Merlion__AppendMessage *messages[LOAD_BATCH_MAX];
    Merlion__Append op = MERLION__APPEND__INIT;
    for (unsigned i = 0; i < x->n; i++)
        if (!x->undelete[i])
            messages[op.n_messages++] = &x->messages[i];
    op.mailbox = x->id;
    op.messages = messages;
    op.ignores_quota = l->is_new; /* a full account is normally above its quota */
    return op.n_messages ? load_commit(l, LOAD_COMMAND(APPEND, append, &op), NULL) : 0;
}

static int batch_flush(struct account_load *l)
{
    struct mail_load *x = l->mail;
    if (x->n == 0)
        return 0;
    int rc = open_mailbox_create(l);
    rc = rc ? rc : l->target->bodies_put(l->target, x->bodies);
    rc = rc ? rc : retained_copies_undelete(l, x->name, x->undelete, x->n);
    rc = rc ? rc : batch_append(l);
    if (rc)
        return rc;
    l->totals->added += x->n;
    x->bytes = x->keyword_n = x->n = 0;
    arena_reset(&x->batch_arena);
    return l->target->bodies_end(l->target, true);
}

static void batch_add(struct mail_load *x, const struct stream_message *m)
{
    struct arena *a = &x->batch_arena;
    Merlion__AppendMessage *out = &x->messages[x->n];
    merlion__append_message__init(out);
    out->body = &x->bodies[x->n++];
    merlion__body__init(out->body);
    out->body->hash = binary_of(arena_copy(a, slice_make(m->hash.b, BODY_HASH_SIZE)));
    out->body->summary = binary_of(arena_copy(a, m->summary));
    out->body->size = m->size;
    out->flags = m->flags;
    out->internal_ms = m->internal_ms;
    out->keywords = arena_alloc(a, (m->keywords.n / 2 + 1) * sizeof(char *));
    for (struct reader in = {.in = m->keywords}; in.in.n >= 2;) {
        unsigned slot = read_u16(&in);
        if (slot < x->keywords.n)
            out->keywords[out->n_keywords++] = arena_str(a, keyword_table_name(&x->keywords, slot));
    }
    x->bytes += m->size;
    x->keyword_n += out->n_keywords;
}

static int message_load(struct account_load *l, const struct stream_message *m)
{
    struct mail_load *x = l->mail;
    struct store_content content;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    uint64_t email_id = store_content_get(l->view, &m->hash, &content) == 0 ? content.email_id : 0;
    load_view_end(l);
    bool is_present = message_index_take(&x->present, email_id, 0) != NULL;
    if (!is_present && retained_copies_take_purged(&x->retained, email_id)) {
        l->totals->purged++;
        is_present = true;
    }
    int rc = l->target->body_take(l->target, m, is_present);
    l->totals->present += rc == 0 && is_present;
    if (rc || is_present)
        return rc == ERR_NOTFOUND ? 0 : rc;
    x->undelete[x->n] = retained_copies_take(&x->retained, x->name, email_id);
    batch_add(x, m);
    return x->n == LOAD_BATCH_MAX || x->bytes >= BATCH_BYTES || x->keyword_n >= BATCH_KEYWORDS ? batch_flush(l) : 0;
}

/* ---- the open mailbox ---- */

static bool present_add(void *arg, const struct store_message *m)
{
    struct account_load *l = arg;
    if (m->save_ms >= l->since_ms)
        message_index_add(&l->mail->present, (struct message_entry){.email_id = m->email_id});
    return true;
}

static int open_load(struct account_load *l, const struct stream_mailbox *m)
{
    struct mail_load *x = l->mail;
    struct store_mailbox now;
    int rc = x->has_opened ? 0 : unlisted_delete(l);
    rc = rc || x->has_opened ? rc : retained_copies_index(l, &x->retained);
    rc = rc ? rc : mailbox_find(l, m->name, &now);
    if (rc)
        return rc;
    x->has_opened = true;
    x->name = arena_str(&x->arena, m->name);
    x->use = m->use;
    x->subscribed = m->subscribed;
    x->id = now.id;
    x->is_new = l->is_new || !now.id;
    if (now.id)
        store_message_each(l->view, now.id, 1, UINT32_MAX, present_add, l);
    message_index_sort(&x->present);
    return 0;
}

static int close_load(struct account_load *l)
{
    struct mail_load *x = l->mail;
    int rc = batch_flush(l);
    if (rc == 0 && !l->some_messages)
        rc = open_mailbox_create(l);
    l->mailbox = x->is_new && !l->relocated ? x->id : 0;
    x->name = NULL;
    arena_reset(&x->arena);
    message_index_close(&x->present);
    return rc;
}

int mail_load(struct account_load *l, struct stream_record record)
{
    struct stream_mailbox mailbox;
    struct stream_message message;
    if (!l->mail)
        l->mail = mem_zalloc(sizeof *l->mail);
    struct mail_load *x = l->mail;
    if (x->name && stream_record_read(record, &stream_type_message, &message))
        return message_load(l, &message);
    if (x->name && stream_record_read(record, &stream_type_close, NULL))
        return close_load(l);
    if (!x->has_opened && stream_record_read(record, &stream_type_name, &mailbox))
        return l->is_new ? name_load(l, &mailbox) : STREAM_SKIP;
    if (!x->name && stream_record_read(record, &stream_type_open, &mailbox) &&
        keyword_table_init(&x->keywords, arena_copy(&x->arena, mailbox.keywords)))
        return open_load(l, &mailbox);
    return load_reject(l, record);
}

void mail_load_close(struct account_load *l)
{
    struct mail_load *x = l->mail;
    if (!x)
        return;
    l->target->bodies_end(l->target, false);
    message_index_close(&x->listed);
    message_index_close(&x->retained);
    message_index_close(&x->present);
    arena_close(&x->arena);
    arena_close(&x->batch_arena);
    mem_free(x);
    l->mail = NULL;
}
