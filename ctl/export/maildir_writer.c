/* Maildir++ with Dovecot's lists of UIDs and keywords (ctl/source/uidlist.h). Messages keep their bytes, including CRLF. */
#include "base/file.h"
#include "ctl/export/file_names.h"
#include "ctl/export/format.h"
#include "ctl/source/files.h"
#include "ctl/source/uidlist.h"
#include "protocol/backend.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME_MARK ".merlion,S="
#define PARTIAL_FILE "tmp/merlion-export"

static int keywords_save(struct archive *a)
{
    AUTO_BUF text = {};
    for (size_t i = 0; i < json_array_size(a->current->letters); i++)
        buf_printf(&text, "%zu %s\n", i, json_string_value(json_array_get(a->current->letters, i)));
    return archive_file_replace(a, a->folder, "dovecot-keywords", buf_slice(&text));
}

static int part_make(const struct archive *a, const char *name)
{
    int fd = mkdirat(a->folder, name, 0700) == 0 || errno == EEXIST ? folder_open(a->folder, name) : -1;
    return fd < 0 || close(fd) != 0 ? errno : 0;
}

static int maildir_open(struct archive *a)
{
    static const char *const parts[] = {"cur", "new", "tmp"};
    struct archive_mailbox *m = a->current;
    int error = 0;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0] && error == 0; i++)
        error = part_make(a, parts[i]);
    if (error || m->length)
        return error;
    if (m->path[0] && mknodat(a->folder, "maildirfolder", S_IFREG | 0600, 0) != 0 && errno != EEXIST)
        return errno;
    buf_printf(&a->out, "3 V%llu N", (unsigned long long)m->uidvalidity);
    m->uidnext_at = buf_len(&a->out);
    buf_printf(&a->out, "%010llu\n", (unsigned long long)m->uidnext);
    return archive_append(a);
}

/* The UID in a file name that maildir_begin made; 0 for any other. */
static uint64_t uid_of(const char *name)
{
    const char *start = strstr(name, ".U"), *end = strstr(name, NAME_MARK);
    uint64_t uid;
    if (!start || !end || end < start)
        return 0;
    return slice_u64(slice_make(start + 2, strcspn(start + 2, "V")), UINT32_MAX, &uid) == 0 ? uid : 0;
}

static int maildir_recover(struct archive *a)
{
    AUTO(listing) l = {};
    int cur = folder_open(a->folder, "cur");
    if (cur < 0)
        return errno == ENOENT ? 0 : errno;
    int error = listing_read(cur, "", &l);
    for (size_t i = 0; i < l.n && error == 0; i++)
        if (uid_of(l.at[i].name) > a->current->last_uid && unlinkat(cur, l.at[i].name, 0) != 0)
            error = errno;
    close(cur);
    unlinkat(a->folder, PARTIAL_FILE, 0);
    return error;
}

/* Letters go to the keywords that are used first. Returns a bit for each. */
static uint32_t letters_assign(struct archive *a, const struct archive_message *m)
{
    json_t *letters = a->current->letters;
    uint32_t bits = 0;
    for (size_t i = 0; i < json_array_size(m->keywords); i++) {
        json_t *name = json_array_get(m->keyword_names, (size_t)json_integer_value(json_array_get(m->keywords, i)));
        size_t letter = 0;
        while (letter < json_array_size(letters) && !json_equal(json_array_get(letters, letter), name))
            letter++;
        if (letter == UIDLIST_KEYWORDS || !json_is_string(name)) {
            a->lacks_keyword = true;
            continue;
        }
        if (letter == json_array_size(letters))
            json_array_append(letters, name);
        bits |= 1U << letter;
    }
    return bits;
}

static void info_write(uint32_t flags, uint32_t letters, struct buf *out)
{
    buf_printf(out, ":2,%s%s%s%s%s", flags & FLAG_DRAFT ? "D" : "", flags & FLAG_FLAGGED ? "F" : "",
               flags & FLAG_ANSWERED ? "R" : "", flags & FLAG_SEEN ? "S" : "", flags & FLAG_DELETED ? "T" : "");
    for (unsigned i = 0; i < UIDLIST_KEYWORDS; i++)
        if (letters >> i & 1)
            buf_append_byte(out, (uint8_t)('a' + i));
}

/* Leaves the file's name in a->name, and its line of dovecot-uidlist in a->out. */
static int maildir_begin(struct archive *a, const struct archive_message *m)
{
    size_t known = json_array_size(a->current->letters);
    uint32_t letters = letters_assign(a, m);
    bool has_uidl = m->uidl && !strpbrk(m->uidl, " \r\n");
    buf_clear(&a->name);
    buf_printf(&a->name, "cur/%lld.U%uV%llu" NAME_MARK "%llu",
               m->received_ms > 0 ? (long long)(m->received_ms / 1000) : 0, m->uid,
               (unsigned long long)a->current->uidvalidity, (unsigned long long)m->size);
    buf_printf(&a->out, "%u %s%s%s:", m->uid, has_uidl ? "P" : "", has_uidl ? m->uidl : "", has_uidl ? " " : "");
    buf_append_slice(&a->out, slice_from(buf_slice(&a->name), strlen("cur/")));
    buf_append_byte(&a->out, '\n');
    info_write(m->flags, letters, &a->name);
    buf_append_byte(&a->name, '\0');
    a->message_file = openat(a->folder, PARTIAL_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (a->message_file < 0)
        return errno;
    return json_array_size(a->current->letters) > known ? keywords_save(a) : 0;
}

static int maildir_write(struct archive *a, struct slice bytes)
{
    return file_write_all(a->message_file, bytes);
}

static int maildir_end(struct archive *a)
{
    const struct timespec received = {.tv_sec = a->received_ms / 1000}, times[] = {received, received};
    const char *name = (const char *)buf_slice(&a->name).p;
    int error = futimens(a->message_file, times) != 0 ? errno : 0;
    if (close(a->message_file) != 0)
        error = errno;
    a->message_file = -1;
    if (error == 0)
        error = archive_append(a);
    if (error == 0 && name && faccessat(a->folder, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        error = EEXIST;
    if (error == 0 && name && renameat(a->folder, PARTIAL_FILE, a->folder, name) != 0)
        error = errno;
    return error;
}

static void maildir_discard(struct archive *a)
{
    if (a->message_file >= 0)
        close(a->message_file);
    a->message_file = -1;
    unlinkat(a->folder, PARTIAL_FILE, 0);
}

const struct archive_format archive_maildir = {.name = "maildir",
                                               .directory = "Maildir",
                                               .subscriptions_file = "subscriptions",
                                               .path_write = maildir_path_write,
                                               .separator = '.',
                                               .list_file = "dovecot-uidlist",
                                               .open = maildir_open,
                                               .recover = maildir_recover,
                                               .begin = maildir_begin,
                                               .write = maildir_write,
                                               .end = maildir_end,
                                               .discard = maildir_discard};
