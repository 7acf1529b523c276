/* Milters, one after the other: each is shown the message as those before it left it. One that refuses ends it. */
#include "node/transport/inbound/checks/internal.h"

#include <stdio.h>

/* ---- which ---- */

/* The next word, as a stream wants it: "127.0.0.1:7357", "unix:/run/x.sock". 1; 0: there is none; ERR_INVALID. */
static int address_next(const char **rest, char out[MILTER_ADDRESS_MAX])
{
    *rest += strspn(*rest, " ");
    size_t n = strcspn(*rest, " ");
    const char *at = *rest;
    *rest += n;
    if (n == 0)
        return 0;
    bool inet = strncmp(at, "inet:", 5) == 0, local = strncmp(at, "unix:/", 6) == 0;
    uint64_t port;
    struct slice address = slice_from(slice_make(at, n), inet ? 5 : 0);
    const char *colon = address.n ? memrchr(address.p, ':', address.n) : NULL;
    if (address.n >= MILTER_ADDRESS_MAX || (!inet && !local))
        return ERR_INVALID;
    if (inet && (!colon || colon == (const char *)address.p ||
                 slice_u64(slice_make(colon + 1, (size_t)(at + n - colon - 1)), 65535, &port) || port == 0))
        return ERR_INVALID;
    memcpy(out, address.p, address.n);
    out[address.n] = 0;
    return 1;
}

int checks_milters_check(const char *milters)
{
    char address[MILTER_ADDRESS_MAX];
    int r, n = 0;
    while ((r = address_next(&milters, address)) == 1)
        n++;
    return r ? r : n > 0 && n <= MILTERS_MAX ? 0 : ERR_INVALID;
}

void milters_open(struct checks *c, const char *milters)
{
    char address[MILTER_ADDRESS_MAX];
    while (milters && c->milter_n < MILTERS_MAX && address_next(&milters, address) == 1)
        c->milters[c->milter_n++] = milter_new(&c->loop, address);
}

void milters_cut(struct checks *c)
{
    for (unsigned i = 0; i < c->milter_n; i++)
        milter_cut(c->milters[i]);
}

void milters_close(struct checks *c)
{
    for (unsigned i = 0; i < c->milter_n; i++)
        milter_free(&c->milters[i]);
}

/* ---- one message ---- */

static void ask_next(struct run *r);

/* A milter reads the body that an earlier one sent, if there is one. */
static void piece_next(struct milter_call *m)
{
    struct check *k = container_of(m, struct run, milter)->check;
    if (k->new_body)
        checks_piece(k, bytes_copy(new_body_read(k->new_body, k->new_body->size - m->left)));
    else
        k->body_next(k);
}

static void new_body_take(struct milter_call *m, struct slice part)
{
    struct run *r = container_of(m, struct run, milter);
    if (!r->new_body)
        r->new_body = new_body_new(r->all->services->budget, r->check->account);
    new_body_append(r->new_body, part);
}

/* A message without a body may lack the empty line. */
static void header_terminate(struct buf *header)
{
    if (buf_len(header) > 0 && buf_slice(header).p[buf_len(header) - 1] != '\n')
        buf_append_str(header, "\r\n");
    struct slice all = buf_slice(header);
    if (!slice_eq(all, SLICE_LITERAL("\r\n")) && (all.n < 3 || memcmp(all.p + all.n - 3, "\n\r\n", 3) != 0))
        buf_append_str(header, "\r\n");
}

/* Half of its changes are none. False: there was no memory for its body. */
static bool changes_take(struct run *r)
{
    struct check *k = r->check;
    if (r->milter.status || r->milter.unfit)
        new_body_free(&r->new_body);
    if (r->new_body)
        new_body_end(r->new_body);
    bool complete = !r->new_body || !r->new_body->failed;
    if (!complete || r->milter.status || (r->milter.changes == 0 && !r->new_body)) {
        new_body_free(&r->new_body);
        buf_close(&r->header);
        return complete;
    }
    if (r->new_body) {
        header_terminate(&r->header);
        new_body_free(&k->new_body);
        k->new_body = PTR_TAKE(r->new_body);
    }
    buf_close(&k->changed);
    k->changed = r->header;
    r->header = (struct buf){0};
    return true;
}

void milters_raise(struct run *r, enum check_verdict wants, const char *words)
{
    if (wants <= r->milters)
        return;
    r->milters = wants;
    snprintf(r->milter_words, sizeof r->milter_words, "%s", words);
}

