#include "ctl/left_behind.h"

#include "base/hash.h"
#include "base/json.h"
#include "protocol/admin/import.h"

static void entry_add(json_t *entries, const char *key, uint64_t id, json_t *summary)
{
    if (!json_object_get(entries, key))
        json_object_set_new_nocheck(entries, key, json_copy(summary));
    json_t *entry = json_object_get(entries, key);
    id += json_get_u64(entry, "id");
    json_object_update_new(entry,
                           json_pack("{s:I, s:I}", "id", (json_int_t)id, "items", json_get_int(entry, "items") + 1));
}

void left_behind_add(struct left_behind *l, const struct report_entry *e)
{
    struct buf place = {0};
    char key[24];
    const char *folder = e->kind == REPORT_ITEM ? "/" : e->mailbox ? e->mailbox : "";
    json_auto_t *summary = report_entry_summary(e);
    buf_printf(&place, "%d\n%s\n%s\n%lld\n%llu", (int)e->kind, e->user, json_get_text(summary, "where"),
               (long long)e->time_ms, (unsigned long long)e->version);
    const uint64_t id = checksum64(buf_slice(&place));
    buf_close(&place);
    if (l->n++ == 0) {
        l->items = json_object();
        l->folders = json_object();
    }
    l->id += id;
    l->is_doubtful |= e->outlook == OUTLOOK_DOUBTFUL;
    (void)snprintf(key, sizeof key, "%llx", (unsigned long long)id);
    if (l->n <= LEFT_BEHIND_ENTRIES_MAX)
        entry_add(l->items, key, id, summary);
    const bool has_room = json_object_size(l->folders) + 2 < LEFT_BEHIND_ENTRIES_MAX || e->kind == REPORT_ITEM;
    entry_add(l->folders, has_room || json_object_get(l->folders, folder) ? folder : "", id, summary);
}

static json_t *id_json(uint64_t id)
{
    return json_sprintf("%016llx", (unsigned long long)id);
}

static bool is_among(const json_t *id, const json_t *accepted)
{
    for (size_t i = 0; i < json_array_size(accepted); i++)
        if (strstr(json_string_value(json_array_get(accepted, i)), json_string_value(id)))
            return true;
    return false;
}

json_t *left_behind_close(struct left_behind *l, const json_t *accepted)
{
    json_t *id = id_json(l->id), *entries = json_array();
    json_t *chosen = l->n <= LEFT_BEHIND_ENTRIES_MAX ? l->items : l->folders;
    JSON_EACH_MEMBER(key, entry, chosen) {
        json_object_set_new(entry, "id", id_json(json_get_u64(entry, "id")));
        if (!is_among(id, accepted) && !is_among(json_object_get(entry, "id"), accepted))
            *(strcmp(json_get_text(entry, "kind"), "item") == 0 ? &l->has_open_groupware : &l->has_open_mail) = true;
        json_array_append(entries, entry);
    }
    json_decref(l->items);
    json_decref(l->folders);
    return json_pack("{s:o, s:I, s:b, s:b, s:o}", "id", id, "items", l->n, "accepted",
                     !l->has_open_mail && !l->has_open_groupware, "doubtful", l->is_doubtful, "entries", entries);
}
