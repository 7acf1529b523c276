/* Lookups against a DNS server of the test's own, on loopback. */
#include "base/buf.h"
#include "base/mem.h"
#include "base/task.h"
#include "io/dns_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <arpa/inet.h>
#include <stdio.h>

enum { A = 1, CNAME = 5, PTR = 12, MX = 15, TXT = 16, AAAA = 28, SRV = 33, TLSA = 52, SILENT = 100 };
enum { UNSIGNED = -1 }; /* as preference of what has none: its answers are not secure */

struct record {
    const char *name;
    int type; /* 0: rcode stands for every question of the name */
    int rcode, preference;
    const char *value;
};

struct response {
    struct sockaddr_in to;
    struct buf packet;
};

struct server {
    uv_loop_t loop;
    uv_udp_t udp;
    uv_timer_t limit, delay;
    unsigned delay_ms; /* before each response */
    struct response response;
    const struct record *records;
    size_t n;
    unsigned asked;
    char address[32], buffer[1500];
    bool over, is_signed, lacks_edns;
    struct dns *dns;
};

/* ---- the server ---- */

static void name_put(struct buf *b, const char *name)
{
    while (*name) {
        size_t n = strcspn(name, ".");
        buf_append_byte(b, (uint8_t)n);
        buf_append(b, name, n);
        name += n + (name[n] == '.');
    }
    buf_append_byte(b, 0);
}

static void be16(struct buf *b, int v)
{
    buf_append_byte(b, (uint8_t)(v >> 8));
    buf_append_byte(b, (uint8_t)v);
}

static void record_put(struct buf *b, const struct record *r)
{
    struct buf data = {0};
    uint8_t address[16];
    if (r->type == MX) {
        be16(&data, r->preference);
        name_put(&data, r->value);
    } else if (r->type == SRV) { /* preference: the port */
        be16(&data, 7);
        be16(&data, 1);
        be16(&data, r->preference);
        name_put(&data, r->value);
    } else if (r->type == CNAME || r->type == PTR) {
        name_put(&data, r->value);
    } else if (r->type == TXT) { /* its strings have a bar between them */
        for (struct slice left = slice_str(r->value), one; left.n > 0; left = slice_from(left, one.n + 1)) {
            one = slice_first(left, slice_find(left, '|'));
            buf_append_byte(&data, (uint8_t)one.n);
            buf_append_slice(&data, one);
        }
    } else if (r->type == TLSA) {
        buf_append_str(&data, r->value);
    } else {
        assert_int_equal(inet_pton(r->type == A ? AF_INET : AF_INET6, r->value, address), 1);
        buf_append(&data, address, r->type == A ? 4 : 16);
    }
    name_put(b, r->name);
    be16(b, r->type);
    be16(b, 1);
    buf_append(b, "\0\0\1\0", 4);
    be16(b, (int)buf_len(&data));
    buf_append_slice(b, buf_slice(&data));
    buf_close(&data);
}

static size_t name_take(const uint8_t *p, char *out)
{
    size_t at = 0;
    *out = 0;
    while (p[at]) {
        if (*out)
            strcat(out, ".");
        strncat(out, (const char *)p + at + 1, p[at]);
        at += p[at] + 1u;
    }
    return at + 1;
}

/* Records of the name, and of what it is an alias of. */
static void answer_put(struct server *s, struct buf *b, const char *name, int type, int *rcode, int *count)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct record *r = &s->records[i];
        if (strcasecmp(r->name, name) != 0)
            continue;
        s->is_signed = s->is_signed && (r->preference != UNSIGNED || r->type != type);
        *rcode = r->rcode ? r->rcode : *rcode == 3 ? 0 : *rcode;
        if (r->type != type && r->type != CNAME)
            continue;
        record_put(b, r);
        ++*count;
        if (r->type == CNAME && type != CNAME)
            answer_put(s, b, r->value, type, rcode, count);
    }
}

static void response_send(uv_timer_t *t)
{
    struct server *s = t->data;
    uv_buf_t iov = uv_buf_init((char *)s->response.packet.base, (unsigned)buf_len(&s->response.packet));
    uv_udp_try_send(&s->udp, &iov, 1, (const struct sockaddr *)&s->response.to);
    buf_close(&s->response.packet);
}

