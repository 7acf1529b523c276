/* mailctl sieve test: runs a script on a message file and prints the actions, without a node. Main thread. */
#include "base/json_string.h"
#include "base/subaddress.h"
#include "ctl/run.h"
#include "ctl/sieve.h"
#include "ctl/source/line_ends.h"
#include "ctl/source/file_kind.h"
#include "ctl/text_file.h"
#include "ctl/time_zone.h"
#include "protocol/mime/summary.h"
#include "protocol/sieve/compose.h"
#include "protocol/sieve/message.h"

#include <time.h>

enum { MESSAGE_MAX = 1 << 30, JUNK_PERCENT = 50, SNIFF_BYTES = 4 };

struct trial {
    const struct options *o;
    struct arena arena;
    struct buf text, summary;
    struct sieve_message *message;
    struct sieve_env env;
    struct err_detail include_error; /* why an included script was not loaded */
};

/* ---- the message and its envelope ---- */

static int message_read(const char *path, struct buf *text, struct err_detail *why)
{
    const struct slice bom = SLICE_LITERAL("\xef\xbb\xbf");
    int rc = raw_file_read(path, MESSAGE_MAX, text, why);
    struct slice start = slice_first(buf_slice(text), SNIFF_BYTES);

    if (rc == 0 && slice_find(start, 0) < start.n) /* UTF-16 or UTF-32; a body may contain NUL */
        rc = text_decode(text, why);
    if (rc != 0)
        return rc;
    if (slice_istarts(buf_slice(text), bom))
        buf_consume(text, bom.n);
    if (buf_len(text) > 0)
        line_ends_convert_in_place(text);
    struct slice all = buf_slice(text);
    size_t line = slice_find(all, '\n');
    if (slice_istarts(all, SLICE_LITERAL("From ")) && !starts_with_field(all) && line < all.n) /* an mbox separator */
        buf_consume(text, line + 1);
    if (!starts_with_field(buf_slice(text)))
        return err_set(why, ERR_INVALID, "this is not a mail message: it does not start with a header field");
    return 0;
}

/* The first address in the first of these fields that the message has. */
static struct slice header_address(const struct trial *t, const char *const *names, const char *otherwise)
{
    for (; *names; names++) {
        struct sieve_fields fields = sieve_message_fields(t->message, slice_str(*names));
        if (fields.n == 0)
            continue;
        struct sieve_addresses addresses = sieve_field_addresses(fields.v[0]);
        if (addresses.n > 0 && addresses.v[0].domain.n > 0)
            return addresses.v[0].all;
        if (slice_eq(sieve_field_raw(fields.v[0]), SLICE_LITERAL("<>")))
            return SLICE_LITERAL("");
    }
    return slice_str(otherwise);
}

static int address_take(struct trial *t, const char *name, struct slice *address_r, struct err_detail *e)
{
    const char *given = ctl_arg(t->o, name);
    struct sieve_mailbox mailbox = {0};
    bool is_null = given && strcmp(name, "from") == 0 && (!given[0] || strcmp(given, "<>") == 0);

    if (!given)
        return 0;
    if (!is_null && !sieve_mailbox_parse(slice_str(given), &t->arena, &mailbox))
        return err_set(e, ERR_INVALID, "--%s: %s is not a mail address", name, given);
    *address_r = mailbox.address;
    return 0;
}

/* ---- the environment ---- */

static int mailbox_exists(void *arg_, struct slice name, struct slice use)
{
    const struct trial *t = arg_;
    const json_t *names = json_object_get(t->o->args, "mailbox");

    if (use.n > 0 && name.n > 0 && !slice_ieq(name, slice_from(use, 1)))
        return 0; /* a mailbox has the special use that it is named after */
    name = use.n > 0 ? slice_from(use, 1) : name;
    for (size_t i = 0; i < json_array_size(names); i++)
        if ((use.n > 0 ? slice_ieq : slice_eq)(name, json_slice_at(names, i)))
            return 1;
    return slice_ieq(name, SLICE_LITERAL("INBOX"));
}

static int include(void *arg_, struct slice name, bool global, struct sieve_script **script_r)
{
    struct trial *t = arg_;
    const char *directory = ctl_arg(t->o, global ? "global" : "personal"), *script = ctl_arg(t->o, "script");
    const char *slash = strrchr(script, '/');
    AUTO_BUF path = {}, text = {};

    if (slice_find(name, '/') < name.n)
        return ERR_NOTFOUND;
    if (directory)
        buf_printf(&path, "%s/", directory);
    else if (slash)
        buf_append(&path, script, (size_t)(slash + 1 - script));
    buf_append_slice(&path, name);
    buf_append(&path, ".sieve", sizeof ".sieve");
    return script_file_load((const char *)buf_slice(&path).p, &text, script_r, &t->include_error);
}

