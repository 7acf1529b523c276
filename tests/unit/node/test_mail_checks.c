/* node/transport/inbound/checks: what follows from what DNS and signatures say of a message. DNS is a table here, asked by the thread of checks. */
#include "node/transport/inbound/checks/checks.h"
#include "node/core/cluster/debts.h"

#include "base/base64.h"
#include "io/dns.h"
#include "io/loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

/* ---- io/dns over a zone: "NAME TXT value" a line; "NAME ?" fails, "NAME !" never answers, * is any label. Whatever is asked for as a key of
 * selector s is one, unless the zone says something of it ---- */

static const char *zone;
static struct buf key_record;

enum { OPEN_MAX = 32 };
struct dns {
    uv_timer_t timer;
    struct {
        struct dns_lookup *lookup;
        struct dns_answer answer;
    } open[OPEN_MAX];
};

static struct dns *the_only;

static void text_add(struct dns_answer *a, struct slice text)
{
    memcpy(a->texts + a->texts_n, text.p, text.n);
    a->texts_n += text.n + 1;
    a->result = DNS_FOUND;
    a->n++;
}

/* False: no answer comes. */
static bool zone_look(const char *name, struct dns_answer *a)
{
    a->result = DNS_NO_NAME;
    for (struct slice rest = slice_str(zone); rest.n > 0;) {
        struct slice line = slice_first(rest, slice_find(rest, '\n'));
        struct slice owner = slice_first(line, slice_find(line, ' ')), value = slice_from(line, owner.n + 1);
        rest = slice_from(rest, line.n + 1);
        bool any = owner.p[0] == '*';
        if (!slice_ieq(slice_from(owner, any), slice_str(any ? name + strcspn(name, ".") : name)))
            continue;
        if (value.p[0] == '!')
            return false;
        if (value.p[0] == '?')
            a->result = DNS_TEMPORARY;
        else
            text_add(a, slice_from(value, strlen("TXT ")));
    }
    if (a->result == DNS_NO_NAME && strncmp(name, "s._domainkey.", 13) == 0)
        text_add(a, buf_slice(&key_record));
    return true;
}

static void answers_give(uv_timer_t *t)
{
    struct dns *d = t->data;
    for (unsigned i = 0; i < OPEN_MAX; i++) {
        struct dns_lookup *l = d->open[i].lookup;
        struct dns_answer a = d->open[i].answer;
        if (!l || a.result == DNS_NULL_MX)
            continue;
        d->open[i].lookup = NULL;
        l->pending = false;
        l->done(l, &a);
    }
}

static void ask(struct dns *d, const char *name, struct dns_lookup *l)
{
    unsigned i = 0;
    while (d->open[i].lookup)
        assert_true(++i < OPEN_MAX);
    l->pending = true;
    d->open[i].lookup = l;
    memset(&d->open[i].answer, 0, sizeof d->open[i].answer);
    if (!zone_look(name, &d->open[i].answer))
        d->open[i].answer.result = DNS_NULL_MX; /* nobody asks for MX here: it stays */
    uv_timer_start(&d->timer, answers_give, 0, 0);
}

int dns_new(uv_loop_t *loop, const struct dns_config *c, struct dns **d_r, struct err_detail *e)
{
    (void)c, (void)e;
    *d_r = the_only = mem_zalloc(sizeof **d_r);
    uv_timer_init(loop, &(*d_r)->timer);
    (*d_r)->timer.data = *d_r;
    return 0;
}

static void closed(uv_handle_t *h)
{
    mem_free(h->data);
}

void dns_free(struct dns **d)
{
    uv_close((uv_handle_t *)&(*d)->timer, closed);
    *d = NULL;
}

void dns_cancel(struct dns_lookup *l)
{
    struct dns *d = the_only;
    for (unsigned i = 0; i < OPEN_MAX && l->pending; i++)
        if (d->open[i].lookup == l)
            d->open[i].lookup = NULL;
    l->pending = false;
}

void dns_ask(struct dns *d, enum dns_kind kind, const char *name, struct dns_lookup *l)
{
    if (kind == DNS_ADDRESSES)
        fail_msg("unexpected address lookup of %s", name);
    ask(d, name, l);
}

