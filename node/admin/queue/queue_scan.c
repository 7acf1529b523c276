/* All of the queue that the arguments of a call name. On the compute pool: a queue may be long. */
#include "base/split.h"
#include "node/admin/common/mail.h"
#include "node/identity/access/access.h"
#include "node/admin/queue/queue.h"
#include "node/identity/directory/domain_tenure.h"
#include "protocol/mime/idn.h"
#include "store/command.pb-c.h"
#include "store/queue_handover.h"
#include "store/waiting.h"
#include "protocol/admin/duration.h"

enum { SHOWN_TEXT_MAX = 300 };

const char *const queue_state_names[] = {
    [QUEUE_WAITING] = "waiting", [QUEUE_LEASED] = "delivering", [QUEUE_HELD] = "held"};

/* At most max octets, whole characters. */
static struct slice text_cut(struct slice s, size_t max)
{
    if (s.n <= max)
        return s;
    while (max > 0 && (s.p[max] & 0xc0) == 0x80)
        max--;
    return slice_first(s, max);
}

json_t *queue_json_holder(struct store_view *v, uint64_t node)
{
    struct store_member m;
    if (node == QUEUE_PARKED)
        return json_string("(moving)");
    return store_member_get(v, node, &m) == 0 ? admin_text(m.name) : number(node);
}

struct leg_reader {
    struct store_view *view;
    const struct principal *principal;
    struct queue_recipients *to;
    struct slice via; /* of a hidden recipient */
    bool any_shown;
};

static void recipient_show(struct queue_recipients *to, struct slice address)
{
    to->found = to->found || idn_is_same(address, to->wanted);
    if (to->list)
        json_array_append_new(to->list, admin_text(address));
}

static bool recipient_read(void *arg, unsigned place, const struct store_queue_recipient *r)
{
    struct leg_reader *k = arg;
    (void)place;
    if (r->via.n > 0 && access_is_confined(k->principal) &&
        (r->crossed || !access_reaches(k->view, k->principal, r->via))) {
        k->via = r->via;
        return true;
    }
    k->any_shown = true;
    recipient_show(k->to, r->address);
    return true;
}

void queue_recipients_read(struct store_view *v, const struct principal *p, const struct store_queue_leg *l,
                           struct queue_recipients *to)
{
    struct store_account account;
    struct leg_reader k = {.view = v, .principal = p, .to = to};
    to->destination = l->destination;
    if (store_account_get(v, waiting_account(l->destination), &account) == 0) {
        recipient_show(to, account.address);
        return;
    }
    store_queue_recipient_each(v, l->item, l->leg, recipient_read, &k);
    to->has_hidden = k.via.n > 0;
    if (k.any_shown) /* the alias is left out, since the others tell where its target is */
        return;
    recipient_show(to, k.via);
    to->destination = SLICE_LITERAL("");
}

/* The replies of an attempt for the recipients that are still queued. */
struct last_replies {
    const struct store_queue_leg *leg;
    struct slice wanted; /* only this recipient's; empty: all */
    unsigned n;
    struct slice first; /* the view's */
    struct buf named;   /* "ADDRESS: REPLY; ADDRESS: REPLY" */
};

static bool names_have(struct slice names, struct slice wanted)
{
    while (names.n)
        if (idn_is_same(split_next(&names, 0), wanted))
            return true;
    return false;
}

static bool reply_see(void *arg, const struct store_queue_reply *r)
{
    struct last_replies *last = arg;
    bool stays = r->kind == MERLION__QUEUE_REPLY__KIND__DEFERRED ||
                 (r->kind == MERLION__QUEUE_REPLY__KIND__FAILED && last->leg->unreported);
    if (!stays || (last->wanted.n && !names_have(r->recipients, last->wanted)))
        return true;
    if (last->n++ == 0)
        last->first = r->text;
    else
        buf_append_str(&last->named, "; ");
    size_t name_n = slice_find(r->recipients, 0);
    buf_append_slice(&last->named, slice_first(r->recipients, name_n));
    buf_append_str(&last->named, name_n < r->recipients.n ? " and others: " : ": ");
    buf_append_slice(&last->named, r->text);
    return last->n < 2 || buf_len(&last->named) < SHOWN_TEXT_MAX;
}

