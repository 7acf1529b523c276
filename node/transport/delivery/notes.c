#include "node/transport/delivery/notes.h"

#include "node/transport/delivery/reject_log.h"
#include "protocol/mime/first_value.h"
#include "protocol/mime/record.h"
#include "protocol/session.h"
#include "protocol/smtp/client.h"

#include <stdio.h>

enum { ROOM = 64 /* of an account's fields */ };

static void client_note(struct note *n, const struct backend_client *c)
{
    const struct session *s = c ? c->session : NULL;
    n->source = c ? c->account : 0;
    if (!s)
        return;
    note_text(n, NOTE_CLIENT, slice_str(s->peer.address));
    note_text(n, NOTE_PROTOCOL, slice_str(s->ops->protocol));
    note_text(n, NOTE_SESSION, slice_str(s->peer.id));
    note_text(n, NOTE_USER, slice_str(s->user));
}

/* Not decoded, as in a refusal: a crash between the commit and the reply would defer a message that is already stored. */
static void message_id_note(struct note *n, struct slice summary)
{
    struct slice id = summary.n ? mime_summary_message_id(summary) : summary;
    if (id.n)
        note_text(n, NOTE_MESSAGE_ID, id);
}

static void author_note(struct note *n, struct slice author, struct slice sender)
{
    if (!slice_ieq(author, sender))
        note_text(n, NOTE_AUTHOR, author);
}

/* ---- refusals ---- */

static struct slice header_value(struct slice header, const char *name)
{
    return slice_first(header_first_value(header, name), NOTE_TEXT_MAX);
}

static bool ends_address(uint8_t c)
{
    return c <= ' ' || strchr("<>(),:;\"", c) != NULL;
}

/* The word around the last @ of From. The header is not parsed, since the message may be refused for crashing a parser. */
static struct slice header_author(struct slice header)
{
    struct slice from = header_value(header, "From");
    size_t end = from.n;
    while (end > 0 && from.p[end - 1] != '@')
        end--;
    size_t start = end;
    while (start > 0 && !ends_address(from.p[start - 1]))
        start--;
    while (start < end && end < from.n && !ends_address(from.p[end]))
        end++;
    return slice_from(slice_first(from, end), start);
}

void notes_refusal(struct trace *t, const struct backend_refusal *r)
{
    struct note n;
    struct slice message_id = header_value(r->header, "Message-ID");
    reject_log(r, message_id);
    if (!trace_wants(t))
        return;
    note_begin(&n, NOTE_REFUSED);
    note_text(&n, NOTE_ID, slice_str(r->id));
    note_text(&n, NOTE_FROM, slice_str(r->sender));
    author_note(&n, header_author(r->header), slice_str(r->sender));
    client_note(&n, r->client);
    note_text(&n, NOTE_HELO, slice_str(r->helo));
    note_text(&n, NOTE_CHECKED, slice_str(r->checked));
    note_text(&n, NOTE_REPLY, r->reply);
    note_text(&n, NOTE_MESSAGE_ID, message_id);
    for (unsigned i = 0; i < r->recipient_n; i++)
        note_text(&n, NOTE_TO,
                  r->recipients[i]); /* what finds no room is in the others' notes, if they are tried again */
    trace_add(t, &n);
}

void notes_proxied(struct trace *t, const char *cluster, const struct backend_refusal *r)
{
    char host[NOTE_TEXT_MAX];
    struct backend_refusal refusal = *r;
    struct note n;
    snprintf(host, sizeof host, "cluster %s", cluster);
    refusal.checked = host;
    if (!slice_istarts(r->reply, SLICE_LITERAL("2"))) {
        notes_refusal(t, &refusal);
        return;
    }
    const struct slice message_id = header_value(r->header, "Message-ID");
    for (unsigned i = 0; i < r->recipient_n && trace_wants(t); i++) {
        note_begin(&n, NOTE_SENT);
        note_text(&n, NOTE_ID, slice_str(r->id));
        note_text(&n, NOTE_FROM, slice_str(r->sender));
        author_note(&n, header_author(r->header), slice_str(r->sender));
        note_text(&n, NOTE_TO, r->recipients[i]);
        note_text(&n, NOTE_MESSAGE_ID, message_id);
        note_text(&n, NOTE_HOST, slice_str(host));
        note_text(&n, NOTE_REPLY, r->reply);
        note_number(&n, NOTE_OUTCOME, SMTP_DELIVERED);
        trace_add(t, &n);
    }
}

