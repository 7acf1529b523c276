#include "node/core/trace/departures.h"

#include "node/core/trace/note.h"

static bool member_append(void *members, const struct store_member *m)
{
    if (m->invited_until_ms)
        return true;
    buf_put_u64(members, m->id);
    buf_put_u64(members, m->instance);
    buf_put_bytes(members, m->name);
    return true;
}

void departures_note(struct buf *members, struct store_view *v, struct files *files, int64_t now_ms)
{
    struct buf present = {0};
    store_member_each(v, member_append, &present);
    if (buf_len(&present) == 0) /* the node is waiting for a copy of the state */
        return;
    for (struct reader r = {.in = buf_slice(members)}; r.in.n > 0;) {
        struct store_member m;
        struct note n;
        uint64_t id = read_u64(&r);
        uint64_t instance = read_u64(&r);
        struct slice name = read_exact(&r, read_u32(&r));
        if (store_member_get(v, id, &m) == 0 && (m.instance == instance || instance == 0))
            continue;
        note_begin(&n, NOTE_GAP);
        note_text(&n, NOTE_HOST, name);
        files_add(files, note_end(&n, now_ms), now_ms);
    }
    buf_close(members);
    *members = present;
}
