/* A server that speaks IMAP (RFC 3501, 9051): mailboxes are only looked at. */
#include "base/base64.h"
#include "ctl/source/reply.h"
#include "ctl/source/source.h"
#include "ctl/source/wire.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HOST_MAX = 256, PREFIXES_MAX = 16, FETCHED_AT_ONCE = 100 };

struct imap {
    struct source s; /* first */
    struct wire wire;
    struct buf reply;
    struct arena arena; /* of one reply */
    unsigned tag;
    char host[HOST_MAX], port[16];
    bool tls;
    bool starttls, plain, no_login, special_use, has_namespace;
    struct slice own;                  /* what all names of the user's mailboxes begin with, but INBOX */
    struct slice others[PREFIXES_MAX]; /* other people's, and shared ones */
    unsigned other_n;

    uint64_t exists; /* in the selected mailbox */
    /* Of the FETCH under way. */
    size_t first, n;
    bool *got;
    source_each *each;
    void *arg;
    struct err_detail refusal;
};
static struct imap *imap_of(struct source *s)
{
    return (struct imap *)(void *)s;
}

/* ---- commands ---- */

/* What is behind "* " of each reply. 0, or what ends it all. */
typedef int untagged(struct imap *im, struct reply *r, bool cut);

static int replies_read(struct imap *im, const char *tag, untagged *each, struct err_detail *e)
{
    for (;;) {
        bool cut;
        int rc = wire_reply(&im->wire, im->s.config.message_max, &im->reply, &cut, e);
        if (rc)
            return rc;
        arena_reset(&im->arena);
        struct reply r = {buf_slice(&im->reply), &im->arena};
        if (reply_char(&r, '*')) {
            if (each && (rc = each(im, &r, cut)) != 0)
                return rc;
        } else if (reply_char(&r, '+')) {
            return 1;
        } else if (reply_word(&r, tag)) {
            if (reply_word(&r, "OK"))
                return 0;
            struct slice why = slice_first(slice_trim(r.in), 200);
            return err_set(e, ERR_DENIED, "the old server replied: %.*s", (int)why.n, (const char *)why.p);
        }
    }
}

/* 0; 1: it wants more of it; ERR_DENIED: it said NO or BAD. */
static int command(struct imap *im, struct buf *text, untagged *each, struct err_detail *e)
{
    char tag[16];
    struct buf line = {0};
    snprintf(tag, sizeof tag, "m%u", ++im->tag);
    buf_printf(&line, "%s ", tag);
    buf_append_slice(&line, buf_slice(text));
    buf_append_str(&line, "\r\n");
    int rc = wire_send(&im->wire, buf_slice(&line), e);
    buf_wipe(&line);
    buf_wipe(text);
    return rc ? rc : replies_read(im, tag, each, e);
}

static int say(struct imap *im, const char *text, untagged *each, struct err_detail *e)
{
    struct buf b = {0};
    buf_append_str(&b, text);
    return command(im, &b, each, e);
}

static void quoted_write(struct buf *out, const char *text)
{
    buf_append_byte(out, '"');
    for (; *text; text++) {
        if (*text == '"' || *text == '\\')
            buf_append_byte(out, '\\');
        buf_append_byte(out, (uint8_t)*text);
    }
    buf_append_byte(out, '"');
}

/* ---- login ---- */

static int capability(struct imap *im, struct reply *r, bool cut)
{
    (void)cut;
    if (!reply_word(r, "CAPABILITY"))
        return 0;
    for (struct slice word; (word = reply_atom(r)).n;) {
        im->starttls |= slice_ieq(word, SLICE_LITERAL("STARTTLS"));
        im->plain |= slice_ieq(word, SLICE_LITERAL("AUTH=PLAIN"));
        im->no_login |= slice_ieq(word, SLICE_LITERAL("LOGINDISABLED"));
        im->special_use |= slice_ieq(word, SLICE_LITERAL("SPECIAL-USE"));
        im->has_namespace |= slice_ieq(word, SLICE_LITERAL("NAMESPACE"));
    }
    return 0;
}

