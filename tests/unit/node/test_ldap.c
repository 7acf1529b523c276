/* LDAP configuration and mapping, and the client against a scripted server for replies that slapd and Samba never send. */
#include "node/identity/directory/ldap/mapping.h"

#include <ldap.h>
#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define COUNT(a) (sizeof(a) / sizeof *(a))

/* `changes` is a JSON object that overrides a minimal configuration. */
static int config_make(const char *changes, struct ldap_config *config_r)
{
    json_t *object =
        json_pack("{s:s,s:[s],s:s}", "preset", "ad", "servers", "ldaps://dc.example", "base", "dc=example");
    assert_int_equal(json_object_update_new(object, json_loads(changes, 0, NULL)), 0);
    int rc = ldap_config_from_json(object, config_r, NULL);
    json_decref(object);
    return rc;
}

static void config_refuses_bad_input(void **state)
{
    static const char *const cases[] = {
        "{\"preset\":\"x\"}",
        "{\"servers\":[]}",
        "{\"servers\":[1]}",
        "{\"servers\":[\"dc.example\"]}",
        "{\"servers\":[\"ldapi://x\"]}",
        "{\"servers\":[\"ldap://\"]}",
        "{\"servers\":[\"ldap://x:0\"]}",
        "{\"servers\":[\"ldap://ann:1@x\"]}",
        "{\"servers\":[\"ldap://ann@x\"]}",
        "{\"servers\":[\"ldapi://x\"]}",
        "{\"servers\":[\"<ldap://x>\"]}",
        "{\"servers\":[\"ldap://x:65536\"]}",
        "{\"servers\":[\"ldap://x/dc=y\"]}",
        "{\"servers\":[\"ldap://[::1\"]}",
        "{\"base\":\"example.org\"}",
        "{\"bind_dn\":\"cn=x\"}",
        "{\"ca\":\"text\"}",
        "{\"client_key\":\"sealed:x\"}",
        "{\"client_cert\":\"text\",\"client_key\":\"sealed:x\"}",
        "{\"user_filter\":\"a=b\"}",
        "{\"user_filter\":\"(a)\"}",
        "{\"user_filter\":\"(a=b))(|(c=*)\"}",
        "{\"user_filter\":\"none\"}",
        "{\"map\":{\"id\":\"none\"}}",
        "{\"map\":{\"name\":\"a)(b\"}}",
        "{\"server_timeout\":0}",
        "{\"cache_time\":3601}",
        "{\"plaintext\":\"yes\"}",
    };
    struct ldap_config config;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        if (config_make(cases[i], &config) != ERR_INVALID)
            fail_msg("accepted: %s", cases[i]);
}

static void config_reads_servers_and_overrides(void **state)
{
    struct ldap_config c;
    (void)state;
    assert_int_equal(config_make("{\"servers\":[\"ldaps://a\",\"LDAP://[::1]:1389/\"],\"group_filter\":\"none\","
                                 "\"user_filter\":\"(!(x:1.2.840.113556.1.4.803:=2))\",\"map\":{\"name\":\"none\"}}",
                                 &c),
                     0);
    assert_true(c.servers[0].port == 636 && c.servers[0].transport == LDAP_TRANSPORT_LDAPS);
    assert_true(c.servers[1].port == 1389 && c.servers[1].transport == LDAP_TRANSPORT_STARTTLS);
    assert_string_equal(c.servers[1].host, "::1");
    assert_null(c.group_filter);
    assert_null(c.attributes[LDAP_FIELD_NAME]);
    assert_string_equal(c.group_base, "dc=example");
    ldap_config_close(&c);
}

