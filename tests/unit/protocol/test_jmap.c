/* JMAP requests, references, patches, ids, and the frames of the standard methods. JSON is written with ' for ". */
#include "protocol/jmap/id.h"
#include "protocol/jmap/limits.h"
#include "protocol/jmap/set.h"
#include "tests/unit/protocol/support_jmap.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static char *quoted(const char *text)
{
    char *copy = mem_strdup(text);
    for (char *c = copy; (c = strchr(c, '\''));)
        *c = '"';
    return copy;
}

/* An expected object names only the members that matter, unless it is empty. */
static bool matches(json_t *actual, json_t *expected)
{
    bool is_match = true;
    if (!actual || (json_object_size(expected) == 0 && json_array_size(expected) == 0))
        return json_equal(actual, expected);
    for (void *at = json_object_iter(expected); at; at = json_object_iter_next(expected, at))
        is_match &= matches(json_object_get(actual, json_object_iter_key(at)), json_object_iter_value(at));
    for (size_t i = 0; i < json_array_size(expected); i++)
        is_match &= matches(json_array_get(actual, i), json_array_get(expected, i));
    return is_match && json_array_size(actual) == json_array_size(expected);
}

/* last: compare only the arguments of the last response. */
static void response_expect(const char *request, const char *expected, bool last)
{
    char *text = quoted(request), *pattern_text = quoted(expected);
    json_t *response = todos_request(slice_str(text)), *pattern = json_loads(pattern_text, 0, NULL);
    json_t *all = json_object_get(response, "methodResponses");
    json_t *actual = last && all ? json_array_get(json_array_get(all, json_array_size(all) - 1), 1) : response;
    assert_non_null(pattern);
    if (!matches(actual, pattern))
        fail_msg("%.600s\ngave %.600s\nnot %s", text, json_dumps(actual, 0), pattern_text);
    json_decref(response);
    json_decref(pattern);
    mem_free(text);
    mem_free(pattern_text);
}

static void calls_expect(const char *calls, const char *expected)
{
    struct buf request = {0};
    buf_printf(&request, "{'using':[],'methodCalls':[%s]}%c", calls, 0);
    response_expect((const char *)buf_slice(&request).p, expected, true);
    buf_close(&request);
}

static void call_expect(const char *method, const char *args, const char *expected)
{
    struct buf call = {0};
    buf_printf(&call, "['Todo/%s',%s,'c']%c", method, args, 0);
    calls_expect((const char *)buf_slice(&call).p, expected);
    buf_close(&call);
}

/* front, n items that may use their number as %u, and back. Valid until the next call. */
static const char *repeated(const char *front, const char *item, unsigned n, const char *back)
{
    static struct buf text;
    buf_clear(&text);
    buf_append_str(&text, front);
    for (unsigned i = 0; i < n; i++)
        buf_printf(&text, item, i, i + 1, i, i);
    buf_printf(&text, "%s%c", back, 0);
    return (const char *)buf_slice(&text).p;
}

static int five_todos(void **state)
{
    (void)state;
    todos_reset();
    call_expect(
        "set",
        "{'create':{'a':{'title':'a','tags':{'odd':true},'due':'2020-01-01T00:00:00Z'},'b':{'title':'b'},"
        "'c':{'title':'c','tags':{'odd':true,'mid':true}},'d':{'title':'d'},'e':{'title':'e','tags':{'odd':true}}}}",
        "{'oldState':'0','newState':'5','notCreated':null}");
    return 0;
}

