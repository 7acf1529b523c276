#include "tests/unit/store/support_attributes.h"

struct attribute_owner fx_owner(const char *owner)
{
    uint64_t account;
    if (!owner[0])
        return owner_cluster();
    if (slice_u64(slice_str(owner), UINT64_MAX, &account) == 0)
        return owner_account(account);
    return strchr(owner, '@') ? owner_alias(slice_str(owner)) : owner_domain(slice_str(owner));
}

int fx_attribute_set(struct fx *f, const char *owner, const char *name, const char *value)
{
    struct arena a = {0};
    Merlion__Command c;
    attributes_command_add(&a, attributes_command(&a, &c), fx_owner(owner), slice_str(name), slice_str(value));
    int status = fx_run(f, &c);
    arena_close(&a);
    return status;
}

static bool attribute_print(void *arg, struct slice name, struct slice value)
{
    struct fx *f = arg;
    size_t n = strlen(f->text);
    snprintf(f->text + n, sizeof f->text - n, "%s%.*s=%.*s", n ? " " : "", (int)name.n, (const char *)name.p,
             (int)value.n, (const char *)value.p);
    return true;
}

const char *fx_attributes(struct fx *f, const char *owner, const char *prefix, const char *after)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    f->text[0] = 0;
    store_attribute_each(v, fx_owner(owner), slice_str(prefix), slice_str(after), attribute_print, f);
    store_view_close(&v);
    return f->text;
}
