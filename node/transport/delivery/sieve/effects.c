/* Turns the actions of a run into merlion.SieveEffects. On the compute pool, unless effects_are_cheap. */
#include "base/arena_take.h"
#include "node/transport/delivery/sieve/internal.h"

#include "node/transport/senders/impostor.h"
#include "protocol/backend_delivery.h"
#include "protocol/sieve/compose.h"
#include "store/binary.h"
#include "store/safe_defaults.h"

enum { REJECTION_MAX = 300 };

/* Room for that many more actions, and one keep. */
static void effects_reserve(struct sieve_delivery *d, struct visit *v, size_t count)
{
    if (!v->effects) {
        v->effects = PROTO_NEW(&d->arena, SieveEffects, sieve_effects);
        v->effects->account = v->account;
    }
    Merlion__SieveEffects *e = v->effects;
    e->stores = (Merlion__SieveStore **)plan_array_grow(d, (void *)e->stores, e->n_stores, count + 1, sizeof(void *));
    /* one more for a rejection notice, which effects_end adds */
    e->sends = (Merlion__SieveSend **)plan_array_grow(d, (void *)e->sends, e->n_sends, count + 1, sizeof(void *));
    e->duplicates =
        (Merlion__SieveKey **)plan_array_grow(d, (void *)e->duplicates, e->n_duplicates, count, sizeof(void *));
    v->actions = plan_array_grow(d, v->actions, v->action_n, count + 1, sizeof *v->actions);
}

static struct visit_action *action_add(struct visit *v, enum sieve_action_kind kind, struct slice text)
{
    struct visit_action *a = &v->actions[v->action_n++];
    *a = (struct visit_action){.kind = kind, .text = text, .store = -1, .send = -1, .run = v->runs};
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
    return arena_take(&d->arena, &text);
}

static struct slice error_text(struct sieve_delivery *d, const struct sieve_origin *origin, const char *error,
                               const char *more)
{
    struct buf text = {0};
    sieve_origin_describe(origin, &text);
    buf_printf(&text, "%s%s%s", buf_len(&text) ? ": " : "", error, more);
    return arena_take(&d->arena, &text);
}

/* The runs for several addresses usually fail alike. */
static void error_add(struct sieve_delivery *d, struct visit *v, struct slice text)
{
    for (size_t i = 0; i < v->error_n; i++)
        if (slice_eq(v->errors[i], text))
            return;
    v->errors = plan_array_grow(d, v->errors, v->error_n, 1, sizeof *v->errors);
    v->errors[v->error_n++] = text;
}

/* ---- keep and fileinto ---- */

static Merlion__SieveStore *store_add(struct sieve_delivery *d, struct visit *v, struct visit_action *action)
{
    Merlion__SieveStore *s = PROTO_NEW(&d->arena, SieveStore, sieve_store);
    action->store = (int)v->effects->n_stores;
    v->effects->stores[v->effects->n_stores++] = s;
    return s;
}

static void quarantine_target(struct sieve_delivery *d, const struct visit *v, Merlion__SieveStore *s)
{
    struct slice name = mailbox_with_use(d->store, &d->arena, v->account, USE_JUNK);
    s->create = name.n == 0;
    s->use = s->create ? USE_JUNK : USE_NONE;
    s->mailbox = arena_str(&d->arena, s->create ? SLICE_LITERAL("Junk") : name);
}

void effects_keep(struct sieve_delivery *d, struct visit *v, const char *text)
{
    overlap_accept(v);
    for (size_t i = 0; i < v->action_n; i++)
        if (v->actions[i].kind == SIEVE_KEEP)
            return;
    Merlion__SieveStore *s = store_add(d, v, action_add(v, SIEVE_KEEP, slice_str(text)));
    if (v->effects->fallback)
        *s = *v->effects->fallback;
    if (v->quarantined)
        quarantine_target(d, v, s);
}

