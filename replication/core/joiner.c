/* A node that joins, on its own side: it makes its key, finds a member that knows the token, and says by which certificate it
 * will be known. The key never leaves it. */
#include "base/split.h"
#include "replication/core/core.h"

#include "replication/joining.h"

enum { MEMBER_MS = 5000, ANSWER_MS = 20000, DEAD_MS = 10000, CONFIG_MAX = 64 * 1024 };

struct joiner {
    struct loop loop;
    struct link_identity id;
    struct link *link;
    uv_timer_t timer;
    const char *data_dir, *name, *pair, *address;
    struct buf *config; /* not NULL: it only asks for that, with an empty name and no certificate */
    int status;         /* of the last member that was asked */
    bool answered;
    unsigned format_min;
    enum { FORMAT_UNKNOWN, FORMAT_PROBING, FORMAT_LIVE } format; /* of the member that is asked */
    struct err_detail *e;
};

static void over(struct joiner *j)
{
    if (j->link)
        link_close(&j->link);
    if (!uv_is_closing((uv_handle_t *)&j->timer))
        uv_close((uv_handle_t *)&j->timer, NULL);
    loop_stop(&j->loop);
}

static void fail(struct joiner *j, int status, const char *text)
{
    j->status = err_set(j->e, status, "%s", text);
    over(j);
}

/* What join.c's answer holds, into DIR/node. */
static int welcome_take(struct joiner *j, struct reader *in)
{
    struct roster roster = {0};
    struct seal_keys keys = {0};
    struct identity_new n = {
        .cluster_id = read_u64(in), .name = j->name, .pair = j->pair, .roster = &roster, .keys = &keys};
    n.node_id = read_u64(in);
    int rc = roster_read(read_bytes(in, ROSTER_TEXT_MAX), &roster);
    if (rc == 0)
        rc = seal_keys_read(read_bytes(in, ROSTER_TEXT_MAX), &keys);
    if (rc != 0 || in->failed || n.cluster_id == 0 || n.node_id == 0)
        rc = err_set(j->e, ERR_PROTOCOL,
                     "cannot parse the cluster's response: install the cluster's version on this node");
    else
        rc = identity_write(j->data_dir, &n, j->e);
    mem_wipe(&keys, sizeof keys);
    return rc;
}

static void answered(void *arg, int status, struct slice payload)
{
    struct joiner *j = arg;
    struct reader in = {.in = payload};
    j->answered = true;
    if (status != 0) {
        fail(j, status,
             "the connection closed before the cluster responded: if `mailctl node list` shows this node as invited, "
             "create a new token with `mailctl node add`");
        return;
    }
    int said = (int)(int32_t)read_u32(&in);
    char *text = mem_strndup(read_bytes(&in, 511));
    if (said != 0 || in.failed) {
        fail(j, said ? said : ERR_PROTOCOL, text);
    } else if (j->config) {
        buf_append_slice(j->config, read_bytes(&in, CONFIG_MAX));
        j->status = 0;
        over(j);
    } else {
        j->status = welcome_take(j, &in);
        over(j);
    }
    mem_free(text);
}

static void dial(struct joiner *j);

/* The hello of an earlier release does not state its active format. But a member rejects a build that lacks that format, so the
 * next hello claims to be too old: if it is accepted, the cluster is. */
static void format_probe(struct joiner *j, const struct link_hello *hello)
{
    if (j->format == FORMAT_PROBING) {
        j->answered = true;
        j->status = err_set(j->e, ERR_VERSION,
                            "the cluster runs %s with a data format before that of 0.8.0, which " MERLION_VERSION
                            " cannot join: upgrade and finalize the cluster first, or install its version on this node",
                            hello->version);
        over(j);
        return;
    }
    j->format = FORMAT_PROBING;
    j->id.format_max = j->format_min - 1;
    link_close(&j->link);
    dial(j);
}

static void up(void *arg, struct link *l, const struct link_hello *hello)
{
    struct joiner *j = arg;
    struct pin pin = {0};
    struct buf b = {0};
    if (hello->format_max <= j->format_min && j->format != FORMAT_LIVE) {
        format_probe(j, hello);
        return;
    }
    int rc = j->config ? 0 : identity_pair_pin(j->pair, &pin);
    buf_put_bytes(&b, slice_str(j->name));
    buf_append(&b, &pin, sizeof pin);
    if (rc == 0)
        rc = link_request(l, LINK_JOIN, buf_slice(&b), (struct slice){NULL, 0}, ANSWER_MS, answered, j);
    buf_close(&b);
    if (rc != 0)
        fail(j, rc, "the new certificate is unusable");
}

/* A member that does not know the token goes on with certificates, and has none that this side would take. */
static void failed(void *arg, struct link *l, int status, const char *why)
{
    struct joiner *j = arg;
    char text[256];
    (void)l;
    if (status == ERR_VERSION && j->format == FORMAT_PROBING) { /* the link dials again */
        j->format = FORMAT_LIVE;
        j->id.format_max = store_format_newest;
    } else if (status == ERR_PROTOCOL || status == ERR_DENIED) {
        fail(j, ERR_DENIED, JOIN_TOKEN_UNKNOWN);
    } else {
        snprintf(text, sizeof text, "no cluster member is reachable: %s", why);
        fail(j, status, text);
    }
}

