/* Turns the actions of a run into merlion.SieveEffects. On the compute pool, unless effects_are_cheap. */
#include "node/delivery/sieve/internal.h"

#include "protocol/backend_delivery.h"
#include "protocol/sieve/compose.h"

enum { REJECTION_MAX = 300 };

static struct slice buf_move(struct arena *a, struct buf *b)
{
    struct slice copy = arena_copy(a, buf_slice(b));
    buf_close(b);
    return copy;
}

/* Room for that many actions and one more keep. */
static void effects_begin(struct sieve_delivery *d, struct visit *v, size_t count)
{
    Merlion__SieveEffects *e = v->effects = arena_alloc(&d->arena, sizeof *e);
    merlion__sieve_effects__init(e);
    e->account = v->account;
    e->stores = arena_alloc(&d->arena, (count + 1) * sizeof(Merlion__SieveStore *));
    e->sends = arena_alloc(&d->arena, count * sizeof(Merlion__SieveSend *));
    e->duplicates = arena_alloc(&d->arena, count * sizeof(Merlion__SieveKey *));
    v->actions = arena_alloc(&d->arena, (count + 1) * sizeof *v->actions);
    v->action_n = 0;
}

static struct visit_action *action_add(struct visit *v, enum sieve_action_kind kind, struct slice text)
{
    struct visit_action *a = &v->actions[v->action_n++];
    *a = (struct visit_action){.kind = kind, .text = text, .store = -1, .send = -1};
    return a;
}

/* fileinto "Lists" (script "main", line 3, rule "Lists") */
static struct slice action_text(struct sieve_delivery *d, const struct sieve_action *a)
{
    struct buf text = {0};
    if (!d->tracing)
        return (struct slice){0};
    sieve_action_describe(a, &text);
    if (a->origin.line) {
        buf_append_str(&text, " (");
        sieve_origin_describe(&a->origin, &text);
        buf_append_byte(&text, ')');
    }
    return buf_move(&d->arena, &text);
}

static struct slice error_text(struct sieve_delivery *d, const struct sieve_origin *origin, const char *error)
{
    struct buf text = {0};
    sieve_origin_describe(origin, &text);
    buf_printf(&text, "%s%s", buf_len(&text) ? ": " : "", error);
    return buf_move(&d->arena, &text);
}

/* ---- keep and fileinto ---- */

static Merlion__SieveStore *store_add(struct sieve_delivery *d, struct visit *v, struct visit_action *action)
{
    Merlion__SieveStore *s = arena_alloc(&d->arena, sizeof *s);
    merlion__sieve_store__init(s);
    action->store = (int)v->effects->n_stores;
    v->effects->stores[v->effects->n_stores++] = s;
    return s;
}

void effects_keep(struct sieve_delivery *d, struct visit *v)
{
    for (size_t i = 0; i < v->effects->n_stores; i++)
        if (v->effects->stores[i]->mailbox[0] == 0)
            return;
    store_add(d, v, action_add(v, SIEVE_KEEP, SLICE_LITERAL(SIEVE_KEPT_AFTER_FAILURE)));
}

void effects_fail(struct sieve_delivery *d, struct visit *v, const char *error)
{
    effects_begin(d, v, 0);
    effects_keep(d, v);
    v->error = slice_str(error);
    v->rejection = (struct slice){0};
}

static uint32_t system_flag(struct slice name)
{
    static const struct {
        const char *name;
        uint32_t flag;
    } flags[] = {{"\\Seen", FLAG_SEEN},
                 {"\\Answered", FLAG_ANSWERED},
                 {"\\Flagged", FLAG_FLAGGED},
                 {"\\Deleted", FLAG_DELETED},
                 {"\\Draft", FLAG_DRAFT}};
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (slice_ieq(name, slice_str(flags[i].name)))
            return flags[i].flag;
    return 0;
}

static void flags_set(struct arena *a, Merlion__SieveStore *s, struct sieve_strings flags)
{
    s->keywords = arena_alloc(a, flags.count * sizeof *s->keywords);
    for (size_t i = 0; i < flags.count; i++) {
        if (slice_istarts(flags.items[i], SLICE_LITERAL("\\")))
            s->flags |= system_flag(flags.items[i]);
        else
            s->keywords[s->n_keywords++] = arena_str(a, flags.items[i]);
    }
}

/* Returns the special use of the target, if that is wanted and known. */
static enum special_use store_make(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a,
                                   struct visit_action *action, bool wants_use)
{
    enum special_use wanted = mailbox_use_parse(a->store.special_use), use = USE_NONE;
    struct slice name = mailbox_with_use(d->store, &d->arena, v->account, wanted);
    bool create = a->store.create && name.n == 0;
    if (a->kind == SIEVE_FILEINTO && name.n == 0)
        name = mailbox_name_normalize(&d->arena, a->store.mailbox);
    if (a->kind == SIEVE_FILEINTO && name.n == 0) {
        action->note = "not a valid mailbox name";
        return USE_NONE;
    }
    Merlion__SieveStore *s = store_add(d, v, action);
    bool exists = (create || wants_use) && mailbox_accepts(d->store, name, &use);
    s->mailbox = arena_str(&d->arena, name);
    s->create = create && !exists;
    s->use = s->create ? wanted : USE_NONE;
    s->body = a->edits ? plan_body_edited(d, v, a->edits)->number : 0;
    flags_set(&d->arena, s, a->store.flags);
    return s->create ? wanted : use;
}

/* ---- the other actions ---- */

