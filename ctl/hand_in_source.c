/* Opens a user's source, and makes the passes over it that copy nothing: --check, and the second listing after the last run. On the
 * thread of that user's import. */
#include "base/json.h"
#include "ctl/hand_in_internal.h"
#include "ctl/import_folders.h"

enum { NAMES_MAX = 1 << 20 /* bytes of an answer before there are messages */, LOCK_WAIT_S = 60 };
/* Exchange asks for up to five minutes. The cluster's job has better uses for that time. */
enum { WAIT_MAX_MS = 15 * 60 * 1000, JOB_WAIT_MAX_MS = 60 * 1000 };

int handing_source_open(struct handing *x, source_reporter *report)
{
    struct hand_in *h = x->h;
    const bool is_last = handing_option(x, "last") || handing_option(x, "compare");
    const char *excluded = json_string_value(json_array_get(json_object_get(h->o->args, "exclude"), 0));
    const struct source_config config = {.from = h->who->from,
                                         .account = h->who->account,
                                         .login = h->who->login ? h->who->login : h->who->account,
                                         .password = h->who->password,
                                         .token_get = h->tokens ? import_token_get : NULL,
                                         .token_arg = h->tokens,
                                         .uidl_format = json_get_string(h->o->args, "uidl"),
                                         .last = is_last,
                                         .insecure = handing_option(x, "insecure"),
                                         .is_public_only = handing_option(x, "public_only"),
                                         .lists_details = handing_option(x, "check") || h->new_since_ms,
                                         .excludes_all = excluded && strcmp(excluded, "*") == 0,
                                         .searches_groupware = hand_in_is_job(h->o) && (is_last || h->new_since_ms),
                                         .message_max = NAMES_MAX,
                                         .lock_wait_s = LOCK_WAIT_S,
                                         .wait_max_ms = hand_in_is_job(h->o) ? JOB_WAIT_MAX_MS : WAIT_MAX_MS,
                                         .stop = h->stop,
                                         .status = &h->source_status,
                                         .non_mail = h->non_mail,
                                         .report = report,
                                         .report_arg = x,
                                         .scanned = &h->progress->scanned};
    if (!hand_in_is_imap(h->who) && (config.is_public_only || h->new_since_ms || hand_in_is_job(h->o)))
        return err_set(&h->e, ERR_INVALID, "--public-only, --new-since and migration jobs need an IMAP URL");
    int rc = source_open(&config, &x->source, &h->e);
    return rc ? rc : import_folders_apply(h->o->args, x->source, &h->e);
}

int handing_source_name(struct handing *x)
{
    AUTO(admin_answer) a = {};
    AUTO_BUF address = {};
    source_address_write(x->source, &address);
    json_t *line = json_pack("{s:o}", "source", report_string(buf_terminate(&address)));
    int rc = handing_ask(x, line, slice_make(NULL, 0), &a);
    if (rc)
        return rc;
    x->h->quota_bytes = json_get_int(a.data, "quota");
    return 0;
}

/* ---- --check ---- */

static int size_add(void *arg, const struct source_message *, const struct source_text *text)
{
    struct handing *x = arg;
    x->h->source_bytes += (json_int_t)text->octets.n;
    return handing_interrupted(x);
}

int handing_measure(struct handing *x)
{
    struct source *s = x->source;
    json_int_t too_large = 0;
    x->h->mailboxes++;
    x->h->found += (json_int_t)(s->message_n + s->waiting);
    if (!hand_in_is_imap(x->h->who))
        return source_read(s, 0, s->message_n, size_add, x, &x->h->e);
    for (size_t i = 0; i < s->message_n; i++) {
        x->h->source_bytes += s->message[i].size;
        too_large += s->message[i].size > s->config.message_max;
    }
    handing_count_report(x, REPORT_NOTE, too_large, "above this node's size limit: see [limits] message_size_mb");
    return 0;
}

/* ---- changes during the last run ---- */

/* A groupware folder does not count: the second listing leaves it out once it is read, and later passes fetch its new mail. */
uint64_t handing_listing_checksum(const struct source *s)
{
    const uint64_t folder = checksum64(slice_str(s->selected->name));
    uint64_t sum = 0;
    for (size_t i = 0; i < s->message_n && !s->selected->is_groupware; i++) {
        const struct source_message *m = &s->message[i];
        uint64_t fields[] = {folder, s->uidvalidity, m->uid, m->flags, 0};
        if (m->keywords)
            KEYWORD_SET_EACH(slot, m->keywords)
                fields[4] += checksum64(slice_str(s->keyword[slot]));
        sum += checksum64(slice_make(fields, sizeof fields));
    }
    return sum;
}

int handing_source_recheck(struct handing *x)
{
    uint64_t sum = 0;
    source_close(&x->source);
    int rc = handing_source_open(x, NULL);
    for (size_t i = 0; rc == 0 && i < x->source->mailbox_n; i++) {
        const struct source_mailbox *m = &x->source->mailbox[i];
        if (!m->is_left_out && (rc = handing_interrupted(x)) == 0 && (rc = source_select(x->source, m, &x->h->e)) == 0)
            sum += handing_listing_checksum(x->source);
        rc = x->h->left.n && handing_can_continue(x, rc) ? 0 : rc; /* the sum tells if it could be opened before */
    }
    if (rc == 0 && sum != x->listing_checksum)
        handing_report(x, (struct report_entry){.kind = REPORT_DIFFERENCES,
                                                .reason = "the source changed during the import: stop deliveries and "
                                                          "logins on the old server, and run the import again"});
    return rc;
}
