/* Encodes requests of the import protocol. Pure. */
#include "ctl/import_request.h"

#include "protocol/admin/import.h"

static const struct keyword_set *keywords_of(const struct source_message *m)
{
    static const struct keyword_set none;
    return m->keywords ? m->keywords : &none;
}

/* A name that is not UTF-8 is sent as an empty one, which the node refuses and reports. */
static json_t *keyword_json(const char *name)
{
    json_t *string = json_string(name);
    return string ? string : json_string("");
}

static json_t *keywords_json(const struct source *s, const struct keyword_set *slots)
{
    json_t *names = json_array();
    KEYWORD_SET_EACH(slot, slots) {
        json_array_append_new(names, keyword_json(s->keyword[slot]));
    }
    return names;
}

/* What POP3 clients cannot have been told, or JSON does not take, is left out: the message is known by its UID then. */
static const char *uidl_of(const struct source_message *m)
{
    const struct slice uidl = slice_str(m->uidl);
    return slice_is_visible(uidl, "") && uidl.n <= IMPORT_UIDL_MAX ? m->uidl : "";
}

json_t *import_message_json(const struct source *s, const struct source_message *m, const struct source_text *text,
                            int64_t time_ms)
{
    json_t *message =
        json_pack("{s:I, s:I, s:I, s:o, s:I, s:s}", "size", (json_int_t)(m->is_copy ? m->size : text->octets.n), "uid",
                  (json_int_t)m->uid, "flags", (json_int_t)m->flags, "keywords", keywords_json(s, keywords_of(m)),
                  "time_ms", (json_int_t)time_ms, "uidl", uidl_of(m));
    if (m->id)
        json_object_set_new(message, "id", json_integer((json_int_t)m->id));
    if (m->is_copy)
        json_object_set_new(message, "copy", json_true());
    if (text->earlier) {
        char hex[2 * BODY_HASH_SIZE + 1];
        hex_encode(slice_make(text->earlier->b, BODY_HASH_SIZE), hex);
        json_object_set_new(message, "earlier", json_string(hex));
    }
    return message;
}

unsigned import_keyword_count(const struct source_message *m)
{
    return keyword_set_count(keywords_of(m));
}

size_t import_follow_count(const struct source *s, size_t first, size_t most)
{
    size_t n = 0;
    for (unsigned more = 0; n < most && n < IMPORT_FOLLOW_MAX; n++) {
        struct keyword_set slots = *keywords_of(&s->message[first + n]);
        slots.word[0] = 0;
        more += keyword_set_count(&slots);
        if (more > IMPORT_BATCH_KEYWORDS)
            break;
    }
    return n;
}

static void more_add(json_t *more, size_t position, const struct keyword_set *slots)
{
    unsigned slot = keyword_set_next(slots, IMPORT_KEYWORD_BITS);
    if (slot == KEYWORDS_MAX)
        return;
    json_t *entry = json_pack("[I]", (json_int_t)position);
    for (; slot < KEYWORDS_MAX; slot = keyword_set_next(slots, slot + 1))
        json_array_append_new(entry, json_integer(slot));
    json_array_append_new(more, entry);
}

json_t *import_follow_json(const struct source *s, size_t first, size_t n)
{
    json_t *told = json_array(), *names = json_array(), *more = json_array(), *ids = json_array();
    for (size_t i = first; i < first + n; i++) {
        json_array_append_new(told, json_integer(s->message[i].uid));
        json_array_append_new(told, json_integer(s->message[i].flags));
        json_array_append_new(told, json_integer((json_int_t)keywords_of(&s->message[i])->word[0]));
        json_array_append_new(ids, json_integer((json_int_t)s->message[i].id));
        more_add(more, i - first, keywords_of(&s->message[i]));
    }
    for (unsigned k = 0; k < s->keyword_n; k++) {
        json_t *name = json_string(s->keyword[k]);
        json_array_append_new(names, name ? name : json_null());
    }
    return json_pack("{s:o, s:o, s:o, s:o}", "follow", told, "keywords", names, "more", more, "ids", ids);
}
