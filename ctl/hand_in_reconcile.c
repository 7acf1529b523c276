/* The end of a user's import: decides for each mailbox whether the source's flag changes and deletions are applied, and reports every
 * difference that remains. A message that the source lacks was either deleted there, or lost by a bad copy. On the thread of that
 * user's import. */
#include "ctl/hand_in_internal.h"
#include "protocol/imap/text.h"

#include <stdio.h>
#include <sys/stat.h>

/* The answer to "reconcile" (protocol/admin/import.h). */
struct comparison {
    json_int_t flags, conflicts, stored, missing, last_missing, lost, changed_here, unclear, local;
    json_int_t flags_id, first_flags;
    int is_large, is_recognized, is_removed;
};

/* Why a mailbox's deletions are not applied. */
struct hold {
    const char *why; /* NULL: they are */
    bool is_final;   /* not even with --allow-deletions */
    bool is_urgent;  /* the source looks damaged, so every run fails, not only the last */
    bool spares_flags;
};

static int compare(struct handing *x, bool applies, bool deletes, struct comparison *c)
{
    AUTO(admin_answer) a = {};
    json_t *line = json_pack("{s:s, s:b, s:b, s:b, s:b}", "reconcile", x->run.box->name, "gone", x->run.is_gone,
                             "overwrite", handing_option(x, "allow_deletions"), "apply", applies, "deletions", deletes);
    int rc = handing_ask(x, line, slice_make(NULL, 0), &a);
    if (rc)
        return rc;
    rc = json_unpack(a.data, "{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:b, s:b}", "flags", &c->flags,
                     "conflicts", &c->conflicts, "stored", &c->stored, "missing", &c->missing, "last_missing",
                     &c->last_missing, "lost", &c->lost, "changed_here", &c->changed_here, "unclear", &c->unclear,
                     "local", &c->local, "large", &c->is_large, "recognized", &c->is_recognized, "removed",
                     &c->is_removed);
    c->flags_id = number_of(&a, "flags_id");
    c->first_flags = number_of(&a, "first_flags");
    return rc ? err_set(&x->h->e, ERR_PROTOCOL, "the node's comparison is malformed") : 0;
}

static struct hold hold_of(const struct handing *x, const struct comparison *c)
{
    const struct mailbox_run *r = &x->run;
    const bool is_imap = hand_in_is_imap(x->h->who);
    if (r->is_incomplete || r->is_stale)
        return (struct hold){r->is_stale ? "and is an older copy" : "and is incomplete", .is_final = true,
                             .spares_flags = is_imap && !r->is_stale && !r->is_gone};
    if (!is_imap && !c->is_recognized && (c->missing || r->is_gone))
        return (struct hold){"and may be another source at the same path", .is_final = true};
    if (c->lost == 0 || handing_option(x, "allow_deletions"))
        return (struct hold){0};
    if (r->is_gone)
        return (struct hold){.why = "because the folder is gone"};
    if (!r->uidvalidity && !r->is_empty)
        return (struct hold){.why = "judging by their content"};
    if (c->missing == c->stored)
        return (struct hold){.why = "which is all of them"};
    if (r->cut_uid && c->last_missing >= r->cut_uid)
        return (struct hold){"and looks like a partial copy", .is_urgent = true};
    if (c->changed_here || c->conflicts)
        return (struct hold){"but the mailbox is already in use on this cluster", .spares_flags = !c->is_large};
    return (struct hold){c->is_large ? "which is much of the mailbox or of its oldest mail" : NULL, .is_urgent = true};
}

static void hold_report(struct handing *x, const struct hold *hold, const struct comparison *c)
{
    char text[512];
    snprintf(text, sizeof text,
             "the source lacks %lld of the %lld message%s imported earlier, %s: no deletions%s are applied. Import a "
             "complete copy, or %s if this mail was deleted from this source",
             c->missing, c->stored, c->stored == 1 ? "" : "s", hold->why, hold->spares_flags ? "" : " or flag changes",
             hold->is_final ? "use a mail client" : "add --allow-deletions");
    bool fails = hold->is_urgent || x->source->config.last;
    handing_report(x, (struct report_entry){.kind = fails ? REPORT_DELETIONS : REPORT_NOTE, .reason = text});
}

static void remainder_report(struct handing *x, const struct hold *hold, const struct comparison *c)
{
    const bool is_last = x->source->config.last, is_held = hold->why && c->missing;
    const enum report_kind kind = is_last ? REPORT_DIFFERENCES : REPORT_NOTE;
    json_int_t unclear = c->unclear;
    if (x->run.is_empty && !c->is_recognized && c->local == x->run.mirrored)
        unclear += c->local; /* an empty folder has nothing by which to recognize its source */
    x->h->not_removed += c->missing + unclear;
    x->h->differences += c->missing + unclear + c->flags + c->conflicts;
    x->h->changed_here += c->changed_here;
    if (is_held)
        hold_report(x, hold, c);
    else
        handing_count_report(x, kind, c->flags + c->missing,
                             hold->why ? "with other flags than in the source, which is older or incomplete"
                                       : "whose flags or keywords could not be changed");
    handing_count_report(x, kind, c->conflicts,
                         "with other flags than in the source, changed on either side: --allow-deletions applies the "
                         "source's");
    handing_count_report(x, kind, unclear,
                         "not in the source, but possibly imported from it earlier: if so, delete such mail with a "
                         "mail client");
    handing_count_report(x, REPORT_NOTE, is_last ? c->changed_here : 0,
                         "flagged, moved or deleted on this cluster: these changes are kept");
    handing_count_report(x, REPORT_NOTE, is_last ? c->local + c->unclear - unclear : 0,
                         "added on this cluster or by another source: kept");
}

