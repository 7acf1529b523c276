/* Every message that is found ends in one of the counts of struct hand_in.
 *
 * A UID below the mailbox's UIDNEXT can never be assigned again, because a client may have seen that UIDNEXT. A skipped message
 * therefore keeps its chance of its old UID only while nothing passes it:
 *
 *   - UIDNEXT is not moved past skipped messages at the end of a mailbox, or past the end of an incomplete listing.
 *   - The messages after one that needs an import over IMAP are held back, except in the last run.
 *   - Otherwise the import continues. Later runs find the gap, and the last run fills it with a new UID ("late"). */
#include "ctl/hand_in.h"

#include "base/clock.h"
#include "base/json.h"
#include "ctl/hand_in_internal.h"
#include "ctl/import_request.h"
#include "ctl/import_sieve.h"
#include "ctl/import_user.h"
#include "ctl/source/protocol_log.h"

#include <stdio.h>
#include <string.h>

enum { JOB_FD = 3 };

/* ---- the report ---- */

bool handing_record(struct hand_in *h, const struct report_entry *e)
{
    import_report_add(h->report, &h->list, e);
    if (e->outlook)
        left_behind_add(&h->left, e);
    if (e->kind == REPORT_DISCARDED) /* a job asks for consent when it is finished */
        left_behind_add(hand_in_is_job(h->o) ? &h->stand_ins : &h->left, e);
    return !e->outlook && e->kind != REPORT_NOTE && e->kind != REPORT_DISCARDED;
}

void handing_report(struct handing *x, struct report_entry e)
{
    e.user = x->h->who->account;
    e.mailbox = x->run.box ? x->run.box->name : NULL;
    x->h->refused += e.kind >= REPORT_MESSAGE && e.kind <= REPORT_ITEM;
    x->h->discarded += e.kind == REPORT_DISCARDED;
    x->h->skipped += e.kind == REPORT_MESSAGE ? 1 : e.messages;
    x->h->skipped_folders += e.kind == REPORT_FOLDER;
    x->h->is_partial |= handing_record(x->h, &e);
    if (e.kind == REPORT_MESSAGE || e.kind == REPORT_FOLDER)
        protocol_log_remark("skipped: ", e.reason);
}

void handing_message_report(struct handing *x, enum report_kind kind, const struct source_message *m,
                            const struct source_text *text, const char *reason)
{
    const enum report_outlook outlook = text->is_doubtful ? OUTLOOK_DOUBTFUL : OUTLOOK_LASTING;
    if (text->is_discarded) {
        kind = REPORT_DISCARDED;
        reason = "a deleted appointment, contact or task, or deleted mail that Exchange cannot convert";
    }
    handing_report(
        x, (struct report_entry){.kind = kind,
                                 .outlook = kind == REPORT_MESSAGE || kind == REPORT_KEYWORDS ? outlook : OUTLOOK_OPEN,
                                 .version = x->source->uidvalidity,
                                 .uid = m->uid,
                                 .origin = text->origin,
                                 .text = text->octets,
                                 .time_ms = text->time_ms,
                                 .reason = reason});
}

void handing_count_report(struct handing *x, enum report_kind kind, json_int_t n, const char *reason)
{
    char text[sizeof x->h->e.text + 64];
    snprintf(text, sizeof text, "%" JSON_INTEGER_FORMAT " message%s %s", n, n == 1 ? "" : "s", reason);
    if (n > 0)
        handing_report(x,
                       (struct report_entry){.kind = kind, .messages = kind == REPORT_FOLDER ? n : 0, .reason = text});
}

/* A file or directory that is left out counts as one message, because nobody knows how many it holds. */
static void file_skip(struct handing *x)
{
    if (hand_in_is_imap(x->h->who))
        return;
    x->h->found++;
    x->h->skipped++;
}

static void source_event(void *arg, enum source_event event, const char *what, const char *why)
{
    struct handing *x = arg;
    if (x->is_sampling && event == SOURCE_DELETED)
        return;
    x->h->found += event == SOURCE_DELETED && !x->is_reading; /* else it is listed, and counted already */
    x->h->discarded += event == SOURCE_DELETED;
    if (event == SOURCE_SKIPPED)
        file_skip(x);
    x->lacks_folders |= event == SOURCE_SKIPPED && !x->run.box;
    bool is_loss = event == SOURCE_SKIPPED || event == SOURCE_DEGRADED;
    handing_report(x, (struct report_entry){.kind = is_loss ? REPORT_FOLDER : REPORT_NOTE,
                                            .origin = what,
                                            .reason = why,
                                            .outlook = is_loss ? OUTLOOK_LASTING : OUTLOOK_OPEN,
                                            .version = checksum64(slice_str(why))});
}

