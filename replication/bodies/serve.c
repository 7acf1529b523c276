/* What peers ask of us: over the links that they dialled or, if those do not come through, over ours. */
#include "replication/bodies/internal.h"

#include "store/tiering.h"

enum { VERIFY_HERE_MAX = 128 * 1024 }; /* octets that take no longer to hash than another thread takes to wake */

struct receive {
    struct task task; /* to a reader and back */
    struct blob_append append;
    struct conn *c;
    uint64_t request;
    struct bytes *record;
    int status;
};

struct read_job {
    struct task task;
    struct list item; /* conn.reads, until it goes to a reader */
    struct conn *c;
    uint64_t request;
    struct body_hash hash;
    uint64_t from;
    struct bytes *record; /* or a piece */
    bool piece;
    bool hot_only; /* a background fetch */
    int status;
};

void conn_unref(struct conn *c)
{
    if (--c->refs == 0)
        mem_free(c);
}

void conn_answer(struct conn *c, uint64_t request, int status)
{
    uint8_t out[4];
    put_le32(out, (uint32_t)status);
    if (c->link)
        link_answer(c->link, request, slice_make(out, sizeof(out)), (struct slice){0});
}

/* ---- bodies to keep ---- */

static void receive_end(struct receive *r, int status)
{
    struct conn *c = r->c;
    c->receiving -= r->record->n;
    conn_answer(c, r->request, status);
    bytes_unref(&r->record);
    mem_free(r);
    conn_unref(c);
}

static void received(struct task *t)
{
    struct receive *r = container_of(container_of(t, struct blob_append, task), struct receive, append);
    r->c->b->outstanding--;
    if (r->append.status == ERR_IO)
        bulk_fatal(r->c->b, ERR_IO, "cannot append a message body");
    receive_end(r, r->append.status);
}

static void damaged(struct task *t)
{
    struct receive *r = container_of(t, struct receive, task);
    r->c->b->outstanding--;
    log_event(LOG_ERROR, "peer sent a damaged body, or one under a wrong name", LOG_U("peer", r->c->hello.node_id),
              LOG_E("error", r->status));
    receive_end(r, r->status);
}

/* Any thread. The checksums of record and link tell of damage; that these bytes are what their name says only
 * the hash does, and once stored under it wrong ones would be read, and given to others, as the message. */
static void verify_run(struct task *t)
{
    struct receive *r = container_of(t, struct receive, task);
    struct bulk *b = r->c->b;
    r->status = blob_record_verify(bytes_slice(r->record));
    r->append = (struct blob_append){.task = {.run = received}, .home = &b->loop.queue, .record = r->record};
    t->run = damaged;
    if (r->status == 0)
        blob_append(b->c.blobs, &r->append);
    else
        bulk_home(b, t);
}

static void body_receive(struct conn *c, uint64_t request, struct slice record)
{
    if (c->receiving > 0 && record.n > BULK_RECEIVE_MAX - c->receiving) {
        conn_answer(c, request, ERR_BUSY);
        return;
    }
    struct receive *r = mem_zalloc(sizeof(*r));
    r->c = c;
    r->request = request;
    r->record = link_keep(c->link, record);
    r->task.run = verify_run;
    c->refs++;
    c->receiving += record.n;
    c->b->outstanding++;
    if (blob_record_size(record) <= VERIFY_HERE_MAX)
        verify_run(&r->task);
    else
        bulk_read_post(c->b, &r->task);
}

/* ---- bodies to give ---- */

static void read_job_free(struct read_job *j)
{
    struct conn *c = j->c;
    bytes_unref(&j->record);
    mem_free(j);
    conn_unref(c);
}

static void reads_start(struct conn *c);

static void read_done(struct task *t)
{
    struct read_job *j = container_of(t, struct read_job, task);
    struct conn *c = j->c;
    uint8_t head[5];
    c->b->outstanding--;
    c->reads_running--;
    put_le32(head, (uint32_t)j->status);
    head[4] = j->piece;
    if (c->link)
        link_answer(c->link, j->request, slice_make(head, sizeof(head)),
                    j->status == 0 ? bytes_slice(j->record) : (struct slice){0});
    reads_start(c);
    read_job_free(j);
}

static bool is_in_bucket(struct bulk *b, const struct body_hash *hash)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(b->c.store, &v) != 0)
        return false;
    return store_body_is_in_bucket(v, hash);
}

/* A reader's thread. A peer that is replaying the log misses bodies that have gone cold since. ERR_STALE keeps it from
 * copying them, and from counting them as lost; it asks again until its own state has caught up. */
static void read_run(struct task *t)
{
    struct read_job *j = container_of(t, struct read_job, task);
    struct bulk *b = j->c->b;
    j->piece = j->from > 0 || blob_length(b->c.blobs, &j->hash) > BULK_GET_WHOLE_MAX;
    if (j->hot_only && is_in_bucket(b, &j->hash))
        j->status = ERR_STALE;
    else if (j->piece)
        j->status = blob_piece_read(b->c.blobs, &j->hash, j->from, &j->record);
    else
        j->status = blob_record_read(b->c.blobs, &j->hash, &j->record);
    t->run = read_done;
    bulk_home(b, t);
}

/* As many as may run; none while the peer does not take what it asked for before. */
static void reads_start(struct conn *c)
{
    while (c->link && c->reads_running < BULK_READS_MAX && !list_empty(&c->reads) &&
           link_queued(c->link) <= LINK_QUEUE_HIGH) {
        struct read_job *j = container_of(c->reads.next, struct read_job, item);
        list_remove(&j->item);
        c->reads_queued--;
        c->reads_running++;
        c->b->outstanding++;
        bulk_read_post(c->b, &j->task);
    }
}

