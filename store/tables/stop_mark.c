/* The encoding of store/sending_stop.h. Pure. */
#include "store/sending_stop.h"

constexpr uint8_t VERSION = 1;

void stop_mark_encode(const struct stop_mark *m, struct buf *out)
{
    buf_put_u8(out, VERSION);
    buf_put_u64(out, (uint64_t)m->claimed_ms);
    buf_append_slice(out, m->reason);
}

bool stop_mark_decode(struct slice name, struct slice value, struct stop_mark *m_r)
{
    struct reader in = {.in = value};
    const bool is_known = read_u8(&in) == VERSION;
    m_r->claimed_ms = (int64_t)read_u64(&in);
    m_r->reason = in.in;
    return is_known && !in.failed &&
           slice_u64(slice_from(name, strlen(STOP_MARK_PREFIX)), UINT64_MAX, &m_r->account) == 0;
}
