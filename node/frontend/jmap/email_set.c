/* Email/set (RFC 8621 section 4.6): turns changes into the store's EmailSet, and its statuses into results. email_create.c composes
 * new messages. On the request's coroutine. */
#include "node/frontend/jmap/email_set.h"

#include "base/json.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/snooze.h"
#include "protocol/imap/emailid.h"

enum {
    KEYWORD_TEXT_MAX = 255, /* RFC 8621 section 4.1.1; the store applies its own limit */
    SYSTEM_KEYWORDS = 4,    /* $seen, $flagged, $answered and $draft, which take no slot of a mailbox */
    BUSY_TRIES = 3,
};

/* ---- mailboxes and keywords ---- */

/* Each takes the members of `set` that `other`, which may be NULL, lacks. */

static uint64_t *mailboxes_take(struct jmap_call *c, struct jmap_change *change, json_t *set, const json_t *other,
                                size_t *n_r)
{
    uint64_t *ids = arena_alloc(&c->arena, (json_object_size(set) + 1) * sizeof *ids);
    if (json_object_size(set) > EMAIL_MAILBOXES_MAX)
        jmap_refuse(change, "tooManyMailboxes", "the Email would exceed maxMailboxesPerEmail");
    JSON_EACH_MEMBER(key, value, set)
        if (!json_object_get(other, key))
            ids[(*n_r)++] = jmap_mailbox_parse(c, key); /* the store refuses 0 */
    return ids;
}

static char **keywords_take(struct jmap_call *c, struct jmap_change *change, json_t *set, const json_t *other,
                            size_t *n_r)
{
    char **names = arena_alloc(&c->arena, (json_object_size(set) + 1) * sizeof *names);
    for (void *at = json_object_iter(set); at && !change->error; at = json_object_iter_next(set, at)) {
        const char *name = json_object_iter_key(at);
        if (strlen(name) > KEYWORD_TEXT_MAX)
            jmap_refuse_property(change, "keywords", "a keyword is too long");
        else if (*n_r == KEYWORDS_MAX + SYSTEM_KEYWORDS)
            jmap_refuse(change, "tooManyKeywords", "the Email would have too many keywords");
        else if (!json_object_get(other, name))
            names[(*n_r)++] = arena_str(&c->arena, slice_str(name));
    }
    return names;
}

/* What a patch is relative to; NULL if the change replaces the property. Sending only the difference keeps what other clients
 * change meanwhile. */
static json_t *patched_value(const struct jmap_change *change, const char *property)
{
    return json_object_get(change->patch, property) ? NULL : json_object_get(change->old, property);
}

static Merlion__EmailChange *change_begin(struct jmap_call *c, struct jmap_change *change)
{
    Merlion__EmailChange *e = change->data = arena_alloc(&c->arena, sizeof *e);
    json_t *mailboxes = json_object_get(change->values, "mailboxIds"), *old = patched_value(change, "mailboxIds");
    json_t *keywords = json_object_get(change->values, "keywords");
    merlion__email_change__init(e);
    if (change->kind != JMAP_CREATED)
        e->id = arena_str(&c->arena, slice_str(change->id));
    if (mailboxes) {
        if (json_object_size(mailboxes) == 0)
            jmap_refuse_property(change, "mailboxIds", "an Email is in at least one mailbox");
        e->replace_mailboxes = !old;
        e->add_mailboxes = mailboxes_take(c, change, mailboxes, old, &e->n_add_mailboxes);
        e->remove_mailboxes = mailboxes_take(c, change, old, mailboxes, &e->n_remove_mailboxes);
    }
    if (keywords) {
        old = patched_value(change, "keywords");
        e->replace_keywords = !old;
        e->add_keywords = keywords_take(c, change, keywords, old, &e->n_add_keywords);
        e->remove_keywords = keywords_take(c, change, old, keywords, &e->n_remove_keywords);
    }
    e->snooze = jmap_snooze_parse(c, change);
    return e;
}

void jmap_email_update(struct jmap_call *c, struct jmap_change *change)
{
    (void)change_begin(c, change);
}

void jmap_email_destroy(struct jmap_call *c, struct jmap_change *change)
{
    change_begin(c, change)->destroy = true;
}

/* ---- results ---- */

/* A user who may add to a mailbox but not read it gets no threadId. The same holds if the Email is already destroyed. */
static json_t *created_json(struct jmap_call *c, const struct body_hash *hash, uint64_t size)
{
    struct store_blob blob = {.size = size};
    struct store_email e;
    char id[EMAILID_SIZE];
    bool is_shown = store_blob_find(jmap_view(c), jmap_account(c), hash, &blob) == 0 && blob.handle &&
                    store_email_get(jmap_view(c), &c->arena, jmap_account(c), blob.handle, &e) == 0;
    return json_pack("{s:s, s:o, s:o*, s:I}", "id",
                     is_shown ? e.id : imap_emailid(&(struct message_info){.hash = *hash}, id), "blobId",
                     jmap_blob_id_json(&(struct jmap_blob_id){.hash = *hash}), "threadId",
                     is_shown ? jmap_id_json(JMAP_ID_THREAD, e.thread) : NULL, "size", (json_int_t)blob.size);
}