static const char *keep_text(const struct sieve_delivery *d, const struct visit *v, const struct plan_body *body)
{
    if (d->config.write->envelope->targets[v->target].impostor.reason != IMPOSTOR_NONE)
        return IMPOSTOR_KEPT;
    return body == v->body ? "keep, without the sender's " IMPOSTOR_FIELD : "keep, with X-Original-To";
}

void effects_body_set(struct sieve_delivery *d, struct visit *v, const struct plan_body *body)
{
    if (!v->effects) {
        effects_reserve(d, v, 0);
        effects_keep(d, v, keep_text(d, v, body));
    }
    Merlion__SieveEffects *e = v->effects;
    if (!e->fallback)
        e->fallback = PROTO_NEW(&d->arena, SieveStore, sieve_store);
    for (size_t i = 0; i <= e->n_stores; i++) {
        Merlion__SieveStore *s = i < e->n_stores ? e->stores[i] : e->fallback;
        s->body = s->body ? s->body : body->number;
    }
    v->plain = false;
}

void effects_fail(struct sieve_delivery *d, struct visit *v, const char *error)
{
    v->effects = NULL;
    v->action_n = v->reported = 0;
    v->quarantined |= v->operator_acted;
    v->plain = false;
    effects_reserve(d, v, 0);
    effects_keep(d, v, SIEVE_KEPT_AFTER_FAILURE);
    error_add(d, v, error_text(d, &(struct sieve_origin){0}, error, v->quarantined ? "; quarantined in Junk" : ""));
    v->rejection = (struct slice){0};
}

void effects_drop(struct sieve_delivery *d, struct visit *v, bool is_blocked)
{
    effects_reserve(d, v, 0);
    action_add(v, SIEVE_DISCARD,
               slice_str(is_blocked ? "discard, because the sender is blocked"
                                    : "discard, because the list does not admit the sender"));
    v->effects->reason = is_blocked ? KEPT_BLOCKED : KEPT_POLICY;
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

/* A user's rule for a colleague's name or address is just what a forgery matches. */
static bool stays_in_junk(const struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a)
{
    const struct delivery_envelope *e = d->config.write->envelope;
    return v->junk && (e->forged || e->targets[v->target].impostor.is_junk) && a->kind == SIEVE_FILEINTO &&
           !effects_by_operator(&d->evaluation, &a->origin);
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
    const bool is_confined = stays_in_junk(d, v, a);
    bool exists = (create || wants_use || is_confined) && mailbox_accepts(d->store, name, &use);
    s->mailbox = arena_str(&d->arena, name);
    s->create = create && !exists;
    s->use = s->create ? wanted : USE_NONE;
    s->body = a->edits ? plan_body_edited(d, v, a->edits)->number : 0;
    flags_set(&d->arena, s, a->store.flags);
    if (a->store.quarantine) {
        quarantine_target(d, v, s);
        return USE_JUNK;
    }
    if (is_confined && use != USE_TRASH) {
        action->confined = true;
        s->mailbox = arena_str(&d->arena, SLICE_LITERAL(""));
        s->create = false;
        s->use = USE_NONE;
        return USE_JUNK;
    }
    return s->create ? wanted : use;
}

const char *effects_store_refusal(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a)
{
    enum special_use use = mailbox_use_parse(a->store.special_use);
    if (mailbox_with_use(d->store, &d->arena, v->account, use).n > 0)
        return NULL;
    struct slice name = mailbox_name_normalize(&d->arena, a->store.mailbox);
    if (name.n == 0)
        return "not a valid mailbox name";
    return a->store.create || mailbox_accepts(d->store, name, &use)
               ? NULL
               : "no such mailbox, or no right to add messages to it";
}

static bool has_kind(const struct sieve_result *r, enum sieve_action_kind kind)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->actions[i].kind == kind && !r->actions[i].failure)
            return true;
    return false;
}

