/* One reader for each kind of storage that a place can have. */
#include "node/identity/references/places.h"

#include "node/identity/access/access_walk.h"
#include "node/core/settings/settings.h"
#include "store/domains.h"
#include "store/sieve.h"

struct walk {
    struct store_view *v;
    const struct principal *p;
    const struct address_place *place;
    bool (*visit)(void *arg, const struct place_value *value);
    void *arg;
    struct attribute_owner owner; /* whose sender entries are being read */
    bool stopped;
};

static bool emit(struct walk *w, struct place_value value)
{
    struct store_account a;
    value.place = w->place;
    if (w->stopped || value.text.n == 0 || (value.account && store_account_get(w->v, value.account, &a) != 0))
        return !w->stopped;
    if (value.account)
        value.owner = a.address;
    if (!access_is_confined(w->p) || (value.owner.n > 0 && access_reaches(w->v, w->p, value.owner)))
        w->stopped = !w->visit(w->arg, &value);
    return !w->stopped;
}

static bool alias_read(void *arg, struct slice alias, struct slice targets)
{
    return emit(arg, (struct place_value){.owner = alias, .text = targets});
}

static bool domain_read(void *arg, const struct store_domain *d)
{
    struct walk *w = arg;
    return store_domain_is_alias(w->v, d->name) ||
           emit(w, (struct place_value){.owner = d->name, .text = d->catch_all});
}

static bool sieve_read(void *arg, const struct store_sieve *sieve)
{
    struct walk *w = arg;
    struct store_forward forward;
    struct store_script script;
    struct place_value value = {.owner = sieve->owner.domain, .account = sieve->owner.account};
    if (w->place->storage == PLACE_FORWARD) {
        if (sieve->forward && store_forward_get(w->v, sieve->forward, &forward) == 0)
            value.text = forward.targets;
        return emit(w, value);
    }
    for (struct slice rest = sieve->scripts; store_script_next(&rest, &script);) {
        value.script = script.name;
        if (store_script_text(w->v, script.version, &value.text) == 0 && !emit(w, value))
            return false;
    }
    return true;
}

static bool sieve_owner_read(void *arg, struct attribute_owner owner, struct slice)
{
    struct walk *w = arg;
    struct store_sieve sieve;
    struct script_owner of = {.kind = owner.account ? SCRIPT_OWNER_ACCOUNT : SCRIPT_OWNER_DOMAIN,
                              .account = owner.account,
                              .domain = owner.name};
    return store_sieve_get(w->v, &of, &sieve) != 0 || sieve_read(w, &sieve);
}

static void settings_read(struct walk *w)
{
    for (enum setting_id id = 0; id < SETTING_COUNT && !access_is_confined(w->p); id++) {
        struct slice name = slice_str(setting_name(id));
        if (w->place->name ? slice_eq(name, slice_str(w->place->name)) : !address_place_find(PLACE_SETTING, name))
            (void)emit(w, (struct place_value){.owner = name, .text = setting_value(w->v, id)});
    }
}

static bool sender_entry_read(void *arg, struct slice name, struct slice action)
{
    struct walk *w = arg;
    struct slice pattern = slice_from(name, strlen(w->place->name));
    return !place_has_sender_entry(w->place, action) ||
           emit(w, (struct place_value){.owner = w->owner.name, .account = w->owner.account, .text = pattern});
}

static bool attributes_read(void *arg, struct attribute_owner owner)
{
    struct walk *w = arg;
    struct place_value value = {.owner = owner.name, .account = owner.account};
    w->owner = owner;
    if (w->place->storage == PLACE_SENDER_ENTRY)
        store_attribute_each(w->v, owner, slice_str(w->place->name), SLICE_LITERAL(""), sender_entry_read, w);
    else if (store_attribute_get(w->v, owner, slice_str(w->place->name), &value.text) == 0)
        (void)emit(w, value);
    return !w->stopped;
}

void place_each(struct store_view *v, const struct principal *p, const struct address_place *place,
                bool (*visit)(void *arg, const struct place_value *value), void *arg)
{
    static const struct principal everywhere = {.role = ROLE_ADMINISTRATOR};
    struct walk w = {.v = v, .p = p ? p : &everywhere, .place = place, .visit = visit, .arg = arg};
    switch (place->storage) {
    case PLACE_TARGETS:
        access_alias_each(v, w.p, SLICE_LITERAL(""), alias_read, &w);
        break;
    case PLACE_CATCH_ALL:
        access_domain_each(v, w.p, SLICE_LITERAL(""), domain_read, &w);
        break;
    case PLACE_FORWARD:
    case PLACE_SCRIPT:
        if (!access_is_confined(w.p))
            store_sieve_each(v, NULL, sieve_read, &w);
        else if (store_sieve_in_use(v))
            access_owner_each(v, w.p, SLICE_LITERAL(""), sieve_owner_read, &w);
        break;
    case PLACE_SETTING:
        settings_read(&w);
        break;
    case PLACE_ATTRIBUTE:
    case PLACE_SENDER_ENTRY:
        for (enum attribute_owner_kind kind = OWNER_CLUSTER; kind <= OWNER_ALIAS; kind++)
            if (place_has_owner(place, kind))
                store_attribute_owner_each(v, kind, NULL, attributes_read, &w);
        break;
    }
}
