/* node/transport/inbound/filter: milters. What they may answer, what they are told, and ones that are slow, talk nonsense or are gone. */
#include "node/transport/inbound/filter/milter.h"

#include "io/stream.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* ---- packets ---- */

static struct milter_packet packet(char letter, const char *data, size_t n)
{
    return (struct milter_packet){letter, slice_make(data, n)};
}
#define PACKET(letter, data) packet(letter, data, sizeof(data) - 1)

static void packets(void **state)
{
    static const char bytes[] = "\0\0\0\1c\0\0\0\5yab\0\0rest";
    (void)state;
    for (size_t n = 0; n < sizeof bytes; n++) { /* cut anywhere */
        struct slice in = slice_make(bytes, n);
        struct milter_packet p;
        assert_int_equal(milter_packet_take(&in, &p), n >= 5);
        if (n >= 5)
            assert_true(p.letter == 'c' && p.data.n == 0 && in.n == n - 5);
        assert_int_equal(n >= 5 && milter_packet_take(&in, &p), n >= 14);
    }
    struct slice none = SLICE_LITERAL("\0\0\0\0"), huge = SLICE_LITERAL("\1\0\0\0c");
    struct milter_packet p;
    assert_int_equal(milter_packet_take(&none, &p), ERR_PROTOCOL);
    assert_int_equal(milter_packet_take(&huge, &p), ERR_PROTOCOL);
}

static void options(void **state)
{
    struct milter_options o;
    struct milter_packet good = PACKET('O', "\0\0\0\6\0\0\0\x31\0\0\2\x84"),
                         short_one = PACKET('O', "\0\0\0\6\0\0\0\1"), old = PACKET('O', "\0\0\0\1\0\0\0\1\0\0\0\0"),
                         other_body = PACKET('O', "\0\0\0\6\0\0\0\3\0\0\0\0"),
                         other_recipients = PACKET('O', "\0\0\0\6\0\0\0\5\0\0\0\0"), other = PACKET('c', ""),
                         listed = PACKET('O', "\0\0\0\2\0\0\0\0\0\0\0\0\0\0\0\1i\0");
    (void)state;
    assert_int_equal(milter_options_read(&good, &o), 0);
    assert_true(!milter_is_wanted(&o, MILTER_MAIL) && !milter_is_wanted(&o, MILTER_DATA) &&
                milter_is_wanted(&o, MILTER_BODY));
    assert_true(!milter_is_answered(&o, MILTER_HEADER) && milter_is_answered(&o, MILTER_BODY));
    assert_int_equal(milter_options_read(&listed, &o), 0);
    assert_false(milter_is_wanted(&o, MILTER_DATA)); /* it came with version 4 */
    assert_int_equal(milter_options_read(&short_one, &o), ERR_PROTOCOL);
    assert_int_equal(milter_options_read(&old, &o), ERR_PROTOCOL);
    assert_int_equal(milter_options_read(&other_body, &o), 0);
    assert_int_equal(milter_options_read(&other_recipients, &o), ERR_PROTOCOL);
    assert_int_equal(milter_options_read(&other, &o), ERR_PROTOCOL);
}