/* While a response is delayed, retransmissions are ignored. */
static void respond(struct server *s, struct slice packet, const struct sockaddr *to)
{
    if (uv_is_active((uv_handle_t *)&s->delay))
        return;
    memcpy(&s->response.to, to, sizeof s->response.to);
    buf_append_slice(&s->response.packet, packet);
    if (s->delay_ms)
        uv_timer_start(&s->delay, response_send, s->delay_ms, 0);
    else
        response_send(&s->delay);
}

static void asked(uv_udp_t *udp, ssize_t n, const uv_buf_t *in, const struct sockaddr *from, unsigned flags)
{
    struct server *s = udp->data;
    (void)flags;
    if (n < 12 || !from)
        return;
    s->asked++;
    const uint8_t *q = (const uint8_t *)in->base;
    char name[300];
    size_t end = 12 + name_take(q + 12, name);
    int type = q[end] << 8 | q[end + 1], rcode = 3, count = 0;
    struct buf body = {0}, out = {0};
    s->is_signed = true;
    answer_put(s, &body, name, type, &rcode, &count);
    rcode = s->lacks_edns && (q[11] || (size_t)n != end + 4) ? 1 : rcode;
    if (rcode != SILENT) {
        buf_append(&out, q, 2);
        be16(&out, 0x8180 | rcode | (s->is_signed ? q[3] & 0x20 : 0)); /* to who asks for it */
        be16(&out, 1);
        be16(&out, rcode ? 0 : count);
        be16(&out, 0);
        be16(&out, 0);
        buf_append(&out, q + 12, end + 4 - 12);
        if (rcode == 0)
            buf_append_slice(&out, buf_slice(&body));
        respond(s, buf_slice(&out), from);
    }
    buf_close(&body);
    buf_close(&out);
}

static void give_buffer(uv_handle_t *h, size_t n, uv_buf_t *out)
{
    struct server *s = h->data;
    (void)n;
    *out = uv_buf_init(s->buffer, sizeof s->buffer);
}

static void limit(uv_timer_t *t)
{
    ((struct server *)t->data)->over = true;
}

static void server_open(struct server *s, const struct record *records, size_t n)
{
    memset(s, 0, sizeof *s);
    s->records = records;
    s->n = n;
    uv_loop_init(&s->loop);
    uv_udp_init(&s->loop, &s->udp);
    uv_timer_init(&s->loop, &s->limit);
    uv_timer_init(&s->loop, &s->delay);
    s->udp.data = s->limit.data = s->delay.data = s;
    struct sockaddr_in a;
    uv_ip4_addr("127.0.0.1", 0, &a);
    assert_int_equal(uv_udp_bind(&s->udp, (const struct sockaddr *)&a, 0), 0);
    int size = sizeof a;
    uv_udp_getsockname(&s->udp, (struct sockaddr *)&a, &size);
    snprintf(s->address, sizeof s->address, " 127.0.0.1:%d ", ntohs(a.sin_port));
    uv_udp_recv_start(&s->udp, give_buffer, asked);
    struct err_detail e;
    assert_int_equal(dns_new(&s->loop, &(struct dns_config){s->address, 1000, 9000, .validates = true}, &s->dns, &e),
                     0);
}

static void resolver_set(struct server *s, unsigned timeout_ms, unsigned deadline_ms)
{
    dns_free(&s->dns);
    assert_int_equal(
        dns_new(&s->loop, &(struct dns_config){s->address, timeout_ms, deadline_ms, .validates = true}, &s->dns, NULL),
        0);
}

static void server_close(struct server *s)
{
    dns_free(&s->dns);
    uv_close((uv_handle_t *)&s->udp, NULL);
    uv_close((uv_handle_t *)&s->limit, NULL);
    uv_close((uv_handle_t *)&s->delay, NULL);
    buf_close(&s->response.packet);
    uv_run(&s->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&s->loop), 0);
}

/* ---- asking ---- */