static int capabilities(struct imap *im, struct err_detail *e)
{
    im->starttls = im->plain = im->no_login = im->special_use = im->has_namespace = false;
    return say(im, "CAPABILITY", capability, e);
}

/* No password goes out in the clear, but on this machine. */
static int secure(struct imap *im, struct err_detail *e)
{
    int rc = capabilities(im, e);
    if (rc || im->tls)
        return rc;
    if (im->starttls && (rc = say(im, "STARTTLS", NULL, e)) == 0 &&
        (rc = wire_tls(&im->wire, im->host, im->s.config.insecure, e)) == 0)
        return capabilities(im, e);
    if (rc == 0 && !im->wire.loopback && !im->s.config.insecure)
        rc = err_set(e, ERR_DENIED, "%s does not offer TLS: --insecure would send the password in cleartext", im->host);
    return rc;
}

static int plain_auth(struct imap *im, struct err_detail *e)
{
    struct buf secret = {0}, line = {0};
    char tag[16];
    int rc = say(im, "AUTHENTICATE PLAIN", NULL, e);
    if (rc <= 0)
        return rc ? rc : err_set(e, ERR_PROTOCOL, "the old server did not prompt for a password in AUTHENTICATE PLAIN");
    buf_append_byte(&secret, 0);
    buf_append_str(&secret, im->s.config.login);
    buf_append_byte(&secret, 0);
    buf_append_str(&secret, im->s.config.password);
    base64_encode(buf_slice(&secret), &line);
    buf_append_str(&line, "\r\n");
    snprintf(tag, sizeof tag, "m%u", im->tag);
    rc = wire_send(&im->wire, buf_slice(&line), e);
    buf_wipe(&secret);
    buf_wipe(&line);
    return rc ? rc : replies_read(im, tag, NULL, e);
}

static int login(struct imap *im, struct err_detail *e)
{
    struct buf b = {0};
    struct err_detail why = {{0}};
    int rc;
    if (im->plain || im->no_login) {
        rc = plain_auth(im, &why);
    } else {
        buf_append_str(&b, "LOGIN ");
        quoted_write(&b, im->s.config.login);
        buf_append_byte(&b, ' ');
        quoted_write(&b, im->s.config.password);
        rc = command(im, &b, NULL, &why);
    }
    return rc ? err_set(e, rc, "login as %s: %s", im->s.config.login, why.text) : 0;
}

/* ---- mailboxes ---- */

/* (("INBOX." ".")) or NIL */
static unsigned prefixes_take(struct reply *r, struct arena *keep, struct slice *out, unsigned max)
{
    unsigned n = 0;
    if (!reply_char(r, '(')) {
        reply_skip(r);
        return 0;
    }
    while (reply_char(r, '(')) {
        struct slice prefix = reply_string(r);
        if (n < max)
            out[n++] = arena_copy(keep, prefix);
        while (r->in.n && !reply_char(r, ')'))
            reply_skip(r);
    }
    reply_char(r, ')');
    return n;
}

static int namespace_take(struct imap *im, struct reply *r, bool cut)
{
    (void)cut;
    if (!reply_word(r, "NAMESPACE"))
        return 0;
    prefixes_take(r, &im->s.names, &im->own, 1);
    im->other_n = prefixes_take(r, &im->s.names, im->others, PREFIXES_MAX);
    im->other_n += prefixes_take(r, &im->s.names, im->others + im->other_n, PREFIXES_MAX - im->other_n);
    return 0;
}

static bool begins(struct slice name, struct slice prefix)
{
    return name.n > prefix.n && slice_eq(slice_first(name, prefix.n), prefix);
}

static unsigned use_of(struct slice attribute)
{
    static const struct {
        const char *name;
        unsigned use;
    } uses[] = {{"\\Archive", USE_ARCHIVE}, {"\\Drafts", USE_DRAFTS}, {"\\Flagged", USE_FLAGGED},
                {"\\Junk", USE_JUNK},       {"\\Sent", USE_SENT},     {"\\Trash", USE_TRASH}};
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++)
        if (slice_ieq(attribute, slice_str(uses[i].name)))
            return uses[i].use;
    return 0;
}

