/* Mailboxes as scripts name them. */
#include "node/transport/delivery/sieve/internal.h"

#include "node/core/runtime/special_mailbox.h"
#include "node/transport/delivery/sieve/operator.h"
#include "protocol/imap/text.h"

static const char *const use_names[] = {
    [USE_ARCHIVE] = "\\Archive", [USE_DRAFTS] = "\\Drafts", [USE_FLAGGED] = "\\Flagged",
    [USE_JUNK] = "\\Junk",       [USE_SENT] = "\\Sent",     [USE_TRASH] = "\\Trash"};

struct slice mailbox_name_normalize(struct arena *a, struct slice name)
{
    struct slice normal;
    return imap_name_read(a, true, name, &normal) == 0 ? normal : (struct slice){0};
}

enum special_use mailbox_use_parse(struct slice attribute)
{
    for (enum special_use use = USE_ARCHIVE; use <= USE_TRASH; use++)
        if (slice_ieq(attribute, slice_str(use_names[use])))
            return use;
    return USE_NONE;
}

struct slice mailbox_with_use(struct store_view *v, struct arena *a, uint64_t account, enum special_use use)
{
    return use == USE_NONE ? (struct slice){0} : slice_str(special_mailbox_find(v, a, account, use));
}

bool mailbox_accepts(struct store_view *v, struct slice name, enum special_use *use_r)
{
    AUTO_ARENA scratch = {};
    struct store_mailbox m;
    bool accepts = name.n > 0 && store_visible_find(v, &scratch, name, &m) == 0 && m.selectable &&
                   (m.rights & (STORE_RIGHT_INSERT | STORE_RIGHT_POST));
    *use_r = accepts ? (enum special_use)m.use : USE_NONE;
    return accepts;
}

bool sieve_mailbox_accepts(struct store_view *v, uint64_t account, struct slice name)
{
    AUTO_ARENA scratch = {};
    enum special_use use;
    store_view_as(v, account);
    return mailbox_accepts(v, mailbox_name_normalize(&scratch, name), &use);
}

struct annotation_search {
    struct slice entry;
    struct buf *value;
    bool found;
};

static bool annotation_compare(void *arg, struct slice name, struct slice value)
{
    struct annotation_search *s = arg;
    s->found = slice_ieq(name, s->entry);
    if (s->found)
        buf_append_slice(s->value, value);
    return !s->found;
}

static void annotation_find(struct store_view *v, const struct store_mailbox *m, bool own, struct annotation_search *s)
{
    if (slice_ieq(s->entry, SLICE_LITERAL("/private/specialuse"))) { /* RFC 6154 4 */
        if (m->use >= USE_ARCHIVE && m->use <= USE_TRASH)
            annotation_compare(s, s->entry, slice_str(use_names[m->use]));
    } else if (!slice_istarts(s->entry, SLICE_LITERAL("/private"))) {
        store_note_each(v, m->id, ANNOTATION_SHARED, annotation_compare, s);
    } else if (own) {
        store_note_each(v, m->id, ANNOTATION_PRIVATE, annotation_compare, s);
    }
}

bool mailbox_annotation(struct store_view *v, uint64_t account, struct slice name, struct slice entry,
                        struct buf *value)
{
    const uint32_t any = /* RFC 5464 3.3 */
        STORE_RIGHT_READ | STORE_RIGHT_SEEN | STORE_RIGHT_WRITE | STORE_RIGHT_INSERT | STORE_RIGHT_POST;
    struct annotation_search search = {entry, value, false};
    AUTO_ARENA scratch = {};
    struct store_mailbox m;
    name = mailbox_name_normalize(&scratch, name);
    if (name.n > 0 && store_visible_find(v, &scratch, name, &m) == 0 && (m.rights & STORE_RIGHT_LOOKUP) &&
        (m.rights & any))
        annotation_find(v, &m, m.account == account, &search);
    return search.found;
}
