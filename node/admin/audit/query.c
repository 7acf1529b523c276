#include "node/admin/audit/query.h"

#include "base/auto.h"
#include "node/identity/access/access.h"
#include "node/admin/audit/records.h"
#include "node/admin/refusal.h"
#include "node/identity/directory/domain_tenure.h"
#include "node/core/trace/audit_event.h"
#include "protocol/admin/result.h"

#include <stdlib.h>

enum {
    STEP_RECORDS = 2000,
    ROWS_MAX = 2500,
    MATCHES_MAX = 2 * ROWS_MAX,
    ROWS_BYTES_MAX = 450 * 1000, /* as JSON they may be twice as long, and must fit into a line of the admin socket */
    ROW_OVERHEAD = 100,
};

struct audit_match {
    uint64_t id;
    uint64_t order; /* among those of one millisecond */
    int64_t time_ms;
    size_t size;
    json_t *row;
};

void audit_query_close(struct audit_query *q)
{
    for (unsigned i = 0; i < q->term_n; i++)
        keys_close(&q->terms[i]);
    for (size_t i = 0; i < q->match_n; i++)
        json_decref(q->matches[i].row);
    mem_free(q->matches);
}

/* ---- which records ---- */

static bool has_terms(const struct audit_query *q, const struct audit_record *r)
{
    unsigned missing = (1U << q->term_n) - 1;
    for (size_t at = 0; missing && at + 8 <= r->keys.n; at += 8)
        for (unsigned i = 0; i < q->term_n; i++)
            if (keys_has(&q->terms[i], get_le64(r->keys.p + at)))
                missing &= ~(1U << i);
    return missing == 0;
}

/* A record that is still in a node's trace has no logged_ms. */
static bool was_in_reach(const struct audit_query *q, struct store_view *v, const struct audit_record *r,
                         struct slice name)
{
    return access_reaches(v, q->principal, name) &&
           domain_tenure_covers(v, name, r->time_ms, r->logged_ms ? r->logged_ms : r->time_ms);
}

static bool is_visible(const struct audit_query *q, struct store_view *v, const struct audit_record *r)
{
    if (!access_is_confined(q->principal))
        return true;
    bool if_done = r->domains.n > 0 && r->domains.p[0] == 0;
    struct slice domains = slice_from(r->domains, if_done);
    if (if_done && !slice_eq(r->outcome, SLICE_LITERAL(AUDIT_DONE)) &&
        !slice_eq(r->outcome, SLICE_LITERAL(AUDIT_INCOMPLETE)))
        return false;
    for (struct slice rest = domains; rest.n > 0; rest = slice_from(rest, slice_find(rest, 0) + 1))
        if (!was_in_reach(q, v, r, slice_first(rest, slice_find(rest, 0))))
            return false;
    return domains.n > 0;
}

static bool names_user(struct slice who)
{
    return slice_find(who, '@') < who.n;
}

static bool actor_is_known(const struct audit_query *q, struct store_view *v, const struct audit_record *r)
{
    return !access_is_confined(q->principal) || (names_user(r->who) && was_in_reach(q, v, r, r->who));
}

/* An actor whom the row would hide never matches, so that a guess is not confirmed. */
static bool has_actor(const struct audit_query *q, struct store_view *v, const struct audit_record *r)
{
    return q->who.n == 0 || (slice_ieq(r->who, q->who) && (!names_user(r->who) || actor_is_known(q, v, r)));
}

static json_t *row_of(const struct audit_query *q, struct store_view *v, const struct audit_record *r, json_t *node)
{
    bool is_user = names_user(r->who);
    bool is_known = actor_is_known(q, v, r);
    AUTO_FREE char *outcome = mem_strndup(r->outcome);
    return json_pack("{s:I, s:o, s:o, s:o, s:o, s:o}", "time_ms", (json_int_t)r->time_ms, "node", node, "who",
                     admin_text(is_known || !is_user ? r->who : SLICE_LITERAL("(outside your domains)")), "command",
                     admin_text(audit_shows_detail(q->principal) ? audit_whole_command(r) : r->command), "outcome",
                     admin_text(slice_str(admin_refusal_text(outcome))), "client",
                     admin_text(is_known ? r->client : SLICE_LITERAL("")));
}

