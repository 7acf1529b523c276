/* Throttling and other temporary refusals of an IMAP server: recognizing them, and waiting. The source's thread.
 *
 * Exchange and Gmail mostly say in words, not by response codes (RFC 5530), that a refusal is temporary. */
#include "base/clock.h"
#include "ctl/source/imap_client.h"

#include <stdlib.h>
#include <unistd.h>

enum {
    STEP_US = 20 * 1000,
    FIRST_WAIT_MS = 500,    /* doubles with each refusal in a row */
    OUTAGE_RETRIES = 3,     /* then the fault may be that of one message or folder */
    OUTAGES_MAX = 12,       /* in a row; then it is not */
    THROTTLED_RETRIES = 10, /* in a row, before the user is paused */
    THROTTLED_PAUSE_MS = 5 * 60 * 1000,
    LIMIT_PAUSE_MS = 3600 * 1000, /* Gmail does not say for how long, which can be a day */
    BACKOFF_MAX_MS = 24 * 3600 * 1000,
};

void imap_refusal_note(struct imap *im, struct slice reply)
{
    static const char backoff[] = "Backoff Time:";
    static const struct {
        const char *words;
        enum imap_refusal kind;
    } kinds[] = {
        {"exceeded command or bandwidth", REFUSAL_LIMIT},
        {"[THROTTLED]", REFUSAL_THROTTLED},
        {"is throttled", REFUSAL_THROTTLED},
        {"Too many simultaneous connections", REFUSAL_THROTTLED},
        {"AccessTokenExpired", REFUSAL_SESSION},
        {"Session expired", REFUSAL_SESSION},
        {"Session invalidated", REFUSAL_SESSION},
        {"authenticated but not connected", REFUSAL_SESSION},
        {"[UNAVAILABLE]", REFUSAL_OUTAGE},
        {"Server Unavailable", REFUSAL_OUTAGE},
        {"System Error", REFUSAL_OUTAGE},
    };
    const char *text = arena_str(&im->arena, slice_first(reply, 500)), *time = strcasestr(text, backoff);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] && !im->refusal; i++)
        if (strcasestr(text, kinds[i].words)) {
            long long ms = time ? strtoll(time + strlen(backoff), NULL, 10) : 0;
            im->refusal = kinds[i].kind;
            im->backoff_ms = ms < BACKOFF_MAX_MS ? ms : BACKOFF_MAX_MS;
        }
}

static int retry_after(struct imap *im, int64_t ms, struct err_detail *e)
{
    const struct source_config *c = &im->s.config;
    const int64_t until_ms = clock_steady_ms() + ms;
    bool is_stopped = false;
    atomic_store(&c->status->is_waiting, true);
    while (!(is_stopped = c->stop && atomic_load(c->stop)) && clock_steady_ms() <= until_ms)
        usleep(STEP_US);
    atomic_store(&c->status->is_waiting, false);
    return is_stopped ? err_set(e, ERR_CANCELED, "interrupted: run the import again to resume") : 1;
}

static int user_pause(struct imap *im, int64_t ms, const char *why, struct err_detail *e)
{
    im->s.config.status->paused_until_ms = clock_wall_ms() + ms;
    return err_set(e, ERR_BUSY, "paused, because %s: run the import again in %lld minutes or later to resume", why,
                   (long long)(ms + 59999) / 60000);
}

static int throttling_wait(struct imap *im, unsigned earlier, struct err_detail *e)
{
    static const char why[] = "the old server throttles this user";
    if (earlier >= THROTTLED_RETRIES)
        return user_pause(im, im->backoff_ms > THROTTLED_PAUSE_MS ? im->backoff_ms : THROTTLED_PAUSE_MS, why, e);
    int64_t ms = im->backoff_ms > 0 ? im->backoff_ms : (int64_t)FIRST_WAIT_MS << earlier;
    return ms > im->s.config.wait_max_ms ? user_pause(im, ms, why, e) : retry_after(im, ms, e);
}

/* Exchange also accepts the login of a user whose mailbox the client may not open. */
static int session_renew(struct imap *im, unsigned earlier, struct err_detail *e)
{
    const struct err_detail reply = *e;
    wire_close(&im->wire);
    if (earlier < OUTAGE_RETRIES)
        return retry_after(im, (int64_t)FIRST_WAIT_MS * earlier, e);
    if (im->s.mailbox_n)
        return err_set(e, ERR_UNAVAILABLE, "%s: run the import again to resume", reply.text);
    im->s.config.status->is_login_refused = true;
    return err_set(e, ERR_DENIED, "%s (is IMAP enabled for this user, and may the application open the mailbox?)",
                   reply.text);
}

int imap_backoff(struct imap *im, struct err_detail *e)
{
    const enum imap_refusal kind = im->refusal;
    const unsigned earlier = im->refusals[kind]++;
    im->refusal = REFUSAL_NONE;
    switch (kind) {
    case REFUSAL_LIMIT:
        return user_pause(im, LIMIT_PAUSE_MS, "this user has reached the old server's daily download limit", e);
    case REFUSAL_THROTTLED:
        return throttling_wait(im, earlier, e);
    case REFUSAL_SESSION:
        return session_renew(im, earlier, e);
    case REFUSAL_OUTAGE:
        if (earlier < OUTAGE_RETRIES)
            return retry_after(im, (int64_t)FIRST_WAIT_MS << earlier, e);
        return earlier < OUTAGES_MAX && (im->wire.fd >= 0 || im->s.selected) ? 0 : ERR_UNAVAILABLE;
    default:
        return 0;
    }
}

void imap_outage_dismiss(struct imap *im)
{
    im->silent_losses = 0;
    if (im->refusals[REFUSAL_OUTAGE] > OUTAGE_RETRIES)
        im->refusals[REFUSAL_OUTAGE] = OUTAGE_RETRIES;
}

void imap_backoff_reset(struct imap *im)
{
    im->silent_losses = 0;
    memset(im->refusals, 0, sizeof im->refusals);
}
