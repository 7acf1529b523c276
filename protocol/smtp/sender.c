/* Who may send as whom: a submission's MAIL FROM, and its From and Sender fields (RFC 6409 6.1, 8.1).
 *
 * From may name another author if Sender (RFC 5322 3.6.2) or Resent-From (3.6.6) names the user. Such a message is sent "on behalf" of
 * its author. If the author may be a colleague, submission.c rewrites From to name the user. Otherwise it only completes the header, and
 * the author is checked for local recipients. */
#include "protocol/smtp/internal.h"

#include "protocol/backend_paired.h"
#include "protocol/mime/address.h"
#include "protocol/mime/text.h"
#include "protocol/smtp/submit.h"

bool smtp_submits(const struct smtp *m)
{
    return smtp_is_relayed(m) ||
           (m->kind == SMTP_SUBMISSION && m->authenticated && m->session.backend->delivery->sender_allowed);
}

bool smtp_is_ordered(const struct smtp *m)
{
    return m->submit && m->submit->is_ordered;
}

bool smtp_sender_suspended(struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;

    return smtp_submits(m) && b->delivery->sender_suspended && b->delivery->sender_suspended(b, address);
}

bool smtp_sender_allowed(struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;

    if (smtp_sender_suspended(m, address))
        return false;
    if (smtp_is_relayed(m))
        return b->delivery->relay_sender(b, m->session.peer.address, address);
    return !smtp_submits(m) || address.n == 0 || b->delivery->sender_allowed(b, m->account, address);
}

/* Stricter than smtp_sender_allowed, which it implies. */
static bool sender_is_owned(struct smtp *m, struct slice address)
{
    struct backend *b = m->session.backend;

    return smtp_submits(m) && !smtp_is_relayed(m) && b->delivery->sender_owned &&
           b->delivery->sender_owned(b, m->account, address) && !smtp_sender_suspended(m, address);
}

bool smtp_may_send(struct smtp *m)
{
    struct backend *b = m->session.backend;

    return !smtp_submits(m) || !m->authenticated || smtp_is_ordered(m) || !b->delivery->may_send ||
           b->delivery->may_send(b, m->account);
}

void smtp_sync(struct smtp *m, void (*done)(struct backend_op *op))
{
    m->sync = (struct backend_sync){.op = {.done = done, .owner = m}};
    if (m->mode != SMTP_MODE_WAIT)
        smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &m->sync.op);
    m->session.backend->ops->sync(m->session.backend, &m->sync);
}

/* ---- From and Sender ---- */

/* The addresses that were looked up for one header. All its fields share the results and the limit. */
struct lookups {
    struct smtp *session;
    struct {
        char address[SMTP_ADDRESS_MAX + 1];
        bool owned, allowed;
    } done[SMTP_AUTHOR_LOOKUPS_MAX];
    unsigned n;
    bool exceeded; /* a limit was reached, and some addresses were not checked */
};

/* The addresses in the fields of one name. */
struct authors {
    struct lookups *lookups;
    bool noted;            /* they count for the journal and for the Sent mailbox of a shared address */
    struct smtp_path path; /* the first one that is not the user's, else the last one */
    unsigned field_n;
    unsigned n;   /* with a domain */
    bool bare;    /* there are some without */
    bool unowned; /* some are not the user's, even if they are allowed */
    bool foreign, unclear;
};

bool smtp_author_path(const struct mime_address *a, struct smtp_path *path)
{
    bool has_dot = a->host.n > 1 && a->host.p[a->host.n - 1] == '.';
    AUTO_BUF text = {};
    size_t used = 0;

    buf_append_byte(&text, '<');
    buf_append_quoted(&text, a->mailbox);
    buf_append_byte(&text, '@');
    buf_append_slice(&text, slice_first(a->host, a->host.n - has_dot));
    buf_append_byte(&text, '>');
    struct slice all = buf_slice(&text);
    bool valid = smtp_path_parse(all, SMTP_PATH_FORWARD, path, &used) == SMTP_PATH_OK && used == all.n;
    if (!valid) {
        struct slice raw = slice_first(slice_make(all.p + 1, all.n - 2), SMTP_ADDRESS_MAX);
        *path = (struct smtp_path){.n = raw.n};
        for (size_t i = 0; i < raw.n; i++)
            path->address[i] = (char)(raw.p[i] > ' ' && raw.p[i] != 0x7f ? raw.p[i] : '?');
    }
    return valid;
}

