/* Updates of the password history, on the thread of the check's home queue. */
#include "node/identity/auth/password_history_write.h"

#include "base/auto.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/password_history.h"
#include "node/core/cluster/sealed.h"

enum { ROUNDS_MAX = 5 };

/* A history that cannot be decrypted, as after a restore without keys, starts again. */
static struct password_history history_open(const struct services *s, struct slice stored)
{
    AUTO_SECRET text = {};
    if (stored.n > sizeof(uint32_t))
        (void)secret_open(s->replication, PASSWORD_HISTORY_ATTRIBUTE, slice_from(stored, sizeof(uint32_t)), &text);
    return password_history_read(password_history_generation(stored), buf_slice(&text));
}

static Merlion__AttributesSet *history_store(struct attribute_update *u, const struct password_history *h)
{
    AUTO_SECRET text = {};
    AUTO_BUF value = {};
    password_history_write(h, &text);
    buf_put_u32(&value, h->generation);
    secret_seal(u->services->replication, PASSWORD_HISTORY_ATTRIBUTE, buf_slice(&text), &value);
    return attribute_update_write(u, buf_slice(&value));
}

/* ERR_CONFLICT: the directory's answer may be older than the history, and says nothing about it. */
static int update_decide(struct attribute_update *u, struct store_view *, struct slice stored)
{
    struct password_history_write *w = container_of(u, struct password_history_write, update);
    struct password_history h = history_open(u->services, stored);
    bool accepted = w->check->status == 0;
    w->decided_generation = h.generation;
    if (accepted == password_history_in_use(&h, w->password))
        return 0;
    if (h.generation != w->generation)
        return ERR_CONFLICT;
    if (accepted)
        w->outdated = !password_history_accept(&h, w->password, w->check->password_stamp,
                                               (uint32_t)(replication_clock_ms(u->services->replication) / 1000));
    else
        password_history_refuse(&h, w->password);
    if (!w->outdated)
        history_store(u, &h)->notify = h.generation != w->generation;
    w->decided_generation = h.generation;
    return 0;
}

static void update_done(struct attribute_update *u, enum attribute_update_outcome outcome, int status)
{
    struct password_history_write *w = container_of(u, struct password_history_write, update);
    w->recorded = outcome == ATTRIBUTE_UPDATE_DECIDED && status == 0;
    if (w->recorded)
        w->generation = w->decided_generation;
    w->done(w);
}

void password_history_write_start(struct services *services, struct password_history_write *w)
{
    struct login_proof proof =
        password_proof(w->check->secret, w->check->account, SLICE_LITERAL(PASSWORD_HISTORY_ATTRIBUTE));
    w->password = (uint16_t)get_le32(proof.bytes);
    w->update = (struct attribute_update){.services = services,
                                          .home = w->check->home,
                                          .owner = owner_account(w->check->account),
                                          .name = PASSWORD_HISTORY_ATTRIBUTE,
                                          .rounds_max = ROUNDS_MAX,
                                          .is_local = w->is_local,
                                          .decide = update_decide,
                                          .done = update_done};
    attribute_update_start(&w->update);
}

void password_history_end(struct store_view *v, struct arena *a, Merlion__AttributesSet *set, uint64_t account)
{
    struct slice name = SLICE_LITERAL(PASSWORD_HISTORY_ATTRIBUTE);
    struct slice stored;
    AUTO_BUF value = {};
    (void)store_attribute_get(v, owner_account(account), name, &stored);
    buf_put_u32(&value, password_history_generation(stored) + 1);
    if (stored.n > sizeof(uint32_t))
        buf_append_slice(&value, slice_from(stored, sizeof(uint32_t)));
    attributes_command_add(a, set, owner_account(account), name, buf_slice(&value));
}
