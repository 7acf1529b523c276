#include "node/admin/audit/access_trace.h"

#include "base/auto.h"
#include "node/identity/access/access_walk.h"
#include "node/core/runtime/address.h"
#include "store/sieve.h"

#include <ctype.h>

enum { NESTING_MAX = 10, KNOWN_MAX = 200000 };

static bool domain_key_add(void *term, const struct store_domain *d)
{
    keys_add(term, note_key_domain(d->name));
    return true;
}

void access_trace_term(struct store_view *v, const struct principal *p, struct keys *term)
{
    keys_add(term, note_key_by_domain());
    access_domain_each(v, p, SLICE_LITERAL(""), domain_key_add, term);
}

/* ---- whose it is ---- */

static bool shows_address(const struct access_trace *t, struct slice address)
{
    return slice_find(address, '@') < address.n && access_reached_at(t->view, t->principal, address, t->time_ms);
}

static bool shows_account(const struct access_trace *t, uint64_t id)
{
    struct store_account a;
    return store_account_get(t->view, id, &a) == 0 && access_reaches(t->view, t->principal, a.address);
}

bool access_trace_shows_mailbox(const struct access_trace *t, uint64_t mailbox)
{
    struct store_mailbox m;
    return store_mailbox_get(t->view, mailbox, &m) == 0 && shows_account(t, m.account);
}

static bool is_foreign_mailbox(const struct access_trace *t, uint64_t mailbox)
{
    struct store_mailbox m;
    return store_mailbox_get(t->view, mailbox, &m) == 0 && !shows_account(t, m.account);
}

static uint64_t transaction_of(const struct note_view *v)
{
    return note_key_text(NOTE_ID, note_field_find(v, NOTE_ID).text);
}

static uint64_t pair_key(uint64_t transaction, struct slice address)
{
    return transaction * UINT64_C(0x9e3779b97f4a7c15) + note_key_text(NOTE_TO, address);
}

/* The targets of an alias, or of a user's forward, separated by NUL bytes. */
static struct slice targets_of(struct store_view *v, struct slice address)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice targets;
    struct store_account a;
    struct store_sieve sieve;
    struct store_forward forward;
    address_ascii(address, text);
    for (char *c = text; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    if (store_alias_find(v, slice_str(text), &targets) == 0)
        return targets;
    bool forwards =
        store_account_find(v, slice_str(text), &a) == 0 &&
        store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = a.id}, &sieve) == 0 &&
        sieve.forward && store_forward_get(v, sieve.forward, &forward) == 0;
    return forwards ? forward.targets : SLICE_LITERAL("");
}

/* Follows only the principal's own aliases, so that the members of another domain's list stay unknown. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by NESTING_MAX
static void recipient_learn(struct access_trace *t, uint64_t transaction, struct slice address, unsigned depth)
{
    if (t->known.n >= KNOWN_MAX || !keys_add(&t->known, pair_key(transaction, address)) || depth == NESTING_MAX ||
        !shows_address(t, address))
        return;
    for (struct slice rest = targets_of(t->view, address); rest.n > 0; rest = slice_from(rest, slice_find(rest, 0) + 1))
        recipient_learn(t, transaction, slice_first(rest, slice_find(rest, 0)), depth + 1);
}

static bool is_arrival(const struct note_view *v)
{
    return v->kind == NOTE_MAIL || v->kind == NOTE_MORE || v->kind == NOTE_REFUSED;
}

static void arrival_learn(struct access_trace *t, const struct note_view *v)
{
    uint64_t transaction = transaction_of(v);
    bool submitted = keys_has(&t->submitted, transaction);
    t->time_ms = v->time_ms;
    struct slice fields = v->fields;
    struct note_field f;
    while (note_field_next(&fields, &f)) {
        bool is_recipient = f.tag == NOTE_TO && (submitted || shows_address(t, f.text));
        if (is_recipient)
            recipient_learn(t, transaction, f.text, 0);
        if (is_recipient || (f.tag == NOTE_ACCOUNT && shows_account(t, f.number)))
            keys_add(&t->concerned, transaction);
    }
}

void access_trace_init(struct access_trace *t, struct store_view *v, const struct principal *p,
                       const struct trail_step *steps, size_t n)
{
    *t = (struct access_trace){.view = v, .principal = p};
    /* The envelope sender proves nothing: anybody can write it. */
    for (size_t i = 0; i < n; i++) {
        const struct note_view *note = &steps[i].note;
        t->time_ms = note->time_ms;
        if (is_arrival(note) && note_field_find(note, NOTE_ID).text.n &&
            shows_address(t, note_field_find(note, NOTE_USER).text))
            keys_add(&t->submitted, transaction_of(note));
    }
    for (size_t i = 0; i < n; i++)
        if (is_arrival(&steps[i].note) && note_field_find(&steps[i].note, NOTE_ID).text.n)
            arrival_learn(t, &steps[i].note);
}

void access_trace_close(struct access_trace *t)
{
    keys_close(&t->submitted);
    keys_close(&t->concerned);
    keys_close(&t->known);
    keys_close(&t->guessed);
}

/* ---- notes ---- */