/* Only if it differs from the message as it arrived, and an action can fail or an address may go unexamined. */
static void fallback_make(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r)
{
    if (v->effects->fallback || (r->fallback.edits == 0 && r->fallback.flags.count == 0))
        return;
    if (!r->read_recipient && !has_kind(r, SIEVE_FILEINTO) && !has_kind(r, SIEVE_REDIRECT) &&
        !has_kind(r, SIEVE_DUPLICATE))
        return;
    Merlion__SieveStore *s = v->effects->fallback = PROTO_NEW(&d->arena, SieveStore, sieve_store);
    s->body = r->fallback.edits ? plan_body_edited(d, v, r->fallback.edits)->number : 0;
    flags_set(&d->arena, s, r->fallback.flags);
}

/* ---- the other actions ---- */

Merlion__SieveKey *effects_key(struct arena *a, const uint8_t key[SIEVE_HASH_SIZE], uint32_t seconds)
{
    _Static_assert((size_t)SIEVE_HASH_SIZE == SIEVE_KEY_SIZE, "the store keeps the interpreter's keys as they are");
    Merlion__SieveKey *k = PROTO_NEW(a, SieveKey, sieve_key);
    k->key = (ProtobufCBinaryData){SIEVE_KEY_SIZE, arena_alloc(a, SIEVE_KEY_SIZE)};
    memcpy(k->key.data, key, SIEVE_KEY_SIZE);
    k->seconds = seconds;
    return k;
}

static void duplicate_make(struct sieve_delivery *d, struct visit *v, const struct sieve_duplicate *duplicate)
{
    for (size_t i = 0; v->runs > 0 && i < v->effects->n_duplicates; i++)
        if (memcmp(v->effects->duplicates[i]->key.data, duplicate->key, SIEVE_KEY_SIZE) == 0)
            return;
    Merlion__SieveKey *k = effects_key(&d->arena, duplicate->key, duplicate->seconds);
    k->seen = duplicate->seen;
    k->refresh = duplicate->last;
    v->effects->duplicates[v->effects->n_duplicates++] = k;
}

/* A user's script that an operator's script includes does not get the operator's privileges. */
bool effects_by_operator(const struct evaluation *e, const struct sieve_origin *origin)
{
    return e->sequence.stages[origin->stage].by_operator &&
           (!e->included_personal || slice_eq(origin->script, e->sequence.stages[origin->stage].name));
}

/* The same send of an earlier run, unless that sent nothing. An account sends one vacation reply and one rejection notice. */
static const struct visit_action *send_find(const struct visit *v, const struct visit_action *action)
{
    for (const struct visit_action *a = v->actions; a->run < action->run; a++)
        if (a->kind == action->kind && a->send >= 0 &&
            (a->kind == SIEVE_REJECT || slice_eq(a->argument, action->argument)))
            return a;
    return NULL;
}

static void send_make(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a,
                      struct visit_action *action, bool junk, bool is_only_copy)
{
    const struct visit_action *earlier = send_find(v, action);
    size_t sends = v->effects->n_sends;
    if (!earlier)
        action->note = a->kind == SIEVE_REDIRECT ? send_redirect(d, v, a, action->by_operator, is_only_copy)
                                                 : send_generated(d, v, a, action->by_operator, junk);
    if (v->effects->n_sends > sends)
        action->send = (int)sends;
    action->covered = action->send < 0 && !action->note;
    int send = earlier ? earlier->send : action->send;
    if (send >= 0 && is_only_copy)
        v->effects->sends[send]->keep_on_failure = true;
}

/* ---- reject ---- */

static struct slice reply_text(struct sieve_delivery *d, const struct visit_action *reject)
{
    struct buf text = {0};
    sieve_reject_reply_write(reject->argument, REJECTION_MAX, &text);
    return arena_take(&d->arena, &text);
}

