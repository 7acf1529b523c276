#include "node/core/trace/note.h"

#include "base/buf.h"
#include "base/domain_part.h"
#include "base/hash.h"
#include "base/subaddress.h"
#include "base/url_password.h"
#include "base/varint.h"
#include "protocol/mime/idn.h"

enum { NUMBER = 0x80, BODY_HEAD = 7 };

/* ---- writing ---- */

void note_begin(struct note *n, enum note_kind kind)
{
    n->source = 0;
    n->kind = kind;
    n->n = NOTE_HEAD + BODY_HEAD;
}

bool note_has_room(const struct note *n, size_t octets)
{
    return octets <= NOTE_MAX - n->n;
}

void note_octets(struct note *n, enum note_tag tag, struct slice text)
{
    if (text.n == 0 || !note_has_room(n, 1 + VARINT_MAX + text.n))
        return;
    n->b[n->n++] = (uint8_t)tag;
    n->n += varint_put(n->b + n->n, text.n);
    memcpy(n->b + n->n, text.p, text.n);
    n->n += text.n;
}

void note_text(struct note *n, enum note_tag tag, struct slice text)
{
    AUTO_BUF hidden = {};
    note_octets(n, tag, slice_first(url_passwords_hide(text, &hidden), NOTE_TEXT_MAX));
}

void note_number(struct note *n, enum note_tag tag, uint64_t number)
{
    if (!note_has_room(n, 1 + VARINT_MAX))
        return;
    n->b[n->n++] = (uint8_t)(tag | NUMBER);
    n->n += varint_put(n->b + n->n, number);
}

/* Each range as its distance from the one before, and how many follow its first UID. */
void note_uids(struct note *n, enum note_tag tag, const struct uid_set *set)
{
    uint8_t text[NOTE_UIDS_MAX + 2 * VARINT_MAX];
    size_t used = 0, i = 0;
    uint32_t last = 0;
    for (; i < set->n && used < NOTE_UIDS_MAX; i++) {
        used += varint_put(text + used, set->ranges[i].first - last);
        used += varint_put(text + used, set->ranges[i].last - set->ranges[i].first);
        last = set->ranges[i].last;
    }
    note_octets(n, tag, slice_make(text, used));
    if (i < set->n && tag == NOTE_UIDS)
        note_number(n, NOTE_BEYOND, set->ranges[i].first);
}

struct slice note_end(struct note *n, int64_t time_ms)
{
    uint8_t *body = n->b + NOTE_HEAD;
    size_t body_n = n->n - NOTE_HEAD;
    body[0] = (uint8_t)n->kind;
    for (int i = 0; i < 6; i++)
        body[1 + i] = (uint8_t)((uint64_t)time_ms >> (8 * i));
    n->b[0] = (uint8_t)body_n;
    n->b[1] = (uint8_t)(body_n >> 8);
    put_le32(n->b + 2, (uint32_t)checksum64(slice_make(body, body_n)));
    return slice_make(n->b, n->n);
}

/* ---- reading ---- */

bool note_read(struct slice *in, struct note_view *v_r)
{
    size_t n = in->n < NOTE_HEAD ? 0 : (size_t)(in->p[0] | in->p[1] << 8);
    struct slice body = slice_first(slice_from(*in, NOTE_HEAD), n);
    if (n < BODY_HEAD || n > NOTE_MAX - NOTE_HEAD || body.n < n || get_le32(in->p + 2) != (uint32_t)checksum64(body))
        return false;
    uint64_t time_ms = 0;
    for (int i = 0; i < 6; i++)
        time_ms |= (uint64_t)body.p[1 + i] << (8 * i);
    *v_r = (struct note_view){.kind = (enum note_kind)body.p[0],
                              .time_ms = (int64_t)time_ms,
                              .fields = slice_from(body, BODY_HEAD),
                              .whole = slice_first(*in, NOTE_HEAD + n)};
    *in = slice_from(*in, NOTE_HEAD + n);
    return true;
}

bool note_field_next(struct slice *fields, struct note_field *f_r)
{
    uint64_t number;
    if (fields->n == 0)
        return false;
    uint8_t tag = fields->p[0];
    *fields = slice_from(*fields, 1);
    if (!varint_take(fields, &number))
        return false;
    *f_r = (struct note_field){.tag = (enum note_tag)(tag & ~NUMBER)};
    if (tag & NUMBER) {
        f_r->number = number;
        return true;
    }
    if (number > fields->n)
        return false;
    f_r->text = slice_first(*fields, (size_t)number);
    *fields = slice_from(*fields, (size_t)number);
    return true;
}

struct note_field note_field_find(const struct note_view *v, enum note_tag tag)
{
    struct slice fields = v->fields;
    struct note_field f;
    while (note_field_next(&fields, &f))
        if (f.tag == tag)
            return f;
    return (struct note_field){.tag = tag};
}