static void answers(void **state)
{
    static const struct {
        char letter;
        const char *data;
        enum milter_wish wish;
        enum filter_advice advice;
        const char *words;
        int status;
    } table[] = {
        {'c', "", MILTER_GO_ON, FILTER_TAKE, "", 0},
        {'a', "", MILTER_DECIDED, FILTER_TAKE, "", 0},
        {'d', "", MILTER_DECIDED, FILTER_JUNK, "", 0},
        {'r', "", MILTER_DECIDED, FILTER_REFUSE, "", 0},
        {'t', "", MILTER_DECIDED, FILTER_DEFER, "", 0},
        {'q', "virus", MILTER_JUNK, FILTER_JUNK, "", 0},
        {'y', "550 5.7.1 Infected\r\nwith x", MILTER_DECIDED, FILTER_REFUSE, "Infected??with x", 0},
        {'y', "451-Later", MILTER_DECIDED, FILTER_DEFER, "Later", 0},
        {'y', "554", MILTER_DECIDED, FILTER_REFUSE, "", 0},
        {'y', "250 Ok", MILTER_DECIDED, FILTER_REFUSE, "", ERR_PROTOCOL},
        {'b', "another body", MILTER_NEW_BODY, FILTER_TAKE, "", 0},
        {'+', "<x@y.z>", MILTER_GO_ON, FILTER_TAKE, "", ERR_PROTOCOL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct milter_answer a;
        struct milter_packet p = packet(table[i].letter, table[i].data, strlen(table[i].data) + 1);
        assert_int_equal(milter_answer_read(&p, &a), table[i].status);
        assert_true(a.wish == table[i].wish && a.advice == table[i].advice);
        assert_string_equal(a.words, table[i].words);
    }
    struct milter_answer a;
    struct milter_packet endless = PACKET('y', "550 No end");
    assert_int_equal(milter_answer_read(&endless, &a), ERR_PROTOCOL);
}

static void changes(void **state)
{
#define A "A: 1\r\n"
#define B "B: 2\r\n\tb\r\n"
#define C "a: 3\r\n"
    static const struct {
        char letter;
        const char *data;
        size_t n;
        const char *after;
    } table[] = {
#define CHANGE(letter, data, after) {letter, data, sizeof(data), after}
        CHANGE('h', "X\0y", A B C "X: y\r\n\r\n"),
        CHANGE('h', "X\0y\n z\nEvil: 1", A B C "X: y\r\n z Evil: 1\r\n\r\n"),
        CHANGE('i', "\0\0\0\0X\0y", "X: y\r\n" A B C "\r\n"),
        CHANGE('i', "\0\0\0\1X\0y", "X: y\r\n" A B C "\r\n"),
        CHANGE('i', "\0\0\0\2X\0y", A "X: y\r\n" B C "\r\n"),
        CHANGE('i', "\0\0\0\x63X\0y", A B C "X: y\r\n\r\n"),
        CHANGE('m', "\0\0\0\1B\0y", A "B: y\r\n" C "\r\n"),
        CHANGE('m', "\0\0\0\2A\0y", A B "A: y\r\n\r\n"),
        CHANGE('m', "\0\0\0\1a\0", B C "\r\n"),
        CHANGE('m', "\0\0\0\3a\0", A B C "\r\n"),
        CHANGE('m', "\0\0\0\1X\0y", A B C "X: y\r\n\r\n"),
        CHANGE('h', "X", NULL),
        CHANGE('h', "X y\0z", NULL),
        CHANGE('h', "\0z", NULL),
        CHANGE('m', "\0\0", NULL),
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf header = {0};
        struct milter_packet p = packet(table[i].letter, table[i].data, table[i].n);
        buf_append_str(&header, A B C "\r\n");
        assert_int_equal(milter_header_change(&p, &header), table[i].after ? 0 : ERR_PROTOCOL);
        if (!slice_eq(buf_slice(&header), slice_str(table[i].after ? table[i].after : A B C "\r\n")))
            fail_msg("%zu: %.*s", i, (int)buf_len(&header), (const char *)buf_slice(&header).p);
        buf_close(&header);
    }
}

/* BDAT may end a message amid a header field. */
static void open_header(void **state)
{
    const struct {
        struct milter_packet p;
        const char *after;
    } table[] = {{PACKET('h', "X\0y\0"), "A: 1\r\nB: 2\r\nX: y\r\n"},
                 {PACKET('m', "\0\0\0\1X\0y\0"), "A: 1\r\nB: 2\r\nX: y\r\n"},
                 {PACKET('m', "\0\0\0\1B\0y\0"), "A: 1\r\nB: y\r\n"},
                 {PACKET('i', "\0\0\0\1X\0y\0"), "X: y\r\nA: 1\r\nB: 2"},
                 {PACKET('m', "\0\0\0\1X\0\0"), "A: 1\r\nB: 2"}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct buf header = {0};
        buf_append_str(&header, "A: 1\r\nB: 2");
        assert_int_equal(milter_header_change(&table[i].p, &header), 0);
        assert_true(slice_eq(buf_slice(&header), slice_str(table[i].after)));
        buf_close(&header);
    }
}

/* ---- one on the same loop ---- */

#define ALL SLICE_LITERAL("\0\0\0\x0dO\0\0\0\6\0\0\0\x31\0\0\0\0")
#define GO_ON SLICE_LITERAL("\0\0\0\1c")

struct rig {
    struct loop loop;
    struct milter *milter;
    uv_pipe_t listener;
    const char *dir;
    char address[300];
    struct slice negotiation, end; /* what it says to O and E; n 0: nothing */
    char at, says;                 /* and to that letter; else 'c' */
    bool hangs_up;
    bool chokes, ours; /* chokes: on our own message, too; ours: that is what it is told of */
    bool keeps_body;   /* the caller cannot replace it */
    unsigned connections;
    struct buf new_body;
    struct buf in, told; /* told: what came, with the letter of each packet, NULs as '|' */
    uv_pipe_t *peer;
    bool has_waiting; /* another connection, which is accepted when this one closes */
};
static struct rig rig;

static void free_handle(uv_handle_t *h)
{
    mem_free(h);
}

static void accepted(uv_stream_t *listener, int status);

static void peer_close(void)
{
    if (rig.peer)
        uv_close((uv_handle_t *)rig.peer, free_handle);
    rig.peer = NULL;
    if (rig.has_waiting)
        accepted((uv_stream_t *)&rig.listener, 0);
}

static void say(struct slice s)
{
    uv_buf_t b = uv_buf_init((char *)(uintptr_t)s.p, (unsigned)s.n);
    if (s.n)
        assert_int_equal(uv_try_write((uv_stream_t *)rig.peer, &b, 1), s.n);
}

static void told(const struct milter_packet *p)
{
    char answer[] = "\0\0\0\1c";
    assert_true(p->data.n <= 65535); /* libmilter would close the connection */
    buf_append_byte(&rig.told, (uint8_t)p->letter);
    for (size_t i = 0; i < p->data.n && p->letter != 'B' && p->letter != 'O'; i++)
        buf_append_byte(&rig.told, p->data.p[i] ? p->data.p[i] : '|');
    if (p->letter == 'B')
        buf_printf(&rig.told, "%zu", p->data.n);
    buf_append_byte(&rig.told, '\n');
    if (p->letter == 'M')
        rig.ours = memmem(p->data.p, p->data.n, "mail.invalid", 12) != NULL;
    if (p->letter == rig.at)
        answer[4] = rig.says;
    if (p->letter == 'O')
        say(rig.negotiation);
    else if (p->letter == 'E')
        say(rig.ours && !rig.chokes ? GO_ON : rig.end);
    else if (p->letter != 'D' && p->letter != 'Q' && answer[4])
        say(slice_make(answer, 5));
}

static char octets[65536];

static void give(uv_handle_t *h, size_t n, uv_buf_t *b)
{
    (void)h, (void)n;
    *b = uv_buf_init(octets, sizeof octets);
}

static void came(uv_stream_t *s, ssize_t n, const uv_buf_t *b)
{
    struct milter_packet p;
    (void)s;
    if (n < 0) {
        peer_close();
        return;
    }
    buf_append(&rig.in, b->base, (size_t)n);
    for (struct slice in = buf_slice(&rig.in); rig.peer && milter_packet_take(&in, &p) == 1; in = buf_slice(&rig.in)) {
        told(&p);
        buf_consume(&rig.in, buf_len(&rig.in) - in.n);
    }
}

static void accepted(uv_stream_t *listener, int status)
{
    assert_int_equal(status, 0);
    rig.has_waiting = rig.peer != NULL;
    if (rig.has_waiting)
        return;
    buf_clear(&rig.in);
    buf_clear(&rig.told);
    rig.connections++;
    rig.peer = mem_alloc(sizeof *rig.peer);
    uv_pipe_init(listener->loop, rig.peer, 0);
    assert_int_equal(uv_accept(listener, (uv_stream_t *)rig.peer), 0);
    uv_read_start((uv_stream_t *)rig.peer, give, came);
    if (rig.hangs_up)
        peer_close();
}

static int setup(void **state)
{
    (void)state;
    rig = (struct rig){.dir = folder_make(), .negotiation = ALL, .end = GO_ON};
    assert_int_equal(loop_init(&rig.loop, "milter"), 0);
    uv_pipe_init(&rig.loop.uv, &rig.listener, 0);
    assert_int_equal(uv_pipe_bind(&rig.listener, path_in(rig.dir, "s")), 0);
    assert_int_equal(uv_listen((uv_stream_t *)&rig.listener, 16, accepted), 0);
    snprintf(rig.address, sizeof rig.address, "unix:%s", path_in(rig.dir, "s"));
    rig.milter = milter_new(&rig.loop, rig.address);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig.has_waiting = false;
    peer_close();
    milter_cut(rig.milter);
    milter_free(&rig.milter);
    uv_close((uv_handle_t *)&rig.listener, NULL);
    loop_stop(&rig.loop);
    loop_run(&rig.loop);
    loop_close(&rig.loop);
    buf_close(&rig.in);
    buf_close(&rig.told);
    buf_close(&rig.new_body);
    folder_remove(rig.dir);
    return 0;
}

struct asked {
    struct milter_call call;
    struct buf header;
    uv_timer_t later;
    bool done;
};

static void piece_give(uv_timer_t *t)
{
    struct asked *a = t->data;
    static char piece[70000];
    milter_piece(&a->call, bytes_copy(slice_make(piece, sizeof piece)));
}

static void piece_next(struct milter_call *c)
{
    uv_timer_start(&container_of(c, struct asked, call)->later, piece_give, 0, 0);
}

static void new_body(struct milter_call *c, struct slice part)
{
    (void)c;
    buf_append_slice(&rig.new_body, part);
}

static void on_done(struct milter_call *c)
{
    container_of(c, struct asked, call)->done = true;
}

static const struct slice recipients[] = {{(const uint8_t *)"ann@example.org", 15},
                                          {(const uint8_t *)"bob@example.org", 15}};

static int ask_of(struct asked *a, struct slice header)
{
    *a = (struct asked){0};
    buf_append_slice(&a->header, header);
    a->call = (struct milter_call){.mail = {.client = "192.0.2.1",
                                            .client_name = "",
                                            .user = "ann@example.org",
                                            .helo = "c.example",
                                            .sender = "a@b.c",
                                            .id = "s1.1",
                                            .recipients = recipients,
                                            .recipient_n = 2,
                                            .body_n = 140000},
                                   .host = "mx.example.org",
                                   .header = &a->header,
                                   .next = piece_next,
                                   .new_body = rig.keeps_body ? NULL : new_body,
                                   .done = on_done};
    uv_timer_init(&rig.loop.uv, &a->later);
    a->later.data = a;
    milter_ask(rig.milter, &a->call);
    while (!a->done)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&a->later, NULL);
    uv_run(&rig.loop.uv, UV_RUN_NOWAIT);
    return a->call.status;
}

