#include "ctl/run.h"

#include "base/escape.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/split.h"
#include "base/url_password.h"
#include "ctl/bucket_secret.h"
#include "ctl/commands.h"
#include "ctl/complete.h"
#include "ctl/connection.h"
#include "ctl/csv_rows.h"
#include "ctl/file_arguments.h"
#include "ctl/help.h"
#include "ctl/overview.h"
#include "ctl/preview.h"
#include "ctl/prompt.h"
#include "ctl/remote_options.h"
#include "ctl/search.h"
#include "ctl/setting_pairs.h"
#include "ctl/show.h"
#include "ctl/sieve.h"
#include "ctl/time_zone.h"
#include "ctl/wait.h"
#include "ctl/harmless.h"
#include "protocol/admin/result.h"

#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void print(FILE *to, struct buf *text)
{
    struct buf hidden = {0};
    struct slice shown = to == stderr ? url_passwords_hide(buf_slice(text), &hidden) : buf_slice(text);

    fwrite(shown.p, 1, shown.n, to);
    buf_close(&hidden);
    buf_close(text);
    fflush(to);
}

void ctl_print_escaped(FILE *to, struct slice text)
{
    struct buf escaped = {0};

    escape_text(text, ESCAPE_LINES, &escaped);
    if (buf_len(&escaped) > 0)
        print(to, &escaped);
}

void ctl_print_lines(FILE *to, struct slice text)
{
    struct buf out = {0};

    while (text.n > 0) {
        struct slice line = split_next(&text, '\n');
        if (line.n > 0 && line.p[line.n - 1] == '\r')
            line.n--;
        for (size_t tab; (tab = slice_find(line, '\t')) < line.n; line = slice_from(line, tab + 1)) {
            escape_text(slice_first(line, tab), ESCAPE_LINE, &out);
            buf_append_byte(&out, '\t');
        }
        escape_text(line, ESCAPE_LINE, &out);
        buf_append_byte(&out, '\n');
    }
    if (buf_len(&out) > 0)
        print(to, &out);
}

/* ---- errors ---- */

static enum ctl_exit fail(const struct options *o, int code, const char *error, const char *hint)
{
    AUTO_BUF line = {};

    if (o->json) {
        admin_error_write(code, error, hint, &line);
    } else {
        buf_printf(&line, "mailctl: %s%s", o->verb ? o->name : "", o->verb ? ": " : "");
        show_message(o->verb, slice_str(error), &line);
        buf_append_byte(&line, '\n');
        if (hint && hint[0]) {
            buf_append_byte(&line, (uint8_t)toupper((unsigned char)hint[0]));
            show_message(o->verb, slice_str(hint + 1), &line);
            buf_append_byte(&line, '\n');
        }
    }
    ctl_print_escaped(stderr, buf_slice(&line)); /* it may quote mail, or another server */
    return exit_of_error(code);
}

/* What to do next, when the node did not say. */
static const char *hint_of(const struct options *o, int code)
{
    if (exit_of_error(code) == CTL_UNAVAILABLE)
        return "See mailctl status: a quorum (a majority of the voters) must be reachable.";
    if (code == ERR_NOTFOUND && !command_is_about_backup(o)) /* those errors say what is missing */
        return "Check the name with mailctl domain list, user list, alias list or node list.";
    return NULL;
}

enum ctl_exit ctl_fail(const struct options *o, int code, const char *error, const char *hint)
{
    return fail(o, code, error, hint ? hint : hint_of(o, code));
}

enum ctl_exit ctl_answer_check(const struct options *o, int rc, const struct err_detail *e,
                               const struct admin_answer *a)
{
    if (rc)
        return ctl_fail(o, rc, e->text, NULL);
    return a->kind == ADMIN_OK ? CTL_OK : ctl_fail(o, a->code, a->text, a->hint);
}

enum ctl_exit ctl_ask(const struct options *o, const char *verb, json_t *args, struct admin_answer *answer_r)
{
    struct err_detail e;

    *answer_r = (struct admin_answer){0};
    int rc = connection_ask_once(o, o->timeout_s, verb, args, answer_r, &e);
    enum ctl_exit code = ctl_answer_check(o, rc, &e, answer_r);
    if (code != CTL_OK)
        admin_answer_close(answer_r);
    return code;
}

enum ctl_exit ctl_fail_lines(const struct options *o, int code, const char *error, json_t *lines)
{
    AUTO_BUF line = {};