static void status_refuse(struct jmap_call *c, struct jmap_change *change, int status)
{
    if (status == ERR_INVALID)
        jmap_refuse_property(change, "mailboxIds", "a mailbox does not exist or holds no mail, or none would remain");
    else if (status == ERR_PROTOCOL)
        jmap_refuse_property(change, "keywords", "a keyword is too long, or has a character that is not allowed");
    else if (status == ERR_CONFLICT)
        jmap_refuse_property(change, "snooze", "its mailbox must be one of the Email's, and not the inbox");
    else if (status == ERR_TOOBIG)
        jmap_refuse(change, "tooManyKeywords", "the Email or one of its mailboxes would have too many keywords");
    else if (status == ERR_NOSPACE)
        jmap_refuse(change, change->kind == JMAP_DESTROYED ? "tooLarge" : "tooManyMailboxes",
                    "the Email has too many mailboxes or copies for its keywords, or a mailbox is full");
    else
        (void)jmap_refuse_status(c, change, status);
}

/* Equal messages are one Email, so a create may find that it exists (RFC 8621 section 4.8). */
static void create_end(struct jmap_call *c, struct jmap_change *change, int status, const struct body_hash *hash,
                       uint64_t size)
{
    if (status != 0 && status != ERR_EXISTS) {
        status_refuse(c, change, status);
        return;
    }
    json_decref(change->result);
    change->result = created_json(c, hash, size);
    if (status == ERR_EXISTS) {
        jmap_refuse(change, "alreadyExists", "the account has an Email with the same bytes");
        json_object_set(change->error, "existingId", json_object_get(change->result, "id"));
    }
}

static void change_end(struct jmap_call *c, struct jmap_change *change, int status)
{
    const Merlion__EmailChange *e = change->data;
    struct body_hash hash;
    if (change->kind != JMAP_CREATED) {
        status_refuse(c, change, status);
        return;
    }
    memcpy(hash.b, e->blob.data, sizeof hash.b);
    create_end(c, change, status, &hash, json_get_u64(change->result, "size"));
}

/* ---- writes ---- */

/* Returns the status of the write. The first w->done changes have their own in w->statuses. */
static int emails_write(struct jmap_call *c, Merlion__EmailChange **changes, size_t n, struct mailstore_write *w)
{
    Merlion__EmailSet set = MERLION__EMAIL_SET__INIT;
    set.account = jmap_account(c);
    set.changes = changes;
    set.n_changes = n;
    w->w.kind = WRITE_COMMAND;
    w->emails = &set;
    int rc = jmap_write(c, w);
    w->emails = NULL;
    return rc;
}

/* Writes as many changes as make a command of modest size, and returns how many have ended. */
static size_t step_write(struct jmap_call *c, struct jmap_change **changes, size_t n, int *status_r)
{
    Merlion__EmailChange *list[JMAP_BATCH_MAX];
    int statuses[JMAP_BATCH_MAX] = {0};
    struct mailstore_write w = {.statuses = statuses};
    size_t taken = 0;
    for (size_t keywords = 0; taken < n && keywords < KEYWORDS_MAX; taken++) {
        list[taken] = changes[taken]->data;
        keywords += list[taken]->n_add_keywords + list[taken]->n_remove_keywords;
    }
    *status_r = emails_write(c, list, taken, &w);
    ENSURE(w.done <= taken);
    for (size_t i = 0; i < w.done && !jmap_failed(c); i++)
        change_end(c, changes[i], statuses[i]);
    return w.done;
}

/* ERR_BUSY: the index has fallen behind a large IMAP command. The write has waited for it, so the next try should succeed. */
void jmap_email_commit(struct jmap_call *c, struct jmap_change **changes, size_t n)
{
    struct jmap_change *waiting[JMAP_BATCH_MAX];
    size_t waiting_n = 0, done = 0;
    int rc = 0;
    for (size_t i = 0; i < n; i++)
        if (changes[i]->data)
            waiting[waiting_n++] = changes[i];
    for (unsigned busy = 0; done < waiting_n && (rc == 0 || (rc == ERR_BUSY && ++busy < BUSY_TRIES));)
        done += step_write(c, waiting + done, waiting_n - done, &rc);
    while (done < waiting_n)
        (void)jmap_refuse_status(c, waiting[done++], rc);
}

/* ---- creates ---- */

Merlion__EmailChange *jmap_email_create_begin(struct jmap_call *c, struct jmap_change *change)
{
    Merlion__EmailChange *e = change_begin(c, change);
    if (!jmap_date_parse(json_slice(json_object_get(change->values, "receivedAt")), &e->received_ms, NULL))
        e->received_ms = replication_clock_ms(jmap_services(c)->replication);
    return change->error ? NULL : e;
}

void jmap_email_create_stored(struct jmap_call *c, struct jmap_change *change, const struct jmap_blob *blob)
{
    Merlion__EmailChange *e = change->data;
    const struct body_hash *hash = &blob->id.hash;
    json_object_set_new(change->result, "size", json_integer((json_int_t)blob->body.size));
    e->blob.len = sizeof hash->b;
    e->blob.data = memcpy(arena_alloc(&c->arena, sizeof hash->b), hash->b, sizeof hash->b);
}

void jmap_email_create_write(struct jmap_call *c, struct jmap_change *change, struct jmap_body *body)
{
    Merlion__EmailChange *e = change->data;
    struct write_message message = {.in = jmap_body_take(body)};
    int status = 0;
    /* The mailbox selects the hourly limit of saved bytes, as for APPEND. */
    struct mailstore_write w = {.w = {.mailbox = e->add_mailboxes[0], .messages = &message, .message_n = 1},
                                .statuses = &status};
    change->data = NULL;
    if (jmap_refuse_status(c, change, emails_write(c, &e, 1, &w)) && !jmap_failed(c))
        create_end(c, change, status, &w.hash, body->size);
}
