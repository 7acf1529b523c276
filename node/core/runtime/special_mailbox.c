/* Finds an account's mailbox by its special use. Any thread, in a view. */
#include "node/core/runtime/special_mailbox.h"

/* The names that store/apply gives to the mailboxes of a new account. */
static const char *const usual[] = {
    [USE_NONE] = "",     [USE_ARCHIVE] = "Archive", [USE_DRAFTS] = "Drafts", [USE_FLAGGED] = "Flagged",
    [USE_JUNK] = "Junk", [USE_SENT] = "Sent",       [USE_TRASH] = "Trash"};

struct search {
    struct arena *arena;
    enum special_use use;
    char *name;
};

static bool mailbox_look(void *arg, const struct store_mailbox *m)
{
    struct search *s = arg;
    if ((enum special_use)m->use == s->use && m->selectable)
        s->name = arena_str(s->arena, m->name);
    return s->name == NULL;
}

/* The usual name is tried first, which nearly always avoids the scan. */
char *special_mailbox_find(struct store_view *v, struct arena *a, uint64_t account, enum special_use use)
{
    struct search s = {a, use, NULL};
    struct store_mailbox m;
    if (use != USE_NONE && !(store_mailbox_find(v, account, slice_str(usual[use]), &m) == 0 && !mailbox_look(&s, &m)))
        store_mailbox_each(v, account, mailbox_look, &s);
    return s.name;
}

char *special_mailbox_name(struct store_view *v, struct arena *a, uint64_t account, enum special_use use)
{
    char *name = v ? special_mailbox_find(v, a, account, use) : NULL;
    return name ? name : arena_str(a, slice_str(usual[use]));
}
