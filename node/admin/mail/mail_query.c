#include "node/admin/mail/mail_query.h"

#include "base/escape.h"
#include "base/utc.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/summary.h"

static int term_prepare(struct mail_term *t, const char *option, const char *text, struct err_detail *e)
{
    if (!text)
        return 0;
    t->keys = text_keys_new();
    text_keys_add_as(t->keys, slice_str(text), TEXT_TYPED);
    text_keys_ready(t->keys);
    text_match_begin(&t->match, t->keys);
    if (t->match.missing == 0 || slice_trim(slice_str(text)).n == 0)
        return err_set(e, ERR_INVALID, "%s has no text to search for", option);
    return 0;
}

static void term_close(struct mail_term *t)
{
    text_match_close(&t->match);
    if (t->keys)
        text_keys_free(&t->keys);
}

int mail_query_prepare(struct mail_query *q, struct err_detail *e)
{
    if (q->from && strchr(q->from, '@') && (strpbrk(q->from, "<>") || strrchr(q->from, '@')[1] == '\0'))
        return err_set(e, ERR_INVALID,
                       "--from: expected an address such as ann@example.org, @example.org, or a text without \"@\"");
    if (q->message_id && slice_trim(slice_str(q->message_id)).n == 0)
        return err_set(e, ERR_INVALID, "--message-id has no text to search for");
    int rc = term_prepare(&q->from_term, "--from", q->from, e);
    if (rc == 0)
        rc = term_prepare(&q->subject_term, "--subject", q->subject, e);
    struct mail_term text = {0};
    if (rc == 0)
        rc = term_prepare(&text, "--text", q->text, e);
    term_close(&text);
    return rc;
}

void mail_query_close(struct mail_query *q)
{
    term_close(&q->from_term);
    term_close(&q->subject_term);
    buf_close(&q->field);
}

bool mail_query_names_content(const struct mail_query *q)
{
    return q->from || q->message_id || q->subject || q->text;
}

bool mail_query_has_criterion(const struct mail_query *q)
{
    return mail_query_names_content(q) || q->since_ms != INT64_MIN || q->until_ms != INT64_MAX;
}

/* ---- matching ---- */

static bool term_is_in(struct mail_term *t, struct slice text)
{
    text_match_begin(&t->match, t->keys);
    text_match_feed(&t->match, text);
    text_match_break(&t->match);
    return text_match_has(&t->match, 0);
}

/* `list` has the form "Name <a@b>, c@d". `wanted` is a whole address, or "@" and a whole domain. */
static bool list_has_address(struct slice list, struct slice wanted)
{
    for (size_t at = 0; at + wanted.n <= list.n; at++) {
        size_t end = at + wanted.n;
        bool starts = wanted.p[0] == '@' || at == 0 || list.p[at - 1] == '<' || list.p[at - 1] == ' ';
        bool ends = end == list.n || list.p[end] == '>' || list.p[end] == ',';
        if (starts && ends && slice_istarts(slice_from(list, at), wanted))
            return true;
    }
    return false;
}

/* The same for another spelling of an internationalized address. */
static bool list_has_spelling(struct slice list, struct slice wanted)
{
    if (idn_is_ascii(list) && idn_is_ascii(wanted))
        return false;
    for (size_t at = 0; (at += slice_find(slice_from(list, at), '@')) < list.n;) {
        size_t start = at, end = at + 1;
        while (wanted.p[0] != '@' && start > 0 && !strchr("< @", list.p[start - 1]))
            start--;
        while (end < list.n && !strchr(">,@", list.p[end]))
            end++;
        bool ends = end == list.n || list.p[end] != '@';
        if (ends && idn_is_same(slice_from(slice_first(list, end), start), wanted))
            return true;
        at = end;
    }
    return false;
}

static bool sender_matches(struct mail_query *q, struct slice from)
{
    if (!strchr(q->from, '@'))
        return term_is_in(&q->from_term, from);
    return list_has_address(from, slice_str(q->from)) || list_has_spelling(from, slice_str(q->from));
}

static struct slice field_read(struct mail_query *q, struct slice summary, enum mime_field field)
{
    buf_clear(&q->field);
    mime_summary_field(summary, field, &q->field);
    return buf_slice(&q->field);
}

bool mail_query_matches_summary(struct mail_query *q, struct slice summary)
{
    if (q->message_id && !mime_message_id_is(summary, slice_str(q->message_id)))
        return false;
    if (!q->from && !q->subject)
        return true;
    return mime_summary_check(summary) == 0 && (!q->from || sender_matches(q, field_read(q, summary, MIME_FROM))) &&
           (!q->subject || term_is_in(&q->subject_term, field_read(q, summary, MIME_SUBJECT)));
}

/* ---- as a command line ---- */

void shell_option_write(const char *name, const char *value, struct buf *out)
{
    if (!value)
        return;
    /* Characters that mailctl would escape on output need $'...' to reach the shell unchanged. */
    bool in_octal = escape_needed(slice_str(value));
    buf_printf(out, " %s %s'", name, in_octal ? "$" : "");
    for (const uint8_t *p = (const uint8_t *)value; *p; p++) {
        if (in_octal && (*p < ' ' || *p > '~' || *p == '\'' || *p == '\\'))
            buf_printf(out, "\\%03o", *p);
        else if (*p == '\'')
            buf_append_str(out, "'\\''");
        else
            buf_append_byte(out, *p);
    }
    buf_append_byte(out, '\'');
}

static void time_write(const char *name, int64_t ms, struct buf *out)
{
    char text[UTC_TEXT_SIZE];
    if (ms != INT64_MIN && ms != INT64_MAX)
        shell_option_write(name, utc_text(ms, UTC_SECOND, text), out);
}

void mail_query_write(const struct mail_query *q, struct buf *out)
{
    shell_option_write("--from", q->from, out);
    shell_option_write("--message-id", q->message_id, out);
    shell_option_write("--subject", q->subject, out);
    shell_option_write("--text", q->text, out);
    shell_option_write("--mailbox", q->mailbox, out);
    time_write("--since", q->since_ms, out);
    time_write("--until", q->until_ms, out);
}
