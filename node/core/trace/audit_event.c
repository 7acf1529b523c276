#include "node/core/trace/audit_event.h"

#include "base/arena_take.h"
#include "base/escape.h"
#include "base/split.h"
#include "base/utf8.h"
#include "store/binary.h"

enum { SALT_SIZE = 16 };
#define PREVIOUS "previous" /* the name of no command */

struct event_text {
    struct buf command, whole, domains, keys;
    struct slice option; /* to which the next word belongs */
    struct slice client;
    bool has_content;
};

uint64_t audit_note_id(const struct note_view *note)
{
    uint64_t id = note_field_find(note, NOTE_EVENT).number;
    return id ? id : checksum64(note->whole);
}

static void text_append(struct buf *out, struct slice text)
{
    if (utf8_valid(text) && slice_find(text, 0) == text.n)
        buf_append_slice(out, text);
    else
        escape_text(text, ESCAPE_LINE, out);
}

static struct slice text_copy(struct arena *a, struct slice text)
{
    struct buf b = {0};
    text_append(&b, text);
    return arena_take(a, &b);
}

static void word_append(struct buf *line, struct slice word, bool quoted)
{
    buf_append_str(line, buf_len(line) ? " " : "");
    buf_append_str(line, quoted ? "'" : "");
    text_append(line, word);
    buf_append_str(line, quoted ? "'" : "");
}

/* By name, because notes of earlier releases have no mark for it. */
static bool takes_content(struct slice option)
{
    return slice_eq(option, SLICE_LITERAL("--subject")) || slice_eq(option, SLICE_LITERAL("--text"));
}

static void field_add(struct event_text *t, const struct note_field *f)
{
    uint64_t keys[NOTE_KEYS_MAX];
    bool is_content = f->tag == NOTE_WORD && takes_content(t->option);
    for (unsigned i = 0, n = note_field_keys(f, keys); i < n; i++)
        buf_put_u64(&t->keys, is_content ? audit_detail_key(keys[i]) : keys[i]);
    if (f->tag == NOTE_DOMAIN || f->tag == NOTE_IF_DONE) {
        text_append(&t->domains, f->text);
        buf_append_byte(&t->domains, 0);
    }
    if (f->tag == NOTE_CLIENT ||
        (f->tag == NOTE_WORD && !t->client.n && slice_eq(t->option, SLICE_LITERAL("--client"))))
        t->client = f->text;
    if (f->tag != NOTE_COMMAND && f->tag != NOTE_WORD && f->tag != NOTE_OPTION)
        return;
    bool quoted = f->tag == NOTE_WORD && slice_find(f->text, ' ') < f->text.n;
    word_append(&t->whole, f->text, quoted);
    word_append(&t->command, is_content ? SLICE_LITERAL("(redacted)") : f->text, quoted && !is_content);
    t->has_content = t->has_content || is_content;
    if (f->tag == NOTE_OPTION)
        t->option = f->text;
}

/* The salt keeps a reader of the detail's hash from guessing it. */
static struct slice detail_make(struct arena *a, struct slice whole)
{
    uint8_t salt[SALT_SIZE];
    char hex[2 * SALT_SIZE + 1];
    struct buf detail = {0};
    random_bytes(salt, sizeof salt);
    hex_encode(slice_make(salt, sizeof salt), hex);
    buf_printf(&detail, "%s ", hex);
    buf_append_slice(&detail, whole);
    return arena_take(a, &detail);
}

void audit_note_read(const struct note_view *note, struct arena *a, struct audit_record *r)
{
    struct event_text t = {0};
    struct note_field f;
    struct slice reply = note_field_find(note, NOTE_REPLY).text;
    for (struct slice rest = note->fields; note_field_next(&rest, &f);)
        field_add(&t, &f);
    *r = (struct audit_record){.id = audit_note_id(note),
                               .time_ms = note->time_ms,
                               .who = text_copy(a, note_field_find(note, NOTE_BY).text),
                               .client = text_copy(a, t.client),
                               .command = arena_take(a, &t.command),
                               .outcome = text_copy(a, reply.n ? reply : SLICE_LITERAL(AUDIT_DONE)),
                               .domains = arena_take(a, &t.domains),
                               .keys = arena_take(a, &t.keys)};
    if (t.has_content)
        r->detail = detail_make(a, buf_slice(&t.whole));
    buf_close(&t.whole);
}

Merlion__AuditEvent *audit_note_pack(const struct note_view *note, struct arena *a)
{
    struct audit_record r;
    Merlion__AuditEvent *e = PROTO_NEW(a, AuditEvent, audit_event);
    audit_note_read(note, a, &r);
    e->id = r.id;
    e->time_ms = r.time_ms;
    e->who = binary_of(r.who);
    e->client = binary_of(r.client);
    e->command = binary_of(r.command);
    e->outcome = binary_of(r.outcome);
    e->detail = binary_of(r.detail);
    e->domains = binary_of(r.domains);
    e->keys = binary_of(r.keys);
    e->minor = note_field_find(note, NOTE_MINOR).number != 0;
    return e;
}

void audit_previous_add(Merlion__AuditEvent *e, struct arena *a, const char *setting, struct slice value)
{
    AUTO_BUF text = {};
    buf_printf(&text, PREVIOUS " %s ", setting);
    buf_append_slice(&text, value);
    struct slice detail = detail_make(a, buf_slice(&text));
    if (detail.n <= AUDIT_TEXT_MAX && utf8_valid(detail) && slice_find(detail, 0) == detail.n)
        e->detail = binary_of(detail);
}

bool audit_previous_read(const struct audit_record *r, const char *setting, struct slice *value_r)
{
    *value_r = r->detail;
    split_next(value_r, ' ');
    return slice_eq(split_next(value_r, ' '), SLICE_LITERAL(PREVIOUS)) &&
           slice_eq(split_next(value_r, ' '), slice_str(setting)) && slice_eq(r->outcome, SLICE_LITERAL(AUDIT_DONE));
}

struct slice audit_whole_command(const struct audit_record *r)
{
    struct slice text = slice_from(r->detail, slice_find(r->detail, ' ') + 1);
    return text.n == 0 || slice_istarts(text, SLICE_LITERAL(PREVIOUS " ")) ? r->command : text;
}