static int ask(struct asked *a)
{
    return ask_of(a, SLICE_LITERAL("Subject: x\r\n y\r\nTo:z\r\n\r\n"));
}

static int ask_once(void)
{
    struct asked a;
    int status = ask(&a);
    buf_close(&a.header);
    return status;
}

static void heard(const char *expect)
{
    while (rig.peer) /* until it has heard our goodbye */
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    buf_append_byte(&rig.told, 0);
    assert_string_equal(buf_slice(&rig.told).p, expect);
}

static void whole(void **state)
{
    struct asked a;
    (void)state;
    rig.end = SLICE_LITERAL("\0\0\0\1p\0\0\0\5hX\0y\0\0\0\0\1q\0\0\0\1a");
    assert_int_equal(ask(&a), 0);
    assert_true(a.call.advice == FILTER_JUNK && a.call.changes == 1);
    assert_true(slice_eq(buf_slice(&a.header), SLICE_LITERAL("Subject: x\r\n y\r\nTo:z\r\nX: y\r\n\r\n")));
    buf_close(&a.header);
    heard("O\nDCj|mx.example.org|_|unknown "
          "[192.0.2.1]|{client_addr}|192.0.2.1|\nC[192.0.2.1]|4||192.0.2.1|\nHc.example|\n"
          "DMi|s1.1|{mail_addr}|a@b.c|{auth_authen}|ann@example.org|\nM<a@b.c>|\n"
          "DRi|s1.1|{rcpt_addr}|ann@example.org|\nR<ann@example.org>|\n"
          "DRi|s1.1|{rcpt_addr}|bob@example.org|\nR<bob@example.org>|\nDTi|s1.1|\nT\n"
          "LSubject|x\n y|\nLTo|z|\nDNi|s1.1|\nN\nB65535\nB4465\nB65535\nB4465\nDEi|s1.1|\nE\nQ\n");
}

