/* The target's side of the copy (copy.h). Main loop. */
#include "node/pairing/move/check.h"
#include "node/pairing/move/copy.h"
#include "node/pairing/move/secrets.h"
#include "store/command_of.h"
#include "store/ownership.h"

struct receiving {
    struct pair_request *request;
    int (*read)(struct receiving *x, struct store_view *v);
    char domain[256];
    struct slice content; /* the offer or page */
    struct pair_receipts receipts;
    struct buf answer, wanted, sealed;
    Merlion__MirrorPage op;
    Merlion__Body bodies[MIRROR_PAGE_ITEMS], *body_list[MIRROR_PAGE_ITEMS];
};

static int incoming_read(void *arg, struct store_view *v)
{
    struct receiving *x = arg;
    const struct ownership o = store_ownership(v, slice_str(x->domain));
    store_view_show_copies(v);
    if (o.state == OWNERSHIP_INCOMING && o.peer == x->op.peer && o.move == x->op.move)
        return x->read(x, v);
    return err_set(&x->request->why, ERR_CONFLICT, "it is not receiving this domain");
}

static int receiving_begin(struct receiving *x)
{
    struct pair_request *r = x->request;
    struct reader in = {.in = r->payload};
    const struct slice domain = read_bytes(&in, sizeof x->domain - 1);
    merlion__mirror_page__init(&x->op);
    x->op.domain = x->domain;
    x->op.peer = r->cluster;
    x->op.move = read_u64(&in);
    x->content = read_bytes(&in, MIRROR_REQUEST_MAX);
    x->receipts.list = in.in;
    if (in.failed || domain.n == 0 || in.in.n > MIRROR_REQUEST_MAX)
        return ERR_PROTOCOL;
    memcpy(x->domain, domain.p, domain.n);
    int rc = frame_sync(r->job);
    return rc ? rc : pair_job_read(r->job, incoming_read, x);
}

static int receiving_end(struct receiving *x, int status)
{
    buf_put_bytes(&x->request->reply, buf_slice(&x->answer));
    buf_append_slice(&x->request->reply, buf_slice(&x->wanted));
    buf_close(&x->answer);
    buf_close(&x->wanted);
    buf_close(&x->sealed);
    return status;
}

static int offer_compare(struct receiving *x, struct store_view *v)
{
    return mirror_compare(v, slice_str(x->domain), move_secrets_open(x->request->services->replication), x->content,
                          &x->answer);
}

int move_offer_receive(struct pair_request *r)
{
    struct receiving x = {.request = r, .read = offer_compare};
    return receiving_end(&x, receiving_begin(&x));
}

static int page_prepare(struct receiving *x, struct store_view *v)
{
    struct pair_request *r = x->request;
    struct mirror_body needed[MIRROR_PAGE_ITEMS];
    const int rc = move_space_check(r->services, r->arg, &r->why);
    const int count = rc ? rc : mirror_page_bodies(v, slice_str(x->domain), x->content, needed);
    if (count < 0)
        return count;
    for (int i = 0; i < count; i++) {
        merlion__body__init(&x->bodies[i]);
        x->body_list[i] = &x->bodies[i];
        if (!pair_receipt_find(r, &x->receipts, &needed[i], &x->bodies[i]))
            buf_append(&x->wanted, needed[i].hash.b, BODY_HASH_SIZE);
    }
    x->op.bodies = x->body_list;
    x->op.n_bodies = (size_t)count;
    return buf_len(&x->wanted) ? 0
                               : mirror_page_seal(x->content, move_secrets_seal(r->services->replication), &x->sealed);
}

static int page_commit(struct receiving *x)
{
    struct pair_request *r = x->request;
    const Merlion__Result *result;
    Merlion__Command command = COMMAND_OF(MIRROR_PAGE, mirror_page, &x->op);
    x->op.page = (ProtobufCBinaryData){buf_len(&x->sealed), (uint8_t *)buf_slice(&x->sealed).p};
    do {
        const int rc = frame_commit(r->job, &command, &result, &r->why);
        if (rc)
            return rc;
    } while (result->next);
    mirror_page_answer(result, &x->answer);
    for (size_t i = 0; i < x->op.n_bodies && !pair_receipts_hold(r, &x->receipts); i++)
        buf_append(&x->wanted, x->bodies[i].hash.data, BODY_HASH_SIZE);
    return 0;
}

int move_page_receive(struct pair_request *r)
{
    struct receiving x = {.request = r, .read = page_prepare};
    const int rc = receiving_begin(&x);
    return receiving_end(&x, rc || buf_len(&x.wanted) ? rc : page_commit(&x));
}
