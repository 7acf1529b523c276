#include "protocol/admin/text.h"

#include "base/base64.h"
#include "base/escape.h"
#include "base/split.h"
#include "base/utf8.h"

#include <ctype.h>
#include <stdio.h>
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
    struct buf escaped = {0};
    admin_text_append(&escaped, s);
    json_t *text = json_stringn_nocheck((const char *)buf_slice(&escaped).p, buf_len(&escaped));
    buf_close(&escaped);
    return text;
}

json_t *admin_base64(struct slice bytes)
{
    struct buf encoded = {0};
    base64_encode(bytes, &encoded);
    json_t *text = json_stringn_nocheck(bytes.n ? (const char *)buf_slice(&encoded).p : "", buf_len(&encoded));
    buf_close(&encoded);
    return text;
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
    snprintf(out, ADMIN_ADDRESS_MAX, "%s", address);
    for (char *p = out; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return slice_str(out);
}
