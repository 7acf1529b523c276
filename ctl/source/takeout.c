#include "ctl/source/takeout.h"

#include "base/split.h"
#include "ctl/source/gmail_labels.h"
#include "ctl/source/status_fields.h"
#include "protocol/backend.h"

/* The rest is kept for system labels, the archive and other_name. */
enum { USER_MAILBOXES_MAX = SOURCE_MAILBOXES_MAX - 100, NO_MAILBOX = SOURCE_MAILBOXES_MAX };

struct label {
    enum gmail_role role;
    uint32_t mailbox; /* NO_MAILBOX: none yet */
    bool is_noted;
};
struct sorting {
    struct takeout *t;
    struct mbox_index *x;
    struct string_pool names; /* of all labels in the file */
    struct label *label;      /* by the number of its name */
    struct buf list, keywords;
};

/* Valid until the next call. */
static struct slice labels_of(struct sorting *s, const struct mbox_entry *m)
{
    buf_truncate(&s->list, 0);
    if (m->is_gmail)
        gmail_labels_split(s->x->tags.text[m->tags], &s->list);
    return buf_slice(&s->list);
}

/* A label's role depends on the language of the whole file. */
static void labels_collect(struct sorting *s)
{
    uint32_t languages = 0;
    for (size_t i = 0; i < s->x->entry_n; i++)
        for (struct slice list = labels_of(s, &s->x->entry[i]); list.n;)
            string_pool_add(&s->names, split_next(&list, 0));
    for (uint32_t i = 0; i < s->names.n; i++)
        languages |= gmail_label_languages(s->names.text[i]);
    s->label = mem_zalloc((s->names.n + 1) * sizeof *s->label);
    bool has_user_labels = false;
    for (uint32_t i = 0; i < s->names.n; i++) {
        s->label[i] = (struct label){.role = gmail_label_role(s->names.text[i], languages), .mailbox = NO_MAILBOX};
        has_user_labels |= s->label[i].role == GMAIL_USER;
    }
    if (languages == 0 && has_user_labels)
        mbox_index_note(s->x, SOURCE_NOTE, 0,
                        "no Gmail label for the inbox or for unread mail was recognized, so all mail is imported as "
                        "read: if that is wrong, set Gmail's language to English and export again");
}

static uint32_t mailbox_of_name(struct takeout *t, struct slice name, unsigned use)
{
    uint32_t number = string_pool_add(&t->names, name);
    if (use)
        t->mailbox[number].use = use;
    return number;
}

/* Gmail allows levels that a mailbox name cannot have. */
static void mailbox_name_make(struct slice label, struct buf *out)
{
    while (label.n) {
        struct slice level = slice_trim(split_next(&label, '/'));
        if (level.n && buf_len(out))
            buf_append_byte(out, '/');
        if (slice_eq(level, SLICE_LITERAL(".")) || slice_eq(level, SLICE_LITERAL("..")))
            buf_append_byte(out, '_');
        buf_append_slice(out, level);
    }
    if (buf_len(out) == 0)
        buf_append_byte(out, '_');
}

/* True the first time for each label. */
static bool is_news(struct label *l)
{
    bool is_first = !l->is_noted;
    l->is_noted = true;
    return is_first;
}

static uint32_t mailbox_of_label(struct sorting *s, uint32_t number)
{
    static const unsigned uses[GMAIL_USER + 1] = {
        [GMAIL_SENT] = USE_SENT, [GMAIL_DRAFTS] = USE_DRAFTS, [GMAIL_SPAM] = USE_JUNK, [GMAIL_TRASH] = USE_TRASH};
    struct label *l = &s->label[number];
    struct slice label = s->names.text[number];
    AUTO_BUF name = {};
    if (l->mailbox != NO_MAILBOX)
        return l->mailbox;
    if (s->t->names.n >= (l->role == GMAIL_USER ? USER_MAILBOXES_MAX : SOURCE_MAILBOXES_MAX - 2)) {
        if (is_news(l))
            mbox_index_note(s->x, SOURCE_DEGRADED, 0,
                            "too many labels: the mail of \"%s\" is imported without that label",
                            (const char *)label.p);
        return NO_MAILBOX;
    }
    mailbox_name_make(l->role == GMAIL_INBOX ? SLICE_LITERAL("INBOX") : label, &name);
    l->mailbox = mailbox_of_name(s->t, buf_slice(&name), uses[l->role]);
    return l->mailbox;
}

