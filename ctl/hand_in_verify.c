/* Compares a source with what earlier runs imported.
 *
 * An equal UIDVALIDITY does not identify a mailbox: servers take it from the clock, and an old copy has the same one. The first and
 * the last messages that both sides should have are therefore sent to the node as samples, with a few in between. Only a source
 * that they confirm continues the mailbox's UIDs. Any other is imported by content. */
#include "base/json.h"
#include "base/order.h"
#include "ctl/hand_in_internal.h"
#include "ctl/import_request.h"

#include <stdlib.h>

/* Samples from the end. Files get more: they are cheap to read, and --last numbers a Maildir's newest files by position. */
enum { TAIL_IMAP = 2, TAIL_FILES = 32, MIDDLE = 3, SHARED_AT_ONCE = 500 };

struct sampling {
    struct handing *x;
    uint64_t at[1 + MIDDLE + TAIL_FILES]; /* positions in the source */
    size_t n;
    bool has_same, has_different, has_moved, has_unknown;
};

/* Adds shared messages among the positions low…high - 1, starting at one end, until there are `wanted` samples. */
static int samples_find(struct sampling *s, size_t low, size_t high, bool is_descending, size_t wanted)
{
    for (size_t done = 0; done < high - low && s->n < wanted; done += SHARED_AT_ONCE) {
        AUTO(admin_answer) a = {};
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
    }
    return 0;
}

static int sample_send(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct sampling *s = arg;
    AUTO(admin_answer) a = {};
    if (text->error || text->octets.n == 0 || text->octets.n > s->x->source->config.message_max)
        return 0;
    json_t *line = json_pack("{s:[o], s:b}", "messages", import_message_json(s->x->source, m, text, 0), "sample", true);
    int rc = handing_ask(s->x, line, text->octets, &a);
    if (rc)
        return rc;
    struct slice verdict = json_get_slice(a.data, "verdict");
    s->has_same |= slice_eq(verdict, SLICE_LITERAL("same"));
    s->has_different |= slice_eq(verdict, SLICE_LITERAL("different"));
    s->has_moved |= slice_eq(verdict, SLICE_LITERAL("moved"));
    s->has_unknown |= slice_eq(verdict, SLICE_LITERAL("unknown"));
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

/* is_used: the mailbox has been changed on this cluster, so its messages may be elsewhere in the account. */
static int samples_compare(struct sampling *s, size_t known, bool is_used)
{
    struct handing *x = s->x;
    size_t tail = hand_in_is_imap(x->h->who) ? TAIL_IMAP : TAIL_FILES;
    int rc = shared_choose(s, known, tail);
    if (s->n == 0 && is_used)
        for (; s->n < known && s->n <= tail; s->n++)
            s->at[s->n] = s->n ? known - s->n : 0;
    qsort(s->at, s->n, sizeof *s->at, order_u64); /* for compressed files */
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
    struct sampling s = {.x = x};
    json_int_t next = json_get_int(target, "next");
    bool follows = json_get_bool(target, "follows");
    if (next <= 1 || (follows && x->run.mirrored == 0))
        return 0; /* there is no mail that could be another source's */
    if (source->message_n == 0) {
        x->run.uidvalidity = 0; /* its UIDNEXT may be another mailbox's */
        return 0;
    }
    bool is_mapped = json_get_bool(target, "mapped");
    if (is_mapped && (known == 0 || source->message[0].id))
        return 0; /* nothing is taken as imported, or the node compares ids instead */
    bool is_mapped_server = is_mapped && hand_in_is_imap(x->h->who);
    bool is_behind = source->uidnext && source->uidnext < next && source->message[source->message_n - 1].uid < next - 1;
    if (is_mapped_server && !source->config.last && !is_behind && known == source->message_n && hand_in_is_job(x->h->o))
        return 0; /* nothing is new, and the job's last pass verifies it */
    int rc = samples_compare(&s, known, !follows && !is_mapped_server);
    if (rc)
        return rc;
    bool is_confirmed = s.has_same || (s.has_moved && !s.has_unknown) || (is_mapped_server && s.n == 0 && !is_behind);
    if (s.has_different || (is_behind && (!is_confirmed || s.has_unknown))) {
        x->run.uidvalidity = 0;
        note(x, "the source has the UIDVALIDITY of an earlier import, but does not match it: messages are recognized "
                "by content and get new UIDs");
    } else if (!is_confirmed) {
        x->run.uidvalidity = 0;
        note(x, "no message confirms that this is the source imported earlier: messages are recognized by content and "
                "get new UIDs");
    } else if (is_behind) {
        x->run.is_stale = x->lacks_folders = true;
        note(x, "the source is older than the one imported earlier: no flag changes or deletions are applied");
    }
    return 0;
}