    if (!o->json)
        return fail(o, code, error, NULL);
    admin_error_write(code, error, NULL, &line);
    json_auto_t *root = json_loadb((const char *)buf_slice(&line).p, buf_len(&line), 0, NULL);
    json_object_set(root, "lines", lines);
    char *text = json_dumps(root, JSON_COMPACT);
    ctl_print_escaped(stderr, slice_str(text ? text : "null"));
    fputc('\n', stderr);
    free(text);
    return exit_of_error(code);
}

static enum ctl_exit usage(const struct options *o, const char *error)
{
    AUTO_BUF hint = {};

    if (o->hint[0])
        buf_printf(&hint, "%s\n", o->hint);
    if (o->verb) {
        buf_append_str(&hint, "Usage: ");
        help_usage(o->verb, &hint);
    }
    buf_printf(&hint, "See mailctl %s%s--help", o->verb ? o->name : "", o->verb ? " " : "");
    return fail(o, ERR_INVALID, error, buf_terminate(&hint));
}

static enum ctl_exit nothing_found(const struct options *o)
{
    AUTO_BUF hint = {};
    char error[128];

    (void)snprintf(error, sizeof(error),
                   o->search ? "no command, setting or manual page matches: %s" : "no such command: %s", o->name);
    if (o->hint[0] && !o->search)
        buf_append_str(&hint, o->hint);
    else
        search_suggest(o->name, &hint);
    return fail(o, ERR_INVALID, error, buf_terminate(&hint));
}

static enum ctl_exit help(const struct options *o)
{
    struct buf out = {0};

    if (o->verb)
        help_verb(o->verb, &out);
    else if (o->name[0] == '\0')
        (o->all ? overview_all : overview_short)(&out);
    else
        help_group(o->name, &out);
    if (o->search && (buf_len(&out) == 0 || search_is_topic(o->name))) /* `undelete` is a command and a topic */
        search_write(o->name, &out);
    if (buf_len(&out) == 0)
        return nothing_found(o);
    print(stdout, &out);
    return CTL_OK;
}

static enum ctl_exit no_verb(const struct options *o)
{
    struct buf out = {0};
    char error[128], group[64];

    if (o->name[0] == '\0') {
        overview_short(&out);
        print(stderr, &out);
        return CTL_USAGE;
    }
    snprintf(group, sizeof(group), "%.*s", (int)strcspn(o->name, " "), o->name);
    bool is_whole = help_group(o->name, &out), is_group = is_whole || help_group(group, &out);
    snprintf(error, sizeof(error), is_whole ? "%s requires a subcommand" : "no such command: %s", o->name);
    if (!is_group)
        return nothing_found(o);
    if (o->json) {
        buf_close(&out);
        return usage(o, error);
    }
    fail(o, ERR_INVALID, error, o->hint);
    print(stderr, &out);
    return CTL_USAGE;
}

/* ---- asking ---- */

static const char *first_arg(const struct options *o)
{
    const char *name = o->verb->args[0].name;
    const char *value = name ? json_get_string(o->args, name) : NULL;

    return value ? value : "";
}

/* text has at most one %s; nothing else in it is special. */
static void fill_in(const char *text, const char *value, struct buf *out)
{
    const char *at = strstr(text, "%s");

    buf_append(out, text, at ? (size_t)(at - text) : strlen(text));
    if (!at)
        return;
    buf_append_str(out, value);
    buf_append_str(out, at + 2);
}

static int confirmed(struct options *o, struct err_detail *detail)
{
    AUTO_BUF question = {};

    if (o->verb->unasked && json_object_get(o->args, o->verb->unasked))
        return 0;
    if (!o->verb->confirm || command_is_harmless(o))
        return preview_confirm(o, NULL, detail);
    fill_in(o->verb->confirm, first_arg(o), &question);
    return preview_confirm(o, buf_terminate(&question), detail);
}

static int secret_take(struct options *o, struct err_detail *detail)
{
    struct buf secret = {0};
    int rv = 0;

    for (const struct admin_arg *a = o->verb->args; a < o->verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        if (!admin_is_secret(a->type) || a->inner || json_object_get(o->args, a->name))
            continue;
        rv = a->type == ADMIN_TOKEN ? token_read(strcmp(o->verb->name, "pair accept") == 0, &secret, detail)
                                    : password_read(o->password_stdin, &secret, detail);
        json_t *value = rv == 0 ? json_string((const char *)buf_slice(&secret).p) : NULL;
        if (rv == 0 && !value)
            rv = err_set(detail, ERR_INVALID, "the input is not valid UTF-8");
        if (value)
            json_object_set_new(o->args, a->name, value);
        buf_wipe(&secret);
        return rv;
    }
    if (o->password_stdin && !command_of(o)->work) /* an import reads it later */
        o->warning = "--password-stdin is ignored: this command takes no password";
    return 0;
}