static void filters_are_escaped(void **state)
{
    struct ldap_config c;
    struct buf out = {0};
    char text[LDAP_GUID_TEXT_N + 1];
    (void)state;
    assert_int_equal(config_make("{\"user_filter\":\"(u=1)\",\"map\":{\"aliases\":\"none\"}}", &c), 0);
    ldap_filter_by_address(&c, SLICE_LITERAL("*)(\\\0\xc3"), &out);
    assert_string_equal(buf_slice(&out).p, "(&(|(mail=\\2a\\29\\28\\5c\\00\\c3))(u=1))");
    buf_clear(&out);
    ldap_guid_format((const uint8_t *)"ABCDEFGHIJKLMNO*", text);
    assert_string_equal(text, "44434241-4645-4847-494a-4b4c4d4e4f2a");
    ldap_filter_by_id(&c, slice_str(text), &out);
    assert_string_equal(buf_slice(&out).p, "(&(objectGUID=ABCDEFGHIJKLMNO\\2a)(u=1))");
    buf_close(&out);
    ldap_config_close(&c);
}

/* The entry that a server returns to the query for users, if it has these attributes: "NAME=VALUE NAME=VALUE". */
static struct ldap_record record_make(const char *changes, const char *stored, struct arena *a)
{
    enum { VALUES_MAX = 8 };
    const char *requested[LDAP_QUERY_ATTRIBUTES];
    struct ldap_values values[LDAP_QUERY_ATTRIBUTES] = {{0}};
    struct ldap_config config;
    struct ldap_record record;
    assert_int_equal(config_make(changes, &config), 0);
    ldap_users_query(&config, requested);
    for (size_t i = 0; i < LDAP_QUERY_ATTRIBUTES; i++) {
        struct slice *found = arena_alloc(a, VALUES_MAX * sizeof *found);
        values[i].values = found;
        for (struct slice rest = slice_str(stored); rest.n;) {
            struct slice pair = slice_word(&rest);
            struct slice value = slice_from(pair, slice_find(pair, '=') + 1);
            if (slice_ieq(slice_first(pair, slice_find(pair, '=')), slice_str(requested[i])))
                found[values[i].n++] = slice_str(arena_str(a, value));
        }
    }
    ldap_record_read(&config, &(struct ldap_entry){"cn=x", values}, 10000, a, &record); /* 10 s after 1970 */
    ldap_config_close(&config);
    return record;
}

#define OPENLDAP "{\"preset\":\"openldap\"}"
#define MAP(field, attribute) "{\"map\":{\"" field "\":\"" attribute "\"}}"

