/* The mailbox that mail goes into: it is made, subscribed to, and takes over the other one's UIDs as far as it can. */
#include "node/transfer/import/internal.h"

#include "store/account_load.h"
#include "store/names.h"

int import_view_open(struct importing *i, struct store_view **v_r)
{
    int rc = store_view_open(i->services->store, v_r);
    if (rc)
        err_set(&i->e, rc, "cannot read the metadata store: %s", err_text(rc));
    return rc;
}

int import_mailbox_view(struct importing *i, struct store_view **v_r, struct store_mailbox *m_r)
{
    int rc = import_view_open(i, v_r);
    if (rc == 0 && (rc = store_mailbox_get(*v_r, i->mailbox, m_r)) != 0) {
        store_view_close(v_r);
        err_set(&i->e, rc, "cannot read the mailbox: %s", err_text(rc));
    }
    return rc;
}

/* ---- making it ---- */

int import_subscribe(struct importing *i, const char *name, bool on)
{
    Merlion__Subscribe s = MERLION__SUBSCRIBE__INIT;
    s.account = i->account;
    s.name = (char *)(uintptr_t)name;
    s.on = on;
    return import_do(i, LOAD_COMMAND(SUBSCRIBE, subscribe, &s));
}

static int create(struct importing *i, char *name, uint32_t use)
{
    Merlion__MailboxCreate m = MERLION__MAILBOX_CREATE__INIT;
    m.account = i->account;
    m.name = name;
    m.use = use;
    return import_do(i, LOAD_COMMAND(MAILBOX_CREATE, mailbox_create, &m));
}

struct same_use {
    uint32_t use;
    char *unused; /* the name of one that never had mail */
    bool used;
};

static bool same_use_find(void *arg, const struct store_mailbox *m)
{
    struct same_use *s = arg;
    if (m->id == 0 || m->use != s->use)
        return true;
    if (m->uidnext > 1 || m->has_children)
        s->used = true;
    else if (!s->unused)
        s->unused = mem_strndup(m->name);
    return true;
}

