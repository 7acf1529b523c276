#include "node/transfer/backup/losses.h"

#include "base/crash.h"
#include "base/utc.h"
#include "protocol/csv/csv_cell.h"
#include "protocol/mime/summary.h"
#include "store/queue.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { USERS_NAMED = 3, ID_SIZE = 8 };

/* ---- the file ---- */

void losses_begin(struct losses *l, const char *data, const char *name)
{
    *l = (struct losses){0};
    (void)snprintf(l->path, sizeof l->path, "%s/%s", data, name);
    unlink(l->path);
}

static void line_write(struct losses *l, struct slice line)
{
    if (!l->file && !l->error) {
        const int fd = open(l->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        l->file = fd < 0 ? NULL : fdopen(fd, "w");
        if (!l->file || fputs("user,state,mailbox,uid,received,size,from,subject,message_id\r\n", l->file) < 0)
            l->error = errno;
    }
    if (l->file && !l->error && fwrite(line.p, 1, line.n, l->file) != line.n)
        l->error = errno;
}

static void field_append(struct buf *line, struct slice text, const char *end)
{
    csv_cell_write(text, line);
    buf_append_str(line, end);
}

static void headers_append(struct buf *line, struct store_view *v, uint64_t email_id)
{
    static const enum mime_field fields[] = {MIME_FROM, MIME_SUBJECT, MIME_MESSAGE_ID};
    enum { FIELD_N = sizeof fields / sizeof *fields };
    struct slice summary;
    CRASH_MESSAGE(.content = email_id);
    const bool known =
        !crash_message_is_blocked() && store_summary(v, email_id, &summary) == 0 && mime_summary_check(summary) == 0;
    for (size_t i = 0; i < FIELD_N; i++) {
        AUTO_BUF text = {};
        if (known)
            mime_summary_field(summary, fields[i], &text);
        field_append(line, buf_slice(&text), i + 1 < FIELD_N ? "," : "\r\n");
    }
}

static void user_end(struct losses *l)
{
    if (l->user_messages && l->user_n++ < USERS_NAMED)
        buf_printf(&l->users, "%s%" PRIu64 " of %.*s", l->user_n > 1 ? ", " : "", l->user_messages,
                   (int)buf_len(&l->user), (const char *)buf_slice(&l->user).p);
    l->user_messages = 0;
    buf_clear(&l->user);
}

static void row_write(struct losses *l, struct store_view *v, struct slice user, const char *state,
                      struct slice mailbox, const struct store_message *m)
{
    struct buf line = {0};
    char received[UTC_TEXT_SIZE];
    utc_text(m->internal_ms, UTC_RFC3339, received);
    field_append(&line, user, ",");
    buf_printf(&line, "%s,", state);
    field_append(&line, mailbox, ",");
    buf_printf(&line, "%.0" PRIu32 ",%s,%" PRIu64 ",", m->uid, received, m->size);
    headers_append(&line, v, m->email_id);
    line_write(l, buf_slice(&line));
    buf_close(&line);

    const struct slice owner = strcmp(state, "queued") == 0 ? SLICE_LITERAL("the outbound queue") : user;
    if (!slice_eq(owner, buf_slice(&l->user))) {
        user_end(l);
        buf_append_slice(&l->user, owner);
    }
    l->user_messages++;
    l->messages++;
}

void losses_add(struct losses *l, struct store_view *v, struct slice user, struct slice mailbox,
                const struct store_message *m)
{
    row_write(l, v, user, "stored", mailbox, m);
}

void losses_end(struct losses *l)
{
    user_end(l);
    if (l->user_n > USERS_NAMED)
        buf_printf(&l->users, ", and more of %" PRIu64 " others", l->user_n - USERS_NAMED);
    if (l->file && fclose(l->file) != 0 && !l->error)
        l->error = errno;
    l->file = NULL;
    if (l->messages)
        err_set(&l->summary, 0, "Lost messages: %.*s. The list %s %s%s%s", (int)buf_len(&l->users),
                (const char *)buf_slice(&l->users).p, l->error ? "could not be written to" : "is in", l->path,
                l->error ? ": " : "", l->error ? strerror(l->error) : "");
    buf_close(&l->user);
    buf_close(&l->users);
}

/* ---- the messages that have certain bodies ---- */

struct search {
    struct losses *losses;
    struct store_view *view;
    struct slice ids, user, mailbox;
};

static int id_compare(const void *wanted, const void *stored)
{
    const uint64_t a = *(const uint64_t *)wanted;
    const uint64_t b = get_le64(stored);
    return (a > b) - (a < b);
}

static bool is_lost(const struct search *s, uint64_t email_id)
{
    return bsearch(&email_id, s->ids.p, s->ids.n / ID_SIZE, ID_SIZE, id_compare) != NULL;
}

static bool message_visit(void *arg, const struct store_message *m)
{
    struct search *s = arg;
    if (is_lost(s, m->email_id))
        losses_add(s->losses, s->view, s->user, s->mailbox, m);
    return true;
}

static bool mailbox_visit(void *arg, const struct store_mailbox *m)
{
    struct search *s = arg;
    s->mailbox = m->name;
    if (m->selectable)
        store_message_each(s->view, m->id, 1, UINT32_MAX, message_visit, s);
    return true;
}

static bool deleted_visit(void *arg, const struct store_kept *k)
{
    struct search *s = arg;
    const struct store_message m = {
        .uid = k->uid, .internal_ms = k->internal_ms, .size = k->size, .email_id = k->email_id};
    if (is_lost(s, k->email_id))
        row_write(s->losses, s->view, s->user, "deleted", k->mailbox, &m);
    return true;
}

static bool account_visit(void *arg, const struct store_account *a)
{
    struct search *s = arg;
    s->user = a->address;
    store_mailbox_each(s->view, a->id, mailbox_visit, s);
    store_kept_each(s->view, a, &(struct store_kept){0}, false, deleted_visit, s);
    return true;
}

static bool queued_visit(void *arg, const struct store_queue_item *item)
{
    struct search *s = arg;
    struct store_content c;
    if (store_content_get(s->view, &item->hash, &c) == 0 && is_lost(s, c.email_id))
        row_write(
            s->losses, s->view, item->sender, "queued", (struct slice){0},
            &(struct store_message){.internal_ms = item->received_ms, .size = item->size, .email_id = c.email_id});
    return true;
}

void losses_add_bodies(struct losses *l, struct store_view *v, struct slice email_ids)
{
    struct search s = {.losses = l, .view = v, .ids = email_ids};
    if (email_ids.n == 0)
        return;
    store_account_each(v, (struct slice){0}, (struct slice){0}, account_visit, &s);
    store_queue_item_each(v, 0, queued_visit, &s);
}
