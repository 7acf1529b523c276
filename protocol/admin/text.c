#include "protocol/admin/text.h"

#include "base/base64.h"
#include "base/escape.h"
#include "base/split.h"
#include "base/utf8.h"

#include <strings.h>

static bool fits_json(struct slice s)
{
    return utf8_valid(s) && slice_find(s, 0) == s.n; /* JSON cannot carry invalid UTF-8, and mailctl rejects NUL */
}

void admin_text_append(struct buf *out, struct slice s)
{
    if (fits_json(s))
        buf_append_slice(out, s);
    else
        escape_text(s, ESCAPE_LINE, out);
}

json_t *admin_text(struct slice s)
{
    if (fits_json(s))
        return json_stringn_nocheck(s.n ? (const char *)s.p : "", s.n);
    AUTO_BUF escaped = {};
    admin_text_append(&escaped, s);
    return json_stringn_nocheck((const char *)buf_slice(&escaped).p, buf_len(&escaped));
}

json_t *admin_base64(struct slice bytes)
{
    AUTO_BUF encoded = {};
    base64_encode(bytes, &encoded);
    return json_stringn_nocheck(bytes.n ? (const char *)buf_slice(&encoded).p : "", buf_len(&encoded));
}

json_t *admin_time_or_null(int64_t ms)
{
    return ms ? json_integer(ms) : json_null();
}

json_t *admin_texts(struct slice list)
{
    json_t *texts = json_array();
    while (list.n)
        json_array_append_new(texts, admin_text(split_next(&list, 0)));
    return texts;
}

void admin_note(json_t *data, json_t *note)
{
    if (!json_is_array(json_object_get(data, "notes")))
        json_object_set_new(data, "notes", json_array());
    json_array_append_new(json_object_get(data, "notes"), note);
}

const char *admin_mailbox(const char *name)
{
    return name && strcasecmp(name, "INBOX") == 0 ? "INBOX" : name;
}

struct slice admin_lower(const char *address, char out[ADMIN_ADDRESS_MAX])
{
    slice_copy(out, ADMIN_ADDRESS_MAX, slice_str(address));
    return slice_lower(out, slice_str(out));
}
