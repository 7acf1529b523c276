#include "protocol/imap/source.h"

static const char *const words[] = {
    [SOURCE_SELECTED] = "SELECTED",     [SOURCE_SELECTED_DELAYED] = "SELECTED-DELAYED",
    [SOURCE_INBOXES] = "INBOXES",       [SOURCE_PERSONAL] = "PERSONAL",
    [SOURCE_SUBSCRIBED] = "SUBSCRIBED", [SOURCE_MAILBOXES] = "MAILBOXES",
    [SOURCE_SUBTREE] = "SUBTREE",       [SOURCE_SUBTREE_ONE] = "SUBTREE-ONE",
};

struct source *imap_sources_take(struct imap *im, struct imap_args *a)
{
    struct source *first = NULL, **last = &first;
    unsigned kind = 0;
    while (kind < sizeof words / sizeof *words && !imap_args_word(a, words[kind]))
        kind++;
    if (kind == sizeof words / sizeof *words) {
        imap_args_fail(a, "Unknown mailbox filter");
        return NULL;
    }
    bool many = kind >= SOURCE_MAILBOXES && imap_args_space(a) && imap_args_try(a, '(');
    do {
        *last = arena_alloc(a->arena, sizeof **last);
        (*last)->kind = (enum source_kind)kind;
        if (kind >= SOURCE_MAILBOXES && !imap_args_mailbox(im, a, &(*last)->name))
            return NULL;
        last = &(*last)->next;
    } while (many && imap_args_try(a, ' '));
    return !many || imap_args_char(a, ')') ? first : NULL;
}

static bool is_under(struct slice name, struct slice top, bool one)
{
    return slice_is_within(name, top) &&
           (!one || name.n == top.n || slice_find(slice_from(name, top.n + 1), '/') == name.n - top.n - 1);
}

bool imap_source_means(const struct source *s, const struct mailbox_info *m, bool own)
{
    switch (s->kind) {
    case SOURCE_SELECTED:
    case SOURCE_SELECTED_DELAYED:
        return false;
    case SOURCE_INBOXES: /* mail is delivered there */
        return own && (m->use == USE_JUNK || slice_eq(m->name, SLICE_LITERAL("INBOX")));
    case SOURCE_PERSONAL:
        return own;
    case SOURCE_SUBSCRIBED:
        return m->subscribed;
    case SOURCE_MAILBOXES:
        return slice_eq(m->name, s->name);
    default:
        return is_under(m->name, s->name, s->kind == SOURCE_SUBTREE_ONE);
    }
}