/* ---- a node's services, as far as checks need them ---- */

struct rig {
    char dir[32];
    struct services services;
    struct metrics *metrics;
    struct loop home;
    struct sign_key *key;
    const struct task *done; /* the first one */
};
static struct rig rig;

static int setup(void **state)
{
    struct err_detail e;
    struct buf public = {0};
    (void)state;
    snprintf(rig.dir, sizeof rig.dir, "checks-test-XXXXXX");
    assert_non_null(mkdtemp(rig.dir));
    assert_int_equal(store_open(rig.dir, &(struct store_options){.no_sync = true}, &rig.services.store, &e), 0);
    assert_int_equal(loop_init(&rig.home, "test"), 0);
    rig.services.compute = compute_new(1);
    rig.services.limits = debts_new(LIMITS_MS);
    rig.metrics = metrics_new();
    assert_int_equal(checks_start(&rig.services, &(struct checks_config){0}, rig.metrics, &rig.services.checks, &e), 0);
    rig.key = sign_key_make(SIGN_ED25519);
    sign_key_public(rig.key, &public);
    buf_append_str(&key_record, "v=DKIM1; k=ed25519; p=");
    base64_encode(buf_slice(&public), &key_record);
    buf_close(&public);
    return 0;
}

static int teardown(void **state)
{
    char command[64];
    (void)state;
    checks_drain(rig.services.checks);
    compute_free(&rig.services.compute);
    checks_free(&rig.services.checks);
    metrics_free(&rig.metrics);
    sign_key_free(&rig.key);
    buf_close(&key_record);
    loop_close(&rig.home);
    store_close(&rig.services.store);
    debts_free(&rig.services.limits);
    snprintf(command, sizeof command, "rm -rf %s", rig.dir);
    return system(command);
}

/* ---- cases ---- */

struct example {
    const char *name;
    const char *sender, *header; /* without the empty line */
    const char *signer;          /* domain; NULL: nobody signed it */
    const char *zone;
    enum check_verdict verdict;
    const char *result; /* of DMARC */
};

static void on_checked(struct task *t)
{
    if (!rig.done)
        rig.done = t;
}

static void header_make(const struct example *x, const struct dkim_bodies *bodies, struct buf *out)
{
    struct buf plain = {0};
    buf_printf(&plain, "%sSubject: x\r\n\r\n", x->header);
    if (x->signer)
        dkim_sign(&(struct dkim_signer){slice_str(x->signer), SLICE_LITERAL("s"), rig.key, 1}, buf_slice(&plain),
                  bodies->hash[1], out);
    buf_append_slice(out, buf_slice(&plain));
    buf_close(&plain);
}

static void begin(const struct example *x, struct check *k, struct dkim_bodies *bodies, struct buf *header)
{
    struct dkim_body *body = dkim_body_new(true, UINT64_MAX); /* an empty one */
    *bodies = (struct dkim_bodies){0};
    dkim_body_end(&body, bodies->hash[1]);
    header_make(x, bodies, header);
    if (zone != x->zone) /* else a message may be under way */
        zone = x->zone;
    rig.done = NULL;
    *k = (struct check){.task.run = on_checked,
                        .home = &rig.home.queue,
                        .account = 7,
                        .client = "203.0.113.9",
                        .helo = "mail.example.net",
                        .sender = x->sender,
                        .host = "mx.example.org",
                        .id = "1",
                        .header = buf_slice(header),
                        .bodies = bodies};
    checks_submit(rig.services.checks, k);
}

static void finish(const struct example *x, struct check *k, struct buf *header)
{
    while (!rig.done)
        uv_run(&rig.home.uv, UV_RUN_ONCE);
    assert_ptr_equal(rig.done, &k->task);
    rig.done = NULL;
    buf_append_byte(&k->results, 0);
    const char *dmarc = strstr((const char *)k->results.base, "dmarc=");
    if (k->verdict != x->verdict || !dmarc || strncmp(dmarc + 6, x->result, strlen(x->result)) != 0)
        fail_msg("%s: verdict %d, %s", x->name, (int)k->verdict, (const char *)k->results.base);
    assert_int_equal(k->refusal[0] != 0, x->verdict >= CHECK_DEFER);
    buf_close(&k->results);
    buf_close(header);
}