/* Black on white, with the quiet zone of four modules. A character shows two rows. */
static void qr_print(const json_t *rows)
{
    static const char *const blocks[] = {" ", "\u2584", "\u2580", "\u2588"};
    size_t n = json_array_size(rows);

    for (size_t y = 0; n > 0 && y < n + 8; y += 2) {
        const json_t *pair[] = {json_array_get(rows, y - 4), json_array_get(rows, y - 3)}; /* NULL outside */
        fputs("\033[30;107m", stdout);
        for (size_t x = 0; x < n + 8; x++) {
            unsigned dark = 0;
            for (size_t i = 0; i < 2; i++)
                dark = 2 * dark + (x - 4 < json_string_length(pair[i]) && json_string_value(pair[i])[x - 4] == '1');
            fputs(blocks[dark], stdout);
        }
        puts("\033[0m");
    }
}

enum ctl_exit ctl_file_print(const struct options *o, const char *member, struct slice text)
{
    if (o->json) {
        json_auto_t *data = json_pack("{s:s%}", member, text.p, text.n);
        ctl_data_print(o, data);
    } else if (fwrite(text.p, text.n, 1, stdout) != 1 || fflush(stdout) != 0) {
        return ctl_fail(o, ERR_IO, "cannot write to standard output", NULL);
    }
    return CTL_OK;
}

enum ctl_exit ctl_incomplete_print(const struct options *o, const json_t *data)
{
    const json_t *missing = json_object_get(data, "incomplete");
    AUTO_BUF out = {};

    for (size_t i = 0; !o->json && i < json_array_size(missing); i++) {
        buf_append_str(&out, "mailctl: ");
        show_message(o->verb, json_slice_at(missing, i), &out);
        buf_append_byte(&out, '\n');
    }
    ctl_print_escaped(stderr, buf_slice(&out));
    return missing ? CTL_FAILED : CTL_OK;
}

enum ctl_exit ctl_data_print(const struct options *o, const json_t *data)
{
    AUTO_BUF out = {};

    if (o->json) {
        char *text = json_dumps(data, JSON_INDENT(2) | JSON_ENCODE_ANY);
        buf_printf(&out, "%s\n", text ? text : "null");
        free(text);
    } else if (command_of(o)->csv_columns && json_get_bool(o->args, "csv")) {
        csv_head_print(command_of(o)->csv_columns);
        csv_rows_print(command_of(o)->csv_columns, json_object_get(data, o->verb->rows));
        show_notes(data, &out);
        ctl_print_escaped(stderr, buf_slice(&out));
        buf_clear(&out);
    } else {
        if (isatty(STDOUT_FILENO))
            qr_print(json_object_get(data, "qr"));
        show_data(o->verb, data, &out);
        if (o->preview)
            preview_write(data, &out);
        if (o->verb->done && !admin_is_incomplete(data))
            fill_in(o->verb->done, first_arg(o), &out);
        AUTO_BUF notes = {};
        show_notes(data, &notes);
        if (command_of(o)->notes_to_stderr)
            ctl_print_escaped(stderr, buf_slice(&notes));
        else
            show_message(o->verb, buf_slice(&notes), &out);
    }
    ctl_print_escaped(stdout, buf_slice(&out));
    if (!o->json && command_of(o)->epilogue)
        command_of(o)->epilogue(o, data);
    return ctl_incomplete_print(o, data);
}

/* Prints a result, and returns its exit status. */
static enum ctl_exit result_show(const struct options *o, json_t *data)
{
    const bool passes = admin_result_judge(o->verb, data);

    if (ctl_data_print(o, data) != CTL_OK || !passes)
        return CTL_FAILED;
    return command_of(o)->exit ? command_of(o)->exit(data) : CTL_OK;
}

static bool is_known_later(const struct options *o)
{
    return o->wait && command_of(o)->prints_new_leader && !json_object_get(o->args, "to");
}

static bool waits_before_printing(const struct options *o)
{
    return o->wait && command_of(o)->prints_after_wait;
}

/* The removal is complete after the wait. */
static int removal_wait(const struct options *o, json_t *data, struct err_detail *detail)
{
    if (json_object_del(data, "reconfiguring") == 0)
        json_object_del(data, "incomplete");
    return wait_for(o, NULL, detail);
}