static void malformed_requests_are_refused(void **state)
{
    static const char *const not_json[] = {"", "{", "{'a':1,'a':2}", "{'a':'\xff'}", "{'a':'\\ud800'}", "{} x"};
    static const char *const not_request[] = {"1",
                                              "[]",
                                              "{'using':[]}",
                                              "{'using':[1],'methodCalls':[]}",
                                              "{'using':[],'methodCalls':[['a',{}]]}",
                                              "{'using':[],'methodCalls':[['a',[],'c']]}",
                                              "{'using':[],'methodCalls':[],'createdIds':{'a':1}}"};
    (void)state;
    for (size_t i = 0; i < COUNT(not_json); i++)
        response_expect(not_json[i], "{'status':400,'type':'" JMAP_ERROR_PREFIX "notJSON'}", false);
    for (size_t i = 0; i < COUNT(not_request); i++)
        response_expect(not_request[i], "{'status':400,'type':'" JMAP_ERROR_PREFIX "notRequest'}", false);
}

static void limits_are_exact(void **state)
{
    (void)state;
    calls_expect(repeated("", "['Core/echo',{},'c'],", JMAP_CALLS_MAX - 1, "['Core/echo',{'a':1},'c']"), "{'a':1}");
    calls_expect(repeated("", "['Core/echo',{},'c'],", JMAP_CALLS_MAX, "['Core/echo',{},'c']"),
                 "{'limit':'maxCallsInRequest'}");
    response_expect(repeated("", "[", JMAP_DEPTH_MAX + 1, ""), "{'limit':'maxSizeRequest'}", false);
    response_expect(repeated("[", "0,", JMAP_VALUES_MAX, "0]"), "{'limit':'maxSizeRequest'}", false);
    calls_expect(repeated("['Core/echo',{'b':1,'a':'\\'", "[,", JMAP_VALUES_MAX, "'},'c']"), "{'b':1}");
    call_expect("get", repeated("{'ids':[", "'x',", JMAP_GET_MAX - 1, "'x']}"), "{'notFound':['x']}");
    call_expect("get", repeated("{'ids':[", "'x',", JMAP_GET_MAX, "'x']}"), "{'type':'requestTooLarge'}");
    call_expect("set", repeated("{'destroy':[", "'x',", JMAP_SET_MAX, "'t1']}"), "{'type':'requestTooLarge'}");
    call_expect("set", repeated("{'destroy':[", "'x',", JMAP_SET_MAX - 1, "'t1']}"), "{'destroyed':['t1']}");
    call_expect("query", repeated("{'filter':{'operator':'OR','conditions':[", "{},", JMAP_FILTERS_MAX, "{}]}}"),
                "{'type':'unsupportedFilter'}");
}

static void references_are_resolved(void **state)
{
    static const char *const paths[][2] = {
        {"/l/*/ids", "{'v':[1,2,3]}"},
        {"/l/1/ids/0", "{'v':3}"},
        {"/a~1b~0", "{'v':4}"},
        {"/", "{'v':5}"},
        {"/e/*/x", "{'v':[]}"},
        {"", "{'v':{'':5}}"},
        {"/*", "{'v':6}"},
        {"/l/01", NULL},
        {"/l/2", NULL},
        {"l", NULL},
        {"/l/*/x", NULL},
        {"/a~2", NULL},
        {"/l/-", NULL},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(paths); i++) {
        struct buf calls = {0};
        buf_printf(
            &calls,
            "['Core/echo',{'l':[{'ids':[1,2]},{'ids':[3]}],'a/b~':4,'':5,'*':6,'e':[]},'a'],['Core/echo',{},'a'],"
            "['Core/echo',{'#v':{'resultOf':'a','name':'Core/echo','path':'%s'}},'b']%c",
            paths[i][0], 0);
        calls_expect((const char *)buf_slice(&calls).p,
                     paths[i][1] ? paths[i][1] : "{'type':'invalidResultReference'}");
        buf_close(&calls);
    }
    calls_expect("['No/such',{},'a'],['Core/echo',{'#v':{'resultOf':'a','name':'No/such','path':''}},'b']",
                 "{'type':'invalidResultReference'}");
    calls_expect("['Core/echo',{'v':1,'#v':{}},'b']", "{'type':'invalidArguments'}");
    response_expect("{'using':[],'methodCalls':[['Core/echo',{'then':1},'a']]}",
                    "{'methodResponses':[['Core/echo',{'then':1},'a'],['Core/echo',{'implicit':true},'a']]}", false);
}