/* is_total: the message is rejected for all addresses of the account. */
static void reject_make(struct sieve_delivery *d, struct visit *v, struct visit_action *action, bool is_total)
{
    const struct delivery_target *t = &d->config.write->envelope->targets[v->target];
    const struct delivery_address *address = v->runs > 1 ? &t->addresses[action->run] : NULL;
    if (v->redirected) {
        bool keeps = v->parent->effects->sends[v->send]->keep_on_failure;
        if (keeps)
            effects_keep(d, v->parent, SIEVE_KEPT_AFTER_REJECTION);
        action->note =
            keeps ? "the user who forwarded the message keeps it" : "the user who forwarded the message has a copy";
        return;
    }
    if (address && address->refusable)
        action->reply = reply_text(d, action);
    if (!v->parent && t->refusable && is_total && v->rejection.n == 0)
        v->rejection = reply_text(d, action);
    if (action->reply.n || v->rejection.n) {
        action->note = "the sending server was told with 550";
        return;
    }
    if (address)
        v->to = slice_str(address->text);
    send_make(d, v, &(struct sieve_action){.kind = SIEVE_REJECT, .reject.reason = action->argument}, action, v->junk,
              false);
}

/* ---- all of them ---- */

static struct slice action_argument(const struct sieve_action *a)
{
    return a->kind == SIEVE_REDIRECT ? a->redirect.address
           : a->kind == SIEVE_NOTIFY ? a->notify.method
           : a->kind == SIEVE_REJECT ? a->reject.reason
                                     : (struct slice){0};
}

/* Stores come first, because what may be sent depends on where the message is filed. Returns whether that is Junk. */
static bool stores_make(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r, bool *failed_r)
{
    bool junk = false, may_send = !effects_are_cheap(r);
    for (size_t i = 0; i < r->count; i++) {
        const struct sieve_action *a = &r->actions[i];
        struct visit_action *action = action_add(v, a->kind, action_text(d, a));
        action->note = a->failure;
        action->failed = a->failure != NULL;
        if (a->failure) /* the scripts after it got the message instead */
            continue;
        if (a->kind == SIEVE_KEEP || a->kind == SIEVE_FILEINTO)
            junk |= store_make(d, v, a, action, may_send) == USE_JUNK;
        else if (a->kind == SIEVE_DUPLICATE)
            duplicate_make(d, v, &a->duplicate);
        *failed_r |= action->note != NULL;
    }
    return junk;
}

static void faults_add(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r)
{
    for (size_t i = 0; i < r->fault_count; i++) {
        const struct sieve_fault *f = &r->faults[i];
        error_add(d, v, error_text(d, &f->origin, f->error.text, f->quarantines ? "; quarantined in Junk" : ""));
        error_notice_add(d, v, &f->origin, f);
    }
    if (r->hidden)
        v->warning = error_text(d, &r->hidden_origin, "cannot examine the whole message: ", r->hidden);
}

static bool operator_acted(const struct evaluation *e, const struct sieve_result *r)
{
    for (const struct sieve_action *a = r->actions; a < r->actions + r->count; a++) {
        enum sieve_position position = e->sequence.positions[a->origin.stage];
        if (a->kind != SIEVE_KEEP && (position <= SIEVE_DOMAIN_BEFORE || position >= SIEVE_DOMAIN_AFTER))
            return true;
    }
    return r->fallback.edits > 0 || r->fallback.flags.count > 0;
}

static bool is_plain_keep(const struct sieve_result *r)
{
    const struct sieve_action *a = &r->actions[0];
    return !r->failed && r->count == 1 && a->kind == SIEVE_KEEP && a->edits == 0 && a->store.flags.count == 0;
}

bool effects_are_cheap(const struct sieve_result *r)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct sieve_action *a = &r->actions[i];
        bool stores = a->kind == SIEVE_KEEP || a->kind == SIEVE_FILEINTO;
        if (stores ? a->edits || a->store.special_use.n : a->kind != SIEVE_DISCARD && a->kind != SIEVE_DUPLICATE)
            return false;
    }
    return r->fallback.edits == 0 && !r->failed;
}

