#include "ctl/source/dovecot_sieve.h"

#include "base/text.h"
#include "base/trim.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SCRIPT_MAX = 1 << 20, SCRIPTS_MAX = 1000, TOTAL_MAX = 32 << 20 };

/* Dovecot's name for an active script that is a regular file. */
#define UNNAMED "dovecot.orig"

static const char *path_join(struct dovecot_scripts *s, const char *directory, const char *name)
{
    char *path = arena_alloc(&s->arena, strlen(directory) + strlen(name) + 2);
    sprintf(path, "%s/%s", directory, name);
    return path;
}

static struct dovecot_script *script_add(struct dovecot_scripts *s, struct slice name, const char *path)
{
    s->at = mem_realloc(s->at, (s->n + 1) * sizeof *s->at);
    s->at[s->n] = (struct dovecot_script){.name = arena_str(&s->arena, name), .path = path};
    return &s->at[s->n++];
}

static void text_read(struct dovecot_scripts *s, struct dovecot_script *script, int dir, const char *file)
{
    AUTO_BUF text = {};
    if (s->arena.total > TOTAL_MAX) {
        script->problem = "the user's scripts are too large in total";
        return;
    }
    int rc = file_read(dir, file, SCRIPT_MAX, &text, NULL);
    if (rc == 0)
        script->text = arena_copy(&s->arena, buf_slice(&text));
    else
        script->problem = rc == ERR_TOOBIG   ? "it is larger than 1 MiB"
                          : rc == ERR_DENIED ? "it is a link or a special file, or permission is denied"
                                             : "it cannot be read";
}

static void directory_read(struct dovecot_scripts *s, int home, const char *home_path, const char *name)
{
    const char *path = path_join(s, home_path, name);
    AUTO(listing) listing = {};
    struct stat st;

    if (fstatat(home, name, &st, AT_SYMLINK_NOFOLLOW) != 0 || S_ISREG(st.st_mode))
        return;
    int error = listing_read(home, name, &listing), dir = error ? -1 : folder_open(home, name);
    if (dir < 0)
        script_add(s, slice_str(name), path)->problem =
            S_ISLNK(st.st_mode) ? "the directory is a link" : "the directory cannot be read";
    for (size_t i = 0; dir >= 0 && i < listing.n; i++) {
        struct slice stem = slice_str(listing.at[i].name);
        if (listing.at[i].type == DT_DIR || slice_eq(stem, SLICE_LITERAL(".dovecot.sieve")) ||
            !suffix_cut(&stem, ".sieve"))
            continue;
        if (s->n >= SCRIPTS_MAX) {
            script_add(s, slice_str(name), path)->problem = "the directory has too many scripts";
            break;
        }
        text_read(s, script_add(s, stem, path_join(s, path, listing.at[i].name)), dir, listing.at[i].name);
    }
    if (dir >= 0)
        close(dir);
}

static struct dovecot_script *script_find(struct dovecot_scripts *s, struct slice name)
{
    for (size_t i = 0; i < s->n; i++)
        if (slice_eq(slice_str(s->at[i].name), name))
            return &s->at[i];
    return NULL;
}

/* Only the last component of a link counts: after a copy, an absolute link still points into the old server's tree. */
static void link_take(struct dovecot_scripts *s, const char *target, const char *path)
{
    const char *slash = strrchr(target, '/');
    struct slice name = slice_str(slash ? slash + 1 : target);
    struct dovecot_script *script = suffix_cut(&name, ".sieve") ? script_find(s, name) : NULL;

    if (!script) {
        script_add(s, name, path)->problem = "the link to the active script points to none of the user's scripts";
        return;
    }
    struct dovecot_script active = *script;
    active.active = true;
    memmove(script, script + 1, (size_t)(s->at + s->n - script - 1) * sizeof *script);
    s->at[s->n - 1] = active;
}

/* False: there is no such file or link. */
static bool active_read(struct dovecot_scripts *s, int dir, const char *dir_path, const char *file)
{
    char target[PATH_MAX];
    struct stat st;

    if (fstatat(dir, file, &st, AT_SYMLINK_NOFOLLOW) != 0 || S_ISDIR(st.st_mode))
        return false;
    const char *path = path_join(s, dir_path, file);
    ssize_t n = readlinkat(dir, file, target, sizeof target - 1);
    if (n >= 0) {
        target[n] = '\0';
        link_take(s, target, path);
        return true;
    }
    struct dovecot_script copy = {.path = path, .active = true};
    text_read(s, &copy, dir, file);
    for (size_t i = 0; i < s->n && !copy.problem; i++)
        if (!s->at[i].problem && slice_eq(s->at[i].text, copy.text)) { /* a link that was copied as a file */
            link_take(s, s->at[i].path, path);
            return true;
        }
    copy.name = script_find(s, SLICE_LITERAL(UNNAMED)) ? UNNAMED ".active" : UNNAMED;
    *script_add(s, slice_str(copy.name), path) = copy;
    return true;
}

static void home_read(struct dovecot_scripts *s, int home, const char *path, const char *account)
{
    char link[NAME_MAX + 1];

    directory_read(s, home, path, "sieve");
    if (s->n == 0)
        directory_read(s, home, path, ".sieve");
    if (active_read(s, home, path, ".dovecot.sieve") || active_read(s, home, path, "dovecot.sieve") || s->n == 0)
        return;
    int dir = folder_open(home, "sieve");
    bool found = dir >= 0 && active_read(s, dir, path_join(s, path, "sieve"), ".dovecot.sieve");
    if (dir >= 0)
        close(dir);
    dir = found || strchr(account, '/') ? -1 : folder_open(home, "../../sieve");
    if (dir < 0)
        return;
    snprintf(link, sizeof link, "%s.sieve", account);
    active_read(s, dir, path_join(s, path, "../../sieve"), link);
    close(dir);
}

/* The parent of any other Maildir may be the directory of a whole domain. */
static bool is_below_home(struct slice place, const char *account)
{
    const struct slice last = slice_from(place, last_part_start(place, '/')), user = slice_str(account);
    return words_have("Maildir .maildir mail", last) && !slice_ieq(last, slice_first(user, slice_find(user, '@')));
}

int dovecot_scripts_read(const char *place, const char *account, struct dovecot_scripts *scripts_r)
{
    struct slice trimmed = slice_str(place);
    int dir = path_open(place, O_RDONLY | O_DIRECTORY);

    *scripts_r = (struct dovecot_scripts){0};
    if (dir < 0)
        return errno;
    while (trimmed.n > 1 && trimmed.p[trimmed.n - 1] == '/')
        trimmed.n--;
    char *path = arena_str(&scripts_r->arena, trimmed), *slash = strrchr(path, '/');
    home_read(scripts_r, dir, path, account);
    close(dir);
    if (scripts_r->n > 0 || !is_below_home(trimmed, account))
        return 0;
    const char *parent = slash ? arena_str(&scripts_r->arena, slice_first(trimmed, (size_t)(slash - path))) : ".";
    if ((dir = path_open(parent[0] ? parent : "/", O_RDONLY | O_DIRECTORY)) >= 0) {
        home_read(scripts_r, dir, parent, account);
        close(dir);
    }
    return 0;
}

void dovecot_scripts_close(struct dovecot_scripts *scripts)
{
    arena_close(&scripts->arena);
    mem_free(scripts->at);
    *scripts = (struct dovecot_scripts){0};
}
