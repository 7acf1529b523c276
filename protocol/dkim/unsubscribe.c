#include "protocol/dkim/unsubscribe.h"

#include "protocol/dkim/tags.h"
#include "protocol/mime/text.h"

#define URLS_FIELD "List-Unsubscribe"
#define POST_FIELD "List-Unsubscribe-Post"

/* Without white space (RFC 2369 section 2). A repeated field counts as none, because a signature may cover only one. */
static void field_pack(struct slice header, const char *name, struct buf *out)
{
    struct header_field field;
    unsigned n = 0;
    for (size_t at = 0; header_next(header, &at, &field);)
        if (slice_ieq(field.name, slice_str(name)) && n++ == 0)
            dkim_value_pack(field.value, out);
    if (n > 1)
        buf_clear(out);
}

static bool covers(struct slice signature, const char *name)
{
    struct slice names = dkim_tag(signature, "h"), item;
    for (size_t at = 0; dkim_item_next(names, &at, &item);)
        if (slice_ieq(item, slice_str(name)))
            return true;
    return false;
}

static bool is_signed(struct slice header, const struct sender_verdict *verdict)
{
    struct header_field field;
    for (size_t at = 0; header_next(header, &at, &field);)
        if (slice_ieq(field.name, SLICE_LITERAL("DKIM-Signature")) && covers(field.value, URLS_FIELD) &&
            covers(field.value, POST_FIELD) && verdict_is_signer(verdict, dkim_tag(field.value, "d")))
            return true;
    return false;
}

static struct slice https_find(struct slice list)
{
    while (list.n) {
        list = slice_from(list, slice_find(list, '<') + 1);
        size_t end = slice_find(list, '>');
        if (end < list.n && slice_istarts(list, SLICE_LITERAL("https://")))
            return slice_first(list, end);
        list = slice_from(list, end);
    }
    return list;
}

const char *unsubscribe_url_find(struct slice header, const struct sender_verdict *verdict, struct buf *out)
{
    AUTO_BUF urls = {}, post = {};
    const char *why = NULL;
    field_pack(header, URLS_FIELD, &urls);
    field_pack(header, POST_FIELD, &post);
    struct slice url = https_find(buf_slice(&urls));
    if (url.n == 0 || !slice_ieq(buf_slice(&post), SLICE_LITERAL(UNSUBSCRIBE_POST))) {
        why = "the message needs one " URLS_FIELD " field with an HTTPS URL, and one " POST_FIELD " field";
    } else if (!is_signed(header, verdict)) {
        why = "no verified DKIM signature covers " URLS_FIELD " and " POST_FIELD;
    } else {
        buf_append_str(out, "https");
        buf_append_slice(out, slice_from(url, strlen("https")));
    }
    return why;
}
