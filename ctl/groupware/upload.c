#include "ctl/groupware/upload.h"

#include "base/hash.h"
#include "base/json.h"
#include "protocol/admin/import.h"
#include "protocol/itip/meeting.h"

#include <stdio.h>

static json_t *ask(struct upload *u, json_t *line, struct slice data)
{
    json_t *answer = NULL;
    if (u->status)
        json_decref(line);
    else
        u->status = u->ask(u, line, data, &answer);
    return answer;
}

/* 0 only for an empty text. */
static json_int_t digest(struct slice text)
{
    return text.n ? (json_int_t)(checksum64(text) >> 1 | 1) : 0;
}

static json_int_t member_digest(const json_t *entry, const char *name)
{
    return digest(json_get_slice(entry, name));
}

void upload_skip(struct upload *u, const char *what, const char *reason)
{
    u->counts.skipped++;
    u->leave(u, what, reason);
}

void upload_omit(struct upload *u, const char *what, const char *reason)
{
    if (u->is_job)
        u->leave(u, what, reason);
    else
        u->report(u, true, what, reason);
}

static void flush(struct upload *u)
{
    if (!u->batch)
        return;
    json_auto_t *answer = ask(u, json_pack("{s:o}", "items", u->batch), buf_slice(&u->data));
    for (size_t i = 0; answer && i < json_array_size(u->labels); i++) {
        const json_t *result = json_array_get(json_object_get(answer, "results"), i);
        const char *label = json_string_value(json_array_get(u->labels, i));
        const json_int_t outcome = json_integer_value(result);
        u->counts.added += outcome == IMPORT_ITEM_ADDED;
        u->counts.changed += outcome == IMPORT_ITEM_CHANGED;
        u->counts.present += outcome == IMPORT_ITEM_PRESENT;
        u->counts.kept += outcome == IMPORT_ITEM_KEPT;
        if (outcome == IMPORT_ITEM_KEPT)
            u->report(u, true, label, "left as it is, because it was changed or deleted on this cluster");
        if (outcome == IMPORT_ITEM_CHANGED &&
            json_is_true(json_array_get(json_object_get(answer, "replaces_answers"), i)))
            u->report(u, true, label, "--overwrite replaces the answers that attendees have given on this cluster");
        if (outcome == 0)
            upload_skip(u, label, json_is_string(result) ? json_string_value(result) : "refused");
    }
    json_decref(u->labels);
    u->batch = u->labels = NULL;
    buf_truncate(&u->data, 0);
}

bool upload_collection(struct upload *u, struct upload_collection c)
{
    struct buf key = {0};
    const char *name = u->into ? u->into : c.is_default ? "" : c.name;
    buf_printf(&key, "%d %s\n%s", u->is_contacts, c.key ? c.key : "", c.key && !u->into ? "" : name);
    const json_int_t id = digest(buf_slice(&key));
    buf_close(&key);
    if (u->collection == (uint64_t)id)
        return !u->status;
    flush(u);
    json_t *answer =
        ask(u,
            json_pack("{s:I, s:b, s:o*, s:o*, s:b, s:b}", "collection", id, "contacts", u->is_contacts, "name",
                      json_string(name), "color", json_string(c.color), "dry", u->is_dry, "overwrite", u->overwrites),
            SLICE_LITERAL(""));
    const char *refusal = json_get_string(answer, "refusal");
    if (refusal)
        upload_skip(u, name, refusal);
    u->collection = answer && !refusal ? (uint64_t)id : 0;
    json_decref(answer);
    return u->collection != 0;
}

static json_t *unknown_select(struct upload *u, const json_t *entries)
{
    json_t *wanted = json_array();
    for (size_t first = 0, n = 0; first < json_array_size(entries); first += n) {
        json_t *versions = json_array();
        for (n = 0; n < IMPORT_FOLLOW_MAX && first + n < json_array_size(entries); n++) {
            const json_t *entry = json_array_get(entries, first + n);
            json_array_append_new(versions,
                                  json_pack("[I, I]", member_digest(entry, "id"), member_digest(entry, "version")));
        }
        json_auto_t *answer = ask(u, json_pack("{s:o}", "versions", versions), SLICE_LITERAL(""));
        for (size_t i = 0; answer && i < n; i++)
            if (json_is_true(json_array_get(json_object_get(answer, "known"), i)))
                u->counts.present++;
            else
                json_array_append(wanted, json_array_get(entries, first + i));
    }
    return wanted;
}

