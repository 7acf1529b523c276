/* The identity of an account (store/account_identity.h): the text "ID CREATED_MS" of the original. Any thread. */
#include "store/account_identity.h"

#include "store/hidden.h"

#include <inttypes.h>
#include <stdio.h>

#define LOADING "!loading/"

char *account_identity_setting(uint64_t account, char name[IDENTITY_TEXT_SIZE])
{
    (void)snprintf(name, IDENTITY_TEXT_SIZE, "restored.%" PRIu64, account);
    return name;
}

char *account_loading_marker(struct slice identity, uint64_t position, char text[IDENTITY_TEXT_SIZE])
{
    (void)snprintf(text, IDENTITY_TEXT_SIZE, LOADING "%.*s/%" PRIu64, (int)identity.n, (const char *)identity.p,
                   position);
    return text;
}

bool account_is_loading(const struct store_account *a)
{
    return slice_istarts(a->password, SLICE_LITERAL(LOADING));
}

struct account_ref account_ref_make(struct store_view *v, const struct store_account *a, char text[IDENTITY_TEXT_SIZE])
{
    char name[IDENTITY_TEXT_SIZE];
    struct account_ref ref = {.id = a->id, .address = a->address};
    if (account_is_loading(a)) {
        struct slice rest = slice_from(a->password, strlen(LOADING));
        ref.identity = slice_first(rest, slice_find(rest, '/'));
    } else if (store_setting_get(v, slice_str(account_identity_setting(a->id, name)), &ref.identity) != 0) {
        (void)snprintf(text, IDENTITY_TEXT_SIZE, "%" PRIu64 " %" PRId64, a->id, a->created_ms);
        ref.identity = slice_str(text);
    }
    return ref;
}

static bool is_same(struct store_view *v, const struct store_account *a, const struct account_ref *ref)
{
    char text[IDENTITY_TEXT_SIZE];
    return slice_eq(account_ref_make(v, a, text).identity, ref->identity);
}

/* A loaded account has a new id, so it is found only while the address is its own or an alias of it. */
int account_ref_find(struct store_view *v, const struct account_ref *ref, struct store_account *a_r)
{
    struct slice target;
    if (store_account_get_any(v, ref->id, a_r) == 0 && is_same(v, a_r, ref))
        return 0;
    bool is_alias = store_alias_find(v, ref->address, &target) == 0;
    int rc = store_account_find_any(v, is_alias ? target : ref->address, a_r);
    if (rc == 0 && is_same(v, a_r, ref))
        return 0;
    if (rc || is_alias)
        *a_r = (struct store_account){0};
    return rc == 0 || is_alias ? ERR_CONFLICT : rc;
}
