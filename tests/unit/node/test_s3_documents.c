/* Listings and Object Lock, against a scripted server. */
#include "base/task.h"
#include "node/mailbox/objectstore/s3_listing.h"
#include "node/mailbox/objectstore/s3_lock.h"
#include "node/mailbox/objectstore/s3_xml.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define OBJECTS(more, rows) "<ListBucketResult><IsTruncated>" #more "</IsTruncated>" rows "</ListBucketResult>"
#define VERSIONS(more, rows) "<ListVersionsResult><IsTruncated>" #more "</IsTruncated>" rows "</ListVersionsResult>"
#define OBJECT(key) "<Contents><Key>" key "</Key></Contents>"
#define TOKEN(token) "<NextContinuationToken>" token "</NextContinuationToken>"
#define VERSION(tag, key, id) "<" #tag "><Key>" key "</Key><VersionId>" id "</VersionId></" #tag ">"
#define MARKERS(key, id) "<NextKeyMarker>" key "</NextKeyMarker><NextVersionIdMarker>" id "</NextVersionIdMarker>"
#define LOCK(mode, second) "<Mode>" #mode "</Mode><RetainUntilDate>1970-01-01T00:00:" #second "Z</RetainUntilDate>"
#define RETENTION(mode, second) "<Retention>" LOCK(mode, second) "</Retention>"

enum { STEPS_MAX = 8 };

struct step {
    const char *request; /* a part of "METHOD NAME?QUERY CONTENT" */
    const char *body;
    int error;
    long status;
};

struct script {
    struct step steps[STEPS_MAX];
    int error;
    const char *result; /* what was visited, or a part of the error's text */
};

struct server {
    struct s3_caller caller;
    const struct step *next;
    struct buf visited;
};

static int serve(struct s3_caller *c, struct s3_request *r, struct err_detail *e)
{
    static const char *const methods[S3_METHODS] = {"GET", "PUT", "DELETE"};
    const struct step *step = container_of(c, struct server, caller)->next++;
    struct buf line = {0};
    buf_printf(&line, "%s %s?%s ", methods[r->method], r->name ? r->name : "", r->query ? r->query : "");
    buf_append_slice(&line, r->content);
    char *text = mem_strndup(buf_slice(&line));
    if (!step->request || !strstr(text, step->request))
        fail_msg("unexpected request: %s", text);
    mem_free(text);
    buf_close(&line);
    r->status = step->status;
    r->data = step->body ? bytes_copy(slice_str(step->body)) : NULL;
    return step->error ? err_set(e, step->error, "scripted") : 0;
}

static void visit(void *arg, const struct bucket_object *o)
{
    buf_printf(arg, "%s%s%s ", o->name, o->version ? "@" : "", o->version ? o->version : "");
    if (o->size || o->modified_ms)
        buf_printf(arg, "%" PRIu64 " %" PRId64 " ", o->size, o->modified_ms);
}

static void scripts_run(const struct script *scripts, size_t n, int (*run)(struct server *s, struct err_detail *e))
{
    for (size_t i = 0; i < n; i++) {
        struct server s = {.caller = {.call = serve, .prefix = "eu"}, .next = scripts[i].steps};
        struct err_detail e = {{0}};
        const int rc = run(&s, &e);
        char *visited = mem_strndup(buf_slice(&s.visited));
        if (rc != scripts[i].error || s.next->request ||
            (rc ? !strstr(e.text, scripts[i].result) : strcmp(visited, scripts[i].result) != 0))
            fail_msg("script %zu: %s, %s, visited: %s", i, err_name(rc), e.text, visited);
        mem_free(visited);
        buf_close(&s.visited);
    }
}

#define ANSWER(request, body)                                                                                          \
    {                                                                                                                  \
        request, body, 0, 200                                                                                          \
    }
#define REFUSE(request, error, status)                                                                                 \
    {                                                                                                                  \
        request, NULL, error, status                                                                                   \
    }

static int list(struct server *s, struct err_detail *e)
{
    return s3_list(&s->caller, "d/", visit, &s->visited, e);
}