/* mailctl's own work: it may read and write files that maild may not. */
static enum ctl_exit work(const struct options *o)
{
    struct err_detail detail = {0};
    json_auto_t *data = nullptr;
    int rv = command_of(o)->work(o, &data, &detail);

    if (rv != 0)
        return fail(o, rv, detail.text, rv == ERR_INVALID ? command_of(o)->invalid_hint : NULL);
    return result_show(o, data);
}

static enum ctl_exit answer_take(const struct options *o, const struct admin_answer *a)
{
    struct err_detail detail;

    if (a->kind == ADMIN_ERROR)
        return fail(o, a->code, a->text, a->hint ? a->hint : hint_of(o, a->code));
    if (waits_before_printing(o) && removal_wait(o, a->data, &detail) != 0)
        return fail(o, ERR_TIMEOUT, detail.text, "Keep the node running: it may still count toward the quorum.");
    return is_known_later(o) && !admin_is_incomplete(a->data) ? CTL_OK : result_show(o, a->data);
}

static void progress_show(const json_t *progress)
{
    struct buf line = {0};
    const char *what = json_get_string(progress, "what");
    json_int_t bodies = json_get_int(progress, "bodies");
    json_int_t total = json_get_int(progress, "total");

    buf_printf(&line, "\r\033[K%s", what ? what : "");
    if (bodies)
        buf_printf(&line, ": %" JSON_INTEGER_FORMAT, bodies);
    if (bodies && total)
        buf_printf(&line, " of %" JSON_INTEGER_FORMAT, total);
    if (json_object_get(progress, "bytes")) {
        buf_append_str(&line, ", ");
        show_bytes((uint64_t)json_get_int(progress, "bytes"), &line);
    }
    print(stderr, &line);
}

/* A long list comes in pieces: all rows go into the first answer. */
static int rest_ask(struct connection *c, const struct admin_verb *verb, json_t *args, struct admin_answer *first,
                    struct err_detail *detail)
{
    json_t *after;
    json_auto_t *more = json_copy(args);
    int rv = 0;

    while (rv == 0 && first->kind == ADMIN_OK && (after = json_object_get(first->data, "after"))) {
        struct admin_answer next;
        json_object_set(more, "after", after);
        json_object_del(first->data, "after");
        rv = connection_ask(c, verb->name, more, &next, detail);
        if (rv == 0 && next.kind == ADMIN_ERROR) { /* it is the whole that failed */
            admin_answer_close(first);
            *first = next;
        } else if (rv == 0) {
            json_array_extend(json_object_get(first->data, verb->rows), json_object_get(next.data, verb->rows));
            json_array_extend(json_object_get(first->data, "notes"), json_object_get(next.data, "notes"));
            const json_t *missing = json_object_get(next.data, "incomplete");
            for (size_t i = 0; i < json_array_size(missing); i++)
                admin_incomplete(first->data, json_incref(json_array_get(missing, i)));
            if ((after = json_object_get(next.data, "after")))
                json_object_set(first->data, "after", after);
            admin_answer_close(&next);
        }
    }
    return rv;
}

static enum ctl_exit ask(const struct options *o)
{
    AUTO(connection) c;
    AUTO(admin_answer) answer = {};
    struct err_detail detail;
    int rv = connection_open(&c, o, o->timeout_s, &detail);

    if (rv != 0)
        return fail(o, rv, detail.text, NULL);
    if (!o->json && isatty(STDERR_FILENO))
        c.progress = progress_show;
    rv = connection_ask(&c, o->verb->name, o->args, &answer, &detail);
    bool one_page = command_of(o)->limit_is_one_page && json_object_get(o->args, "limit");
    if (rv == 0 && o->verb->rows && !one_page)
        rv = rest_ask(&c, o->verb, o->args, &answer, &detail);
    if (rv == 0 && answer.kind == ADMIN_OK && o->preview)
        rv = preview_effects_add(o, answer.data, &detail);
    if (c.told)
        fputs("\r\033[K", stderr);
    return rv ? fail(o, rv, detail.text, NULL) : answer_take(o, &answer);
}

/* ---- status --watch ---- */

static enum ctl_exit watch(const struct options *o)
{
    bool screen = isatty(STDOUT_FILENO);

    for (;;) {
        if (screen)
            fputs("\033[H\033[2J", stdout);
        ask(o); /* trouble is shown, and the next second tries again */
        if (!screen)
            fputs("\n", stdout);
        if (fflush(stdout) != 0 || ferror(stdout))
            return CTL_OK;
        sleep(1);
    }
}

/* ---- --wait ---- */

