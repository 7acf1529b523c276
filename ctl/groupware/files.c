/* Calendars and contacts from files, directories and ZIP archives such as Google's Takeout. */
#include "ctl/groupware/sources.h"

#include "base/task.h"
#include "ctl/source/decompress.h"
#include "ctl/source/files.h"
#include "protocol/csv/text_encoding.h"
#include "protocol/interchange/card.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zip.h>

enum { FILE_MAX = 1 << 30, PHOTO_FILE_MAX = 1 << 20, READ_MAX = 256 * 1024, DEPTH_MAX = 8 };

struct walk {
    struct upload *upload;
    struct interchange_reader options, reader;
    int root;         /* the directory, or -1 */
    zip_t *zip;       /* the archive, or NULL */
    const char *path; /* of the file that is being read, in one of these */
    unsigned files;
    struct number_map labeled; /* Takeout has a contact once for each of its labels */
};

static bool has_suffix(const char *path, const char *suffix)
{
    return strlen(path) > strlen(suffix) && strcasecmp(path + strlen(path) - strlen(suffix), suffix) == 0;
}

static int stream_read(int fd, zip_file_t *entry, size_t max, struct buf *out)
{
    for (;;) {
        uint8_t *to = buf_reserve(out, READ_MAX);
        const int64_t n = entry ? zip_fread(entry, to, READ_MAX) : read(fd, to, READ_MAX);
        if (n <= 0)
            return n == 0 ? 0 : entry ? ERR_CORRUPT : ERR_IO;
        buf_commit(out, (size_t)n);
        if (buf_len(out) > max)
            return ERR_TOOBIG;
    }
}

static int member_read(const struct walk *w, const char *path, size_t max, struct buf *out)
{
    if (!w->zip)
        return file_read(w->root, path, max, out, NULL);
    zip_file_t *entry = zip_fopen(w->zip, path, 0);
    if (!entry)
        return ERR_CORRUPT;
    int rc = stream_read(-1, entry, max, out);
    zip_fclose(entry);
    return rc;
}

/* ---- one file ---- */

/* Takeout has the photo beside the file, under the contact's name. Of namesakes it does not say whose photo is which. */
static void photo_add(struct interchange_reader *r, struct ical_node *card)
{
    const struct walk *w = container_of(r, struct walk, reader);
    const char *name = arena_str(card->arena, ical_text(ical_property(card, "FN")));
    const int directory = (int)(basename(w->path) - w->path);
    char path[PATH_MAX], second[PATH_MAX];
    AUTO_BUF image = {};
    if (strchr(name, '/') || !slice_istarts(ical_value(card, "PHOTO"), SLICE_LITERAL("http")))
        return;
    snprintf(path, sizeof path, "%.*s%s.jpg", directory, w->path, name);
    snprintf(second, sizeof second, "%.*s%s(1).jpg", directory, w->path, name);
    const bool is_unique = member_read(w, second, PHOTO_FILE_MAX, &image) != 0 && buf_len(&image) == 0;
    if (is_unique && member_read(w, path, PHOTO_FILE_MAX, &image) == 0)
        card_photo_set(card, buf_slice(&image));
}

static struct slice stem_of(const char *path)
{
    const char *name = basename(path), *dot = strrchr(name, '.');
    return slice_make(name, dot ? (size_t)(dot - name) : strlen(name));
}

static bool is_in(const char *path, struct slice directory)
{
    const size_t n = (size_t)(basename(path) - path);
    return n > directory.n && slice_eq(slice_make(path + n - 1 - directory.n, directory.n), directory);
}

/* One of several files is a collection, unless it has a single item, or is a label of Takeout (Friends/Friends.vcf).
 * Google names the primary calendar, or its file, after the address. */
static void item_take(struct interchange_reader *r, const struct interchange_item *item)
{
    const struct walk *w = container_of(r, struct walk, reader);
    const struct slice stem = stem_of(w->path), user = slice_str(w->upload->user);
    const bool is_collection =
        is_in(w->path, SLICE_LITERAL("addressbooks")) || (!r->is_single && !is_in(w->path, stem));
    if (!r->name[0] && (w->zip || w->root >= 0) && is_collection && stem.n < sizeof r->name)
        memcpy(r->name, stem.p, stem.n);
    const bool is_default = !r->name[0] || slice_ieq(slice_str(r->name), user) || slice_ieq(stem, user);
    if (upload_collection(w->upload, (struct upload_collection){NULL, r->name, r->color, is_default}))
        upload_item(w->upload, NULL, w->path, item);
}