static void statuses_are_interpreted(void **state)
{
    static const struct {
        const char *config, *entry;
        enum ldap_status status;
    } cases[] = {
        {"{}", "userAccountControl=66048", LDAP_ENABLED},
        {"{}", "userAccountControl=66050", LDAP_DISABLED},
        {"{}", "userAccountControl=528 lockoutTime=1", LDAP_ENABLED},
        {"{}", "accountExpires=0", LDAP_ENABLED},
        {"{}", "accountExpires=9223372036854775807", LDAP_ENABLED},
        {"{}", "accountExpires=116444736100000000", LDAP_EXPIRED},
        {"{}", "accountExpires=116444736110000000", LDAP_ENABLED},
        {OPENLDAP, "pwdAccountLockedTime=000001010000Z", LDAP_DISABLED},
        {OPENLDAP, "pwdAccountLockedTime=19700101000001Z", LDAP_ENABLED},
        {OPENLDAP, "pwdEndTime=19700101000010Z", LDAP_EXPIRED},
        {OPENLDAP, "pwdEndTime=000001010000Z", LDAP_EXPIRED},
        {OPENLDAP, "pwdEndTime=19700101000011.5Z", LDAP_ENABLED},
        {OPENLDAP, "pwdEndTime=197001010130+0130", LDAP_EXPIRED},
        {OPENLDAP, "pwdEndTime=1970010100-01", LDAP_ENABLED},
        {OPENLDAP, "pwdEndTime=soonZ", LDAP_ENABLED},
        {OPENLDAP, "pwdStartTime=19700101000010Z", LDAP_ENABLED},
        {OPENLDAP, "pwdStartTime=19700101000011Z", LDAP_NOT_YET_VALID},
        {OPENLDAP, "nsAccountLock=True", LDAP_DISABLED},
        {OPENLDAP, "nsAccountLock=FALSE krbLoginFailedCount=9 krbPasswordExpiration=19700101000001Z", LDAP_ENABLED},
        {OPENLDAP, "krbPrincipalExpiration=19700101000001Z", LDAP_EXPIRED},
        {OPENLDAP, "krbPrincipalExpiration=19700101000000Z", LDAP_ENABLED},
        {OPENLDAP, "ak-active=false", LDAP_DISABLED},
        {OPENLDAP, "ak-active=TRUE", LDAP_ENABLED},
        {MAP("disabled", "ak-active"), "ak-active=true", LDAP_ENABLED},
        {MAP("disabled", "none"), "userAccountControl=2 nsAccountLock=true", LDAP_ENABLED},
        {MAP("disabled", "tag"), "tag=staff tag=locked", LDAP_DISABLED},
        {MAP("enabled", "tag"), "tag=staff tag=active", LDAP_ENABLED},
        {MAP("enabled", "tag"), "tag=FALSE", LDAP_DISABLED},
        {MAP("enabled", "tag"), "tag=TRUE userAccountControl=2", LDAP_DISABLED},
    };
    struct arena a = {0};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        enum ldap_status status = record_make(cases[i].config, cases[i].entry, &a).status;
        if (status != cases[i].status)
            fail_msg("%s %s: %s", cases[i].config, cases[i].entry, ldap_status_names[status]);
    }
    assert_true(record_make("{}", "", &a).control_missing);
    assert_false(record_make("{}", "userAccountControl=512", &a).control_missing);
    assert_false(record_make(MAP("disabled", "nsAccountLock"), "", &a).control_missing);
    assert_true(record_make(MAP("enabled", "tag"), "", &a).enabled_missing);
    arena_close(&a);
}

static void values_are_interpreted(void **state)
{
    struct arena a = {0};
    (void)state;
    assert_int_equal(record_make(MAP("quota", "mailQuota"), "mailQuota=2G", &a).quota, 2ULL << 30);
    assert_false(record_make(MAP("quota", "mailQuota"), "mailQuota=plenty", &a).has_quota);
    assert_int_equal(record_make(MAP("quota", "mDBOverHardQuotaLimit"), "mDBOverHardQuotaLimit=3", &a).quota, 3072);
    assert_string_equal(record_make(OPENLDAP, "cn=Ann cn=AnnLee", &a).name.p, "AnnLee");
    assert_string_equal(record_make(OPENLDAP, "cn=AnnLee cn=Ann", &a).name.p, "AnnLee");
    assert_int_equal(record_make(MAP("id", "uid"), "uid=a uid=b", &a).id.n, 0);
    struct ldap_record r = record_make(MAP("address", "proxyAddresses"),
                                       "proxyAddresses=smtp:a@x proxyAddresses=SIP:b@x proxyAddresses=SMTP:c@x", &a);
    assert_int_equal(r.primary_n, 1);
    assert_string_equal(r.addresses[0].p, "c@x");
    arena_close(&a);
}

static bool is_locked_out(const char *changes, struct slice value)
{
    const struct ldap_values values[LDAP_QUERY_ATTRIBUTES] = {
        [LDAP_QUERY_LOCKOUT] = {.values = &value, .n = value.n > 0}};
    struct ldap_config config;
    assert_int_equal(config_make(changes, &config), 0);
    bool locked_out = ldap_entry_is_locked_out(&config, &(struct ldap_entry){"cn=x", values});
    ldap_config_close(&config);
    return locked_out;
}

static void lockouts_are_recognized(void **state)
{
    (void)state;
    assert_true(is_locked_out("{}", SLICE_LITERAL("16")));
    assert_true(is_locked_out("{}", SLICE_LITERAL("8388624")));
    assert_false(is_locked_out("{}", SLICE_LITERAL("8388608"))); /* the password has expired */
    assert_false(is_locked_out("{}", SLICE_LITERAL("")));
    assert_true(is_locked_out(OPENLDAP, SLICE_LITERAL("20240101000000Z")));
    assert_false(is_locked_out(OPENLDAP, SLICE_LITERAL("000001010000Z"))); /* disabled by an administrator */
}

