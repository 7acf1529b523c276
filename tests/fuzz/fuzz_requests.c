/* Requests to the handlers of JMAP, DAV, scheduling, the HTTP API and the calls of paired clusters, on a node (fuzz_node.h) in the
 * state that setup.txt makes. Five targets share this file, and differ in their seeds and dictionaries. An input is a series of:
 *
 *   >>> ACTOR METHOD TARGET     ann, bob: by password; web: ann's web login; nobody; admin; domain: an administrator of a.test
 *   header fields, an empty line, the body
 *
 *   >>> lmtp SENDER RECIPIENT   and a message, from a trusted gateway
 *   >>> peer METHOD             and the payload, from a paired cluster; invited: from the holder of an invitation
 *
 * Every request must be answered, and the store must pass its check. Unless the administrator takes part, eve's private data
 * neither changes nor appears in a response. FUZZ_VERBOSE=1 prints the responses. */
#include "base/base64.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "node/admin/transport.h"
#include "node/backend.h"
#include "node/frontend/http/server.h"
#include "node/pairing/internal.h"
#include "protocol/admin/verbs.h"
#include "store/account_stream.h"
#include "tests/fuzz/fuzz_node.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#ifndef SETUP_FILE
#define SETUP_FILE "tests/fuzz/setup.txt"
#endif
#define MARKER "Zq7Private" /* in all that setup.txt gives to eve */
#define SEPARATOR "\n>>> "
enum { REQUESTS_MAX = 32, PEER = 2 };

static struct node *node;
static struct backend *backend;
static const struct pair_key keys[] = {{PEER, "ppppppppppppppppppppppppp"}, {0, "iiiiiiiiiiiiiiiiiiiiiiiii"}};
static struct buf admin_fields, domain_fields, web_fields, response;
static bool is_set_up, is_verbose, is_woken, may_see_all;
static uint64_t private_sum;

/* ---- the API's operations, without those that concern nodes, files or other servers ---- */

static bool is_listed(const char *name, const char *prefixes)
{
    for (struct slice list = slice_str(prefixes), prefix; (prefix = fuzz_take(&list, ",")).n > 0;)
        if (slice_istarts(slice_str(name), prefix))
            return true;
    return false;
}

REPLACE(void, admin_run, const struct admin_host *host, struct admin_client *client, const struct principal *actor,
        struct admin_request *request)
{
    static const char allowed[] = "alias,apply,audit,calendar,domain,expire,export,junk,mail,queue,role,room,sender,"
                                  "session,settings,share,sieve,token,trace,undelete,user";
    const char *name = request->verb->name;
    if (is_listed(name, allowed) && !is_listed(name, "domain check,domain dns,domain move")) {
        real_admin_run(host, client, actor, request);
    } else {
        json_decref(request->args);
        client->transport->error(client, ERR_DENIED, "not fuzzed", NULL);
    }
}

/* ---- sessions ---- */

static void on_event(struct session_host *h)
{
    is_woken = true;
}

static int64_t on_now(struct session_host *h)
{
    return clock_wall_ms();
}

static bool on_turn_over(struct session_host *h)
{
    return false;
}

static struct session_host session_host = {on_event, on_event, on_now, on_turn_over};
static const struct session_peer session_peer = {"192.0.2.7", .local_name = "mail.a.test", .tls = true, .id = "s1"};

/* An event stream has no end, so it is left after its head. */
static void session_run(struct session *s, struct http_session *http, struct slice in)
{
    while (!s->closing && !fuzz_has(slice_first(buf_slice(&response), 512), "text/event-stream")) {
        size_t used = in.n && !s->blocked ? s->ops->input(s, in) : 0;
        bool goes_on = s->more || buf_len(&s->out) > 0;
        in = slice_from(in, used);
        buf_append_slice(&response, buf_slice(&s->out));
        buf_clear(&s->out);
        s->more = false;
        if (http)
            http_session_tick(http, false); /* it closes after a download */
        if (goes_on && !s->closing)
            s->ops->go_on(s);
        else if (used == 0 && !s->closing)
            fuzz_node_wait(&is_woken);
    }
    buf_append_slice(&response, buf_slice(&s->out));
    s->ops->close(s);
    while (s->pending > 0)
        fuzz_node_wait(&is_woken);
    s->ops->free(s);
}

static void lines_append(struct buf *out, struct slice text)
{
    while (text.n > 0) {
        buf_append_slice(out, fuzz_take(&text, "\n"));
        buf_append_str(out, "\r\n");
    }
}