static const char *waiting_reply(struct store_view *v, const struct store_queue_leg *l)
{
    struct store_account account;
    char name[WAITING_DESTINATION_SIZE];
    if (store_account_get(v, waiting_account(l->destination), &account))
        return "5.2.2 the user was removed: bounces when it expires";
    return slice_eq(l->destination, waiting_destination(account.id, true, name))
               ? "5.2.2 over quota, and too much is waiting: bounces"
               : "4.2.2 over quota: delivered when the mailbox has room";
}

/* Replies that differ are each shown with their recipient. */
static json_t *reply_json(const struct queue_scan *s, const struct store_queue_leg *l)
{
    struct last_replies last = {.leg = l, .wanted = s->filter.recipient, .first = SLICE_LITERAL("")};
    if (s->item.flags & QUEUE_LOCAL)
        return json_string(waiting_reply(s->view, l));
    if ((s->item.flags & QUEUE_QUARANTINED) && l->attempts == 0)
        return json_string("quarantined: suspected spam or a mail loop, forwarded only if released");
    uint32_t finished = l->state == QUEUE_LEASED ? l->attempts - 1 : l->attempts;
    store_queue_reply_each(s->view, l->item, l->leg, finished, reply_see, &last);
    json_t *text = admin_text(text_cut(last.n > 1 ? buf_slice(&last.named) : last.first, SHOWN_TEXT_MAX));
    buf_close(&last.named);
    return text;
}

static bool leg_matches(struct queue_scan *s, const struct store_queue_leg *l)
{
    const struct queue_filter *f = &s->filter;
    struct queue_recipients to = {.wanted = f->recipient};
    if (f->state.n && !slice_eq(slice_str(queue_state_names[l->state]), f->state))
        return false;
    if (!f->recipient.n && !f->domain.n)
        return true;
    queue_recipients_read(s->view, &s->call->principal, l, &to);
    return (!f->domain.n || slice_ieq(to.destination, f->domain)) && (!f->recipient.n || to.found);
}

static void leg_row(struct queue_scan *s, const struct store_queue_leg *l)
{
    const struct store_queue_item *i = &s->item;
    struct queue_recipients to = {.list = json_array()};
    queue_recipients_read(s->view, &s->call->principal, l, &to);
    json_t *row = json_pack(
        "{s:o, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "id", number(i->id), "leg", number(l->leg),
        "destination", admin_text(to.destination), "state", queue_state_names[l->state], "attempts",
        number(l->attempts), "received_ms", json_integer(i->received_ms), "next_ms",
        l->state == QUEUE_WAITING ? json_integer(l->due_ms) : json_null(), "size", number(i->size - i->skip), "sender",
        admin_text(i->sender), "recipients", to.list, "reply", to.has_hidden ? json_string("") : reply_json(s, l));
    json_object_set_new(row, "node", l->state == QUEUE_LEASED ? queue_json_holder(s->view, l->holder) : json_null());
    json_object_set_new(row, "quarantined", json_boolean(i->flags & QUEUE_QUARANTINED));
    json_array_append_new(s->rows, row);
}

/* The account that the item waits for, or else its submitter. */
static bool owner_find(struct store_view *v, const struct store_queue_item *item, struct store_account *account_r)
{
    struct store_queue_leg l;
    bool waits = (item->flags & QUEUE_LOCAL) && store_queue_leg(v, item->id, 1, &l) == 0;
    return store_account_get(v, waits ? waiting_account(l.destination) : item->account, account_r) == 0;
}

/* Counts the item if it is spared. */
static bool item_spare(struct queue_scan *s)
{
    struct store_account owner;
    if (!s->spares_held || !(s->item.flags & QUEUE_LOCAL) || !owner_find(s->view, &s->item, &owner) || !owner.held)
        return false;
    s->spared++;
    s->shows_hold |= access_sees_hold(&s->call->principal, owner.id);
    return true;
}