/* Messages that were found, and are in no other count yet. */
static json_int_t unsettled(const struct hand_in *h)
{
    return h->found - h->added - h->present - h->earlier - h->skipped - h->waiting - h->discarded;
}

/* ---- the connection ---- */

int handing_ask(struct handing *x, json_t *line, struct slice octets, struct admin_answer *a)
{
    struct buf b = {0};
    char *text = json_dumps(line, JSON_COMPACT);
    bool has_messages = json_object_get(line, "messages");
    json_decref(line);
    ENSURE(text);
    buf_append_str(&b, text);
    buf_append_byte(&b, '\n');
    free(text);
    int rc = connection_send(&x->c, buf_slice(&b));
    if (rc == 0)
        connection_send(&x->c, octets); /* if the node hung up, it said why */
    buf_close(&b);
    rc = connection_answer(&x->c, a, &x->h->e);
    if (rc == ERR_UNAVAILABLE)
        err_set(&x->h->e, rc, "maild closed the connection or timed out: run the import again, on any node, to resume");
    x->node_ended |= rc != 0;
    if (rc == 0 && a->kind == ADMIN_ERROR) {
        rc = err_set(&x->h->e, a->code, "%s", a->text);
        x->node_ended |= has_messages && !import_is_over_quota(rc);
        admin_answer_close(a);
    }
    return rc;
}

/* For a request whose answer says nothing. */
static int tell(struct handing *x, json_t *line)
{
    AUTO(admin_answer) a = {};
    return handing_ask(x, line, slice_make(NULL, 0), &a);
}

int handing_interrupted(struct handing *x)
{
    return atomic_load(x->h->stop) ? err_set(&x->h->e, ERR_CANCELED, "interrupted: run the import again to resume") : 0;
}

static int late_begin(struct handing *x)
{
    if (x->run.late || !x->run.sends)
        return 0;
    x->run.late = true;
    int rc = handing_batch_send(x);
    return rc ? rc : tell(x, json_pack("{s:b}", "late", true));
}

/* ---- messages ---- */

/* Counts the message for the progress display. Returns why it cannot be imported, or NULL. */
static const char *message_check(struct handing *x, const struct source_message *m, const struct source_text *text)
{
    atomic_fetch_add(&x->h->progress->messages, 1);
    atomic_fetch_add(&x->h->progress->bytes, text->octets.n);
    if (text->error)
        return text->error;
    if (text->octets.n > x->source->config.message_max)
        return "the message exceeds this node's size limit: see [limits] message_size_mb";
    return text->octets.n || m->is_copy ? NULL : "the message is empty";
}

static int message_send(struct handing *x, const struct source_message *m, const struct source_text *text)
{
    if (text->time_ms == 0 && !m->is_copy)
        handing_message_report(x, REPORT_NOTE, m, text, "the arrival date is unknown: the time of the import is used");
    if (x->run.sends)
        return handing_batch_add(x, m, text, text->time_ms ? text->time_ms : clock_wall_ms());
    x->h->added++;
    x->h->added_bytes += (json_int_t)text->octets.n;
    return 0;
}

static void skip_remember(struct handing *x, const struct source_message *m, const struct source_text *text)
{
    struct mailbox_run *r = &x->run;
    if (!r->skipped_uid)
        r->skipped_uid = m->uid;
    if (r->keeps && text->needs_imap && !r->holding_uid && !x->source->config.last)
        r->holding_uid = m->uid;
}

/* A message that no run has passed yet. */
static int new_take(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct handing *x = arg;
    const char *why = message_check(x, m, text);
    int rc = 0;
    if (why) {
        handing_message_report(x, REPORT_MESSAGE, m, text, why);
        if (!text->is_discarded)
            skip_remember(x, m, text);
    } else if (x->run.holding_uid) {
        x->run.held++;
    } else {
        x->run.skipped_uid = 0;
        rc = message_send(x, m, text);
    }
    return rc ? rc : handing_interrupted(x);
}

