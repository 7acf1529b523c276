#include "node/mailbox/search/texts/lookup.h"

#include "node/mailbox/search/texts/account_search.h"

struct lookup {
    struct text_lookup base; /* first */
    struct account_search *search;
};

static struct account_search *search_of(const struct text_lookup *l)
{
    return ((const struct lookup *)l)->search;
}

static void lookup_close(struct text_lookup *l)
{
    account_search_free(&((struct lookup *)l)->search);
    mem_free(l);
}

static bool step(struct text_lookup *l)
{
    return account_search_step(search_of(l));
}

static size_t bytes(const struct text_lookup *l)
{
    return account_search_bytes(search_of(l));
}

static enum fts_verdict verdict(const struct text_lookup *l, unsigned term, uint64_t content, bool attached)
{
    return fts_search_verdict(account_search_result(search_of(l)), term, content,
                              attached ? FTS_ATTACHED : FTS_MESSAGE);
}

static void defer(struct text_lookup *l)
{
    account_search_defer(search_of(l));
}

static void verify(struct text_lookup *l, uint64_t content)
{
    account_search_verify(search_of(l), content);
}

static bool is_deferred(const struct text_lookup *l, uint64_t content)
{
    return fts_search_is_deferred(account_search_result(search_of(l)), content);
}

static void enter(struct text_lookup *l, uint64_t mailbox, uint32_t uidvalidity)
{
    account_search_enter(search_of(l), mailbox, uidvalidity);
}

static bool next(struct text_lookup *l, uint32_t *uid_r, uint64_t *content_r)
{
    return account_search_next(search_of(l), uid_r, content_r);
}

struct text_lookup *text_lookup_new(struct services *s, uint64_t account, const struct fts_term *terms, unsigned n)
{
    static const struct text_lookup_ops ops = {lookup_close, step,    bytes, defer, verify,
                                               is_deferred,  verdict, enter, next};
    struct lookup *l = mem_alloc(sizeof *l);
    *l = (struct lookup){{&ops}, account_search_new(s, account, terms, n)};
    return &l->base;
}