/* It decides before the end, skips, or hears only what it wants. */
static void early(void **state)
{
    struct asked a;
    (void)state;
    rig.at = 'M';
    rig.says = 'r';
    assert_int_equal(ask(&a), 0);
    assert_int_equal(a.call.advice, FILTER_REFUSE);
    buf_close(&a.header);
    rig.at = 'B';
    rig.says = 's';
    rig.negotiation = SLICE_LITERAL("\0\0\0\x0dO\0\0\0\6\0\0\0\0\0\0\2\x6f"); /* the body alone */
    assert_int_equal(ask_once(), 0);
    heard("O\nB65535\nDEi|s1.1|\nE\nQ\n");
    rig.at = 0;
    rig.negotiation = SLICE_LITERAL("\0\0\0\x0dO\0\0\0\6\0\0\0\0\0\x08\2\x6f"); /* and answers nothing */
    assert_int_equal(ask_once(), 0);
    heard("O\nB65535\nB4465\nB65535\nB4465\nDEi|s1.1|\nE\nQ\n");
}

static void useless(void **state)
{
    static const char *const ends[] = {"\0\0\0\1+", "\0\0\0\1x", "\0\0\0\0", "HTTP/1.1 400 Bad\r\n"};
    (void)state;
    for (size_t i = 0; i < sizeof ends / sizeof ends[0] && i < 4; i++) {
        rig.end = slice_make(ends[i], i == 3 ? 18 : 5 - (i == 2));
        assert_int_equal(ask_once(), ERR_PROTOCOL);
    }
}

