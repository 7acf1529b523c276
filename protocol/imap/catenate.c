/* CATENATE (RFC 4469): pieces of messages that are here go into new ones, a portion at a time, as the backend takes them. */
#include "base/arena_take.h"
#include "base/percent.h"
#include "base/trim.h"
#include "protocol/body.h"
#include "protocol/imap/incoming.h"
#include "protocol/imap/layout.h"
#include "protocol/imap/url.h"

enum { PORTION = 64 * 1024 };

struct catenate {
    const struct incoming_url *url; /* is being read; NULL: none is */
    unsigned done_n;                /* of the command's URLs that many are read */
    void (*done)(struct imap *im, const char *refusal);
    bool synced, syncing;
    struct backend_sync sync;
    bool opened, ready; /* the URL's message is found; the length of what the URL names is known */
    struct imap_url parsed;
    struct body_reader body;
    struct section section;
};

static void pump(struct imap *im);

static void url_close(struct catenate *c)
{
    section_close(&c->section);
    body_reader_close(&c->body);
    c->opened = c->ready = false;
}

void catenate_close(struct imap *im)
{
    if (im->incoming != NULL && im->incoming->catenate != NULL)
        url_close(im->incoming->catenate);
}

/* ---- the end ---- */

static bool end(struct imap *im, struct catenate *c, const char *refusal)
{
    void (*done)(struct imap *, const char *) = c->done;
    url_close(c);
    c->url = NULL;
    c->done = NULL;
    done(im, refusal);
    return false;
}

/* The URL as a response code may have it (RFC 4469 5). */
static bool bad_url(struct imap *im, struct catenate *c)
{
    struct buf text = {0};
    buf_append_str(&text, "NO [BADURL ");
    percent_encode(c->url->text, PERCENT_UNRESERVED "!\"#$%&'()*+,/:;<=>?@[^`{|}", &text);
    buf_append_str(&text, "] Message or part not found");
    const char *refusal = arena_take_str(&im->arena, &text);
    return end(im, c, refusal);
}

/* ---- which message ---- */

static void synced(struct backend_op *op)
{
    struct imap *im = op->owner;
    if (!session_op_end(&im->s))
        return;
    im->incoming->catenate->syncing = false;
    imap_pause(im, pump);
}

/* The client may have seen it through another node. */
static void sync_start(struct imap *im, struct catenate *c)
{
    c->synced = c->syncing = true;
    c->sync = (struct backend_sync){.op = {.done = synced, .owner = im}};
    session_op_begin(&im->s, &c->sync.op);
    im->s.backend->ops->sync(im->s.backend, &c->sync);
}

/* A relative URL is one of the selected mailbox's neighbours (RFC 3986 5.2.3). */
static struct slice full_name(struct imap *im, const struct imap_url *u, const struct mailbox_info *selected)
{
    struct slice stored;
    if (im->inbox_prefix) /* a URL has no levels then */
        return imap_layout_read(im, true, u->mailbox, &stored) == 0 ? stored : u->mailbox;
    const size_t n = last_part_start(selected->name, '/');
    if (u->absolute || n == 0)
        return u->mailbox;
    struct buf name = {0};
    buf_append_slice(&name, slice_first(selected->name, n));
    buf_append_slice(&name, u->mailbox);
    return arena_take(&im->arena, &name);
}

static int find(struct imap *im, struct backend_view *v, const struct imap_url *u, struct message_info *m,
                struct slice *summary_r)
{
    struct mailbox_info box = {0};
    int status = im->box != NULL ? v->ops->mailbox_get(v, im->box->id, &box) : 0;
    if (u->mailbox.n > 0)
        status = v->ops->mailbox_find(v, full_name(im, u, &box), &box);
    if (status != 0 || !box.selectable || (u->uidvalidity != 0 && u->uidvalidity != box.uidvalidity))
        return ERR_NOTFOUND;
    status = v->ops->message_get(v, box.id, u->uid, m);
    if (status == 0 && im->s.backend->mailbox->given) /* the client can read or send the new message instead */
        im->s.backend->mailbox->given(&im->s, ACT_CONTENT, box.id, &(struct given_message){m->email_id, m->uid}, 1);
    return status != 0 ? status : v->ops->summary(v, m->email_id, summary_r);
}

