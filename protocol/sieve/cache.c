#include "protocol/sieve/cache.h"

static void *script_ref(void *script)
{
    return sieve_script_ref(script);
}

static void script_unref(void *script)
{
    sieve_script_unref(&(struct sieve_script *){script});
}

void sieve_cache_init(struct lru *c, size_t bytes_max)
{
    static const struct lru_values scripts = {script_ref, script_unref};
    lru_init(c, (struct lru_config){.values = &scripts, .weight_max = bytes_max});
}

struct sieve_script *sieve_cache_get(struct lru *c, uint64_t version)
{
    return lru_get(c, lru_key_of(version, 0, 0, 0), NULL);
}

void sieve_cache_put(struct lru *c, uint64_t version, struct sieve_script *script)
{
    lru_add(c, lru_key_of(version, 0, 0, 0), script, LRU_ENTRY_BYTES + sieve_script_memory(script));
}
