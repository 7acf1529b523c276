/* Finds the mail folders of a directory tree, in any mixture of layouts, and reports what is left. No directory
 * stays open.
 *
 *   Maildir++, mbsync         .Work.2024/cur              Thunderbird      Work, Work.sbd/2024
 *   LAYOUT=fs, mbsync         Work/2024/cur               Apple Mail       Work.mbox/mbox, Work.mbox/…/Messages/1.emlx
 *   mbsync (Legacy)           Work/.2024/cur              readpst          Work/2024/mbox, Work/2024/1.eml, Work/2024/1
 *   offlineimap               Work.2024/cur               KMail            Work, .Work.directory/2024 */
#include "ctl/source/file_kind.h"
#include "ctl/source/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { LEVELS_MAX = 20, DIRECTORY_DEPTH_MAX = 40, OTHERS_NAMED = 5 };

struct paths {
    const char **at;
    size_t n, cap;
};
struct directory {
    struct tree *t;
    const struct directory *parent; /* NULL: the root */
    const char *entry, *path;
    const char *name;   /* of its mailbox, if it holds messages */
    const char *prefix; /* of the mailboxes in it */
    unsigned depth;
    struct listing listing;
    struct arena scratch;
    bool is_maildir, is_in_maildir;
    bool is_part;        /* of its parent, a Maildir: the files are the parent's, but it may be a folder too */
    bool is_profile;     /* of Thunderbird */
    bool has_flat_names; /* offlineimap's "Work.2024" */
    struct paths *emlx;  /* in a mailbox of Apple Mail: where messages of all depths are collected */
    struct paths messages;
    size_t others; /* files that are not mail */
};

static void directory_walk(struct directory *d);

static void paths_add(struct paths *p, const char *path)
{
    ARRAY_GROW(p->at, p->n, p->cap, 64);
    p->at[p->n++] = path;
}

static const char *path_of(struct directory *d, const char *entry)
{
    return path_join(&d->scratch, d->path, entry);
}

static bool has_sibling(struct directory *d, struct slice stem, const char *suffix)
{
    AUTO_BUF name = {};
    buf_append_slice(&name, stem);
    buf_append(&name, suffix, strlen(suffix) + 1);
    return listing_find(&d->listing, (const char *)buf_slice(&name).p) != NULL;
}

/* The name of a mailbox in d. path: of its file or directory. */
static const char *name_make(struct directory *d, const char *prefix, const char *path, struct slice levels,
                             uint8_t separator)
{
    AUTO_BUF b = {};
    buf_append_str(&b, prefix);
    bool is_exact = name_levels_append(&b, levels, separator);
    const char *name = arena_str(&d->scratch, buf_slice(&b));
    if (!is_exact)
        tree_report(d->t, SOURCE_NOTE, path, "not a valid mailbox name: it is imported as \"%s\"", name);
    return name;
}

struct folder *tree_folder_add(struct tree *t, enum folder_kind kind, const char *path, const char *name)
{
    unsigned levels = 1;
    for (const char *at = name; *at; at++)
        levels += *at == '/';
    if (levels > LEVELS_MAX) {
        tree_report(t, SOURCE_SKIPPED, path, "a mailbox name has at most %d levels: move the folder up", LEVELS_MAX);
        return NULL;
    }
    if (t->folder_n == SOURCE_MAILBOXES_MAX) {
        tree_report(t, SOURCE_SKIPPED, path, "an account has at most %d mailboxes", SOURCE_MAILBOXES_MAX);
        return NULL;
    }
    ARRAY_GROW(t->folder, t->folder_n, t->folder_cap, 32);
    t->folder[t->folder_n] = (struct folder){
        .kind = kind, .path = arena_str(&t->s.names, slice_str(path)), .name = arena_str(&t->s.names, slice_str(name))};
    return &t->folder[t->folder_n++];
}

/* ---- files ---- */

static void labels_add(struct directory *d, const char *path, const char *stem, const struct source *mbox)
{
    for (size_t i = 0; i < mbox->mailbox_n; i++) {
        const char *label = mbox->mailbox[i].name;
        struct folder *f = tree_folder_add(d->t, FOLDER_MBOX, path, path_join(&d->scratch, d->prefix, label));
        if (f) {
            f->label = arena_str(&d->t->s.names, slice_str(label));
            f->stem = arena_str(&d->t->s.names, slice_str(stem));
            f->use = mbox->mailbox[i].use;
        }
    }
}