static void member_add(struct takeout_mailbox *box, uint32_t position)
{
    if (box->entry_n && box->entry[box->entry_n - 1] == position)
        return;
    ARRAY_GROW(box->entry, box->entry_n, box->entry_cap, 16);
    box->entry[box->entry_n++] = position;
}

/* Returns the roles of a message's labels as a bit set, and leaves its keywords in s->keywords. */
static unsigned roles_read(struct sorting *s, struct slice list)
{
    unsigned roles = 0;
    buf_truncate(&s->keywords, 0);
    while (list.n) {
        uint32_t number = string_pool_add(&s->names, split_next(&list, 0));
        struct label *l = &s->label[number];
        struct slice label = s->names.text[number], keyword = slice_from(label, sizeof GMAIL_KEYWORD_PREFIX - 1);
        if (l->role == GMAIL_KEYWORD && !status_keyword_is_valid(keyword))
            l->role = GMAIL_USER;
        if (l->role == GMAIL_KEYWORD)
            buf_printf(&s->keywords, "%s ", (const char *)keyword.p);
        if (l->role == GMAIL_IMPORTANT)
            buf_append_str(&s->keywords, "$Important "); /* RFC 8457 */
        if (l->role == GMAIL_CATEGORY && is_news(l))
            mbox_index_note(s->x, SOURCE_NOTE, 0, "the automatic label \"%s\" does not become a mailbox",
                            (const char *)label.p);
        roles |= 1U << l->role;
    }
    return roles;
}

/* As in Gmail, mail in Trash or Spam is not shown under its other labels. */
static unsigned shown_roles(unsigned roles)
{
    if (roles & 1U << GMAIL_TRASH)
        return 1U << GMAIL_TRASH;
    if (roles & 1U << GMAIL_SPAM)
        return 1U << GMAIL_SPAM;
    return 1U << GMAIL_INBOX | 1U << GMAIL_SENT | 1U << GMAIL_DRAFTS | 1U << GMAIL_USER;
}

static void message_sort(struct sorting *s, uint32_t position)
{
    struct mbox_entry *m = &s->x->entry[position];
    struct slice list = labels_of(s, m);
    unsigned roles = roles_read(s, list);
    bool is_placed = false;
    while (list.n) {
        uint32_t number = string_pool_add(&s->names, split_next(&list, 0));
        uint32_t box = shown_roles(roles) >> s->label[number].role & 1 ? mailbox_of_label(s, number) : NO_MAILBOX;
        if (box != NO_MAILBOX)
            member_add(&s->t->mailbox[box], position);
        is_placed |= box != NO_MAILBOX;
    }
    if (!is_placed)
        member_add(&s->t->mailbox[mailbox_of_name(s->t, SLICE_LITERAL("Archive"), USE_ARCHIVE)], position);
    /* "Opened" says nothing: mail can be marked as read without being opened, and as unread afterwards. */
    m->flags = ((roles & 1U << GMAIL_UNREAD ? 0U : FLAG_SEEN) | (roles & 1U << GMAIL_STARRED ? FLAG_FLAGGED : 0U) |
                (roles & 1U << GMAIL_DRAFTS ? FLAG_DRAFT : 0U)) &
               0x3f;
    m->tags = string_pool_add(&s->x->tags, buf_slice(&s->keywords));
}

void takeout_sort(struct takeout *t, struct mbox_index *x, struct slice other_name)
{
    struct sorting s = {.t = t, .x = x};
    labels_collect(&s);
    t->mailbox = mem_zalloc(((size_t)s.names.n + 2) * sizeof *t->mailbox);
    for (uint32_t i = 0; i < x->entry_n; i++) {
        if (x->entry[i].is_gmail)
            message_sort(&s, i);
        else
            member_add(&t->mailbox[mailbox_of_name(t, other_name, USE_NONE)], i);
    }
    if (t->names.n == 0)
        mailbox_of_name(t, other_name, USE_NONE);
    string_pool_close(&s.names);
    mem_free(s.label);
    buf_close(&s.list);
    buf_close(&s.keywords);
}

void takeout_close(struct takeout *t)
{
    for (uint32_t i = 0; i < t->names.n; i++)
        mem_free(t->mailbox[i].entry);
    mem_free(t->mailbox);
    string_pool_close(&t->names);
    t->mailbox = NULL;
}