Merlion__SieveKey *effects_key(struct arena *a, const uint8_t key[SIEVE_HASH_SIZE], uint32_t seconds)
{
    _Static_assert((size_t)SIEVE_HASH_SIZE == SIEVE_KEY_SIZE, "the store keeps the interpreter's keys as they are");
    Merlion__SieveKey *k = arena_alloc(a, sizeof *k);
    merlion__sieve_key__init(k);
    k->key = (ProtobufCBinaryData){SIEVE_KEY_SIZE, arena_alloc(a, SIEVE_KEY_SIZE)};
    memcpy(k->key.data, key, SIEVE_KEY_SIZE);
    k->seconds = seconds;
    return k;
}

static void duplicate_make(struct sieve_delivery *d, struct visit *v, const struct sieve_duplicate *duplicate)
{
    Merlion__SieveKey *k = effects_key(&d->arena, duplicate->key, duplicate->seconds);
    k->seen = duplicate->seen;
    k->refresh = duplicate->last;
    v->effects->duplicates[v->effects->n_duplicates++] = k;
}

/* A user's script that an operator's script includes does not get the operator's privileges. */
static bool is_by_operator(const struct evaluation *e, const struct sieve_origin *origin)
{
    return e->sequence.positions[origin->stage] != SIEVE_USER &&
           (!e->included_personal || slice_eq(origin->script, e->sequence.stages[origin->stage].name));
}

/* Returns the outcome, or NULL if a rejection notice is sent. */
static const char *reject_make(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a,
                               bool by_operator)
{
    struct buf text = {0};
    if (v->redirected) {
        effects_keep(d, v->parent);
        return "the user who forwarded the message keeps it";
    }
    if (v->parent || !d->config.write->envelope->targets[v->target].refusable)
        return send_generated(d, v, a, by_operator, v->junk);
    sieve_reject_reply_write(a->reject.reason, REJECTION_MAX, &text);
    v->rejection = buf_move(&d->arena, &text);
    return "the sending server was told with 550";
}

static void send_make(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a,
                      struct visit_action *action, bool junk)
{
    bool by_operator = is_by_operator(&d->evaluation, &a->origin);
    size_t sends = v->effects->n_sends;
    if (a->kind == SIEVE_REDIRECT)
        action->note = send_redirect(d, v, a, by_operator);
    else if (a->kind == SIEVE_REJECT)
        action->note = reject_make(d, v, a, by_operator);
    else
        action->note = send_generated(d, v, a, by_operator, junk);
    if (v->effects->n_sends > sends)
        action->send = (int)sends;
}

/* ---- all of them ---- */

static bool has_reject(const struct sieve_result *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->actions[i].kind == SIEVE_REJECT)
            return true;
    return false;
}

/* Stores come first, because what may be sent depends on where the message is filed. Returns whether that is Junk. */
static bool stores_make(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r, bool *failed_r)
{
    bool junk = false, may_send = !effects_are_cheap(r);
    for (size_t i = 0; i < r->count; i++) {
        const struct sieve_action *a = &r->actions[i];
        struct visit_action *action = action_add(v, a->kind, action_text(d, a));
        if (a->kind == SIEVE_KEEP || a->kind == SIEVE_FILEINTO)
            junk |= store_make(d, v, a, action, may_send) == USE_JUNK;
        else if (a->kind == SIEVE_DUPLICATE)
            duplicate_make(d, v, &a->duplicate);
        *failed_r |= action->note != NULL;
    }
    return junk;
}

static void error_set(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r)
{
    const struct sieve_sequence *s = &d->evaluation.sequence;
    if (r->failed)
        v->error = error_text(d, &r->error_origin, r->error.text);
    else if (s->broken.n)
        v->error = error_text(d, &(struct sieve_origin){.script = s->broken, .line = s->error.line}, s->error.text);
}

static bool is_plain_keep(const struct sieve_result *r)
{
    const struct sieve_action *a = &r->actions[0];
    return r->count == 1 && a->kind == SIEVE_KEEP && a->edits == 0 && a->store.flags.count == 0;
}

bool effects_are_cheap(const struct sieve_result *r)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct sieve_action *a = &r->actions[i];
        bool stores = a->kind == SIEVE_KEEP || a->kind == SIEVE_FILEINTO;
        if (stores ? a->edits || a->store.special_use.n : a->kind != SIEVE_DISCARD && a->kind != SIEVE_DUPLICATE)
            return false;
    }
    return true;
}

void effects_make(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r)
{
    bool keep = false;
    effects_begin(d, v, r->count);
    error_set(d, v, r);
    v->plain = !v->parent && is_plain_keep(r);
    bool junk = stores_make(d, v, r, &keep) || v->junk;
    for (size_t i = 0; i < r->count; i++) {
        const struct sieve_action *a = &r->actions[i];
        struct visit_action *action = &v->actions[i];
        if (a->kind == SIEVE_VACATION && has_reject(r))
            action->note = "the message is rejected";
        else if (a->kind == SIEVE_REDIRECT || a->kind == SIEVE_REJECT || a->kind == SIEVE_VACATION ||
                 a->kind == SIEVE_NOTIFY)
            send_make(d, v, a, action, junk);
        if (a->kind != SIEVE_REDIRECT)
            continue;
        bool is_only_copy = !a->copy || v->effects->n_stores == 0;
        if (action->send >= 0)
            v->effects->sends[action->send]->keep_on_failure = is_only_copy;
        keep |= action->note && is_only_copy;
    }
    if (keep)
        effects_keep(d, v);
}