static void http_run(struct slice line, struct slice rest, struct slice credential, unsigned surfaces)
{
    struct buf in = {0};
    struct slice fields = rest.n && rest.p[0] == '\n' ? fuzz_take(&rest, "\n") : fuzz_take(&rest, "\n\n");
    buf_append_slice(&in, line);
    buf_printf(&in, " HTTP/1.1\r\nHost: mail.a.test\r\nConnection: close\r\nContent-Length: %zu\r\n", rest.n);
    buf_append_slice(&in, credential);
    if (rest.n && rest.p[0] == '{')
        buf_append_str(&in, "Content-Type: application/json\r\n");
    lines_append(&in, fields);
    buf_append_str(&in, "\r\n");
    buf_append_slice(&in, rest);
    struct http_session *s = http_session_new(&session_host, backend, &session_peer, &(struct http_session_options){0});
    http_server_attach(node->http_server, s, surfaces | HTTP_SURFACE_ACCOUNT | HTTP_SURFACE_MAIL, &node->loop.queue);
    session_run(http_session_base(s), s, buf_slice(&in));
    buf_close(&in);
}

static void user_run(struct slice user, struct slice line, struct slice rest)
{
    struct buf pair = {0}, field = {0};
    buf_printf(&pair, "%.3s@%s.test:a long passphrase", user.p, user.p[0] == 'e' ? "b" : "a");
    buf_append_str(&field, "Authorization: Basic ");
    base64_encode(buf_slice(&pair), &field);
    buf_append_str(&field, "\r\n");
    http_run(line, rest, buf_slice(&field), HTTP_SURFACE_WEBMAIL);
    buf_close(&pair);
    buf_close(&field);
}

/* BDAT, because the end of DATA would be taken for commands if the recipient is refused. */
static void lmtp_run(struct slice line, struct slice message)
{
    struct buf in = {0}, text = {0};
    struct slice sender = slice_word(&line);
    lines_append(&text, message);
    buf_printf(&in, "LHLO gateway.test\r\nMAIL FROM:<%.*s>\r\nRCPT TO:<%.*s>\r\nBDAT %zu LAST\r\n", (int)sender.n,
               sender.p, (int)line.n, line.p, buf_len(&text));
    buf_append_slice(&in, buf_slice(&text));
    buf_append_str(&in, "QUIT\r\n");
    if (!fuzz_has(sender, "\r") && !fuzz_has(line, "\r"))
        session_run(smtp_session_new(&session_host, backend, &session_peer, &node->limits, SMTP_LMTP), NULL,
                    buf_slice(&in));
    buf_close(&in);
    buf_close(&text);
}

/* Over a socket pair, in place of the connection that has completed its TLS handshake. */
static void call_run(const struct pair_key *key, struct slice method, struct slice payload)
{
    static const struct stream_events unset = {.read = pair_read_nothing};
    struct buf in = {0};
    int fds[2];
    buf_put_u32(&in, (uint32_t)(5 + method.n + payload.n));
    buf_put_u8(&in, true);
    buf_put_bytes(&in, method);
    buf_append_slice(&in, payload);
    ENSURE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
    pair_calls_serve(node->services.pairing, stream_adopt(&node->loop.uv, fds[0], SLICE_LITERAL(""), &unset, NULL),
                     key);
    for (ssize_t n = -1; n != 0 && buf_len(&response) < 4 + read_u32(&(struct reader){.in = buf_slice(&response)});) {
        if (buf_len(&in) > 0 && (n = write(fds[1], buf_slice(&in).p, buf_len(&in))) > 0)
            buf_consume(&in, (size_t)n);
        if (!task_queue_run(&node->loop.queue)) /* no timer is skipped: the next one ends the connection */
            uv_run(&node->loop.uv, UV_RUN_NOWAIT);
        if ((n = read(fds[1], buf_reserve(&response, 65536), 65536)) > 0)
            buf_commit(&response, (size_t)n);
    }
    close(fds[1]);
    buf_close(&in);
}

static void request_run(struct slice request)
{
    struct slice line = fuzz_take(&request, "\n"), actor = fuzz_take(&line, " ");
#define IS(name) slice_eq(actor, SLICE_LITERAL(name))
    buf_clear(&response);
    may_see_all |= IS("admin");
    if (IS("ann") || IS("bob") || (IS("eve") && !is_set_up))
        user_run(actor, line, request);
    else if (IS("admin") || IS("domain"))
        http_run(line, request, buf_slice(IS("admin") ? &admin_fields : &domain_fields), HTTP_SURFACE_ADMIN);
    else if (IS("web") || IS("nobody"))
        http_run(line, request, IS("web") ? buf_slice(&web_fields) : SLICE_LITERAL(""), HTTP_SURFACE_WEBMAIL);
    else if (IS("lmtp"))
        lmtp_run(line, request);
    else if (IS("peer") || IS("invited"))
        call_run(&keys[IS("invited")], line, request);
    if (is_verbose) {
        printf(SEPARATOR "%.*s %.*s\n", (int)actor.n, actor.p, (int)line.n, line.p);
        fwrite(buf_len(&response) ? buf_slice(&response).p : (const uint8_t *)"", 1, buf_len(&response), stdout);
        fflush(stdout);
    }
    fuzz_node_settle();
    ENSURE(may_see_all || !fuzz_has(buf_slice(&response), MARKER));
}

