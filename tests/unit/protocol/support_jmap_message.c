#include "tests/unit/protocol/support_jmap_message.h"

#include "base/err.h"
#include "protocol/mime/summary.h"

static bool memory_read(const struct jmap_message *message, uint64_t at, uint64_t n,
                        bool (*take)(void *arg, struct slice piece), void *arg)
{
    struct memory_message *m = message->call->data;
    ENSURE(n > 0 && at + n <= m->bytes.n);
    for (struct slice rest = slice_make(m->bytes.p + at, n); rest.n > 0; rest = slice_from(rest, m->piece)) {
        struct slice piece = slice_first(rest, m->piece);
        m->read += piece.n;
        if (m->fail_at > 0 && m->read >= m->fail_at)
            return false;
        if (!take(arg, piece))
            break;
    }
    return true;
}

static bool goes_on(struct jmap_call *c)
{
    return !jmap_failed(c);
}

static bool reserve(struct jmap_call *c, size_t bytes)
{
    (void)bytes;
    return goes_on(c);
}

json_t *memory_message_get(struct memory_message *m, json_t *args)
{
    static const struct jmap_host host = {goes_on, reserve};
    static const struct jmap_field any[] = {{.name = "*", .flags = JMAP_ON_REQUEST}, {0}};
    struct jmap_call c = {.name = "Email/get", .args = args, .host = &host, .data = m};
    struct jmap_message_options options;
    struct buf summary = {0};
    mime_summary_build(m->bytes, &summary);
    struct jmap_message message = {
        .call = &c, .options = &options, .summary = buf_slice(&summary), .read = memory_read, .yield = goes_on};
    json_t *wanted = jmap_wanted_parse(&c, "properties", any), *email = json_object();
    if (jmap_wants(wanted, "preview"))
        json_object_set_new(email, "preview", jmap_message_preview(&message));
    if (!jmap_message_options_parse(&c, wanted, &options) || !jmap_message_fill(&message, wanted, email)) {
        json_decref(email);
        email = c.error;
    }
    json_decref(wanted);
    arena_close(&c.arena);
    buf_close(&summary);
    return email;
}
