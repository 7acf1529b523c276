#include "store/apply/email_state.h"

#include <stdlib.h>

/* Annotations (SETMETADATA, RFC 5464 4.3). A kind of a mailbox's is one record, which is short: changing one writes all. */

enum { NOTES_N_MAX = 100, NOTES_AT_ONCE = 100 };

struct note {
    struct slice name, value;
};
struct notes {
    struct note at[NOTES_N_MAX + 1];
    size_t n, was; /* was: octets of its record */
    bool changed;
};

/* RFC 5464 3.2: a path below /shared or /private, which says its kind. */
static bool name_check(struct slice name, bool server, enum annotation *kind_r)
{
    static const struct slice shared = {(const uint8_t *)"/shared/", 8}, private = {(const uint8_t *)"/private/", 9};
    if (name.n > ANNOTATION_NAME_MAX || name.n < 9 || name.p[name.n - 1] == '/')
        return false;
    for (size_t i = 0; i < name.n; i++)
        if (name.p[i] <= ' ' || name.p[i] >= 0x7f || name.p[i] == '*' || name.p[i] == '%' ||
            (name.p[i] >= 'A' && name.p[i] <= 'Z') || (i > 0 && name.p[i] == '/' && name.p[i - 1] == '/'))
            return false;
    bool is_shared = slice_eq(slice_first(name, shared.n), shared);
    *kind_r = is_shared ? ANNOTATION_SHARED : server ? ANNOTATION_SERVER : ANNOTATION_PRIVATE;
    return is_shared || slice_eq(slice_first(name, private.n), private);
}

/* Not an annotation, but the mailbox's special use (NOTE_SPECIAL_USE of protocol/backend.h). Earlier formats reject its name. */
static bool is_special_use(const struct store *s, const Merlion__Note *note)
{
    return s->st.format >= STORE_FORMAT_DURABLE && strcmp(note->name, "specialuse") == 0;
}

static int special_use_check(const struct store *s, const struct mailbox *m, const Merlion__Note *note,
                             const char **why_r)
{
    *why_r = "only the owner can set a special use";
    if (s->actor && s->actor != m->r.account)
        return ERR_CONFLICT;
    *why_r = "unknown special use";
    if (note->value.len != 1 || note->value.data[0] > USE_LAST)
        return ERR_INVALID;
    *why_r = "no such mailbox";
    return m->r.selectable ? 0 : ERR_NOTFOUND;
}

static void special_use_set(struct store *s, struct mailbox *m, const Merlion__Note *note)
{
    m->r.use = note->value.data[0];
    email_mailbox_changed(s, m->r.account, m->id, LOG_WAS | LOG_IS, 0);
    if (email_index_of(s, m->r.account))
        email_wake(s, m->r.account); /* sharees see the role too */
    m->dirty = true;
    news_notes(s, m, ANNOTATION_PRIVATE, SLICE_LITERAL("/private/specialuse"));
}

/* Copied: what is there may change meanwhile. */
static void notes_load(struct store *s, uint64_t mailbox, enum annotation kind, struct notes *l)
{
    struct key k;
    struct slice v, rest;
    l->n = l->was = 0;
    l->changed = false;
    if (!batch_get(s, TABLE_NOTE, key_note(&k, mailbox, kind), &v))
        return;
    l->was = v.n;
    if (!record_notes_read(arena_copy(&s->command_arena, v), &rest))
        batch_fail(s, ERR_CORRUPT, "note", 0);
    while (l->n < NOTES_N_MAX && record_note_next(&rest, &l->at[l->n].name, &l->at[l->n].value))
        l->n++;
}

static void notes_set(struct notes *l, const Merlion__Note *note)
{
    struct slice name = slice_str(note->name);
    size_t i = 0;
    while (i < l->n && !slice_eq(l->at[i].name, name))
        i++;
    l->changed = true;
    if (!note->gone && i <= NOTES_N_MAX)
        l->at[i] = (struct note){name, slice_make(note->value.data, note->value.len)};
    if (!note->gone)
        l->n += i == l->n;
    else if (i < l->n)
        l->at[i] = l->at[--l->n];
}

static int note_order(const void *a, const void *b)
{
    const struct note *x = a, *y = b;
    size_t n = x->name.n < y->name.n ? x->name.n : y->name.n;
    int order = memcmp(x->name.p, y->name.p, n);
    return order ? order : (x->name.n > y->name.n) - (x->name.n < y->name.n);
}

static uint64_t list_octets(const struct notes *l)
{
    uint64_t octets = 0;
    for (size_t i = 0; i < l->n; i++)
        octets += l->at[i].name.n + l->at[i].value.n;
    return octets;
}

static void list_write(struct buf *b, const struct notes *l)
{
    record_notes_write(b);
    for (size_t i = 0; i < l->n; i++)
        record_note_add(b, l->at[i].name, l->at[i].value);
}

static void notes_put(struct store *s, const struct mailbox *m, enum annotation kind, struct notes *l)
{
    struct key k;
    struct buf *b = batch_value(s);
    qsort(l->at, l->n, sizeof l->at[0], note_order);
    list_write(b, l);
    extra_put(s, m->r.account, TABLE_NOTE, key_note(&k, m->id, kind), l->n ? b : NULL);
}