static void body_get(struct conn *c, uint64_t request, struct slice payload)
{
    struct reader r = {.in = payload};
    struct slice hash = read_exact(&r, BODY_HASH_SIZE);
    uint64_t from = read_u64(&r);
    bool hot_only = read_u8(&r);
    if (r.failed || c->reads_queued >= BULK_READS_QUEUED_MAX) {
        conn_answer(c, request, r.failed ? ERR_PROTOCOL : ERR_BUSY);
        return;
    }
    struct read_job *j = mem_zalloc(sizeof(*j));
    j->task.run = read_run;
    j->c = c;
    j->request = request;
    memcpy(j->hash.b, hash.p, BODY_HASH_SIZE);
    j->from = from;
    j->hot_only = hot_only;
    c->refs++;
    c->reads_queued++;
    list_append(&c->reads, &j->item);
    reads_start(c);
}

/* ---- connections ---- */

static void conn_close(struct conn *c)
{
    struct link *l = c->link;
    const struct link *was = l;
    fetch_peer_down(c->b, l);
    c->link = NULL; /* what ends with it must not be sent on it again */
    if (c->accepted)
        link_close(&l);
    peer_left(c->b, c->hello.node_id, was);
    list_remove(&c->item);
    while (!list_empty(&c->reads)) {
        struct read_job *j = container_of(c->reads.next, struct read_job, item);
        list_remove(&j->item);
        read_job_free(j);
    }
    take_stop(c);
    if (c->export)
        export_stop(c->export);
    conn_unref(c);
}

void serve_frame(struct conn *c, uint8_t type, uint64_t request, struct slice payload)
{
    struct reader r = {.in = payload};
    switch (type) {
    case LINK_BODY_PUT:
        body_receive(c, request, payload);
        break;
    case LINK_BODY_PIECE:
        take_piece(c, request, payload);
        break;
    case LINK_BODY_DROP:
        take_drop(c, payload);
        break;
    case LINK_BODY_GET:
        body_get(c, request, payload);
        break;
    case LINK_STATE_GET: {
        uint64_t min_index = read_u64(&r);
        if (!r.failed)
            export_begin(c, request, min_index);
        break;
    }
    case LINK_STATE_ACK: {
        uint64_t taken = read_u64(&r);
        if (!r.failed && c->export)
            export_ack(c->export, request, taken);
        break;
    }
    case LINK_STATE_PART: /* what we asked for */
        fetch_part(c->b, c->link, request, payload);
        break;
    default: /* of a later version */
        break;
    }
}

void serve_drained(struct conn *c)
{
    reads_start(c);
    if (c->export)
        export_push(c->export);
}

struct conn *serve_begin(struct bulk *b, struct link *l, const struct link_hello *hello)
{
    struct conn *c = mem_zalloc(sizeof(*c));
    c->b = b;
    c->link = l;
    c->hello = *hello;
    c->refs = 1;
    list_init(&c->takes);
    list_init(&c->reads);
    list_append(&b->conns, &c->item);
    return c;
}

void serve_end(struct conn **c_r)
{
    struct conn *c = PTR_TAKE(*c_r);
    if (c)
        conn_close(c);
}

static void conn_frame(void *arg, struct link *l, uint8_t type, uint64_t request, struct slice payload)
{
    (void)l;
    serve_frame(arg, type, request, payload);
}

static void conn_down(void *arg, struct link *l, int status, const char *why)
{
    (void)l;
    (void)status;
    (void)why;
    conn_close(arg);
}

static void conn_drained(void *arg, struct link *l)
{
    struct conn *c = arg;
    (void)l;
    serve_drained(c);
    peer_flush(c->b, c->hello.node_id);
}

void serve_accepted(void *arg, struct link *l, const struct link_hello *hello)
{
    static const struct link_events EVENTS = {NULL, conn_frame, conn_down, conn_drained};
    struct conn *c = serve_begin(arg, l, hello);
    c->accepted = true;
    link_set_events(l, &EVENTS, c);
    peer_flush(c->b, hello->node_id);
    get_peer_up(c->b);
}

struct link *serve_link(const struct bulk *b, uint64_t id)
{
    LIST_EACH_OF(const struct conn, c, &b->conns, item)
        if (c->accepted && c->hello.node_id == id && c->link && link_is_up(c->link))
            return c->link;
    return NULL;
}

void serve_cut(struct bulk *b, uint64_t id)
{
    LIST_EACH_OF(struct conn, c, &b->conns, item)
        if (c->accepted && c->hello.node_id == id)
            conn_close(c);
}

/* A member that was removed is cut off, not only kept from coming back. */
void serve_members_changed(struct bulk *b)
{
    LIST_EACH_OF(struct conn, c, &b->conns, item) {
        if (!c->accepted)
            continue; /* bulk.c knows whom it dials */
        if (b->c.hello_ok && b->c.hello_ok(b->c.arg, &c->hello) != 0) {
            log_event(LOG_INFO, "peer cut off", LOG_U("peer", c->hello.node_id), LOG_S("link", "bulk"));
            conn_close(c);
        } else {
            link_recheck(c->link);
        }
    }
}

void serve_tick(struct bulk *b, int64_t now)
{
    LIST_EACH_OF(struct conn, c, &b->conns, item) {
        reads_start(c);
        take_tick(c, now);
        if (c->export)
            export_tick(c->export, now);
    }
}

void serve_stop(struct bulk *b)
{
    while (!list_empty(&b->conns))
        conn_close(container_of(b->conns.next, struct conn, item));
}
