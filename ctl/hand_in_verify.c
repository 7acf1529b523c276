/* Compares a source with what earlier runs imported.
 *
 * An equal UIDVALIDITY does not identify a mailbox: servers take it from the clock, and an old copy has the same one. The first and
 * the last messages that both sides should have are therefore sent to the node as samples, with a few in between. Only a source
 * that they confirm continues the mailbox's UIDs. Any other is imported by content, which ends the mirroring of the mailbox, so all
 * messages of a mirrored mailbox are from one source. */
#include "ctl/hand_in_internal.h"
#include "ctl/import_request.h"

#include <stdlib.h>
#include <sys/stat.h>

/* Samples from the end. Files get more: they are cheap to read, and --last numbers a Maildir's newest files by position. */
enum { TAIL_IMAP = 2, TAIL_FILES = 32, MIDDLE = 3, SHARED_AT_ONCE = 500 };

struct sampling {
    struct handing *x;
    size_t at[1 + MIDDLE + TAIL_FILES]; /* positions in the source */
    size_t n;
    bool has_same, has_different, has_moved, has_unknown;
};

/* Adds shared messages among the positions low…high - 1, starting at one end, until there are `wanted` samples. */
static int samples_find(struct sampling *s, size_t low, size_t high, bool is_descending, size_t wanted)
{
    for (size_t done = 0; done < high - low && s->n < wanted; done += SHARED_AT_ONCE) {
        struct admin_answer a;
        size_t asked[SHARED_AT_ONCE], n = 0;
        json_t *uids = json_array();
        for (; n < SHARED_AT_ONCE && done + n < high - low; n++) {
            asked[n] = is_descending ? high - 1 - done - n : low + done + n;
            json_array_append_new(uids, json_integer(s->x->source->message[asked[n]].uid));
        }
        int rc = handing_ask(s->x, json_pack("{s:o}", "shared", uids), slice_make(NULL, 0), &a);
        if (rc)
            return rc;
        const json_t *shared = json_object_get(a.data, "at");
        for (size_t i = 0; i < json_array_size(shared) && s->n < wanted; i++) {
            size_t k = (size_t)json_integer_value(json_array_get(shared, i));
            if (k < n)
                s->at[s->n++] = asked[k];
        }
        admin_answer_close(&a);
    }
    return 0;
}

static int sample_send(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct sampling *s = arg;
    struct admin_answer a;
    if (text->error || text->octets.n == 0 || text->octets.n > s->x->source->config.message_max)
        return 0;
    json_t *line = json_pack("{s:[o], s:b}", "messages", import_message_json(s->x->source, m, text, 0), "sample", true);
    int rc = handing_ask(s->x, line, text->octets, &a);
    if (rc)
        return rc;
    struct slice verdict = slice_str(json_string_value(json_object_get(a.data, "verdict")));
    s->has_same |= slice_eq(verdict, SLICE_LITERAL("same"));
    s->has_different |= slice_eq(verdict, SLICE_LITERAL("different"));
    s->has_moved |= slice_eq(verdict, SLICE_LITERAL("moved"));
    s->has_unknown |= slice_eq(verdict, SLICE_LITERAL("unknown"));
    admin_answer_close(&a);
    return 0;
}

static int shared_choose(struct sampling *s, size_t known, size_t tail)
{
    int rc = samples_find(s, 0, known, false, 1);
    if (rc || s->n == 0)
        return rc;
    size_t low = s->at[0] + 1;
    rc = samples_find(s, low, known, true, 1 + tail);
    size_t width = s->n > tail ? s->at[tail] - low : 0;
    for (size_t k = 0; k < MIDDLE && rc == 0; k++)
        rc = samples_find(s, low + width * k / MIDDLE, low + width * (k + 1) / MIDDLE, true, s->n + 1);
    return rc;
}

