#include "ctl/source/file_kind.h"

#include "base/text.h"
#include "ctl/source/decompress.h"
#include "ctl/source/export_marks.h"
#include "ctl/source/mbox.h"
#include "ctl/source/uidlist.h"

#include <fnmatch.h>
#include <unistd.h>

enum { HEAD_MAX = 8192, TAR_MAGIC_AT = 257 };

bool suffix_cut(struct slice *name, const char *suffix)
{
    struct slice end = slice_str(suffix);
    bool has = name->n > end.n && slice_ieq(slice_from(*name, name->n - end.n), end);
    name->n -= has ? end.n : 0;
    return has;
}

static struct slice without_compression(const char *name)
{
    struct slice stem = slice_str(name);
    if (!suffix_cut(&stem, ".gz") && !suffix_cut(&stem, ".zst"))
        suffix_cut(&stem, ".lz4");
    return stem;
}

static bool has_suffix(const char *name, const char *suffix)
{
    struct slice stem = without_compression(name);
    return suffix_cut(&stem, suffix);
}

struct slice mbox_stem(const char *name)
{
    struct slice stem = without_compression(name);
    if (!suffix_cut(&stem, ".mbox") && !suffix_cut(&stem, ".mbx"))
        suffix_cut(&stem, ".imapmbox");
    return stem;
}

bool name_is_emlx(const char *name)
{
    return has_suffix(name, ".emlx");
}

bool name_is_message(const char *name)
{
    return strncmp(name, "._", 2) != 0 && (has_suffix(name, ".eml") || name_is_emlx(name));
}

bool name_matches(const char *name, const char *const *patterns)
{
    for (; *patterns; patterns++)
        if (fnmatch(*patterns, name, 0) == 0)
            return true;
    return false;
}

bool name_is_metadata(const char *name)
{
    /* clang-format off */
    static const char *const patterns[] = {
        /* servers */
        "dovecot*.index*", "dovecot.mailbox.log*", "dovecot-uidlist*", "dovecot-uidvalidity*", "dovecot-keywords",
        "dovecot-acl*", "dovecot-attributes", "dovecot-shared", "dovecot-quota", "dovecot-virtual", "dovecot.sieve*",
        ".dovecot[-.]*", "subscriptions", ".subscriptions", ".imap", "maildirfolder", "maildirsize",
        "sieve", ".sieve", "*.sieve", "*.svbin", "*.lock", ".temp.*", "courierimap*", "courierpop3d*", "sqwebmail-*",
        "xapian-indexes", "fts-flatcurve", "lucene-indexes", ".mailboxlist", ".customflags", EXPORT_NAMES_FILE,
        /* mbsync, offlineimap, notmuch */
        ".uidvalidity", ".mbsyncstate*", ".isyncuidmap.db", ".offlineimap*", ".notmuch",
        /* KMail, Evolution */
        ".*.index", ".*.index.*", "*.cmeta", "*.ibex.index*", "*.ev-summary*", "folders.db", "..maildir++",
        /* Thunderbird */
        "*.msf", "*.mozmsgs", "msgFilterRules.dat", "popstate.dat", "filterlog.html", "junklog.html", "rules.dat",
        "feeds.json", "feeditems.json", "smart mailboxes",
        /* Apple Mail, Google Takeout, readpst */
        "table_of_contents", "*.plist", "MailData", "archive_browser.html", "User Settings", ".type", ".size",
        /* file managers and version control */
        ".DS_Store", "._*", "__MACOSX", "Thumbs.db", "[Dd]esktop.ini", ".directory", "lost+found", ".git", ".keep",
        NULL};
    /* clang-format on */
    return name_matches(name, patterns);
}

bool starts_with_field(struct slice text)
{
    size_t n = slice_span_visible(text, ":");
    struct slice rest = slice_trim(slice_from(text, n));
    return n > 0 && rest.n > 0 && rest.p[0] == ':';
}

/* Calendars, contacts and settings also start with "Name:", so this counts fields that only mail has. */
static bool looks_like_message(struct slice head, const char *name)
{
    static const char *const fields[] = {"From:",       "To:",          "Subject:",      "Date:",        "Received:",
                                         "Message-ID:", "Return-Path:", "Delivered-To:", "MIME-Version:"};
    size_t found = 0, wanted = name[strspn(name, "0123456789")] ? 2 : 1; /* MH numbers its files */
    struct slice line = list_line_take(&head);
    if (!starts_with_field(line))
        return false;
    for (; line.n; line = list_line_take(&head))
        for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
            found += slice_istarts(line, slice_str(fields[i]));
    return found >= wanted;
}

