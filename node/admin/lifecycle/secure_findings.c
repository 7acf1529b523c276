/* The findings of `user secure`, stored as a JSON array of {kind, name, value}. Main loop. */
#include "node/admin/lifecycle/secure_findings.h"

#include "base/json.h"

#include <stdlib.h>

#define FINDINGS_ATTRIBUTE "secured.findings"

void secure_findings_load(struct lifecycle *l)
{
    struct slice stored = lifecycle_attribute(l, FINDINGS_ATTRIBUTE);
    json_t *found = account_logs_in(l->account.state) ? NULL : json_parse(stored, JSON_ALLOW_NUL);
    json_object_set_new(admin_result(l->call), "found_earlier", found ? found : json_array());
}

struct findings {
    struct buf text; /* without the closing bracket */
    json_t *seen;    /* the texts of the elements, as keys */
};

/* kind: NULL if the element is a whole finding, and not just its name. */
static void finding_add(struct findings *f, const char *kind, json_t *element)
{
    json_auto_t *finding =
        kind ? json_pack("{s:s, s:O, s:s}", "kind", kind, "name", element, "value", "") : json_incref(element);
    char *text = json_dumps(finding, JSON_COMPACT);
    if (text && !json_object_get(f->seen, text) && buf_len(&f->text) + strlen(text) + 2 <= ATTRIBUTE_VALUE_MAX) {
        json_object_set_new(f->seen, text, json_true());
        buf_append_byte(&f->text, buf_len(&f->text) ? ',' : '[');
        buf_append_str(&f->text, text);
    }
    free(text);
}

static void findings_add(struct findings *f, const char *kind, const json_t *elements)
{
    for (size_t i = 0; i < json_array_size(elements); i++)
        finding_add(f, kind, json_array_get(elements, i));
}

Merlion__Command *secure_findings_save(struct lifecycle *l)
{
    const json_t *report = admin_result(l->call);
    const json_t *removed = json_object_get(report, "removed");
    const json_t *targets = json_object_get(report, "identity_targets");
    size_t count = 1 + json_array_size(removed) + json_array_size(targets); /* only these grow during a run */
    if (count == l->findings_saved)
        return NULL;
    l->findings_saved = count;

    struct findings f = {.seen = json_object()};
    if (json_is_string(json_object_get(report, "script")))
        finding_add(&f, "active-script", json_object_get(report, "script"));
    findings_add(&f, "forward", json_object_get(report, "forward"));
    findings_add(&f, "identity-target", targets);
    findings_add(&f, NULL, json_object_get(report, "found_earlier"));
    findings_add(&f, NULL, removed);
    if (buf_len(&f.text))
        buf_append_byte(&f.text, ']');
    Merlion__Command *command = NULL;
    if (!slice_eq(buf_slice(&f.text), lifecycle_attribute(l, FINDINGS_ATTRIBUTE)))
        command = lifecycle_set(l, lifecycle_attributes(l), FINDINGS_ATTRIBUTE, buf_slice(&f.text));
    buf_close(&f.text);
    json_decref(f.seen);
    return command;
}
