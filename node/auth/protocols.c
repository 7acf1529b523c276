#include "node/auth/protocols.h"

const struct login_protocol login_protocols[] = {
    {"imap", PROTOCOL_ATTRIBUTE_PREFIX "imap", "imap"},
    {"pop3", PROTOCOL_ATTRIBUTE_PREFIX "pop3", "pop3"},
    {"submission", PROTOCOL_ATTRIBUTE_PREFIX "submission", "submission"},
    {"managesieve", PROTOCOL_ATTRIBUTE_PREFIX "managesieve", "sieve"},
    {NULL, NULL, NULL},
};

unsigned login_protocol_bit(const char *session)
{
    for (unsigned i = 0; login_protocols[i].name; i++)
        if (strcmp(login_protocols[i].session, session) == 0)
            return 1U << i;
    return 0;
}

struct protocol_state protocol_state_of_domain(struct store_view *v, struct slice domain,
                                               const struct login_protocol *p)
{
    struct slice value;
    if (store_attribute_get(v, owner_domain(domain), slice_str(p->attribute), &value))
        return (struct protocol_state){false, "default"};
    return (struct protocol_state){slice_eq(value, SLICE_LITERAL("off")), "domain"};
}

struct protocol_state protocol_state_of_user(struct store_view *v, const struct store_account *a,
                                             const struct login_protocol *p)
{
    struct slice value;
    if (store_attribute_get(v, owner_account(a->id), slice_str(p->attribute), &value))
        return protocol_state_of_domain(v, slice_from(a->address, slice_find(a->address, '@') + 1), p);
    return (struct protocol_state){slice_eq(value, SLICE_LITERAL("off")), "user"};
}

bool protocol_is_off(struct store_view *v, const struct store_account *a, const char *session)
{
    for (const struct login_protocol *p = login_protocols; p->name; p++)
        if (strcmp(p->session, session) == 0)
            return protocol_state_of_user(v, a, p).off;
    return false;
}
