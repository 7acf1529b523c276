/* Repeated imports by mailctl before 0.6.0, which names no source and so has no message map. It mirrors a mailbox that only imports
 * have changed, one range of UIDs at a time. The import's thread. */
#include "base/json.h"
#include "node/transfer/import/internal.h"

struct range {
    struct importing *i;
    const struct import_listed *listed; /* by ascending UID */
    size_t n, at;
    struct store_mailbox mailbox;
    struct import_loss loss;
    struct flag_changes changes;
    struct uid_set missing;
};

static bool message_compare(void *arg, const struct store_message *m)
{
    struct range *r = arg;
    while (r->at < r->n && r->listed[r->at].uid < m->uid)
        r->at++;
    const bool is_missing = r->at == r->n || r->listed[r->at].uid != m->uid;
    import_loss_count(&r->loss, m->uid, m->added, is_missing);
    if (is_missing)
        uid_set_add(&r->missing, m->uid, m->uid);
    else if (r->listed[r->at].flags != flag_state_stored(&r->i->map.states, &r->mailbox, m))
        flag_changes_add(&r->changes, m->uid, r->listed[r->at].flags);
    return true;
}

static int range_compare(struct range *r, const json_t *line)
{
    struct store_view *v;
    const json_int_t from = json_get_int(line, "from");
    const json_int_t to = json_get_int(line, "to");
    if (!r->i->mailbox || from < 1 || to < from || to > UINT32_MAX)
        return err_set(&r->i->e, ERR_PROTOCOL, "no mailbox is selected, or the UID range is invalid");
    int rc = import_mailbox_view(r->i, &v, &r->mailbox);
    if (rc)
        return rc;
    r->loss = from == 1 ? (struct import_loss){0} : r->i->loss;
    store_message_each(v, r->i->mailbox, (uint32_t)from, (uint32_t)to, message_compare, r);
    store_view_close(&v);
    return 0;
}

static void range_close(struct range *r)
{
    mem_free(r->changes.items);
    uid_set_close(&r->missing);
}

int survey_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const json_t *uids = json_object_get(line, "survey");
    struct import_listed *listed = mem_zalloc((json_array_size(uids) + 1) * sizeof *listed);
    struct range r = {.i = i, .listed = listed, .n = json_array_size(uids)};
    for (size_t k = 0; k < r.n; k++)
        listed[k].uid = (uint32_t)json_integer_value(json_array_get(uids, k));
    int rc = range_compare(&r, line);
    i->loss = r.loss;
    if (rc == 0)
        *answer_r = json_pack("{s:I, s:I, s:b}", "missing", (json_int_t)r.loss.missing, "last_missing",
                              (json_int_t)r.loss.last_missing, "large", import_loss_is_large(&r.loss));
    range_close(&r);
    mem_free(listed);
    return rc;
}

int import_mirror(struct importing *i, const json_t *line, const struct import_listed *listed, size_t n, json_t *answer)
{
    struct range r = {.i = i, .listed = listed, .n = n};
    if (!i->mirrors || !json_get_bool(line, "follows"))
        return 0;
    int rc = range_compare(&r, line);
    const json_int_t missing = (json_int_t)uid_set_count(&r.missing);
    if (rc == 0 && !i->dry)
        rc = import_flags_apply(i, &r.changes, r.mailbox.highest_modseq);
    if (rc == 0 && !i->dry)
        rc = import_expunge(i, &r.missing);
    if (rc == 0)
        json_object_update_new(answer, json_pack("{s:I, s:I, s:b}", "changed", (json_int_t)r.changes.n, "expunged",
                                                 missing, "follows", true));
    range_close(&r);
    return rc;
}
