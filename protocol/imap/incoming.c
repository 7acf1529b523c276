#include "protocol/imap/incoming.h"

static void room(void *arg)
{
    struct imap *im = arg;
    im->full = false;
    if (catenate_room(im))
        return;
    if (im->command == NULL && im->in.state != IMAP_IN_DECIDE)
        im->s.blocked = false;
    im->s.host->wake(im->s.host);
}

/* Hands repaired bytes of the last message to the backend, and frees them. False: the backend is full. */
static bool repaired_feed(struct imap *im, struct buf *bytes)
{
    struct incoming *all = im->incoming;
    bool has_room = buf_len(bytes) == 0 || im->s.backend->ops->body_feed(all->at[all->n - 1].in, buf_slice(bytes));
    buf_close(bytes);
    return has_room;
}

void incoming_feed(struct imap *im, struct slice bytes)
{
    struct buf repaired = {0};
    buf_reserve(&repaired, bytes.n);
    mime_repair_feed(&im->incoming->repair, bytes, &repaired);
    im->full = !repaired_feed(im, &repaired);
}

static void readers_close(struct incoming *all)
{
    mime_repair_close(&all->repair);
    mime_binary_scanner_free(&all->scanner);
}

void incoming_message_end(struct imap *im)
{
    struct incoming *all = im->incoming;
    struct buf rest = {0};
    if (all->scanner == NULL)
        return;
    mime_repair_end(&all->repair, &rest);
    (void)repaired_feed(im, &rest); /* nothing follows that could wait for room */
    const struct mime_binary_plan *plan = mime_binary_scanner_end(all->scanner);
    all->unconvertible |= all->converts && plan->incomplete;
    if (all->converts && plan->n > 0)
        im->s.backend->ops->body_convert(all->at[all->n - 1].in, mime_binary_encoder_new(plan, 0, plan->header_n));
    readers_close(all);
}

static void octets(struct imap_input *in, struct slice s)
{
    struct imap *im = container_of(in, struct imap, in);
    incoming_feed(im, s);
    im->s.blocked |= im->full;
}

struct incoming *incoming_of(struct imap *im)
{
    if (im->incoming == NULL)
        im->incoming = arena_alloc(&im->arena, sizeof *im->incoming);
    return im->incoming;
}

struct incoming_message *incoming_message(struct imap *im, unsigned i, bool binary)
{
    struct backend *b = im->s.backend;
    struct body_in_config c = {.client = &im->s.client, .room = room, .arg = im};
    struct incoming *all = incoming_of(im);
    ENSURE(i <= all->n && i < IMAP_BODIES_MAX);
    if (i == all->n) {
        incoming_message_end(im);
        all->at[all->n++].in = b->ops->body_begin(b, &c);
        /* IMAP can return a bare CR or LF, so those alone are no reason to convert a part. */
        all->scanner = mime_binary_scanner_new(MIME_BYTES_NUL);
        all->converts = binary;
        mime_repair_init(&all->repair, binary ? MIME_REPAIR_LITERAL8 : 0, all->scanner);
    }
    return &all->at[i];
}

void imap_message_begin(struct imap *im)
{
    /* Any later piece of a CATENATE may be a literal8, or a binary part that a URL names. */
    bool binary = im->in.literal_binary || im->incoming->next_catenated;
    struct incoming_message *m = incoming_message(im, im->incoming->next, binary);
    m->size += im->in.literal_size;
    im->in.body_octets = octets;
    imap_input_literal_body(&im->in);
}

void imap_messages_drop(struct imap *im)
{
    for (unsigned i = 0; im->incoming != NULL && i < im->incoming->n; i++)
        im->s.backend->ops->body_abandon(&im->incoming->at[i].in);
    if (im->incoming != NULL)
        readers_close(im->incoming);
    im->full = false;
}

void imap_messages_close(struct imap *im)
{
    imap_messages_drop(im);
    catenate_close(im);
    im->incoming = NULL;
}

/* ---- what a literal is ---- */

static const struct incoming_url *urls_copy(struct arena *to, const struct incoming_url *from)
{
    struct incoming_url *first = NULL, **at = &first;
    for (; from != NULL; from = from->next, at = &(*at)->next) {
        *at = arena_alloc(to, sizeof **at);
        **at = (struct incoming_url){.message = from->message, .text = arena_copy(to, from->text)};
    }
    return first;
}