static bool takes_late(const struct handing *x)
{
    return x->source->config.last || !x->run.keeps || x->run.box->is_remainder || x->h->new_since_ms;
}

static int late_take(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct handing *x = arg;
    const char *why = message_check(x, m, text);
    int rc = 0;
    if (why) {
        handing_message_report(x, REPORT_MESSAGE, m, text, why);
    } else if (takes_late(x)) {
        rc = late_begin(x);
        rc = rc ? rc : message_send(x, m, text);
    } else {
        x->h->waiting++;
        handing_message_report(
            x, REPORT_WAITING, m, text,
            "an earlier run missed this message and passed its UID: --last imports it with a new UID");
    }
    return rc ? rc : handing_interrupted(x);
}

/* A dry run does not download messages. A comparison does where only their texts identify them. */
static bool is_unread(const struct handing *x)
{
    return x->dry && hand_in_is_imap(x->h->who) && !x->run.is_compared;
}

/* What was read before an error of the source is still sent. */
static int range_read(struct handing *x, size_t first, size_t n, source_each *each)
{
    int rc = n ? handing_copies_find(x, &x->source->message[first], n) : 0;
    if (rc)
        return rc;
    x->is_reading = true;
    rc = source_read(x->source, first, n, each, x, &x->h->e);
    x->is_reading = false;
    int sent = x->node_ended ? 0 : handing_batch_send(x);
    return sent ? sent : rc;
}

/* ---- what changed since ---- */

