#include "node/core/command/command.h"

#include "store/binary.h"
#include "store/command.pb-c.h"

static Merlion__UidRange **ranges(struct arena *a, const struct uid_set *set, size_t *n_r)
{
    *n_r = set ? set->n : 0;
    Merlion__UidRange **out = arena_alloc(a, (*n_r + 1) * sizeof *out);
    for (size_t i = 0; i < *n_r; i++) {
        out[i] = PROTO_NEW(a, UidRange, uid_range);
        out[i]->first = set->ranges[i].first;
        out[i]->last = set->ranges[i].last;
    }
    return out;
}

static char **texts(struct arena *a, const struct slice *in, unsigned n)
{
    char **out = arena_alloc(a, (n + 1) * sizeof *out);
    for (unsigned i = 0; i < n; i++)
        out[i] = arena_str(a, in[i]);
    return out;
}

Merlion__Body *command_body_pack(struct arena *a, const struct command_body *in)
{
    Merlion__Body *b = PROTO_NEW(a, Body, body);
    b->hash = (ProtobufCBinaryData){BODY_HASH_SIZE, (uint8_t *)in->hash->b};
    b->size = in->size;
    b->summary = (ProtobufCBinaryData){in->summary.n, (uint8_t *)in->summary.p};
    b->record = (ProtobufCBinaryData){in->record.n, (uint8_t *)in->record.p};
    b->until_ms = in->until_ms;
    return b;
}

#define OP(type, field, case_name)                                                                                     \
    Merlion__##type *op = arena_alloc(a, sizeof *op);                                                                  \
    merlion__##field##__init(op);                                                                                      \
    c->field = op;                                                                                                     \
    c->op_case = MERLION__COMMAND__OP_##case_name

static void pack_places(struct arena *a, Merlion__Deliver *op, const struct write *w, char **names)
{
    op->n_places = w->account_n;
    op->places = arena_alloc(a, (w->account_n + 1) * sizeof *op->places);
    for (unsigned i = 0; i < w->account_n; i++) {
        op->places[i] = PROTO_NEW(a, Place, place);
        op->places[i]->mailbox = names[i];
        op->places[i]->use = w->places[i];
    }
}

static void pack_deliver(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    OP(Deliver, deliver, DELIVER);
    op->body = command_body_pack(a, &p->bodies[0]);
    op->journal = p->journal;
    op->waiting = p->waiting;
    op->n_accounts = w->account_n;
    op->accounts = (uint64_t *)w->accounts;
    op->internal_ms = w->messages[0].internal_ms;
    op->sender = arena_str(a, w->sender);
    if (w->identified)
        op->fingerprint = (ProtobufCBinaryData){sizeof w->receipt, (uint8_t *)w->receipt};
    op->again = p->again;
    op->again_of = p->again_of;
    op->submitter = w->submitter;
    if (p->places)
        pack_places(a, op, w, p->places);
    if (!p->sieve)
        return;
    op->sieve = p->sieve->sieve;
    op->n_sieve = p->sieve->n_sieve;
    op->sieve_bodies = p->sieve->sieve_bodies;
    op->n_sieve_bodies = p->sieve->n_sieve_bodies;
    op->sieve_final = p->sieve->sieve_final;
    op->sieve_as_of = p->sieve->sieve_as_of;
}

static void pack_append(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    OP(Append, append, APPEND);
    op->mailbox = w->mailbox;
    op->replaces = w->replaces;
    op->replaces_in = w->replaces_in;
    op->n_messages = w->message_n;
    op->messages = arena_alloc(a, w->message_n * sizeof *op->messages);
    for (unsigned i = 0; i < w->message_n; i++) {
        const struct write_message *in = &w->messages[i];
        Merlion__AppendMessage *m = op->messages[i] = PROTO_NEW(a, AppendMessage, append_message);
        m->body = command_body_pack(a, &p->bodies[i]);
        m->flags = in->flags;
        m->n_keywords = in->keyword_n;
        m->keywords = texts(a, in->keywords, in->keyword_n);
        m->internal_ms = in->internal_ms;
    }
}

static const Merlion__StoreFlags__Mode modes[] = {
    [STORE_REPLACE] = MERLION__STORE_FLAGS__MODE__REPLACE,
    [STORE_ADD] = MERLION__STORE_FLAGS__MODE__ADD,
    [STORE_REMOVE] = MERLION__STORE_FLAGS__MODE__REMOVE,
};

static void pack_store(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    OP(StoreFlags, store_flags, STORE_FLAGS);
    op->mailbox = w->mailbox;
    op->uids = ranges(a, &p->step->uids, &op->n_uids);
    op->mode = modes[w->mode];
    op->flags = w->flags;
    op->n_keywords = w->keyword_n;
    op->keywords = texts(a, w->keywords, w->keyword_n);
    op->has_unchanged_since = w->has_unchanged_since;
    op->unchanged_since = w->unchanged_since;
    op->known_modseq = w->overwritten ? w->known_modseq : 0;
}

static void pack_copy(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    OP(Copy, copy, COPY);
    op->source = w->mailbox;
    op->target = w->target;
    op->uids = ranges(a, &p->step->uids, &op->n_uids);
    op->move = w->move;
    op->staged = p->step->staged;
    op->more = p->step->more;
}