/* The mailbox has refused keywords, which the operator may accept. A comparison cannot tell these from changes that the next run would
 * apply, so it lists both. With --accept, that list decides instead of the number of differences. */
static void flags_leave(struct handing *x, const struct comparison *c)
{
    char text[100];
    snprintf(text, sizeof text, "%lld message%s whose flags or keywords %s", c->flags,
             c->flags == 1 ? "" : "s from this one on", x->dry ? "differ" : "could not be changed");
    handing_report(x, (struct report_entry){.kind = REPORT_DIFFERENCES,
                                            .outlook = x->dry ? OUTLOOK_DOUBTFUL : OUTLOOK_LASTING,
                                            .version = (uint64_t)c->flags_id,
                                            .uid = (uint32_t)c->first_flags,
                                            .reason = text});
    x->h->differences -= json_object_get(x->h->o->args, "accept") ? c->flags : 0;
}

int handing_keywords_retry(struct handing *x)
{
    struct comparison c = {0};
    int rc = compare(x, true, false, &c);
    x->h->differences += c.flags;
    if (rc == 0 && c.flags)
        flags_leave(x, &c);
    return rc;
}

static int mailbox_reconcile(struct handing *x)
{
    struct comparison before = {0};
    int rc = handing_interrupted(x);
    if (rc || (rc = compare(x, false, false, &before)) != 0)
        return rc;
    const struct hold hold = hold_of(x, &before);
    struct comparison after = before;
    bool applies = (!hold.why || hold.spares_flags) && (before.flags || before.missing || x->run.is_gone);
    if (applies && x->dry) {
        if (before.flags_id && handing_option(x, "compare") && json_object_get(x->h->o->args, "accept"))
            flags_leave(x, &before);
        after.flags = 0;
        after.missing = hold.why ? after.missing : 0;
    } else if (applies && (rc = compare(x, true, !hold.why, &after)) != 0) {
        return rc;
    }
    x->h->changed += before.flags > after.flags ? before.flags - after.flags : 0;
    x->h->removed += before.missing - after.missing;
    if (applies && !x->dry && after.flags_id && x->source->config.last) {
        flags_leave(x, &after);
        x->h->differences += after.flags;
        after.flags = 0;
    }
    remainder_report(x, &hold, &after);
    if (x->run.is_gone)
        handing_report(
            x, (struct report_entry){.kind = REPORT_NOTE,
                                     .reason = after.is_removed
                                                   ? "imported earlier, but not in this source: the mailbox was removed"
                                                   : "imported earlier, but not in this source"});
    return 0;
}

static int run_reconcile(struct handing *x, struct mailbox_run run)
{
    x->run = run;
    int rc = mailbox_reconcile(x);
    if (rc)
        handing_report(x, (struct report_entry){.kind = REPORT_DIFFERENCES, .reason = x->h->e.text});
    x->run.box = NULL;
    return handing_can_continue(x, rc) ? 0 : rc;
}

/* ---- folders that the source no longer has ---- */

static int unvisited_list(struct handing *x, json_t *names)
{
    for (size_t asked = 0; json_array_size(names) == asked; asked += IMPORT_UNVISITED_MAX) {
        AUTO(admin_answer) a = {};
        json_t *line = json_pack("{s:b, s:I}", "unvisited", true, "skip", (json_int_t)asked);
        int rc = handing_ask(x, line, slice_make(NULL, 0), &a);
        if (rc)
            return rc;
        json_array_extend(names, json_object_get(a.data, "mailboxes"));
    }
    return 0;
}

/* A folder that was left out or could not be opened is listed, but was not visited. The node normalizes names. */
static bool is_listed(const struct source *s, const char *name)
{
    AUTO_ARENA a = {};
    struct slice stored;
    bool is_found = false;
    for (size_t k = 0; k < s->mailbox_n && !is_found; k++)
        is_found =
            imap_name_read(&a, true, slice_str(s->mailbox[k].name), &stored) == 0 && slice_eq(stored, slice_str(name));
    return is_found;
}

static int gone_reconcile(struct handing *x)
{
    struct stat st;
    if (stat(x->h->who->from, &st) == 0 && S_ISREG(st.st_mode))
        return 0;
    json_auto_t *names = json_array();
    int rc = unvisited_list(x, names);
    for (size_t i = json_array_size(names); i > 0 && rc == 0; i--) { /* subfolders first */
        const struct source_mailbox box = {.name = json_string_value(json_array_get(names, i - 1))};
        if (box.name && !is_listed(x->source, box.name))
            rc =
                run_reconcile(x, (struct mailbox_run){.box = &box, .is_gone = true, .is_incomplete = x->lacks_folders});
    }
    return rc;
}

/* Several files can fill one mailbox. The first run stands for all of them. */
static struct mailbox_run runs_merge(struct handing *x, size_t first)
{
    struct mailbox_run run = x->runs[first];
    for (size_t k = 0; k < x->source->mailbox_n; k++) {
        struct mailbox_run *other = &x->runs[k];
        if (k == first || x->source->mailbox[k].is_left_out || strcmp(x->source->mailbox[k].name, run.box->name) != 0)
            continue;
        run.is_incomplete |= !other->box || other->is_incomplete || other->is_stale;
        run.is_empty &= other->is_empty;
        run.uidvalidity = 0;
        other->box = NULL;
    }
    return run;
}

int handing_reconcile(struct handing *x)
{
    int rc = 0;
    for (size_t i = 0; i < x->source->mailbox_n && rc == 0; i++)
        if (x->runs[i].box)
            rc = run_reconcile(x, runs_merge(x, i));
    return rc ? rc : gone_reconcile(x);
}