struct ask {
    struct dns_lookup lookup;
    struct dns_answer answer;
    unsigned done;
};

static void answered(struct dns_lookup *l, const struct dns_answer *a)
{
    struct ask *k = container_of(l, struct ask, lookup);
    k->answer = *a;
    k->done++;
}

static void wait_for(struct server *s, const struct ask *k)
{
    uv_timer_start(&s->limit, limit, 10000, 0);
    while (!k->done && !s->over)
        uv_run(&s->loop, UV_RUN_ONCE);
    assert_int_equal(k->done, 1);
    uv_timer_stop(&s->limit);
}

static const struct dns_answer *ask(struct server *s, struct ask *k, const char *name, bool mx)
{
    *k = (struct ask){.lookup.done = answered};
    dns_ask(s->dns, mx ? DNS_MX : DNS_ADDRESSES, name, &k->lookup);
    assert_int_equal(k->done, 0); /* never inside of the call */
    wait_for(s, k);
    return &k->answer;
}

/* ---- tests ---- */

static const struct record zone[] = {
    {"example.com", MX, 0, 20, "mx2.example.com"},
    {"example.com", MX, 0, 10, "MX1.example.com"},
    {"example.com", MX, 0, 30, "mx3.example.com"},
    {"implicit.example", A, 0, 0, "192.0.2.10"},
    {"null.example", MX, 0, 0, ""},
    {"odd.example", MX, 0, 0, ""},
    {"odd.example", MX, 0, 10, "mx.odd.example"},
    {"broken.example", 0, 2, 0, NULL},
    {"refused.example", 0, 5, 0, NULL},
    {"silent.example", 0, SILENT, 0, NULL},
    {"alias.example", CNAME, 0, 0, "example.com"},
    {"both.example", A, 0, 0, "192.0.2.1"},
    {"both.example", A, 0, 0, "192.0.2.2"},
    {"both.example", AAAA, 0, 0, "2001:db8::1"},
    {"four.example", A, 0, 0, "192.0.2.3"},
    {"six.example", AAAA, 0, 0, "2001:db8::2"},
    {"www.example", CNAME, 0, 0, "four.example"},
    {"srs0=x+y@a b.example", A, 0, 0, "192.0.2.4"},
    {"a+b.broken.example", 0, 2, 0, NULL},
    {"a+b.silent.example", 0, SILENT, 0, NULL},
};

static void test_texts(void **state)
{
    (void)state;
    static const struct record texts[] = {
        {"txt.example", TXT, 0, 0, "v=DKIM1; p=AB|CD"},
        {"txt.example", TXT, 0, 0, "other"},
        {"alias.example", CNAME, 0, 0, "txt.example"},
        {"plain.example", A, 0, 0, "192.0.2.10"},
        {"broken.example", 0, 2, 0, NULL},
    };
    struct server s;
    struct ask k;
    static const char *const names[] = {"txt.example", "alias.example"};
    server_open(&s, texts, sizeof texts / sizeof texts[0]);
    for (size_t i = 0; i < 2; i++) {
        k = (struct ask){.lookup.done = answered};
        dns_ask(s.dns, DNS_TXT, names[i], &k.lookup);
        wait_for(&s, &k);
        assert_int_equal(k.answer.result, DNS_FOUND);
        assert_int_equal(k.answer.n, 2);
        assert_string_equal(k.answer.texts, "v=DKIM1; p=ABCD");
        assert_string_equal(k.answer.texts + strlen(k.answer.texts) + 1, "other");
    }
    static const struct {
        const char *name;
        enum dns_result result;
    } none[] = {{"plain.example", DNS_NO_DATA}, {"no.example", DNS_NO_NAME}, {"broken.example", DNS_TEMPORARY}};
    for (size_t i = 0; i < 3; i++) {
        k = (struct ask){.lookup.done = answered};
        dns_ask(s.dns, DNS_TXT, none[i].name, &k.lookup);
        wait_for(&s, &k);
        assert_int_equal(k.answer.result, none[i].result);
    }
    server_close(&s);
}