static bool has_recipient(const struct access_trace *t, const struct note_view *v)
{
    struct slice fields = v->fields;
    struct note_field f;
    while (note_field_next(&fields, &f))
        if (f.tag == NOTE_TO && shows_address(t, f.text))
            return true;
    return false;
}

static bool shows_note(const struct access_trace *t, const struct note_view *v)
{
    bool by_own_user = shows_address(t, note_field_find(v, NOTE_USER).text);
    switch (v->kind) {
    case NOTE_MAIL:
    case NOTE_MORE:
        return by_own_user || keys_has(&t->concerned, transaction_of(v));
    case NOTE_REFUSED:
        return by_own_user || has_recipient(t, v);
    case NOTE_SENT:
        return keys_has(&t->known, pair_key(transaction_of(v), note_field_find(v, NOTE_TO).text));
    case NOTE_NOTICE:
        return keys_has(&t->concerned, transaction_of(v)) && has_recipient(t, v);
    case NOTE_SAVED:
    case NOTE_CHANGED:
        return by_own_user && !is_foreign_mailbox(t, note_field_find(v, NOTE_MAILBOX).number) &&
               !is_foreign_mailbox(t, note_field_find(v, NOTE_TARGET).number);
    case NOTE_IMPORTED:
        return shows_account(t, note_field_find(v, NOTE_ACCOUNT).number);
    default:
        return false;
    }
}

struct arrival {
    bool submitted;       /* by one of the principal's users */
    bool by_foreign_user; /* whose login and network address are that domain's business */
    bool in_foreign_part; /* behind the ACCOUNT field of another domain's user */
};

static bool shows_arrival_field(const struct access_trace *t, struct arrival *a, const struct note_field *f)
{
    switch (f->tag) {
    case NOTE_ID:
    case NOTE_FROM:
    case NOTE_AUTHOR:
    case NOTE_MESSAGE_ID:
    case NOTE_SIZE:
    case NOTE_REPLY:
        return true;
    case NOTE_TO:
        return a->submitted || shows_address(t, f->text);
    case NOTE_ITEM:
        return a->submitted;
    case NOTE_ACCOUNT:
        a->in_foreign_part = !shows_account(t, f->number);
        return !a->in_foreign_part;
    case NOTE_MAILBOX:
    case NOTE_UID:
    case NOTE_STATUS:
    case NOTE_SIEVE:
        return !a->in_foreign_part;
    default:
        return !a->by_foreign_user;
    }
}

bool access_trace_redact(struct access_trace *t, const struct trail_step *step, struct trail_step *redacted_r)
{
    const struct note_view *v = &step->note;
    struct note *n = &t->redacted;
    struct note_field f;
    t->time_ms = v->time_ms;
    if (access_trace_is_guessed(t, step) || !shows_note(t, v))
        return false;
    struct slice user = note_field_find(v, NOTE_USER).text;
    struct arrival arrival = {.submitted = shows_address(t, user) || keys_has(&t->submitted, transaction_of(v))};
    arrival.by_foreign_user = user.n > 0 && !arrival.submitted;
    note_begin(n, v->kind);
    for (struct slice rest = v->fields, field = rest; note_field_next(&rest, &f); field = rest) {
        size_t size = field.n - rest.n;
        if (f.tag == NOTE_BY && slice_find(f.text, '@') < f.text.n && !shows_address(t, f.text)) {
            note_text(n, NOTE_BY, SLICE_LITERAL("(outside your domains)"));
        } else if ((!is_arrival(v) || shows_arrival_field(t, &arrival, &f)) && size <= sizeof n->b - n->n) {
            memcpy(n->b + n->n, field.p, size);
            n->n += size;
        }
    }
    struct slice whole = note_end(n, v->time_ms);
    *redacted_r = *step;
    return note_read(&whole, &redacted_r->note);
}

/* ---- search terms ---- */

static bool has_term(const struct note_view *v, const struct keys *term)
{
    uint64_t keys[NOTE_KEYS_MAX];
    struct note_field f;
    for (struct slice fields = v->fields; note_field_next(&fields, &f);)
        for (unsigned i = 0, n = note_field_keys(&f, keys); i < n; i++)
            if (keys_has(term, keys[i]))
                return true;
    return false;
}

static bool has_terms(const struct note_view *v, const struct keys *terms, size_t term_n)
{
    for (size_t i = 0; i < term_n; i++)
        if (!has_term(v, &terms[i]))
            return false;
    return note_field_find(v, NOTE_ID).text.n > 0;
}

void access_trace_match(struct access_trace *t, const struct trail_step *steps, size_t n, const struct keys *terms,
                        size_t term_n)
{
    AUTO(keys) found = {};
    struct trail_step redacted;
    for (size_t i = 0; i < n; i++)
        if (access_trace_redact(t, &steps[i], &redacted) && has_terms(&redacted.note, terms, term_n))
            keys_add(&found, transaction_of(&steps[i].note));
    for (size_t i = 0; i < n; i++)
        if (has_terms(&steps[i].note, terms, term_n) && !keys_has(&found, transaction_of(&steps[i].note)))
            keys_add(&t->guessed, transaction_of(&steps[i].note));
}

bool access_trace_is_guessed(const struct access_trace *t, const struct trail_step *step)
{
    return keys_has(&t->guessed, transaction_of(&step->note));
}
