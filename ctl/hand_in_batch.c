/* Sends a user's messages to the node in batches, and counts its answers. On the thread of that user's import. */
#include "base/json.h"
#include "ctl/hand_in_internal.h"
#include "ctl/import_request.h"

static void refusal_report(struct handing *x, const json_t *refusal, struct slice octets)
{
    size_t at = (size_t)json_get_int(refusal, "at");
    const char *why = json_get_string(refusal, "error");
    if (at >= json_array_size(x->told))
        return;
    for (size_t i = 0; i < at; i++)
        octets = slice_from(octets, x->pending[i].size);
    const struct pending *p = &x->pending[at];
    const struct source_text text = {
        .origin = p->origin, .octets = slice_first(octets, p->size), .time_ms = p->time_ms, .is_doubtful = true};
    handing_message_report(x, json_get_bool(refusal, "added") ? REPORT_KEYWORDS : REPORT_MESSAGE,
                           &(struct source_message){.uid = p->uid}, &text, why);
}

/* octets: those of all pending messages. */
static int batch_send_from(struct handing *x, struct slice octets)
{
    struct admin_answer a;
    if (json_array_size(x->told) == 0)
        return 0;
    int rc = handing_ask(x, json_pack("{s:O}", "messages", x->told), octets, &a);
    if (rc == 0) {
        const json_t *refused = json_object_get(a.data, "refused");
        x->h->added += number_of(&a, "added");
        x->h->present += number_of(&a, "present");
        x->h->added_bytes += number_of(&a, "bytes");
        for (size_t i = 0; i < json_array_size(refused); i++)
            refusal_report(x, json_array_get(refused, i), octets);
        admin_answer_close(&a);
    }
    json_array_clear(x->told);
    x->bytes = x->keywords = 0;
    buf_clear(&x->octets);
    arena_reset(&x->origins);
    return rc;
}

int handing_batch_send(struct handing *x)
{
    return batch_send_from(x, buf_slice(&x->octets));
}

int handing_batch_add(struct handing *x, const struct source_message *m, const struct source_text *text,
                      int64_t time_ms)
{
    unsigned keywords = import_keyword_count(m);
    size_t bytes = m->is_copy ? m->size : text->octets.n;
    bool is_full = json_array_size(x->told) == IMPORT_MESSAGES_MAX || x->keywords + keywords > IMPORT_BATCH_KEYWORDS ||
                   x->bytes + bytes > IMPORT_BATCH_BYTES;
    int rc = is_full ? handing_batch_send(x) : 0;
    if (rc)
        return rc;
    x->pending[json_array_size(x->told)] =
        (struct pending){.uid = m->uid,
                         .origin = text->origin ? arena_str(&x->origins, slice_str(text->origin)) : NULL,
                         .time_ms = text->time_ms,
                         .size = text->octets.n};
    x->keywords += keywords;
    x->bytes += bytes;
    json_array_append_new(x->told, import_message_json(x->source, m, text, time_ms));
    if (text->octets.n > IMPORT_BATCH_BYTES) /* alone, and without a copy */
        return batch_send_from(x, text->octets);
    buf_append_slice(&x->octets, text->octets);
    return 0;
}

int handing_copies_find(struct handing *x, struct source_message *m, size_t n)
{
    for (size_t at = 0; at < n && m->id; at += IMPORT_FOLLOW_MAX) {
        AUTO(admin_answer) a = {};
        json_t *ids = json_array();
        const size_t count = n - at < IMPORT_FOLLOW_MAX ? n - at : IMPORT_FOLLOW_MAX;
        for (size_t k = 0; k < count; k++)
            json_array_append_new(ids, json_integer((json_int_t)m[at + k].id));
        int rc = handing_ask(x, json_pack("{s:o}", "have", ids), slice_make(NULL, 0), &a);
        if (rc)
            return rc;
        for (size_t k = 0; k < count; k++) {
            m[at + k].size = (uint32_t)json_integer_value(json_array_get(json_object_get(a.data, "sizes"), k));
            m[at + k].is_copy = m[at + k].size > 0;
        }
    }
    return 0;
}
