/* The commands by which an import changes flags and removes mail. The import's thread. */
#include "node/transfer/import/internal.h"

#include "node/transfer/import/keywords.h"
#include "store/account_load.h"

#include <stdlib.h>

enum { RANGES_MAX = 500 };

struct flag_change {
    uint64_t state;
    uint32_t uid;
};

/* The members that StoreFlags and Expunge share. */
struct selection {
    Merlion__UidRange ***uids;
    size_t *n_uids;
    uint32_t *origin;
};

/* Removes from `uids` what has been done. While only imports have changed the mailbox, the command says that it is an import's, because
 * a run without a saved map relies on that. */
static int steps_run(struct importing *i, struct uid_set *uids, const Merlion__Command *c, struct selection s)
{
    Merlion__UidRange ranges[RANGES_MAX], *list[RANGES_MAX];
    int rc = 0;
    while (uids->n && rc == 0) {
        Merlion__Result *r;
        size_t n = uids->n < RANGES_MAX ? uids->n : RANGES_MAX;
        for (size_t k = 0; k < n; k++) {
            merlion__uid_range__init(list[k] = &ranges[k]);
            ranges[k].first = uids->ranges[k].first;
            ranges[k].last = uids->ranges[k].last;
        }
        *s.uids = list;
        *s.n_uids = n;
        *s.origin = i->mirrors ? i->origin : 0;
        rc = import_write(i, c, &r);
        *s.uids = NULL;
        if (rc == ERR_CONFLICT && i->mirrors) {
            i->mirrors = false;
            rc = 0;
        } else if (rc == 0) {
            uid_set_remove(uids, 1, r->next ? r->next - 1 : uids->ranges[n - 1].last);
            merlion__result__free_unpacked(r, NULL);
            rc = stream_progress(&i->stream);
        }
    }
    return rc;
}

int import_expunge(struct importing *i, struct uid_set *uids)
{
    Merlion__Expunge x = MERLION__EXPUNGE__INIT;
    x.mailbox = i->mailbox;
    x.even_undeleted = true;
    return steps_run(i, uids, LOAD_COMMAND(EXPUNGE, expunge, &x), (struct selection){&x.uids, &x.n_uids, &x.origin});
}

static int flags_store(struct importing *i, struct uid_set *uids, uint64_t state, uint64_t unchanged_since)
{
    AUTO_ARENA a = {};
    const json_t *names = flag_state_keywords(&i->map.states, state);
    Merlion__StoreFlags s = MERLION__STORE_FLAGS__INIT;
    const struct selection selection = {&s.uids, &s.n_uids, &s.origin};
    s.mailbox = i->mailbox;
    s.mode = MERLION__STORE_FLAGS__MODE__REPLACE;
    s.flags = state & FLAG_STATE_FLAGS;
    s.has_unchanged_since = true;
    s.unchanged_since = unchanged_since;
    s.keywords = arena_alloc(&a, (json_array_size(names) + 1) * sizeof(char *));
    for (; s.n_keywords < json_array_size(names); s.n_keywords++)
        s.keywords[s.n_keywords] = arena_str(&a, slice_str(json_string_value(json_array_get(names, s.n_keywords))));
    const Merlion__Command *c = LOAD_COMMAND(STORE_FLAGS, store_flags, &s);
    int rc = steps_run(i, uids, c, selection);
    if (rc == ERR_TOOBIG || rc == ERR_INVALID) {
        s.n_keywords = import_keywords_known(i->services->store, i->mailbox, s.keywords, s.n_keywords);
        rc = steps_run(i, uids, c, selection);
    }
    return rc;
}

void flag_changes_add(struct flag_changes *c, uint32_t uid, uint64_t state)
{
    ARRAY_GROW(c->items, c->n, c->capacity, 256);
    c->items[c->n++] = (struct flag_change){state, uid};
}

static int change_order(const void *a, const void *b)
{
    const struct flag_change *x = a, *y = b;
    if (x->state != y->state)
        return x->state < y->state ? -1 : 1;
    return x->uid < y->uid ? -1 : x->uid > y->uid;
}

int import_flags_apply(struct importing *i, struct flag_changes *c, uint64_t unchanged_since)
{
    int rc = 0;
    if (c->n)
        qsort(c->items, c->n, sizeof *c->items, change_order);
    for (size_t k = 0; k < c->n && rc == 0;) {
        AUTO(uid_set) uids = {};
        const uint64_t state = c->items[k].state;
        for (; k < c->n && c->items[k].state == state; k++)
            uid_set_add(&uids, c->items[k].uid, c->items[k].uid);
        rc = flags_store(i, &uids, state, unchanged_since);
    }
    return rc;
}

int import_mailbox_delete(struct importing *i, const char *name)
{
    Merlion__MailboxDelete m = MERLION__MAILBOX_DELETE__INIT;
    m.account = i->account;
    m.name = (char *)(uintptr_t)name;
    return import_do(i, LOAD_COMMAND(MAILBOX_DELETE, mailbox_delete, &m));
}
