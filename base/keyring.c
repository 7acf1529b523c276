#include "base/keyring.h"

#include "base/lru.h"
#include "base/mem.h"

struct keyring {
    struct lru lru;
};

static void *key_ref(void *key)
{
    return sign_key_ref(key);
}

static void key_unref(void *key)
{
    sign_key_free(&(struct sign_key *){key});
}

struct keyring *keyring_new(void)
{
    static const struct lru_values keys = {key_ref, key_unref};
    struct keyring *k = mem_alloc(sizeof *k);
    lru_init(&k->lru, (struct lru_config){.values = &keys, .weight_max = KEYRING_MAX});
    return k;
}

void keyring_free(struct keyring **k)
{
    if (*k)
        lru_close(&(*k)->lru);
    mem_free(*k);
    *k = NULL;
}

struct sign_key *keyring_get(struct keyring *k, struct slice text)
{
    return lru_get(&k->lru, (struct lru_key){.name = body_hash_of(text)}, NULL);
}

void keyring_put(struct keyring *k, struct slice text, struct sign_key *key)
{
    lru_add(&k->lru, (struct lru_key){.name = body_hash_of(text)}, key, 1);
}