struct listed {
    struct slice raw, name; /* name: in our form */
    unsigned use;
    bool none; /* only a name, or somebody else's */
};

/* (\HasNoChildren \Sent) "." "INBOX.Sent" */
static struct listed listed_take(struct imap *im, struct reply *r)
{
    struct listed l = {0};
    struct buf b = {0}, readable = {0};
    if (reply_char(r, '('))
        for (struct slice word; (word = reply_atom(r)).n;) {
            l.none |= slice_ieq(word, SLICE_LITERAL("\\Noselect")) || slice_ieq(word, SLICE_LITERAL("\\NonExistent"));
            l.use = l.use ? l.use : use_of(word);
        }
    reply_char(r, ')');
    struct slice delimiter = reply_string(r), name = l.raw = reply_string(r);
    for (unsigned i = 0; i < im->other_n; i++)
        l.none |= im->others[i].n && begins(name, im->others[i]);
    if (im->own.n && begins(name, im->own))
        name = slice_from(name, im->own.n);
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        buf_append_byte(&b, delimiter.n && c == delimiter.p[0] ? '/' : c == '/' ? '_' : c);
    }
    if (imap_utf7_decode(buf_slice(&b), &readable) != 0) {
        buf_clear(&readable);
        buf_append_slice(&readable, buf_slice(&b));
    }
    l.name = arena_copy(&im->arena, buf_slice(&readable));
    l.none |= l.name.n == 0;
    buf_close(&b);
    buf_close(&readable);
    return l;
}

static int list_take(struct imap *im, struct reply *r, bool cut)
{
    if (cut || !reply_word(r, "LIST"))
        return 0;
    struct listed l = listed_take(im, r);
    struct source_mailbox *m = l.none ? NULL : source_mailbox_add(&im->s, arena_str(&im->arena, l.raw), l.name);
    if (m)
        m->use = l.use;
    return 0;
}

static int lsub_take(struct imap *im, struct reply *r, bool cut)
{
    if (cut || !reply_word(r, "LSUB"))
        return 0;
    struct listed l = listed_take(im, r);
    for (size_t i = 0; i < im->s.mailbox_n; i++)
        im->s.mailbox[i].subscribed |= slice_eq(slice_str(im->s.mailbox[i].name), l.name);
    return 0;
}

static int mailboxes_list(struct imap *im, struct err_detail *e)
{
    int rc = im->has_namespace ? say(im, "NAMESPACE", namespace_take, e) : 0;
    if (rc == 0)
        rc = say(im, im->special_use ? "LIST \"\" \"*\" RETURN (SPECIAL-USE)" : "LIST \"\" \"*\"", list_take, e);
    if (rc == ERR_DENIED && im->special_use)
        rc = say(im, "LIST \"\" \"*\"", list_take, e);
    return rc ? rc : say(im, "LSUB \"\" \"*\"", lsub_take, e);
}

/* ---- what a mailbox has ---- */

static int examined(struct imap *im, struct reply *r, bool cut)
{
    uint64_t n = reply_number(r);
    (void)cut;
    if (reply_word(r, "EXISTS"))
        im->exists = n;
    if (!reply_word(r, "OK"))
        return 0;
    if (reply_word(r, "[UIDVALIDITY"))
        im->s.uidvalidity = (uint32_t)reply_number(r);
    else if (reply_word(r, "[UIDNEXT"))
        im->s.uidnext = (uint32_t)reply_number(r);
    return 0;
}

static void flags_take(struct imap *im, struct reply *r, struct source_message *m)
{
    static const struct {
        const char *name;
        uint32_t flag;
    } flags[] = {{"\\Seen", FLAG_SEEN},
                 {"\\Answered", FLAG_ANSWERED},
                 {"\\Flagged", FLAG_FLAGGED},
                 {"\\Deleted", FLAG_DELETED},
                 {"\\Draft", FLAG_DRAFT}};
    if (!reply_char(r, '('))
        return;
    for (struct slice word; (word = reply_atom(r)).n;) {
        for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
            if (slice_ieq(word, slice_str(flags[i].name)))
                m->flags |= flags[i].flag;
        if (word.p[0] != '\\')
            source_keyword(&im->s, m, word);
    }
    reply_char(r, ')');
}