/* ---- messages that come in ---- */

static void mail_begin(struct note *n, const struct notes_delivery *d, enum note_kind kind)
{
    AUTO_BUF author = {};
    if (d->summary.n)
        mime_summary_author(d->summary, &author);
    note_begin(n, kind);
    note_text(n, NOTE_ID, d->w->session);
    note_text(n, NOTE_FROM, d->w->sender);
    author_note(n, buf_slice(&author), d->w->sender);
    message_id_note(n, d->summary);
}

/* One that goes to many takes several notes. */
static void room_make(struct trace *t, struct note *n, const struct notes_delivery *d, size_t octets)
{
    if (note_has_room(n, octets))
        return;
    trace_add(t, n);
    mail_begin(n, d, NOTE_MORE);
}

static void origin_note(struct trace *t, struct note *n, const struct notes_delivery *d)
{
    const struct write *w = d->w;
    client_note(n, w->op.client);
    const struct session *s = w->submitter && w->op.client ? w->op.client->session : NULL;
    if (s && !slice_ieq(w->sender, slice_str(s->user)))
        note_text(n, NOTE_WORD, slice_str(s->user)); /* by whom it is found, too */
    note_text(n, NOTE_HELO, slice_str(w->helo));
    note_text(n, NOTE_CHECKED, slice_str(w->checked));
    note_number(n, NOTE_SIZE, d->size);
    for (unsigned i = 0; i < w->recipient_n; i++) {
        room_make(t, n, d, w->recipients[i].n + ROOM);
        note_text(n, NOTE_TO, w->recipients[i]);
    }
}

/* Takes the events of one recipient off the list. False: they do not tell what became of its copy. */
static bool sieve_note(struct trace *t, struct note *n, const struct notes_delivery *d, unsigned target, size_t *at)
{
    size_t first = *at;
    for (; *at < d->sieve.count && d->sieve.events[*at].target == target; ++*at) {
        const struct notes_sieve_event *e = &d->sieve.events[*at];
        room_make(t, n, d, slice_first(e->text, NOTE_TEXT_MAX).n + ROOM);
        note_number(n, NOTE_ACCOUNT, e->account);
        note_text(n, NOTE_SIEVE, e->text);
        if (e->mailbox)
            note_number(n, NOTE_MAILBOX, e->mailbox);
        if (e->uid)
            note_number(n, NOTE_UID, e->uid);
    }
    return *at > first && !d->sieve.events[first].plain;
}

void notes_delivered(struct trace *t, const struct notes_delivery *d, const struct write *part, bool first,
                     const struct command_outcome *o)
{
    struct note n;
    if (!trace_wants(t))
        return;
    mail_begin(&n, d, first ? NOTE_MAIL : NOTE_MORE);
    if (first)
        origin_note(t, &n, d);
    if (o->id)
        note_number(&n, NOTE_ITEM, o->id);
    size_t event = 0;
    for (unsigned i = 0; i < part->account_n; i++) {
        if (sieve_note(t, &n, d, i, &event))
            continue;
        int status = part->account_status ? part->account_status[i] : 0;
        if (status == 0 && part->places && part->places[i] == USE_SENT && i < o->place_n && o->places[i].uid == 0)
            continue; /* a copy for which the quota had no room, which is no retry */
        room_make(t, &n, d, ROOM);
        note_number(&n, NOTE_ACCOUNT, part->accounts[i]);
        if (status == 0 && i < o->place_n && o->places[i].waits)
            status = NOTE_STATUS_WAITS;
        if (status)
            note_number(&n, NOTE_STATUS, (uint64_t)-status);
        else if (i < o->place_n && o->places[i].mailbox)
            note_number(&n, NOTE_MAILBOX, o->places[i].mailbox);
        if (status == 0)
            note_number(&n, NOTE_UID, i < o->place_n ? o->places[i].uid : 0);
    }
    trace_add(t, &n);
}

void notes_undelivered(struct trace *t, const struct notes_delivery *d, int status)
{
    struct note n;
    if (!trace_wants(t))
        return;
    mail_begin(&n, d, NOTE_MAIL);
    note_number(&n, NOTE_STATUS, (uint64_t)-status);
    origin_note(t, &n, d);
    trace_add(t, &n);
}

/* ---- what clients do ---- */