static void test_objects_are_listed_page_by_page(void **state)
{
    const struct script scripts[] = {
        {{ANSWER("GET ?encoding-type=url&list-type=2&prefix=eu%2Fd%2F ", OBJECTS(true, OBJECT("eu/d/a") TOKEN("1+/="))),
          ANSWER("?continuation-token=1%2B%2F%3D&encoding", OBJECTS(true, TOKEN("2"))),
          ANSWER("token=2&", OBJECTS(true, TOKEN("3"))), ANSWER("token=3&", OBJECTS(false, OBJECT("eu/d/b")))},
         0,
         "d/a d/b "},
        {{ANSWER("", OBJECTS(false, "<Contents><Key>eu/d/a</Key><Owner><Size>9</Size></Owner><Size>5</Size>"
                                    "<LastModified>1970-01-01T01:00:02.5+01:00</LastModified></Contents>"))},
         0,
         "d/a 5 2500 "},
        {{ANSWER("", OBJECTS(false, OBJECT("eu%2Fd%2Fa") OBJECT("eu/d/b%00")
                                        OBJECT("eu/d/c+") "<EncodingType>url</EncodingType>"))},
         0,
         "d/a "},
        {{ANSWER("",
                 OBJECTS(false, OBJECT("eu/d/a%62") OBJECT("eu/d/") OBJECT("eu/d/../x") OBJECT("us/d/a") OBJECT("e")))},
         0,
         ""},
        {{REFUSE("", ERR_NOTFOUND, 404)}, ERR_PROTOCOL, "does not support"},
        {{ANSWER("", OBJECTS(true, TOKEN("1"))), REFUSE("", ERR_UNAVAILABLE, 503)}, ERR_UNAVAILABLE, "scripted"},
    };
    (void)state;
    scripts_run(scripts, COUNT(scripts), list);
}

static void test_a_broken_listing_is_an_error(void **state)
{
    const struct step a = ANSWER("", OBJECTS(true, OBJECT("eu/d/a") TOKEN("1")));
    const struct step b = ANSWER("", OBJECTS(true, OBJECT("eu/d/b") TOKEN("2")));
    const struct step empty = ANSWER("", OBJECTS(true, TOKEN("1")));
    const struct script scripts[] = {
        {{a, a}, ERR_PROTOCOL, "does not advance"},
        {{a, b, a, b}, ERR_PROTOCOL, "does not advance"},
        {{empty, empty}, ERR_PROTOCOL, "does not advance"},
        {{a, ANSWER("", OBJECTS(true, OBJECT("eu/d/a") TOKEN("new")))}, ERR_PROTOCOL, "does not advance"},
        {{ANSWER("", OBJECTS(true, OBJECT("eu/d/a")))}, ERR_PROTOCOL, "does not advance"},
        {{ANSWER("", "")}, ERR_PROTOCOL, "cannot read"},
        {{ANSWER("", "<ListBucketResult><IsTruncated>false</IsTruncated>")}, ERR_PROTOCOL, "cannot read"},
        {{ANSWER("", "<ListBucketResult/>")}, ERR_PROTOCOL, "whether it is complete"},
        {{ANSWER("", "<html/>")}, ERR_PROTOCOL, "another kind"},
        {{ANSWER("", OBJECTS(false, "<Contents/>"))}, ERR_PROTOCOL, "no key"},
        {{ANSWER("", "<!DOCTYPE a [<!ENTITY b 'c'>]><a/>")}, ERR_PROTOCOL, "document type"},
        {{ANSWER("", "<a><a><a><a><a><a><a><a><a/>")}, ERR_PROTOCOL, "too deeply"},
    };
    (void)state;
    scripts_run(scripts, COUNT(scripts), list);
}

static int versions(struct server *s, struct err_detail *e)
{
    return s3_versions(&s->caller, "a", visit, &s->visited, e);
}

