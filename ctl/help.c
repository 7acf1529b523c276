#include "ctl/help.h"

#include "base/split.h"
#include "ctl/connection.h"
#include "ctl/options.h"
#include "protocol/admin/loss.h"

#include <stdio.h>

enum { HELP_WIDTH = 80, ARGUMENT_WIDTH = 18 };

/* The column where the text of a list item ("  TERM  text") starts; 0 for any other line. */
static size_t item_indent(struct slice line)
{
    size_t at = 2;

    if (line.n == 0 || line.p[0] != ' ')
        return 0;
    while (at + 1 < line.n && !(line.p[at] == ' ' && line.p[at + 1] == ' '))
        at++;
    at += slice_span(slice_from(line, at), " ");
    return at < line.n ? at : 0;
}

/* The largest item_indent of the list that starts the text. */
static size_t list_indent(struct slice text)
{
    size_t most = 0;

    for (size_t indent; (indent = item_indent(slice_first(text, slice_find(text, '\n')))) > 0;) {
        most = indent > most ? indent : most;
        text = slice_from(text, slice_find(text, '\n') + 1);
    }
    return most;
}

/* Breaks the line at spaces. The text of a list item starts and continues at `indent`; a word that is too long overflows. */
static void line_wrap(struct slice line, size_t indent, struct buf *out)
{
    size_t term = item_indent(line), column = indent;

    buf_printf(out, "%-*.*s", (int)indent, (int)term, (const char *)line.p);
    for (struct slice rest = slice_from(line, term); rest.n > 0;) {
        struct slice word = split_next(&rest, ' ');
        if (column > indent && column + 1 + word.n > HELP_WIDTH) {
            buf_printf(out, "\n%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            buf_append_byte(out, ' ');
            column++;
        }
        buf_append_slice(out, word);
        column += word.n;
    }
}

void help_wrap(struct slice text, struct buf *out)
{
    for (size_t indent = 0; text.n > 0;) {
        struct slice line = slice_first(text, slice_find(text, '\n'));
        if (indent == 0 || item_indent(line) == 0)
            indent = list_indent(text);
        if (slice_eq(slice_first(line, 4), SLICE_LITERAL("    ")))
            buf_append_slice(out, line);
        else
            line_wrap(line, indent, out);
        buf_append_byte(out, '\n');
        text = slice_from(text, line.n + 1);
    }
}

void help_item(int width, const char *term, const char *text, const char *more, struct buf *out)
{
    AUTO_BUF line = {};

    buf_printf(&line, "  %-*s  %s%s", width, term, text, more);
    help_wrap(buf_slice(&line), out);
}

void help_line(int width, const char *command, struct buf *out)
{
    const struct admin_verb *verb = admin_verb_find(command);

    ENSURE(verb);
    help_item(width, command, verb->summary, "", out);
}

void help_options(struct buf *out)
{
    help_wrap(SLICE_LITERAL(
                  "Options for every command:\n"
                  "  --socket PATH       maild's admin socket (default: $MERLION_SOCKET, or " CTL_SOCKET_DEFAULT ")\n"
                  "  --server URL        use a node's HTTP API instead, with the token in $MERLION_TOKEN (default: "
                  "$MERLION_SERVER). Put this option and the next two before the command\n"
                  "  --token-file FILE   read the token from this file\n"
                  "  --ca-file FILE      trust only the authorities in this PEM file (default: $MERLION_CA_FILE)\n"
                  "  --json              print JSON instead of a table, and errors as JSON on standard error\n"
                  "  --timeout SECONDS   how long to wait for a response; with --wait, for the whole operation "
                  "(default 300)\n"
                  "  --time-zone ZONE    print and take times in this zone: Asia/Singapore, +08:00, UTC or local "
                  "(default: the setting time_zone)\n"
                  "  --preview           where a command supports it: show what it would do, or what it would "
                  "destroy and whom it would lock out, and change nothing\n"
                  "  --dry-run           the same as --preview\n"
                  "  --yes, -y           do not ask for confirmation\n"
                  "  --help, -h          show help for the command, with examples\n"
                  "  --version           print mailctl's version\n"),
              out);
}

bool help_group(const char *group, struct buf *out)
{
    const size_t n = strlen(group), start = buf_len(out);

    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        if (strncmp(v->name, group, n) != 0 || v->name[n] != ' ')
            continue;
        if (buf_len(out) == start)
            buf_printf(out, "Subcommands of %s:\n", group);
        help_line(HELP_COMMAND_WIDTH, v->name, out);
    }
    if (buf_len(out) > start)
        buf_printf(out, "\nRun mailctl %s COMMAND --help for details and examples.\n", group);
    return buf_len(out) > start;
}

