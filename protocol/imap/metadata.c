/* METADATA (RFC 5464): annotations of mailboxes and of the server, and a mailbox's special use as one (RFC 6154 4). */
#include "protocol/imap/internal.h"

#include "base/text.h"
#include "protocol/imap/layout.h"
#include "protocol/imap/use.h"

enum { SCOPE_ALL = UINT8_MAX };
#define SPECIAL_USE_ENTRY SLICE_LITERAL("/private/specialuse")

struct metadata {
    struct slice mailbox; /* empty: the server */
    struct write_note entries[METADATA_ENTRIES_MAX];
    unsigned n;
    uint64_t size_max, longest; /* GETMETADATA: longer ones are not told, but for the length of the longest */
    unsigned depth;
    bool any; /* one is told */
    struct imap *im;
};

/* ---- the grammar ---- */

/* entry = astring: a path without "*", "%", and what is no text (3.2). In lower case, as case does not matter. */
static bool take_entry(struct imap *im, struct imap_args *a, struct metadata *m)
{
    struct slice in = imap_args_astring(a);
    if (a->error != NULL)
        return false;
    if (m->n == METADATA_ENTRIES_MAX)
        return imap_args_over(a, METADATA_ENTRIES_MAX, "entries in a command");
    const struct slice name = arena_lower(&im->arena, in);
    bool good = in.n > 1 && in.p[0] == '/' && in.p[in.n - 1] != '/' && slice_is_visible(in, "*%") &&
                !slice_contains(in, SLICE_LITERAL("//"));
    const struct slice shared = SLICE_LITERAL("/shared"), private = SLICE_LITERAL("/private");
    size_t top = slice_find(slice_from(name, 1), '/') + 1;
    good = good && (slice_eq(slice_first(name, top), shared) || slice_eq(slice_first(name, top), private));
    m->entries[m->n++].name = name;
    return good || imap_args_fail(a, "Entry name must be a valid path under /shared or /private");
}

/* The empty name is the server. */
static bool take_mailbox(struct imap *im, struct imap_args *a, struct metadata *m)
{
    if (imap_args_peek(a) == '"' && slice_eq(slice_first(slice_from(a->in, a->at), 2), SLICE_LITERAL("\"\""))) {
        a->at += 2;
        return true;
    }
    return imap_args_mailbox(im, a, &m->mailbox);
}

/* The grammar has them before the mailbox, and the examples behind it: both are taken. */
static bool take_options(struct imap_args *a, struct metadata *m)
{
    imap_args_char(a, '(');
    do {
        bool size = imap_args_word(a, "MAXSIZE");
        if (!size && !imap_args_word(a, "DEPTH"))
            return imap_args_fail(a, "Unknown GETMETADATA option");
        imap_args_space(a);
        if (size)
            imap_args_number(a, UINT32_MAX, &m->size_max);
        else if (imap_args_word(a, "infinity"))
            m->depth = SCOPE_ALL;
        else if (imap_args_word(a, "1"))
            m->depth = 1;
        else if (!imap_args_word(a, "0"))
            return imap_args_fail(a, "DEPTH is 0, 1 or infinity");
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')') && imap_args_space(a);
}

static bool options_follow(const struct imap_args *a)
{
    struct slice rest = slice_from(a->in, a->at);
    return rest.n > 1 && rest.p[0] == '(' && rest.p[1] != '/' && rest.p[1] != '"';
}

bool imap_getmetadata_parse(struct imap *im, struct imap_args *a)
{
    struct metadata *m = im->data = arena_alloc(&im->arena, sizeof *m);
    m->size_max = UINT32_MAX;
    if (!imap_args_space(a) || (options_follow(a) && !take_options(a, m)) || !take_mailbox(im, a, m) ||
        !imap_args_space(a) || (options_follow(a) && !take_options(a, m)))
        return false;
    if (!imap_args_try(a, '('))
        return take_entry(im, a, m);
    do {
        if (!take_entry(im, a, m))
            return false;
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')');
}