/* Readers see the header alone: it is sent as that address, whatever MAIL said. */
static void author_note(struct smtp *m, struct slice address, bool allowed)
{
    struct backend *b = m->session.backend;

    if (!smtp_submits(m))
        return;
    if (allowed && m->authenticated && m->tx.lent == 0 && b->delivery->sender_lent)
        m->tx.lent = b->delivery->sender_lent(b, m->account, address);
    if (!m->tx.journaled && b->delivery->journaled)
        m->tx.journaled = b->delivery->journaled(b, m->account, address);
}

/* Sets as->foreign for as->path. Fields that are noted are read first, so a repeated address needs no second note. */
static void author_judge(struct authors *as)
{
    struct lookups *l = as->lookups;
    struct slice address = slice_make(as->path.address, as->path.n);
    unsigned i = 0;

    while (i < l->n && !slice_eq(slice_str(l->done[i].address), address))
        i++;
    if (i == SMTP_AUTHOR_LOOKUPS_MAX) {
        l->exceeded = true;
        return;
    }
    if (i == l->n) {
        l->n++;
        memcpy(l->done[i].address, as->path.address, sizeof(l->done[i].address));
        l->done[i].owned = sender_is_owned(l->session, address);
        l->done[i].allowed = l->done[i].owned || smtp_sender_allowed(l->session, address);
        if (as->noted)
            author_note(l->session, address, l->done[i].allowed);
    }
    as->foreign = !l->done[i].allowed;
    as->unowned |= !l->done[i].owned;
}

static bool author_look(void *arg, const struct mime_address *a)
{
    struct authors *as = arg;

    if (a->kind != MIME_ADDRESS_MAILBOX)
        return true;
    /* Quoted text that a reader could take for an address. */
    as->bare |= a->host.n == 0 && (slice_find(a->mailbox, '@') < a->mailbox.n || slice_find(a->name, '@') < a->name.n);
    if (a->host.n == 0)
        return true;
    if (++as->n > SMTP_AUTHORS_MAX) {
        as->lookups->exceeded = true;
    } else if (!as->foreign) {
        smtp_author_path(a, &as->path);
        author_judge(as);
    }
    return !as->lookups->exceeded;
}

static struct authors authors_read(struct lookups *l, struct slice header, const char *name, bool noted)
{
    struct authors as = {.lookups = l, .noted = noted};
    struct header_field field;
    AUTO_BUF text = {};

    for (size_t at = 0; !l->exceeded && header_next(header, &at, &field);) {
        if (!slice_ieq(field.name, slice_str(name)))
            continue;
        as.field_n++;
        buf_clear(&text);
        header_unfold(field.value, &text);
        as.unclear |= !mime_address_each(buf_slice(&text), author_look, &as);
        /* In `Doe, Jo <a@b>`, "Doe" is part of the name. Both readings of a clear field have the same addresses with a domain. */
        as.bare |= mime_address_has_bare(buf_slice(&text));
    }
    return as;
}

/* The user answers only for the first block of Resent- fields. Empty if there is none. */
struct slice smtp_resent_block(struct slice header)
{
    struct header_field field;
    struct slice block = {0};

    for (size_t at = 0; header_next(header, &at, &field);) {
        if (slice_istarts(field.name, SLICE_LITERAL("Resent-"))) {
            block.p = block.p ? block.p : field.line.p;
            block.n = (size_t)(field.line.p - block.p) + field.line.n;
        } else if (block.p) {
            break;
        }
    }
    return block;
}

/* Where all may send as anybody there is nothing that an unclear address could get past. */
static bool anybody_allowed(struct smtp *m)
{
    return smtp_sender_allowed(m, SLICE_LITERAL("@"));
}

static bool are_own(const struct authors *as)
{
    return !as->foreign && !as->unclear && !as->bare && !as->lookups->exceeded;
}

static bool are_owned(const struct authors *as)
{
    return as->n > 0 && !as->unowned && are_own(as);
}

/* Every mail client shows the user as the sender. */
static bool names_user(const struct authors *sender)
{
    return are_own(sender) && sender->field_n == 1 && sender->n == 1;
}

/* Here or in a paired cluster, which does not see the client's address. */
static bool has_local_recipient(const struct smtp *m)
{
    struct backend *b = m->session.backend;
    const struct smtp_transaction *t = &m->tx;

    for (size_t i = 0; i < t->recipient_n; i++)
        if (!t->recipients[i].remote ||
            (b->delivery->paired && b->delivery->paired->owner(b, slice_str(t->recipients[i].address))))
            return true;
    return false;
}

struct hosted_search {
    struct smtp *session;
    bool found;
};

static void hosted_look(void *arg, const char *address, bool is_valid)
{
    struct hosted_search *s = arg;
    const struct smtp *m = s->session;
    struct backend *b = m->session.backend;

    s->found = s->found || !is_valid || b->delivery->author_hosted(b, slice_str(address), slice_str(m->tx.sender)) ||
               b->delivery->author_hosted(b, slice_str(address), slice_str(m->session.user));
}

