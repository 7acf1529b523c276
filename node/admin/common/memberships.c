/* Finds the lists that name a user. */
#include "node/admin/common/memberships.h"

#include "node/admin/admin.h"
#include "node/admin/common/mail.h"
#include "node/identity/references/places.h"
#include "node/identity/directory/old_login.h"
#include "store/account_names.h"

struct search {
    struct store_view *v;
    struct store_account account;
    json_t *found;
};

bool membership_names(struct store_view *v, struct slice target, const struct store_account *account)
{
    struct store_account behind;
    return store_text_names_account(v, target, account) ||
           (alias_user_find(v, target, &behind) && behind.id == account->id);
}

static bool alias_visit(void *arg, const struct place_value *list)
{
    struct search *s = arg;
    size_t before = json_array_size(s->found);
    bool others = false;
    for (struct slice rest = list->text; rest.n > 0;) {
        struct slice target = place_entry_next(list->place->syntax, &rest, NULL);
        if (membership_names(s->v, target, &s->account))
            json_array_append_new(
                s->found, json_pack("{s:o, s:o}", "alias", admin_text(list->owner), "target", admin_text(target)));
        else
            others = true;
    }
    while (!others && json_array_size(s->found) > before)
        json_array_remove(s->found, before);
    return true;
}

json_t *memberships_find(struct store_view *v, const struct principal *p, const char *address)
{
    struct search s = {.v = v, .found = json_array()};
    if (admin_account_find(s.v, address, &s.account))
        for (const struct address_place *place = address_places; place->kind; place++)
            if (place->drops_leavers)
                place_each(s.v, p, place, alias_visit, &s);
    return s.found;
}