/* value = nstring / literal8 */
static bool take_value(struct imap_args *a, struct write_note *n)
{
    n->gone = imap_args_nil(a);
    if (n->gone)
        return true;
    imap_args_try(a, '~');
    n->value = imap_args_string(a);
    return a->error == NULL;
}

bool imap_setmetadata_parse(struct imap *im, struct imap_args *a)
{
    struct metadata *m = im->data = arena_alloc(&im->arena, sizeof *m);
    if (!imap_args_space(a) || !take_mailbox(im, a, m) || !imap_args_space(a) || !imap_args_char(a, '('))
        return false;
    do {
        if (!take_entry(im, a, m) || !imap_args_space(a) || !take_value(a, &m->entries[m->n - 1]))
            return false;
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')');
}

/* ---- GETMETADATA ---- */

/* The entry itself, or one so far below it. */
static bool is_wanted(const struct metadata *m, struct slice name)
{
    for (unsigned i = 0; i < m->n; i++) {
        struct slice top = m->entries[i].name;
        if (slice_is_within(name, top) && slice_count(slice_from(name, top.n), '/') <= m->depth)
            return true;
    }
    return false;
}

static void value_write(struct buf *out, struct slice value)
{
    if (value.n > 0 && memchr(value.p, 0, value.n) != NULL) {
        buf_printf(out, "~{%zu}\r\n", value.n);
        buf_append_slice(out, value);
    } else {
        imap_write_string(out, true, value);
    }
}

/* value NULL: NIL */
static void entry_write(struct metadata *m, struct slice name, const struct slice *value)
{
    struct buf *out = &m->im->s.out;
    if (value != NULL && value->n > m->size_max) {
        m->longest = value->n > m->longest ? value->n : m->longest;
        return;
    }
    if (!m->any) {
        buf_append_str(out, "* METADATA ");
        imap_layout_write(m->im, m->mailbox);
    }
    buf_append_str(out, m->any ? " " : " (");
    imap_write_astring(out, name);
    buf_append_byte(out, ' ');
    if (value != NULL)
        value_write(out, *value);
    else
        buf_append_str(out, "NIL");
    m->any = true;
}

/* Earlier releases stored /private/specialuse as an ordinary annotation, without effect. */
static bool each_note(void *arg, struct slice name, struct slice value)
{
    struct metadata *m = arg;
    if (is_wanted(m, name) && !(m->mailbox.n > 0 && slice_eq(name, SPECIAL_USE_ENTRY)))
        entry_write(m, name, &value);
    return true;
}

/* NIL only for a client that names the entry itself. */
static void special_use_write(struct metadata *m, enum special_use use)
{
    bool named = false;
    for (unsigned i = 0; i < m->n; i++)
        named |= slice_eq(m->entries[i].name, SPECIAL_USE_ENTRY);
    if (use == USE_NONE && named) {
        entry_write(m, SPECIAL_USE_ENTRY, NULL);
    } else if (use != USE_NONE && is_wanted(m, SPECIAL_USE_ENTRY)) {
        struct slice value = slice_str(imap_limit_text(m->im, "\\%s", imap_use_name(use)));
        entry_write(m, SPECIAL_USE_ENTRY, &value);
    }
}

/* 0, or as if there were no such mailbox. info_r NULL: the server is meant. */
static int find(struct backend_view *v, struct metadata *m, struct mailbox_info *info)
{
    int status = m->mailbox.n > 0 ? v->ops->mailbox_find(v, m->mailbox, info) : 0;
    if (status == 0 && m->mailbox.n > 0) {
        status = imap_rights_check(info, RIGHT_LOOKUP);
        m->mailbox = info->name;
    }
    if (status == 0 && m->mailbox.n > 0 && !imap_rights_allow_metadata(info->rights))
        status = ERR_DENIED;
    return status;
}

