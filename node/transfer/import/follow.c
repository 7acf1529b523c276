/* Matches the source's list of messages with the message map, and says which of them need a download. The import's thread. */
#include "node/transfer/import/internal.h"

#include "store/bodies.h"

static uint64_t number_at(const json_t *array, size_t k)
{
    return (uint64_t)json_integer_value(json_array_get(array, k));
}

static void keyword_add(json_t *keywords, const json_t *line, uint64_t slot)
{
    json_t *name = json_array_get(json_object_get(line, "keywords"), slot);
    if (json_is_string(name))
        json_array_append(keywords, name);
}

/* more_at: the next element of the line's "more". */
static struct import_listed listed_read(struct importing *i, const json_t *line, size_t k, size_t *more_at)
{
    const json_t *told = json_object_get(line, "follow"),
                 *more = json_array_get(json_object_get(line, "more"), *more_at);
    json_auto_t *keywords = json_array();
    for (uint64_t bits = number_at(told, 3 * k + 2); bits; bits &= bits - 1)
        keyword_add(keywords, line, (uint64_t)__builtin_ctzll(bits));
    if (more && number_at(more, 0) == k) {
        for (size_t at = 1; at < json_array_size(more); at++)
            keyword_add(keywords, line, number_at(more, at));
        ++*more_at;
    }
    const struct import_listed listed = {
        .uid = (uint32_t)number_at(told, 3 * k),
        .flags = flag_state_of(&i->map.states, (uint32_t)number_at(told, 3 * k + 1), keywords),
        .id = number_at(json_object_get(line, "ids"), k)};
    return listed;
}

/* Without a map, only the mailbox's history tells mail that was deleted here from mail that never came. */
static int deleted_read(struct importing *i, struct uid_set *deleted)
{
    AUTO_VIEW v = nullptr;
    if (i->is_mapped || i->mirrors)
        return 0;
    int rc = import_view_open(i, &v);
    if (rc == 0 && store_changes(v, i->mailbox, 0, NULL, NULL, deleted) != 0)
        uid_set_add(deleted, 1, UINT32_MAX); /* so much was deleted that the history has been cut */
    return rc;
}

static bool listed_match(struct importing *i, const struct import_listed *listed, const struct uid_set *deleted)
{
    struct map_pair *p = import_pair_by_source_uid(i, listed->uid);
    if (!import_pair_is_own(i, p)) {
        if (listed->uid >= i->kept || !uid_set_has(deleted, listed->uid))
            return false;
        p = import_pair_add(i, 0, listed->flags);
    }
    if (p->id && p->id != listed->id)
        return false;
    import_pair_list(i, p, listed);
    return true;
}

int follow_line(struct importing *i, json_t *line, json_t **answer_r)
{
    AUTO(uid_set) deleted = {};
    size_t n = json_array_size(json_object_get(line, "follow")) / 3;
    if (!i->mailbox || !i->origin || n > IMPORT_FOLLOW_MAX)
        return err_set(&i->e, ERR_PROTOCOL, "no mailbox with source UIDs is selected, or the UID list is too long");
    if (import_source_confirm(i))
        import_pairs_index(i);
    int rc = deleted_read(i, &deleted);
    if (rc)
        return rc;
    json_t *lacks = json_array();
    bool lacks_keywords = false;
    for (size_t k = 0, more_at = 0; k < n; k++) {
        const struct import_listed listed = listed_read(i, line, k, &more_at);
        if (!listed_match(i, &listed, &deleted))
            json_array_append_new(lacks, json_integer(listed.uid));
        lacks_keywords |= i->map.keeps_dropped && import_pair_lacks_keywords(import_pair_by_source_uid(i, listed.uid));
    }
    *answer_r = json_pack("{s:o, s:b}", "lacks", lacks, "lacks_keywords", lacks_keywords);
    return 0;
}

int have_line(struct importing *i, json_t *line, json_t **answer_r)
{
    const json_t *ids = json_object_get(line, "have");
    AUTO_VIEW v = nullptr;
    struct store_message m;
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    json_t *sizes = json_array();
    for (size_t k = 0; k < json_array_size(ids) && k < IMPORT_FOLLOW_MAX; k++) {
        bool has = import_message_by_id(i, v, number_at(ids, k), &m) && blob_has(i->services->blobs, &m.hash);
        json_array_append_new(sizes, json_integer(has ? (json_int_t)m.size : 0));
    }
    *answer_r = json_pack("{s:o}", "sizes", sizes);
    return 0;
}