static void cache_times_are_spread(void **state)
{
    static const struct {
        const char *config, *stamp;
        uint32_t most;
    } cases[] = {
        {"{}", "1", 3600},
        {"{}", "", 300},
        {"{\"sync_interval\":0}", "1", 300},
        {"{\"cache_time\":1000}", "", 1000},
        {"{\"cache_time\":0}", "1", 0},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct ldap_config config;
        uint32_t most = cases[i].most, shortest = UINT32_MAX, longest = 0;
        assert_int_equal(config_make(cases[i].config, &config), 0);
        for (uint32_t id = 0; id < 100; id++) {
            struct ldap_record record = {.id = slice_make(&id, sizeof id), .password_stamp = slice_str(cases[i].stamp)};
            uint32_t s = ldap_record_cache_s(&config, &record);
            shortest = s < shortest ? s : shortest;
            longest = s > longest ? s : longest;
        }
        assert_true(longest <= most && shortest >= most - most / 4 && longest - shortest >= most / 5);
        ldap_config_close(&config);
    }
}

/* ---- the scripted server ---- */

/* The reply to one search request. The last one has no fields. */
struct reply {
    const char *expected;          /* text that the request must contain */
    const char *attribute, *value; /* of one entry */
    const char *cookie;            /* NULL: no paged results control */
    int code;
    enum { COMPLETE, CLOSE, CANCEL, DISCONNECTION_NOTICE } ending;
};

struct server {
    int listener, fd;
    const struct reply *replies;
    struct ldap_cancel cancel;
    unsigned unexpected_n;
    int bind_code; /* for serve_bind */
    const char *bind_message;
};

static void message_send(const struct server *s, BerElement *ber)
{
    struct berval bytes;
    ENSURE(ber_flatten2(ber, &bytes, 0) == 0);
    send(s->fd, bytes.bv_val, bytes.bv_len, MSG_NOSIGNAL);
    ber_free(ber, 1);
}

static void result_send(const struct server *s, int id, ber_tag_t type, int code, const char *cookie)
{
    BerElement *ber = ber_alloc_t(LBER_USE_DER), *page = ber_alloc_t(LBER_USE_DER);
    struct berval value;
    ber_printf(ber, "{it{ess}", id, type, code, "", "");
    if (cookie && ber_printf(page, "{is}", 0, cookie) >= 0 && ber_flatten2(page, &value, 0) == 0)
        ber_printf(ber, "t{{sO}}", LDAP_TAG_CONTROLS, LDAP_CONTROL_PAGEDRESULTS, &value);
    ber_printf(ber, "}");
    ber_free(page, 1);
    message_send(s, ber);
}

/* Returns the message id. Requests here are shorter than 256 bytes, and their ids fit one. */
static int request_read(struct server *s, const char *expected)
{
    uint8_t head[2], body[256];
    if (recv(s->fd, head, 2, MSG_WAITALL) != 2 || (head[1] == 0x81 && recv(s->fd, &head[1], 1, 0) != 1) ||
        recv(s->fd, body, head[1], MSG_WAITALL) != head[1])
        return 0;
    s->unexpected_n += !memmem(body, head[1], expected, strlen(expected));
    return body[2];
}

