/* Virus scanners: the milters that mail waits for, and what keeps a message from passing them unscanned. The thread of checks,
 * unless internal.h says otherwise.
 *
 * ClamAV answers "clean" for a message above its size limits. So that answer to a large message counts only after the size test:
 *
 *   a test pattern ── passes ──► accepted: this milter is no scanner that can be tested
 *        │ is caught
 *        ▼
 *   the pattern behind padding as large as the message ── is caught ──► accepted
 *        │ passes
 *        ▼
 *   deferred, and reported until the operator raises the limits */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "store/safe_defaults.h"

constexpr uint64_t UNTESTED_BYTES_MAX = 20 << 20; /* the lowest of ClamAV's and Debian's default limits is 25 MiB */
constexpr size_t PADDING_LINE_BYTES = 80;
constexpr int64_t SIZE_PROBLEM_MS = 3600000;

/* The second part is the header of an animated cursor with a wrong length, and nothing else. ClamAV reports it even without
 * signatures. */
#define PART "\r\n--test\r\nContent-Type: application/octet-stream\r\nContent-Transfer-Encoding: base64\r\n\r\n"
static constexpr char PATTERN[] = PART MILTER_EICAR_BASE64 PART "UklGRgwAAABBQ09OYW5paAAAAAA=\r\n\r\n--test--\r\n";

bool scanners_are_required(struct services *s)
{
    return store_format(s->store) >= STORE_FORMAT_SAFE_DEFAULTS;
}

bool scanner_is_required(const struct checks *c, unsigned milter)
{
    AUTO_VIEW v = nullptr;
    if (!scanners_are_required(c->services))
        return false;
    if (store_view_open(c->services->store, &v))
        return true;
    const bool is_spam_filter = checks_is_spam_milter(v, slice_str(milter_breaker(c->milters[milter])->address));
    return !is_spam_filter;
}

bool scanner_misses_structure(struct slice header)
{
    struct header_field f;
    for (size_t at = 0; header_next(header, &at, &f);)
        if (f.line.n >= MILTER_DATA_MAX && slice_istarts(f.name, SLICE_LITERAL("Content-")))
            return true;
    return false;
}

/* ---- the size test ---- */

static void padding_next(struct milter_call *m)
{
    constexpr size_t tail = sizeof PATTERN - 1;
    struct check *k = container_of(m, struct run, milter)->check;
    if (m->left == tail) {
        checks_piece(k, bytes_copy(slice_make(PATTERN, tail)));
        return;
    }
    AUTO_BUF lines = {};
    while (buf_len(&lines) < m->left - tail && buf_len(&lines) < MILTER_DATA_MAX)
        buf_printf(&lines, "%0*d\r\n", (int)PADDING_LINE_BYTES - 2, 0);
    checks_piece(k, bytes_copy(slice_first(buf_slice(&lines), m->left - tail)));
}

/* A milter may put a space into each header field. */
static uint64_t scanned_bytes(const struct check *k)
{
    return (2 * (uint64_t)k->header.n) + (k->new_body ? k->new_body->size : k->body_n);
}

static void pattern_send(struct run *r, uint64_t padding, void (*done)(struct milter_call *m))
{
    buf_append_str(&r->header,
                   MILTER_PROBE_HEADER "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=test\r\n\r\n");
    r->milter = (struct milter_call){
        .mail = filter_probe_mail(), .host = r->check->host, .header = &r->header, .next = padding_next, .done = done};
    r->milter.mail.body_n = padding + sizeof PATTERN - 1;
    milter_ask(r->all->milters[r->milter_at - 1], &r->milter);
}

static bool is_caught(const struct milter_call *m)
{
    return m->status == 0 && (m->advice == FILTER_REFUSE || (m->advice == FILTER_JUNK && !m->unreplaced));
}

static void padded_answered(struct milter_call *m)
{
    struct run *r = container_of(m, struct run, milter);
    struct checks *c = r->all;
    buf_close(&r->header);
    if (is_caught(m)) {
        if (m->mail.body_n >= c->unscanned_bytes)
            c->unscanned_until_ms = 0;
    } else if (m->status == 0) {
        c->unscanned_bytes = m->mail.body_n;
        c->unscanned_until_ms = clock_steady_ms() + SIZE_PROBLEM_MS;
        milters_raise(r, CHECK_DEFER, "the virus scanner does not scan a message of this size");
    }
    milters_continue(r, m->status != 0);
}

static void pattern_answered(struct milter_call *m)
{
    struct run *r = container_of(m, struct run, milter);
    buf_close(&r->header);
    if (is_caught(m))
        pattern_send(r, scanned_bytes(r->check), padded_answered);
    else
        milters_continue(r, m->status != 0);
}

bool scanner_size_test_begin(struct run *r)
{
    if (scanned_bytes(r->check) <= UNTESTED_BYTES_MAX || !scanner_is_required(r->all, r->milter_at - 1))
        return false;
    pattern_send(r, 0, pattern_answered);
    return true;
}