static void test_services(void **state)
{
    (void)state;
    static const struct record services[] = {{"_imaps._tcp.example", SRV, 0, 993, "Mail.example"},
                                             {"_imap._tcp.example", SRV, 0, 0, ""}};
    struct server s;
    struct ask k = {.lookup.done = answered};
    server_open(&s, services, 2);
    dns_ask(s.dns, DNS_SRV, "_imaps._tcp.example", &k.lookup);
    wait_for(&s, &k);
    assert_int_equal(k.answer.result, DNS_FOUND);
    assert_int_equal(k.answer.n, 1);
    assert_string_equal(k.answer.services[0].host, "mail.example");
    assert_int_equal(k.answer.services[0].port, 993);
    assert_int_equal(k.answer.services[0].priority, 7);
    k = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_SRV, "_imap._tcp.example", &k.lookup);
    wait_for(&s, &k);
    assert_string_equal(k.answer.services[0].host, ""); /* there is none */
    server_close(&s);
}

static void test_reverse(void **state)
{
    char name[DNS_REVERSE_MAX];
    (void)state;
    assert_true(dns_reverse("192.0.2.1", name));
    assert_string_equal(name, "1.2.0.192.in-addr.arpa");
    assert_true(dns_reverse("2001:db8::1", name));
    assert_string_equal(name, "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa");
    assert_false(dns_reverse("example.org", name));
}

static void test_mx(void **state)
{
    (void)state;
    struct server s;
    struct ask k;
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    const struct dns_answer *a = ask(&s, &k, "Example.COM", true);
    assert_int_equal(a->result, DNS_FOUND);
    assert_int_equal(a->n, 3);
    assert_string_equal(a->mx[0].host, "mx1.example.com");
    assert_int_equal(a->mx[0].preference, 10);
    assert_string_equal(a->mx[1].host, "mx2.example.com");
    assert_string_equal(a->mx[2].host, "mx3.example.com");
    assert_int_equal(ask(&s, &k, "alias.example", true)->n, 3);
    assert_int_equal(ask(&s, &k, "implicit.example", true)->result, DNS_NO_DATA);
    assert_int_equal(ask(&s, &k, "null.example", true)->result, DNS_NULL_MX);
    assert_int_equal(ask(&s, &k, "nowhere.example", true)->result, DNS_NO_NAME);
    a = ask(&s, &k, "odd.example", true);
    assert_int_equal(a->result, DNS_FOUND); /* "." beside others means nothing */
    assert_int_equal(a->n, 1);
    assert_string_equal(a->mx[0].host, "mx.odd.example");
    server_close(&s);
}

static void test_addresses(void **state)
{
    (void)state;
    struct server s;
    struct ask k;
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    const struct dns_answer *a = ask(&s, &k, "both.example", false);
    assert_int_equal(a->result, DNS_FOUND);
    assert_int_equal(a->n, 3);
    assert_string_equal(a->addresses[0], "2001:db8::1");
    assert_string_equal(a->addresses[1], "192.0.2.1");
    assert_string_equal(a->addresses[2], "192.0.2.2");
    a = ask(&s, &k, "www.example", false);
    assert_int_equal(a->n, 1);
    assert_string_equal(a->addresses[0], "192.0.2.3");
    assert_string_equal(a->owner, "four.example"); /* it is an alias */
    assert_string_equal(ask(&s, &k, "six.example", false)->addresses[0], "2001:db8::2");
    assert_int_equal(ask(&s, &k, "null.example", false)->result, DNS_NO_DATA);
    assert_int_equal(ask(&s, &k, "nowhere.example", false)->result, DNS_NO_NAME);
    server_close(&s);
}

