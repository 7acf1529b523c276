/* Reading the messages that nothing else decides. Most take less time than the way to the pool and back, so they go there some at a
 * time, and a long one by itself; whoever else waits for the pool has his turn after a quarter of a megabyte. */
#include "protocol/imap/parse_job.h"
#include "protocol/imap/search.h"

enum { PIECE = 256 * 1024 };
_Static_assert((int)SEARCH_BATCH <= (int)READ_HINT_MAX, "a hint can name a whole batch");

void search_batch_close(struct search_batch *b)
{
    for (unsigned i = 0; i < b->n; i++) {
        bytes_unref(&b->candidates[i].summary);
        bytes_unref(&b->candidates[i].parsed);
    }
    imap_parse_close(&b->parse);
    body_reader_close(&b->body);
    bytes_unref(&b->octets);
    bytes_unref(&b->attached);
    search_look_close(&b->look);
    b->n = b->at = b->parsed = 0;
    b->size = 0;
    b->begun = b->asked = false;
}

bool search_batch_add(struct search_batch *b, const struct search_look *l, struct slice summary)
{
    b->candidates[b->n++] =
        (struct search_candidate){.info = l->info, .seq = l->seq, .known = l->known, .summary = bytes_copy(summary)};
    b->size += l->info.size;
    return b->n < SEARCH_BATCH && b->size < PIECE;
}

/* ---- on the pool ---- */

static void attached_begin(struct search_batch *b)
{
    struct backend *backend = b->backend;
    bytes_unref(&b->attached);
    if (!search_look_wants_attached(&b->look))
        return;
    b->attached = backend->mailbox->attached(backend, &b->look.info.hash, &b->text);
    if (b->attached == NULL)
        search_look_attached(&b->look, (struct slice){NULL, 0}, true);
}

/* A piece of it. Returns its octets. */
static uint64_t attached_read(struct search_batch *b)
{
    struct slice piece = slice_take(&b->text, PIECE);
    search_look_attached(&b->look, piece, b->text.n == 0);
    if (b->text.n == 0)
        bytes_unref(&b->attached);
    return piece.n;
}

static void candidate_begin(struct search_batch *b, const struct search_candidate *c)
{
    search_look_begin(&b->look, b->s, &c->info, c->seq);
    b->look.known = c->known;
    b->look.summary = bytes_slice(c->summary);
    b->look.parsed = bytes_slice(c->parsed);
    b->look.header_read = b->look.body_read = b->look.parsed.n > 0;
    b->look.has_summary = b->begun = true;
    attached_begin(b);
}

/* Most bodies are on this node. False: octets have to be asked for. */
static bool octets_read(struct search_batch *b)
{
    struct backend *backend = b->backend;
    struct slice octets;
    uint64_t at, end;
    if (!search_look_wants(&b->look, &at, &end))
        return false;
    bytes_unref(&b->octets);
    b->octets = backend->mailbox->body_here(backend, &b->look.info.hash, at, end - at, &octets);
    if (b->octets == NULL)
        return false;
    search_look_give(&b->look, at, end - at < octets.n ? slice_first(octets, (size_t)(end - at)) : octets);
    b->given = octets.n;
    return true;
}

/* They have been read now. */
static uint64_t given_spend(struct search_batch *b)
{
    uint64_t n = b->given;
    b->given = 0;
    return n;
}

/* Of the one at `at`. SEARCH_UNKNOWN: the piece is over, as *spent says, or octets are to be asked for. */
static enum search_verdict candidate_read(struct search_batch *b, uint64_t *spent)
{
    enum search_verdict v;
    while ((v = search_look_verdict(&b->look)) == SEARCH_UNKNOWN && *spent < PIECE) {
        bool in_header = !b->look.header_read;
        if (b->attached != NULL)
            *spent += attached_read(b);
        else if (search_look_read(&b->look)) {
            *spent += in_header && b->look.header_read ? 0 : PIECE;
        } else if (search_look_verdict(&b->look) == SEARCH_UNKNOWN) {
            *spent += given_spend(b);
            if (*spent < PIECE && !octets_read(b))
                break;
        }
    }
    return v;
}

