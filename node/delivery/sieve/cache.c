#include "node/delivery/sieve/cache.h"

#include "base/lru.h"
#include "base/mem.h"

struct sieve_cache {
    struct lru lru;
};

static void *script_ref(void *script)
{
    return sieve_script_ref(script);
}

static void script_unref(void *script)
{
    sieve_script_unref(&(struct sieve_script *){script});
}

struct sieve_cache *sieve_cache_new(size_t bytes_max)
{
    static const struct lru_values scripts = {script_ref, script_unref};
    struct sieve_cache *c = mem_alloc(sizeof *c);
    lru_init(&c->lru, (struct lru_config){.values = &scripts, .weight_max = bytes_max});
    return c;
}

void sieve_cache_free(struct sieve_cache **c)
{
    if (*c)
        lru_close(&(*c)->lru);
    mem_free(*c);
    *c = NULL;
}

struct sieve_script *sieve_cache_get(struct sieve_cache *c, uint64_t version)
{
    return lru_get(&c->lru, lru_key_of(version, 0, 0, 0), NULL);
}

void sieve_cache_put(struct sieve_cache *c, uint64_t version, struct sieve_script *script)
{
    lru_add(&c->lru, lru_key_of(version, 0, 0, 0), script, LRU_ENTRY_BYTES + sieve_script_memory(script));
}

size_t sieve_cache_bytes(struct sieve_cache *c)
{
    return lru_weight(&c->lru);
}
