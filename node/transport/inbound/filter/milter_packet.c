#include "node/transport/inbound/filter/milter_packet.h"

#include "base/err.h"
#include "protocol/mime/text.h"

#include <stdio.h>

enum {
    VERSION = 6,
    VERSION_MIN = 2,
    VERSION_DATA = 4, /* the first one that knows DATA */
    ADD_HEADERS = 0x01,
    CHANGE_BODY = 0x02,
    CHANGE_HEADERS = 0x10,
    QUARANTINE = 0x20,
    ACTIONS = ADD_HEADERS | CHANGE_BODY | CHANGE_HEADERS | QUARANTINE,
    SKIP = 0x400,
};

static const struct {
    char letter;
    uint32_t unwanted, unanswered;
} stages[MILTER_STAGES] = {
    [MILTER_NEGOTIATE] = {'O', 0, 0},     [MILTER_CONNECT] = {'C', 0x1, 0x1000},
    [MILTER_HELO] = {'H', 0x2, 0x2000},   [MILTER_MAIL] = {'M', 0x4, 0x4000},
    [MILTER_RCPT] = {'R', 0x8, 0x8000},   [MILTER_DATA] = {'T', 0x200, 0x10000},
    [MILTER_HEADER] = {'L', 0x20, 0x80},  [MILTER_HEADER_END] = {'N', 0x40, 0x40000},
    [MILTER_BODY] = {'B', 0x10, 0x80000}, [MILTER_END] = {'E', 0, 0},
};

static uint32_t steps_offered(void)
{
    uint32_t steps = SKIP;
    for (unsigned i = 0; i < MILTER_STAGES; i++)
        steps |= stages[i].unwanted | stages[i].unanswered;
    return steps;
}

bool milter_is_wanted(const struct milter_options *o, enum milter_stage s)
{
    return !(o->steps & stages[s].unwanted) && (s != MILTER_DATA || o->version >= VERSION_DATA);
}

bool milter_is_answered(const struct milter_options *o, enum milter_stage s)
{
    return !(o->steps & stages[s].unanswered);
}

/* ---- to the filter ---- */

static void number_write(struct buf *out, uint32_t v)
{
    put_be32(buf_reserve(out, 4), v);
    buf_commit(out, 4);
}

static void head_write(struct buf *out, char letter, size_t data)
{
    number_write(out, (uint32_t)data + 1);
    buf_append_byte(out, (uint8_t)letter);
}

void milter_negotiate_write(struct buf *out)
{
    head_write(out, stages[MILTER_NEGOTIATE].letter, 12);
    number_write(out, VERSION);
    number_write(out, ACTIONS);
    number_write(out, steps_offered());
}

void milter_stage_write(struct buf *out, enum milter_stage s, struct slice data)
{
    head_write(out, stages[s].letter, data.n);
    buf_append_slice(out, data);
}

void milter_macros_write(struct buf *out, enum milter_stage s, struct slice pairs)
{
    head_write(out, 'D', pairs.n + 1);
    buf_append_byte(out, (uint8_t)stages[s].letter);
    buf_append_slice(out, pairs);
}

void milter_quit_write(struct buf *out)
{
    head_write(out, 'Q', 0);
}

/* ---- from it ---- */

int milter_packet_take(struct slice *in, struct milter_packet *p_r)
{
    if (in->n < 4)
        return 0;
    uint32_t n = get_be32(in->p);
    if (n == 0 || n > MILTER_ANSWER_MAX)
        return ERR_PROTOCOL;
    if (in->n - 4 < n)
        return 0;
    *p_r = (struct milter_packet){(char)in->p[4], slice_make(in->p + 5, n - 1)};
    *in = slice_from(*in, 4 + (size_t)n);
    return 1;
}

int milter_options_read(const struct milter_packet *p, struct milter_options *o_r)
{
    if (p->letter != 'O' || p->data.n < 12)
        return ERR_PROTOCOL;
    uint32_t version = get_be32(p->data.p), actions = get_be32(p->data.p + 4), steps = get_be32(p->data.p + 8);
    if (version < VERSION_MIN || version > VERSION || actions & ~(uint32_t)ACTIONS || steps & ~steps_offered())
        return ERR_PROTOCOL;
    *o_r = (struct milter_options){version, steps};
    return 0;
}

/* A text with its NUL; NULL: there is none. */
static const char *text_take(struct slice *data)
{
    const char *text = (const char *)data->p;
    size_t n = slice_find(*data, 0);
    if (n == data->n)
        return NULL;
    *data = slice_from(*data, n + 1);
    return text;
}

