/* The parsed forms of header fields. Pure. */
#include "protocol/jmap/header.h"

#include "base/utf8.h"
#include "protocol/mime/date.h"
#include "protocol/mime/summary.h"
#include "protocol/mime/text.h"
#include "protocol/mime/words.h"

#include <stdlib.h>
#include <utf8proc.h>

enum {
    TEXT_MAX = 64 * 1024, /* bytes of a field that the Text form decodes, as in a summary */
    NFC_STEP = 1024,      /* normalization is quadratic in a run of combining marks */
    DAY_S = 24 * 3600,
};

/* ---- property names ---- */

static const char *const form_names[] = {
    [JMAP_FORM_RAW] = "asRaw",
    [JMAP_FORM_TEXT] = "asText",
    [JMAP_FORM_ADDRESSES] = "asAddresses",
    [JMAP_FORM_GROUPED_ADDRESSES] = "asGroupedAddresses",
    [JMAP_FORM_MESSAGE_IDS] = "asMessageIds",
    [JMAP_FORM_DATE] = "asDate",
    [JMAP_FORM_URLS] = "asURLs",
};
enum { FORMS = sizeof form_names / sizeof *form_names };

/* The fields of RFC 5322 and RFC 2369, by the one parsed form that they have. Any other field has all forms. */
static const char *const defined_fields[FORMS] = {
    [JMAP_FORM_RAW] = "Return-Path Received",
    [JMAP_FORM_TEXT] = "Subject Comments Keywords",
    [JMAP_FORM_ADDRESSES] = ("From Sender Reply-To To Cc Bcc Resent-From Resent-Sender Resent-Reply-To Resent-To "
                             "Resent-Cc Resent-Bcc"),
    [JMAP_FORM_MESSAGE_IDS] = "Message-ID In-Reply-To References Resent-Message-ID",
    [JMAP_FORM_DATE] = "Date Resent-Date",
    [JMAP_FORM_URLS] = "List-Help List-Unsubscribe List-Subscribe List-Post List-Owner List-Archive",
};

static bool form_is_allowed(struct slice field, enum jmap_form form)
{
    if (form == JMAP_FORM_GROUPED_ADDRESSES)
        form = JMAP_FORM_ADDRESSES;
    for (unsigned own = 0; own < FORMS && form != JMAP_FORM_RAW; own++)
        for (struct slice names = slice_str(defined_fields[own]); names.n > 0;)
            if (slice_ieq(slice_word(&names), field))
                return own == form;
    return true;
}

/* Takes ":" and the word off the text, if they are next. */
static bool suffix_take(struct slice *text, const char *word)
{
    struct slice rest = slice_from(*text, 1);
    if (!slice_eq(slice_first(rest, slice_find(rest, ':')), slice_str(word)))
        return false;
    *text = slice_from(rest, strlen(word));
    return true;
}

bool jmap_header_name_parse(const char *property, struct jmap_header_name *name_r)
{
    static const char prefix[] = "header:";
    if (strncmp(property, prefix, sizeof prefix - 1) != 0)
        return false;
    struct slice rest = slice_str(property + sizeof prefix - 1), field = slice_first(rest, slice_find(rest, ':'));
    if (!slice_is_visible(field, ""))
        return false;
    rest = slice_from(rest, field.n);
    unsigned form = 0;
    while (form < FORMS && !suffix_take(&rest, form_names[form]))
        form++;
    *name_r = (struct jmap_header_name){field, form < FORMS ? form : JMAP_FORM_RAW, suffix_take(&rest, "all")};
    return field.n > 0 && rest.n == 0 && form_is_allowed(field, name_r->form);
}

/* ---- Text ---- */

/* Text below U+0300 is in NFC. */
static bool may_compose(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] >= 0xcc)
            return true;
    return false;
}

/* The first step of valid text. It ends before an ASCII character if there is one, since those never join what precedes them. */
static struct slice nfc_step(struct slice text)
{
    if (text.n <= NFC_STEP)
        return text;
    for (size_t n = NFC_STEP; n > 0; n--)
        if (text.p[n] < 0x80)
            return slice_first(text, n);
    return utf8_cut(text, NFC_STEP);
}

static json_t *nfc_json(struct slice text)
{
    if (!may_compose(text) || !utf8_valid(text))
        return jmap_text(text);
    AUTO_BUF normal = {};
    while (text.n > 0) {
        struct slice step = nfc_step(text);
        utf8proc_uint8_t *nfc = NULL;
        utf8proc_ssize_t n = utf8proc_map(step.p, (utf8proc_ssize_t)step.n, &nfc, UTF8PROC_STABLE | UTF8PROC_COMPOSE);
        buf_append_slice(&normal, n < 0 ? step : slice_make(nfc, (size_t)n));
        free(nfc); /* utf8proc's own malloc */
        text = slice_from(text, step.n);
    }
    return jmap_text(buf_slice(&normal));
}

static bool is_plain_ascii(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] < ' ' || text.p[i] > '~' || text.p[i] == '=')
            return false;
    return true;
}

static json_t *decoded_json(struct slice text)
{
    text = utf8_cut(text, TEXT_MAX);
    if (is_plain_ascii(text))
        return json_stringn_nocheck(text.n ? (const char *)text.p : "", text.n);
    AUTO_BUF decoded = {};
    words_decode_strict(text, &decoded);
    return nfc_json(buf_slice(&decoded));
}

static json_t *text_json(struct slice line)
{
    return decoded_json(slice_from(line, slice_span(line, " \t")));
}

/* ---- Addresses and GroupedAddresses ---- */

static json_t *name_json(struct slice name)
{
    return name.n > 0 ? decoded_json(name) : json_null();
}