static const char *refusal_of(struct slice head, const char *name)
{
    static const char *const documents[] = {"*.docx", "*.xlsx", "*.pptx", "*.od[tsp]", NULL}; /* zip files */
    if (slice_starts(head, SLICE_LITERAL("!BDN")))
        return "an Outlook data file: convert it with `mkdir DIR && readpst -r -t e -o DIR FILE` (package pst-utils), "
               "then import DIR";
    if (slice_starts(head, SLICE_LITERAL("\xd0\xcf\x11\xe0")) && has_suffix(name, ".msg"))
        return "an Outlook .msg file: convert it to .eml with msgconvert (package libemail-outlook-message-perl)";
    if (has_suffix(name, ".olm"))
        return "an archive of Outlook for Mac: export the folders as mbox files, or import the account over IMAP";
    if (slice_starts(head, SLICE_LITERAL("\xcf\xad\x12\xfe")))
        return "an Outlook Express file: convert it to .eml files with undbx";
    if (slice_starts(slice_from(head, TAR_MAGIC_AT), SLICE_LITERAL("ustar")) ||
        slice_starts(head, SLICE_LITERAL("7z\xbc\xaf")) || slice_starts(head, SLICE_LITERAL("Rar!\x1a")))
        return "an archive: extract it, then import the directory";
    return name_matches(name, documents) ? NULL : compression_refusal(compression_detect(head));
}

/* The start of the file's content. Returns false if it cannot be read or decompressed. */
static bool head_read(int fd, struct buf *head)
{
    ssize_t n = pread(fd, buf_reserve(head, HEAD_MAX), HEAD_MAX, 0);
    buf_commit(head, n > 0 ? (size_t)n : 0);
    enum compression kind = compression_detect(buf_slice(head));
    if (kind == COMPRESSION_NONE || compression_refusal(kind))
        return n >= 0;
    struct decompressor *d = decompressor_new(kind);
    uint8_t block[HEAD_MAX];
    int rc = 0;
    buf_clear(head);
    for (off_t at = 0; rc == 0 && buf_len(head) < HEAD_MAX && (n = pread(fd, block, sizeof block, at)) > 0; at += n) {
        struct slice in = slice_make(block, (size_t)n);
        for (size_t before = SIZE_MAX; rc == 0 && buf_len(head) != before && buf_len(head) < HEAD_MAX;) {
            before = buf_len(head);
            rc = decompressor_feed(d, &in, HEAD_MAX - before, head);
        }
    }
    bool is_read = rc == 0 && (buf_len(head) > 0 || decompressor_is_complete(d));
    decompressor_free(&d);
    return is_read;
}

static bool is_suspect(struct slice head, const char *name)
{
    if (slice_starts(head, SLICE_LITERAL("BEGIN:V"))) /* readpst's calendars and contacts */
        return false;
    return has_suffix(name, ".mbox") || has_suffix(name, ".mbx") || has_suffix(name, ".mbs") ||
           (head.p && memmem(head.p, head.n, "\nFrom: ", 7)) || slice_starts(head, SLICE_LITERAL("From ")) ||
           (head.n == HEAD_MAX && !strchr(name, '.'));
}

enum file_kind file_kind_of(int fd, const char *name, const char **why_r)
{
    if (name_is_message(name))
        return FILE_MESSAGE;
    if (mbox_detect(fd))
        return FILE_MBOX;
    AUTO_BUF head = {};
    enum file_kind kind;
    bool is_read = head_read(fd, &head);
    *why_r = refusal_of(buf_slice(&head), name);
    if (*why_r)
        kind = FILE_UNSUPPORTED;
    else if (!is_read)
        kind = FILE_SUSPECT;
    else if (buf_len(&head) == 0)
        kind = FILE_EMPTY;
    else if (looks_like_message(buf_slice(&head), name))
        kind = FILE_MESSAGE;
    else
        kind = is_suspect(buf_slice(&head), name) ? FILE_SUSPECT : FILE_OTHER;
    return kind;
}