static void item_found(struct queue_scan *s)
{
    if (!s->taken && !item_spare(s))
        buf_append(&s->found, &(struct queue_found){s->item.id, s->item.legs}, sizeof(struct queue_found));
    s->taken = true;
}

static void leg_see(void *arg, const struct store_queue_leg *l)
{
    struct queue_scan *s = arg;
    if (!leg_matches(s, l))
        return;
    item_found(s);
    if (s->rows && s->matched < s->limit)
        leg_row(s, l);
    s->matched++;
}

struct reach {
    struct store_view *view;
    const struct principal *principal;
    int64_t received_ms, stored_ms;
    bool has_submitter; /* within reach */
    bool any, all;
};

static bool recipient_reach(void *arg, unsigned place, const struct store_queue_recipient *r)
{
    struct reach *k = arg;
    (void)place;
    k->any = true;
    k->all = r->alias.n ? access_reaches(k->view, k->principal, r->alias) &&
                              domain_tenure_covers(k->view, r->alias, k->received_ms, k->stored_ms)
                        : k->has_submitter;
    return k->all;
}

static bool leg_reach(void *arg, const struct store_queue_leg *l)
{
    struct reach *k = arg;
    store_queue_recipient_each(k->view, l->item, l->leg, recipient_reach, k);
    return k->all;
}

bool queue_item_in_reach(struct store_view *v, const struct principal *p, const struct store_queue_item *item)
{
    struct store_account submitter;
    struct reach k = {.view = v, .principal = p, .received_ms = item->received_ms, .all = true};
    if (!access_is_confined(p))
        return true;
    k.stored_ms = item->flags & QUEUE_ADOPTED ? INT64_MAX : item->received_ms;
    k.has_submitter = owner_find(v, item, &submitter) && access_reaches(v, p, submitter.address);
    if (item->flags & QUEUE_LOCAL)
        return k.has_submitter;
    store_queue_leg_each(v, item->id, leg_reach, &k);
    return k.any && k.all;
}

/* A scan without rows is for a change, which must also spare the mail of the principal's peers and superiors. */
static bool item_is_allowed(const struct queue_scan *s, const struct store_queue_item *i)
{
    const struct principal *p = &s->call->principal;
    struct store_account submitter;
    if (!queue_item_in_reach(s->view, p, i))
        return false;
    return s->rows || p->role == ROLE_ADMINISTRATOR || !owner_find(s->view, i, &submitter) ||
           !access_reaches(s->view, p, submitter.address) || access_manages(s->view, p, &submitter);
}

/* False: its legs need not be looked at. */
static bool item_see(void *arg, const struct store_queue_item *i)
{
    struct queue_scan *s = arg;
    const struct queue_filter *f = &s->filter;
    if (i->received_ms >= f->received_before)
        return false;
    if (i->flags & QUEUE_QUARANTINED ? f->without_quarantined : f->only_quarantined)
        return false;
    if (f->sender.n && !(f->user && i->account == f->user) &&
        !idn_is_same(i->sender, slice_eq(f->sender, SLICE_LITERAL("<>")) ? slice_make(NULL, 0) : f->sender))
        return false;
    struct store_account other;
    if (f->without_barred && f->user && i->account && i->account != f->user &&
        (store_account_get(s->view, i->account, &other) || other.state != ACCOUNT_ACTIVE))
        return false;
    if (!item_is_allowed(s, i))
        return false;
    s->item = *i;
    s->taken = false;
    if (f->domain.n || f->state.n || f->recipient.n || (s->rows && s->matched < s->limit))
        return true;
    item_found(s);
    s->matched += i->legs;
    return false;
}

static bool leg_look(void *arg, const struct store_queue_leg *l)
{
    leg_see(arg, l);
    return true;
}