static void mbox_add(struct directory *d, const char *entry, const char *name)
{
    struct tree *t = d->t;
    const char *path = path_of(d, entry), *slash = strrchr(name, '/'), *level = slash ? slash + 1 : name;
    struct source *mbox;
    struct err_detail e;
    if (tree_mbox_open(t, path, level, &mbox, &e)) {
        tree_report(t, SOURCE_SKIPPED, path, "%s", e.text);
        return;
    }
    if (mbox->mailbox_n == 1 && !mbox->mailbox[0].where[0]) { /* the whole file, not a label */
        tree_folder_add(t, FOLDER_MBOX, path, name);
    } else {
        labels_add(d, path, level, mbox);
        if (!t->mbox) { /* a Takeout file has been scanned already */
            t->mbox = mbox;
            t->mbox_path = arena_str(&t->s.names, slice_str(path));
            return;
        }
    }
    source_close(&mbox);
}

/* Apple Mail and readpst -r write "Work/mbox", and readpst -k ".Work.directory/Work.mbox". */
static bool names_its_directory(const struct directory *d, const char *entry, size_t mbox_n)
{
    struct slice own = slice_str(d->entry), stem = mbox_stem(entry);
    if (d->is_maildir || suffix_cut(&own, ".sbd"))
        return false;
    if (suffix_cut(&own, ".directory"))
        return stem.n < strlen(entry) && slice_eq(slice_from(own, 1), stem);
    return slice_eq(stem, SLICE_LITERAL("mbox")) && (mbox_n == 1 || d->emlx);
}

static void mboxes_add(struct directory *d, const struct paths *mboxes)
{
    for (size_t i = 0; i < mboxes->n; i++) {
        const char *entry = mboxes->at[i];
        if (names_its_directory(d, entry, mboxes->n))
            mbox_add(d, entry, d->name);
        else
            mbox_add(d, entry, name_make(d, d->prefix, path_of(d, entry), mbox_stem(entry), '/'));
    }
}

static bool is_empty_mbox(struct directory *d, const char *entry)
{
    if (has_sibling(d, slice_str(entry), ".msf") || has_sibling(d, slice_str(entry), ".sbd"))
        return true;
    return !d->is_in_maildir && !name_is_metadata(entry) && (!strchr(entry, '.') || mbox_stem(entry).n < strlen(entry));
}

static void message_take(struct directory *d, const char *entry)
{
    if (d->is_maildir)
        tree_report(d->t, SOURCE_SKIPPED, path_of(d, entry),
                    "a message outside \"cur\" and \"new\": move it into one of them");
    else
        paths_add(d->emlx ? d->emlx : &d->messages, path_join(&d->t->s.names, d->path, entry));
}

static void unused_report(struct directory *d, const char *entry, enum file_kind kind, const char *why)
{
    struct slice stem = slice_str(entry);
    if (suffix_cut(&stem, ".msf") && entry[0] != '.' && !has_sibling(d, stem, "") && !has_sibling(d, stem, ".sbd"))
        tree_report(d->t, SOURCE_NOTE, path_of(d, entry),
                    "an index without mail: Thunderbird has not stored this folder");
    if (kind == FILE_EMPTY || name_is_metadata(entry))
        return;
    if (kind == FILE_UNSUPPORTED)
        tree_report(d->t, SOURCE_SKIPPED, path_of(d, entry), "%s", why);
    else if (kind == FILE_SUSPECT || has_sibling(d, stem, ".msf"))
        tree_report(d->t, SOURCE_SKIPPED, path_of(d, entry),
                    "it may hold mail, but does not start like an mbox file or a message");
    else if (++d->others <= OTHERS_NAMED)
        tree_report(d->t, SOURCE_NOTE, path_of(d, entry), "not mail: ignored");
}

static void file_take(struct directory *d, const char *entry, struct paths *mboxes)
{
    const char *why = "cannot read the file: permission denied, or an I/O error";
    enum file_kind kind = FILE_MESSAGE;
    if (!name_is_message(entry)) {
        int fd = file_open(d->t->root, path_of(d, entry));
        kind = fd < 0 ? FILE_UNSUPPORTED : file_kind_of(fd, entry, &why);
        if (fd >= 0)
            close(fd);
        if (kind == FILE_MESSAGE && (entry[0] == '.' || name_is_metadata(entry))) /* such as .vacation.msg */
            kind = FILE_OTHER;
    }
    if (kind == FILE_MESSAGE)
        message_take(d, entry);
    else if (kind == FILE_MBOX || (kind == FILE_EMPTY && is_empty_mbox(d, entry)))
        paths_add(mboxes, entry);
    else
        unused_report(d, entry, kind, why);
}

