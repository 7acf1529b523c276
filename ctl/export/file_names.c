#include "ctl/export/file_names.h"

#include "base/auto.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/split.h"
#include "base/utf8.h"
#include "ctl/source/file_kind.h"
#include "protocol/imap/text.h"

/* Leaves room for a hash, a suffix that resolves a collision, and an extension. */
enum { COMPONENT_MAX = 200 };

static bool is_reserved(struct slice level)
{
    AUTO_FREE char *name = mem_strndup(level);
    return name_is_metadata(name) || slice_ieq(level, SLICE_LITERAL("maildir"));
}

static void mailbox_encode(struct slice name, struct buf *out)
{
    AUTO_BUF escaped = {};
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        if (c == '.' || c == '\\' || (i == 0 && (c == '~' || (c < 0x80 && is_reserved(name)))))
            buf_printf(&escaped, "\\%02x", c);
        else
            buf_append_byte(&escaped, c == '/' ? '.' : c);
    }
    imap_utf7_encode(buf_slice(&escaped), out);
}

static void script_encode(struct slice name, struct buf *out)
{
    for (size_t i = 0; i < name.n; i++)
        if (name.p[i] == '/' || name.p[i] == '\\' || (i == 0 && name.p[i] == '.'))
            buf_printf(out, "\\%02x", name.p[i]);
        else
            buf_append_byte(out, name.p[i]);
}

static void component_write(struct slice name, void (*encode)(struct slice name, struct buf *out), struct buf *out)
{
    size_t start = buf_len(out), n = name.n;
    for (encode(name, out); buf_len(out) - start > COMPONENT_MAX; encode(slice_first(name, n), out)) {
        buf_truncate(out, start);
        n = utf8_cut(name, n > COMPONENT_MAX ? COMPONENT_MAX : n - 1).n;
    }
    if (n < name.n)
        buf_printf(out, "-%016llx", (unsigned long long)checksum64(name));
}

void maildir_path_write(struct slice mailbox, struct buf *out)
{
    if (!slice_eq(mailbox, SLICE_LITERAL("INBOX"))) {
        buf_append_byte(out, '.');
        component_write(mailbox, mailbox_encode, out);
    }
    buf_append_byte(out, '\0');
}

void mbox_path_write(struct slice mailbox, struct buf *out)
{
    if (slice_eq(mailbox, SLICE_LITERAL("INBOX")))
        mailbox = SLICE_LITERAL("inbox");
    while (mailbox.n) {
        struct slice level = split_next(&mailbox, '/');
        component_write(level, mailbox_encode, out);
        buf_append_str(out, mailbox.n ? ".sbd/" : "");
    }
    buf_append_byte(out, '\0');
}

void script_file_write(struct slice script, struct buf *out)
{
    component_write(script, script_encode, out);
    buf_append(out, ".sieve", sizeof ".sieve");
}

bool export_path_is_plain(const char *path, const char *mailbox)
{
    AUTO_BUF plain = {};
    bool is_maildir = path[0] == '.';
    if (strcmp(mailbox, "INBOX") == 0)
        return path[0] == '\0' || strcmp(path, "inbox") == 0;
    for (struct slice rest = slice_str(mailbox); rest.n;) {
        struct slice level = split_next(&rest, '/');
        buf_append_str(&plain, is_maildir ? "." : buf_len(&plain) ? ".sbd/" : "");
        imap_utf7_encode(level, &plain);
    }
    return slice_eq(buf_slice(&plain), slice_str(path));
}