void note_uids_read(struct slice text, struct uid_set *set)
{
    uint64_t gap, more, last = 0;
    while (varint_take(&text, &gap) && varint_take(&text, &more)) {
        uint64_t first = last + gap;
        last = first + more;
        if (gap == 0 || gap > UINT32_MAX || more > UINT32_MAX || last > UINT32_MAX)
            return;
        uid_set_add(set, (uint32_t)first, (uint32_t)last);
    }
}

/* ---- keys ---- */

enum key_class {
    KEY_NONE,
    KEY_ADDRESS,
    KEY_MESSAGE_ID,
    KEY_ID,
    KEY_ACCOUNT,
    KEY_MAILBOX,
    KEY_DOMAIN,
    KEY_COMMAND,
    KEY_PARTY
};
static const uint8_t classes[NOTE_TAGS] = {
    [NOTE_ID] = KEY_ID,           [NOTE_NOTICED] = KEY_ID,      [NOTE_FROM] = KEY_ADDRESS,
    [NOTE_TO] = KEY_ADDRESS,      [NOTE_WORD] = KEY_ADDRESS,    [NOTE_MESSAGE_ID] = KEY_MESSAGE_ID,
    [NOTE_ACCOUNT] = KEY_ACCOUNT, [NOTE_MAILBOX] = KEY_MAILBOX, [NOTE_COMMAND] = KEY_COMMAND,
    [NOTE_DOMAIN] = KEY_DOMAIN,   [NOTE_AUTHOR] = KEY_ADDRESS,  [NOTE_ACTOR] = KEY_PARTY,
    [NOTE_OWNER] = KEY_PARTY,
};

/* Without the angle brackets, which people leave out. */
static struct slice bare(struct slice id)
{
    id = slice_trim(id);
    if (id.n && id.p[0] == '<')
        id = slice_from(id, 1);
    return id.n && id.p[id.n - 1] == '>' ? slice_first(id, id.n - 1) : id;
}

static uint64_t key_of_spelling(enum key_class c, struct slice text)
{
    uint8_t b[1 + NOTE_TEXT_MAX];
    if (c == KEY_MESSAGE_ID)
        text = bare(text);
    size_t n = text.n < NOTE_TEXT_MAX ? text.n : NOTE_TEXT_MAX;
    b[0] = (uint8_t)c;
    for (size_t i = 0; i < n; i++) {
        uint8_t o = text.p[i];
        b[1 + i] = (c == KEY_ADDRESS || c == KEY_DOMAIN) && o >= 'A' && o <= 'Z' ? (uint8_t)(o | 0x20) : o;
    }
    return checksum64(slice_make(b, 1 + n));
}

/* All spellings of an internationalized name have one key. */
static uint64_t key_of(enum key_class c, struct slice text)
{
    if ((c != KEY_ADDRESS && c != KEY_DOMAIN) || idn_is_ascii(text))
        return key_of_spelling(c, text);
    AUTO_BUF normal = {};
    idn_form_write(text, IDN_NFC, &normal);
    return key_of_spelling(c, buf_slice(&normal));
}

uint64_t note_key_text(enum note_tag tag, struct slice text)
{
    return key_of((enum key_class)classes[tag], text);
}

uint64_t note_key_number(enum note_tag tag, uint64_t number)
{
    uint8_t b[8];
    put_le64(b, number);
    return key_of((enum key_class)classes[tag], slice_make(b, sizeof b));
}

uint64_t note_key_domain(struct slice domain)
{
    return key_of(KEY_DOMAIN, domain);
}

uint64_t note_key_by_domain(void)
{
    return key_of(KEY_NONE, (struct slice){0});
}

uint64_t note_key_by_command(void)
{
    return key_of(KEY_COMMAND, (struct slice){0});
}

unsigned note_field_keys(const struct note_field *f, uint64_t keys_r[NOTE_KEYS_MAX])
{
    uint8_t plain[SUBADDRESS_MAX];
    enum key_class c = f->tag < NOTE_TAGS ? (enum key_class)classes[f->tag] : KEY_NONE;
    if (c == KEY_NONE)
        return 0;
    keys_r[0] = f->text.p ? key_of(c, f->text) : note_key_number(f->tag, f->number);
    struct slice cut = c == KEY_ADDRESS ? subaddress_strip(SUBADDRESS_DEFAULT, f->text, plain) : (struct slice){0};
    bool has_domain = f->tag == NOTE_FROM || f->tag == NOTE_AUTHOR || f->tag == NOTE_TO;
    struct slice domain = has_domain ? domain_part(f->text) : (struct slice){0};
    unsigned n = 1;
    if (cut.n)
        keys_r[n++] = key_of(c, cut);
    if (domain.n)
        keys_r[n++] = note_key_domain(domain);
    return n;
}