void notes_saved(struct trace *t, const struct write *w, unsigned i, struct slice summary)
{
    struct note n;
    if (!trace_wants(t) || w->uids_r.n == 0)
        return;
    note_begin(&n, NOTE_SAVED);
    message_id_note(&n, summary);
    client_note(&n, w->op.client);
    note_number(&n, NOTE_MAILBOX, w->mailbox);
    note_number(&n, NOTE_UID, w->uids_r.ranges[0].first + i); /* those of one command follow each other */
    trace_add(t, &n);
}

void notes_imported(struct trace *t, const struct notes_import *i)
{
    AUTO_BUF from = {};
    struct note n;
    if (!trace_wants(t))
        return;
    note_begin(&n, NOTE_IMPORTED);
    mime_summary_author(i->summary, &from);
    note_text(&n, NOTE_FROM, buf_slice(&from));
    message_id_note(&n, i->summary);
    note_number(&n, NOTE_ACCOUNT, i->account);
    note_number(&n, NOTE_MAILBOX, i->mailbox);
    note_number(&n, NOTE_UID, i->uid);
    trace_add(t, &n);
}

void notes_fetched(struct trace *t, const struct backend_client *client, uint64_t mailbox, const struct uid_set *uids)
{
    struct note n;
    if (!trace_wants(t))
        return;
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, CHANGE_FETCHED);
    note_number(&n, NOTE_MAILBOX, mailbox);
    client_note(&n, client);
    note_uids(&n, NOTE_UIDS, uids);
    trace_add(t, &n);
}

static void change_add(struct trace *t, const struct write *w, enum note_change change, const struct uid_set *uids)
{
    static struct uid_range all = {1, UINT32_MAX};
    static const struct uid_set every = {.ranges = &all, .n = 1};
    struct note n;
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, change);
    note_number(&n, NOTE_MAILBOX, change == CHANGE_DROPPED ? w->mailbox_r : w->mailbox);
    client_note(&n, w->op.client);
    if (change != CHANGE_DROPPED)
        note_uids(&n, NOTE_UIDS, uids ? uids : &every);
    if (change == CHANGE_COPIED || change == CHANGE_MOVED) {
        note_number(&n, NOTE_TARGET, w->target);
        note_uids(&n, NOTE_UIDS_TO, &w->uids_to_r);
    }
    trace_add(t, &n);
}

static void flags_changed(struct trace *t, const struct write *w)
{
    bool off = w->mode == STORE_REMOVE;
    struct uid_set changed = {0};
    if (w->uids && w->modified_r.n) { /* those were left alone (UNCHANGEDSINCE) */
        uid_set_copy(&changed, w->uids);
        uid_set_subtract(&changed, &w->modified_r);
    }
    const struct uid_set *uids = changed.ranges ? &changed : w->uids;
    if (w->flags & FLAG_SEEN && (!uids || uids->n))
        change_add(t, w, off ? CHANGE_UNREAD : CHANGE_READ, uids);
    if (w->flags & FLAG_DELETED && (!uids || uids->n))
        change_add(t, w, off ? CHANGE_UNMARKED : CHANGE_MARKED, uids);
    uid_set_close(&changed);
}

/* The one that went as another came. */
static void replaced(struct trace *t, const struct write *w)
{
    struct uid_range uid = {w->replaces, w->replaces};
    const struct write gone = {.op.client = w->op.client, .mailbox = w->replaces_in};
    change_add(t, &gone, CHANGE_EXPUNGED, &(struct uid_set){.ranges = &uid, .n = 1});
}

void notes_changed(struct trace *t, const struct write *w, int status)
{
    if (!trace_wants(t))
        return;
    if (w->kind == WRITE_STORE && status == 0)
        flags_changed(t, w);
    else if (w->kind == WRITE_COPY && w->uids_r.n && (status == 0 || w->move))
        change_add(t, w, w->move ? CHANGE_MOVED : CHANGE_COPIED, &w->uids_r);
    else if (w->kind == WRITE_APPEND && w->replaces && status == 0)
        replaced(t, w);
    else if (w->kind == WRITE_EXPUNGE && w->uids_r.n)
        change_add(t, w, CHANGE_EXPUNGED, &w->uids_r);
    else if (w->kind == WRITE_MAILBOX_DELETE && status == 0 && w->mailbox_r)
        change_add(t, w, CHANGE_DROPPED, NULL);
}