static void pack_expunge(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    OP(Expunge, expunge, EXPUNGE);
    op->mailbox = w->mailbox;
    op->uids = ranges(a, &p->step->uids, &op->n_uids);
    op->even_undeleted = w->even_undeleted;
}

static void pack_create(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    (void)p;
    OP(MailboxCreate, mailbox_create, MAILBOX_CREATE);
    op->account = w->account;
    op->name = arena_str(a, w->name);
    op->use = w->use;
}

static void pack_delete(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    (void)p;
    OP(MailboxDelete, mailbox_delete, MAILBOX_DELETE);
    op->account = w->account;
    op->name = arena_str(a, w->name);
}

static void pack_rename(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    (void)p;
    OP(MailboxRename, mailbox_rename, MAILBOX_RENAME);
    op->account = w->account;
    op->from = arena_str(a, w->name);
    op->to = arena_str(a, w->name_to);
}

static void pack_subscribe(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    (void)p;
    OP(Subscribe, subscribe, SUBSCRIBE);
    op->account = w->account;
    op->name = arena_str(a, w->name);
    op->on = w->subscribe;
}

static void pack_rights(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    OP(SetRights, set_rights, SET_RIGHTS);
    op->mailbox = w->mailbox;
    op->member = arena_str(a, p->member.n > 0 ? p->member : w->name);
    op->mode = modes[w->mode];
    op->rights = w->flags;
}

static void pack_notes(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p)
{
    (void)p;
    OP(SetNotes, set_notes, SET_NOTES);
    op->mailbox = w->mailbox;
    op->account = w->account;
    op->n_notes = w->note_n;
    op->notes = arena_alloc(a, (w->note_n + 1) * sizeof *op->notes);
    for (unsigned i = 0; i < w->note_n; i++) {
        Merlion__Note *n = op->notes[i] = PROTO_NEW(a, Note, note);
        n->name = arena_str(a, w->notes[i].name);
        n->value = (ProtobufCBinaryData){w->notes[i].value.n, (uint8_t *)(uintptr_t)w->notes[i].value.p};
        n->gone = w->notes[i].gone;
    }
}

typedef void pack_fn(struct arena *a, Merlion__Command *c, const struct write *w, const struct command_parts *p);
static pack_fn *const packers[] = {
    [WRITE_DELIVER] = pack_deliver,       [WRITE_APPEND] = pack_append,
    [WRITE_STORE] = pack_store,           [WRITE_COPY] = pack_copy,
    [WRITE_EXPUNGE] = pack_expunge,       [WRITE_MAILBOX_CREATE] = pack_create,
    [WRITE_MAILBOX_DELETE] = pack_delete, [WRITE_MAILBOX_RENAME] = pack_rename,
    [WRITE_SUBSCRIBE] = pack_subscribe,   [WRITE_RIGHTS] = pack_rights,
    [WRITE_NOTES] = pack_notes,
};

void command_make(struct arena *a, const struct write *w, const struct command_parts *parts, Merlion__Command *c_r)
{
    *c_r = (Merlion__Command)MERLION__COMMAND__INIT;
    if (w->kind != WRITE_COMMAND)
        packers[w->kind](a, c_r, w, parts);
    c_r->actor = w->account;
    if (parts->enqueue)
        c_r->deliver->enqueue = parts->enqueue;
    c_r->n_told = parts->told_n;
    c_r->told = arena_alloc(a, (parts->told_n + 1) * sizeof *c_r->told);
    for (size_t i = 0; i < parts->told_n; i++)
        c_r->told[i] = (ProtobufCBinaryData){WRITE_RECEIPT, parts->told[i]};
}

static void take_ranges(struct uid_set *out, size_t n, Merlion__UidRange **in)
{
    for (size_t i = 0; i < n; i++)
        if (in[i]->first && in[i]->first <= in[i]->last)
            uid_set_add(out, in[i]->first, in[i]->last);
}

static void take_places(struct command_outcome *o, const Merlion__Result *r)
{
    if (r->n_account_uid == 0)
        return;
    o->place_n = r->n_account_uid;
    o->places = mem_alloc(o->place_n * sizeof *o->places);
    for (size_t i = 0; i < o->place_n; i++)
        o->places[i] = (struct command_place){i < r->n_account_mailbox ? r->account_mailbox[i] : 0, r->account_uid[i],
                                              i < r->n_account_waits && r->account_waits[i]};
}

void command_result(const Merlion__Result *r, struct write *w, struct command_outcome *o_r)
{
    w->uidvalidity = r->uidvalidity;
    w->modseq = r->modseq;
    w->mailbox_r = r->id;
    *o_r = (struct command_outcome){.id = r->id, .next = r->next, .staged = r->staged};
    take_places(o_r, r);
    take_ranges(&w->uids_r, r->n_uids, r->uids);
    take_ranges(&w->uids_to_r, r->n_uids_to, r->uids_to);
    take_ranges(&w->modified_r, r->n_modified, r->modified);
    for (size_t i = 0; i < r->n_overwritten && w->overwritten; i++)
        buf_put_u64(w->overwritten, r->overwritten[i]);
    for (unsigned i = 0; i < w->account_n && w->account_status; i++)
        w->account_status[i] = r->status ? r->status : i < r->n_account_status ? r->account_status[i] : 0;
}
