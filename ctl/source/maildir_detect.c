/* Tells a Maildir from a directory in which the user has folders named "cur", "new" or "tmp". */
#include "ctl/source/file_kind.h"
#include "ctl/source/tree.h"

#include <unistd.h>

/* What a directory of one of these names holds. */
enum content {
    CONTENT_ABSENT,
    CONTENT_EMPTY,
    CONTENT_FOLDERS,   /* only directories */
    CONTENT_EXPORTED,  /* what clients export: .eml, MH or mbox files */
    CONTENT_DELIVERED, /* other files; also if it cannot be read */
};

bool maildir_is_part(const char *name)
{
    return strcmp(name, "cur") == 0 || strcmp(name, "new") == 0 || strcmp(name, "tmp") == 0;
}

bool maildir_has_uidlist(const struct listing *l)
{
    return listing_find(l, "dovecot-uidlist") || listing_find(l, "courierimapuiddb");
}

static bool is_mbox(int root, const char *path, const char *name)
{
    const char *why;
    int fd = file_open(root, path);
    if (fd < 0)
        return false;
    bool is = file_kind_of(fd, name, &why) == FILE_MBOX;
    close(fd);
    return is;
}

/* In "cur", one file of another kind outweighs any .eml files. In the others, one exported file decides. */
static enum content content_of(int root, const char *path, const struct listing *parent, const char *part)
{
    const struct entry *own = listing_find(parent, part);
    if (!own || own->type == DT_REG)
        return CONTENT_ABSENT;
    AUTO_ARENA a = {};
    AUTO(listing) l = {};
    const char *directory = path_join(&a, path, part), *other = NULL;
    bool is_cur = strcmp(part, "cur") == 0, has_folder = false, has_exported = false;
    int error = listing_read(root, directory, &l);
    for (size_t i = 0; i < l.n; i++) {
        const char *name = l.at[i].name;
        if (name[0] == '.')
            continue;
        if (l.at[i].type == DT_DIR)
            has_folder = true;
        else if (name_is_message(name) || strcmp(name, "mbox") == 0)
            has_exported = true;
        else if (!other && !name_is_metadata(name))
            other = name;
    }
    has_exported |= strcmp(part, "new") == 0 && listing_find(&l, "1");
    /* The names of delivered files start with the time. */
    if (other && !is_cur && (other[0] < '0' || other[0] > '9'))
        has_exported |= has_folder || is_mbox(root, path_join(&a, directory, other), other);
    bool is_delivered = error || (other && (is_cur || !has_exported));
    if (is_delivered)
        return CONTENT_DELIVERED;
    return has_exported ? CONTENT_EXPORTED : has_folder ? CONTENT_FOLDERS : CONTENT_EMPTY;
}

/* Whether there is more than Maildir++ would put beside the parts. */
static bool has_other_entries(const struct listing *l)
{
    for (size_t i = 0; i < l->n; i++)
        if (l->at[i].name[0] != '.' && !maildir_is_part(l->at[i].name) && !name_is_metadata(l->at[i].name))
            return true;
    return false;
}

bool maildir_has_messages(int root, const char *path, const struct listing *l)
{
    return content_of(root, path, l, "cur") >= CONTENT_EXPORTED || content_of(root, path, l, "new") >= CONTENT_EXPORTED;
}

/* Copies that drop empty directories leave any of the parts. */
bool maildir_detect(int root, const char *path, const struct listing *l)
{
    if (maildir_has_uidlist(l) || listing_find(l, "maildirfolder"))
        return true;
    enum content cur = content_of(root, path, l, "cur");
    if (cur == CONTENT_DELIVERED || cur == CONTENT_EMPTY)
        return true;
    enum content new = listing_has_directory(l, "new") ? content_of(root, path, l, "new") : CONTENT_ABSENT;
    if (new == CONTENT_DELIVERED)
        return true;
    if (cur != CONTENT_EXPORTED && new != CONTENT_EMPTY)
        return false;
    /* Thunderbird has .eml files in "cur", no "new", and perhaps leftovers in "tmp". */
    enum content tmp = content_of(root, path, l, "tmp");
    if (tmp == CONTENT_EMPTY || tmp == CONTENT_DELIVERED)
        return true;
    return !has_other_entries(l) && new != CONTENT_EXPORTED && (cur == CONTENT_EXPORTED || tmp == CONTENT_ABSENT);
}