static int trial_prepare(struct trial *t, struct err_detail *e)
{
    static const char *const senders[] = {"Return-Path", "Sender", "From", NULL};
    static const char *const recipients[] = {"Delivered-To", "To", NULL};
    const json_t *spam = json_object_get(t->o->args, "spam");
    struct err_detail why;

    if (json_integer_value(spam) > 100)
        return err_set(e, ERR_INVALID, "--spam must be from 0 to 100");
    int rc = message_read(ctl_arg(t->o, "message"), &t->text, &why);
    if (rc != 0)
        return err_set(e, rc, "%s: %s", ctl_arg(t->o, "message"), why.text);
    mime_summary_build(buf_slice(&t->text), &t->summary);
    t->message = sieve_message_new(buf_slice(&t->text), buf_len(&t->text), buf_slice(&t->summary));
    t->env = (struct sieve_env){.from = header_address(t, senders, "sender@example.com"),
                                .to = header_address(t, recipients, "recipient@example.org"),
                                .now_ms = (int64_t)time(NULL) * 1000,
                                .spam_tested = spam != NULL,
                                .spam_percent = (uint8_t)json_integer_value(spam),
                                .redirects_max = (unsigned)json_get_int(t->o->args, "max_redirects"),
                                .arg = t,
                                .mailbox_exists = mailbox_exists,
                                /* No token is loaded for --server, so it is not asked. */
                                .local_zone = t->o->server && !t->o->time_zone ? NULL : time_zone_offset,
                                .include = include};
    if (address_take(t, "from", &t->env.from, e) != 0 || address_take(t, "to", &t->env.to, e) != 0)
        return ERR_INVALID;
    const char *delimiters = ctl_arg(t->o, "delimiter") ? ctl_arg(t->o, "delimiter") : "+";
    t->env.delimiters = slice_str(strcmp(delimiters, "none") == 0 ? "" : delimiters);
    uint8_t *base = arena_alloc(&t->arena, SUBADDRESS_MAX);
    for (struct slice user = t->env.to; user.n > 0; user = subaddress_strip(t->env.delimiters, user, base))
        t->env.user = user;
    return 0;
}

/* ---- the result ---- */

/* Why a delivery would not send the mail that the action asks for, or NULL. */
static const char *not_sent(const struct trial *t, const struct sieve_action *action)
{
    const struct sieve_compose c = {.message = t->message,
                                    .from = t->env.from,
                                    .to = t->env.to,
                                    .user = t->env.user,
                                    .host = "localhost",
                                    .now_ms = t->env.now_ms,
                                    .junk = t->env.spam_percent >= JUNK_PERCENT};
    if (action->failure)
        return action->failure;
    if (action->kind == SIEVE_VACATION)
        return sieve_vacation_refusal(&c, &action->vacation);
    if (action->kind == SIEVE_REDIRECT)
        return c.junk ? "the message is junk" : sieve_redirect_refusal(&c, action->redirect.address);
    return action->kind == SIEVE_NOTIFY ? sieve_notify_refusal(&c) : NULL;
}

static void json_print(const struct trial *t, const struct sieve_result *result)
{
    json_auto_t *data = sieve_result_json(result);
    for (size_t i = 0; i < result->count; i++)
        json_object_update_new(json_array_get(json_object_get(data, "actions"), i),
                               json_pack("{s:s?}", "not_sent", not_sent(t, &result->actions[i])));
    json_object_update_new(
        data, json_pack("{s:o?, s:o?}", "from", json_of_slice(t->env.from), "to", json_of_slice(t->env.to)));
    ctl_data_print(t->o, data);
}

static void text_print(const struct trial *t, const struct sieve_result *result)
{
    AUTO_BUF out = {};
    for (const struct sieve_action *a = result->actions; a < result->actions + result->count; a++) {
        const char *reason = not_sent(t, a);
        sieve_action_describe(a, &out);
        buf_append_str(&out, a->origin.line ? "  # " : "");
        sieve_origin_describe(&a->origin, &out);
        if (a->edits > 0)
            buf_printf(&out, "%s%u header edit%s", a->origin.line ? "; " : "  # ", a->edits, a->edits == 1 ? "" : "s");
        buf_printf(&out, "%s%s\n", reason ? "; not sent: " : "", reason ? reason : "");
    }
    ctl_print_escaped(stdout, buf_slice(&out));
    buf_clear(&out);
    if (result->hidden)
        fprintf(stderr, "mailctl: sieve test: warning: the script sees only a part of the message: %s\n",
                result->hidden);
    if (result->failed) {
        buf_append_str(&out, "mailctl: sieve test: runtime error: ");
        sieve_origin_describe(&result->error_origin, &out);
        buf_printf(&out, ": %s\n", result->error.text);
        if (t->include_error.text[0])
            buf_printf(&out, "%s\n", t->include_error.text);
        ctl_print_escaped(stderr, buf_slice(&out));
    }
}

static enum ctl_exit trial_run(struct trial *t, struct sieve_script *script)
{
    struct slice text = buf_slice(&t->text);
    struct sieve_view *view = sieve_view_new(t->message, sieve_reader_of(&text));
    struct sieve_run *run = sieve_run_new(
        &(struct sieve_stage){.script = script, .name = slice_str(ctl_arg(t->o, "script"))}, 1, view, &t->env);

    while (sieve_run_continue(run, SIEVE_STEPS_MAX) != SIEVE_RUN_DONE)
        continue;
    const struct sieve_result *result = sieve_run_result(run);
    enum ctl_exit code = result->failed ? CTL_FAILED : CTL_OK;
    (t->o->json ? json_print : text_print)(t, result);
    sieve_run_free(&run);
    sieve_view_free(&view);
    return code;
}

enum ctl_exit ctl_sieve_test(const struct options *o)
{
    struct trial t = {.o = o};
    struct sieve_script *script;
    AUTO_BUF source = {};
    struct err_detail e;

    if (strcmp(ctl_arg(o, "script"), "-") == 0 && strcmp(ctl_arg(o, "message"), "-") == 0)
        return ctl_fail(o, ERR_INVALID, "the script and the message cannot both come from standard input", NULL);
    int rc = script_file_load(ctl_arg(o, "script"), &source, &script, &e);
    if (rc == 0)
        rc = trial_prepare(&t, &e);
    enum ctl_exit code = rc == 0 ? trial_run(&t, script) : ctl_file_fail(o, rc, e.text);
    sieve_script_unref(&script);
    if (t.message)
        sieve_message_free(&t.message);
    buf_close(&t.text);
    buf_close(&t.summary);
    arena_close(&t.arena);
    return code;
}