/* What SPF asks for: one family, however many there are, and reverse names. */
static void test_one_kind(void **state)
{
    (void)state;
    struct record records[40];
    char texts[40][16];
    for (int i = 0; i < 25; i++) {
        snprintf(texts[i], sizeof texts[i], "192.0.2.%d", i);
        records[i] = (struct record){"many.example", A, 0, 0, texts[i]};
    }
    records[25] = (struct record){"many.example", AAAA, 0, 0, "2001:db8::1"};
    records[26] = (struct record){"four.example", A, 0, 0, "192.0.2.3"};
    for (int i = 27; i < 39; i++)
        records[i] = (struct record){"3.2.0.192.in-addr.arpa", PTR, 0, 0, i == 27 ? "Four.example" : "a.b"};
    struct server s;
    struct ask k = {.lookup.done = answered};
    server_open(&s, records, 39);
    dns_ask(s.dns, DNS_A, "many.example", &k.lookup);
    wait_for(&s, &k);
    assert_int_equal(k.answer.n, 25);
    assert_string_equal(k.answer.addresses[24], "192.0.2.24");
    k = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_AAAA, "many.example", &k.lookup);
    wait_for(&s, &k);
    assert_int_equal(k.answer.n, 1);
    assert_string_equal(k.answer.addresses[0], "2001:db8::1");
    k = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_AAAA, "four.example", &k.lookup);
    wait_for(&s, &k);
    assert_int_equal(k.answer.result, DNS_NO_DATA);
    k = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_PTR, "3.2.0.192.in-addr.arpa", &k.lookup);
    wait_for(&s, &k);
    assert_int_equal(k.answer.result, DNS_FOUND);
    assert_true(k.answer.n == DNS_HOSTS_MAX && k.answer.more);
    assert_string_equal(k.answer.names[0], "four.example");
    k = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_PTR, "4.2.0.192.in-addr.arpa", &k.lookup);
    wait_for(&s, &k);
    assert_int_equal(k.answer.result, DNS_NO_NAME);
    server_close(&s);
}

/* What may pass is told from what does not: servers that fail, refuse, or say nothing. */
static void test_temporary(void **state)
{
    (void)state;
    static const char *const names[] = {"broken.example", "refused.example", "silent.example", "a+b.broken.example",
                                        "a+b.silent.example"};
    struct server s;
    struct ask k;
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    resolver_set(&s, 3000, 100);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        for (int mx = 0; mx < 2; mx++) {
            assert_int_equal(ask(&s, &k, names[i], mx)->result, DNS_TEMPORARY);
            assert_non_null(k.answer.why);
        }
    server_close(&s);
}

/* RFC 5321 5.1: the target of a CNAME may be an implicit MX. */
static void test_alias_without_records(void **state)
{
    static const enum dns_kind lookups[] = {DNS_MX, DNS_TXT, DNS_SRV, DNS_AAAA, DNS_PTR, DNS_TLSA};
    struct server s;
    (void)state;
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    for (size_t i = 0; i < sizeof lookups / sizeof lookups[0]; i++) {
        struct ask k = {.lookup.done = answered};
        dns_ask(s.dns, lookups[i], "www.example", &k.lookup);
        wait_for(&s, &k);
        assert_int_equal(k.answer.result, DNS_NO_DATA);
    }
    server_close(&s);
}

/* Only the deadline ends a lookup: neither a short timeout nor the latency that c-ares has measured does. */
static void test_slow_server(void **state)
{
    struct server s;
    struct ask k;
    (void)state;
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    resolver_set(&s, 250, 9000);
    for (int i = 0; i < 5; i++) {
        dns_flush(s.dns);
        assert_int_equal(ask(&s, &k, "implicit.example", true)->result, DNS_NO_DATA);
    }
    s.delay_ms = 1200;
    assert_int_equal(ask(&s, &k, "example.com", true)->result, DNS_FOUND);
    server_close(&s);
}

/* A query past its deadline is canceled in c-ares, also among many, and others are not harmed. */
static void test_abandoned(void **state)
{
    enum { QUERIES = 1500 };
    struct server s;
    struct ask *all = mem_zalloc(QUERIES * sizeof *all);
    (void)state;
    server_open(&s, NULL, 0);
    resolver_set(&s, 3000, 100);
    uv_udp_recv_stop(&s.udp);
    for (unsigned i = 0; i < QUERIES; i++) {
        char name[32];
        snprintf(name, sizeof name, "n%u.example", i);
        all[i].lookup.done = answered;
        dns_ask(s.dns, i % 10 ? DNS_MX : DNS_ADDRESSES, name,
                &all[i].lookup); /* the second query of these is still open */
    }
    for (unsigned i = 0; i < QUERIES; i++) {
        wait_for(&s, &all[i]);
        assert_int_equal(all[i].answer.result, DNS_TEMPORARY);
        assert_string_equal(all[i].answer.why, ares_strerror(ARES_ETIMEOUT));
    }
    assert_int_equal(uv_run(&s.loop, UV_RUN_NOWAIT), 0); /* no retry timer, no socket */
    mem_free(all);
    server_close(&s);
}

