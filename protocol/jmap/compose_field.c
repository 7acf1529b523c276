/* Header fields from their parsed forms. Pure. */
#include "protocol/jmap/compose_field.h"

#include "base/trim.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/date.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/idn.h"

/* Folding never has to split an address or an id of this length, even if each byte of the address needs a backslash. */
enum { ADDRESS_BYTES_MAX = 400, ID_BYTES_MAX = 890 };

static bool has_any(struct slice text, const char *bytes)
{
    return slice_has_control(text) || slice_has_any(text, bytes);
}

/* ---- Raw ---- */

/* Every line break is folding (RFC 5322 section 2.2.3), and no further line is blank: some readers end the header there. */
static bool raw_is_one_field(struct slice value)
{
    for (bool is_first = true;; is_first = false) {
        size_t end = slice_find(value, '\r');
        struct slice line = slice_first(value, end);
        if (slice_find(line, '\n') < line.n || slice_find(line, 0) < line.n)
            return false;
        if (!is_first && (slice_trim(line).n == 0 || slice_trim(line).p == line.p))
            return false;
        if (end == value.n)
            return true;
        if (end + 1 == value.n || value.p[end + 1] != '\n')
            return false;
        value = slice_from(value, end + 2);
    }
}

static bool has_long_line(struct slice lines)
{
    for (size_t n = 0; lines.n > 0; lines = slice_from(lines, n + 2))
        if ((n = slice_find(lines, '\r')) > MIME_LINE_MAX)
            return true;
    return false;
}

static bool raw_write(struct slice name, const json_t *value, struct buf *out)
{
    AUTO_BUF field = {};
    size_t from = buf_len(out);
    if (!json_is_string(value) || !raw_is_one_field(json_slice(value)))
        return false;
    buf_append_slice(&field, name);
    buf_append_byte(&field, ':');
    buf_append_slice(&field, json_slice(value));
    buf_append_str(&field, "\r\n");
    header_fold(buf_slice(&field), out);
    bool is_folded = !has_long_line(slice_from(buf_slice(out), from));
    if (!is_folded)
        buf_truncate(out, from);
    return is_folded;
}

/* ---- Addresses and GroupedAddresses ---- */

static bool is_quoted_string(struct slice s)
{
    size_t at = 1;
    while (at < s.n && s.p[at] != '"')
        at += s.p[at] == '\\' ? 2 : 1;
    return at + 1 == s.n && s.p[0] == '"';
}

static bool is_domain(struct slice s)
{
    if (s.n > 2 && s.p[0] == '[' && s.p[s.n - 1] == ']')
        return !has_any(slice_make(s.p + 1, s.n - 2), " []\\<>(),;\"");
    return mime_is_dot_atom(s);
}

/* A draft may have any text for an address. What is no addr-spec is quoted, so that it cannot be read as several. */
static void email_write(struct slice email, bool has_name, struct buf *out)
{
    AUTO_BUF text = {};
    const size_t at = last_part_start(email, '@');
    bool has_domain = at > 0 && is_domain(slice_from(email, at));
    struct slice local = slice_first(email, has_domain ? at - 1 : email.n);
    if (email.n == 0 || mime_is_dot_atom(local) || is_quoted_string(local))
        buf_append_slice(&text, local);
    else
        buf_append_quoted(&text, local);
    if (has_domain) {
        buf_append_byte(&text, '@');
        idn_ascii_write(slice_from(email, at), &text); /* U-labels would make the message need SMTPUTF8 */
    }
    buf_append_str(out, has_name ? " <" : has_domain ? "" : "<");
    buf_append_slice(out, buf_slice(&text));
    buf_append_str(out, has_name || !has_domain ? ">" : "");
}

/* An object with an optional name, and one other member, which is returned. */
static const json_t *named_member(const json_t *object, const char *key)
{
    const json_t *name = json_object_get(object, "name");
    bool is_valid = (!name || json_is_null(name) || json_is_string(name)) && json_object_size(object) == (name ? 2 : 1);
    return is_valid ? json_object_get(object, key) : NULL;
}

/* False: it has none. */
static bool name_write(const json_t *object, struct buf *out)
{
    size_t from = buf_len(out);
    mime_phrase_write(json_slice(json_object_get(object, "name")), out);
    return buf_len(out) > from;
}

static bool addresses_write(const json_t *addresses, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(addresses); i++) {
        const json_t *address = json_array_get(addresses, i), *email = named_member(address, "email");
        if (!json_is_string(email) || json_string_length(email) > ADDRESS_BYTES_MAX || has_any(json_slice(email), ""))
            return false;
        buf_append_str(out, i > 0 ? ", " : "");
        email_write(slice_trim(json_slice(email)), name_write(address, out), out);
    }
    return json_is_array(addresses);
}

static bool groups_write(const json_t *groups, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i), *addresses = named_member(group, "addresses");
        size_t from = buf_len(out);
        buf_append_str(out, from > 0 ? ", " : "");
        bool has_name = name_write(group, out);
        if (has_name) /* white space must follow an encoded word (RFC 2047 section 5) */
            buf_append_str(out,
                           slice_eq(slice_from(buf_slice(out), buf_len(out) - 1), SLICE_LITERAL("=")) ? " : " : ": ");
        if (!addresses_write(addresses, out))
            return false;
        if (has_name)
            buf_append_byte(out, ';');
        else if (json_array_size(addresses) == 0)
            buf_truncate(out, from);
    }
    return json_is_array(groups);
}

/* ---- MessageIds, URLs and Date ---- */

static bool bracketed_write(const json_t *list, const char *separator, size_t max, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct slice item = json_slice(json_array_get(list, i));
        if (item.n == 0 || item.n > max || has_any(item, " <>"))
            return false;
        buf_append_str(out, i > 0 ? separator : "");
        buf_append_byte(out, '<');
        buf_append_slice(out, item);
        buf_append_byte(out, '>');
    }
    return json_is_array(list);
}

static bool date_write(const json_t *value, struct buf *out)
{
    int64_t ms = 0;
    int32_t zone = 0;
    if (!jmap_date_parse(json_slice(value), &ms, &zone))
        return false;
    mime_date_write(ms, zone, out);
    return true;
}

static bool structured_write(enum jmap_form form, const json_t *value, struct buf *out)
{
    switch (form) {
    case JMAP_FORM_ADDRESSES:
        return addresses_write(value, out);
    case JMAP_FORM_GROUPED_ADDRESSES:
        return groups_write(value, out);
    case JMAP_FORM_MESSAGE_IDS:
        return bracketed_write(value, " ", ID_BYTES_MAX, out);
    case JMAP_FORM_URLS: /* readers ignore folding inside a URL (RFC 2369 section 2) */
        return bracketed_write(value, ", ", SIZE_MAX, out);
    default:
        return date_write(value, out);
    }
}

bool jmap_field_write(struct slice name, enum jmap_form form, const json_t *value, struct buf *out)
{
    AUTO_BUF text = {};
    if (name.n > MIME_FIELD_NAME_MAX)
        return false;
    if (form == JMAP_FORM_RAW)
        return raw_write(name, value, out);
    bool is_valid = form == JMAP_FORM_TEXT ? json_is_string(value) : structured_write(form, value, &text);
    if (is_valid && form == JMAP_FORM_TEXT)
        mime_text_field_write(name, json_slice(value), out);
    else if (is_valid)
        mime_raw_field_write(name, buf_slice(&text), out);
    return is_valid;
}