void effects_add(struct sieve_delivery *d, struct visit *v, const struct sieve_result *r)
{
    bool keep = false, redirects = false;
    effects_reserve(d, v, r->count + r->fault_count);
    struct visit_action *actions = &v->actions[v->action_n];
    size_t earlier_stores = v->effects->n_stores;
    v->quarantined |= r->quarantined;
    v->operator_acted |= operator_acted(&d->evaluation, r);
    v->operator_read_recipient |= r->operator_read_recipient;
    v->plain = !v->parent && (v->runs == 0 || v->plain) && is_plain_keep(r);
    bool junk = stores_make(d, v, r, &keep) || v->junk, stores = v->effects->n_stores > earlier_stores;
    fallback_make(d, v, r);
    for (size_t i = 0; i < r->count; i++) {
        const struct sieve_action *a = &r->actions[i];
        struct visit_action *action = &actions[i];
        bool sends = a->kind == SIEVE_REDIRECT || a->kind == SIEVE_VACATION || a->kind == SIEVE_NOTIFY;
        bool is_only_copy = a->kind == SIEVE_REDIRECT && (!a->copy || !stores);
        if (a->failure || (!sends && a->kind != SIEVE_REJECT && a->kind != SIEVE_DISCARD))
            continue;
        action->by_operator = effects_by_operator(&d->evaluation, &a->origin);
        action->argument = arena_copy(&d->arena, action_argument(a));
        if (a->kind == SIEVE_VACATION && has_kind(r, SIEVE_REJECT))
            action->note = "the message is rejected";
        else if (sends)
            send_make(d, v, a, action, junk, is_only_copy);
        keep |= action->note && is_only_copy;
        redirects |= a->kind == SIEVE_REDIRECT;
    }
    if (keep)
        effects_keep(d, v, SIEVE_KEPT_AFTER_FAILURE);
    faults_add(d, v, r);
    for (size_t i = 0; i < r->count; i++) /* the notice takes the place that was reserved for the send */
        if (slice_eq(slice_str(actions[i].note), SLICE_LITERAL(SIEVE_TARGET_GONE)))
            error_notice_add(d, v, &r->actions[i].origin, NULL);
    v->passes_on |= redirects;
    v->runs++;
}

/* For the trace: which address each action is for. */
static void actions_label(struct sieve_delivery *d, struct visit *v)
{
    const struct delivery_address *addresses = d->config.write->envelope->targets[v->target].addresses;
    for (size_t i = 0; i < v->action_n && v->actions[i].run < v->runs; i++) {
        struct buf text = {0};
        buf_printf(&text, "for %s: ", addresses[v->actions[i].run].text);
        buf_append_slice(&text, v->actions[i].text);
        v->actions[i].text = arena_take(&d->arena, &text);
    }
}

/* Under which reason the message is retained if the account stores no copy. */
static void reason_set(struct visit *v)
{
    Merlion__SieveEffects *e = v->effects;
    e->refused = v->rejection.n > 0;
    for (const struct visit_action *a = v->actions; a < v->actions + v->action_n; a++)
        if ((a->kind == SIEVE_DISCARD || a->kind == SIEVE_REJECT) && !a->failed && e->reason != KEPT_POLICY)
            e->reason = a->by_operator ? KEPT_POLICY : KEPT_FILTERED;
}

void effects_end(struct sieve_delivery *d, struct visit *v, bool read_recipient)
{
    bool unexamined = read_recipient && d->config.write->envelope->targets[v->target].truncated;
    unsigned rejects = 0;
    v->quarantined |= unexamined && v->operator_read_recipient;
    if (unexamined)
        effects_keep(d, v, "keep, because the message has too many addresses of this user");
    for (size_t i = 0; i < v->action_n; i++)
        rejects += v->actions[i].kind == SIEVE_REJECT && !v->actions[i].failed;
    for (size_t i = 0; i < v->action_n; i++)
        if (v->actions[i].kind == SIEVE_REJECT && !v->actions[i].failed)
            reject_make(d, v, &v->actions[i], rejects == v->runs && !unexamined);
    if (rejects > 0 && v->effects->n_stores == 0)
        *v->fate = FATE_REJECTED;
    else if (v->effects->n_stores > 0 || !v->passes_on)
        overlap_accept(v);
    if (store_view_format(d->store) >= STORE_FORMAT_SAFE_DEFAULTS)
        reason_set(v);
    v->plain &= !unexamined;
    if (v->runs > 1 && !v->plain && d->tracing)
        actions_label(d, v);
}