static void scan_work(struct compute_job *job)
{
    struct queue_scan *s = container_of(job, struct queue_scan, job);
    struct store_queue_item item;
    struct store_account user;
    s->status = store_view_open(s->call->host->services->store, &s->view);
    if (s->status)
        return;
    if (s->filter.sender.n && access_reaches(s->view, &s->call->principal, s->filter.sender) &&
        store_account_find(s->view, s->filter.sender, &user) == 0)
        s->filter.user = user.id;
    for (size_t i = 0; i < s->filter.id_n; i++)
        if (store_queue_item(s->view, s->filter.ids[i], &item) == 0 && item_see(s, &item))
            store_queue_leg_each(s->view, item.id, leg_look, s);
    if (s->filter.id_n == 0)
        store_queue_walk(s->view, item_see, leg_see, s);
    store_view_close(&s->view);
}

static void scan_done(struct task *t)
{
    struct queue_scan *s = container_of(t, struct queue_scan, job.task);
    s->done(s);
}

void queue_scan_free(struct queue_scan *s)
{
    json_decref(s->rows);
    buf_close(&s->found);
    mem_free(s);
}

/* 0, or the call has failed. */
static int ids_take(struct admin_call *c, struct queue_scan *s)
{
    const char *given[QUEUE_IDS_MAX + 1];
    size_t n = admin_arg_list(&c->request, "ids", given, QUEUE_IDS_MAX + 1);
    for (size_t i = 0; i < n && i < QUEUE_IDS_MAX; i++)
        if (slice_u64(slice_str(given[i]), UINT64_MAX, &s->ids[i])) {
            admin_fail(c, ERR_INVALID, "see: mailctl queue list", "invalid queue ID: %s", given[i]);
            return ERR_INVALID;
        }
    if (n > QUEUE_IDS_MAX) {
        admin_fail(c, ERR_TOOBIG, NULL, "at most %d queue IDs are allowed", QUEUE_IDS_MAX);
        return ERR_TOOBIG;
    }
    s->filter.ids = s->ids;
    s->filter.id_n = n;
    return 0;
}

/* Neither makes a filter empty, which would select everything. */
static struct slice without_last_dot(struct slice s)
{
    return slice_first(s, s.n - (s.n > 1 && s.p[s.n - 1] == '.'));
}

static struct slice without_first_at(struct slice s)
{
    return slice_from(s, s.n > 1 && s.p[0] == '@');
}

static int filter_take(struct admin_call *c, struct queue_scan *s)
{
    struct queue_filter *f = &s->filter;
    int64_t age = 0;
    struct slice older = slice_str(arg(c, "older_than"));
    *f = (struct queue_filter){
        .sender = without_last_dot(slice_str(arg(c, "sender"))),
        .recipient = without_last_dot(slice_str(address_ascii(slice_str(arg(c, "recipient")), s->recipient))),
        .domain = without_first_at(without_last_dot(slice_str(arg(c, "domain")))),
        .state = slice_str(arg(c, "state")),
        .only_quarantined = admin_arg_bool(&c->request, "quarantined"),
        .received_before = INT64_MAX};
    if (older.n && duration_parse(older, DURATION_MAX_MS, &age)) {
        admin_fail(c, ERR_INVALID, NULL, "invalid age %.*s: expected a duration such as 90s, 10m, 4h or 2d",
                   (int)older.n, (const char *)older.p);
        return ERR_INVALID;
    }
    if (older.n)
        f->received_before = replication_trusted_ms(c->host->services->replication) - age;
    return ids_take(c, s);
}

/* NULL: the call has failed. */
struct queue_scan *queue_scan_new(struct admin_call *c, void (*done)(struct queue_scan *s))
{
    struct queue_scan *s = mem_zalloc(sizeof *s);
    s->call = c;
    s->done = done;
    s->job = (struct compute_job){.task.run = scan_done, .home = &c->host->loop->queue, .work = scan_work};
    if (filter_take(c, s) == 0)
        return s;
    queue_scan_free(s);
    return NULL;
}

void queue_scan_start(struct queue_scan *s)
{
    compute_submit(s->call->host->services->compute, &s->job);
}