static void *serve(void *arg)
{
    struct server *s = arg;
    s->fd = accept(s->listener, NULL, NULL);
    result_send(s, request_read(s, ""), LDAP_RES_BIND, LDAP_SUCCESS, NULL);
    for (const struct reply *r = s->replies; r->expected; r++) {
        int id = request_read(s, r->expected);
        if (r->attribute) {
            BerElement *ber = ber_alloc_t(LBER_USE_DER);
            ber_printf(ber, "{it{s{{s[s]}}}}", id, LDAP_RES_SEARCH_ENTRY, "cn=g", r->attribute, r->value);
            message_send(s, ber);
        }
        if (r->ending == COMPLETE)
            result_send(s, id, LDAP_RES_SEARCH_RESULT, r->code, r->cookie);
        else if (r->ending == CANCEL)
            atomic_store(&s->cancel.requested, true);
        else if (r->ending == DISCONNECTION_NOTICE)
            result_send(s, 0, LDAP_RES_EXTENDED, LDAP_UNAVAILABLE, NULL);
        if (r->ending == CLOSE || r->ending == DISCONNECTION_NOTICE)
            shutdown(s->fd, SHUT_WR);
    }
    while (request_read(s, "\x42")) { /* only an unbind request may follow */
    }
    close(s->fd);
    return NULL;
}

static int values_append(void *arg, const struct ldap_entry *entry)
{
    for (size_t i = 0; i < entry->attributes[0].n; i++)
        buf_append_slice(arg, entry->attributes[0].values[i]);
    buf_append_byte(arg, ';');
    return 0;
}

static void server_listen(struct server *s, struct ldap_config *config_r)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char changes[128];
    s->listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(s->listener, (struct sockaddr *)&address, sizeof address) || listen(s->listener, 1), 0);
    assert_int_equal(getsockname(s->listener, (struct sockaddr *)&address, &(socklen_t){sizeof address}), 0);
    snprintf(changes, sizeof changes,
             "{\"servers\":[\"ldap://127.0.0.1:%u\"],\"plaintext\":true,\"server_timeout\":60}",
             ntohs(address.sin_port));
    assert_int_equal(config_make(changes, config_r), 0);
}

static void search_check(const struct reply *replies, int status, const char *values)
{
    struct server s = {.replies = replies};
    struct ldap_config config;
    struct ldap_client *client;
    struct buf seen = {0};
    pthread_t thread;
    server_listen(&s, &config);
    assert_int_equal(pthread_create(&thread, NULL, serve, &s), 0);
    assert_int_equal(ldap_client_open(&config, 0, &s.cancel, &client, NULL), 0);
    assert_int_equal(ldap_client_bind(client, "cn=x", SLICE_LITERAL(""), NULL), ERR_DENIED);
    assert_int_equal(ldap_client_bind(client, "cn=x", SLICE_LITERAL("a\0b"), NULL), ERR_DENIED);
    const struct ldap_query query = {"dc=x",      "(a=b)", (const char *[]){"member"}, 1, .each = values_append,
                                     .arg = &seen};
    assert_int_equal(ldap_client_search(client, &query, NULL), status);
    ldap_client_free(&client);
    pthread_join(thread, NULL);
    buf_append_byte(&seen, 0);
    assert_string_equal(buf_slice(&seen).p, values);
    assert_int_equal(s.unexpected_n, 0);
    buf_close(&seen);
    ldap_config_close(&config);
    close(s.listener);
}

#define REPLIES(...) ((const struct reply[]){__VA_ARGS__, {0}})

static void pages_and_ranges_are_joined(void **state)
{
    (void)state;
    search_check(REPLIES({"dc=x", "member", "a", .cookie = "second"}, {"second", .cookie = "third"},
                         {"third", "MEMBER", "b", .cookie = ""}),
                 0, "a;b;");
    search_check(REPLIES({"dc=x", "member;range=0-0", "a", .cookie = "second"},
                         {"member;range=1-*", "member;range=1-1", .value = "b"},
                         {"member;range=2-*", "member;range=2-*", .value = "c"},
                         {"second", "member", "d", .cookie = ""}),
                 0, "abc;d;");
    search_check(REPLIES({"dc=x", "member", .value = "a"}), 0, "a;");
}

