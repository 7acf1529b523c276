#include "protocol/interchange/card.h"

#include "base/base64.h"
#include "base/hash.h"
#include "protocol/interchange/internal.h"

enum { PHOTO_MAX = 700 * 1024 };

struct ical_node *card_new(struct arena *a)
{
    struct ical_node *card = ical_new(a, "VCARD");
    ical_add(card, "VERSION", SLICE_LITERAL("3.0"));
    return card;
}

struct ical_node *card_add(struct ical_node *card, const char *name, const char *types, const struct slice *parts,
                           size_t n)
{
    AUTO_BUF value = {};
    if (strcmp(name, "ORG") == 0 && parts[n - 1].n == 0 && n > 1)
        n--;
    for (size_t i = 0; i < n; i++) {
        buf_append_str(&value, i ? ";" : "");
        if (strcmp(name, "URL") == 0 || strcmp(name, "PHOTO") == 0)
            buf_append_slice(&value, parts[i]);
        else
            ical_escape(parts[i], &value);
    }
    struct ical_node *p = buf_len(&value) >= n ? ical_add(card, name, buf_slice(&value)) : NULL;
    for (struct slice rest = slice_str(types); p && rest.n;)
        ical_param_add(p, "TYPE", ical_split(&rest, ','));
    return p;
}

bool card_photo_set(struct ical_node *card, struct slice image)
{
    AUTO_BUF text = {};
    if (image.n > PHOTO_MAX)
        return false;
    base64_encode(image, &text);
    ical_remove_all(card, "PHOTO");
    struct ical_node *p = ical_add(card, "PHOTO", buf_slice(&text));
    ical_param_add(p, "ENCODING", SLICE_LITERAL("b"));
    ical_param_add(p, "TYPE", slice_str(slice_istarts(image, SLICE_LITERAL("\x89PNG")) ? "PNG" : "JPEG"));
    return true;
}

struct slice card_part(const struct ical_node *property, unsigned position)
{
    if (!property)
        return SLICE_LITERAL("");
    struct slice rest = property->value;
    while (position--)
        ical_split(&rest, ';');
    return ical_unescape(property->arena, ical_split(&rest, ';'));
}

void card_names_complete(struct ical_node *card)
{
    static const unsigned order[] = {3, 1, 2, 0, 4};
    static const char *const others[] = {"ORG", "NICKNAME", "EMAIL", "TEL"};
    AUTO_BUF name = {};
    if (!ical_property(card, "N") && ical_value_is(card, "VERSION", "3.0"))
        ical_add(card, "N", SLICE_LITERAL(";;;;"));
    if (ical_value(card, "FN").n)
        return;
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        const struct slice part = card_part(ical_property(card, "N"), order[i]);
        buf_append_str(&name, part.n && buf_len(&name) ? " " : "");
        buf_append_slice(&name, part);
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0] && buf_len(&name) == 0; i++)
        buf_append_slice(&name, card_part(ical_property(card, others[i]), 0));
    ical_set_text(card, "FN", buf_slice(&name));
}

/* A name with an email address identifies a person in a later export of the same format. A name alone does not. */
static uint64_t identity(const struct card_file *f, const struct ical_node *card)
{
    if (f->reader->uid_seed.n)
        return checksum64(f->reader->uid_seed);
    if (ical_value(card, "EMAIL").n == 0)
        return component_digest(card);
    return checksum64(slice_str(f->format)) + 3 * checksum64(ical_value(card, "FN")) +
           5 * checksum64(ical_value(card, "EMAIL"));
}

void card_emit(struct card_file *f, struct ical_node *card, unsigned line)
{
    if (ical_value(card, "FN").n == 0 || card->raw.n == 0)
        card_names_complete(card);
    const uint64_t digest = component_digest(card);
    uint64_t first = digest;
    struct number_map *seen = f->reader->seen ? f->reader->seen : &f->seen;
    struct slice uid = ical_value(card, "UID").n ? ical_value(card, "UID") : uid_make(card->arena, identity(f, card));
    if (!number_map_add(seen, checksum64(uid) | 1, digest)) {
        number_map_get(seen, checksum64(uid) | 1, &first);
        if (first == digest || !number_map_add(seen, digest, 0))
            return;
        uid = uid_make(card->arena, digest);
    }
    if (!slice_eq(uid, ical_value(card, "UID")))
        ical_set(card, "UID", uid);
    if (f->reader->card)
        f->reader->card(f->reader, card);
    f->reader->item(f->reader, &(struct interchange_item){ical_written(card), uid, ical_text(ical_property(card, "FN")),
                                                          line, NULL});
}
