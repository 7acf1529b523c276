/* Composing messages from Email objects. In the JSON of this file, an apostrophe stands for a double quote. */
#include "protocol/jmap/compose.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#define DEFAULTS                                                                                                       \
    "Date: Thu, 1 Jan 1970 00:00:01 +0000\r\nMessage-ID: <00000000000000010000000000000002@example.org>\r\n"           \
    "MIME-Version: 1.0\r\n"
#define BOUNDARY "=_0001_00000000000000030000000000000004"
#define VALUES "'bodyValues':{'1':{'value':'a\\nb'}}"

static bool bytes_write(void *out, struct slice bytes)
{
    buf_append_slice(out, bytes);
    return true;
}

/* A blob is its id, a byte at a time. */
static bool blob_read(void *arg, struct slice blob, bool (*take)(void *take_arg, struct slice piece), void *take_arg)
{
    (void)arg;
    for (size_t i = 0; i < blob.n; i++)
        assert_true(take(take_arg, slice_make(blob.p + i, 1)));
    return true;
}

/* The message, or the error's type and properties; with a NUL. */
static const char *compose(const char *members, struct buf *out)
{
    struct jmap_draft_origin origin = {1000, SLICE_LITERAL("example.org"), {1, 2, 3, 4}};
    struct jmap_draft draft;
    struct buf text = {0};
    buf_append_byte(&text, '{');
    for (const char *c = members; *c; c++)
        buf_append_byte(&text, *c == '\'' ? '"' : (uint8_t)*c);
    buf_append_byte(&text, '}');
    json_t *email = json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, NULL);
    assert_non_null(email);
    json_t *error = jmap_draft_plan(&draft, email, &origin), *properties = json_object_get(error, "properties");
    buf_clear(out);
    if (!error)
        assert_true(jmap_draft_write(&draft, &(struct jmap_draft_io){bytes_write, blob_read, out}));
    else if (!properties)
        buf_append_slice(out, json_slice(json_object_get(error, "type")));
    for (size_t i = 0; i < json_array_size(properties); i++)
        buf_printf(out, "%s%s", i ? " " : "", json_string_value(json_array_get(properties, i)));
    buf_append_byte(out, 0);
    jmap_draft_close(&draft);
    json_decref(error);
    json_decref(email);
    buf_close(&text);
    return (const char *)buf_slice(out).p;
}

static void fields_are_written(void **state)
{
    static const char *const cases[][2] = {
        {"'subject':'a\\r\\nBcc: b'", "Subject: a Bcc: b"},
        {"'subject':'é'", "Subject: =?utf-8?B?w6k=?="},
        {"'to':[{'email':'a@b'},{'name':'C\\nD','email':'c@bücher.example'}]",
         "To: a@b, \"C D\" <c@xn--bcher-kva.example>"},
        {"'to':[{'email':'half'},{'email':'a b@c'},{'email':'a@b, c'},{'email':''}]",
         "To: <half>, \"a b\"@c, <\"a@b, c\">, <>"},
        {"'to':[{'email':'\\'a\\'@b, \\'c\\'@d'}]", "To: \"\\\"a\\\"@b, \\\"c\\\"\"@d"},
        {"'header:To:asGroupedAddresses':[{'addresses':[]},{'name':'é','addresses':[]}],'to':null,'cc':[]",
         "To: =?utf-8?B?w6k=?= : ;"},
        {"'inReplyTo':['a@b','c@d']", "In-Reply-To: <a@b> <c@d>"},
        {"'header:X:asDate':'1969-12-31T20:00:00.5-03:30'", "X: Wed, 31 Dec 1969 20:00:00 -0330"},
        {"'header:X:asURLs:all':[['a:b','c:d'],['e:f']]", "X: <a:b>, <c:d>\r\nX: <e:f>"},
        {"'bodyStructure':{'header:x-Y':'a\\r\\n b'}", "x-Y:a\r\n b"},
    };
    struct buf out = {0}, expected = {0};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        buf_clear(&expected);
        buf_printf(&expected,
                   "%s\r\n" DEFAULTS
                   "Content-Type: text/plain;\r\n charset=\"utf-8\"\r\nContent-Transfer-Encoding: 7bit\r\n\r\n%c",
                   cases[i][1], 0);
        assert_string_equal(compose(cases[i][0], &out), buf_slice(&expected).p);
    }
    buf_close(&out);
    buf_close(&expected);
}

