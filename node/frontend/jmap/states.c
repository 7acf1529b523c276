/* The table of data types whose states are pushed. Any thread. */
#include "node/frontend/jmap/states.h"

static const struct pushed_type {
    const char *name;
    bool is_shared; /* other users' accounts have it, too */
    enum email_type type;
    void (*state)(struct store_view *v, uint64_t account, char state_r[JMAP_STATE_SIZE]); /* instead of `type` */
} types[JMAP_PUSHED_TYPES] = {
    {"Email", true, .type = EMAIL_TYPE_EMAIL},
    {"EmailDelivery", true, .type = EMAIL_TYPE_DELIVERY},
    {"Thread", true, .type = EMAIL_TYPE_THREAD},
    {"Mailbox", true, .type = EMAIL_TYPE_MAILBOX},
    {"Identity", false, .type = EMAIL_TYPE_IDENTITY},
    {"EmailSubmission", false, .type = EMAIL_TYPE_SUBMISSION},
    {"VacationResponse", false, .state = jmap_vacation_state},
    {"Quota", false, .state = jmap_quota_state},
};

const char *jmap_pushed_name(unsigned type)
{
    return types[type].name;
}

unsigned jmap_pushed_bit(struct slice name)
{
    for (unsigned i = 0; i < JMAP_PUSHED_TYPES; i++)
        if (slice_eq(name, slice_str(types[i].name)))
            return 1U << i;
    return 0;
}

bool jmap_pushed_state(struct store_view *v, uint64_t user, uint64_t account, unsigned type,
                       char state_r[JMAP_STATE_SIZE])
{
    struct email_state state;
    if (account != user && !types[type].is_shared)
        return false;
    if (types[type].state) {
        types[type].state(v, account, state_r);
    } else {
        store_email_state(v, account, types[type].type, &state);
        memcpy(state_r, state.text, sizeof state.text);
    }
    return true;
}