/* ---- the state ---- */

static int record_sum(void *arg, struct stream_record record)
{
    *(uint64_t *)arg += fuzz_has(record.value, MARKER) ? checksum64(record.value) : 0;
    return 0;
}

/* Her other records may change, as she can be sent mail and invitations. */
static uint64_t private_data_sum(void)
{
    struct store_view *v;
    struct store_account eve;
    uint64_t sum = 0;
    ENSURE(store_view_open(node->services.store, &v) == 0);
    ENSURE(store_account_find(v, SLICE_LITERAL("eve@b.test"), &eve) == 0);
    ENSURE(account_dump(v, &eve, &(struct dump_order){.read = record_sum, .arg = &sum}) == 0);
    store_view_close(&v);
    return sum;
}

static void on_token(struct admin_client *client, json_t *data)
{
    buf_printf(&admin_fields, "Authorization: Bearer %s\r\n", json_get_text(data, "token"));
}

/* If the response has a value between these two texts, it becomes a header field. */
static void field_capture(struct buf *fields, const char *name, const char *before, const char *after)
{
    struct slice rest = buf_slice(&response);
    fuzz_take(&rest, before);
    struct slice value = fuzz_take(&rest, after);
    if (value.n > 0)
        buf_printf(fields, "%s%.*s\r\n", name, (int)value.n, value.p);
}

static void setup_run(void)
{
    static char script[64 * 1024];
    ENSURE(file_read_start(AT_FDCWD, SETUP_FILE, script, sizeof script - 1) > 0);
    struct principal root;
    struct admin_client client = {.transport = &(struct admin_transport){.ok = on_token}};
    struct admin_request request = {.verb = admin_verb_find("token add"),
                                    .args = json_pack("{s:s,s:s}", "name", "root", "role", "administrator")};
    principal_init_local(&root, "root");
    admin_run(&node->admin_host, &client, &root, &request);
    fuzz_node_settle();
    struct slice rest = slice_str(script);
    for (fuzz_take(&rest, SEPARATOR); rest.n > 0;) {
        request_run(fuzz_take(&rest, SEPARATOR));
        struct slice text = buf_slice(&response);
        ENSURE(!slice_istarts(text, SLICE_LITERAL("HTTP/1.1 4")) && !slice_istarts(text, SLICE_LITERAL("HTTP/1.1 5")));
        field_capture(&domain_fields, "Authorization: Bearer ", "\"token\":\"", "\"");
        field_capture(&web_fields, "Cookie: ", "Set-Cookie: ", ";");
        field_capture(&web_fields, "X-CSRF-Token: ", "\"csrf\":\"", "\"");
    }
}

static void pairings_add(void)
{
    struct arena a = {0};
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&a, &command);
    for (size_t i = 0; i < 2; i++) {
        struct pair_record r = {.peer.cluster = keys[i].cluster, .expires_ms = i ? INT64_MAX : 0};
        r.sealed = pair_secret_seal(&a, node->services.replication, keys[i].secret);
        snprintf(r.peer.name, sizeof r.peer.name, "other%zu", i);
        pair_record_put(&a, set, &r);
    }
    fuzz_node_commit(&command);
    arena_close(&a);
}

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    if (!fuzz_node_is_needed(*argv))
        return 0;
    is_verbose = getenv("FUZZ_VERBOSE") != NULL;
    node = fuzz_node_start(NULL);
    backend = backend_new(&node->services, &node->loop);
    pairings_add();
    setup_run();
    fuzz_node_save();
    private_sum = private_data_sum();
    is_set_up = true;
    ENSURE(private_sum != 0);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_from(slice_make(data, n), strlen(SEPARATOR) - 1);
    struct err_detail e;
    if (fuzz_has(in, MARKER)) /* a response may repeat it */
        return -1;
    may_see_all = false;
    for (unsigned i = 0; i < REQUESTS_MAX && in.n > 0; i++)
        request_run(fuzz_take(&in, SEPARATOR));
    if (fuzz_node_settle()) {
        ENSURE(store_check(node->services.store, NULL, &e) == 0);
        ENSURE(may_see_all || private_data_sum() == private_sum);
    }
    fuzz_node_restore();
    return 0;
}