static void references_cannot_multiply_a_result(void **state)
{
    struct buf calls = {0};
    (void)state;
    buf_append_str(&calls, repeated("['Core/echo',{'a':'", "0123456789", 10000, "'},'0']"));
    for (unsigned i = 0; i < 9; i++)
        buf_printf(&calls,
                   ",['Core/echo',{'#a':{'resultOf':'%u','name':'Core/echo','path':''},"
                   "'#b':{'resultOf':'%u','name':'Core/echo','path':''}},'%u']",
                   i, i, i + 1);
    buf_append_byte(&calls, 0);
    calls_expect((const char *)buf_slice(&calls).p, "{'type':'invalidResultReference'}"); /* to the first failure */
    buf_close(&calls);
}

static void get_selects_records_and_properties(void **state)
{
    (void)state;
    call_expect("get", "{'accountId':'A','ids':['t2','no','t2'],'properties':['title','x:y']}",
                "{'accountId':'A','state':'5','list':[{'id':'t2','title':'b'}],'notFound':['no']}");
    calls_expect("['Todo/get',{'ids':['t1']},'a'],"
                 "['Core/echo',{'#v':{'resultOf':'a','name':'Todo/get','path':'/list/0/due'}},'b']",
                 "{'type':'invalidResultReference'}");
    call_expect("get", "{'ids':null}", "{'list':[{'id':'t1'},{'id':'t2'},{'id':'t3'},{'id':'t4'},{'id':'t5'}]}");
    call_expect("get", "{'properties':['titles']}", "{'type':'invalidArguments'}");
    call_expect("get", "{'ids':'t1'}", "{'type':'invalidArguments'}");
    call_expect("get", "{'other':1}", "{'type':'invalidArguments'}");
}

static void creates_follow_their_references(void **state)
{
    (void)state;
    response_expect("{'using':[],'createdIds':{'old':'t1'},'methodCalls':[['Todo/set',{'create':{"
                    "'child':{'title':'c','parentId':'#parent'},'parent':{'title':'p','parentId':'#old'},"
                    "'x':{'title':'x','parentId':'#y'},'y':{'title':'y','parentId':'#x'},'bad':{'id':'t9','tags':{'a':"
                    "0}}}},'a'],"
                    "['Todo/get',{'ids':['#child','#x']},'b']]}",
                    "{'createdIds':{'old':'t1','parent':'t6','child':'t7'},'methodResponses':[['Todo/set',{"
                    "'created':{'child':{'id':'t7','tags':{}}},'notCreated':{'x':{'properties':['parentId']},"
                    "'bad':{'type':'invalidProperties','properties':['id','tags','title']}}},'a'],"
                    "['Todo/get',{'list':[{'parentId':'t6'}],'notFound':['#x']},'b']]}",
                    false);
    call_expect("set",
                "{'create':{'n':{'title':'n','links':{}}},'update':{'#n':{'links/#n':true}},'destroy':['t1','t1']}",
                "{'updated':{'t8':null},'destroyed':['t1'],'notDestroyed':null,'oldState':'7'}");
    call_expect("get", "{'ids':['t8'],'properties':['links']}", "{'list':[{'links':{'t8':true}}]}");
}

