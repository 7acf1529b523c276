#include "node/mailbox/search/texts/account_search.h"

#include "node/mailbox/search/texts/message_map.h"
#include "node/mailbox/search/texts/texts.h"

enum { LARGE_MESSAGES = 1000 };

struct account_search {
    struct services *services;
    struct texts_reader reader;
    struct fts_search *search;
    struct fts_search *unknown; /* never runs */
    struct map_cursor cursor;
    uint64_t verified; /* the content that account_search_verify is about */
    bool is_done, is_usable, defers;
};

struct account_search *account_search_new(struct services *s, uint64_t account, const struct fts_term *terms,
                                          unsigned n)
{
    struct account_search *a = mem_alloc(sizeof *a);
    *a = (struct account_search){.services = s,
                                 .reader = {.texts = s->texts, .account = account},
                                 .search = fts_search_new(terms, n),
                                 .unknown = fts_search_new(terms, n),
                                 .is_done = !s->texts};
    return a;
}

void account_search_free(struct account_search **s)
{
    if (!*s)
        return;
    fts_search_free(&(*s)->search);
    fts_search_free(&(*s)->unknown);
    fts_close(&(*s)->reader.fts);
    mem_free(*s);
    *s = NULL;
}

static int step(void *arg, struct fts *f)
{
    return fts_search_step(arg, f);
}

static void finish(struct account_search *s, int status)
{
    struct store_view *v;
    struct store_account account;
    struct map_head head = {0};
    s->is_done = true;
    if (!s->defers)
        fts_close(&s->reader.fts);
    if (store_view_open(s->services->store, &v))
        return;
    int rc = store_account_get(v, s->reader.account, &account);
    store_view_close(&v);
    if (rc)
        return;
    s->is_usable = status == 0 && message_map_head(fts_search_state(s->search), &head) == 0 &&
                   head.created_ms == account.created_ms;
    if ((!s->is_usable || head.is_building) && account.messages >= LARGE_MESSAGES)
        atomic_store(&s->services->texts->searched, account.id);
}

bool account_search_step(struct account_search *s)
{
    if (s->is_done)
        return false;
    int rc = texts_read(&s->reader, step, s->search);
    if (rc <= 0)
        finish(s, rc);
    return rc > 0;
}

void account_search_defer(struct account_search *s)
{
    s->defers = true;
    fts_search_defer(s->search);
}

static int verify(void *arg, struct fts *f)
{
    struct account_search *s = arg;
    return fts_search_verify(s->search, f, s->verified);
}

void account_search_verify(struct account_search *s, uint64_t content)
{
    s->verified = content;
    (void)texts_read(&s->reader, verify, s);
}

const struct fts_search *account_search_result(const struct account_search *s)
{
    return s->is_usable ? s->search : s->unknown;
}

size_t account_search_bytes(const struct account_search *s)
{
    return fts_search_bytes(s->search);
}

void account_search_enter(struct account_search *s, uint64_t mailbox, uint32_t uidvalidity)
{
    s->cursor = message_map_enter(fts_search_state(account_search_result(s)), mailbox, uidvalidity);
}

bool account_search_next(struct account_search *s, uint32_t *uid_r, uint64_t *content_r)
{
    if (!message_map_next(&s->cursor))
        return false;
    *uid_r = s->cursor.entry.uid;
    *content_r = s->cursor.entry.content;
    return true;
}
