/* A server that speaks IMAP (RFC 3501, 9051): mailboxes are only looked at. */
#include "ctl/source/imap_client.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"
#include "protocol/imap/use.h"

#include <stdio.h>
#include <string.h>

enum { FETCHED_AT_ONCE = 100, FIELD_KEPT = 1000, ATTEMPTS = 2 /* to open a mailbox, or to fetch one message alone */ };

static const char ACL_HINT[] = " (a Dovecot master user needs acl_user: see the migration guide)";

static struct imap *imap_of(struct source *s)
{
    return (struct imap *)(void *)s;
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
    return slice_iskip(&attribute, "\\") ? imap_use_parse(attribute) : USE_NONE;
}

struct listed {
    struct slice raw, name; /* name: in our form */
    unsigned use;
    bool is_all, is_important;
    bool none;   /* only a name */
    bool shared; /* in another user's namespace, or in a shared one */
};

/* (\HasNoChildren \Sent) "." "INBOX.Sent" */
static struct listed listed_take(struct imap *im, struct reply *r)
{
    struct listed l = {0};
    AUTO_BUF b = {}, readable = {};
    if (reply_char(r, '('))
        for (struct slice word; (word = reply_atom(r)).n;) {
            l.none |= slice_ieq(word, SLICE_LITERAL("\\Noselect")) || slice_ieq(word, SLICE_LITERAL("\\NonExistent"));
            l.is_all |= slice_ieq(word, SLICE_LITERAL("\\All"));
            l.is_important |= slice_ieq(word, SLICE_LITERAL("\\Important"));
            l.use = l.use ? l.use : use_of(word);
        }
    reply_char(r, ')');
    struct slice delimiter = reply_string(r), name = l.raw = reply_string(r);
    for (unsigned i = 0; i < im->other_n; i++)
        l.shared |= im->others[i].n && begins(name, im->others[i]);
    if (im->own.n && begins(name, im->own))
        name = slice_from(name, im->own.n);
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        buf_append_byte(&b, delimiter.n && c == delimiter.p[0] ? '/' : c == '/' ? '_' : c);
    }
    if (imap_utf7_decode(buf_slice(&b), &readable) != 0) {
        buf_set(&readable, buf_slice(&b));
    }
    l.name = arena_copy(&im->arena, buf_slice(&readable));
    l.none |= l.name.n == 0;
    return l;
}

static int list_take(struct imap *im, struct reply *r, bool cut)
{
    if (!reply_word(r, "LIST"))
        return 0;
    struct listed l = listed_take(im, r);
    const char *where = arena_str(&im->arena, cut ? slice_first(l.raw, HOST_MAX) : l.raw);
    struct source_mailbox *m = NULL;
    if (cut || strpbrk(where, "\r\n"))
        source_report(&im->s.config, SOURCE_SKIPPED, where, "the mailbox name is too long or contains a line break");
    else if (l.none)
        return 0;
    else if (l.shared)
        source_report(&im->s.config, SOURCE_NOTE, where, "a shared or public mailbox is not imported for this user");
    else if ((m = source_mailbox_add(&im->s, where, l.name)) == NULL)
        source_report(&im->s.config, SOURCE_SKIPPED, where, "the account has too many mailboxes");
    if (!m)
        return 0;
    m->use = l.use;
    m->is_remainder = im->is_gmail && l.is_all;
    m->is_view = im->is_gmail && (l.is_important || l.use == USE_FLAGGED);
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
    im->s.mailbox_n = 0;
    int rc = im->has_namespace ? imap_client_say(im, "NAMESPACE", namespace_take, e) : 0;
    if (rc == 0)
        rc = imap_client_say(im, im->special_use ? "LIST \"\" \"*\" RETURN (SPECIAL-USE)" : "LIST \"\" \"*\"",
                             list_take, e);
    if (rc == ERR_DENIED && im->special_use && !im->refusal)
        rc = imap_client_say(im, "LIST \"\" \"*\"", list_take, e);
    if (rc == 0 && im->s.mailbox_n == 0)
        rc = err_set(e, ERR_DENIED, "the old server lists no mailbox for %s%s", im->s.config.login, ACL_HINT);
    return rc ? rc : imap_client_say(im, "LSUB \"\" \"*\"", lsub_take, e);
}

