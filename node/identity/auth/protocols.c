#include "node/identity/auth/protocols.h"

const struct login_protocol login_protocols[] = {
    {"imap", PROTOCOL_ATTRIBUTE_PREFIX "imap", "imap", NULL},
    {"pop3", PROTOCOL_ATTRIBUTE_PREFIX "pop3", "pop3", NULL},
    {"submission", PROTOCOL_ATTRIBUTE_PREFIX "submission", "submission", NULL},
    {"managesieve", PROTOCOL_ATTRIBUTE_PREFIX "managesieve", "sieve", NULL},
    {"jmap", PROTOCOL_ATTRIBUTE_PREFIX "jmap", "jmap", &login_protocols[0]},
    {"dav", PROTOCOL_ATTRIBUTE_PREFIX "dav", "dav", &login_protocols[0]},
    {0},
};

static const struct login_protocol webmail = {PROTOCOL_WEBMAIL, PROTOCOL_ATTRIBUTE_PREFIX PROTOCOL_WEBMAIL,
                                              PROTOCOL_WEBMAIL, &login_protocols[4]};
const struct login_protocol *const protocol_switches[] = {
    &login_protocols[0], &login_protocols[1],
    &login_protocols[2], &login_protocols[3],
    &login_protocols[4], &webmail,
    &login_protocols[5], NULL,
};

const struct login_protocol *protocol_switch_find(struct slice attribute)
{
    const struct login_protocol *const *p = protocol_switches;
    while (*p && !slice_eq(attribute, slice_str((*p)->attribute)))
        p++;
    return *p;
}

unsigned login_protocol_bit(const char *session)
{
    for (unsigned i = 0; login_protocols[i].name; i++)
        if (strcmp(login_protocols[i].session, session) == 0)
            return 1U << i;
    return 0;
}

unsigned login_protocol_scopes(const char *session)
{
    for (const struct login_protocol *p = login_protocols; p->name; p++)
        if (p->follows && strcmp(p->session, session) == 0)
            return login_protocol_bit(session) | login_protocol_bit(p->follows->session);
    return login_protocol_bit(session);
}

/* account 0: of the domain alone. */
static struct protocol_state state_of(struct store_view *v, uint64_t account, struct slice domain,
                                      const struct login_protocol *p)
{
    struct slice value;
    if (account && store_attribute_get(v, owner_account(account), slice_str(p->attribute), &value) == 0)
        return (struct protocol_state){slice_eq(value, SLICE_LITERAL("off")), "user"};
    if (store_attribute_get(v, owner_domain(domain), slice_str(p->attribute), &value) == 0)
        return (struct protocol_state){slice_eq(value, SLICE_LITERAL("off")), "domain"};
    if (p->follows)
        return (struct protocol_state){state_of(v, account, domain, p->follows).off, p->follows->name};
    return (struct protocol_state){false, "default"};
}

struct protocol_state protocol_state_of_domain(struct store_view *v, struct slice domain,
                                               const struct login_protocol *p)
{
    return state_of(v, 0, domain, p);
}

struct protocol_state protocol_state_of_user(struct store_view *v, const struct store_account *a,
                                             const struct login_protocol *p)
{
    return state_of(v, a->id, slice_from(a->address, slice_find(a->address, '@') + 1), p);
}

bool protocol_is_off(struct store_view *v, const struct store_account *a, const char *session)
{
    for (const struct login_protocol *const *p = protocol_switches; *p; p++)
        if (strcmp((*p)->session, session) == 0)
            return protocol_state_of_user(v, a, *p).off;
    return false;
}