/* Could a reader take these fields for a colleague's? The cluster's SPF record would then vouch for the message. */
static bool may_name_colleague(struct slice header, const char *name, const struct authors *as)
{
    struct hosted_search s = {.session = as->lookups->session,
                              .found = as->unclear || as->bare || as->lookups->exceeded};

    if (as->foreign && !s.found)
        smtp_header_address_each(header, name, hosted_look, &s);
    return s.found;
}

/* The login address names the user. The address in the header may be an alias or a mailbox that many users share.
 * Without a login, that address is all there is. */
static void behalf_set(struct smtp *m, const struct authors *user, bool resent, bool rewritten)
{
    struct smtp_behalf *b = &m->behalf;

    _Static_assert(sizeof(m->session.user) <= sizeof(b->address), "the login address fits");
    if (smtp_is_relayed(m))
        memcpy(b->address, user->path.address, sizeof(b->address));
    else
        memcpy(b->address, m->session.user, sizeof(m->session.user));
    b->resent = resent && slice_ieq(slice_str(user->path.address), slice_str(b->address));
    b->rewritten = rewritten;
    b->local = !rewritten && has_local_recipient(m);
    if (b->local && !m->passage.in && m->session.backend->delivery->check)
        m->passage.checked = true;
}

/* The original From and Sender of a resent message may be anything. */
static void resent_judge(struct smtp *m, struct slice header, const struct authors *user)
{
    struct authors from = authors_read(user->lookups, header, "From", false);
    struct authors sender = authors_read(user->lookups, header, "Sender", false);

    m->owns_from = are_owned(&from);
    if (!(from.n > 0 && are_own(&from) && are_own(&sender)) && !anybody_allowed(m))
        behalf_set(m, user, true,
                   from.n == 0 || may_name_colleague(header, "From", &from) ||
                       may_name_colleague(header, "Sender", &sender));
}

/* For From and Sender, or Resent-From and Resent-Sender. */
static enum smtp_author pair_judge(struct smtp *m, const struct authors *from, const struct authors *sender,
                                   char address_r[SMTP_ADDRESS_MAX + 1])
{
    bool is_foreign = from->foreign && !smtp_is_on_behalf(m);
    bool unclear = from->unclear || sender->unclear || ((from->bare || sender->bare) && !m->complete_from);

    memcpy(address_r, (is_foreign ? from : sender)->path.address, SMTP_ADDRESS_MAX + 1);
    if (from->lookups->exceeded || from->n + sender->n > SMTP_AUTHORS_MAX)
        return SMTP_AUTHOR_MANY;
    if (is_foreign || sender->foreign)
        return SMTP_AUTHOR_FOREIGN;
    return unclear && !anybody_allowed(m) ? SMTP_AUTHOR_UNCLEAR : SMTP_AUTHOR_OK;
}

bool smtp_is_on_behalf(const struct smtp *m)
{
    return m->behalf.address[0] != 0;
}

enum smtp_author smtp_author_check(struct smtp *m, struct slice message, char address_r[SMTP_ADDRESS_MAX + 1])
{
    struct slice header = slice_first(message, header_length(message)), block = smtp_resent_block(header);
    struct lookups lookups = {.session = m};
    struct authors from = authors_read(&lookups, block, "Resent-From", true);
    struct authors sender = authors_read(&lookups, block, "Resent-Sender", true);
    bool resent = from.n > 0;

    m->behalf = (struct smtp_behalf){0};
    if (!resent && !sender.foreign) {
        from = authors_read(&lookups, header, "From", true);
        sender = authors_read(&lookups, header, "Sender", true);
        if (from.foreign && names_user(&sender))
            behalf_set(m, &sender, false, may_name_colleague(header, "From", &from));
    }
    m->complete_from = from.n == 0;
    if (m->complete_from) /* with the envelope sender, or else the login's address */
        m->owns_from = sender_is_owned(m, slice_str(m->tx.sender[0] ? m->tx.sender : m->session.user));
    else
        m->owns_from = !resent && are_owned(&from);
    enum smtp_author result = pair_judge(m, &from, &sender, address_r);
    if (resent && result == SMTP_AUTHOR_OK)
        resent_judge(m, header, &from);
    if (m->behalf.rewritten)
        m->owns_from = !smtp_is_relayed(m);
    return result;
}

struct sender_verdict smtp_sender_verdict(const struct smtp *m)
{
    if (smtp_submits(m) && m->owns_from)
        return (struct sender_verdict){.result = VERDICT_LOCAL};
    return m->passage.checked && m->check.author.result != VERDICT_UNKNOWN ? m->check.author : smtp_link_verdict(m);
}
