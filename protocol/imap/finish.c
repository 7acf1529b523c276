/* How a command ends. */
#include "protocol/imap/push.h"
#include "protocol/imap/store.h"
#include "protocol/request_outcome.h"

#include <stdarg.h>

void imap_command_clear(struct imap *im)
{
    if (im->cleanup != NULL)
        im->cleanup(im);
    if (im->command != NULL && (im->command->options & COMMAND_SECRET) && im->in.line.base != NULL)
        mem_wipe(im->in.line.base, im->in.line.cap);
    im->cleanup = NULL;
    im->command = NULL;
    im->data = NULL;
    im->line = NULL;
    im->resume = NULL;
    im->own_modseqs = slice_make(NULL, 0);
    im->own_uids = NULL;
    im->bad_name = false;
    im->said = (struct slice){NULL, 0};
    im->synced = im->watching = im->amid = im->in.raw = im->numbered = im->expunged = false;
    imap_messages_close(im);
    imap_input_reset(&im->in);
    arena_reset(&im->arena);
    session_request_end(&im->s);
}

static bool is_over_limit(const char *text)
{
    static const char *const starts[] = {"NO [LIMIT]",
                                         "BAD [LIMIT]",
                                         "NO [TOOBIG]",
                                         "BAD [TOOBIG]",
                                         "NO [METADATA MAXSIZE",
                                         "NO [METADATA TOOMANY]",
                                         "NO [NOTIFICATIONOVERFLOW]"};
    for (size_t i = 0; text[0] != 'O' && i < sizeof starts / sizeof *starts; i++)
        if (strncmp(text, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

/* The server is busy for a user who exceeds their share. */
static void outcome_report(struct imap *im, const char *text)
{
    static const char failure[] = "NO [UNAVAILABLE]";
    if (text[0] == 'O' && im->state != IMAP_LOGOUT)
        request_report_of_user(&im->s, REQUEST_SERVED);
    else if (strncmp(text, failure, sizeof failure - 1) == 0 && strcmp(text, imap_error_text(ERR_BUSY)) != 0)
        request_report_of_user(&im->s, REQUEST_FAILED);
}

static void tagged(struct imap *im, const char *text, struct buf *out)
{
    outcome_report(im, text);
    if (is_over_limit(text))
        session_count(&im->s, SESSION_OVER_LIMIT);
    buf_append_str(out, im->tag);
    buf_append_byte(out, ' ');
    if (im->expunged && im->qresync && im->box != NULL && strncmp(text, "OK ", 3) == 0) {
        buf_printf(out, "OK [HIGHESTMODSEQ %llu] ", (unsigned long long)im->box->modseq);
        text += 3;
    }
    buf_append_str(out, text);
    buf_append_str(out, "\r\n");
}

/* What is selected when a command enables CONDSTORE was announced before anybody wanted its HIGHESTMODSEQ. */
static void condstore_tell(struct imap *im)
{
    if (!im->condstore || im->condstore_told || im->state == IMAP_LOGOUT)
        return;
    im->condstore_told = true;
    if (im->box != NULL)
        buf_printf(&im->s.out, "* OK [HIGHESTMODSEQ %llu] Highest\r\n", (unsigned long long)im->box->modseq);
}

/* A client goes on from the highest MODSEQ that it saw, unless it is told another one: it would never hear of expunges that
 * this command may not tell (RFC 7162 3.2, 6). */
static void withheld_tell(struct imap *im)
{
    const struct imap_box *box = im->box;
    if (im->qresync && box != NULL && box->gone.n > 0 && im->state != IMAP_LOGOUT)
        buf_printf(&im->s.out, "* OK [HIGHESTMODSEQ %llu] Expunges are pending\r\n",
                   (unsigned long long)(box->expunges < box->modseq ? box->expunges : box->modseq));
}

static void input_resume(struct imap *im)
{
    if (im->stores != NULL && imap_store_next(im))
        return;
    im->s.blocked = false;
    if (im->draining)
        imap_bye(im, im->s.client.is_read_only ? "Server is read-only, try again later" : "Server is shutting down");
    imap_wake(im);
    imap_push_later(im);
}

void imap_held_send(struct imap *im)
{
    withheld_tell(im);
    if (im->state != IMAP_LOGOUT)
        buf_append_slice(&im->s.out, buf_slice(&im->held));
    buf_close(&im->held);
    im->command = NULL;
    input_resume(im);
}

/* The response to COMPRESS cannot wait: compression begins right after it. */
static bool searches_come_first(const struct imap *im)
{
    return im->state == IMAP_SELECTED && im->command != NULL && im->command->run != imap_compress_run &&
           strncmp(im->ending, "BAD ", 4) != 0 && imap_updates_wait(im);
}

static void command_end(struct imap *im)
{
    const char *text = im->ending;
    if (imap_is_push(im)) {
        if (im->box != NULL && im->command->options & COMMAND_NO_EXPUNGE && buf_len(&im->held) == 0)
            withheld_tell(im);
        imap_push_ended(im);
        return;
    }
    condstore_tell(im);
    if (im->account != 0 && strncmp(text, "BAD ", 4) != 0)
        im->bad_n = 0; /* one that talks IMAP is allowed slips */
    if (searches_come_first(im)) {
        tagged(im, text, &im->held);
        imap_command_clear(im);
        imap_push_searches(im);
        return;
    }
    withheld_tell(im);
    if (im->state != IMAP_LOGOUT || im->command == NULL || im->command->run == imap_logout_run)
        tagged(im, text, &im->s.out);
    im->s.compress = im->command != NULL && im->command->run == imap_compress_run && strncmp(text, "OK ", 3) == 0;
    imap_command_clear(im);
    input_resume(im);
}

/* What changed in the mailbox comes before the tagged line, in as many turns as it takes. */
static void finish(struct imap *im)
{
    bool telling = im->box != NULL && im->command != NULL && im->state != IMAP_LOGOUT && buf_len(&im->held) == 0 &&
                   (im->box->dirty || im->qresync);
    if (telling && !imap_updates_send(im, !im->numbered && !(im->command->options & COMMAND_NO_EXPUNGE)))
        imap_pause(im, finish);
    else
        command_end(im);
}

void imap_end(struct imap *im, const char *text)
{
    im->ending = text;
    im->watching = false;
    im->s.blocked = true; /* IDLE took lines */
    finish(im);
}

void imap_finish(struct imap *im, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    char *text = arena_vprintf(&im->arena, format, ap);
    va_end(ap);
    imap_end(im, text);
}

/* Whether the command took effect is not known: neither OK nor NO would be true, so the connection ends without either
 * (RFC 9051 7.1.5), and the client finds out in its next session. */
static void finish_unknown(struct imap *im)
{
    request_report_of_user(&im->s, REQUEST_FAILED);
    imap_bye(im, "Lost connection to the cluster, reconnect and check whether the last command took effect");
    imap_finish(im, "NO"); /* not sent after BYE */
}

const char *imap_error_text(int status)
{
    static const struct {
        int status;
        const char *text;
    } table[] = {
        {ERR_NOTFOUND, "NO [NONEXISTENT] Mailbox doesn't exist"},
        {ERR_EXISTS, "NO [ALREADYEXISTS] Mailbox already exists"},
        {ERR_QUOTA, "NO [OVERQUOTA] Quota exceeded"},
        {ERR_MESSAGES, "NO [OVERQUOTA] Message count quota exceeded"},
        {ERR_DENIED, "NO [NOPERM] Permission denied"},
        {ERR_CONFLICT, "NO [INUSE] Conflict with a concurrent change, try again"},
        {ERR_NOSPACE, "NO [UNAVAILABLE] No space left on the server, try again later"},
        {ERR_BUSY, "NO [UNAVAILABLE] Server is busy, try again later"},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (table[i].status == status)
            return table[i].text;
    return "NO [UNAVAILABLE] Temporarily unavailable, try again later";
}

void imap_finish_error(struct imap *im, int status)
{
    if (status == ERR_NOTFOUND && im->s.client.is_read_only) /* it may exist on the other side */
        status = ERR_UNAVAILABLE;
    const char *limit = imap_stored_limit(im, status);
    if (status == ERR_TIMEOUT)
        finish_unknown(im);
    else
        imap_finish(im, "%s", limit != NULL ? limit : imap_error_text(status));
}

void imap_finish_spent(struct imap *im)
{
    imap_end(im, imap_spent_text(im));
}

void imap_finish_bad(struct imap *im, const char *why)
{
    im->bad_n++;
    imap_finish(im, "BAD %s", why);
    if (im->bad_n >= im->limits->bad_commands_max)
        imap_bye_at(im, "Too many bad commands", im->limits->bad_commands_max, "(limits.bad_commands)");
}
