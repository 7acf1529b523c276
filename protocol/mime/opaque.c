/* Stand-in summaries, in the layout of record.h. Any thread. */
#include "protocol/mime/opaque.h"

#include "base/arena_take.h"
#include "base/crash.h"
#include "protocol/mime/record.h"
#include "protocol/mime/summary.h"

#include <pthread.h>

enum { ADDRESS_FIELDS = 6 };
static const struct slice none;

static void envelope_put(struct buf *out, struct slice message_id)
{
    AUTO_BUF b = {};
    mime_put_optional(&b, none);
    mime_put_optional(&b, SLICE_LITERAL("This message cannot be displayed, but you can download it"));
    for (unsigned i = 0; i < ADDRESS_FIELDS; i++)
        mime_put_number(&b, 0);
    mime_put_optional(&b, none);
    mime_put_optional(&b, message_id.n ? message_id : none);
    mime_put_string(out, buf_slice(&b));
}

struct slice mime_opaque_summary(struct arena *a, uint64_t size, struct slice message_id)
{
    const uint64_t numbers[] = {0, 0, size, 0}; /* gap, header_n, body_n, lines */
    struct buf b = {0};
    buf_put_u8(&b, MIME_VERSION);
    envelope_put(&b, message_id);
    mime_put_string(&b, SLICE_LITERAL(""));
    buf_put_u8(&b, MIME_LEAF);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        mime_put_number(&b, numbers[i]);
    mime_put_string(&b, SLICE_LITERAL("application"));
    mime_put_string(&b, SLICE_LITERAL("octet-stream"));
    mime_put_string(&b, SLICE_LITERAL("8bit"));
    mime_put_number(&b, 1);
    mime_put_string(&b, SLICE_LITERAL("name"));
    mime_put_string(&b, SLICE_LITERAL("message.eml"));
    return arena_take(a, &b);
}

/* Text that needs no decoding. */
static bool is_plain(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] < ' ' || text.p[i] > '~' || text.p[i] == '?')
            return false;
    return true;
}

struct slice mime_summary_guarded(struct arena *a, struct slice stored, uint64_t size)
{
    if (!crash_message_is_blocked())
        return stored;
    struct slice id = crash_is_blocked(CRASH_STRUCTURE) ? none : mime_summary_message_id(stored);
    return mime_opaque_summary(a, size, is_plain(id) ? id : none);
}

bool mime_guarded_message_id_is(struct slice stored, struct slice id)
{
    AUTO_ARENA a = {};
    return mime_message_id_is(mime_summary_guarded(&a, stored, 0), id);
}

static struct slice empty;

static void empty_make(void)
{
    static struct arena arena;
    empty = mime_opaque_summary(&arena, 0, none);
}

struct slice mime_opaque_empty(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, empty_make);
    return empty;
}
