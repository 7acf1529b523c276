/* Leaves out and renames the folders of a source. Pure. */
#include "ctl/import_folders.h"

#include "base/json.h"

#include <fnmatch.h>
#include <stdio.h>

int import_folders_check(const json_t *args, struct err_detail *e)
{
    const json_t *rules = json_object_get(args, "rename");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const char *rule = json_string_value(json_array_get(rules, i));
        if (rule[0] == '=' || !strchr(rule, '='))
            return err_set(e, ERR_INVALID, "--rename %s: use OLD=NEW", rule);
    }
    return 0;
}

static struct slice name_trim(struct slice name)
{
    name = slice_trim(name);
    name.n -= name.n && name.p[name.n - 1] == '/';
    return name;
}

/* Only * is special, so that "[Gmail]/Spam" means what it says. */
static bool pattern_matches(const char *pattern, const char *name)
{
    AUTO_BUF escaped = {};
    for (struct slice rest = name_trim(slice_str(pattern)); rest.n; rest = slice_from(rest, 1)) {
        if (strchr("[?\\", rest.p[0]))
            buf_append_byte(&escaped, '\\');
        buf_append_byte(&escaped, rest.p[0]);
    }
    return fnmatch(buf_terminate(&escaped), name, FNM_CASEFOLD | FNM_LEADING_DIR) == 0;
}

/* NULL if the rule does not apply. An empty NEW moves the subfolders of OLD to the top. */
static const char *renamed(struct arena *a, struct slice rule, struct slice name)
{
    const size_t equals = slice_find(rule, '=');
    const struct slice from = name_trim(slice_first(rule, equals)), to = name_trim(slice_from(rule, equals + 1));
    const struct slice rest = slice_from(name, from.n);
    AUTO_BUF b = {};
    if (!slice_istarts(name, from) || (rest.n ? rest.p[0] != '/' : to.n == 0))
        return NULL;
    buf_append_slice(&b, to);
    buf_append_slice(&b, slice_from(rest, to.n == 0));
    return slice_ieq(buf_slice(&b), SLICE_LITERAL("INBOX")) ? "INBOX" : arena_str(a, buf_slice(&b));
}

/* Returns whether the name has changed. */
static bool rules_apply(const json_t *args, struct source *s, struct source_mailbox *m)
{
    const json_t *patterns = json_object_get(args, "exclude"), *rules = json_object_get(args, "rename");
    const char *name = NULL;
    for (size_t i = 0; i < json_array_size(patterns) && !m->is_left_out; i++)
        if (pattern_matches(json_string_value(json_array_get(patterns, i)), m->name)) {
            m->is_left_out = true;
            source_report(&s->config, SOURCE_NOTE, m->name, "left out by --exclude");
        }
    for (size_t i = 0; i < json_array_size(rules) && !name; i++)
        name = renamed(&s->names, json_slice_at(rules, i), slice_str(m->name));
    m->name = name ? name : m->name;
    return name != NULL;
}

static struct source_mailbox *namesake(struct source *s, const struct source_mailbox *m)
{
    for (struct source_mailbox *other = s->mailbox; other < s->mailbox + s->mailbox_n; other++)
        if (other != m && !other->is_left_out && strcmp(other->name, m->name) == 0)
            return other;
    return NULL;
}

/* Rules are written for all users, and one of them may have a folder of the new name. That one makes way. */
int import_folders_apply(const json_t *args, struct source *s, struct err_detail *e)
{
    bool *is_renamed = arena_alloc(&s->names, s->mailbox_n + 1);
    for (size_t i = 0; i < s->mailbox_n; i++)
        is_renamed[i] = rules_apply(args, s, &s->mailbox[i]) && !s->mailbox[i].is_left_out;
    for (size_t i = 0; i < s->mailbox_n; i++)
        for (struct source_mailbox *other; is_renamed[i] && (other = namesake(s, &s->mailbox[i]));) {
            const size_t size = strlen(other->name) + 16;
            char *name = arena_alloc(&s->names, size);
            if (strcmp(other->name, "INBOX") == 0)
                return err_set(e, ERR_INVALID, "--rename gives two folders the name INBOX: exclude one of them");
            other->name = name;
            for (unsigned n = 2; n == 2 || namesake(s, other); n++)
                snprintf(name, size, "%s (%u)", s->mailbox[i].name, n);
            source_report(&s->config, SOURCE_NOTE, name, "numbered, because --rename gives its name to another folder");
        }
    return 0;
}