void milters_continue(struct run *r, bool silent)
{
    if (silent &&
        (scanner_is_required(r->all, r->milter_at - 1) || (!r->check->user && setting_filter_defers(r->all->services))))
        milters_raise(r, CHECK_DEFER, "");
    r->milter_silent = r->milter_silent || silent;
    ask_next(r);
}

/* With AlertExceedsMax, ClamAV reports a limit like a virus. A busy scanner may be faster next time. Until the upgrade is
 * finalized, the limits that deploy/clamav-limits has set refuse nothing. */
static enum check_verdict limit_verdict(struct run *r, const char *limit)
{
    struct milter_call *m = &r->milter;
    char name[32];
    snprintf(name, sizeof name, "%s", limit);
    snprintf(m->words, sizeof m->words,
             "the attachments exceed the virus scanner's limit for unpacking (%s). Send fewer or smaller files", name);
    if (!scanners_are_required(r->all->services) &&
        strcmp(milter_breaker(r->all->milters[r->milter_at - 1])->address, INSTALLED_SCANNER) == 0)
        return r->check->user ? CHECK_TAKE : CHECK_JUNK;
    return strcmp(name, "MaxScanTime") == 0 ? CHECK_DEFER : CHECK_REFUSE;
}

static void answered(struct milter_call *m)
{
    static const char exceeded[] = "Heuristics.Limits.Exceeded.";
    struct run *r = container_of(m, struct run, milter);
    bool silent = m->status != 0;
    enum check_verdict wants = silent ? CHECK_TAKE : advice_verdict(m->advice);
    const char *limit = wants == CHECK_REFUSE ? strstr(m->words, exceeded) : NULL;
    if (limit)
        wants = limit_verdict(r, limit + strlen(exceeded));
    if (!changes_take(r) && wants < CHECK_DEFER) {
        wants = CHECK_DEFER;
        snprintf(m->words, sizeof m->words, "Insufficient memory for the modified message");
    }
    r->milter_objects |= !limit && (wants == CHECK_REFUSE || (wants == CHECK_JUNK && !m->unreplaced));
    milters_raise(r, wants, m->words);
    if (wants < CHECK_DEFER && scanner_misses_structure(r->check->header) &&
        scanner_is_required(r->all, r->milter_at - 1))
        milters_raise(r, CHECK_REFUSE, "a MIME header field is too long for the virus scanner");
    if (silent || r->milters >= CHECK_DEFER || !scanner_size_test_begin(r))
        milters_continue(r, silent);
}

static void ask_next(struct run *r)
{
    struct check *k = r->check;
    if (r->milter_at == r->all->milter_n || r->milters >= CHECK_DEFER) {
        k->milter = NULL;
        run_part_end(r);
        return;
    }
    struct milter *next = r->all->milters[r->milter_at++];
    buf_append_slice(&r->header, buf_len(&k->changed) ? buf_slice(&k->changed) : k->header);
    r->milter = (struct milter_call){.mail = run_mail(r),
                                     .host = k->host,
                                     .header = &r->header,
                                     .next = piece_next,
                                     .done = answered,
                                     .new_body = k->binary ? NULL : new_body_take};
    if (k->new_body)
        r->milter.mail.body_n = k->new_body->size;
    k->milter = &r->milter;
    k->body_again = true;
    milter_ask(next, &r->milter);
}

/* What rspamd refuses needs no look at viruses. */
void step_milters(struct run *r)
{
    if (r->all->milter_n == 0 || r->unfiltered || (!r->filter.status && r->filter.answer.advice >= FILTER_DEFER))
        return;
    r->milters_asked = true;
    run_part_begin(r);
    ask_next(r);
}

const char *milters_word(const struct run *r)
{
    return !r->milters_asked         ? ""
           : r->milters > CHECK_TAKE ? check_verdict_names[r->milters]
           : r->milter_silent        ? "silent"
                                     : "taken";
}

void milters_refusal(const struct run *r, char out[CHECK_TEXT_MAX])
{
    bool refused = r->milters == CHECK_REFUSE;
    if (r->milter_silent && !refused && !r->milter_words[0])
        snprintf(out, CHECK_TEXT_MAX, "Mail filter unavailable, try again later");
    else
        snprintf(out, CHECK_TEXT_MAX, "%s%s%s",
                 refused ? "Message rejected by a mail filter" : "Deferred by a mail filter, try again later",
                 r->milter_words[0] ? ": " : "", r->milter_words);
}