static int mailboxes_arrange(struct imap *im, struct err_detail *e)
{
    int rc;
    while ((rc = mailboxes_list(im, e)) != 0) {
        int again = imap_backoff(im, e);
        if (again <= 0)
            return again ? again : rc;
        if ((rc = imap_client_ensure(im, e)) != 0)
            return rc;
    }
    imap_backoff_reset(im);
    if (!im->is_gmail)
        return im->s.config.excludes_all ? 0 : exchange_folders_arrange(im, e);
    gmail_folders_arrange(im);
    return 0;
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
        im->uidvalidity = (uint32_t)reply_number(r);
    else if (reply_word(r, "[UIDNEXT"))
        im->uidnext = (uint32_t)reply_number(r);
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

static int64_t date_take(struct reply *r)
{
    int64_t ms = 0;
    r->in = slice_from(r->in, slice_span(r->in, " "));
    struct imap_args a = {.in = r->in};
    imap_args_date_time(&a, &ms);
    reply_string(r);
    return ms;
}

/* * 12 FETCH (UID 17 FLAGS (\Seen $Forwarded)) */
static int message_take(struct imap *im, struct reply *r, bool cut)
{
    struct source_message m = {.uidl = "", .where = ""};
    (void)cut;
    if (reply_number(r) == 0)
        return 0;
    im->expunged += reply_word(r, "EXPUNGE");
    if (!reply_word(r, "FETCH") || !reply_char(r, '('))
        return 0;
    while (r->in.n && !reply_char(r, ')')) {
        if (reply_word(r, "UID"))
            m.uid = (uint32_t)reply_number(r);
        else if (reply_word(r, "FLAGS"))
            flags_take(im, r, &m);
        else if (reply_word(r, "X-GM-MSGID"))
            m.id = reply_number(r);
        else if (reply_word(r, "RFC822.SIZE"))
            m.size = (uint32_t)reply_number(r);
        else if (reply_word(r, "INTERNALDATE"))
            m.time_ms = date_take(r);
        else
            reply_skip(r);
        if (r->in.n && r->in.p[0] != ' ' && r->in.p[0] != ')')
            break;
    }
    if (m.uid)
        *source_message_add(&im->s, m.uid) = m;
    return 0;
}

static int examine(struct imap *im, const struct source_mailbox *m, struct err_detail *e)
{
    struct buf b = {0};
    im->exists = im->expunged = im->uidvalidity = im->uidnext = 0;
    buf_append_str(&b, "EXAMINE ");
    buf_append_quoted(&b, slice_str(m->where));
    int rc = imap_client_command(im, &b, examined, e);
    /* Dovecot denies that a mailbox exists to a user who may not look it up. */
    if (rc == ERR_DENIED && !im->refusal && (strcasecmp(m->name, "INBOX") == 0 || strstr(e->text, "[NOPERM]"))) {
        const struct err_detail reply = *e;
        return err_set(e, rc, "%s%s", reply.text, ACL_HINT);
    }
    if (rc >= 0 && im->uidvalidity == 0)
        rc = err_set(e, ERR_PROTOCOL, "the old server reported no UIDVALIDITY");
    return rc;
}

static int messages_list(struct imap *im, const struct source_mailbox *m, struct err_detail *e)
{
    struct source *s = &im->s;
    char command[80];
    snprintf(command, sizeof command, "UID FETCH 1:* (UID FLAGS%s%s)", im->is_gmail ? " X-GM-MSGID" : "",
             s->config.lists_details ? " RFC822.SIZE INTERNALDATE" : "");
    s->message_n = 0;
    int rc = examine(im, m, e);
    if (rc == 0 && im->exists)
        rc = imap_client_say(im, command, message_take, e);
    if (rc == ERR_DENIED && !im->refusal && s->message_n)
        rc = 0; /* one odd message can end the listing with NO */
    if (rc == 0 && im->refusal && s->message_n + im->expunged < im->exists)
        rc = err_set(e, ERR_DENIED, "the old server did not list all messages");
    s->uidvalidity = im->uidvalidity;
    s->uidnext = im->uidnext;
    return rc;
}

int imap_folder_select(struct imap *im, const struct source_mailbox *m, struct err_detail *e)
{
    struct source *s = &im->s;
    char why[100];
    for (unsigned failures = 0;;) {
        int rc = imap_client_ensure(im, e);
        if (rc)
            return rc;
        if ((rc = messages_list(im, m, e)) == 0)
            break;
        s->is_doubtful = im->refusal || im->wire.fd < 0;
        int again = imap_backoff(im, e);
        if (again < 0)
            return again;
        if (!again && (++failures == ATTEMPTS || im->wire.fd >= 0))
            return rc == ERR_DENIED ? rc : ERR_CORRUPT; /* the next mailbox finds out whether the server is gone */
    }
    im->box = m;
    imap_backoff_reset(im);
    if (!m->is_remainder)
        gmail_labeled_note(im);
    source_messages_sort(s); /* a repeated UID must not make up for a missing one */
    snprintf(why, sizeof why, "the old server does not list %llu of the messages that it counts",
             (unsigned long long)(im->exists - im->expunged - s->message_n));
    s->is_incomplete = s->message_n + im->expunged < im->exists;
    if (s->is_incomplete && !im->is_probing)
        source_report(&s->config, SOURCE_SKIPPED, m->where, why);
    return 0;
}

static int imap_select(struct source *s, const struct source_mailbox *m, struct err_detail *e)
{
    return m->is_remainder ? gmail_archive_select(imap_of(s), m, e) : imap_folder_select(imap_of(s), m, e);
}

/* After a lost connection, opens the selected mailbox in a new session. */
static int selection_ensure(struct imap *im, struct err_detail *e)
{
    int rc = 0;
    for (int again = 0; again || im->wire.fd < 0;) {
        if ((rc = imap_client_ensure(im, e)) != 0)
            return rc;
        rc = examine(im, im->box, e);
        if ((again = rc ? imap_backoff(im, e) : 0) < 0)
            return again;
        if (rc && !again && im->farewell[0])
            return ERR_CORRUPT;
        if (rc == 0 && im->uidvalidity != im->s.uidvalidity)
            return err_set(e, ERR_CONFLICT,
                           "the mailbox got a new UIDVALIDITY on the old server: run the import again");
    }
    return rc;
}

/* ---- octets ---- */

/* Passes on the next messages, as far as the caller has their texts. */
static int copies_pass(struct imap *im, size_t end)
{
    while (!im->stopped && im->at < end && im->s.message[im->at].is_copy)
        im->stopped = im->each(im->arg, &im->s.message[im->at++], &(struct source_text){0});
    return im->stopped;
}

/* ("date" "subject" from sender reply-to to cc bcc in-reply-to "message-id") */
static void envelope_take(struct reply *r, struct buf *header)
{
    static const char *const names[10] = {"Date", "Subject", [9] = "Message-ID"};
    for (size_t i = 0; i < 10 && (i || reply_char(r, '(')); i++) {
        const struct slice value = names[i] ? reply_string(r) : slice_make(NULL, 0);
        if (!names[i])
            reply_skip(r);
        if (value.n)
            buf_printf(header, "%s: %.*s\r\n", names[i], (int)slice_first(value, FIELD_KEPT).n, (const char *)value.p);
    }
    reply_char(r, ')');
}

/* * 12 FETCH (UID 17 INTERNALDATE "…" BODY[] {812} …) */
static int text_take(struct imap *im, struct reply *r, bool cut)
{
    uint64_t uid = 0;
    struct source_text text = {0};
    bool has = false;
    if (reply_number(r) == 0 || !reply_word(r, "FETCH") || !reply_char(r, '('))
        return 0;
    while (r->in.n && !reply_char(r, ')')) {
        size_t before = r->in.n;
        if (reply_word(r, "UID")) {
            uid = reply_number(r);
        } else if (reply_word(r, "INTERNALDATE")) {
            text.time_ms = date_take(r);
        } else if (reply_word(r, "ENVELOPE")) {
            envelope_take(r, &im->header);
        } else if (reply_word(r, "BODY[]")) {
            has = !reply_word(r, "NIL");
            text.octets = has ? reply_string(r) : slice_make(NULL, 0);
        } else {
            reply_skip(r);
        }
        if (r->in.n == before)
            break;
    }
    /* Messages are passed on in order. One that overtakes another is fetched again. */
    if (im->at == im->end || uid != im->s.message[im->at].uid)
        return 0;
    im->is_listed = true;
    im->time_ms = text.time_ms ? text.time_ms : im->time_ms;
    im->is_stand_in = has && !im->is_probing && !im->is_gmail && exchange_is_stand_in(text.octets);
    if (im->is_stand_in)
        buf_append_slice(&im->header, exchange_stand_in_header(text.octets));
    if (!has || im->is_stand_in)
        return 0;
    if (cut)
        text.error = "the message exceeds this node's size limit: see [limits] message_size_mb";
    imap_backoff_reset(im);
    im->stopped = im->each(im->arg, &im->s.message[im->at++], &text);
    return copies_pass(im, im->end);
}

/* Ranges that include no message whose text is not wanted. The first message's is. */
static void uids_write(const struct imap *im, struct buf *out)
{
    const struct source_message *m = im->s.message;
    for (size_t i = im->at; i < im->end; i++) {
        const size_t first = i;
        if (m[i].is_copy)
            continue;
        while (i + 1 < im->end && !m[i + 1].is_copy && !m[i + 1].follows_filtered)
            i++;
        buf_printf(out, "%s%u:%u", first == im->at ? "" : ",", m[first].uid, m[i].uid);
    }
}

static int fetch(struct imap *im, size_t n, const char *items, struct err_detail *e)
{
    struct buf b = {0};
    im->end = im->at + n;
    im->is_listed = im->is_stand_in = false;
    buf_clear(&im->header);
    buf_append_str(&b, "UID FETCH ");
    uids_write(im, &b);
    buf_printf(&b, " (%s)", items);
    return imap_client_command(im, &b, text_take, e);
}

/* Whether the next message, which did not arrive, has been expunged. If not, its date and envelope identify it. */
static bool is_expunged(struct imap *im)
{
    struct err_detail ignored;
    if (fetch(im, 1, "UID", &ignored) != 0 || im->refusal)
        return false;
    if (!im->is_listed)
        return true;
    imap_outage_dismiss(im);
    (void)fetch(im, 1, "UID INTERNALDATE", &ignored); /* apart, because it does not need the text */
    if (im->wire.fd >= 0)
        (void)fetch(im, 1, "UID ENVELOPE", &ignored);
    return false;
}

/* The next message did not arrive when it was fetched alone. reply: what the server did instead; NULL: it said OK. */
static int unreadable_skip(struct imap *im, const struct err_detail *reply, struct err_detail *e)
{
    char why[sizeof reply->text + 64];
    const struct source_message *m = &im->s.message[im->at];
    const char *cause = reply ? reply->text : "the old server returned no text";
    int rc = selection_ensure(im, e);
    if (rc)
        return rc;
    if (im->is_stand_in)
        cause = "Exchange sent a \"Retrieval failed\" notice instead: the next run tries again";
    const bool is_non_mail = im->is_stand_in && im->box->is_groupware;
    const bool is_gone = is_non_mail || (!im->is_stand_in && is_expunged(im));
    im->at = (size_t)(m - im->s.message) + 1;
    snprintf(why, sizeof why, "UID %u", m->uid);
    if (is_non_mail)
        source_report(&im->s.config, SOURCE_DELETED, why, "left out: an item that Exchange does not send as mail");
    snprintf(why, sizeof why, "the message cannot be fetched (%s)", cause);
    struct source_text text = {
        .error = why, .octets = buf_slice(&im->header), .time_ms = im->time_ms, .is_doubtful = im->s.is_doubtful};
    text.is_discarded = im->is_stand_in && im->box->has_non_mail; /* its text does not tell an appointment from mail */
    return is_gone ? 0 : im->each(im->arg, m, &text);
}

/* Servers answer an unreadable message with BYE (Dovecot's default), NO, NIL or nothing, before or after the other messages. A
 * failed FETCH is therefore followed by one for a single message, and the range doubles with each success. No more is fetched in
 * vain than a multiple of what arrives, however many messages are unreadable. */
static int imap_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e)
{
    struct imap *im = imap_of(s);
    size_t window = FETCHED_AT_ONCE;
    unsigned failures = 0; /* of the next message, alone */
    int rc = 0;
    im->each = each;
    im->arg = arg;
    im->stopped = 0;
    for (im->at = first; rc == 0 && (rc = copies_pass(im, first + n)) == 0 && im->at < first + n;) {
        struct err_detail reply = {{0}};
        size_t count = first + n - im->at < window ? first + n - im->at : window;
        if ((rc = selection_ensure(im, e)) != 0)
            break;
        im->time_ms = 0;
        bool has_failed = fetch(im, count, "UID INTERNALDATE BODY.PEEK[]", &reply) != 0;
        if (im->stopped) {
            wire_close(&im->wire); /* the rest of the answer is still under way */
            return im->stopped;
        }
        bool is_complete = im->at == im->end;
        s->is_doubtful = im->refusal || (im->wire.fd < 0 && !strstr(im->farewell, "FETCH failed"));
        int again = is_complete ? 0 : imap_backoff(im, &reply);
        if (again < 0)
            return err_set(e, again, "%s", reply.text);
        if (again)
            continue;
        window = !is_complete ? 1 : 2 * window < FETCHED_AT_ONCE ? 2 * window : FETCHED_AT_ONCE;
        failures = is_complete || count > 1 ? 0 : failures + 1;
        if (failures == ATTEMPTS || (failures && strstr(im->farewell, "FETCH failed"))) {
            failures = 0;
            rc = unreadable_skip(im, has_failed ? &reply : NULL, e);
        }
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
    buf_close(&im->header);
    arena_close(&im->arena);
    number_map_close(&im->labeled);
    mem_free(im);
}

/* imap://HOST[:PORT], imap://[::1]:143 */
static int address_parse(struct imap *im, const char *from, struct err_detail *e)
{
    im->tls = strncmp(from, "imaps", 5) == 0;
    const char *host = strstr(from, "://") + 3, *end = host + strcspn(host, "/");
    if (strchr(host, '@'))
        return err_set(e, ERR_INVALID, "the URL cannot have a user or password: use --login and --password-stdin");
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

static void address_keep(struct imap *im)
{
    AUTO_BUF b = {};
    bool is_usual = strcmp(im->port, im->tls ? "993" : "143") == 0;
    buf_printf(&b, "%s:%s %s", im->host, is_usual ? "imap" : im->port, im->s.config.login);
    char *address = arena_str(&im->s.names, buf_slice(&b));
    slice_lower(address, slice_str(address));
    im->s.address = address;
}

int imap_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    static const struct source_ops ops = {.select = imap_select, .read = imap_read, .close = imap_close};
    struct imap *im = mem_zalloc(sizeof *im);
    *s_r = &im->s;
    im->s.ops = &ops;
    im->s.config = *c;
    im->wire.fd = -1;
    im->s.config.status = c->status ? c->status : &im->unread_status;
    if (!c->login || (!c->password && !c->token_get))
        return err_set(e, ERR_INVALID, "%s requires a login name and a password, or --oauth", c->from);
    int rc = address_parse(im, c->from, e);
    address_keep(im);
    if (rc == 0)
        rc = imap_client_open(im, e);
    return rc ? rc : mailboxes_arrange(im, e);
}
