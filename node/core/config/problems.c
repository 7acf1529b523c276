/* The problems found in maild.conf, and the line of each key. The thread that loads the file. */
#include "node/core/config/internal.h"

#include "base/escape.h"
#include "base/format.h"
#include "base/mem.h"

#include <stdio.h>

struct config_key_line {
    char section[CONFIG_SECTION_MAX], name[32];
    unsigned line;
};

static struct config_key_line *key_find(const struct config *c, const char *section, const char *name)
{
    for (unsigned i = 0; i < c->key_line_n; i++)
        if (strcmp(c->key_lines[i].section, section) == 0 && strcmp(c->key_lines[i].name, name) == 0)
            return &c->key_lines[i];
    return NULL;
}

unsigned config_line(const struct config *c, const char *section, const char *name)
{
    const struct config_key_line *key = key_find(c, section, name);
    return key ? key->line : 0;
}

unsigned config_line_set(struct config *c, const char *section, const char *name, unsigned line)
{
    struct config_key_line *key = key_find(c, section, name);
    if (!key) {
        c->key_lines = mem_realloc(c->key_lines, (c->key_line_n + 1) * sizeof *key);
        key = &c->key_lines[c->key_line_n++];
        snprintf(key->section, sizeof key->section, "%s", section);
        snprintf(key->name, sizeof key->name, "%s", name);
        key->line = 0;
    }
    unsigned before = key->line;
    key->line = line;
    return before;
}

/* A second mistake on a line usually follows from the first, so the first message stays. */
static bool merged(struct config *c, enum config_severity severity, unsigned line)
{
    for (unsigned i = 0; line && severity != CONFIG_WARNING && i < c->problem_n; i++) {
        struct config_problem *p = &c->problems[i];
        if (p->line == line && p->severity != CONFIG_WARNING) {
            p->severity = severity > p->severity ? severity : p->severity;
            return true;
        }
    }
    return false;
}

void config_report(struct config *c, enum config_severity severity, unsigned line, const char *format, ...)
{
    bool worse = severity > c->worst;
    if (worse)
        c->worst = severity;
    if (merged(c, severity, line))
        return;
    if (c->problem_n >= CONFIG_PROBLEMS_MAX && !worse) {
        c->problems_omitted++;
        return;
    }
    char text[700];
    FORMAT_ARGUMENTS(text, format);
    AUTO_BUF shown = {};
    escape_text(slice_str(text), ESCAPE_LINE, &shown);

    c->problems = mem_realloc(c->problems, (c->problem_n + 1) * sizeof c->problems[0]);
    unsigned at = c->problem_n++;
    for (; at > 0 && line && (c->problems[at - 1].line == 0 || c->problems[at - 1].line > line); at--)
        c->problems[at] = c->problems[at - 1];
    c->problems[at] = (struct config_problem){severity, line, mem_strndup(buf_slice(&shown))};
}

/* "FILE:LINE: ", which the message about an unreadable file does not need. */
static const char *place(const struct config *c, const struct config_problem *p, struct err_detail *out)
{
    if (p->line)
        err_set(out, 0, "%s:%u: ", c->path, p->line);
    else
        err_set(out, 0, "%s: ", c->path);
    return c->unreadable ? "" : out->text;
}

int config_first_error(const struct config *c, struct err_detail *e)
{
    struct err_detail at;
    for (unsigned i = 0; i < c->problem_n; i++)
        if (c->problems[i].severity == CONFIG_ERROR)
            return err_set(e, ERR_INVALID, "%s%s", place(c, &c->problems[i], &at), c->problems[i].text);
    return 0;
}

void config_problems_print(const struct config *c)
{
    struct err_detail at;
    for (unsigned i = 0; i < c->problem_n; i++) {
        const struct config_problem *p = &c->problems[i];
        bool warning = p->severity == CONFIG_WARNING;
        fprintf(stderr, "%smaild: %s%s%s\n", log_priority_prefix(warning ? LOG_WARN : LOG_ERROR), place(c, p, &at),
                warning ? "warning: " : "", p->text);
    }
    if (c->problems_omitted)
        fprintf(stderr, "%smaild: %s: %u more problems\n", log_priority_prefix(LOG_WARN), c->path, c->problems_omitted);
}

void config_problems_log(const struct config *c)
{
    for (unsigned i = 0; i < c->problem_n; i++)
        log_event(LOG_WARN, "configuration warning", LOG_S("file", c->path), LOG_U("line", c->problems[i].line),
                  LOG_S("why", c->problems[i].text));
}
