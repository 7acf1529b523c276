/* Splits a file of vCards. Converts version 2.1, which CardDAV clients cannot read, and SOGo's lists. */
#include "protocol/interchange/card.h"
#include "protocol/interchange/internal.h"
#include "protocol/mime/transfer.h"

/* Some programs do not indent the further lines, which are then malformed. */
static void binary_write(const struct ical_node *p, struct buf *out)
{
    for (const struct ical_node *n = p; n && (n == p || n->kind == ICAL_NODE_JUNK); n = n->next) {
        const struct slice text = n == p ? p->value : n->raw;
        for (size_t i = 0; i < text.n; i++)
            if (text.p[i] > ' ')
                buf_append_byte(out, text.p[i]);
    }
}

/* Version 2.1 escapes only the semicolon. */
static void text_write(const struct ical_node *p, struct slice text, struct buf *out)
{
    const bool is_structured = ical_is(p, "N") || ical_is(p, "ADR") || ical_is(p, "ORG") || ical_is(p, "GEO") ||
                               ical_is(p, "X-ANDROID-CUSTOM");
    const bool is_link = ical_is(p, "URL") || ical_is(p, "PHOTO");
    const char *plain = is_link ? ",;" : is_structured ? ";" : ical_is(p, "CATEGORIES") ? "," : "";
    size_t start = 0;
    for (size_t i = 0; i < text.n; i++) {
        const bool is_escape = text.p[i] == '\\' && i + 1 < text.n && text.p[i + 1] == ';';
        if (!is_escape && !(text.p[i] && strchr(plain, text.p[i])))
            continue;
        ical_escape(slice_make(text.p + start, i - start), out);
        buf_append(out, text.p + i, is_escape ? 2 : 1);
        i += is_escape;
        start = i + 1;
    }
    ical_escape(slice_from(text, start), out);
}

static bool value_write(struct interchange_reader *r, const struct ical_node *p, struct buf *out)
{
    AUTO_BUF bytes = {};
    struct transfer t = {.kind = ical_param_is(p, "ENCODING", "QUOTED-PRINTABLE") ? TRANSFER_QUOTED_PRINTABLE
                                                                                  : TRANSFER_PLAIN};
    transfer_feed(&t, p->next && ical_is(p->next, "VCARD") ? p->next->raw : p->value, &bytes);
    transfer_end(&t, &bytes);
    struct slice text = buf_slice(&bytes);
    const bool is_known = text_recode(r, p->arena, ical_param(p, "CHARSET"), &text);
    text_write(p, text, out);
    transfer_close(&t);
    return is_known;
}

/* Returns the reason for a refusal, or NULL. */
static const char *property_convert(struct interchange_reader *r, const struct ical_node *p, struct ical_node *card)
{
    struct buf value = {0};
    const bool is_binary = ical_param_is(p, "ENCODING", "BASE64") || ical_param_is(p, "ENCODING", "B");
    const bool is_known = is_binary || value_write(r, p, &value);
    if (is_binary)
        binary_write(p, &value);
    const uint8_t *name = p->group.n ? p->group.p : p->name.p;
    struct ical_node *copy = ical_add(
        card, arena_str(p->arena, slice_make(name, (size_t)(p->name.p - name) + p->name.n)), buf_slice(&value));
    for (struct ical_params it = {.property = p}; ical_params_next(&it);)
        if (!slice_ieq(it.name, SLICE_LITERAL("ENCODING")) && !slice_ieq(it.name, SLICE_LITERAL("CHARSET")))
            ical_param_add(copy, arena_str(p->arena, it.name), it.value);
    if (is_binary)
        ical_param_set(copy, "ENCODING", SLICE_LITERAL("b"));
    if (ical_param_is(p, "VALUE", "URL"))
        ical_param_set(copy, "VALUE", SLICE_LITERAL("uri"));
    buf_close(&value);
    if (!is_binary && p->next && p->next->kind == ICAL_NODE_JUNK)
        return "a line is not of the form NAME:VALUE";
    return is_known ? NULL : NEEDS_CHARSET;
}

static struct ical_node *old_convert(struct interchange_reader *r, const struct ical_node *old, struct chunk *chunk)
{
    struct ical_node *card = card_new(old->arena);
    ICAL_EACH_PROPERTY(p, old, NULL)
        if (!ical_is(p, "VERSION") && !chunk->refusal)
            chunk->refusal = property_convert(r, p, card);
    return card;
}

/* SOGo names a member by its resource, which is also the UID of the cards that it creates. */
static struct ical_node *list_convert(const struct ical_node *list)
{
    struct ical_node *card = card_new(list->arena);
    ical_add(card, "X-ADDRESSBOOKSERVER-KIND", SLICE_LITERAL("group"));
    ICAL_EACH_PROPERTY(p, list, NULL) {
        AUTO_BUF member = {};
        buf_append_str(&member, "urn:uuid:");
        buf_append_slice(&member, p->value);
        if (ical_is(p, "CARD"))
            ical_add(card, "X-ADDRESSBOOKSERVER-MEMBER", buf_slice(&member));
        else if (!ical_is(p, "VERSION"))
            ical_append(card, ical_clone(list->arena, p));
    }
    return card;
}

static void card_take(struct card_file *f, struct arena *a, struct chunk *chunk)
{
    struct ical_node *card = chunk_parse(a, chunk);
    const bool is_old =
        ical_is(card, "VCARD") && (ical_value_is(card, "VERSION", "2.1") || !ical_property(card, "VERSION"));
    if (is_old)
        card = old_convert(f->reader, card, chunk);
    else if (lines_recode(f->reader, a, &chunk->text))
        card = chunk_parse(a, chunk);
    else
        chunk->refusal = NEEDS_CHARSET;
    if (ical_is(card, "VLIST"))
        card = list_convert(card);
    if (chunk->refusal)
        f->reader->item(f->reader, &(struct interchange_item){.title = ical_value(card, "FN"),
                                                              .line = chunk->line,
                                                              .refusal = chunk->refusal});
    else
        card_emit(f, card, chunk->line);
}

void interchange_vcf_read(struct interchange_reader *r, struct slice text)
{
    struct card_file f = {.reader = r, .format = "vcf"};
    AUTO_ARENA a = {};
    struct chunk chunk;
    unsigned n = 0;
    for (struct csv_cursor at = {text, 1}; n < 2 && chunk_next(&at, &a, &chunk); arena_reset(&a))
        n += chunk.name.n > 0;
    r->is_single = n == 1;
    for (struct csv_cursor at = {text, 1}; chunk_next(&at, &a, &chunk); arena_reset(&a))
        if (chunk.name.n)
            card_take(&f, &a, &chunk);
    number_map_close(&f.seen);
}