/* A link to a neighbour is a second name for a mailbox that is imported anyway. */
static void link_report(struct directory *d, const char *entry)
{
    char target[NAME_MAX + 4] = "";
    int dir = folder_open(d->t->root, d->path);
    ssize_t n = dir < 0 ? -1 : readlinkat(dir, entry, target, sizeof target - 1);
    if (dir >= 0)
        close(dir);
    if (n > 0 && target[n - 1] == '/')
        target[n - 1] = '\0';
    const struct entry *neighbour = listing_find(&d->listing, target + (strncmp(target, "./", 2) == 0 ? 2 : 0));
    if (neighbour && neighbour->type != DT_LNK)
        tree_report(d->t, SOURCE_NOTE, path_of(d, entry), "a symbolic link to %s: imported only under that name",
                    neighbour->name);
    else
        tree_report(
            d->t, SOURCE_SKIPPED, path_of(d, entry),
            "a symbolic link is not followed, as it could point to another user's mail: replace it with a copy");
}

static bool is_maildir_part(const struct directory *d, const char *entry)
{
    return d->is_maildir && maildir_is_part(entry);
}

static bool is_profile_mail(const char *entry)
{
    return strcmp(entry, "Mail") == 0 || strcmp(entry, "ImapMail") == 0;
}

static bool is_passed_over(const struct directory *d, const char *entry)
{
    return (d->is_part && entry[0] == '.') || (d->is_profile && !is_profile_mail(entry)) ||
           (d->emlx && strcmp(entry, "Attachments") == 0); /* of .partial.emlx files, which are reported */
}

static bool has_top_folder(const struct directory *d)
{
    for (size_t i = 0; i < d->listing.n; i++)
        if (!name_is_message(d->listing.at[i].name) && name_marks_top(mbox_stem(d->listing.at[i].name)))
            return true;
    return false;
}

static void files_take(struct directory *d)
{
    struct paths mboxes = {0};
    for (size_t i = 0; i < d->listing.n; i++) {
        const struct entry *e = &d->listing.at[i];
        if (e->type == DT_DIR || is_maildir_part(d, e->name) || is_passed_over(d, e->name))
            continue;
        if (e->type == DT_REG)
            file_take(d, e->name, &mboxes);
        else if (e->type == DT_LNK && !name_is_metadata(e->name))
            link_report(d, e->name);
        else if (e->type != DT_LNK)
            tree_report(d->t, e->type == DT_UNKNOWN ? SOURCE_SKIPPED : SOURCE_NOTE, path_of(d, e->name),
                        "not a regular file: ignored");
    }
    if (d->others > OTHERS_NAMED)
        tree_report(d->t, SOURCE_NOTE, d->path, "%zu more files are not mail: ignored", d->others - OTHERS_NAMED);
    bool is_mailbox = d->messages.n || (mboxes.n == 1 && names_its_directory(d, mboxes.at[0], 1));
    if (!d->parent && is_mailbox && (name_marks_top(slice_str(d->name)) || !has_top_folder(d)))
        d->prefix = d->name; /* the root is the parent of the other mailboxes */
    mboxes_add(d, &mboxes);
    mem_free(mboxes.at);
}

/* ---- directories ---- */

static bool is_apple_mailbox(const char *entry)
{
    struct slice stem = slice_str(entry);
    return suffix_cut(&stem, ".mbox") || suffix_cut(&stem, ".imapmbox");
}

/* The part of a directory's name that is the folder's. */
static struct slice folder_level(const char *entry, bool is_maildir)
{
    struct slice level = slice_str(entry);
    if (!is_maildir && is_apple_mailbox(entry))
        return mbox_stem(entry);
    if (!is_maildir && !suffix_cut(&level, ".sbd") && entry[0] == '.')
        suffix_cut(&level, ".directory");
    return slice_from(level, entry[0] == '.');
}

static const char *directory_name(struct directory *d)
{
    static const char *const flattened[] = {"INBOX.*", "[[]Gmail].*", "[[]Google Mail].*", NULL};
    const struct directory *parent = d->parent;
    struct slice level = folder_level(d->entry, d->is_maildir);
    bool is_top = !parent->parent, is_container = level.n + (d->entry[0] == '.') < strlen(d->entry);
    if (parent->is_profile || (parent->emlx && !is_apple_mailbox(d->entry)))
        return parent->emlx ? parent->name : parent->prefix;
    if (is_top && d->entry[0] == '.' && !is_container) {
        d->t->has_dot_folders |= d->is_maildir;
        if (d->entry[1] == '.') /* mbsync's "..Work" */
            return name_make(d, "INBOX", d->path, slice_from(level, 1), '.');
        return name_make(d, parent->prefix, d->path, level, '.');
    }
    bool is_flat =
        is_top && d->is_maildir && !parent->is_maildir && (parent->has_flat_names || name_matches(d->entry, flattened));
    return name_make(d, parent->prefix, d->path, level, is_flat ? '.' : '/');
}