/* ---- the newest operations ---- */

static int descending(uint64_t a, uint64_t b)
{
    return (a < b) - (a > b);
}

static int by_id(const void *a, const void *b)
{
    const struct audit_match *x = a;
    const struct audit_match *y = b;
    return x->id != y->id ? descending(x->id, y->id) : descending(x->order, y->order);
}

static int newest_first(const void *a, const void *b)
{
    const struct audit_match *x = a;
    const struct audit_match *y = b;
    return x->time_ms != y->time_ms ? descending((uint64_t)x->time_ms, (uint64_t)y->time_ms)
                                    : descending(x->order, y->order);
}

/* Keeps the last record of each operation. */
static void matches_merge(struct audit_query *q)
{
    size_t n = 0;
    qsort(q->matches, q->match_n, sizeof *q->matches, by_id);
    for (size_t i = 0; i < q->match_n; i++) {
        if (n > 0 && q->matches[i].id >> AUDIT_STEP_BITS == q->matches[n - 1].id >> AUDIT_STEP_BITS)
            json_decref(q->matches[i].row);
        else
            q->matches[n++] = q->matches[i];
    }
    q->match_n = n;
}

/* Keeps what fits into an answer, newest first. From then on, older records are of no interest. */
static void matches_trim(struct audit_query *q)
{
    size_t n = 0;
    size_t bytes = 0;
    if (q->match_n == 0)
        return;
    matches_merge(q);
    qsort(q->matches, q->match_n, sizeof *q->matches, newest_first);
    while (n < q->match_n && n < ROWS_MAX && bytes + q->matches[n].size <= ROWS_BYTES_MAX)
        bytes += q->matches[n++].size;
    if (n < q->match_n) {
        q->more = true;
        q->since_ms = q->matches[n].time_ms + 1;
    }
    while (q->match_n > n)
        json_decref(q->matches[--q->match_n].row);
}

static bool matches(const struct audit_query *q, struct store_view *v, const struct audit_record *r)
{
    return r->time_ms >= q->since_ms && r->time_ms <= q->until_ms && has_terms(q, r) && has_actor(q, v, r) &&
           is_visible(q, v, r);
}

/* Takes the reference to node. */
static void match_add(struct audit_query *q, struct store_view *v, const struct audit_record *r, json_t *node)
{
    if (!q->matches)
        q->matches = mem_alloc(MATCHES_MAX * sizeof *q->matches);
    size_t size = ROW_OVERHEAD + r->who.n + r->client.n + r->command.n + r->detail.n + r->outcome.n;
    q->matches[q->match_n++] = (struct audit_match){r->id, r->seq, r->time_ms, size, row_of(q, v, r, node)};
    if (q->match_n == MATCHES_MAX)
        matches_trim(q);
}

bool audit_query_step(struct audit_query *q, struct store_view *v)
{
    struct audit_head head;
    struct audit_record r;
    store_audit_head(v, &head);
    if (q->below == 0)
        q->below = head.next;
    for (unsigned n = 0; n < STEP_RECORDS; n++) {
        if (q->below <= head.first || store_audit_get(v, --q->below, &r) || r.logged_ms < q->since_ms)
            return false;
        if (matches(q, v, &r))
            match_add(q, v, &r, admin_text(r.node));
    }
    return true;
}

void audit_query_note(struct audit_query *q, struct store_view *v, const struct trail_step *note)
{
    AUTO_ARENA arena = {};
    struct audit_record r;
    if (store_audit_covers(v, audit_note_id(&note->note), note->note.time_ms))
        return;
    audit_note_read(&note->note, &arena, &r);
    r.seq = note->order | UINT64_C(1) << 63; /* after all that are replicated */
    if (matches(q, v, &r))
        match_add(q, v, &r, admin_node_name(v, note->node));
}

json_t *audit_query_rows(struct audit_query *q, bool *more_r)
{
    json_t *rows = json_array();
    matches_trim(q);
    for (size_t i = q->match_n; i-- > 0;)
        json_array_append(rows, q->matches[i].row);
    *more_r = q->more;
    return rows;
}