/* Our first "Sent" is in the way of the "Sent Items" that its clients know. *use: 0 when there is one in use already. */
static int use_free(struct importing *i, uint32_t *use)
{
    struct same_use s = {.use = *use};
    struct store_view *v;
    int rc = *use ? store_view_open(i->services->store, &v) : ERR_NOTFOUND;
    if (rc)
        return rc == ERR_NOTFOUND ? 0 : rc;
    store_mailbox_each(v, i->account, same_use_find, &s);
    store_view_close(&v);
    if (s.used)
        *use = 0;
    if (s.unused && !s.used)
        rc = import_mailbox_delete(i, s.unused);
    mem_free(s.unused);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

/* ---- what it is ---- */

struct target {
    uint64_t id; /* 0: there is none */
    uint64_t highest_modseq;
    uint32_t uidvalidity, uidnext, exists;
    bool subscribed, has_origin;
    struct store_origin origin;
};

static int look(struct importing *i, struct slice name, struct target *t_r)
{
    AUTO_VIEW v = nullptr;
    struct store_mailbox m;
    *t_r = (struct target){.uidnext = 1};
    int rc = import_view_open(i, &v);
    if (rc)
        return rc;
    if (store_mailbox_find(v, i->account, name, &m) == 0 && m.selectable) {
        *t_r = (struct target){.id = m.id,
                               .highest_modseq = m.highest_modseq,
                               .uidvalidity = m.uidvalidity,
                               .uidnext = m.uidnext,
                               .exists = m.exists,
                               .subscribed = m.subscribed};
        t_r->has_origin = store_origin_get(v, m.id, &t_r->origin) == 0;
    }
    return 0;
}

/* Whether the mailbox has a source's UIDs, and nothing but imports has changed it. */
static bool mirrors(const struct target *t)
{
    return t->has_origin && t->origin.keeps && t->origin.next == t->uidnext && t->origin.modseq == t->highest_modseq;
}

static bool follows(const struct importing *i, const struct target *t)
{
    return i->origin && t->origin.uidvalidity == i->origin && mirrors(t);
}

static int origin_tell(struct importing *i, uint32_t uidnext)
{
    Merlion__MailboxOrigin o = MERLION__MAILBOX_ORIGIN__INIT;
    o.mailbox = i->mailbox;
    o.uidvalidity = i->origin;
    o.uidnext = uidnext;
    return import_do(i, LOAD_COMMAND(MAILBOX_ORIGIN, mailbox_origin, &o));
}

/* The UID after the last one below `next` that the mailbox has or had. Its own UIDs are far above those of the source. */
static uint32_t kept_end(const struct importing *i, uint32_t next)
{
    struct store_view *v;
    struct uid_set sets[2] = {{0}};
    uint32_t end = 0;
    if (store_view_open(i->services->store, &v))
        return 0;
    store_uids(v, i->mailbox, &sets[0]);
    store_changes(v, i->mailbox, 0, NULL, NULL, &sets[1]);
    store_view_close(&v);
    for (struct uid_set *s = sets; s < sets + 2; s++) {
        for (size_t k = 0; k < s->n; k++)
            if (s->ranges[k].last < next && s->ranges[k].last >= end)
                end = s->ranges[k].last + 1;
        uid_set_close(s);
    }
    return end;
}

static bool keeps(const struct importing *i, const struct target *t)
{
    bool same = t->has_origin && t->origin.uidvalidity == i->origin;
    return i->origin && (same ? t->origin.keeps && t->origin.next == t->uidnext : t->uidnext <= 1);
}

static uint32_t kept_of(const struct importing *i, const struct target *t)
{
    if (!t->has_origin)
        return 0;
    if (t->origin.keeps)
        return t->origin.next;
    return t->uidvalidity == t->origin.uidvalidity ? kept_end(i, t->origin.next) : 0;
}

/* INBOX stays where clients see it. */
static bool subscription_differs(const struct importing *i, const char *name, const struct target *t)
{
    return t->subscribed != i->is_subscribed && (i->is_subscribed || strcmp(name, "INBOX") != 0);
}

/* In a mailbox that is in use here, the source's subscription counts only if it has changed since the last run. */
static bool subscription_follows(const struct importing *i, const struct target *t)
{
    for (const struct map_part *part = i->map.parts; part; part = part->next)
        if (part->mailbox == t->id && part->source == i->map.source && part->is_subscribed != i->is_subscribed)
            return true;
    return !t->id || !t->has_origin || follows(i, t);
}

static json_t *target_json(const struct importing *i, const char *name, const struct target *t)
{
    json_t *answer =
        json_pack("{s:I, s:b, s:b}", "next", (json_int_t)i->next, "keeps", keeps(i, t), "follows", follows(i, t));
    if (subscription_differs(i, name, t) && !subscription_follows(i, t))
        json_object_set_new(answer, "own_subscription", json_true());
    if (i->is_mapped)
        json_object_set_new(answer, "mapped", json_true());
    if (i->map.keeps_dropped)
        json_object_set_new(answer, "first", json_integer((json_int_t)import_map_first_uid(i, slice_str(name))));
    if (i->next > 1)
        json_object_set_new(answer, "verifies", json_true());
    if (t->has_origin && t->origin.next > 1)
        json_object_set_new(answer, "mirrored", json_integer(mirrors(t) ? t->exists : 0));
    if (i->dry) {
        json_object_set_new(answer, "dry", json_true());
        json_object_set_new(answer, "compares", json_boolean(i->present_n > 0));
    }
    return answer;
}

static int target_prepare(struct importing *i, char *name, const json_t *line, struct target *t)
{
    const bool is_frozen = t->id && json_is_true(json_object_get(line, "new_only"));
    uint32_t use = (uint32_t)json_integer_value(json_object_get(line, "use"));
    int rc = 0;
    if (!t->id && (rc = use_free(i, &use)) == 0)
        rc = create(i, name, use);
    if (rc == 0 && !is_frozen && subscription_differs(i, name, t) && subscription_follows(i, t))
        rc = import_subscribe(i, name, i->is_subscribed);
    if (rc == 0)
        rc = look(i, slice_str(name), t);
    return rc || t->id ? rc : err_set(&i->e, ERR_CONFLICT, "mailbox %s was deleted during the import", name);
}

/* The map is saved first, because the new origin no longer says which messages came from the old one. */
static int origin_replace(struct importing *i, const char *name, struct target *t)
{
    int rc = import_map_save(i);
    if (rc == 0)
        rc = origin_tell(i, 0);
    return rc ? rc : look(i, slice_str(name), t);
}

static int open_named(struct importing *i, char *name, json_t *line, json_t **answer_r)
{
    struct target t;
    int rc = look(i, slice_str(name), &t);
    if (rc == 0 && !i->dry)
        rc = target_prepare(i, name, line, &t);
    if (rc)
        return rc;
    i->mailbox = t.id;
    bool is_same = t.has_origin && t.origin.uidvalidity == i->origin;
    uint32_t kept = kept_of(i, &t);
    rc = import_pairs_open(i, kept);
    if (rc == 0 && !i->dry && i->origin && !is_same)
        rc = origin_replace(i, name, &t);
    i->by_body = !keeps(i, &t);
    i->kept = is_same ? kept : 0;
    i->next = is_same ? t.origin.next : 1;
    i->mirrors = mirrors(&t);
    if (t.id)
        number_map_add(&i->visited, t.id, 0);
    if (rc == 0)
        rc = import_present_read(i);
    i->mailbox = rc ? 0 : i->mailbox;
    *answer_r = rc ? NULL : target_json(i, name, &t);
    return rc;
}

int import_mailbox_reopen(struct importing *i, const char *name, bool *is_unvisited_r)
{
    struct arena a = {0};
    struct target t = {0};
    struct slice stored;
    int rc = imap_name_read(&a, true, slice_str(name), &stored) == 0 ? look(i, stored, &t) : 0;
    arena_close(&a);
    i->mailbox = t.id;
    i->origin = t.origin.uidvalidity;
    i->mirrors = mirrors(&t);
    *is_unvisited_r = !t.id || !number_map_get(&i->visited, t.id, NULL);
    return rc ? rc : import_pairs_open(i, *is_unvisited_r ? kept_of(i, &t) : 0);
}

int mailbox_line(struct importing *i, json_t *line, json_t **answer_r)
{
    AUTO_ARENA a = {};
    struct slice name;
    const char *given = json_string_value(json_object_get(line, "mailbox"));
    json_int_t uidvalidity = json_integer_value(json_object_get(line, "uidvalidity"));
    if (!i->map.source)
        return err_set(&i->e, ERR_VERSION,
                       "this mailctl is too old for the node: use that of release " MERLION_VERSION);
    i->mailbox = 0;
    i->visit++;
    i->is_subscribed = json_is_true(json_object_get(line, "subscribed"));
    i->map.keeps_dropped = json_is_true(json_object_get(line, "new_only"));
    i->late = false;
    i->dry = json_is_true(json_object_get(line, "look")) || !i->account;
    i->origin = uidvalidity > 0 && uidvalidity <= UINT32_MAX ? (uint32_t)uidvalidity : 0;
    int rc = imap_name_read(&a, true, slice_str(given ? given : ""), &name);
    if (rc || !store_mailbox_name_valid(name))
        rc = err_set(&i->e, ERR_INVALID, "the mailbox name is not valid on this server: rename the folder");
    else
        rc = open_named(i, arena_str(&a, name), line, answer_r);
    return rc;
}

int late_line(struct importing *i, json_t *line, json_t **answer_r)
{
    (void)line;
    if (!i->mailbox)
        return err_set(&i->e, ERR_PROTOCOL, "no mailbox is selected");
    bool has_list = i->by_body;
    i->late = i->by_body = true;
    import_pairs_index(i); /* what this run has stored stands for no further message */
    int rc = has_list ? 0 : import_present_read(i);
    *answer_r = rc ? NULL : json_object();
    return rc;
}

int end_line(struct importing *i, json_t *line, json_t **answer_r)
{
    json_int_t uidnext = json_integer_value(json_object_get(line, "end"));
    if (i->mailbox)
        import_pairs_end(i, json_is_true(json_object_get(line, "partial")));
    int rc = import_map_save(i);
    if (rc == 0 && i->mailbox && !i->dry && i->origin && uidnext > i->next && uidnext <= UINT32_MAX)
        rc = origin_tell(i, (uint32_t)uidnext);
    i->mailbox = 0;
    *answer_r = rc ? NULL : json_object();
    return rc;
}
