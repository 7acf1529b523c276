/* The mail that Sieve sends. The input is a sender, a script and a message, with NULs between them. Whatever they contain, a
 * generated header has only valid lines, and each of its own fields once. */
#include "protocol/sieve/compose.h"
#include "tests/fuzz/fuzz_fields.h"
#include "tests/unit/protocol/sieve_rig.h"

enum { REPLY_MAX = 200 };

static bool is_own(void *arg, struct slice address)
{
    (void)arg;
    return slice_istarts(address, SLICE_LITERAL("own"));
}

/* has_raw_body: the script supplies the body in its transfer encoding. */
static void mail_check(struct sieve_mail *mail, bool has_raw_body)
{
    static const char *const once[] = {"From", "Date", "Subject", "Message-ID", "Auto-Submitted", "MIME-Version"};
    struct slice text = buf_slice(&mail->text), header = slice_first(text, header_length(text));
    fuzz_lines_check(has_raw_body ? header : text);
    for (size_t i = 0; i < sizeof once / sizeof *once; i++)
        ENSURE(fuzz_fields_count(header, once[i]) == 1);
    ENSURE(fuzz_fields_count(header, "To") <= 1 && fuzz_fields_count(header, "Bcc") == 0);
    buf_close(&mail->text);
}

static void reply_check(struct slice reason)
{
    struct buf reply = {0};
    sieve_reject_reply_write(reason, REPLY_MAX, &reply);
    ENSURE(buf_len(&reply) > 0 && buf_len(&reply) <= REPLY_MAX);
    for (struct slice rest = buf_slice(&reply); rest.n > 0; rest = slice_from(rest, 1))
        ENSURE(rest.p[0] >= ' ' && rest.p[0] <= '~');
    buf_close(&reply);
}

static void action_compose(const struct sieve_compose *c, const struct sieve_action *action)
{
    struct sieve_mail mail = {0};
    if (action->kind == SIEVE_VACATION && !sieve_vacation_refusal(c, &action->vacation)) {
        sieve_vacation_write(c, &action->vacation, &mail);
        mail_check(&mail, action->vacation.mime);
    } else if (action->kind == SIEVE_NOTIFY && !sieve_notify_refusal(c)) {
        sieve_notify_write(c, &action->notify, &mail);
        mail_check(&mail, false);
    } else if (action->kind == SIEVE_REJECT && !sieve_reject_refusal(c)) {
        sieve_reject_write(c, action->reject.reason, &mail);
        mail_check(&mail, false);
        reply_check(action->reject.reason);
    } else if (action->kind == SIEVE_REDIRECT && !sieve_redirect_refusal(c, action->redirect.address)) {
        sieve_redirect_field_write(action->redirect.address, &mail.text);
        fuzz_lines_check(buf_slice(&mail.text));
        buf_close(&mail.text);
    }
}

static void script_run(struct sieve_script *script, struct slice sender, struct slice message)
{
    const struct sieve_env env = {.from = sender,
                                  .to = SLICE_LITERAL("b+c@example.com"),
                                  .user = SLICE_LITERAL("b@example.com"),
                                  .steps_max = 100000};
    struct rig rig;
    struct buf edited = {0};
    rig_run(&rig, &(struct sieve_stage){.script = script}, 1, &env, message, UINT64_MAX, SIZE_MAX);
    const struct sieve_compose compose = {.message = rig.message,
                                          .from = env.from,
                                          .to = env.to,
                                          .user = env.user,
                                          .host = "mail.example.com",
                                          .sender_verified = true,
                                          .is_own = is_own};
    for (size_t i = 0; i < rig.result->count; i++)
        if (!rig.result->actions[i].failure)
            action_compose(&compose, &rig.result->actions[i]);
    sieve_view_header_write(rig.view, sieve_view_edits(rig.view), &edited);
    buf_close(&edited);
    rig_close(&rig);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct arena arena = {0};
    struct slice in = slice_make(data, n), sender = fuzz_field_take(&in, 0, &arena);
    struct sieve_error error;
    struct sieve_script *script = rig_compile(arena_str(&arena, fuzz_field_take(&in, 0, &arena)), &error);
    if (script)
        script_run(script, slice_first(sender, SIEVE_ADDRESS_MAX), in);
    sieve_script_unref(&script);
    arena_close(&arena);
    return 0;
}
