/* Decides whether a repeated import applies the source's deletions and flag changes to a mailbox, and reports it if not. A message
 * that the source lacks was either deleted there, or lost by a bad copy. On the thread of that user's import. */
#include "ctl/hand_in_internal.h"

#include <stdio.h>

struct survey {
    json_int_t missing, last_missing;
    bool is_large;
};

/* Tells the node which UIDs below `next` the source has: those of its first `known` messages. */
static int survey_take(struct handing *x, uint32_t next, size_t known, struct survey *survey_r)
{
    const struct source_message *message = x->source->message;
    uint32_t from = 1;
    for (size_t at = 0; at < known;) {
        struct admin_answer a;
        json_t *uids = json_array();
        while (at < known && json_array_size(uids) < IMPORT_FOLLOW_MAX)
            json_array_append_new(uids, json_integer(message[at++].uid));
        uint32_t to = at == known ? next - 1 : message[at - 1].uid;
        json_t *line = json_pack("{s:o, s:I, s:I}", "survey", uids, "from", (json_int_t)from, "to", (json_int_t)to);
        int rc = handing_ask(x, line, slice_make(NULL, 0), &a);
        if (rc)
            return rc;
        *survey_r = (struct survey){.missing = json_integer_value(json_object_get(a.data, "missing")),
                                    .last_missing = json_integer_value(json_object_get(a.data, "last_missing")),
                                    .is_large = json_is_true(json_object_get(a.data, "large"))};
        admin_answer_close(&a);
        from = to + 1;
    }
    return 0;
}

static void kept_report(struct handing *x, enum report_kind kind, json_int_t missing, json_int_t stored,
                        const char *why)
{
    char text[512];
    snprintf(text, sizeof text,
             "the source lacks %lld of the %lld message%s imported earlier, %s: no deletions or flag changes are "
             "applied%s",
             missing, stored, stored == 1 ? "" : "s", why,
             kind == REPORT_DELETIONS
                 ? ". Import a complete copy, or add --allow-deletions if this mail was deleted from this source"
                 : "");
    x->h->not_removed += missing;
    handing_report(x, (struct report_entry){.kind = kind, .reason = text});
}

void handing_empty_report(struct handing *x, const json_t *target)
{
    json_int_t stored = json_integer_value(json_object_get(target, "mirrored"));
    if (stored)
        kept_report(x, REPORT_NOTE, stored, stored,
                    "and an empty folder cannot be told from an unreadable or other one");
}

int handing_deletions_check(struct handing *x, const json_t *target, size_t known, bool *follows_r)
{
    const struct source *s = x->source;
    const json_t *mirrored = json_object_get(target, "mirrored");
    struct survey survey = {0};
    *follows_r = false;
    if (known == 0 || !json_is_true(json_object_get(target, "follows")))
        return 0;
    if (!mirrored) {
        handing_report(x, (struct report_entry){.kind = REPORT_DELETIONS,
                                                .reason =
                                                    "this node runs a release that cannot check deletions, so no "
                                                    "deletions or flag changes are applied: upgrade and restart it"});
        return 0;
    }
    int rc = survey_take(x, (uint32_t)json_integer_value(json_object_get(target, "next")), known, &survey);
    if (rc)
        return rc;
    bool is_unfit = s->is_incomplete || x->run.is_stale;
    bool looks_cut = s->cut_uid && survey.last_missing >= s->cut_uid;
    bool is_allowed = json_is_true(json_object_get(x->h->o->args, "allow_deletions"));
    *follows_r = !is_unfit && (is_allowed || (!looks_cut && !survey.is_large));
    if (*follows_r || survey.missing == 0)
        return 0;
    kept_report(x, is_unfit ? REPORT_NOTE : REPORT_DELETIONS, survey.missing, json_integer_value(mirrored),
                s->is_incomplete  ? "and is incomplete"
                : x->run.is_stale ? "and is an older copy"
                : looks_cut       ? "and looks like a partial copy"
                                  : "which is much of the mailbox or of its oldest mail");
    return 0;
}