/* RFC 5464 3.3. What all see is changed by who may change flags that all see. */
static int mailbox_check(struct store *s, const Merlion__SetNotes *c, struct mailbox **m_r, const char **why_r)
{
    const struct account *a = c->mailbox ? NULL : batch_account(s, c->account);
    *why_r = "no such mailbox";
    *m_r = c->mailbox ? batch_mailbox(s, c->mailbox) : a ? batch_mailbox(s, a->r.inbox) : NULL;
    return *m_r ? mailbox_may(s, *m_r, STORE_RIGHT_LOOKUP | STORE_RIGHT_WRITE, why_r) : ERR_NOTFOUND;
}

static int note_check(struct store *s, const Merlion__SetNotes *c, const struct mailbox *m, const Merlion__Note *note,
                      enum annotation *kind_r, const char **why_r)
{
    *why_r = "not an annotation's name";
    if (!name_check(slice_str(note->name), c->mailbox == 0, kind_r))
        return ERR_INVALID;
    *why_r = "what the server says of itself is not for users to change";
    if (c->mailbox == 0 && *kind_r == ANNOTATION_SHARED)
        return ERR_DENIED;
    *why_r = "only an owner has private annotations";
    if (*kind_r == ANNOTATION_PRIVATE && s->actor && s->actor != m->r.account)
        return ERR_CONFLICT;
    *why_r = "the annotation is too long";
    return note->value.len > STORE_NOTE_MAX ? ERR_TOOBIG : 0;
}

/* Those that the command is about, of one kind: "/shared/comment /shared/vendor/x". */
static void notes_tell(struct store *s, const Merlion__SetNotes *c, const struct mailbox *m, enum annotation kind)
{
    enum annotation its;
    AUTO_BUF names = {};
    for (size_t i = 0; i < c->n_notes; i++)
        if (name_check(slice_str(c->notes[i]->name), c->mailbox == 0, &its) && its == kind)
            buf_printf(&names, "%s%s", buf_len(&names) ? " " : "", c->notes[i]->name);
    news_notes(s, m, kind, buf_slice(&names));
}

/* Changes the lists, and nothing yet in the state. */
static int notes_change(struct store *s, const Merlion__SetNotes *c, const struct mailbox *m, struct notes *lists,
                        const char **why_r)
{
    enum annotation kind;
    for (size_t i = 0; i < c->n_notes; i++) {
        bool use = is_special_use(s, c->notes[i]);
        int rc = use ? special_use_check(s, m, c->notes[i], why_r) : note_check(s, c, m, c->notes[i], &kind, why_r);
        if (rc)
            return rc;
        if (use)
            continue;
        notes_set(&lists[kind], c->notes[i]);
        *why_r = "more annotations than a mailbox may have";
        if (lists[kind].n > NOTES_N_MAX || list_octets(&lists[kind]) > STORE_NOTES_MAX)
            return ERR_QUOTA;
    }
    return 0;
}

/* Less is taken always. */
static int account_check(struct store *s, const struct mailbox *m, const struct notes *lists, const char **why_r)
{
    uint64_t was = 0;
    struct buf *b = batch_value(s);
    for (unsigned kind = 0; kind < 3; kind++) {
        if (!lists[kind].changed)
            continue;
        was += lists[kind].was;
        if (lists[kind].n)
            list_write(b, &lists[kind]);
    }
    uint64_t is = buf_len(b);
    *why_r = "more annotations than an account may have";
    return is <= was || extra_room(batch_account(s, m->r.account), is - was) ? 0 : ERR_QUOTA;
}

void op_set_notes(struct store *s, const Merlion__Command *command, Merlion__Result *r)
{
    const Merlion__SetNotes *c = command->set_notes;
    struct notes *lists = arena_alloc(&s->command_arena, 3 * sizeof *lists);
    struct mailbox *m;
    const char *why;
    int rc = mailbox_check(s, c, &m, &why);
    for (unsigned kind = 0; rc == 0 && kind < 3; kind++)
        notes_load(s, m->id, (enum annotation)kind, &lists[kind]);
    if (rc == 0 && c->n_notes > NOTES_AT_ONCE) {
        why = "too many annotations at once";
        rc = ERR_QUOTA;
    }
    if (rc == 0)
        rc = notes_change(s, c, m, lists, &why);
    if (rc == 0)
        rc = account_check(s, m, lists, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    for (unsigned kind = 0; kind < 3; kind++)
        if (lists[kind].changed) {
            notes_put(s, m, (enum annotation)kind, &lists[kind]);
            notes_tell(s, c, m, (enum annotation)kind);
        }
    for (size_t i = 0; i < c->n_notes; i++)
        if (is_special_use(s, c->notes[i]))
            special_use_set(s, m, c->notes[i]);
}

void notes_drop(struct store *s, const struct mailbox *m)
{
    struct key k;
    for (unsigned kind = 0; kind < 3; kind++)
        extra_put(s, m->r.account, TABLE_NOTE, key_note(&k, m->id, (enum annotation)kind), NULL);
}

uint64_t notes_octets(struct store *s, const struct mailbox *m)
{
    struct key k;
    struct slice v;
    uint64_t octets = 0;
    for (unsigned kind = ANNOTATION_SHARED; kind <= ANNOTATION_PRIVATE; kind++)
        octets += batch_get(s, TABLE_NOTE, key_note(&k, m->id, (enum annotation)kind), &v) ? v.n : 0;
    return octets;
}

void notes_copy(struct store *s, const struct mailbox *from, const struct mailbox *to)
{
    struct notes *l = arena_alloc(&s->command_arena, sizeof *l);
    for (unsigned kind = ANNOTATION_SHARED; kind <= ANNOTATION_PRIVATE; kind++) {
        notes_load(s, from->id, (enum annotation)kind, l);
        notes_put(s, to, (enum annotation)kind, l);
    }
}