/* * 12 FETCH (UID 17 FLAGS (\Seen $Forwarded)) */
static int message_take(struct imap *im, struct reply *r, bool cut)
{
    struct source_message m = {.uidl = "", .where = ""};
    (void)cut;
    if (reply_number(r) == 0 || !reply_word(r, "FETCH") || !reply_char(r, '('))
        return 0;
    while (r->in.n && !reply_char(r, ')')) {
        if (reply_word(r, "UID"))
            m.uid = (uint32_t)reply_number(r);
        else if (reply_word(r, "FLAGS"))
            flags_take(im, r, &m);
        else
            reply_skip(r);
        if (r->in.n && r->in.p[0] != ' ' && r->in.p[0] != ')')
            break;
    }
    if (m.uid)
        *source_message_add(&im->s, m.uid) = m;
    return 0;
}

static int imap_select(struct source *s, const struct source_mailbox *m, struct err_detail *e)
{
    struct imap *im = imap_of(s);
    struct buf b = {0};
    im->exists = 0;
    buf_append_str(&b, "EXAMINE ");
    quoted_write(&b, m->where);
    int rc = command(im, &b, examined, e);
    if (rc == 0 && s->uidvalidity == 0)
        rc = err_set(e, ERR_PROTOCOL, "%s: the old server reported no UIDVALIDITY", m->name);
    return rc || im->exists == 0 ? rc : say(im, "UID FETCH 1:* (UID FLAGS)", message_take, e);
}

/* ---- octets ---- */

static int by_uid(const void *a, const void *b)
{
    const struct source_message *x = a, *y = b;
    return x->uid < y->uid ? -1 : x->uid > y->uid;
}

static int64_t date_take(struct reply *r)
{
    int64_t ms = 0;
    struct imap_args a = {0};
    while (r->in.n && r->in.p[0] == ' ')
        r->in = slice_from(r->in, 1);
    a.in = r->in;
    imap_args_date_time(&a, &ms);
    reply_string(r);
    return ms;
}

/* * 12 FETCH (UID 17 INTERNALDATE "…" BODY[] {812} …) */
static int text_take(struct imap *im, struct reply *r, bool cut)
{
    struct source_message key = {0};
    struct source_text text = {0};
    bool has = false;
    if (reply_number(r) == 0 || !reply_word(r, "FETCH") || !reply_char(r, '('))
        return 0;
    while (r->in.n && !reply_char(r, ')')) {
        size_t before = r->in.n;
        if (reply_word(r, "UID")) {
            key.uid = (uint32_t)reply_number(r);
        } else if (reply_word(r, "INTERNALDATE")) {
            text.time_ms = date_take(r);
        } else if (reply_word(r, "BODY[]")) {
            text.octets = reply_string(r);
            has = true;
        } else {
            reply_skip(r);
        }
        if (r->in.n == before)
            break;
    }
    const struct source_message *all = im->s.message + im->first;
    const struct source_message *m = has ? bsearch(&key, all, im->n, sizeof key, by_uid) : NULL;
    if (!m || im->got[m - all])
        return 0;
    im->got[m - all] = true;
    if (cut)
        text.error = "the message exceeds this node's size limit: see [limits] message_size_mb";
    return im->each(im->arg, m, &text);
}

static int fetch(struct imap *im, size_t first, size_t n, struct err_detail *e)
{
    struct buf b = {0};
    buf_printf(&b, "UID FETCH %u:%u (UID INTERNALDATE BODY.PEEK[])", im->s.message[first].uid,
               im->s.message[first + n - 1].uid);
    return command(im, &b, text_take, e);
}