static int by_position(const void *a, const void *b)
{
    const size_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

/* is_used: the mailbox has been changed on this cluster, so its messages may be elsewhere in the account. */
static int samples_compare(struct sampling *s, size_t known, bool is_used)
{
    struct handing *x = s->x;
    size_t tail = hand_in_is_imap(x->h->who) ? TAIL_IMAP : TAIL_FILES;
    int rc = shared_choose(s, known, tail);
    if (s->n == 0 && is_used)
        for (; s->n < known && s->n <= tail; s->n++)
            s->at[s->n] = s->n ? known - s->n : 0;
    qsort(s->at, s->n, sizeof *s->at, by_position); /* for compressed files */
    x->is_sampling = true;
    for (size_t i = 0; i < s->n && rc == 0 && !s->has_different; i++)
        rc = source_read(x->source, s->at[i], 1, sample_send, s, &x->h->e);
    x->is_sampling = false;
    return rc;
}

static void note(struct handing *x, const char *reason)
{
    handing_report(x, (struct report_entry){.kind = REPORT_NOTE, .reason = reason});
}

int handing_verify(struct handing *x, const json_t *target, size_t known)
{
    const struct source *source = x->source;
    const json_t *mirrored = json_object_get(target, "mirrored");
    struct sampling s = {.x = x};
    json_int_t next = json_integer_value(json_object_get(target, "next"));
    bool follows = json_is_true(json_object_get(target, "follows"));
    if (next <= 1 || (follows && mirrored && json_integer_value(mirrored) == 0))
        return 0; /* there is no mail that could be another source's */
    if (source->message_n == 0) {
        x->run.uidvalidity = 0; /* its UIDNEXT may be another mailbox's */
        return 0;
    }
    bool is_behind = source->uidnext && source->uidnext < next && source->message[source->message_n - 1].uid < next - 1;
    bool can_compare = json_is_true(json_object_get(target, "verifies"));
    int rc = can_compare ? samples_compare(&s, known, !follows) : 0;
    if (rc)
        return rc;
    bool is_confirmed = s.has_same || (s.has_moved && !s.has_unknown);
    if (s.has_different || (is_behind && (!is_confirmed || s.has_unknown))) {
        x->run.uidvalidity = 0;
        note(x, "the source has the UIDVALIDITY of an earlier import, but does not match it: messages are recognized "
                "by content and get new UIDs, and no flag changes or deletions are applied");
    } else if (can_compare && !is_confirmed) {
        x->run.uidvalidity = 0;
        note(x, "no message confirms that this is the source imported earlier: messages are recognized by content and "
                "get new UIDs, and no flag changes or deletions are applied");
    } else if (is_behind) {
        x->run.is_stale = true;
        note(x, "the source is older than the one imported earlier: no flag changes or deletions are applied");
    }
    /* A mailbox with its own numbering does not show which files an earlier copy lacked. */
    x->run.must_recheck =
        x->run.uidvalidity && mirrored && (s.has_unknown || (source->config.last && !hand_in_is_imap(x->h->who)));
    return 0;
}

static int recheck_one(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct sampling s = {.x = arg};
    int rc = sample_send(&s, m, text);
    if (s.has_different || s.has_unknown)
        handing_late_add(s.x, (size_t)(m - s.x->source->message));
    return rc ? rc : handing_interrupted(s.x);
}

int handing_recheck(struct handing *x, size_t first, size_t end)
{
    x->is_sampling = true;
    int rc = first < end ? source_read(x->source, first, end - first, recheck_one, x, &x->h->e) : 0;
    x->is_sampling = false;
    return rc;
}

static bool is_single_file(const char *from)
{
    struct stat st;
    return stat(from, &st) == 0 && S_ISREG(st.st_mode);
}

void handing_unvisited_report(struct handing *x)
{
    struct admin_answer a;
    if (!x->has_uids || x->unknown || is_single_file(x->h->who->from) ||
        handing_ask(x, json_pack("{s:b}", "unvisited", true), slice_make(NULL, 0), &a) != 0)
        return; /* releases before 0.4.0 refuse the request */
    const json_t *names = json_object_get(a.data, "mailboxes");
    for (size_t i = 0; i < json_array_size(names); i++) {
        const struct source_mailbox box = {.name = json_string_value(json_array_get(names, i))};
        bool is_listed = !box.name; /* a folder that could not be opened is listed, but was not visited */
        for (size_t k = 0; k < x->source->mailbox_n && !is_listed; k++)
            is_listed = strcmp(x->source->mailbox[k].name, box.name) == 0;
        x->run.box = &box;
        if (!is_listed)
            note(x, "imported earlier, but not in this source: the mailbox is kept, even if it was renamed or deleted "
                    "on the old server");
        x->run.box = NULL;
    }
    admin_answer_close(&a);
}
