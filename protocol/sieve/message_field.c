/* The decoded forms of a header field. Each is computed once, under the lock of the field's cache. Any thread. */
#include "protocol/sieve/message_internal.h"

#include "base/trim.h"
#include "base/utf8.h"
#include "protocol/mime/address.h"
#include "protocol/mime/date.h"
#include "protocol/mime/compose.h"

enum form { FORM_RAW = 1, FORM_TEXT = 2, FORM_ADDRESSES = 4, FORM_MIME = 8, FORM_DATE = 16 };

struct sieve_decoded {
    unsigned forms; /* those that are set */
    struct slice raw, text;
    struct sieve_addresses addresses;
    struct mime_value mime;
    bool has_date;
    int zone_minutes;
    int64_t unix_seconds;
};

/* A fold becomes one space even where it is written with a tab, as in Dovecot, so that a key matches across it. */
static struct slice unfold(struct slice value, struct arena *a)
{
    if (slice_find(value, '\n') == value.n && slice_find(value, 0) == value.n)
        return slice_trim(value);
    uint8_t *out = arena_alloc(a, value.n);
    size_t n = 0;
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c == '\r' && i + 1 < value.n && value.p[i + 1] == '\n')
            continue;
        out[n++] = c == '\n' || c == 0 ? ' ' : c;
        i += c == '\n';
    }
    return slice_trim(slice_make(out, n));
}

static bool needs_decoding(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] >= 0x80 || s.p[i] == 0x1b || (s.p[i] == '?' && i > 0 && s.p[i - 1] == '='))
            return true;
    return false;
}

static struct slice words_decode(struct slice raw, struct arena *a)
{
    if (!needs_decoding(raw))
        return raw;
    AUTO_BUF text = {};
    text_decode_words(raw, &text);
    struct slice in = buf_slice(&text);
    uint8_t *out = arena_alloc(a, in.n);
    for (size_t i = 0; i < in.n; i++)
        out[i] = in.p[i] ? in.p[i] : ' ';
    return slice_make(out, in.n);
}

static void text_decode(struct sieve_decoded *d, struct arena *a)
{
    d->text = trim_end(words_decode(d->raw, a), " \t");
}

struct address_list {
    struct arena *arena;
    struct buf entries, scratch;
    size_t n;
};

static bool address_add(void *arg, const struct mime_address *a)
{
    struct address_list *l = arg;

    if (a->kind != MIME_ADDRESS_MAILBOX || a->mailbox.n == 0 || a->host.n == 0)
        return true;
    buf_clear(&l->scratch);
    mime_addr_spec_write(a->mailbox, a->host, &l->scratch);
    struct sieve_address entry = {.all = arena_copy(l->arena, buf_slice(&l->scratch))};
    entry.domain = slice_from(entry.all, entry.all.n - a->host.n);
    bool quoted = entry.all.n > a->mailbox.n + 1 + a->host.n;
    entry.local = quoted ? arena_copy(l->arena, a->mailbox) : slice_first(entry.all, a->mailbox.n);
    buf_append(&l->entries, &entry, sizeof(entry));
    l->n++;
    return true;
}

static void addresses_decode(struct sieve_decoded *d, struct arena *a)
{
    struct address_list l = {.arena = a};

    mime_address_each_repaired(d->raw, address_add, &l);
    if (l.n == 0) {
        struct sieve_address whole = {.all = d->raw};
        if (d->raw.n == 0)
            whole.all = whole.local = whole.domain = SLICE_LITERAL("");
        buf_append(&l.entries, &whole, sizeof(whole));
        l.n++;
    }
    d->addresses = (struct sieve_addresses){(const void *)arena_copy(a, buf_slice(&l.entries)).p, l.n};
    buf_close(&l.entries);
    buf_close(&l.scratch);
}

/* RFC 2047 words are not allowed in parameters, but many clients write file names so. */
static void mime_decode(struct sieve_decoded *d, struct arena *a)
{
    AUTO_BUF text = {};

    mime_value_parse(d->raw, a, &d->mime);
    for (size_t i = 0; i < d->mime.n; i++) {
        struct mime_param *p = &d->mime.params[i];
        if (p->name.p[p->name.n - 1] != '*') {
            p->value = words_decode(p->value, a);
            continue;
        }
        p->name.n--;
        buf_clear(&text);
        mime_param_decode(p->value, &text);
        p->value = arena_copy(a, buf_slice(&text));
    }
}

static void date_decode(struct sieve_decoded *d, struct arena *)
{
    struct mime_date date = {0};

    d->has_date = mime_date_parse(slice_from(d->raw, last_part_start(d->raw, ';')), &date);
    d->unix_seconds = date.ms / 1000;
    d->zone_minutes = date.zone / 60;
}

/* A form is never written again, so the caller may read it without the lock. */
static const struct sieve_decoded *decoded(const struct sieve_field *f, enum form form,
                                           void (*decode)(struct sieve_decoded *d, struct arena *a))
{
    struct sieve_cache *cache = f->cache;

    pthread_mutex_lock(&cache->lock);
    struct sieve_decoded *d = f->decoded;
    if (!d) {
        d = ((struct sieve_field *)f)->decoded = arena_alloc(&cache->arena, sizeof(*d));
        d->raw = unfold(f->source.value, &cache->arena);
    }
    if (decode && !(d->forms & form))
        decode(d, &cache->arena);
    d->forms |= form;
    pthread_mutex_unlock(&cache->lock);
    return d;
}

struct slice sieve_field_raw(const struct sieve_field *f)
{
    return decoded(f, FORM_RAW, NULL)->raw;
}

struct slice sieve_field_text(const struct sieve_field *f)
{
    return decoded(f, FORM_TEXT, text_decode)->text;
}

struct sieve_addresses sieve_field_addresses(const struct sieve_field *f)
{
    return decoded(f, FORM_ADDRESSES, addresses_decode)->addresses;
}

const struct mime_value *sieve_field_mime(const struct sieve_field *f)
{
    return &decoded(f, FORM_MIME, mime_decode)->mime;
}

bool sieve_field_date(const struct sieve_field *f, int64_t *unix_seconds_r, int *zone_minutes_r)
{
    const struct sieve_decoded *d = decoded(f, FORM_DATE, date_decode);

    *unix_seconds_r = d->unix_seconds;
    *zone_minutes_r = d->zone_minutes;
    return d->has_date;
}

bool sieve_field_name_valid(struct slice name)
{
    return name.n > 0 && slice_is_visible(name, ":");
}

bool sieve_field_value_valid(struct slice value)
{
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ' && value.p[i] != '\t' && value.p[i] != '\r' && value.p[i] != '\n')
            return false;
    return utf8_valid(value);
}