static void a_multipart_is_written(void **state)
{
    struct buf out = {0};
    (void)state;
    assert_string_equal(
        compose(VALUES
                ",'bodyStructure':{'type':'multipart/x; boundary=mine; a=b','subParts':[{'partId':'1'},"
                "{'blobId':'abcd','name':'é','disposition':'inline'},{'blobId':'A: b','type':'message/rfc822'}]}",
                &out),
        DEFAULTS "Content-Type: multipart/x;\r\n a=\"b\";\r\n boundary=\"" BOUNDARY "\"\r\n"
                 "Content-Transfer-Encoding: 8bit\r\n"
                 "\r\n--" BOUNDARY "\r\n"
                 "Content-Type: text/plain;\r\n charset=\"utf-8\"\r\nContent-Transfer-Encoding: 7bit\r\n\r\na\r\nb"
                 "\r\n--" BOUNDARY "\r\n"
                 "Content-Type: application/octet-stream;\r\n name*=utf-8''%C3%A9\r\n"
                 "Content-Disposition: inline;\r\n filename*=utf-8''%C3%A9\r\n"
                 "Content-Transfer-Encoding: base64\r\n\r\nYWJjZA==\r\n"
                 "\r\n--" BOUNDARY "\r\n"
                 "Content-Type: message/rfc822\r\nContent-Transfer-Encoding: 8bit\r\n\r\nA: b"
                 "\r\n--" BOUNDARY "--\r\n");
    buf_close(&out);
}

static void invalid_properties_are_named(void **state)
{
    static const char *const cases[][2] = {
        /* RFC 8621 section 4.6 */
        {"'headers':[],'bodyStructure':{'headers':[]}", "headers bodyStructure/headers"},
        {"'subject':'a','header:SUBJECT':'b'", "header:SUBJECT"},
        {"'header:From:asDate':'2020-01-01T00:00:00Z'", "header:From:asDate"},
        {"'header:content-type':' text/plain'", "header:content-type"},
        {"'bodyStructure':{},'textBody':[{}],'attachments':[]", "textBody attachments"},
        {"'subject':'a','bodyStructure':{'header:Subject':'b'}", "bodyStructure/header:Subject"},
        {"'textBody':[{},{}],'htmlBody':[{'type':'text/plain'}]", "textBody htmlBody/0/type"},
        {VALUES ",'textBody':[{'partId':'1','blobId':'b','charset':'x','size':1}]",
         "textBody/0/blobId textBody/0/charset textBody/0/size"},
        {"'bodyStructure':{'subParts':[{},{'partId':'2'}]}", "bodyStructure/subParts/1/partId"},
        {"'textBody':[{'header:Content-Transfer-Encoding':'7bit'}]", "textBody/0/header:Content-Transfer-Encoding"},
        {"'bodyValues':{'1':{'value':'','isTruncated':true},'2':{},'3':{'value':'','isTruncated':false}}",
         "bodyValues/1 bodyValues/2"},
        {"'bodyStructure':{'type':'multipart/mixed','blobId':'b'}", "bodyStructure/blobId bodyStructure/subParts"},
        {"'bodyStructure':{'type':'a/b','header:Content-Type':'a/c'}", "bodyStructure/header:Content-Type"},
        {"'bodyStructure':{'cid':'a','header:Content-Id':'<b>'}", "bodyStructure/cid"},
        {"'to':[{'name':'a'}],'cc':[{'email':'a','x':1}],'header:X:all':'a'", "to cc header:X:all"},
        /* Nothing starts another field, or the body. */
        {"'header:A':'a\\r\\nB: b','header:B':'a\\n b','header:C':'a\\r b','header:D':'a\\r\\n \\r\\n "
         "b','header:E':'a\\r\\n'",
         "header:A header:B header:C header:D header:E"},
        {"'header:A\\nB':'a'", "header:A\nB"},
        {"'to':[{'email':'a@b\\nB: b'}],'messageId':['a>\\nB: <b'],'header:X:asURLs':['a\\nB:b']",
         "to messageId header:X:asURLs"},
        {"'bodyStructure':{'type':'a\\nB: "
         "b','charset':'a\\nb','disposition':'a\\nb','cid':'a\\nb','location':'a\\nb','language':['a\\nb']}",
         "bodyStructure/type bodyStructure/charset bodyStructure/disposition bodyStructure/cid bodyStructure/location "
         "bodyStructure/language"},
    };
    struct buf out = {0};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(compose(cases[i][0], &out), cases[i][1]);
    buf_close(&out);
}

static void limits_hold(void **state)
{
    static const struct {
        const char *before, *repeated, *after;
        unsigned n;
    } cases[] = {
        {"'attachments':[", "{},", "{}]", 999},
        {"'bodyStructure':{'subParts':[", "{},", "{}]}", 999},
        {"'subject':'", "word ", "'", JMAP_DRAFT_HEADERS_MAX / 5},
    };
    struct buf out = {0}, text = {0};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        buf_clear(&text);
        buf_append_str(&text, cases[i].before);
        for (unsigned k = 0; k < cases[i].n; k++)
            buf_append_str(&text, cases[i].repeated);
        buf_append(&text, cases[i].after, strlen(cases[i].after) + 1);
        assert_string_equal(compose((const char *)buf_slice(&text).p, &out), "tooLarge");
    }
    buf_close(&out);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(fields_are_written), cmocka_unit_test(a_multipart_is_written),
                                       cmocka_unit_test(invalid_properties_are_named), cmocka_unit_test(limits_hold)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