/* "550 5.7.1 Infected": the words behind the codes. */
static int reply_read(struct slice data, struct milter_answer *a)
{
    const char *text = text_take(&data);
    if (!text || (text[0] != '4' && text[0] != '5'))
        return ERR_PROTOCOL;
    a->advice = text[0] == '4' ? FILTER_DEFER : FILTER_REFUSE;
    text += strspn(text, "0123456789-");
    text += strspn(text, " ");
    if (strspn(text, "0123456789.") >= 5)
        text += strspn(text, "0123456789.");
    text += strspn(text, " ");
    snprintf(a->words, sizeof a->words, "%s", text);
    for (char *p = a->words; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    return 0;
}

int milter_answer_read(const struct milter_packet *p, struct milter_answer *a_r)
{
    static const struct {
        char letter;
        enum milter_wish wish;
        enum filter_advice advice;
    } table[] = {{'c', MILTER_GO_ON, FILTER_TAKE},    {'s', MILTER_SKIP, FILTER_TAKE},
                 {'p', MILTER_WAIT, FILTER_TAKE},     {'h', MILTER_CHANGE, FILTER_TAKE},
                 {'i', MILTER_CHANGE, FILTER_TAKE},   {'m', MILTER_CHANGE, FILTER_TAKE},
                 {'q', MILTER_JUNK, FILTER_JUNK},     {'a', MILTER_DECIDED, FILTER_TAKE},
                 {'d', MILTER_DECIDED, FILTER_JUNK},  {'r', MILTER_DECIDED, FILTER_REFUSE},
                 {'t', MILTER_DECIDED, FILTER_DEFER}, {'f', MILTER_DECIDED, FILTER_DEFER},
                 {'4', MILTER_DECIDED, FILTER_DEFER}, {'y', MILTER_DECIDED, FILTER_REFUSE},
                 {'b', MILTER_NEW_BODY, FILTER_TAKE}};
    *a_r = (struct milter_answer){0};
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        if (table[i].letter != p->letter)
            continue;
        a_r->wish = table[i].wish;
        a_r->advice = table[i].advice;
        return p->letter == 'y' ? reply_read(p->data, a_r) : 0;
    }
    return ERR_PROTOCOL;
}

/* ---- changes of a header ---- */

static void splice(struct buf *header, size_t at, size_t gone, struct slice put)
{
    struct buf out = {0};
    struct slice was = buf_slice(header);
    buf_append_slice(&out, slice_first(was, at));
    buf_append_slice(&out, put);
    buf_append_slice(&out, slice_from(was, at + gone));
    buf_close(header);
    *header = out;
}

struct place {
    size_t at, n; /* of a field; n 0: behind the last one */
};

/* The nth field (from 1 on), of that name or (NULL) of all. */
static struct place place_of(struct slice header, const char *name, uint32_t nth)
{
    struct header_field f;
    struct place last = {0, 0};
    for (size_t at = 0; header_next(header, &at, &f);) {
        size_t from = (size_t)(f.line.p - header.p);
        if ((!name || slice_ieq(f.name, slice_str(name))) && nth-- <= 1)
            return (struct place){from, f.line.n};
        last.at = from + f.line.n;
    }
    return last;
}

int milter_header_change(const struct milter_packet *p, struct buf *header)
{
    struct slice data = p->data;
    uint32_t nth = UINT32_MAX; /* 'h': behind all */
    if (p->letter != 'h') {
        if (data.n < 4)
            return ERR_PROTOCOL;
        nth = get_be32(data.p);
        data = slice_from(data, 4);
    }
    const char *name = text_take(&data), *value = text_take(&data);
    AUTO_BUF field = {};
    if (!name || !value || buf_len(header) > MILTER_HEADER_MAX || !filter_field_write(name, value, &field))
        return ERR_PROTOCOL;
    bool changes = p->letter == 'm';
    struct place at = place_of(buf_slice(header), changes ? name : NULL, nth ? nth : 1);
    if (changes && !value[0])
        buf_clear(&field); /* it goes */
    if (buf_len(&field) > 0 && at.n == 0 && at.at > 0 && buf_slice(header).p[at.at - 1] != '\n') {
        buf_append_str(header, "\r\n");
        at.at += 2;
    }
    splice(header, at.at, changes ? at.n : 0, buf_slice(&field));
    return 0;
}