static void option_taught(const struct admin_arg *a, char *out, size_t n)
{
    option_name(strcmp(a->name, "dry_run") == 0 ? "preview" : a->name, out, n);
}

void help_usage(const struct admin_verb *verb, struct buf *out)
{
    char name[64], option[64];

    buf_printf(out, "mailctl %s", verb->name);
    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        const char *open = a->required ? "" : "[", *close = a->required ? "" : "]";
        placeholder_name(a->name, name, sizeof(name));
        option_taught(a, option, sizeof(option));
        if (a->inner || a->type == ADMIN_TOKEN)
            continue;
        if (a->type == ADMIN_PASSWORD)
            buf_append_str(out, " [--password-stdin]");
        else if (a->positional)
            buf_printf(out, " %s%s%s%s", open, name, a->type == ADMIN_LIST ? "…" : "", close);
        else if (a->type == ADMIN_BOOL)
            buf_printf(out, " [%s]", option);
        else
            buf_printf(out, " %s%s %s%s", open, option, name, close);
    }
    if (verb->wait)
        buf_append_str(out, " [--wait]");
    if (verb->confirm)
        buf_append_str(out, " [--yes]");
    if (strcmp(verb->name, "status") == 0)
        buf_append_str(out, " [--watch]");
    buf_append_byte(out, '\n');
}

static void arguments_write(const struct admin_verb *verb, struct buf *out)
{
    AUTO_BUF list = {};
    char name[64], choices[128];

    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        if (a->inner)
            continue;
        if (admin_is_secret(a->type))
            snprintf(name, sizeof(name), "%s", a->name);
        else if (a->positional)
            placeholder_name(a->name, name, sizeof(name));
        else
            option_taught(a, name, sizeof(name));
        snprintf(choices, sizeof(choices), "; one of: %s", a->choices ? a->choices : "");
        help_item(ARGUMENT_WIDTH, name, a->help, a->choices ? choices : "", &list);
    }
    if (verb->wait)
        help_item(ARGUMENT_WIDTH, "--wait", "wait ", verb->wait, &list);
    if (strcmp(verb->name, "status") == 0)
        help_item(ARGUMENT_WIDTH, "--watch", "refresh every second until interrupted", "", &list);
    if (buf_len(&list) > 0) {
        buf_append_str(out, "\nArguments:\n");
        buf_append_slice(out, buf_slice(&list));
    }
}

static void indented(const char *lines, struct buf *out)
{
    for (struct slice rest = slice_str(lines); rest.n > 0;) {
        const struct slice line = split_next(&rest, '\n');
        buf_printf(out, "  %.*s\n", (int)line.n, (const char *)line.p);
    }
}

void help_links_strip(const char *text, struct buf *out)
{
    for (const char *middle, *end; (middle = strstr(text, "](")) && (end = strchr(middle, ')')); text = end + 1) {
        const char *open = memrchr(text, '[', (size_t)(middle - text));
        if (!open)
            break;
        buf_append(out, text, (size_t)(open - text));
        buf_append(out, open + 1, (size_t)(middle - open - 1));
    }
    buf_append_str(out, text);
}

void help_verb(const struct admin_verb *verb, struct buf *out)
{
    buf_printf(out, "%s.\n\nUsage: ", verb->summary);
    help_usage(verb, out);
    struct buf about = {0};
    help_links_strip(verb->about, &about);
    admin_loss_write(verb, verb->about[0] ? "\n\n" : "", "", &about);
    if (buf_len(&about) > 0) {
        buf_append_byte(out, '\n');
        help_wrap(buf_slice(&about), out);
    }
    buf_close(&about);
    arguments_write(verb, out);
    buf_append_str(out, "\nExamples:\n");
    indented(verb->examples, out);
    if (verb->manual)
        buf_printf(out, "\nSee also: /usr/share/doc/merlion/%s\n", verb->manual);
    buf_append_byte(out, '\n');
    help_options(out);
    if (verb->args[0].name && verb->args[0].positional)
        buf_append_str(out, "\nPositional arguments can also be given as options: --NAME VALUE.\n");
}