/* SPF macros put local parts into names. */
static void test_not_a_host_name(void **state)
{
    struct server s;
    struct ask k;
    (void)state;
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    assert_int_equal(ask(&s, &k, "SRS0=x+y@a b.example", false)->result, DNS_FOUND);
    assert_string_equal(k.answer.addresses[0], "192.0.2.4");
    assert_int_equal(ask(&s, &k, "srs0=x+y@a b.example", true)->result, DNS_NO_DATA);
    assert_int_equal(ask(&s, &k, "[192.0.2.1].\\\xc3\xbc.example.", true)->result, DNS_NO_NAME);
    assert_int_equal(s.asked, 4);
    k = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_ADDRESSES, "a+b.silent.example", &k.lookup); /* still open at the end */
    server_close(&s);
    assert_int_equal(k.done, 0);
}

static void test_not_a_name(void **state)
{
    (void)state;
    struct server s;
    struct ask k;
    char label[80], name[400] = "";
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    memset(label, 'a', 64);
    label[64] = 0;
    assert_int_equal(ask(&s, &k, label, true)->result, DNS_NO_NAME);
    assert_int_equal(ask(&s, &k, "a..b", true)->result, DNS_NO_NAME);
    for (int i = 0; i < 60; i++)
        strcat(name, "abcde.");
    assert_int_equal(ask(&s, &k, name, true)->result, DNS_NO_NAME);
    ask(&s, &k, name, false);
    ask(&s, &k, "", true);
    server_close(&s);
}

/* Each of equal preferences comes first about as often; better ones stay in front. */
static void test_equal(void **state)
{
    (void)state;
    static const struct record records[] = {{"e.example", MX, 0, 5, "first"},
                                            {"e.example", MX, 0, 10, "a"},
                                            {"e.example", MX, 0, 10, "b"},
                                            {"e.example", MX, 0, 10, "c"},
                                            {"e.example", MX, 0, 20, "last"}};
    struct server s;
    struct ask k;
    unsigned seen[3] = {0};
    server_open(&s, records, 5);
    for (int i = 0; i < 600; i++) {
        const struct dns_answer *a = ask(&s, &k, "e.example", true);
        assert_string_equal(a->mx[0].host, "first");
        assert_string_equal(a->mx[4].host, "last");
        seen[a->mx[1].host[0] - 'a']++;
    }
    for (int i = 0; i < 3; i++)
        assert_in_range(seen[i], 120, 280);
    assert_int_equal(s.asked, 1); /* kept */
    server_close(&s);
}

/* Only the best ones are used, however many there are. */
static void test_many(void **state)
{
    (void)state;
    struct record records[40];
    char hosts[40][8];
    for (int i = 0; i < 40; i++) {
        snprintf(hosts[i], sizeof hosts[i], "h%d", i);
        records[i] = (struct record){"m.example", MX, 0, 100 - i, hosts[i]};
    }
    struct server s;
    struct ask k;
    server_open(&s, records, 20); /* what fits into a packet of 512 octets */
    const struct dns_answer *a = ask(&s, &k, "m.example", true);
    assert_int_equal(a->n, DNS_HOSTS_MAX);
    assert_true(a->more);
    for (unsigned i = 0; i < DNS_HOSTS_MAX; i++)
        assert_int_equal(a->mx[i].preference, 81 + i);
    server_close(&s);
}