/* One that the server cannot read keeps the others from nothing. */
static int each_alone(struct imap *im, struct err_detail *e)
{
    int rc = 0;
    for (size_t i = 0; i < im->n && rc == 0; i++) {
        struct source_text text = {0};
        if (im->got[i])
            continue;
        rc = fetch(im, im->first + i, 1, e);
        if (rc == ERR_DENIED) {
            im->refusal = *e;
            text.error = im->refusal.text;
            rc = im->each(im->arg, &im->s.message[im->first + i], &text);
        }
    }
    return rc;
}

static int imap_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e)
{
    struct imap *im = imap_of(s);
    int rc = 0;
    im->each = each;
    im->arg = arg;
    for (size_t at = first; at < first + n && rc == 0; at += im->n) {
        im->first = at;
        im->n = first + n - at < FETCHED_AT_ONCE ? first + n - at : FETCHED_AT_ONCE;
        im->got = mem_zalloc(im->n * sizeof *im->got);
        rc = fetch(im, at, im->n, e);
        if (rc == ERR_DENIED)
            rc = each_alone(im, e);
        mem_free(im->got);
    }
    return rc;
}

/* ---- the session ---- */

static void imap_close(struct source *s)
{
    struct imap *im = imap_of(s);
    struct err_detail ignored;
    if (im->wire.fd >= 0)
        wire_send(&im->wire, SLICE_LITERAL("bye LOGOUT\r\n"), &ignored);
    wire_close(&im->wire);
    buf_close(&im->reply);
    arena_close(&im->arena);
    mem_free(im);
}

/* imap://HOST[:PORT], imap://[::1]:143 */
static int address_parse(struct imap *im, const char *from, struct err_detail *e)
{
    im->tls = strncmp(from, "imaps", 5) == 0;
    const char *host = strstr(from, "://") + 3, *end = host + strcspn(host, "/");
    bool brackets = host[0] == '[';
    size_t n = brackets ? strcspn(host, "]") : strcspn(host, ":/");
    const char *port = host + n + (brackets && host[n] == ']');
    if (brackets) {
        host++;
        n--;
    }
    snprintf(im->host, sizeof im->host, "%.*s", (int)n, host);
    snprintf(im->port, sizeof im->port, "%s", im->tls ? "993" : "143");
    if (port < end && port[0] == ':')
        snprintf(im->port, sizeof im->port, "%.*s", (int)(end - port - 1), port + 1);
    if (n == 0 || n >= HOST_MAX || end[0] != '\0')
        return err_set(e, ERR_INVALID, "%s: invalid URL; use imaps://HOST or imaps://HOST:PORT", from);
    return 0;
}

static int greeted(struct imap *im, struct err_detail *e)
{
    bool cut;
    int rc = wire_reply(&im->wire, 0, &im->reply, &cut, e);
    struct reply r = {buf_slice(&im->reply), &im->arena};
    if (rc == 0 && !(reply_char(&r, '*') && reply_word(&r, "OK")))
        rc = err_set(e, ERR_UNAVAILABLE, "%s sent an unexpected greeting: %.*s", im->host,
                     (int)(r.in.n < 200 ? r.in.n : 200), (const char *)r.in.p);
    return rc;
}

int imap_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    static const struct source_ops ops = {.select = imap_select, .read = imap_read, .close = imap_close};
    struct imap *im = mem_zalloc(sizeof *im);
    *s_r = &im->s;
    im->s.ops = &ops;
    im->s.config = *c;
    im->wire.fd = -1;
    if (!c->login || !c->password)
        return err_set(e, ERR_INVALID, "%s requires a login name and a password", c->from);
    int rc = address_parse(im, c->from, e);
    if (rc == 0)
        rc = wire_open(&im->wire, im->host, im->port, e);
    if (rc == 0 && im->tls)
        rc = wire_tls(&im->wire, im->host, c->insecure, e);
    if (rc == 0)
        rc = greeted(im, e);
    if (rc == 0)
        rc = secure(im, e);
    if (rc == 0)
        rc = login(im, e);
    if (rc == 0)
        rc = capabilities(im, e);
    return rc ? rc : mailboxes_list(im, e);
}
