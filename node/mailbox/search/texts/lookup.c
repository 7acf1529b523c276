#include "node/mailbox/search/texts/lookup.h"

#include "node/mailbox/search/texts/message_map.h"
#include "node/mailbox/search/texts/texts.h"

enum { LARGE_MESSAGES = 1000 };

struct lookup {
    struct text_lookup base; /* first */
    struct services *services;
    struct texts_reader reader;
    struct fts_search *search;
    struct fts_search *unknown; /* never runs */
    struct map_cursor cursor;
    uint64_t verified; /* the content that `verify` is about */
    bool is_done, is_usable, defers;
};

static void lookup_close(struct text_lookup *l)
{
    struct lookup *s = (struct lookup *)l;
    fts_search_free(&s->search);
    fts_search_free(&s->unknown);
    fts_close(&s->reader.fts);
    mem_free(s);
}

static int file_step(void *arg, struct fts *f)
{
    return fts_search_step(arg, f);
}

static void finish(struct lookup *s, int status)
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

static bool step(struct text_lookup *l)
{
    struct lookup *s = (struct lookup *)l;
    if (s->is_done)
        return false;
    int rc = texts_read(&s->reader, file_step, s->search);
    if (rc <= 0)
        finish(s, rc);
    return rc > 0;
}

static size_t bytes(const struct text_lookup *l)
{
    return fts_search_bytes(((const struct lookup *)l)->search);
}

/* The file then stays open until the lookup is closed. */
static void defer(struct text_lookup *l)
{
    struct lookup *s = (struct lookup *)l;
    s->defers = true;
    fts_search_defer(s->search);
}

static int file_verify(void *arg, struct fts *f)
{
    struct lookup *s = arg;
    return fts_search_verify(s->search, f, s->verified);
}

/* After a failure, the message's verdicts stay FTS_UNKNOWN. */
static void verify(struct text_lookup *l, uint64_t content)
{
    struct lookup *s = (struct lookup *)l;
    s->verified = content;
    (void)texts_read(&s->reader, file_verify, s);
}

static const struct fts_search *result_of(const struct text_lookup *l)
{
    const struct lookup *s = (const struct lookup *)l;
    return s->is_usable ? s->search : s->unknown;
}

static bool is_deferred(const struct text_lookup *l, uint64_t content)
{
    return fts_search_is_deferred(result_of(l), content);
}

static enum fts_verdict verdict(const struct text_lookup *l, unsigned term, uint64_t content, bool attached)
{
    return fts_search_verdict(result_of(l), term, content, attached ? FTS_ATTACHED : FTS_MESSAGE);
}

/* Lists the messages of a mailbox that the index knows without reading their records, in a few nanoseconds each. Some may have been
 * expunged, and some may have no document yet. Only the store has those above the last one. */
static void enter(struct text_lookup *l, uint64_t mailbox, uint32_t uidvalidity)
{
    ((struct lookup *)l)->cursor = message_map_enter(fts_search_state(result_of(l)), mailbox, uidvalidity);
}

static bool next(struct text_lookup *l, uint32_t *uid_r, uint64_t *content_r)
{
    struct lookup *s = (struct lookup *)l;
    if (!message_map_next(&s->cursor))
        return false;
    *uid_r = s->cursor.entry.uid;
    *content_r = s->cursor.entry.content;
    return true;
}

struct text_lookup *text_lookup_new(struct services *s, uint64_t account, const struct fts_term *terms, unsigned n)
{
    static const struct text_lookup_ops ops = {lookup_close, step,    bytes, defer, verify,
                                               is_deferred,  verdict, enter, next};
    struct lookup *l = mem_alloc(sizeof *l);
    *l = (struct lookup){.base.ops = &ops,
                         .services = s,
                         .reader = {.texts = s->texts, .account = account},
                         .search = fts_search_new(terms, n),
                         .unknown = fts_search_new(terms, n),
                         .is_done = !s->texts};
    return &l->base;
}