static void run(const struct example *x)
{
    struct check k;
    struct dkim_bodies bodies;
    struct buf header = {0};
    begin(x, &k, &bodies, &header);
    finish(x, &k, &header);
}

#define FROM "From: Ann <a@example.com>\r\n"
#define REJECT "_dmarc.example.com TXT v=DMARC1; p=reject\n"
#define TEN(s) s s s s s s s s s s
#define HERE " TXT v=spf1 ip4:203.0.113.9 -all\n"

static void verdicts(void **state)
{
    (void)state;
    static const struct example table[] = {
        {"no record", "b@other.example", FROM, NULL, "", CHECK_TAKE, "none"},
        {"SPF", "b@example.com", FROM, NULL, REJECT "example.com" HERE, CHECK_TAKE, "pass"},
        {"SPF of a name below", "b@m.example.com", FROM, NULL, REJECT "m.example.com" HERE, CHECK_TAKE, "pass"},
        {"SPF of a name below, strict", "b@m.example.com", FROM, NULL,
         "_dmarc.example.com TXT v=DMARC1; p=reject; aspf=s\nm.example.com" HERE, CHECK_REFUSE, "fail"},
        {"SPF of somebody else", "b@other.example", FROM, NULL, REJECT "other.example" HERE, CHECK_REFUSE, "fail"},
        {"SPF of the host, for a notice", "", "From: <a@mail.example.net>\r\n", NULL,
         "_dmarc.example.net TXT v=DMARC1; p=reject\nmail.example.net" HERE, CHECK_TAKE, "pass"},
        {"DKIM", "b@other.example", FROM, "example.com", REJECT, CHECK_TAKE, "pass"},
        {"DKIM of a neighbour", "b@other.example", "From: a@one.example.com\r\n", "two.example.com", REJECT, CHECK_TAKE,
         "pass"},
        {"DKIM of a neighbour, strict", "b@other.example", "From: a@one.example.com\r\n", "two.example.com",
         "_dmarc.example.com TXT v=DMARC1; p=reject; adkim=s\n", CHECK_REFUSE, "fail"},
        {"DKIM of somebody else", "b@other.example", FROM, "other.example", REJECT, CHECK_REFUSE, "fail"},
        {"DKIM without a key", "b@other.example", FROM, "example.com",
         REJECT "s._domainkey.example.com TXT v=DKIM1; p=\n", CHECK_REFUSE, "fail"},
        /* RFC 9989 B.4.3 */
        {"below a public suffix", "b@mail.giant.bank.example", "From: a@giant.bank.example\r\n", NULL,
         "_dmarc.bank.example TXT v=DMARC1; p=none; psd=y\n_dmarc.giant.bank.example TXT v=DMARC1; p=reject\n"
         "mail.giant.bank.example" HERE,
         CHECK_TAKE, "pass"},
        {"below a public suffix, another bank", "b@other.example", "From: a@giant.bank.example\r\n",
         "mail.mega.bank.example",
         "_dmarc.bank.example TXT v=DMARC1; p=none; psd=y\n_dmarc.giant.bank.example TXT v=DMARC1; p=reject\n",
         CHECK_REFUSE, "fail"},
        {"quarantine", "", FROM, NULL, "_dmarc.example.com TXT v=DMARC1; p=quarantine\n", CHECK_JUNK, "fail"},
        {"none", "", FROM, NULL, "_dmarc.example.com TXT v=DMARC1; p=none\n", CHECK_TAKE, "fail"},
        {"testing", "", FROM, NULL, "_dmarc.example.com TXT v=DMARC1; p=reject; t=y\n", CHECK_JUNK, "fail"},
        {"a name below that exists", "", "From: a@b.example.com\r\n", NULL,
         "_dmarc.example.com TXT v=DMARC1; p=none; sp=quarantine; np=reject\nb.example.com TXT x\n", CHECK_JUNK,
         "fail"},
        {"a name below that does not", "", "From: a@b.example.com\r\n", NULL,
         "_dmarc.example.com TXT v=DMARC1; p=none; sp=quarantine; np=reject\n", CHECK_REFUSE, "fail"},
        {"other scripts", "",
         "From: a@b\xc3\xbc"
         "cher.example\r\n",
         NULL, "_dmarc.xn--bcher-kva.example TXT v=DMARC1; p=reject\n", CHECK_REFUSE, "fail"},
        {"no author", "", "", NULL, REJECT, CHECK_TAKE, "none"},
        {"an author without a domain", "", "From: root\r\n", NULL, REJECT, CHECK_TAKE, "none"},
        {"several domains", "b@other.example", "From: a@example.com, b@other.example\r\n", "other.example", REJECT,
         CHECK_JUNK, "permerror"},
        {"several From", "b@other.example", "From: b@other.example\r\n" FROM, "other.example", REJECT, CHECK_JUNK,
         "permerror"},
        {"several From of one domain", "b@other.example", "From: boss@example.com\r\n" FROM, "example.com", REJECT,
         CHECK_JUNK, "permerror"},
        {"two authors", "b@other.example", "From: a@example.com, b@example.com\r\n", "example.com", REJECT, CHECK_TAKE,
         "pass"},
        {"a crowd", "", "From: " TEN(TEN("a@b.example,")) "\r\n", NULL, "", CHECK_JUNK, "permerror"},
        {"a dot behind", "", "From: a@example.com.\r\n", NULL, REJECT, CHECK_REFUSE, "fail"},
        {"dots behind", "", "From: a@example.com...\r\n", NULL, REJECT, CHECK_JUNK, "permerror"},
        {"a mark that nobody sees", "", "From: a@example.com\xe2\x80\x8e\r\n", NULL, REJECT, CHECK_JUNK, "permerror"},
        {"a backslash", "", "From: a@example\\.com\r\n", NULL, REJECT, CHECK_JUNK, "permerror"},
        {"too long a name", "", "From: a@" TEN(TEN("ab.")) "example.com\r\n", NULL, REJECT, CHECK_JUNK, "permerror"},
        {"an address for a name", "", "From: a@[192.0.2.1]\r\n", NULL, REJECT, CHECK_TAKE, "none"},
        {"a mailing list", "l@list.example", FROM "List-Id: <l.list.example>\r\n", "list.example", REJECT, CHECK_JUNK,
         "fail"},
        {"a mailing list, says who?", "l@list.example", FROM "List-Id: <l.list.example>\r\n", NULL, REJECT,
         CHECK_REFUSE, "fail"},
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        run(&table[i]);
}

#define CACHED REJECT "*._dmarc.example.com ?\n" /* DNS fails, but the policy is still known */

static void no_answers(void **state)
{
    (void)state;
    static const struct example table[] = {
        {"policy", "b@other.example", FROM, NULL, "_dmarc.example.com ?\n", CHECK_TAKE, "temperror"},
        {"its SPF", "b@example.com", FROM, NULL, CACHED "example.com ?\n", CHECK_TAKE, "temperror"},
        {"its key", "b@other.example", FROM, "example.com", CACHED "s._domainkey.example.com ?\n", CHECK_TAKE,
         "temperror"},
        {"its SPF, but a good signature", "b@example.com", FROM, "example.com", REJECT "example.com ?\n", CHECK_TAKE,
         "pass"},
        {"above the policy", "b@example.com", FROM, NULL, REJECT "_dmarc.com ?\n", CHECK_TAKE, "temperror"},
        /* DNS works, but for a name that the sender chose. */
        {"a lame sender", "b@lame.example.com", FROM, NULL, REJECT "lame.example.com ?\n", CHECK_DEFER, "temperror"},
        {"a lame signer", "", FROM, "lame.example.com", REJECT "s._domainkey.lame.example.com ?\n", CHECK_DEFER,
         "temperror"},
        {"a lame selector", "", FROM, "example.com", REJECT "s._domainkey.example.com ?\n", CHECK_DEFER, "temperror"},
        {"lame, quarantine", "b@lame.example.com", FROM, NULL,
         "_dmarc.example.com TXT v=DMARC1; p=quarantine\nlame.example.com ?\n", CHECK_JUNK, "temperror"},
        {"lame, none", "b@lame.example.com", FROM, NULL,
         "_dmarc.example.com TXT v=DMARC1; p=none\nlame.example.com ?\n", CHECK_TAKE, "temperror"},
        /* A forger's own name server: what it does not say would prove nothing. */
        {"another's SPF and key", "b@dead.example", FROM, "dead.example",
         REJECT "dead.example ?\ns._domainkey.dead.example ?\n", CHECK_REFUSE, "fail"},
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        run(&table[i]);
}

#define PTR "9.113.0.203.in-addr.arpa"
#define IPREV "none header.from=example.org;\r\n\tiprev="

/* Without any filter. The first name or address of an answer lies where its first text does. */
static void reverse_names(void **state)
{
    (void)state;
    static const char *const table[][2] = {
        {PTR " PTR host.example\nhost.example A   203.0.113.9\n", IPREV "pass policy.iprev=203.0.113.9"},
        {PTR " PTR host.example\nhost.example A   203.0.113.8\n", IPREV "fail"},
        {"", IPREV "fail"},
        {PTR " ?\n", IPREV "temperror"},
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        run(&(struct example){table[i][0], "", "From: a@example.org\r\n", NULL, table[i][0], CHECK_TAKE, table[i][1]});
}

static void settings(void **state)
{
    (void)state;
    assert_false(checks_wanted(&rig.services, "127.0.0.1"));
    assert_false(checks_wanted(&rig.services, "fd00::1"));
    assert_true(checks_wanted(&rig.services, "203.0.113.9"));
}

/* Half of the hour's share at once, for all of a network together; ours have none. */
static void traffic(void **state)
{
    enum { SHARE = 10000 };
    (void)state;
    for (unsigned i = 0; i < SHARE / 2; i++)
        assert_true(checks_traffic(&rig.services, i % 2 ? "203.0.113.9" : "203.0.113.77", TRAFFIC_MESSAGE));
    assert_false(checks_traffic(&rig.services, "203.0.113.5", TRAFFIC_MESSAGE));
    assert_true(checks_traffic(&rig.services, "203.0.113.5", TRAFFIC_CONNECTION));
    assert_true(checks_traffic(&rig.services, "203.0.114.5", TRAFFIC_MESSAGE));
    for (unsigned i = 0; i < 2 * SHARE; i++)
        assert_true(checks_traffic(&rig.services, "10.1.2.3", TRAFFIC_MESSAGE));
}

/* A node that stops waits for nobody. The last test: nothing is checked after it. */
static void drained(void **state)
{
    (void)state;
    static const struct example x = {
        "silence",  "b@example.com", FROM, "example.com", "example.com !\n_dmarc.example.com !\n" PTR " !\n",
        CHECK_TAKE, "temperror"};
    struct check k;
    struct dkim_bodies bodies;
    struct buf header = {0};
    begin(&x, &k, &bodies, &header);
    /* What lacks the client's name alone overtakes it. */
    run(&(struct example){"no name", "", "From: a@example.org\r\n", NULL, x.zone, CHECK_TAKE, IPREV "temperror"});
    checks_drain(rig.services.checks);
    finish(&x, &k, &header);
}

/* Who has a /48 has some shares, not one for each network in it. */
static void traffic_of_a_site(void **state)
{
    enum { AT_ONCE = 8 * 5000 };
    char client[40];
    unsigned n = 0;
    (void)state;
    do
        snprintf(client, sizeof client, "2001:db8:1:%x::1", n % 64);
    while (checks_traffic(&rig.services, client, TRAFFIC_MESSAGE) && ++n < 2 * AT_ONCE);
    assert_in_range(n, AT_ONCE, 2 * AT_ONCE - 1);
    assert_true(checks_traffic(&rig.services, "2001:db8:2::1", TRAFFIC_MESSAGE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(traffic_of_a_site),
                                       cmocka_unit_test(verdicts),
                                       cmocka_unit_test(no_answers),
                                       cmocka_unit_test(reverse_names),
                                       cmocka_unit_test(settings),
                                       cmocka_unit_test(traffic),
                                       cmocka_unit_test(drained)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
