/* Renames folders in a script that the Filters page has made (web/account/filter_script.js). That page takes a script for its own
 * only if the rules in its second line generate the rest, so both are changed alike. JSON and Sieve quote a folder name in the same
 * way, and neither marker below can occur within a quoted string. Pure. */
#include "store/apply/sieve_state.h"

#define HEAD                                                                                                           \
    "# Made on the Filters page of your mail account. If you edit this script, that page can no longer change it.\r\n" \
    "# merlion-filters-1: "
#define RULE_FOLDER ",\"folder\":\""
#define FILEINTO "\r\n    fileinto :create \""

/* The next folder name, as it is quoted, and moves *text past it. Empty: there is none. */
static struct slice folder_next(struct slice *text, struct slice marker)
{
    for (const uint8_t *at; text->n > 0 && (at = memmem(text->p, text->n, marker.p, marker.n));) {
        const struct slice rest = slice_from(*text, (size_t)(at - text->p) + marker.n);
        size_t n = 0;
        while (n < rest.n && rest.p[n] != '"')
            n += rest.p[n] == '\\' ? 2 : 1;
        *text = slice_from(rest, n);
        if (n > 0)
            return slice_first(rest, n);
    }
    return SLICE_LITERAL("");
}

static bool folders_agree(struct slice rules, struct slice commands)
{
    for (;;) {
        const struct slice folder = folder_next(&rules, SLICE_LITERAL(RULE_FOLDER));
        if (!slice_eq(folder, folder_next(&commands, SLICE_LITERAL(FILEINTO))))
            return false;
        if (folder.n == 0)
            return true;
    }
}

static void quoted_write(struct slice name, struct buf *out)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] == '"' || name.p[i] == '\\')
            buf_append_byte(out, '\\');
        buf_append_byte(out, name.p[i]);
    }
}

/* from: quoted. */
static bool folders_replace(struct slice text, struct slice marker, struct slice from, struct slice to, struct buf *out)
{
    size_t copied = 0;
    for (struct slice rest = text, name; (name = folder_next(&rest, marker)).n > 0;) {
        if (!key_starts(name, from) || (name.n > from.n && name.p[from.n] != '/'))
            continue;
        const size_t at = (size_t)(name.p - text.p);
        buf_append_slice(out, slice_from(slice_first(text, at), copied));
        quoted_write(to, out);
        copied = at + from.n;
    }
    buf_append_slice(out, slice_from(text, copied));
    return copied > 0;
}

bool filter_script_rename(struct slice text, struct slice from, struct slice to, struct buf *out)
{
    if (!key_starts(text, SLICE_LITERAL(HEAD)))
        return false;
    const struct slice rules = slice_first(text, strlen(HEAD) + slice_find(slice_from(text, strlen(HEAD)), '\r'));
    const struct slice commands = slice_from(text, rules.n);
    AUTO_BUF quoted = {};
    quoted_write(from, &quoted);
    return folders_agree(rules, commands) &&
           folders_replace(rules, SLICE_LITERAL(RULE_FOLDER), buf_slice(&quoted), to, out) &&
           folders_replace(commands, SLICE_LITERAL(FILEINTO), buf_slice(&quoted), to, out);
}