static void late(uv_timer_t *t)
{
    struct joiner *j = t->data;
    if (!j->answered && !(j->link && (link_is_up(j->link) || link_used_lookup(j->link))))
        fail(j, ERR_TIMEOUT, "no cluster member is reachable");
}

static void dial(struct joiner *j)
{
    static const struct link_events events = {.up = up};
    j->link = link_dial(&j->loop.uv, &j->id, LINK_CONTROL, 0, j->address, DEAD_MS, &events, j);
    link_set_failed(j->link, failed, j);
}

static int member_ask(struct joiner *j, const char *address)
{
    int rc = loop_init(&j->loop, "join");
    if (rc != 0)
        return rc;
    j->status = ERR_TIMEOUT;
    loop_timer_init(&j->loop.uv, &j->timer, j);
    uv_timer_start(&j->timer, late, MEMBER_MS, 0);
    j->address = address;
    j->format = FORMAT_UNKNOWN;
    j->id.format_max = store_format_newest;
    dial(j);
    loop_run(&j->loop);
    loop_close(&j->loop);
    return j->status;
}

static struct slice addresses_of(const struct identity_token *t)
{
    struct slice all = slice_str(t->addresses);
    return slice_istarts(all, SLICE_LITERAL(JOIN_TOKEN_NAME_PREFIX)) ? slice_from(all, slice_find(all, ',') + 1) : all;
}

static int next_member_ask(struct joiner *j, struct slice *addresses)
{
    char address[256];
    struct slice one = split_next(addresses, ',');
    snprintf(address, sizeof address, "%.*s", (int)one.n, (const char *)one.p);
    return member_ask(j, address);
}

/* One after the other, until one has an answer of its own. */
static int members_ask(struct joiner *j, const struct identity_token *t)
{
    int rc = err_set(j->e, ERR_INVALID, "the join token has no address");
    for (struct slice rest = addresses_of(t); rest.n && !j->answered;)
        rc = next_member_ask(j, &rest);
    return rc;
}

/* The first of the most frequent ones, so that one node that differs does not pass its mistake on. Empty if all are. */
static struct slice most_frequent(const struct buf *texts, unsigned n)
{
    struct slice best = {0};
    unsigned most = 0;
    for (unsigned i = 0; i < n; i++) {
        unsigned count = 0;
        for (unsigned k = i; k < n && buf_len(&texts[i]); k++)
            count += slice_eq(buf_slice(&texts[i]), buf_slice(&texts[k]));
        best = count > most ? buf_slice(&texts[i]) : best;
        most = count > most ? count : most;
    }
    return best;
}

static int configs_ask(struct joiner *j, const struct identity_token *t, struct buf *out)
{
    struct buf texts[REPLICATION_MEMBERS_MAX] = {0};
    unsigned n = 0;
    bool any_answered = false;
    int rc = err_set(j->e, ERR_INVALID, "the join token has no address");
    for (struct slice rest = addresses_of(t); rest.n && n < REPLICATION_MEMBERS_MAX; n++) {
        j->config = &texts[n];
        j->answered = false;
        rc = next_member_ask(j, &rest);
        any_answered = any_answered || j->answered;
    }
    struct slice best = most_frequent(texts, n);
    buf_append_slice(out, best);
    if (best.n)
        rc = 0;
    else if (any_answered && rc != ERR_VERSION)
        rc = err_set(j->e, ERR_UNAVAILABLE, "no member shares its configuration: those that answer serve no clients");
    for (unsigned i = 0; i < n; i++)
        buf_close(&texts[i]);
    j->config = NULL;
    return rc;
}

int replication_config_fetch(const char *token, struct buf *out, struct err_detail *e)
{
    struct joiner j = {.name = "", .format_min = STORE_FORMAT_LIVE, .e = e};
    struct identity_token t;
    int rc = identity_token_read(token, &t, e);
    if (rc == 0)
        rc = identity_joiner_make(&t, &j.id, e);
    if (rc == 0)
        rc = configs_ask(&j, &t, out);
    identity_close(&j.id);
    mem_wipe(&t, sizeof t);
    return rc;
}

int replication_join(const char *data_dir, const char *name, const char *token, unsigned format_min,
                     struct err_detail *e)
{
    struct joiner j = {.data_dir = data_dir, .name = name, .format_min = format_min, .e = e};
    struct identity_token t;
    char *pair = NULL;
    if (replication_is_member(data_dir))
        return err_set(e, ERR_EXISTS, "%s/node: this node already belongs to a cluster", data_dir);
    int rc = identity_token_read(token, &t, e);
    if (rc == 0)
        rc = identity_pair_make(NULL, &pair, e);
    if (rc == 0)
        rc = identity_joiner_make(&t, &j.id, e);
    if (rc == 0) {
        j.pair = pair;
        rc = members_ask(&j, &t);
    }
    if (rc == 0)
        identity_token_keep(data_dir, &t);
    identity_close(&j.id);
    mem_wipe(&t, sizeof t);
    identity_secret_free(pair);
    return rc;
}