void imap_getmetadata_run(struct imap *im)
{
    struct metadata *m = im->data;
    struct mailbox_info info;
    struct backend_view *v = imap_view(im);
    int status = find(v, m, &info);
    m->im = im;
    if (status == 0)
        v->ops->note_each(v, m->mailbox.n > 0 ? &info : NULL, each_note, m);
    if (status == 0 && m->mailbox.n > 0)
        special_use_write(m, info.use);
    v->ops->close(v);
    if (m->any)
        buf_append_str(&im->s.out, ")\r\n");
    if (status != 0)
        imap_finish_error(im, status);
    else if (m->longest > 0)
        imap_finish(im, "OK [METADATA LONGENTRIES %llu] GETMETADATA completed", (unsigned long long)m->longest);
    else
        imap_finish(im, "OK GETMETADATA completed");
}

/* ---- SETMETADATA ---- */

/* Turns /private/specialuse into the backend's NOTE_SPECIAL_USE. Returns the response that refuses it, or NULL. */
static const char *special_use_convert(struct imap *im, struct write_note *note, bool inbox)
{
    struct slice value = slice_trim(note->value);
    uint8_t use = USE_NONE;
    if (value.n > 0 && value.p[0] == '\\')
        use = (uint8_t)imap_use_parse(slice_from(value, 1));
    if (value.n > 0 && use == USE_NONE)
        return "NO [USEATTR] Unsupported special-use attribute, or more than one given";
    if (inbox && use != USE_NONE)
        return "NO [USEATTR] INBOX cannot have a special-use attribute";
    *note = (struct write_note){.name = SLICE_LITERAL(NOTE_SPECIAL_USE),
                                .value = arena_copy(&im->arena, slice_make(&use, 1))};
    return NULL;
}

static void set_done(struct imap *im, struct imap_write *w)
{
    switch (w->w.op.status) {
    case 0:
        imap_finish(im, "OK SETMETADATA completed");
        break;
    case ERR_TOOBIG:
        imap_finish(im, "NO [METADATA MAXSIZE %d] " IMAP_OVER, NOTE_VALUE_MAX, (size_t)NOTE_VALUE_MAX,
                    "bytes in a value");
        break;
    case ERR_QUOTA:
        imap_finish(im,
                    "NO [METADATA TOOMANY] More than %d annotations or %d bytes of annotations per mailbox or server, "
                    "or %d bytes per account",
                    MAILBOX_NOTES_MAX, MAILBOX_NOTE_OCTETS_MAX, ACCOUNT_NOTE_OCTETS_MAX);
        break;
    case ERR_INVALID:
        imap_finish(im, "NO [CANNOT] Entry name is invalid, or has more than %d bytes", NOTE_NAME_MAX);
        break;
    case ERR_CONFLICT:
        imap_finish(im, "NO [METADATA NOPRIVATE] Private annotations are not supported on other users' mailboxes");
        break;
    default:
        imap_finish_error(im, w->w.op.status);
    }
}

void imap_setmetadata_run(struct imap *im)
{
    struct metadata *m = im->data;
    struct mailbox_info info = {0};
    struct backend_view *v = imap_view(im);
    int status = find(v, m, &info);
    bool inbox = slice_eq(m->mailbox, SLICE_LITERAL("INBOX"));
    v->ops->close(v);
    if (status != 0) {
        imap_finish_error(im, status);
        return;
    }
    for (unsigned i = 0; i < m->n && info.id != 0; i++) {
        const char *refusal = NULL;
        if (slice_eq(m->entries[i].name, SPECIAL_USE_ENTRY))
            refusal = special_use_convert(im, &m->entries[i], inbox);
        if (refusal != NULL) {
            imap_end(im, refusal);
            return;
        }
    }
    struct imap_write *w = imap_write_new(im, WRITE_NOTES);
    w->w.mailbox = info.id;
    w->w.notes = m->entries;
    w->w.note_n = m->n;
    imap_write_start(w, set_done);
}