static void test_shared_and_canceled(void **state)
{
    (void)state;
    struct server s;
    struct ask k[4];
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    for (int i = 0; i < 4; i++) {
        k[i] = (struct ask){.lookup.done = answered};
        dns_ask(s.dns, DNS_MX, "example.com", &k[i].lookup);
    }
    dns_cancel(&k[0].lookup);
    dns_cancel(&k[0].lookup);
    wait_for(&s, &k[3]);
    assert_int_equal(s.asked, 1);
    assert_int_equal(k[0].done, 0);
    assert_int_equal(k[1].done, 1);
    assert_int_equal(k[2].done, 1);
    dns_flush(s.dns);
    ask(&s, &k[0], "example.com", true);
    assert_int_equal(s.asked, 2);
    /* And one that is under way when it all ends. */
    k[1] = (struct ask){.lookup.done = answered};
    dns_ask(s.dns, DNS_ADDRESSES, "silent.example", &k[1].lookup);
    server_close(&s);
    assert_int_equal(k[1].done, 0);
}

static void test_servers(void **state)
{
    (void)state;
    static const char *const bad[] = {"nowhere", "127.0.0.1:x", "1.2.3"};
    struct dns *d;
    uv_loop_t loop;
    uv_loop_init(&loop);
    for (size_t i = 0; i < 3; i++) {
        struct err_detail e = {{0}};
        assert_int_equal(dns_new(&loop, &(struct dns_config){.servers = bad[i]}, &d, &e), ERR_INVALID);
        assert_non_null(strstr(e.text, "resolvers = "));
        assert_null(d);
    }
    assert_int_equal(dns_new(&loop, &(struct dns_config){.servers = "127.0.0.1:5353, [::1]:5353"}, &d, NULL), 0);
    dns_free(&d);
    assert_int_equal(dns_new(&loop, &(struct dns_config){0}, &d, NULL), 0);
    dns_free(&d);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* What is signed, and what only looks like it. */
static void test_secure(void **state)
{
    static const struct record records[] = {
        {"signed.example", MX, 0, 10, "mx.signed.example"},
        {"signed.example", A, 0, 0, "192.0.2.1"},
        {"signed.example", AAAA, 0, 0, "2001:db8::1"},
        {"half.example", A, 0, 0, "192.0.2.1"},
        {"half.example", AAAA, 0, UNSIGNED, "2001:db8::1"},
        {"plain.example", A, 0, UNSIGNED, "192.0.2.1"},
        {"broken.example", 0, 2, 0, NULL},
    };
    static const struct {
        const char *name;
        bool mx, secure;
    } table[] = {{"signed.example", true, true},  {"signed.example", false, true}, {"half.example", false, false},
                 {"half.example", true, true}, /* that there is none */
                 {"plain.example", false, false}, {"nowhere.example", true, true}, {"broken.example", true, false}};
    struct server s;
    struct ask k;
    (void)state;
    server_open(&s, records, sizeof records / sizeof records[0]);
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (ask(&s, &k, table[i].name, table[i].mx)->secure != table[i].secure)
            fail_msg("row %zu", i);
    /* A server that is not said to validate may say what it likes. */
    dns_free(&s.dns);
    assert_int_equal(dns_new(&s.loop, &(struct dns_config){.servers = s.address}, &s.dns, NULL), 0);
    assert_false(ask(&s, &k, "signed.example", true)->secure);
    server_close(&s);
}

static void test_tlsa(void **state)
{
    static const struct record records[] = {{"_25._tcp.mx.example", TLSA, 0, 0, "\3\1\1abcdef"},
                                            {"_25._tcp.mx.example", TLSA, 0, 0, "\2\1\2xyz"},
                                            {"_25._tcp.alias.example", CNAME, 0, 0, "_25._tcp.mx.example"},
                                            {"_25._tcp.other.example", A, 0, 0, "192.0.2.1"},
                                            {"_25._tcp.broken.example", 0, 2, 0, NULL}};
    static const struct {
        const char *name;
        enum dns_result result;
    } none[] = {{"_25._tcp.other.example", DNS_NO_DATA},
                {"_25._tcp.no.example", DNS_NO_NAME},
                {"_25._tcp.broken.example", DNS_TEMPORARY}};
    static const char *const names[] = {"_25._tcp.mx.example", "_25._tcp.alias.example"};
    struct server s;
    struct ask k;
    (void)state;
    server_open(&s, records, sizeof records / sizeof records[0]);
    for (size_t i = 0; i < 2; i++) {
        k = (struct ask){.lookup.done = answered};
        dns_ask(s.dns, DNS_TLSA, names[i], &k.lookup);
        wait_for(&s, &k);
        struct slice left = slice_make(k.answer.texts, k.answer.texts_n), r;
        assert_true(k.answer.result == DNS_FOUND && k.answer.secure && k.answer.n == 2);
        assert_true(dns_tlsa_next(&left, &r) && slice_eq(r, SLICE_LITERAL("\3\1\1abcdef")));
        assert_true(dns_tlsa_next(&left, &r) && slice_eq(r, SLICE_LITERAL("\2\1\2xyz")));
        assert_false(dns_tlsa_next(&left, &r));
    }
    for (size_t i = 0; i < 3; i++) {
        k = (struct ask){.lookup.done = answered};
        dns_ask(s.dns, DNS_TLSA, none[i].name, &k.lookup);
        wait_for(&s, &k);
        assert_int_equal(k.answer.result, none[i].result);
    }
    server_close(&s);
}

/* An answer that is cut off anywhere, or lies about its lengths, is none. */
static void test_tlsa_cut(void **state)
{
    static const struct record record = {"mx.example", TLSA, 0, 0, "\3\1\1abcdef"};
    struct buf b = {0};
    struct dns_answer a;
    (void)state;
    buf_append(&b, "\0\0\x81\x80\0\1\0\1\0\0\0\0", 12);
    name_put(&b, record.name);
    buf_append(&b, "\0\x34\0\1", 4);
    record_put(&b, &record);
    for (size_t n = 12; n <= buf_len(&b); n++) {
        uint8_t *exact = mem_alloc(n); /* a sanitizer sees the end */
        memcpy(exact, b.base, n);
        a = (struct dns_answer){0};
        dns_answer_tlsa(ARES_SUCCESS, exact, (int)n, &a);
        assert_int_equal(a.result, n == buf_len(&b) ? DNS_FOUND : DNS_TEMPORARY);
        mem_free(exact);
    }
    /* A record that is too short is ignored. Newer versions of c-ares drop such a response, so no server sends it here. */
    size_t data = strlen(record.value);
    b.base[buf_len(&b) - data - 1] = 2;
    a = (struct dns_answer){0};
    dns_answer_tlsa(ARES_SUCCESS, b.base, (int)(buf_len(&b) - data + 2), &a);
    assert_int_equal(a.result, DNS_NO_DATA);
    buf_close(&b);
}

static void test_without_edns(void **state)
{
    static const char *const names[] = {"four.example", "six.example", "both.example", "srs0=x+y@a b.example"};
    struct server s;
    struct ask k;
    (void)state;
    server_open(&s, (const struct record[]){{"bad.example", 0, 1, 0, NULL}}, 1);
    assert_int_equal(ask(&s, &k, "bad.example", true)->result, DNS_TEMPORARY);
    assert_in_range(s.asked, 2, 3); /* c-ares may add one */
    server_close(&s);
    server_open(&s, zone, sizeof zone / sizeof zone[0]);
    s.lacks_edns = true;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        assert_int_equal(ask(&s, &k, names[i], false)->result, DNS_FOUND);
    server_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts),           cmocka_unit_test(test_mx),
        cmocka_unit_test(test_addresses),       cmocka_unit_test(test_one_kind),
        cmocka_unit_test(test_temporary),       cmocka_unit_test(test_not_a_name),
        cmocka_unit_test(test_equal),           cmocka_unit_test(test_many),
        cmocka_unit_test(test_servers),         cmocka_unit_test(test_shared_and_canceled),
        cmocka_unit_test(test_secure),          cmocka_unit_test(test_tlsa),
        cmocka_unit_test(test_tlsa_cut),        cmocka_unit_test(test_services),
        cmocka_unit_test(test_reverse),         cmocka_unit_test(test_alias_without_records),
        cmocka_unit_test(test_slow_server),     cmocka_unit_test(test_abandoned),
        cmocka_unit_test(test_not_a_host_name), cmocka_unit_test(test_without_edns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