/* The leader's name now, NULL when it cannot be told (mem_free). */
static char *leader_now(const struct options *o)
{
    AUTO(admin_answer) answer = {};
    struct err_detail detail;

    const int rc = connection_ask_once(o, 5, "status", NULL, &answer, &detail);
    const char *leader = rc ? NULL : json_get_string(answer.data, "leader");
    return leader ? mem_strdup(leader) : NULL;
}

static void leader_print(const struct options *o)
{
    char *name = leader_now(o);
    json_auto_t *data = json_pack("{s:s}", "leader", name ? name : "");

    ctl_data_print(o, data);
    mem_free(name);
}

static enum ctl_exit ask_and_wait(const struct options *o)
{
    struct err_detail detail;
    char *before = leader_now(o);
    enum ctl_exit code = ask(o);

    if (code == CTL_OK && !waits_before_printing(o) && wait_for(o, before, &detail) != 0)
        code = fail(o, ERR_TIMEOUT, detail.text, NULL);
    else if (code == CTL_OK && is_known_later(o))
        leader_print(o);
    mem_free(before);
    return code;
}

static enum ctl_exit verb_run(struct options *o)
{
    struct err_detail detail = {0};
    const struct command *command = command_of(o);
    int rv = options_check(o, &detail);

    if (rv != 0)
        return usage(o, detail.text);
    rv = remote_options_prepare(o, &detail);
    if (rv != 0)
        return fail(o, rv, detail.text, NULL);
    if (time_zone_begin(o, &detail) != 0)
        return fail(o, ERR_INVALID, detail.text, NULL);
    if (o->pairs)
        return setting_pairs_run(o);
    if (command->dialog)
        return command->dialog(o);
    if (command->file && (rv = command->file(o, &detail)) != 0)
        return ctl_file_fail(o, rv, detail.text);
    rv = file_arguments_read(o->verb, o->args, &detail);
    if (rv == 0)
        rv = command->secret                   ? command->secret(o, &detail)
             : bucket_secret_is_taken(o->verb) ? bucket_secret_take(o, &detail)
                                               : secret_take(o, &detail);
    if (rv != 0)
        return fail(o, rv, detail.text, NULL);
    rv = admin_args_check(o->verb, o->args, &detail);
    if (rv != 0)
        return usage(o, detail.text);
    if (o->preview && !json_object_get(o->args, "dry_run"))
        return preview_show(o);
    rv = (command->confirm ? command->confirm : confirmed)(o, &detail);
    if (rv != 0)
        return fail(o, rv, detail.text, NULL);
    if (command->run)
        return command->run(o);
    if (command->work)
        return work(o);
    if (o->watch)
        return watch(o);
    return o->wait ? ask_and_wait(o) : ask(o);
}

/* The shell asks: deploy/mailctl.bash. */
static enum ctl_exit complete(int argc, char **argv)
{
    struct buf out = {0};

    complete_write(argc, argv, &out);
    print(stdout, &out);
    return CTL_OK;
}

/* As on a full disk. A reader that has gone, such as `head`, did not want the rest. */
static bool output_is_lost(void)
{
    struct pollfd reader = {.fd = STDOUT_FILENO};
    return (fflush(stdout) != 0 || ferror(stdout)) && poll(&reader, 1, 0) != 1;
}

enum ctl_exit ctl_run(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--complete") == 0)
        return complete(argc - 1, argv + 1);

    struct options o;
    struct err_detail detail;
    enum ctl_exit code;
    int rv = options_parse(argc, argv, &o, &detail);

    if (rv == 0)
        rv = remote_options_choose(&o, &detail);
    if (!o.socket)
        o.socket = getenv("MERLION_SOCKET");
    if (!o.socket || !o.socket[0])
        o.socket = CTL_SOCKET_DEFAULT;
    if (rv != 0)
        code = usage(&o, detail.text);
    else if (o.help)
        code = help(&o);
    else if (o.version)
        code = puts("mailctl " MERLION_VERSION) < 0 ? CTL_FAILED : CTL_OK;
    else
        code = o.verb ? verb_run(&o) : no_verb(&o);
    if (code == CTL_OK && output_is_lost())
        code = fail(&o, ERR_IO, "cannot write to standard output",
                    "the command has run, but its output is missing or incomplete");
    if (o.warning && (!o.json || code == CTL_OK)) /* with --json, an error is all there is on standard error */
        fprintf(stderr, "mailctl: warning: %s\n", o.warning);
    time_zone_end();
    options_close(&o);
    return code;
}