static void body_ready(struct body_reader *body)
{
    imap_pause(body->owner, pump);
}

static bool url_open(struct imap *im, struct catenate *c)
{
    struct message_info m;
    struct slice summary;
    if (!imap_url_read(&im->arena, c->url->text, &c->parsed))
        return bad_url(im, c);
    struct backend_view *v = imap_view(im);
    int status = find(im, v, &c->parsed, &m, &summary);
    CRASH_MESSAGE(.content = status == 0 ? m.email_id : 0);
    if (status == 0)
        section_open(&c->section, &c->parsed.item, summary, m.size);
    v->ops->close(v);
    if (status != 0 && !c->synced) {
        sync_start(im, c);
        return false;
    }
    if (status != 0 || c->section.status != 0)
        return bad_url(im, c);
    body_reader_open(&c->body, &im->s, &m.hash, body_ready, im);
    c->body.alone = true; /* it may end at any portion */
    c->opened = true;
    return true;
}

/* ---- its octets ---- */

/* The reader lacks octets: they come later, or the end has come. */
static bool lacks(struct imap *im, struct catenate *c)
{
    if (c->body.status == ERR_NOTFOUND) /* expunged meanwhile */
        return bad_url(im, c);
    return c->body.status != 0 && end(im, c, "NO [UNAVAILABLE] Message is temporarily unavailable, try again later");
}

/* Some header fields. */
static bool make(struct imap *im, struct catenate *c)
{
    struct section *s = &c->section;
    if (s->n > 0 && s->left.n == 0) {
        struct slice octets = body_reader_at(&c->body, s->at, s->at + s->n);
        if (octets.n == 0)
            return lacks(im, c);
        section_take(s, slice_first(octets, PORTION));
    }
    section_step(s);
    return true;
}

static bool url_measure(struct imap *im, struct catenate *c)
{
    section_start(&c->section);
    const char *refusal = incoming_refusal(im, c->section.owed);
    if (refusal != NULL)
        return end(im, c, refusal);
    incoming_message(im, c->url->message, true)->size += c->section.owed;
    c->ready = true;
    return true;
}

static bool portion(struct imap *im, struct catenate *c)
{
    struct slice octets;
    if (!section_give(&c->section, &c->body, PORTION, &octets))
        return lacks(im, c);
    if (octets.n > 0)
        incoming_feed(im, octets);
    return true;
}

/* ---- the whole ---- */

/* False: it goes on when something has come, or it has ended. */
static bool step(struct imap *im, struct catenate *c)
{
    if (im->full || c->syncing || c->body.asking)
        return false;
    if (c->url == NULL)
        return end(im, c, NULL);
    if (imap_is_spent(im))
        return end(im, c, imap_spent_text(im));
    if (!c->opened)
        return url_open(im, c);
    if (c->section.work != SECTION_READY)
        return make(im, c);
    if (!c->ready)
        return url_measure(im, c);
    if (c->section.owed > 0)
        return portion(im, c);
    url_close(c);
    c->url = c->url->next;
    c->done_n++;
    return true;
}

static void pump(struct imap *im)
{
    struct catenate *c = im->incoming->catenate;
    while (step(im, c))
        if (session_turn_over(&im->s)) {
            imap_pause(im, pump);
            return;
        }
}

bool catenate_room(struct imap *im)
{
    const struct catenate *c = im->incoming != NULL ? im->incoming->catenate : NULL;
    if (c == NULL || c->done == NULL)
        return false;
    imap_pause(im, pump);
    return true;
}

const struct incoming_url *catenate_unread(const struct imap *im, const struct incoming_url *urls)
{
    unsigned done = im->incoming != NULL && im->incoming->catenate != NULL ? im->incoming->catenate->done_n : 0;
    for (; done > 0; done--)
        urls = urls->next;
    return urls;
}

void catenate_begin(struct imap *im, const struct incoming_url *urls,
                    void (*done)(struct imap *im, const char *refusal))
{
    struct incoming *in = incoming_of(im);
    if (in->catenate == NULL) {
        in->catenate = arena_alloc(&im->arena, sizeof *in->catenate);
        im->s.client.used_us = 0; /* what came before was for other commands */
    }
    in->catenate->url = urls;
    in->catenate->done = done;
    imap_pause(im, pump);
}