static bool is_dbox(struct directory *d)
{
    int fd = listing_has_directory(&d->listing, "mailboxes")
                 ? folder_open(d->t->root, path_of(d, "mailboxes/INBOX/dbox-Mails"))
                 : -1;
    if (fd >= 0)
        close(fd);
    return fd >= 0 || listing_has_directory(&d->listing, "dbox-Mails") ||
           (listing_has_directory(&d->listing, "storage") && listing_has_directory(&d->listing, "mailboxes"));
}

/* A directory with the Maildirs of many users must not end up in one account. */
static bool is_account(const struct directory *d)
{
    if (!d->parent || d->parent->is_in_maildir || strcasecmp(d->entry, "INBOX") == 0)
        return false;
    return listing_find(&d->listing, "dovecot-uidvalidity") || listing_find(&d->listing, "courierimapsubscribed") ||
           (d->is_maildir && (listing_find(&d->listing, "maildirsize") || strcmp(d->entry, "Maildir") == 0 ||
                              strcmp(d->entry, ".maildir") == 0));
}

/* offlineimap marks the names of its files. */
static bool is_offlineimap(struct directory *d)
{
    bool is_marked = false, has_message = false;
    for (size_t i = 0; i < 2 * d->listing.n && !has_message; i++) {
        AUTO(listing) l = {};
        listing_read(d->t->root, path_join(&d->scratch, d->listing.at[i / 2].name, i % 2 ? "new" : "cur"), &l);
        has_message = l.n > 0;
        is_marked = has_message && strstr(l.at[l.n - 1].name, ",FMD5=");
    }
    return is_marked;
}

static void messages_add(struct directory *d)
{
    struct folder *f = d->messages.n ? tree_folder_add(d->t, FOLDER_MESSAGES, d->path, d->name) : NULL;
    if (!f)
        return;
    f->file_n = d->messages.n;
    f->files = arena_alloc(&d->t->s.names, f->file_n * sizeof *f->files);
    memcpy(f->files, d->messages.at, f->file_n * sizeof *f->files);
}

/* Whether a directory without mail is a folder that the user made. */
static bool is_empty_folder(const struct directory *d)
{
    if (!d->parent || d->parent->is_profile || (d->emlx && d->emlx != &d->messages))
        return false;
    if (d->parent->is_in_maildir && d->entry[0] != '.')
        return false;
    return d->emlx || (d->listing.n == 0 && folder_level(d->entry, false).n + 1 >= strlen(d->entry));
}

/* The inbox may be configured to be a folder of its own, which leaves the root unused. */
static bool has_inbox_elsewhere(const struct directory *d)
{
    return !d->parent &&
           (listing_has_directory(&d->listing, ".INBOX") || listing_has_directory(&d->listing, "INBOX")) &&
           !maildir_has_messages(d->t->root, "", &d->listing);
}

static void contents_take(struct directory *d)
{
    struct tree *t = d->t;
    size_t before = t->folder_n;
    d->is_in_maildir = d->is_maildir || (d->parent && d->parent->is_in_maildir);
    d->is_profile = listing_find(&d->listing, "prefs.js") != NULL && !d->is_maildir;
    d->emlx = is_apple_mailbox(d->entry) && !d->is_maildir ? &d->messages : d->parent ? d->parent->emlx : NULL;
    struct folder *maildir = d->is_maildir ? tree_folder_add(t, FOLDER_MAILDIR, d->path, d->name) : NULL;
    if (maildir) {
        maildir->has_uidlist = maildir_has_uidlist(&d->listing);
        maildir->kind = has_inbox_elsewhere(d) ? FOLDER_EMPTY : FOLDER_MAILDIR;
    }
    if (d->is_profile && listing_find(&d->listing, "ImapMail"))
        tree_report(t, SOURCE_NOTE, path_of(d, "ImapMail"),
                    "Thunderbird's copy of an IMAP account may be incomplete: prefer an import from the server");
    if (!d->is_part)
        files_take(d);
    for (size_t i = 0; i < d->listing.n; i++) {
        const char *entry = d->listing.at[i].name;
        if (d->listing.at[i].type == DT_DIR && !is_passed_over(d, entry))
            directory_walk(&(struct directory){.t = t,
                                               .parent = d,
                                               .entry = entry,
                                               .path = path_of(d, entry),
                                               .depth = d->depth + 1,
                                               .is_part = is_maildir_part(d, entry)});
    }
    messages_add(d);
    if (t->folder_n == before && !d->is_maildir && is_empty_folder(d))
        tree_folder_add(t, FOLDER_EMPTY, d->path, d->name);
}

