/* The beginning of a FETCH response: what needs no body. */
#include "protocol/imap/fetch.h"

#include "protocol/imap/emailid.h"
#include "protocol/mime/summary.h"

static void item_write(struct imap *im, struct buf *out, enum fetch_kind kind, const struct mailbox_info *box,
                       const struct message_info *m, struct slice summary)
{
    switch (kind) {
    case FETCH_FLAGS:
        imap_flags_write(out, box, m->flags, &m->keywords);
        break;
    case FETCH_UID:
        buf_append_str(out, "UID ");
        buf_append_u64(out, m->uid);
        break;
    case FETCH_INTERNALDATE:
        buf_append_str(out, "INTERNALDATE ");
        imap_write_date_time(out, m->internal_ms);
        break;
    case FETCH_SIZE:
        buf_append_str(out, "RFC822.SIZE ");
        buf_append_u64(out, m->size);
        break;
    case FETCH_MODSEQ:
        buf_printf(out, "MODSEQ (%llu)", (unsigned long long)m->modseq);
        break;
    case FETCH_EMAILID:
        buf_printf(out, "EMAILID (%s)", imap_emailid(m, (char[EMAILID_SIZE]){0}));
        break;
    case FETCH_THREADID:
        if (m->thread)
            buf_printf(out, "THREADID (%s)", imap_threadid(m, (char[THREADID_SIZE]){0}));
        else
            buf_append_str(out, "THREADID NIL");
        break;
    case FETCH_ENVELOPE:
        buf_append_str(out, "ENVELOPE ");
        mime_envelope_write(summary, im->utf8, out);
        break;
    case FETCH_BODY:
    case FETCH_BODYSTRUCTURE:
        buf_append_str(out, kind == FETCH_BODY ? "BODY " : "BODYSTRUCTURE ");
        mime_structure_write(summary, kind == FETCH_BODYSTRUCTURE, im->utf8, out);
        break;
    case FETCH_SECTION:
    case FETCH_BINARY:
    case FETCH_BINARY_SIZE:
    case FETCH_PREVIEW:
        break;
    }
}

void fetch_plain_write(struct imap *im, const struct fetch *f, uint32_t seq, const struct mailbox_info *box,
                       const struct message_info *m, struct slice summary, struct buf *out)
{
    const char *space = "";
    imap_fetch_begin(im, out, seq, m->uid);
    for (size_t i = 0; i < f->n; i++) {
        if (f->items[i].kind >= FETCH_SECTION)
            continue;
        buf_append_str(out, space);
        item_write(im, out, f->items[i].kind, box, m, summary);
        space = " ";
    }
}