static int text_take(struct walk *w, struct buf *text, struct err_detail *e)
{
    struct upload *u = w->upload;
    if (compression_detect(buf_slice(text)) != COMPRESSION_NONE)
        return err_set(e, ERR_INVALID, "it is compressed, and no complete ZIP file: unpack it first");
    int rc = text_decode(text, e);
    if (rc)
        return rc;
    const enum interchange_format format = interchange_detect(buf_slice(text));
    w->reader = w->options;
    w->reader.seen = is_in(w->path, stem_of(w->path)) ? &w->labeled : NULL;
    w->reader.item = item_take;
    w->reader.card = w->zip || w->root >= 0 ? photo_add : NULL;
    if (u->is_contacts == (format == INTERCHANGE_ICS))
        return err_set(e, ERR_INVALID, "%s",
                       u->is_contacts              ? "it is a calendar: use mailctl calendar import"
                       : format == INTERCHANGE_VCF ? "it has contacts: use mailctl contacts import"
                                                   : "it is not an iCalendar (.ics) file");
    if (format == INTERCHANGE_OTHER)
        rc = interchange_csv_read(&w->reader, buf_slice(text), e);
    else
        (u->is_contacts ? interchange_vcf_read : interchange_ics_read)(&w->reader, buf_slice(text));
    if (w->reader.has_guessed_charset)
        u->report(u, true, w->path, "read as Windows-1252. If that is wrong, name its encoding with --charset");
    if (w->reader.is_truncated)
        u->report(u, false, w->path, "the file is cut off: END:VCALENDAR is missing");
    return rc;
}

/* ---- many files ---- */

/* Takeout also has the files of Drive, and the tables of other products. */
static bool is_wanted(const struct walk *w, const char *path)
{
    if (basename(path)[0] == '.' || strstr(path, "Takeout/Drive/"))
        return false;
    if (!w->upload->is_contacts)
        return has_suffix(path, ".ics") || has_suffix(path, ".ical");
    return has_suffix(path, ".vcf") || has_suffix(path, ".vcard") ||
           (has_suffix(path, ".csv") && (!strstr(path, "Takeout/") || is_in(path, stem_of(path))));
}

static void member_take(struct walk *w, const char *path)
{
    AUTO_BUF text = {};
    struct err_detail why;
    if (!path || !is_wanted(w, path) || w->upload->status)
        return;
    w->path = path;
    w->files++;
    int rc = member_read(w, path, FILE_MAX, &text);
    if (rc)
        err_set(&why, rc, "cannot read it: %s", err_text(rc));
    else if (buf_len(&text))
        rc = text_take(w, &text, &why);
    if (rc && !(rc == ERR_NOTFOUND && strstr(path, "Takeout/")))
        upload_skip(w->upload, path, why.text);
    w->path = "";
}

static bool archive_take(struct walk *w, int fd)
{
    const int copy = dup(fd);
    w->zip = copy < 0 ? NULL : zip_fdopen(copy, 0, NULL);
    if (!w->zip) {
        if (copy >= 0)
            close(copy);
        return false;
    }
    for (zip_int64_t i = 0; i < zip_get_num_entries(w->zip, 0); i++)
        member_take(w, zip_get_name(w->zip, (zip_uint64_t)i, 0));
    zip_discard(w->zip);
    w->zip = NULL;
    return true;
}

static void directory_take(struct walk *w, const char *directory, unsigned depth)
{
    AUTO(listing) l = {};
    const int error = depth > DEPTH_MAX ? ELOOP : listing_read(w->root, directory, &l);
    if (error)
        upload_skip(w->upload, directory, strerror(error));
    for (size_t i = 0; i < l.n; i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%.3000s%s%s", directory, depth ? "/" : "", l.at[i].name);
        if (l.at[i].name[0] == '.' || strcmp(path, "Takeout/Drive") == 0)
            continue;
        if (l.at[i].type == DT_DIR) {
            directory_take(w, path, depth + 1);
        } else if (has_suffix(path, ".zip")) {
            const int fd = file_open(w->root, path);
            if (fd < 0 || !archive_take(w, fd))
                upload_skip(w->upload, path, "cannot read it as a ZIP file");
            if (fd >= 0)
                close(fd);
        } else {
            member_take(w, path);
        }
    }
}

static int descriptor_take(struct walk *w, int fd, struct err_detail *e)
{
    struct stat st = {0};
    AUTO_BUF text = {};
    if (fstat(fd, &st) == 0 && S_ISDIR(st.st_mode)) {
        w->root = fd;
        directory_take(w, "", 0);
    }
    if (w->root >= 0 || (S_ISREG(st.st_mode) && st.st_size && archive_take(w, fd)))
        return w->files
                   ? 0
                   : err_set(e, ERR_INVALID, "it has no %s file", w->upload->is_contacts ? ".vcf or .csv" : ".ics");
    lseek(fd, 0, SEEK_SET);
    int rc = stream_read(fd, NULL, FILE_MAX, &text);
    rc = rc ? err_set(e, rc, "cannot read it: %s", err_text(rc)) : text_take(w, &text, e);
    return rc == ERR_NOTFOUND ? ERR_INVALID : rc;
}

int groupware_files_read(struct upload *u, const char *path, struct interchange_reader options, struct err_detail *e)
{
    struct walk w = {.upload = u, .options = options, .root = -1, .path = basename(path)};
    struct err_detail why;
    const int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : path_open(path, O_RDONLY);
    if (fd < 0)
        return err_set(e, err_from_errno(errno), "%s: %s", path, strerror(errno));
    int rc = descriptor_take(&w, fd, &why);
    number_map_close(&w.labeled);
    close(fd);
    return rc ? err_set(e, rc, "%s: %s", path, why.text) : 0;
}