bool search_batch_work(void *batch)
{
    struct search_batch *b = batch;
    uint64_t spent = 0;
    while (b->at < b->n && spent < PIECE) {
        struct search_candidate *c = &b->candidates[b->at];
        CRASH_MESSAGE(.hash = c->info.hash);
        if (!b->begun)
            candidate_begin(b, c);
        enum search_verdict v = c->is_refused ? SEARCH_NO : candidate_read(b, &spent);
        if (v == SEARCH_UNKNOWN)
            return spent >= PIECE;
        spent += given_spend(b);
        c->found = v == SEARCH_YES;
        b->begun = false;
        b->at++;
    }
    return b->at < b->n;
}

/* ---- on the loop ---- */

static size_t upcoming(void *arg, struct body_hash next_r[READ_HINT_MAX])
{
    const struct search_batch *b = arg;
    size_t n = 0;
    for (unsigned i = b->at + 1; i < b->n; i++)
        if (search_needs_message(b->s, &b->candidates[i].known))
            next_r[n++] = b->candidates[i].info.hash;
    return n;
}

static bool needs_field(void *arg, struct slice name)
{
    const struct search_batch *b = arg;
    return search_look_needs_field(&b->look, name);
}

struct read_hint search_batch_hint(struct search_batch *b)
{
    return (struct read_hint){.upcoming = upcoming, .needs_field = needs_field, .arg = b};
}

static void octets_want(struct search_batch *b);

static void worked(struct backend_op *op)
{
    struct search_batch *b = op->owner;
    if (!session_op_end(&b->im->s))
        return;
    if (op->status == 0 && b->at < b->n)
        octets_want(b);
    else
        b->done(b, op->status);
}

bool search_is_delegated(const struct search *s, const struct backend *b)
{
    return s->update != NULL && s->texts != NULL && b->mailbox->parse != NULL;
}

static void candidate_parsed(struct backend_op *op)
{
    struct search_batch *b = op->owner;
    if (!session_op_end(&b->im->s))
        return;
    struct search_candidate *c = &b->candidates[b->parsed++];
    c->parsed = op->status == 0 ? bytes_copy(buf_slice(&b->parse.result)) : NULL;
    c->is_refused = op->status == ERR_DENIED;
    search_batch_start(b);
}

void search_batch_start(struct search_batch *b)
{
    struct imap *im = b->im;
    if (b->parsed < b->n && search_is_delegated(b->s, b->backend)) {
        const struct search_candidate *c = &b->candidates[b->parsed];
        b->parse.op = (struct backend_op){.done = candidate_parsed, .owner = b};
        b->parse.hash = c->info.hash;
        b->parse.size = search_needs_message(b->s, &c->known) ? c->info.size : 0;
        imap_parse_search(im, &b->parse, b->s, bytes_slice(c->summary));
        return;
    }
    b->compute = (struct backend_compute){.op = {.done = worked, .owner = b}, .work = search_batch_work, .arg = b};
    session_op_begin(&im->s, &b->compute.op);
    im->s.backend->mailbox->compute(im->s.backend, &b->compute);
}

static void octets_ready(struct body_reader *body)
{
    struct search_batch *b = body->owner;
    if (body->status == 0) {
        octets_want(b);
    } else if (body->status == ERR_NOTFOUND) { /* expunged meanwhile */
        b->at++;
        b->begun = b->asked = false;
        search_batch_start(b);
    } else {
        b->done(b, body->status);
    }
}

/* Those that the pool did not find: it goes on when they are here. */
static void octets_want(struct search_batch *b)
{
    uint64_t at, end;
    struct slice octets = {NULL, 0};
    if (!b->asked || !body_hash_eq(&b->body.hash, &b->look.info.hash)) {
        body_reader_close(&b->body);
        body_reader_open(&b->body, &b->im->s, &b->look.info.hash, octets_ready, b);
        b->body.hint = search_batch_hint(b);
        b->body.alone = b->asked = true; /* alone: the verdict may be found any time */
    }
    if (search_look_wants(&b->look, &at, &end)) {
        octets = body_reader_at(&b->body, at, end);
        if (octets.n == 0)
            return;
    }
    search_look_give(&b->look, at, octets);
    search_batch_start(b);
}
