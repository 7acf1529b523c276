/* Answers the questions by which mailctl checks that a source is the mailbox that an earlier run imported. Changes nothing. */
#include "node/import/internal.h"

#include "protocol/mime/summary.h"

#include <stdlib.h>

int shared_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const json_t *uids = json_object_get(line, "shared");
    struct store_view *v;
    struct store_message m;
    if (!i->mailbox || json_array_size(uids) > IMPORT_FOLLOW_MAX)
        return err_set(&i->e, ERR_PROTOCOL, "no mailbox is selected, or the UID list is too long");
    int rc = store_view_open(i->services->store, &v);
    if (rc)
        return err_set(&i->e, rc, "cannot read the metadata store: %s", err_text(rc));
    json_t *positions = json_array();
    for (size_t k = 0; k < json_array_size(uids); k++) {
        uint32_t uid = (uint32_t)json_integer_value(json_array_get(uids, k));
        if (uid >= i->kept || store_message_get(v, i->mailbox, uid, &m) == 0)
            json_array_append_new(positions, json_integer((json_int_t)k));
    }
    store_view_close(&v);
    *answer_r = json_pack("{s:o}", "at", positions);
    return 0;
}

/* ---- mail that was moved or deleted here ---- */

static void owned_add(struct importing *i, uint64_t email_id)
{
    if (i->owned_n == i->owned_cap) {
        i->owned_cap = i->owned_cap ? 2 * i->owned_cap : 1024;
        i->owned = mem_realloc(i->owned, i->owned_cap * sizeof *i->owned);
    }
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

static int by_id(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

static void owned_read(struct importing *i, struct store_view *v)
{
    struct store_account a;
    i->has_owned = true;
    store_mailbox_each(v, i->account, owned_mailbox_add, &(struct owned_walk){i, v});
    if (store_account_get(v, i->account, &a) == 0)
        store_kept_each(v, &a, &(struct store_kept){0}, false, owned_kept_add, i);
    if (i->owned_n)
        qsort(i->owned, i->owned_n, sizeof *i->owned, by_id);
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
        if (i->owned_n && bsearch(&c.email_id, i->owned, i->owned_n, sizeof *i->owned, by_id))
            return "moved";
    }
    return "unknown";
}

/* ---- samples ---- */

uint64_t import_sample_stored_size(struct importing *i, uint32_t uid)
{
    struct store_view *v;
    struct store_message m;
    if (uid >= i->kept || store_view_open(i->services->store, &v) != 0)
        return 0;
    const uint64_t size = store_message_get(v, i->mailbox, uid, &m) == 0 ? m.size : 0;
    store_view_close(&v);
    return size;
}

/* The Message-ID suffices, because a server may send another text over IMAP than it has in its files. But the stored message must
 * not be a mere beginning, which a truncated copy of the source leaves. */
static const char *uid_verdict(struct importing *i, struct store_view *v, const struct import_sample *s)
{
    struct store_message m;
    struct slice summary;
    struct buf ours = {0}, theirs = {0};
    if (store_message_get(v, i->mailbox, s->uid, &m) != 0)
        return absent_verdict(i, v, s);
    for (unsigned k = 0; k < s->hash_n; k++)
        if (body_hash_eq(&m.hash, &s->hash[k]))
            return "same";
    if (body_hash_eq(&m.hash, &s->cut[0]) || body_hash_eq(&m.hash, &s->cut[1]))
        return "different";
    bool is_same = store_summary(v, m.email_id, &summary) == 0 && summary.n && s->summary.n &&
                   mime_summary_field(summary, MIME_MESSAGE_ID, &ours) &&
                   mime_summary_field(s->summary, MIME_MESSAGE_ID, &theirs) && buf_len(&ours) &&
                   slice_eq(buf_slice(&ours), buf_slice(&theirs));
    buf_close(&ours);
    buf_close(&theirs);
    return is_same ? "same" : "different";
}

/* A missing message proves nothing if it may have been deleted or moved here. */
static const char *content_verdict(struct importing *i, struct store_view *v, const struct import_sample *s)
{
    struct store_content c;
    struct uid_set expunged = {0};
    for (unsigned k = 0; i->present_n && k < s->hash_n; k++)
        if (store_content_get(v, &s->hash[k], &c) == 0 &&
            bsearch(&(struct import_present){.email_id = c.email_id}, i->present, i->present_n, sizeof *i->present,
                    import_present_compare))
            return "same";
    bool has_all = store_changes(v, i->mailbox, 0, NULL, NULL, &expunged) == 0 && expunged.n == 0;
    uid_set_close(&expunged);
    return has_all ? "different" : absent_verdict(i, v, s);
}

const char *import_sample_verdict(struct importing *i, const struct import_sample *s)
{
    struct store_view *v;
    if (store_view_open(i->services->store, &v) != 0)
        return "unknown";
    const char *verdict = s->uid < i->kept ? uid_verdict(i, v, s) : content_verdict(i, v, s);
    store_view_close(&v);
    return verdict;
}

/* ---- messages that the source no longer has ---- */

struct survey {
    struct import_loss *loss;
    const json_t *uids; /* ascending */
    size_t at;
};

static bool survey_count(void *arg, const struct store_message *m)
{
    struct survey *s = arg;
    while (s->at < json_array_size(s->uids) && json_integer_value(json_array_get(s->uids, s->at)) < m->uid)
        s->at++;
    import_loss_count(s->loss, m->uid, m->added, json_integer_value(json_array_get(s->uids, s->at)) != m->uid);
    return true;
}

int survey_line(struct importing *i, json_t *line, json_t **answer_r)
{
    struct survey s = {.loss = &i->loss, .uids = json_object_get(line, "survey")};
    struct store_view *v;
    json_int_t from = json_integer_value(json_object_get(line, "from")),
               to = json_integer_value(json_object_get(line, "to"));
    if (!i->mailbox || from < 1 || to < from || to > UINT32_MAX || json_array_size(s.uids) > IMPORT_FOLLOW_MAX)
        return err_set(&i->e, ERR_PROTOCOL, "no mailbox is selected, or the UID list is invalid");
    int rc = store_view_open(i->services->store, &v);
    if (rc)
        return err_set(&i->e, rc, "cannot read the metadata store: %s", err_text(rc));
    if (from == 1)
        i->loss = (struct import_loss){0};
    store_message_each(v, i->mailbox, (uint32_t)from, (uint32_t)to, survey_count, &s);
    store_view_close(&v);
    *answer_r = json_pack("{s:I, s:I, s:b}", "missing", (json_int_t)i->loss.missing, "last_missing",
                          (json_int_t)i->loss.last_missing, "large", import_loss_is_large(&i->loss));
    return 0;
}

/* ---- mailboxes that the source no longer has ---- */

struct unvisited {
    const struct importing *i;
    struct store_view *view;
    json_t *names;
};

static bool unvisited_add(void *arg, const struct store_mailbox *m)
{
    struct unvisited *u = arg;
    struct store_origin origin;
    if (m->id && m->selectable && !json_object_getn(u->i->visited, (const char *)m->name.p, m->name.n) &&
        store_origin_get(u->view, m->id, &origin) == 0)
        json_array_append_new(u->names, json_stringn((const char *)m->name.p, m->name.n));
    return json_array_size(u->names) < IMPORT_UNVISITED_MAX;
}

int unvisited_line(struct importing *i, json_t *line, json_t **answer_r)
{
    struct unvisited u = {.i = i};
    (void)line;
    int rc = store_view_open(i->services->store, &u.view);
    if (rc)
        return err_set(&i->e, rc, "cannot read the metadata store: %s", err_text(rc));
    u.names = json_array();
    if (i->account)
        store_mailbox_each(u.view, i->account, unvisited_add, &u);
    store_view_close(&u.view);
    *answer_r = json_pack("{s:o}", "mailboxes", u.names);
    return 0;
}
