/* The spam filter and the milters of the target `inbound`, in place of their clients, which have targets of their own. Each reads the
 * message piece by piece, and then gives the answer of the last directive.
 *
 *   #!rspamd JSON      its response. One that is not valid is a failure
 *   #!milter LETTERS   what each of two milters does: h adds a field, m changes one, b and B send a little or much of a new body,
 *                      q quarantines, r refuses, t defers, x fails; e at the start answers without reading the body */
#include "node/transport/inbound/checks/internal.h"
#include "tests/fuzz/inbound.h"

enum { MILTERS = 2, LETTERS_MAX = 6 };

static struct checks *checks;
static struct filter *filter;
static struct slice response, letters;

static void filter_continue(struct filter_call *c)
{
    if (c->left > 0) {
        c->next(c);
        return;
    }
    filter_response_feed(&c->response, response);
    c->status = c->status ? c->status : filter_answer_read(&c->response, &c->answer);
    filter_response_close(&c->response);
    c->done(c);
}

/* Returns the bytes that are left after it. */
static uint64_t piece_take(struct bytes *piece, uint64_t left, int *status_r)
{
    ENSURE(!piece || (piece->n > 0 && piece->n <= left));
    *status_r = piece ? 0 : ERR_UNAVAILABLE;
    left = piece ? left - piece->n : 0;
    bytes_unref(&piece);
    return left;
}

REPLACE(void, filter_ask, struct filter *f, struct filter_call *c)
{
    c->left = c->mail.body_n;
    filter_continue(c);
}

REPLACE(void, filter_piece, struct filter_call *c, struct bytes *piece)
{
    c->left = piece_take(piece, c->left, &c->status);
    filter_continue(c);
}

static void header_change(struct milter_call *c, struct milter_packet packet)
{
    c->changes++;
    c->unfit = c->unfit || milter_header_change(&packet, c->header) != 0;
}

static void body_replace(struct milter_call *c, size_t size)
{
    static uint8_t body[70 * 1024];
    for (size_t i = 0; i < size; i++)
        body[i] = i % 61 == 60 ? '\n' : (uint8_t)('0' + i * i % 73);
    c->replaces = true;
    c->unfit = c->unfit || !c->new_body;
    if (!c->unfit)
        c->new_body(c, slice_make(body, size));
}

static void letter_run(struct milter_call *c, uint8_t letter)
{
    if (letter == 'h')
        header_change(c, (struct milter_packet){'h', SLICE_LITERAL("X-Scanned\0yes\0")});
    else if (letter == 'm')
        header_change(c, (struct milter_packet){'m', SLICE_LITERAL("\0\0\0\1Subject\0Re: changed\0")});
    else if (letter == 'b' || letter == 'B')
        body_replace(c, letter == 'b' ? 100 : 70 * 1024);
    else if (letter == 'q' || letter == 'r' || letter == 't')
        c->advice = letter == 'q' ? FILTER_JUNK : letter == 'r' ? FILTER_REFUSE : FILTER_DEFER;
    else if (letter == 'x')
        c->status = ERR_TIMEOUT;
}

static void milter_continue(struct milter_call *c)
{
    if (c->left > 0) {
        c->next(c);
        return;
    }
    const bool has_read_all = c->status == 0 && !slice_istarts(letters, SLICE_LITERAL("e"));
    for (size_t i = 0; i < letters.n && c->status == 0; i++)
        if (has_read_all || !strchr("hmbB", letters.p[i]))
            letter_run(c, letters.p[i]);
    c->changes = c->unfit ? 0 : c->changes;
    c->done(c);
}

REPLACE(void, milter_ask, struct milter *m, struct milter_call *c)
{
    c->left = slice_istarts(letters, SLICE_LITERAL("e")) ? 0 : c->mail.body_n;
    milter_continue(c);
}

REPLACE(void, milter_piece, struct milter_call *c, struct bytes *piece)
{
    c->left = piece_take(piece, c->left, &c->status);
    milter_continue(c);
}

static void timer_stop(uv_handle_t *h, void *arg)
{
    if (h->type == UV_TIMER)
        uv_timer_stop((uv_timer_t *)h);
}

void inbound_filters_start(struct checks *c)
{
    checks = c;
    filter = filter_new(&c->loop, "127.0.0.1:9", "", NULL);
    for (unsigned i = 0; i < MILTERS; i++)
        c->milters[i] = milter_new(&c->loop, "127.0.0.1:9");
    uv_walk(&c->loop.uv, timer_stop, NULL);
}

void inbound_filters_direct(struct slice name, struct slice arguments)
{
    if (!list_empty(&checks->runs)) /* a running node's filters do not change */
        return;
    if (inbound_is(name, "rspamd")) {
        checks->filter = filter;
        response = arguments;
    } else if (inbound_is(name, "milter")) {
        checks->milter_n = MILTERS;
        letters = slice_first(arguments, LETTERS_MAX);
    }
}

void inbound_filters_reset(void)
{
    checks->filter = NULL;
    checks->milter_n = 0;
}
