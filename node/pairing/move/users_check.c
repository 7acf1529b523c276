/* Finds the users whom a move's target already has (users_check.h). */
#include "node/pairing/move/users_check.h"

#include "base/json.h"
#include "node/pairing/move/finding.h"
#include "store/address.h"
#include "store/moved_account.h"
#include "store/ownership.h"

enum { DOMAIN_BYTES_MAX = 255 };

struct users_check {
    struct slice domain;
    struct reader ids; /* at the target */
    struct buf *out;
};

static int request_write(void *arg, struct store_view *v)
{
    struct users_check *k = arg;
    buf_put_bytes(k->out, k->domain);
    store_account_ids_write(v, k->domain, k->out);
    return 0;
}

int move_users_check(struct frame *job, uint64_t cluster, struct slice domain, json_t *findings, struct err_detail *e)
{
    AUTO_BUF request = {};
    int rc = frame_sync(job);
    rc = rc ? rc : pair_job_read(job, request_write, &(struct users_check){domain, .out = &request});
    AUTO(pair_call) call = {.cluster = cluster, .method = MOVE_METHOD_USERS, .request = buf_slice(&request)};
    rc = rc ? rc : pair_job_call(job, &call);
    json_auto_t *found = rc ? NULL : json_loadb((const char *)buf_slice(&call.reply).p, buf_len(&call.reply), 0, NULL);
    if (rc == 0 && json_array_extend(findings, found))
        rc = ERR_PROTOCOL;
    return rc ? err_set(e, rc, "cannot check the target's users: %s", err_text(rc)) : 0;
}

static int reply_write(void *arg, struct store_view *v)
{
    static const struct finding_type in_copy = {
        "renamed-user", FINDING_BLOCKS,
        "the target keeps this user in its old copy of that domain: move the domain there first, or run mailctl domain "
        "purge for it on the target"};
    static const struct finding_type in_use = {
        "renamed-user", FINDING_BLOCKS, "the target serves the same user under this address: remove one of the two"};
    struct users_check *k = arg;
    json_auto_t *findings = json_array();
    while (k->ids.in.n >= sizeof(uint64_t)) {
        struct store_account a;
        if (store_account_get_global(v, read_u64(&k->ids), &a))
            continue;
        const struct slice domain = address_domain(a.address);
        const struct ownership o = store_ownership(v, domain);
        const bool is_going = o.state == OWNERSHIP_INCOMING || o.state == OWNERSHIP_PURGING; /* from that copy */
        if (!slice_eq(domain, k->domain) && !is_going)
            finding_add(findings, ownership_is_elsewhere(&o) ? in_copy : in_use, a.address, domain);
    }
    json_append(k->out, findings, JSON_COMPACT);
    return 0;
}

int move_users_receive(struct pair_request *r)
{
    struct users_check k = {.ids = {.in = r->payload}, .out = &r->reply};
    k.domain = read_bytes(&k.ids, DOMAIN_BYTES_MAX);
    const int rc = k.ids.failed ? ERR_PROTOCOL : frame_sync(r->job);
    return rc ? rc : pair_job_read(r->job, reply_write, &k);
}