static void test_versions_are_those_of_one_object(void **state)
{
    const struct step first =
        ANSWER("GET ?encoding-type=url&prefix=eu%2Fa&versions= ",
               VERSIONS(true, VERSION(DeleteMarker, "eu/a", "3") VERSION(Version, "eu/a", "2") MARKERS("eu/a", "2")));
    const struct script scripts[] = {
        {{first, ANSWER("?encoding-type=url&key-marker=eu%2Fa&prefix=eu%2Fa&version-id-marker=2&versions= ",
                        VERSIONS(false, VERSION(Version, "eu/a", "null") VERSION(Version, "eu/ab", "1")))},
         0,
         "a@2 a@null "},
        {{REFUSE("", ERR_PROTOCOL, 501)}, 0, ""},
        {{ANSWER("", OBJECTS(false, OBJECT("eu/a")))}, 0, ""},
        {{REFUSE("", ERR_DENIED, 403)}, ERR_DENIED, "scripted"},
        {{first, REFUSE("", ERR_PROTOCOL, 501)}, ERR_PROTOCOL, "does not support"},
        {{first, ANSWER("", first.body)}, ERR_PROTOCOL, "does not advance"},
    };
    (void)state;
    scripts_run(scripts, COUNT(scripts), versions);
}

static int retain_governance(struct server *s, struct err_detail *e)
{
    return s3_retain(&s->caller, "a", &(struct bucket_lock){.until_ms = 20000}, e);
}

static int retain_compliance(struct server *s, struct err_detail *e)
{
    return s3_retain(&s->caller, "a", &(struct bucket_lock){.until_ms = 20000, .compliance = true}, e);
}

#define HAS(mode, second) ANSWER("GET a?retention= ", RETENTION(mode, second))
#define SET(mode, second) ANSWER(LOCK(mode, second), NULL)

static void test_a_lock_only_grows_and_is_read_back(void **state)
{
    const struct step present = ANSWER("GET a? ", "x");
    const struct step unlocked = REFUSE("GET a?retention= ", ERR_NOTFOUND, 404);
    const struct step denied = REFUSE("PUT a?retention= ", ERR_DENIED, 403);
    const struct script governance[] = {
        {{present, unlocked, SET(GOVERNANCE, 20), HAS(GOVERNANCE, 20)}, 0, ""},
        {{present, HAS(GOVERNANCE, 10), SET(GOVERNANCE, 20), HAS(GOVERNANCE, 20.000)}, 0, ""},
        {{present, HAS(COMPLIANCE, 10), SET(COMPLIANCE, 20), HAS(COMPLIANCE, 20)}, 0, ""},
        {{present, HAS(GOVERNANCE, 30)}, 0, ""},
        {{REFUSE("GET a? ", ERR_PROTOCOL, 416), HAS(COMPLIANCE, 20)}, 0, ""},
        {{present, HAS(GOVERNANCE, 10), denied, HAS(GOVERNANCE, 30)}, 0, ""},
        {{present, HAS(GOVERNANCE, 10), denied, HAS(GOVERNANCE, 10)}, ERR_DENIED, "scripted"},
        {{present, unlocked, SET(GOVERNANCE, 20), unlocked}, ERR_PROTOCOL, "did not set it"},
        {{present, ANSWER("GET a?retention= ", "the object itself")}, ERR_PROTOCOL, "cannot read"},
        {{present, HAS(GOVERNANCE, xx)}, ERR_PROTOCOL, "date is malformed"},
        {{REFUSE("GET a? ", ERR_NOTFOUND, 404)}, ERR_NOTFOUND, "scripted"},
    };
    const struct script compliance[] = {
        {{present, HAS(GOVERNANCE, 30), SET(COMPLIANCE, 30), HAS(COMPLIANCE, 30)}, 0, ""},
        {{present, HAS(GOVERNANCE, 30), SET(COMPLIANCE, 30), HAS(GOVERNANCE, 30)}, ERR_PROTOCOL, "did not set it"},
        {{present, HAS(GOVERNANCE, 10), denied, HAS(GOVERNANCE, 10), SET(GOVERNANCE, 20), HAS(GOVERNANCE, 20)},
         ERR_CONFLICT,
         "uploaded again"},
    };
    char text[S3_TIME_SIZE];
    (void)state;
    scripts_run(governance, COUNT(governance), retain_governance);
    scripts_run(compliance, COUNT(compliance), retain_compliance);
    s3_time_format(1001, text);
    assert_string_equal(text, "1970-01-01T00:00:02Z");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_objects_are_listed_page_by_page),
        cmocka_unit_test(test_a_broken_listing_is_an_error),
        cmocka_unit_test(test_versions_are_those_of_one_object),
        cmocka_unit_test(test_a_lock_only_grows_and_is_read_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