/* What cannot be changed as it wants it does not hide what it decides. */
static void unfit_changes(void **state)
{
    struct asked a;
    struct buf end = {0};
    (void)state;
    for (unsigned i = 0; i <= MILTER_CHANGES_MAX; i++)
        buf_append(&end, "\0\0\0\5hX\0y", 9);
    buf_append(&end, "\0\0\0\1r", 5);
    const struct slice ends[] = {SLICE_LITERAL("\0\0\0\5hX\0y\0\0\0\0\5h \0y\0\0\0\0\1r"), buf_slice(&end)};
    for (size_t i = 0; i < 2; i++) {
        rig.end = ends[i];
        assert_int_equal(ask(&a), 0);
        assert_true(a.call.advice == FILTER_REFUSE && a.call.changes == 0);
        buf_close(&a.header);
    }
    buf_close(&end);
}

/* A message whose body cannot be replaced is quarantined. */
static void replaced_body(void **state)
{
    const struct slice replaces = SLICE_LITERAL("\0\0\0\5hX\0y\0\0\0\0\3bne\0\0\0\2bw\0\0\0\1c");
    const struct {
        struct slice end;
        bool keeps_body, unfit;
        enum filter_advice advice;
    } table[] = {{replaces, false, false, FILTER_TAKE},
                 {replaces, true, true, FILTER_JUNK},
                 {SLICE_LITERAL("\0\0\0\2bx\0\0\0\5h \0y\0\0\0\0\1c"), false, true, FILTER_JUNK},
                 {SLICE_LITERAL("\0\0\0\2bx\0\0\0\1r"), true, true, FILTER_REFUSE}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct asked a;
        rig.end = table[i].end;
        rig.keeps_body = table[i].keeps_body;
        assert_int_equal(ask(&a), 0);
        assert_true(a.call.advice == table[i].advice && a.call.unfit == table[i].unfit);
        assert_int_equal(a.call.changes, !table[i].unfit);
        assert_int_equal(a.call.unreplaced, table[i].advice == FILTER_JUNK);
        if (a.call.unreplaced)
            assert_non_null(strstr(a.call.words, table[i].keeps_body ? "binary parts" : "cannot apply"));
        assert_true(table[i].unfit || slice_eq(buf_slice(&rig.new_body), SLICE_LITERAL("new")));
        buf_close(&a.header);
    }
    rig.at = 'M'; /* only at the end */
    rig.says = 'b';
    assert_int_equal(ask_once(), ERR_PROTOCOL);
}

/* Fields longer than a packet are cut, and what is behind them is told, too. */
static void long_fields(void **state)
{
    struct asked a;
    struct buf header = {0};
    (void)state;
    buf_printf(&header, "X: %070000d\r\n%070000d: x\r\nSubject: virus\r\n\r\n", 1, 1);
    assert_int_equal(ask_of(&a, buf_slice(&header)), 0);
    buf_append_byte(&rig.told, 0);
    assert_non_null(strstr((const char *)buf_slice(&rig.told).p, "LSubject|virus|\n"));
    buf_close(&a.header);
    buf_close(&header);
}