static size_t first_from(const struct source *s, uint32_t next)
{
    size_t low = 0, high = s->message_n;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (s->message[mid].uid < next)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

/* The message counts as imported earlier, but was not. */
static void late_add(struct handing *x, size_t position)
{
    ARRAY_GROW(x->late, x->late_n, x->late_cap, 64);
    x->late[x->late_n++] = position;
    x->h->earlier--;
}

static void late_note(struct handing *x, const json_t *lacks)
{
    const size_t non_mail = x->run.box->has_non_mail ? first_from(x->source, source_non_mail_get(x->source)) : 0;
    JSON_EACH(uid, lacks) {
        size_t at = first_from(x->source, (uint32_t)json_integer_value(uid));
        if (at < non_mail) {
            x->h->earlier--;
            x->h->discarded++;
        } else if (at < x->source->message_n) {
            late_add(x, at);
        }
    }
}

/* The first `known` messages were taken over before. */
static int follow(struct handing *x, size_t known)
{
    const struct source *s = x->source;
    for (size_t at = 0; at < known;) {
        AUTO(admin_answer) a = {};
        size_t n = import_follow_count(s, at, known - at);
        int rc = handing_ask(x, import_follow_json(s, at, n), slice_make(NULL, 0), &a);
        if (rc)
            return rc;
        x->run.lacks_keywords |= json_get_bool(a.data, "lacks_keywords");
        late_note(x, json_object_get(a.data, "lacks"));
        at += n;
    }
    return 0;
}

/* Behind all others: these may get no UIDs any more that clients have gone past. */
static int late_hand_in(struct handing *x)
{
    int rc = 0;
    if (is_unread(x)) {
        *(takes_late(x) ? &x->h->added : &x->h->waiting) += (json_int_t)x->late_n;
        handing_count_report(x, REPORT_WAITING, takes_late(x) ? 0 : (json_int_t)x->late_n,
                             "missed by an earlier run: --last imports such mail with new UIDs");
        return 0;
    }
    for (size_t i = 0, n; i < x->late_n && rc == 0; i += n) {
        n = 1;
        while (i + n < x->late_n && x->late[i + n] == x->late[i] + n)
            n++;
        rc = range_read(x, x->late[i], n, late_take);
    }
    return rc;
}

/* ---- mailboxes ---- */

static int new_hand_in(struct handing *x, size_t known)
{
    size_t n = x->source->message_n - known;
    x->h->added += is_unread(x) ? (json_int_t)n : 0;
    int rc = is_unread(x) ? 0 : range_read(x, known, n, new_take);
    handing_count_report(
        x, REPORT_FOLDER, x->run.held,
        "held back, so that an import over IMAP can preserve all UIDs; --last imports them regardless");
    return rc;
}

/* The UID at which the next run starts; 0: where this run's messages end. */
static uint32_t end_uid(const struct handing *x)
{
    const struct source *s = x->source;
    if (x->run.skipped_uid)
        return x->run.skipped_uid;
    if (s->is_incomplete)
        return 0;
    if (x->run.keeps)
        return s->uidnext;
    return s->message_n ? s->message[s->message_n - 1].uid + 1 : 0; /* a partial copy has the whole one's UIDNEXT */
}

/* rc: how copying ended. A mailbox over its quota is reconciled too, because deletions free space. */
static int mailbox_end(struct handing *x, int rc, uint32_t end, bool is_partial)
{
    const struct source *s = x->source;
    if (rc && !import_is_over_quota(rc))
        return rc;
    int told = tell(x, json_pack("{s:I, s:b}", "end", (json_int_t)(rc ? 0 : end), "partial", is_partial || rc));
    if (told || (x->run.lacks_keywords && (told = handing_keywords_retry(x)) != 0))
        return told;
    x->run.is_empty = s->message_n == 0;
    x->run.is_incomplete = s->is_incomplete;
    x->run.cut_uid = s->cut_uid;
    x->runs[x->run.box - s->mailbox] = x->run;
    return rc;
}

/* target: the node's answer to "mailbox". */
static int messages_hand_in(struct handing *x, const json_t *target)
{
    struct source *s = x->source;
    struct mailbox_run *r = &x->run;
    uint32_t next = r->uidvalidity ? (uint32_t)json_get_int(target, "next") : 0;
    size_t known = first_from(s, next);
    json_int_t added = x->h->added, skipped = x->h->skipped, waiting = x->h->waiting;
    r->keeps = r->uidvalidity && !json_is_false(json_object_get(target, "keeps"));
    r->sends = !x->dry || json_get_bool(target, "compares");
    r->is_compared =
        handing_option(x, "compare") && (r->sends || json_object_get(x->h->o->args, "accept") || r->box->is_groupware ||
                                         (r->box->has_non_mail && json_get_bool(target, "mapped")));
    x->h->earlier += (json_int_t)known;
    x->late_n = 0;
    int rc = follow(x, known);
    if (rc)
        return rc;
    atomic_fetch_add(&x->h->progress->earlier, known - x->late_n);
    rc = new_hand_in(x, known);
    uint32_t end = end_uid(x);
    if (rc == 0) {
        added = r->keeps ? x->h->added : added;
        rc = late_hand_in(x);
        handing_count_report(x, REPORT_NOTE, s->uidvalidity ? x->h->added - added : 0,
                             r->keeps ? "with a new UID, because an earlier run passed the old one"
                                      : "with a new UID, because the mailbox has its own numbering on this cluster");
    }
    if (rc == 0 && r->box->has_non_mail && !x->dry && x->h->skipped == skipped && x->h->waiting == waiting)
        source_non_mail_set(s);
    return mailbox_end(x, rc, end, x->h->skipped > skipped || (is_unread(x) && (known < s->message_n || x->late_n)));
}

static int mailbox_ask(struct handing *x, bool only_looks, struct admin_answer *a)
{
    const struct source_mailbox *m = x->run.box;
    json_t *line = json_pack("{s:s, s:i, s:b, s:I, s:b, s:b}", "mailbox", m->name, "use", (int)m->use, "subscribed",
                             m->subscribed, "uidvalidity", (json_int_t)x->run.uidvalidity, "look", only_looks,
                             "new_only", x->h->new_since_ms != 0);
    if (!line)
        return err_set(&x->h->e, ERR_INVALID, "the mailbox name is not valid UTF-8: rename the folder");
    return handing_ask(x, line, slice_make(NULL, 0), a);
}

struct newness {
    json_int_t first, next;
    int64_t since_ms;
};

static bool is_new(void *arg, const struct source_message *m)
{
    const struct newness *n = arg;
    return m->uid >= n->first || (n->next > 1 && m->uid >= n->next) || m->time_ms == 0 || m->time_ms >= n->since_ms;
}

/* --new-since: older mail must not return to a mailbox that the user has renamed or deleted here. The date alone does not
 * decide, because mail that a client uploads to the source keeps its old one. Without a message map, first is 0 and nothing is dropped. */
static int older_drop(struct handing *x)
{
    AUTO(admin_answer) a = {};
    int rc = mailbox_ask(x, true, &a);
    if (rc)
        return rc;
    struct newness n = {number_of(&a, "first"), number_of(&a, "next"), x->h->new_since_ms};
    source_messages_filter(x->source, is_new, &n);
    return 0;
}

static int selected_hand_in(struct handing *x)
{
    AUTO(admin_answer) a = {};
    const struct source *s = x->source;
    x->run.uidvalidity = s->uidvalidity;
    int rc = x->h->new_since_ms ? older_drop(x) : 0;
    if (rc || (x->h->new_since_ms && s->message_n == 0))
        return rc;
    x->listing_checksum += handing_listing_checksum(s);
    atomic_fetch_add(&x->h->progress->listed, s->message_n);
    x->h->found += (json_int_t)(s->message_n + s->waiting);
    x->h->waiting += (json_int_t)s->waiting;
    x->h->unnumbered += (json_int_t)s->waiting;
    x->h->has_no_uids |= !s->uidvalidity && s->message_n;
    rc = mailbox_ask(x, x->dry, &a);
    if (rc)
        return rc;
    x->h->mailboxes++;
    x->run.mirrored = number_of(&a, "mirrored");
    if (json_get_bool(a.data, "own_subscription") && s->config.last)
        handing_report(
            x, (struct report_entry){.kind = REPORT_NOTE,
                                     .reason = x->run.box->subscribed
                                                   ? "subscribed in the source, but not on this cluster: kept"
                                                   : "subscribed on this cluster, but not in the source: kept"});
    if (s->uidvalidity)
        rc = handing_verify(x, a.data, first_from(s, (uint32_t)number_of(&a, "next")));
    if (rc == 0 && x->run.uidvalidity != s->uidvalidity) {
        admin_answer_close(&a);
        if ((rc = mailbox_ask(x, x->dry, &a)) != 0)
            return rc;
    }
    if (rc == 0)
        rc = messages_hand_in(x, a.data);
    return rc;
}

bool handing_can_continue(const struct handing *x, int rc)
{
    return !x->node_ended && rc != ERR_CANCELED && rc != ERR_UNAVAILABLE && rc != ERR_TIMEOUT && rc != ERR_NOTLEADER &&
           rc != ERR_NOSPACE && rc != ERR_BUSY;
}

/* Only a folder that cannot be opened, or whose name is invalid here, can be left behind as a whole. */
static void failure_report(struct handing *x, int rc, bool is_open)
{
    const struct source *s = x->source;
    char count[48] = "", reason[sizeof x->h->e.text + 64];
    const json_int_t left = handing_option(x, "check") || unsettled(x->h) < 0 ? 0 : unsettled(x->h);
    struct report_entry e = {.kind = REPORT_FOLDER, .messages = left, .reason = reason};
    if (left)
        snprintf(count, sizeof count, "%" JSON_INTEGER_FORMAT " message%s ", left, left == 1 ? "" : "s");
    snprintf(reason, sizeof reason, "%snot imported: %s", count, x->h->e.text);
    if (handing_can_continue(x, rc) && (!is_open || rc == ERR_INVALID))
        e.outlook = !is_open && s->is_doubtful ? OUTLOOK_DOUBTFUL : OUTLOOK_LASTING;
    e.version = (uint64_t)s->uidnext << 32 | s->message_n;
    handing_report(x, e);
}

static int mailbox_hand_in(struct handing *x, const struct source_mailbox *m)
{
    struct hand_in *h = x->h;
    x->run = (struct mailbox_run){.box = m};
    int rc = handing_interrupted(x);
    if (rc == 0 && (rc = source_select(x->source, m, &h->e)) != 0)
        file_skip(x);
    const bool is_open = rc == 0;
    if (rc == 0 && handing_option(x, "check"))
        return handing_measure(x);
    if (rc == 0)
        rc = selected_hand_in(x);
    if (rc == 0) {
        handing_count_report(x, REPORT_NOTE, unsettled(h), "deleted or moved on the old server during the import");
        h->discarded += unsettled(h);
        return 0;
    }
    failure_report(x, rc, is_open);
    if (import_is_over_quota(rc) && !x->trouble)
        x->trouble = err_set(&x->trouble_detail, rc, "%s: %s", m->name, h->e.text);
    return handing_can_continue(x, rc) ? 0 : rc;
}

static int mailboxes_hand_in(struct handing *x)
{
    int rc = 0;
    x->runs = mem_zalloc((x->source->mailbox_n + 1) * sizeof *x->runs);
    for (size_t i = 0; i < x->source->mailbox_n; i++) {
        if (x->source->mailbox[i].is_left_out)
            continue;
        if (rc == 0) {
            rc = mailbox_hand_in(x, &x->source->mailbox[i]);
            continue;
        }
        x->run.box = &x->source->mailbox[i];
        handing_report(
            x, (struct report_entry){.kind = REPORT_FOLDER, .reason = "not read, because the import ended early"});
    }
    x->run.box = NULL;
    if (rc == 0 && !handing_option(x, "check") && !x->h->new_since_ms)
        rc = handing_reconcile(x);
    if (rc == 0 && x->source->config.last && !x->dry && !x->h->is_partial &&
        (!x->h->left.n || json_object_get(x->h->o->args, "accept")))
        rc = handing_source_recheck(x);
    if (rc == 0 && x->trouble)
        x->h->e = x->trouble_detail;
    return rc ? rc : x->trouble;
}

/* ---- a user ---- */

static int begin(struct handing *x)
{
    AUTO(admin_answer) a = {};
    const struct moving *who = x->h->who;
    const bool is_job = hand_in_is_job(x->h->o);
    x->h->keeps_password = x->dry && !is_job && who->hash && import_user_exists(&x->c, who);
    int rc = x->dry || is_job ? 0 : import_user_prepare(&x->c, who, &x->h->keeps_password, &x->h->e);
    if (rc == 0)
        rc = is_job ? connection_answer(&x->c, &a, &x->h->e)
                    : import_user_begin(&x->c, who, x->dry, json_object_get(x->h->o->args, "accept"), &a, &x->h->e);
    if (rc)
        return rc;
    /* --check also measures the mail of a user who does not exist yet. */
    const bool is_unknown = a.kind == ADMIN_ERROR && a.code == ERR_NOTFOUND && handing_option(x, "check");
    if (a.kind == ADMIN_ERROR && !is_unknown)
        rc = err_set(&x->h->e, a.code, "%s%s%s", a.text, a.hint ? "; " : "", a.hint ? a.hint : "");
    x->source->config.message_max = is_unknown ? INT32_MAX : (uint64_t)number_of(&a, "message_max");
    return rc == 0 && !is_unknown ? handing_source_name(x) : rc;
}

bool hand_in_is_imap(const struct moving *who)
{
    return who->from && (strncmp(who->from, "imap://", 7) == 0 || strncmp(who->from, "imaps://", 8) == 0);
}

bool hand_in_is_job(const struct options *o)
{
    return o->socket && strcmp(o->socket, "fd:3") == 0;
}

bool hand_in_is_dry(const struct options *o)
{
    return json_get_bool(o->args, "dry_run") || json_get_bool(o->args, "check") || json_get_bool(o->args, "compare");
}

void hand_in(struct hand_in *h)
{
    struct handing x = {.h = h, .dry = hand_in_is_dry(h->o), .told = json_array()};
    h->has_begun = true;
    protocol_log_hide(slice_str(h->who->login ? h->who->login : h->who->account));
    protocol_log_hide(slice_str(h->who->password));
    if (hand_in_is_job(h->o))
        x.c = (struct connection){.fd = JOB_FD, .timeout_s = h->o->timeout_s};
    else
        h->status = connection_open(&x.c, h->o, h->o->timeout_s, &h->e);
    if (h->status == 0)
        h->status = handing_source_open(&x, source_event); /* nobody is made a user of what is not there */
    if (h->status == 0)
        h->status = begin(&x);
    if (h->status == 0)
        h->status = mailboxes_hand_in(&x);
    source_close(&x.source);
    if (h->status == 0)
        handing_groupware(&x);
    protocol_log_remark("result: ", h->status ? h->e.text : "the import ran to its end");
    connection_close(&x.c);
    if ((h->status == 0 || import_is_over_quota(h->status)) && !handing_option(&x, "check") &&
        !handing_option(&x, "compare"))
        import_sieve(h);
    json_decref(x.told);
    mem_free(x.late);
    mem_free(x.runs);
    buf_close(&x.octets);
    arena_close(&x.origins);
}