static uint32_t replaced_uid(struct imap *im, const struct imap_command *c, struct imap_span number)
{
    struct imap_set set = {.spans = &number, .n = 1};
    AUTO(uid_set) uids = {};
    bool known = im->box != NULL && imap_set_resolve(&set, c->options & COMMAND_UID, &im->box->uids, NULL, &uids);
    return known && uids.n > 0 ? uids.ranges[0].first : 0;
}

static void target_keep(struct imap *im, const struct imap_command *c, const struct append *p)
{
    struct incoming *in = incoming_of(im);
    in->next = p->n - 1;
    in->resume = p->resume;
    in->next_catenated = p->catenated;
    if (im->in.body_n > 0 || im->bad_name)
        return;
    in->mailbox = arena_copy(&im->arena, p->name);
    in->replaces = c->run == imap_replace_run;
    in->replaced = in->replaces ? replaced_uid(im, c, p->replaces) : 0;
}

/* The command's own parser says where the text ends. What it makes of half a command is thrown away. */
bool incoming_expects(struct imap *im, const struct imap_command *c, struct imap_args *a,
                      const struct incoming_url **urls_r)
{
    struct arena kept = im->arena;
    im->arena = (struct arena){0};
    a->arena = &im->arena;
    bool expects = !c->parse(im, a) && a->message;
    const struct append *p = im->data;
    *urls_r = expects ? urls_copy(&kept, catenate_unread(im, p->urls)) : NULL;
    struct arena parsed = im->arena;
    im->arena = kept;
    if (expects)
        target_keep(im, c, p);
    arena_close(&parsed);
    im->data = NULL;
    im->said = (struct slice){NULL, 0};
    im->bad_name = false;
    return expects;
}

/* ---- whether it may come ---- */

static uint64_t size_so_far(const struct imap *im)
{
    uint64_t total = 0;
    for (unsigned i = 0; im->incoming != NULL && i < im->incoming->n; i++)
        total += im->incoming->at[i].size;
    return total;
}

const char *incoming_refusal(struct imap *im, uint64_t more)
{
    uint64_t total = size_so_far(im);
    if (total > im->limits->message_max || more > im->limits->message_max - total)
        return imap_over(im, "NO [TOOBIG] ", im->limits->message_max,
                         "bytes of messages in a command (limits.message_size_mb)");
    int status = im->s.backend->ops->admit(im->s.backend, &im->s.client, more);
    if (status == ERR_NOSPACE)
        return "NO [UNAVAILABLE] No space left on the server, try again later";
    return status != 0 ? "NO [UNAVAILABLE] Server is busy, try again later" : NULL;
}

static bool fits(uint64_t has, uint64_t more, uint64_t max)
{
    return max == 0 || (has <= max && more <= max - has);
}

/* What the mailbox's owner holds more afterwards counts (RFC 8508 3.3). Who may not write there learns nothing of it. */
static int quota_check(struct imap *im, struct backend_view *v)
{
    const struct incoming *in = im->incoming;
    struct mailbox_info to, from;
    struct message_info old = {0};
    struct quota_info q;
    if (in->mailbox.n == 0 || v->ops->mailbox_find(v, in->mailbox, &to) != 0 || !to.selectable ||
        !(to.rights & RIGHT_INSERT) || v->ops->quota(v, to.account, &q) != 0)
        return 0;
    if (to.use == USE_DRAFTS || to.use == USE_SENT) /* the store decides on their allowance */
        return 0;
    if (in->replaces && (in->replaced == 0 || v->ops->mailbox_get(v, im->box->id, &from) != 0 ||
                         v->ops->message_get(v, from.id, in->replaced, &old) != 0))
        return 0;
    bool within = in->replaces && from.account == to.account;
    uint64_t size = size_so_far(im) + im->in.literal_size, freed = within ? old.size : 0;
    if (size <= freed)
        return 0;
    if (!fits(q.bytes, size - freed, q.bytes_max))
        return ERR_QUOTA;
    return fits(q.messages, within ? 0 : in->next + 1, q.messages_max) ? 0 : ERR_MESSAGES;
}

int incoming_quota_check(struct imap *im)
{
    struct backend_view *v = imap_view(im);
    int status = quota_check(im, v);
    v->ops->close(v);
    return status;
}