static void incomplete_results_are_errors(void **state)
{
    (void)state;
    search_check(REPLIES({"dc=x", "member", "a", .code = LDAP_SIZELIMIT_EXCEEDED}), ERR_TOOBIG, "a;");
    search_check(REPLIES({"dc=x", .code = LDAP_REFERRAL}), ERR_NOTFOUND, "");
    search_check(REPLIES({"dc=x", "member", "a", .ending = CLOSE}), ERR_UNAVAILABLE, "a;");
    search_check(REPLIES({"dc=x", .ending = DISCONNECTION_NOTICE}), ERR_UNAVAILABLE, "");
    search_check(REPLIES({"dc=x", .ending = CANCEL}), ERR_CANCELED, "");
    search_check(REPLIES({"dc=x", .cookie = "second"}, {.expected = "second"}), ERR_PROTOCOL, "");
    search_check(REPLIES({"dc=x", "member;range=0-0", .value = "a"}, {.expected = "range=1-*"}), ERR_PROTOCOL, "");
    search_check(REPLIES({"dc=x", "member;range=0-0", .value = "a"}, {"range=1-*", "member;range=5-*", .value = "b"}),
                 ERR_PROTOCOL, "");
}

/* Accepts the bind that opens the connection, and answers the user's bind as scripted. */
static void *serve_bind(void *arg)
{
    struct server *s = arg;
    BerElement *ber = ber_alloc_t(LBER_USE_DER);
    s->fd = accept(s->listener, NULL, NULL);
    result_send(s, request_read(s, ""), LDAP_RES_BIND, LDAP_SUCCESS, NULL);
    ber_printf(ber, "{it{ess}}", request_read(s, "secret"), LDAP_RES_BIND, s->bind_code, "", s->bind_message);
    message_send(s, ber);
    request_read(s, "\x42"); /* the unbind request */
    close(s->fd);
    return NULL;
}

static int bind_answered(int code, const char *message)
{
    struct server s = {.bind_code = code, .bind_message = message};
    struct ldap_config config;
    struct ldap_client *client;
    pthread_t thread;
    server_listen(&s, &config);
    assert_int_equal(pthread_create(&thread, NULL, serve_bind, &s), 0);
    assert_int_equal(ldap_client_open(&config, 0, &s.cancel, &client, NULL), 0);
    /* Without a name it would be an anonymous bind, so it is not sent. */
    assert_int_equal(ldap_client_bind(client, "", SLICE_LITERAL("other"), NULL), ERR_DENIED);
    int status = ldap_client_bind(client, "cn=x", SLICE_LITERAL("secret"), NULL);
    ldap_client_free(&client);
    pthread_join(thread, NULL);
    assert_int_equal(s.unexpected_n, 0);
    ldap_config_close(&config);
    close(s.listener);
    return status;
}

static void a_refused_account_is_not_a_server_failure(void **state)
{
    (void)state;
    assert_int_equal(bind_answered(LDAP_SUCCESS, ""), 0);
    assert_int_equal(bind_answered(LDAP_CONSTRAINT_VIOLATION, "Exceed password retry limit."), ERR_DENIED);
    assert_int_equal(bind_answered(LDAP_UNWILLING_TO_PERFORM, "Account inactivated."), ERR_BUSY);
    assert_int_equal(bind_answered(LDAP_UNWILLING_TO_PERFORM, "Entry permanently locked.\n"), ERR_BUSY);
    assert_int_equal(bind_answered(LDAP_UNWILLING_TO_PERFORM, "Too many failed logins.\n"), ERR_BUSY);
    assert_int_equal(bind_answered(LDAP_UNWILLING_TO_PERFORM, "Minimum SSF not met."), ERR_PROTOCOL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(config_refuses_bad_input),    cmocka_unit_test(config_reads_servers_and_overrides),
        cmocka_unit_test(filters_are_escaped),         cmocka_unit_test(values_are_interpreted),
        cmocka_unit_test(statuses_are_interpreted),    cmocka_unit_test(cache_times_are_spread),
        cmocka_unit_test(pages_and_ranges_are_joined), cmocka_unit_test(incomplete_results_are_errors),
        cmocka_unit_test(lockouts_are_recognized),     cmocka_unit_test(a_refused_account_is_not_a_server_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
