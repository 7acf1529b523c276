/* A node that joins, seen from a member. It has proved that it knows the secret of an open token, and says by which
 * certificate it will be known; the leader writes that down, which uses the token up (membership_action.c). From then on it is
 * a member that has not come yet, and is dialled.
 *
 * LINK_JOIN: u32 + name, 32 octets SHA-256 of the certificate -> LINK_ANSWER {u32 status, u32 + text, u64 cluster, u64 node,
 * u32 + roster, u32 + keys of secrets}
 *
 * With an empty name it asks for the shared configuration, and leaves the token valid -> LINK_ANSWER {u32 status, u32 + text,
 * u32 + configuration}. */
#include "replication/core/core.h"
#include "replication/joining.h"

#include "store/store.h"

struct join {
    struct replication *r;
    struct origin origin;
    struct member_request request;
    char name[64];
    struct pin pin;
};

struct search {
    struct replication *r;
    struct slice name;
    struct invitation *found;
    int64_t now_ms;
};

static bool invitation_look(void *arg, const struct store_member *m)
{
    struct search *s = arg;
    struct buf secret = {0};
    if (m->invitation.n == 0 || m->invited_until_ms <= s->now_ms ||
        seal_open(s->r->identity.seal, SLICE_LITERAL("join"), m->invitation, &secret) != 0)
        return true;
    bool hit = buf_len(&secret) == TOKEN_SECRET_N && slice_eq(slice_first(buf_slice(&secret), TOKEN_NAME_N), s->name);
    if (hit) {
        s->found->member = m->id;
        memcpy(s->found->secret, buf_slice(&secret).p, TOKEN_SECRET_N);
        s->found->secret[TOKEN_SECRET_N] = 0;
    }
    buf_wipe(&secret);
    return !hit;
}

bool core_invited(void *arg, struct slice name, struct invitation *i_r)
{
    struct replication *r = arg;
    struct search s = {r, name, i_r, replication_time_ms(r)};
    AUTO_VIEW v = nullptr;
    if (store_view_open(r->store, &v) != 0)
        return false;
    store_member_each(v, invitation_look, &s);
    return i_r->member != 0;
}

static void welcome_write(struct replication *r, uint64_t id, struct buf *b)
{
    struct roster roster;
    struct seal_keys keys;
    struct buf text = {0};
    trust_get(r->identity.trust, &roster);
    roster_write(&roster, &text);
    buf_put_u64(b, r->identity.cluster_id);
    buf_put_u64(b, id);
    buf_put_bytes(b, buf_slice(&text));
    buf_clear(&text);
    seal_get(r->identity.seal, &keys);
    seal_keys_write(&keys, &text);
    buf_put_bytes(b, buf_slice(&text));
    mem_wipe(&keys, sizeof keys);
    buf_wipe(&text);
}

static void join_done(struct task *t)
{
    struct join *j = container_of(t, struct join, request.task);
    struct buf b = {0};
    buf_put_u32(&b, (uint32_t)j->request.status);
    buf_put_bytes(&b, slice_str(j->request.detail.text));
    if (j->request.status == 0)
        welcome_write(j->r, j->request.id, &b);
    core_answer(j->r, j->origin, buf_slice(&b), (struct slice){NULL, 0});
    buf_wipe(&b);
    mem_free(j);
}

void replication_config_share(struct replication *r, struct slice text)
{
    pthread_mutex_lock(&r->now_lock);
    buf_set(&r->shared_config, text);
    pthread_mutex_unlock(&r->now_lock);
}

static void config_answer(struct replication *r, struct origin o)
{
    AUTO_BUF b = {};
    pthread_mutex_lock(&r->now_lock);
    buf_put_u32(&b, (uint32_t)(buf_len(&r->shared_config) ? 0 : ERR_NOTFOUND));
    buf_put_bytes(&b, SLICE_LITERAL(""));
    buf_put_bytes(&b, buf_slice(&r->shared_config));
    pthread_mutex_unlock(&r->now_lock);
    core_answer(r, o, buf_slice(&b), (struct slice){NULL, 0});
}

/* The token is looked up again: it may have been replaced since the link came up. */
void core_join_asked(struct replication *r, struct origin o, uint64_t token, struct slice payload)
{
    struct invitation i = {0};
    struct reader in = {.in = payload};
    struct join *j = mem_zalloc(sizeof *j);
    struct slice name = read_bytes(&in, sizeof j->name - 1), pin = read_exact(&in, sizeof j->pin);
    *j = (struct join){.r = r, .origin = o};
    if (!in.failed) {
        memcpy(j->name, name.p, name.n);
        memcpy(&j->pin, pin.p, pin.n);
    }
    core_invited(r, slice_make(&token, TOKEN_NAME_N), &i);
    mem_wipe(i.secret, sizeof i.secret);
    if (!in.failed && name.n == 0 && i.member != 0) {
        config_answer(r, o);
        mem_free(j);
        return;
    }
    if (core_awaits_upgrade(r)) {
        j->request.status = err_set(&j->request.detail, ERR_VERSION,
                                    "the cluster has not finished its upgrade: see mailctl upgrade on a member");
        join_done(&j->request.task);
        return;
    }
    j->request = (struct member_request){.task.run = join_done,
                                         .home = &r->loop.queue,
                                         .action = MEMBER_JOIN,
                                         .name = j->name,
                                         .id = i.member, /* 0: nobody's any more */
                                         .pins = slice_make(&j->pin, sizeof j->pin)};
    replication_member(r, &j->request);
}