/* Dovecot 2.3 also writes "maildirfolder" into the root of an account. */
static bool is_maildir_subfolder(const struct directory *d)
{
    return listing_find(&d->listing, "maildirfolder") && d->entry[0] == '.' && strcasecmp(d->entry, ".maildir") != 0 &&
           !listing_find(&d->listing, "dovecot-uidvalidity");
}

static void root_name(struct directory *d)
{
    struct slice level = folder_level(d->entry, false);
    bool is_parent = !d->is_maildir && level.n + 1 < strlen(d->entry); /* "Work.sbd", "Work.mbox" */
    d->t->is_maildir = d->is_maildir;
    d->has_flat_names = !d->is_maildir && is_offlineimap(d);
    d->name = d->is_maildir || level.n == 0 ? "INBOX" : name_make(d, "", "", level, '/');
    d->prefix = is_parent ? d->name : "";
    if (is_maildir_subfolder(d))
        tree_report(d->t, SOURCE_NOTE, "",
                    "this folder of a Maildir is imported as INBOX: specify its parent to keep its name");
}

static bool is_metadata(const struct directory *d)
{
    if (!d->parent || d->is_maildir || !name_is_metadata(d->entry))
        return false;
    bool may_hold_mail = strcmp(d->entry, "sieve") == 0 || strcmp(d->entry, "lost+found") == 0;
    for (size_t i = 0; i < d->listing.n && may_hold_mail; i++)
        if (!name_is_metadata(d->listing.at[i].name) && strcmp(d->listing.at[i].name, "tmp") != 0)
            return false;
    return true;
}

/* An empty Maildir++ folder may have only its "tmp" left. */
static bool has_maildir_parts(const struct directory *d)
{
    /* Dovecot keeps the indexes of mbox files in ".imap", in a directory named after each file. */
    if (d->parent && !d->parent->is_maildir && strcmp(d->entry, ".imap") == 0 && !maildir_has_uidlist(&d->listing) &&
        !maildir_has_messages(d->t->root, d->path, &d->listing))
        return false;
    return maildir_detect(d->t->root, d->path, &d->listing) ||
           (d->parent && d->parent->is_maildir && d->entry[0] == '.' && !name_is_metadata(d->entry) &&
            listing_has_directory(&d->listing, "tmp"));
}

/* Files in "tmp" are unfinished deliveries, but one that is named like a saved message may be the user's. */
static void tmp_report(struct directory *d)
{
    for (size_t i = 0; i < d->listing.n; i++)
        if (name_is_message(d->listing.at[i].name))
            tree_report(d->t, SOURCE_SKIPPED, path_of(d, d->listing.at[i].name),
                        "files in \"tmp\" of a Maildir are not imported: if this is a folder of mail, rename it");
}

static void directory_walk(struct directory *d)
{
    struct tree *t = d->t;
    int error = listing_read(t->root, d->path, &d->listing);
    d->is_maildir = has_maildir_parts(d);
    if (d->is_part && strcmp(d->entry, "tmp") == 0)
        tmp_report(d);
    if (is_metadata(d) || (d->is_part && error)) {
        /* nothing to import, or maildir_select reports it */
    } else if (error) {
        tree_report(t, SOURCE_SKIPPED, d->path, "cannot read the directory: %s", strerror(error));
    } else if (d->depth > DIRECTORY_DEPTH_MAX) {
        tree_report(t, SOURCE_SKIPPED, d->path, "more than %d directories deep: move the folder up",
                    DIRECTORY_DEPTH_MAX);
    } else if (!d->is_maildir && is_dbox(d)) {
        tree_report(t, SOURCE_SKIPPED, d->path,
                    "Dovecot's sdbox or mdbox format: import the account over IMAP (mailctl import imaps://HOST), or "
                    "convert it with `doveadm backup -u USER maildir:DIR`");
    } else if (is_account(d)) {
        tree_report(t, SOURCE_SKIPPED, d->path,
                    "the Maildir of a whole account: specify it as the source, or import many users with --users");
    } else {
        if (d->parent)
            d->name = d->prefix = directory_name(d);
        else
            root_name(d);
        contents_take(d);
    }
    listing_close(&d->listing);
    arena_close(&d->scratch);
    mem_free(d->messages.at);
}

void tree_walk(struct tree *t, const char *own_name)
{
    directory_walk(&(struct directory){.t = t, .entry = own_name, .path = ""});
}
