/* Who may send as whom: a submission's MAIL FROM, and its From and Sender fields (RFC 6409 6.1, 8.1). */
#include "protocol/smtp/internal.h"

#include "protocol/mime/address.h"
#include "protocol/mime/quote.h"
#include "protocol/mime/text.h"

bool smtp_submits(const struct smtp *m)
{
    return m->kind == SMTP_SUBMISSION && m->authenticated && m->session.backend->delivery->sender_allowed;
}

bool smtp_sender_allowed(struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;

    return !smtp_submits(m) || address.n == 0 || b->delivery->sender_allowed(b, m->account, address);
}

bool smtp_may_send(struct smtp *m)
{
    struct backend *b = m->session.backend;

    return !smtp_submits(m) || !b->delivery->may_send || b->delivery->may_send(b, m->account);
}

void smtp_sync(struct smtp *m, void (*done)(struct backend_op *op))
{
    m->sync = (struct backend_sync){.op = {.done = done, .owner = m}};
    if (m->mode != SMTP_MODE_WAIT)
        smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &m->sync.op);
    m->session.backend->ops->sync(m->session.backend, &m->sync);
}

/* ---- From and Sender ---- */

struct authors {
    struct smtp *session;
    struct smtp_path path; /* the last one looked at */
    unsigned n;            /* with a domain */
    bool bare;             /* there are some without */
    bool refused, unclear;
};

/* The address as MAIL would have it, so that both are compared in one form. What MAIL could not have said stays as it
 * is, cut. */
static void author_path(const struct mime_address *a, struct smtp_path *path)
{
    struct buf text = {0};
    size_t used = 0;

    buf_append_byte(&text, '<');
    quote_write(&text, a->mailbox);
    buf_append_byte(&text, '@');
    buf_append_slice(&text, a->host);
    buf_append_byte(&text, '>');
    struct slice all = buf_slice(&text);
    if (smtp_path_parse(all, SMTP_PATH_FORWARD, path, &used) != SMTP_PATH_OK || used != all.n) {
        struct slice raw = slice_first(slice_make(all.p + 1, all.n - 2), SMTP_ADDRESS_MAX);
        *path = (struct smtp_path){.n = raw.n};
        for (size_t i = 0; i < raw.n; i++)
            path->address[i] = (char)(raw.p[i] > ' ' && raw.p[i] != 0x7f ? raw.p[i] : '?');
    }
    buf_close(&text);
}

/* Readers see the header alone: it is sent as that address, whatever MAIL said. */
static void author_note(struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;

    if (!smtp_submits(m))
        return;
    if (m->tx.lent == 0 && b->delivery->sender_lent)
        m->tx.lent = b->delivery->sender_lent(b, m->account, address);
    if (!m->tx.journaled && b->delivery->journaled)
        m->tx.journaled = b->delivery->journaled(b, m->account, address);
}

static bool author_look(void *arg, const struct mime_address *a)
{
    struct authors *as = arg;

    if (a->kind != MIME_ADDRESS_MAILBOX)
        return true;
    as->bare |= a->host.n == 0;
    if (a->host.n == 0)
        return true;
    if (++as->n > SMTP_AUTHORS_MAX)
        return false;
    author_path(a, &as->path);
    struct slice address = slice_make(as->path.address, as->path.n);
    author_note(as->session, address);
    as->refused = !smtp_sender_allowed(as->session, address);
    return !as->refused;
}

static void author_read(struct authors *as, struct slice value)
{
    struct buf text = {0};

    header_unfold(value, &text);
    as->unclear |= !mime_address_each(buf_slice(&text), author_look, as);
    buf_close(&text);
}

static bool is_resent(struct slice name)
{
    return slice_istarts(name, SLICE_LITERAL("Resent-"));
}

/* Who sends a message on (RFC 5322 3.6.6) answers for the first block of Resent- fields: From is its author's. */
static bool resent_read(struct authors *as, struct slice header)
{
    struct header_field field;
    size_t at = 0;
    unsigned from_n = 0;
    bool begun = false;

    while (!as->refused && as->n <= SMTP_AUTHORS_MAX && header_next(header, &at, &field)) {
        if (begun && !is_resent(field.name))
            break;
        begun |= is_resent(field.name);
        bool is_from = slice_ieq(field.name, SLICE_LITERAL("Resent-From"));
        unsigned before = as->n;
        if (is_from || slice_ieq(field.name, SLICE_LITERAL("Resent-Sender")))
            author_read(as, field.value);
        from_n += is_from ? as->n - before : 0;
    }
    return from_n > 0;
}

static void from_read(struct authors *as, struct slice header)
{
    struct header_field field;
    unsigned from_n = 0;
    size_t at = 0;

    while (!as->refused && as->n <= SMTP_AUTHORS_MAX && header_next(header, &at, &field)) {
        bool from = slice_ieq(field.name, SLICE_LITERAL("From"));
        unsigned before = as->n;
        if (from || slice_ieq(field.name, SLICE_LITERAL("Sender")))
            author_read(as, field.value);
        from_n += from ? as->n - before : 0;
    }
    as->session->complete_from = from_n == 0;
}

/* Where all may send as anybody there is nothing that an unclear address could get past. */
static bool anybody_allowed(struct smtp *m)
{
    return smtp_sender_allowed(m, SLICE_LITERAL("@"));
}

enum smtp_author smtp_author_check(struct smtp *m, struct slice message, char address_r[SMTP_ADDRESS_MAX + 1])
{
    struct slice header = slice_first(message, header_length(message));
    struct authors as = {.session = m, .unclear = smtp_header_has_bare(header)};

    m->complete_from = false;
    if (!resent_read(&as, header) && !as.refused)
        from_read(&as, header);
    as.unclear |= as.bare && !m->complete_from;
    memcpy(address_r, as.path.address, sizeof(as.path.address));
    if (as.refused)
        return SMTP_AUTHOR_FOREIGN;
    if (as.n > SMTP_AUTHORS_MAX)
        return SMTP_AUTHOR_MANY;
    return as.unclear && !anybody_allowed(m) ? SMTP_AUTHOR_UNCLEAR : SMTP_AUTHOR_OK;
}
