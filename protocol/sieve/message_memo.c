/* Memoized outcomes of body tests, so that a script that many recipients share searches a message once. Any thread. */
#include "protocol/sieve/message_internal.h"

#include "protocol/sieve/sieve.h"

enum { MEMOS_MAX = 1024 };

struct memo {
    struct sieve_script *script; /* a reference, which keeps the address of the test unique */
    const void *test;
    bool matched;
};

static struct memo *memos_of(struct sieve_cache *cache, size_t *count_r)
{
    *count_r = buf_len(&cache->memos) / sizeof(struct memo);
    return (struct memo *)buf_slice(&cache->memos).p;
}

bool sieve_view_memo_get(const struct sieve_view *v, const void *test, bool *matched_r)
{
    struct sieve_cache *cache = v->message->cache;
    size_t count, i = 0;

    pthread_mutex_lock(&cache->lock);
    const struct memo *memos = memos_of(cache, &count);
    while (i < count && memos[i].test != test)
        i++;
    *matched_r = i < count && memos[i].matched;
    pthread_mutex_unlock(&cache->lock);
    return i < count;
}

void sieve_view_memo_put(struct sieve_view *v, const struct sieve_script *script, const void *test, bool matched)
{
    struct sieve_cache *cache = v->message->cache;

    pthread_mutex_lock(&cache->lock);
    if (buf_len(&cache->memos) < MEMOS_MAX * sizeof(struct memo)) {
        struct memo memo = {sieve_script_ref((struct sieve_script *)script), test, matched};
        buf_append(&cache->memos, &memo, sizeof memo);
    }
    pthread_mutex_unlock(&cache->lock);
}

void sieve_memos_close(struct sieve_cache *cache)
{
    size_t count;
    struct memo *memos = memos_of(cache, &count);
    for (size_t i = 0; i < count; i++)
        sieve_script_unref(&memos[i].script);
    buf_close(&cache->memos);
}
