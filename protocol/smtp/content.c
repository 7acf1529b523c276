#include "protocol/smtp/content.h"

#include "protocol/mime/line_scan.h"

static void readers_close(struct smtp_content *c)
{
    mime_repair_close(&c->repair);
    mime_binary_scanner_free(&c->scanner);
    c->plan = NULL;
}

void smtp_content_begin(struct smtp_content *c, size_t max, bool binary)
{
    buf_clear(&c->body);
    readers_close(c);
    *c = (struct smtp_content){.body = c->body, .max = max, .binary = binary};
    mime_repair_init(&c->repair, MIME_REPAIR_TRANSIT, NULL);
}

void smtp_content_close(struct smtp_content *c)
{
    buf_close(&c->body);
    readers_close(c);
}

static void fault(struct smtp_content *c, enum smtp_fault f)
{
    c->faults |= (unsigned)f;
    buf_clear(&c->body);
}

static void put(struct smtp_content *c, struct slice in)
{
    if (c->faults != 0)
        return;
    if (in.n > c->max - c->size) {
        fault(c, SMTP_FAULT_TOOBIG);
        return;
    }
    c->eight = c->eight || line_scan_has_8bit(in);
    c->size += in.n;
    mime_repair_feed(&c->repair, in, &c->body);
}

/* Takes lines up to the next one that starts with a dot. Returns the bytes taken. */
static size_t lines_take(struct smtp_content *c, struct slice in)
{
    size_t n = line_scan_start(in, '.');

    put(c, slice_first(in, n));
    c->state = in.p[n - 1] == '\n' ? CONTENT_LINE_START : CONTENT_LINE;
    if (c->state == CONTENT_LINE_START)
        c->after_bare_lf = n > 1 ? in.p[n - 2] != '\r' : !c->after_cr;
    c->after_cr = in.p[n - 1] == '\r';
    return n;
}

/* The LF of a line that has only a dot. True: it ends the message. */
static bool dot_line_end(struct smtp_content *c)
{
    bool is_bare = c->state == CONTENT_DOT;

    if (!is_bare && !c->after_bare_lf)
        return true;
    c->has_false_end = true;
    c->after_bare_lf = is_bare;
    c->state = CONTENT_LINE_START;
    return false;
}

size_t smtp_content_data(struct smtp_content *c, struct slice in, bool *end_r)
{
    size_t i = 0;

    *end_r = false;
    while (i < in.n && !*end_r) {
        if (c->state == CONTENT_LINE_START && in.p[i] == '.') {
            c->state = CONTENT_DOT;
            i++;
        } else if (c->state == CONTENT_LINE_START || c->state == CONTENT_LINE) {
            i += lines_take(c, slice_from(in, i));
        } else if (in.p[i] == '\n') {
            *end_r = dot_line_end(c);
            i++;
        } else if (c->state == CONTENT_DOT_CR) {
            lines_take(c, SLICE_LITERAL("\r"));
        } else if (in.p[i] == '\r') {
            c->state = CONTENT_DOT_CR;
            i++;
        } else { /* a dot that is not the end was put there by the sender's stuffing */
            c->state = CONTENT_LINE;
        }
    }
    if (*end_r && c->faults == 0)
        mime_repair_end(&c->repair, &c->body);
    return i;
}

void smtp_content_chunk(struct smtp_content *c, struct slice in)
{
    if (c->faults != 0)
        return;
    if (!c->scanner) {
        c->scanner = mime_binary_scanner_new(MIME_BYTES_BINARY);
        mime_repair_init(&c->repair, MIME_REPAIR_TRANSIT | (c->binary ? MIME_REPAIR_BINARYMIME : 0), c->scanner);
    }
    put(c, in);
}

void smtp_content_chunk_end(struct smtp_content *c)
{
    if (c->faults != 0 || !c->scanner)
        return;
    mime_repair_end(&c->repair, &c->body);
    const struct mime_binary_plan *plan = mime_binary_scanner_end(c->scanner);
    if (plan->incomplete)
        fault(c, SMTP_FAULT_UNCONVERTIBLE);
    c->plan = plan->n > 0 ? plan : NULL;
    c->eight = plan->remaining & MIME_BYTES_8BIT;
    c->stays_binary = plan->remaining & (c->binary ? MIME_BYTES_BINARY : MIME_BYTES_BARE);
}