static void patches_are_checked(void **state)
{
    static const char *const refused[][2] = {
        {"{'tags':{},'tags/a':true}", "invalidPatch"}, {"{'tags/a/b':true}", "invalidPatch"},
        {"{'title/0':'x'}", "invalidPatch"},           {"{'tags/~':true}", "invalidPatch"},
        {"{'tags/a':0}", "invalidProperties"},         {"{'title':null}", "invalidProperties"},
        {"{'id':'t2'}", "invalidProperties"},          {"{'due':'2021-01-01T00:00:00Z'}", "invalidProperties"},
        {"{'title':'x','no':1}", "invalidProperties"}, {"{'title':'refuse'}", "forbidden"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(refused); i++) {
        char args[200], expected[200];
        snprintf(args, sizeof args, "{'update':{'t1':%s}}", refused[i][0]);
        snprintf(expected, sizeof expected, "{'newState':'5','notUpdated':{'t1':{'type':'%s'}}}", refused[i][1]);
        call_expect("set", args, expected);
    }
    call_expect("set", "{'update':{'t1':{'id':'t1','due':'2020-01-01T00:00:00Z','title':'a'},'no':{}}}",
                "{'newState':'5','updated':{'t1':null},'notUpdated':{'no':{'type':'notFound'}}}");
    call_expect("set",
                "{'update':{'t1':{'tags/Odd':null,'tags/a~1b':true,'tags/no':null,'tags/b':false},'t3':{'tags':null}}}",
                "{'newState':'7'}");
    call_expect("get", "{'ids':['t1','t3']}", "{'list':[{'tags':{'a/b':true}},{'tags':{}}]}");
    call_expect("query", "{'filter':{'tag':'odd'}}", "{'ids':['t5']}");
}

static void set_reports_only_what_is_true(void **state)
{
    (void)state;
    call_expect("set", "{'ifInState':'4','destroy':['t1']}", "{'type':'stateMismatch'}");
    call_expect("set", "{'create':{'a':{'title':'a'},'b':{'title':'fail'}}}", "{'type':'serverFail'}");
    call_expect("set", "{'ifInState':'5','create':{'a':{'title':'race'}}}", "{'oldState':null,'newState':'7'}");
    call_expect("set", "{'create':{'a':{'title':'a'}},'update':{'t1':{'title':'fail'}}}",
                "{'type':'serverPartialFail'}");
    todos_commits = 0;
    call_expect("set", repeated("{'create':{", "'k%u':{'title':'a'},", 2 * JMAP_BATCH_MAX, "'z':{'title':'z'}}}"),
                "{'oldState':'8','newState':'137'}");
    assert_int_equal(todos_commits, 3);
}

static void changes_are_folded_and_paged(void **state)
{
    (void)state;
    call_expect("set", "{'update':{'t1':{'title':'x'},'t2':{'title':'x'},'t5':{'title':'x'}},'destroy':['t2','t4']}",
                "{'newState':'10'}");
    call_expect("changes", "{'sinceState':'3'}",
                "{'newState':'10','hasMoreChanges':false,'created':['t5'],'updated':['t1'],'destroyed':['t2']}");
    call_expect("changes", "{'sinceState':'0','maxChanges':1}",
                "{'newState':'1','hasMoreChanges':true,'created':['t1']}");
    call_expect("changes", "{'sinceState':'11'}", "{'type':'cannotCalculateChanges'}");
    call_expect("changes", "{'sinceState':'0','maxChanges':0}", "{'type':'invalidArguments'}");
    call_expect("changes", "{}", "{'type':'invalidArguments'}");
}

static void queries_have_a_window(void **state)
{
    static const char *const cases[][2] = {
        {"{'position':1,'limit':2,'calculateTotal':true}",
         "{'position':1,'ids':['t2','t3'],'total':5,'queryState':'5'}"},
        {"{'position':-2}", "{'position':3,'ids':['t4','t5'],'limit':10000}"},
        {"{'position':-9,'limit':1}", "{'position':0,'ids':['t1']}"},
        {"{'position':9}", "{'ids':[]}"},
        {"{'limit':0,'calculateTotal':true}", "{'ids':[],'total':5}"},
        {"{'anchor':'t3','position':-1,'limit':1}", "{'position':2,'ids':['t3']}"},
        {"{'anchor':'t3','anchorOffset':1}", "{'position':3,'ids':['t4','t5']}"},
        {"{'anchor':'t3','anchorOffset':-1,'limit':2,'calculateTotal':true}", "{'ids':['t2','t3'],'total':5}"},
        {"{'anchor':'t2','anchorOffset':-5,'limit':1}", "{'position':0,'ids':['t1']}"},
        {"{'anchor':'t2','filter':{'tag':'odd'}}", "{'type':'anchorNotFound'}"},
        {"{'limit':-1}", "{'type':'invalidArguments'}"},
        {"{'sort':[{'property':'id','isAscending':false}],'limit':1}", "{'ids':['t5']}"},
        {"{'sort':[{'property':'title'}]}", "{'type':'unsupportedSort'}"},
        {"{'sort':[{'property':'id','collation':'x'}]}", "{'type':'unsupportedSort'}"},
        {"{'filter':{'operator':'NOT','conditions':[{'tag':'odd'},{'tag':'x'}]}}", "{'ids':['t2','t4']}"},
        {"{'filter':{'operator':'AND','conditions':[{'tag':'odd'},{'tag':'mid'}]}}", "{'ids':['t3']}"},
        {"{'filter':{'operator':'OR','conditions':[{'tag':'x'},{'tag':'mid'}]}}", "{'ids':['t3']}"},
        {"{'filter':{'operator':'OR','conditions':[]}}", "{'ids':[]}"},
        {"{'filter':{'operator':'XOR','conditions':[]}}", "{'type':'invalidArguments'}"},
        {"{'filter':{'title':'a'}}", "{'type':'unsupportedFilter'}"},
        {"{'filter':{'tag':1}}", "{'type':'invalidArguments'}"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        call_expect("query", cases[i][0], cases[i][1]);
    todos_scanned = 0;
    call_expect("query", "{'limit':2}", "{'ids':['t1','t2']}");
    assert_int_equal(todos_scanned, 2);
}

static void query_changes_move_what_changed(void **state)
{
    (void)state;
    call_expect("set",
                "{'create':{'n':{'title':'n','tags':{'odd':true}}},'update':{'t2':{'tags/odd':true},"
                "'t3':{'tags':{}}},'destroy':['t1']}",
                "{'newState':'9'}");
    call_expect("queryChanges", "{'sinceQueryState':'5','filter':{'tag':'odd'},'calculateTotal':true}",
                "{'newQueryState':'9','removed':['t2','t3','t1'],'added':[{'id':'t2','index':0},{'id':'t6','index':2}],"
                "'total':3}");
    call_expect("queryChanges", "{'sinceQueryState':'5'}", "{'removed':['t1'],'added':[{'id':'t6','index':4}]}");
    call_expect("queryChanges", "{'sinceQueryState':'5','upToId':'t4'}", "{'removed':['t1'],'added':[]}");
    call_expect("queryChanges", "{'sinceQueryState':'5','maxChanges':1}", "{'type':'tooManyChanges'}");
    call_expect("queryChanges", "{'sinceQueryState':'x'}", "{'type':'cannotCalculateChanges'}");
}

static void dates_and_text(void **state)
{
    static const char *const invalid[] = {"2023-02-29T00:00:00Z",
                                          "2024-01-01t00:00:00Z",
                                          "2024-01-01T00:00:00",
                                          "2024-13-01T00:00:00Z",
                                          "2024-01-01T24:00:00Z",
                                          "2024-01-01T00:00:00.Z",
                                          ""};
    int64_t ms = 0;
    int32_t zone = 0;
    (void)state;
    assert_true(jmap_date_parse(SLICE_LITERAL("2014-10-30T14:12:00.25+08:00"), &ms, &zone));
    assert_int_equal(ms, 1414649520250);
    assert_int_equal(zone, 8 * 3600);
    json_t *date = jmap_utc_date(ms), *text = jmap_text(SLICE_LITERAL("a\0\xff\xc3\xa9"));
    assert_string_equal(json_string_value(date), "2014-10-30T06:12:00Z");
    assert_string_equal(json_string_value(text), "a\xef\xbf\xbd\xef\xbf\xbd\xc3\xa9");
    json_decref(date);
    json_decref(text);
    for (size_t i = 0; i < COUNT(invalid); i++)
        assert_false(jmap_date_parse(slice_str(invalid[i]), &ms, NULL));
}

static void ids_have_one_spelling(void **state)
{
    static const char *const invalid[] = {"", "M", "M01f", "M1F", "A1f", "M1fx", "M1000000000000001f", NULL};
    static const char *const layers[] = {"_", "_1-2", "_01-2r", "_1-2x", "_1-100000000r", "_0-1s_0-1s_0-1s_0-1s_0-1s"};
    struct jmap_blob_id id;
    (void)state;
    assert_int_equal(jmap_id_parse(JMAP_ID_MAILBOX, "M1f"), 31);
    for (size_t i = 0; i < COUNT(invalid); i++)
        assert_int_equal(jmap_id_parse(JMAP_ID_MAILBOX, invalid[i]), 0);
    assert_true(jmap_blob_id_parse(slice_str(repeated("B", "a", 64, "_1-2r")), &id));
    assert_false(jmap_blob_id_parse(slice_str(repeated("B", "a", 63, "")), &id));
    for (size_t i = 0; i < COUNT(layers); i++)
        assert_false(jmap_blob_id_parse(slice_str(repeated("B", "a", 64, layers[i])), &id));
}

/* The body has a message at offset 3, whose part at 2 is base64 of "head a=3Db tail", of which "a=3Db" is a part. */
static void nested_parts_are_decoded_at_every_split(void **state)
{
    const struct slice range = SLICE_LITERAL("aGVhZCBh\r\nPTNEYiB0YWls");
    struct jmap_blob_id id = {0};
    (void)state;
    assert_true(jmap_blob_id_narrow(&id, 3, 100, SLICE_LITERAL("7bit")));
    assert_true(jmap_blob_id_narrow(&id, 2, range.n, SLICE_LITERAL("base64")));
    assert_true(jmap_blob_id_narrow(&id, 5, 5, SLICE_LITERAL("quoted-printable")));
    json_t *text = jmap_blob_id_json(&id);
    assert_string_equal(json_string_value(text), repeated("B", "0", 64, "_5-16s_5-5q"));
    assert_true(jmap_blob_id_parse(json_slice(text), &id));
    json_decref(text);
    for (size_t split = 0; split <= range.n; split++) {
        struct jmap_blob_decoder decoder;
        struct buf out = {0};
        jmap_blob_decoder_init(&decoder, &id);
        jmap_blob_decoder_feed(&decoder, slice_first(range, split), false, &out);
        jmap_blob_decoder_feed(&decoder, slice_from(range, split), true, &out);
        assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("a=b")));
        jmap_blob_decoder_close(&decoder);
        buf_close(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(malformed_requests_are_refused),
        cmocka_unit_test_setup(limits_are_exact, five_todos),
        cmocka_unit_test(references_are_resolved),
        cmocka_unit_test(references_cannot_multiply_a_result),
        cmocka_unit_test_setup(get_selects_records_and_properties, five_todos),
        cmocka_unit_test_setup(creates_follow_their_references, five_todos),
        cmocka_unit_test_setup(patches_are_checked, five_todos),
        cmocka_unit_test_setup(set_reports_only_what_is_true, five_todos),
        cmocka_unit_test_setup(changes_are_folded_and_paged, five_todos),
        cmocka_unit_test_setup(queries_have_a_window, five_todos),
        cmocka_unit_test_setup(query_changes_move_what_changed, five_todos),
        cmocka_unit_test(dates_and_text),
        cmocka_unit_test(ids_have_one_spelling),
        cmocka_unit_test(nested_parts_are_decoded_at_every_split),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