/* The parser has removed the quotes, which an addr-spec needs around these characters. */
static void local_part_write(struct slice local, struct buf *out)
{
    bool is_quoted = false;
    for (size_t i = 0; i < local.n; i++)
        is_quoted |= local.p[i] <= ' ' || strchr("()<>[]:;@\\,\"", local.p[i]);
    if (is_quoted)
        buf_append_quoted(out, local);
    else
        buf_append_slice(out, local);
}

json_t *jmap_address_json(const struct mime_address *a)
{
    AUTO_BUF email = {};
    local_part_write(a->mailbox, &email);
    if (a->host.n > 0)
        buf_append_byte(&email, '@');
    buf_append_slice(&email, a->host);
    json_t *address = json_object();
    json_object_set_new_nocheck(address, "name", name_json(a->name));
    json_object_set_new_nocheck(address, "email", jmap_text(buf_slice(&email)));
    return address;
}

struct address_list {
    json_t *groups;    /* NULL: the form has none */
    json_t *addresses; /* where the next one goes; NULL: into a new group without a name */
    unsigned n;
};

static void group_begin(struct address_list *l, struct slice name)
{
    l->addresses = json_array();
    json_array_append_new(l->groups, json_pack("{s:o, s:o}", "name", name_json(name), "addresses", l->addresses));
}

static bool address_add(void *arg, const struct mime_address *a)
{
    struct address_list *l = arg;
    if (a->kind == MIME_ADDRESS_MAILBOX) {
        if (!l->addresses)
            group_begin(l, slice_make(NULL, 0));
        json_array_append_new(l->addresses, jmap_address_json(a));
    } else if (l->groups && a->kind == MIME_ADDRESS_GROUP) {
        group_begin(l, a->name);
    } else if (l->groups) {
        l->addresses = NULL;
    }
    return ++l->n < MIME_ADDRESSES_MAX;
}

static json_t *addresses_json(struct slice line, bool is_grouped)
{
    json_t *list = json_array();
    struct address_list l = {.groups = is_grouped ? list : NULL, .addresses = is_grouped ? NULL : list};
    mime_address_each_repaired(line, address_add, &l);
    return list;
}

/* ---- MessageIds and URLs ---- */

/* The length of the comment or quoted string that the text begins with, or 1. */
static size_t token_length(struct slice text)
{
    bool is_comment = text.p[0] == '(';
    size_t n = 1;
    for (size_t depth = is_comment || text.p[0] == '"'; depth > 0 && n < text.n; n++) {
        if (text.p[n] == '\\')
            n++;
        else if (is_comment && text.p[n] == '(')
            depth++;
        else if (text.p[n] == (is_comment ? ')' : '"'))
            depth--;
    }
    return n;
}

/* Appends what is between the "<" that the text begins with and the next ">", without white space. Returns the length read. */
static size_t item_read(struct slice text, json_t *items)
{
    AUTO_BUF item = {};
    size_t n = 1;
    for (; n < text.n && text.p[n] != '>' && text.p[n] != '<'; n++)
        if (text.p[n] > ' ')
            buf_append_byte(&item, text.p[n]);
    bool is_closed = n < text.n && text.p[n] == '>';
    if (is_closed && buf_len(&item) > 0)
        json_array_append_new(items, jmap_text(buf_slice(&item)));
    return n + is_closed;
}

/* Words between message ids are skipped (RFC 5322 section 4.5.4), but they end a list of URLs (RFC 2369 section 2). */
static json_t *bracketed_json(struct slice line, bool skips_words)
{
    json_t *items = json_array();
    while (line.n > 0 && json_array_size(items) < MIME_ADDRESSES_MAX && (skips_words || strchr("<(, \t", line.p[0])))
        line = slice_from(line, line.p[0] == '<' ? item_read(line, items) : token_length(line));
    return jmap_null_if_empty(items);
}

/* ---- Date ---- */

static json_t *date_json(struct slice line)
{
    struct mime_date date;
    if (!mime_date_parse(line, &date))
        return json_null();
    int minutes = abs(date.zone) / 60;
    if (minutes == 0 || abs(date.zone) >= DAY_S)
        return jmap_utc_date(date.ms);
    json_auto_t *local = jmap_utc_date(date.ms + 1000 * (int64_t)date.zone);
    return json_sprintf("%.19s%c%02d:%02d", json_string_value(local), date.zone < 0 ? '-' : '+', minutes / 60,
                        minutes % 60);
}

/* ---- any form ---- */

static json_t *parsed_json(struct slice line, enum jmap_form form)
{
    switch (form) {
    case JMAP_FORM_TEXT:
        return text_json(line);
    case JMAP_FORM_ADDRESSES:
    case JMAP_FORM_GROUPED_ADDRESSES:
        return addresses_json(line, form == JMAP_FORM_GROUPED_ADDRESSES);
    case JMAP_FORM_MESSAGE_IDS:
    case JMAP_FORM_URLS:
        return bracketed_json(line, form == JMAP_FORM_MESSAGE_IDS);
    case JMAP_FORM_DATE:
        return date_json(line);
    default:
        return jmap_text(line);
    }
}

json_t *jmap_header_value(struct slice value, enum jmap_form form)
{
    bool unfolds = form != JMAP_FORM_RAW && slice_find(value, '\n') < value.n;
    if (!unfolds && slice_find(value, 0) == value.n)
        return parsed_json(value, form);
    AUTO_BUF line = {};
    while (value.n > 0) { /* NUL is dropped */
        struct slice run = slice_first(value, slice_find(value, 0));
        if (unfolds)
            header_unfold(run, &line);
        else
            buf_append_slice(&line, run);
        value = slice_from(value, run.n + 1);
    }
    return parsed_json(buf_slice(&line), form);
}