void upload_gone(struct upload *u, const char *name, const json_t *entries)
{
    char note[128];
    for (size_t i = 0; i < json_array_size(entries); i++)
        json_decref(ask(u,
                        json_pack("{s:[[I, i]], s:b}", "versions", member_digest(json_array_get(entries, i), "id"), 0,
                                  "gone", true),
                        SLICE_LITERAL("")));
    (void)snprintf(note, sizeof note, "items that the server still lists, but has deleted: %zu",
                   json_array_size(entries));
    u->report(u, true, name, note);
}

static json_t *label_of(const char *origin, const struct interchange_item *item)
{
    AUTO_BUF b = {};
    const struct slice title = slice_first(item->title, 80), uid = slice_first(item->uid, 120);
    buf_append_str(&b, origin ? origin : "");
    if (item->line)
        buf_printf(&b, ", line %u", item->line);
    if (title.n)
        buf_printf(&b, ", \"%.*s\"", (int)title.n, (const char *)title.p);
    if (uid.n)
        buf_printf(&b, " (UID %.*s)", (int)uid.n, (const char *)uid.p);
    return json_string_nocheck(buf_terminate(&b));
}

static void batch_add(struct upload *u, json_t *row, json_t *label, struct slice text)
{
    if (json_array_size(u->batch) == IMPORT_ITEMS_MAX || buf_len(&u->data) + text.n > IMPORT_ITEMS_BYTES)
        flush(u);
    if (!u->batch) {
        u->batch = json_array();
        u->labels = json_array();
    }
    json_array_append_new(u->batch, row);
    json_array_append(u->labels, label);
    buf_append_slice(&u->data, text);
}

/* Files can overlap. Of a server's items with one UID the node chooses, which also knows those of earlier passes. */
void upload_item(struct upload *u, const json_t *entry, const char *origin, const struct interchange_item *item)
{
    if (u->status)
        return;
    json_auto_t *label = label_of(origin, item);
    const json_int_t key = entry ? member_digest(entry, "id") : digest(item->uid);
    const uint64_t place = (u->collection ^ (uint64_t)digest(item->uid)) | 1, sum = checksum64(item->text);
    uint64_t earlier;
    AUTO_ARENA a = {};
    const struct slice text = interchange_fit(&a, itip_shrink(&a, item->text));
    if (entry && number_map_get(&u->sent, place, NULL))
        flush(u);
    if (item->refusal || text.n > IMPORT_ITEMS_BYTES)
        upload_skip(u, json_string_value(label), item->refusal ? item->refusal : "it is larger than 1 MiB");
    else if (number_map_add(&u->sent, place, sum) || entry)
        batch_add(u, json_pack("[I, I, I]", key, member_digest(entry, "version"), (json_int_t)text.n), label, text);
    else if (number_map_get(&u->sent, place, &earlier) && earlier != sum)
        upload_skip(u, json_string_value(label), "the source has another item with the same UID");
}

static void prune(struct upload *u, const char *name)
{
    flush(u);
    if (u->deletions == DELETE_NONE)
        return;
    json_auto_t *answer = ask(u, json_pack("{s:b}", "prune", u->deletions == DELETE_ANY), SLICE_LITERAL(""));
    u->counts.removed += json_get_int(answer, "removed");
    if (json_get_int(answer, "withheld"))
        u->report(u, false, name,
                  "the source lacks many of the items imported earlier: add --allow-deletions if they were deleted");
}

int upload_sync(struct upload *u, struct upload_collection c, struct upload_server *s)
{
    if (u->only_checks || !upload_collection(u, c))
        return 0;
    json_auto_t *entries = json_array();
    int rc = s->list(s, entries);
    const bool is_partial = web_can_continue(s->web, rc);
    if (is_partial)
        upload_skip(u, c.name, s->web->e->text);
    json_auto_t *wanted = unknown_select(u, entries);
    if (rc == 0 || is_partial)
        rc = s->fetch(s, wanted, json_array_size(entries));
    if (rc == 0 && !is_partial)
        prune(u, c.name);
    return rc;
}

json_t *upload_lookup(struct upload *u, const char *kind, const char *name)
{
    return ask(u, json_pack("{s:s}", kind, name), SLICE_LITERAL(""));
}

int upload_end(struct upload *u)
{
    flush(u);
    u->collection = 0;
    number_map_close(&u->sent);
    buf_close(&u->data);
    return u->status;
}