/* Messages that it chokes on do not switch it off. */
static void odd_messages(void **state)
{
    (void)state;
    rig.end = SLICE_LITERAL("\0\0\0\1+");
    for (unsigned i = 0; i < 2 * FAILURES_MAX; i++) {
        uv_sleep(i == 1 ? 300 : 0); /* the probe is due during the second message */
        assert_int_equal(ask_once(), ERR_PROTOCOL);
        assert_false(milter_is_silent(rig.milter));
    }
    while (rig.connections == 2 * FAILURES_MAX || rig.peer) /* until it was probed */
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_false(milter_is_silent(rig.milter));
    rig.end = GO_ON;
    assert_int_equal(ask_once(), 0);
}

/* One that answers, and chokes on all mail, does switch itself off, and is asked again when it has an answer to ours. */
static void chokes_on_all(void **state)
{
    (void)state;
    rig.chokes = true;
    rig.end = SLICE_LITERAL("\0\0\0\1+");
    for (unsigned i = 0; i < FAILURES_MAX; i++)
        assert_int_equal(ask_once(), ERR_PROTOCOL);
    while (!milter_is_silent(rig.milter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_int_equal(ask_once(), ERR_UNAVAILABLE);
    rig.chokes = false;
    while (milter_is_silent(rig.milter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    rig.end = GO_ON;
    assert_int_equal(ask_once(), 0);
}

/* Ours has a body, too: that is where a scanner begins its work. */
static void chokes_on_bodies(void **state)
{
    (void)state;
    rig.at = 'B';
    rig.says = 'x';
    assert_int_equal(ask_once(), ERR_PROTOCOL);
    while (!rig.ours || rig.peer)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_non_null(memmem(buf_slice(&rig.told).p, buf_len(&rig.told), "\nB", 2));
}

static void run_until_probed(void)
{
    rig.ours = false;
    while (!rig.ours || rig.peer)
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
}

static void scanner_must_catch_the_pattern(void **state)
{
    struct breaker *b = milter_breaker(rig.milter);
    (void)state;
    rig.end = SLICE_LITERAL("\0\0\0\1t");
    assert_int_equal(ask_once(), 0); /* any other milter means it */
    b->gets_pattern = rig.chokes = true;
    assert_int_equal(ask_once(), ERR_UNAVAILABLE);
    rig.end = SLICE_LITERAL("\0\0\0\1r");
    run_until_probed();
    assert_true(b->failures == 0 && !b->misses_pattern && !breaker_wants_probe(b));

    rig.end = GO_ON;
    b->pattern_due_ms = 0;
    while (!milter_is_silent(rig.milter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_true(b->misses_pattern);
    assert_int_equal(ask_once(), ERR_UNAVAILABLE);
    rig.end = SLICE_LITERAL("\0\0\0\1r");
    while (milter_is_silent(rig.milter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_false(b->misses_pattern);
}

/* After some failures it is left alone, until it is there again. */
static void breaker(void **state)
{
    (void)state;
    rig.hangs_up = true;
    for (unsigned i = 0; i < FAILURES_MAX; i++)
        assert_int_equal(ask_once(), ERR_UNAVAILABLE);
    while (!milter_is_silent(rig.milter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    unsigned before = rig.connections;
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(ask_once(), ERR_UNAVAILABLE);
    assert_true(rig.connections <= before + 1);
    rig.hangs_up = false;
    while (milter_is_silent(rig.milter))
        uv_run(&rig.loop.uv, UV_RUN_ONCE);
    assert_int_equal(ask_once(), 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(packets),
                                       cmocka_unit_test(options),
                                       cmocka_unit_test(answers),
                                       cmocka_unit_test(changes),
                                       cmocka_unit_test(open_header),
                                       TEST(whole),
                                       TEST(early),
                                       TEST(useless),
                                       TEST(unfit_changes),
                                       TEST(replaced_body),
                                       TEST(long_fields),
                                       TEST(odd_messages),
                                       TEST(chokes_on_all),
                                       TEST(chokes_on_bodies),
                                       TEST(scanner_must_catch_the_pattern),
                                       TEST(breaker)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
