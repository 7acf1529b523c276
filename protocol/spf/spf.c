/* check_host() of RFC 7208 4, with a frame for each record that includes another one. */
#include "protocol/spf/internal.h"

#include "base/arena_take.h"
#include "base/domain_part.h"
#include "base/mem.h"

enum {
    LOOKUPS_MAX = 10, /* terms that ask DNS (4.6.4) */
    VOIDS_MAX = 2,    /* of those, that found nothing */
    HOSTS_MAX = 10,   /* of a term; more MX are an error, more PTR are left out */
};

const char *const spf_result_names[] = {
    [SPF_NONE] = "none",         [SPF_NEUTRAL] = "neutral",     [SPF_PASS] = "pass",           [SPF_FAIL] = "fail",
    [SPF_SOFTFAIL] = "softfail", [SPF_TEMPERROR] = "temperror", [SPF_PERMERROR] = "permerror",
};

struct frame {
    struct slice domain, record;
    size_t at;         /* where the next term begins */
    char included;     /* the qualifier of the term that included it; 0: the first one */
    bool needs_record; /* it was named by another one */
};

typedef void taker(struct spf *s, const struct spf_answer *a);

struct spf {
    struct arena arena;
    struct spf_address client;
    struct spf_macros macros;
    struct frame frames[LOOKUPS_MAX + 2];
    unsigned depth; /* frames in use */
    unsigned lookups, voids;
    struct spf_term term; /* the one at hand */
    taker *taker;         /* of the answer to the question; NULL: none is open */
    struct spf_question question;
    struct slice hosts[HOSTS_MAX]; /* of an MX, or names of the client to be validated */
    unsigned host_n, host_at;
    struct slice names[HOSTS_MAX]; /* validated (5.5) */
    unsigned name_n;
    bool names_known, done;
    enum spf_result result;
    const char *asked_for;
};

static struct frame *top(struct spf *s)
{
    return &s->frames[s->depth - 1];
}

/* ---- ends ---- */

static void finish(struct spf *s, enum spf_result r)
{
    s->done = true;
    s->result = r;
}

static enum spf_result qualified(char c)
{
    return c == '+' ? SPF_PASS : c == '-' ? SPF_FAIL : c == '~' ? SPF_SOFTFAIL : SPF_NEUTRAL;
}

/* The record at hand says r: the result, or what `include` asked for (5.2). */
static void frame_end(struct spf *s, enum spf_result r)
{
    if (r == SPF_NONE && top(s)->needs_record)
        r = SPF_PERMERROR;
    while (r == SPF_PASS && top(s)->included)
        r = qualified(s->frames[--s->depth].included);
    if (top(s)->included && r != SPF_TEMPERROR && r != SPF_PERMERROR)
        s->depth--;
    else
        finish(s, r);
}

static void matched(struct spf *s)
{
    frame_end(s, qualified(s->term.qualifier));
}

/* ---- questions ---- */

static void ask(struct spf *s, enum spf_wanted wanted, struct slice name, taker *t)
{
    s->question = (struct spf_question){wanted, arena_str(&s->arena, name)};
    s->taker = t;
}

static void ask_addresses(struct spf *s, struct slice name, taker *t)
{
    ask(s, s->client.n == 4 ? SPF_A : SPF_AAAA, name, t);
}

static bool has_client(const struct spf *s, const struct spf_answer *a, unsigned bits)
{
    struct spf_address one;
    for (unsigned i = 0; i < a->n; i++)
        if (spf_address_read(a->items[i], &one) && spf_address_within(&s->client, &one, bits))
            return true;
    return false;
}

static unsigned bits_wanted(const struct spf *s)
{
    return s->client.n == 4 ? s->term.bits4 : s->term.bits6;
}

/* The answer to a term's first question: false when there is nothing to look at. */
static bool found_any(struct spf *s, const struct spf_answer *a)
{
    if (a->found == SPF_UNKNOWN)
        finish(s, SPF_TEMPERROR);
    else if (a->found == SPF_NOTHING && ++s->voids > VOIDS_MAX)
        finish(s, SPF_PERMERROR);
    return a->found == SPF_FOUND;
}

/* ---- records (4.4, 4.5) ---- */

static bool is_spf(const char *text)
{
    struct slice t = slice_str(text), version = SLICE_LITERAL("v=spf1");
    return slice_istarts(t, version) && (t.n == version.n || t.p[version.n] == ' ');
}

static void record_took(struct spf *s, const struct spf_answer *a)
{
    struct frame *f = top(s);
    unsigned n = 0;
    for (unsigned i = 0; i < a->n && a->found == SPF_FOUND; i++)
        if (is_spf(a->items[i]) && ++n == 1)
            f->record = slice_from(arena_copy(&s->arena, slice_str(a->items[i])), strlen("v=spf1"));
    f->at = 0;
    if (a->found == SPF_UNKNOWN)
        frame_end(s, SPF_TEMPERROR);
    else if (n == 0)
        frame_end(s, SPF_NONE);
    else if (n > 1 || !spf_record_good(f->record))
        frame_end(s, SPF_PERMERROR);
}

static void record_ask(struct spf *s, struct slice domain)
{
    top(s)->domain = domain;
    ask(s, SPF_TXT, domain, record_took);
}

/* ---- names of the client (5.5) ---- */

static void name_next(struct spf *s);

static void name_took(struct spf *s, const struct spf_answer *a)
{
    if (a->found == SPF_FOUND && has_client(s, a, s->client.n * 8))
        s->names[s->name_n++] = s->hosts[s->host_at];
    s->host_at++;
    name_next(s);
}

static void name_next(struct spf *s)
{
    if (s->host_at < s->host_n)
        ask_addresses(s, s->hosts[s->host_at], name_took);
    else
        s->names_known = true; /* and the term that asked for them is looked at again */
}

static void hosts_take(struct spf *s, const struct spf_answer *a)
{
    s->host_at = s->host_n = 0;
    for (unsigned i = 0; i < a->n && i < HOSTS_MAX && a->found == SPF_FOUND; i++)
        s->hosts[s->host_n++] = arena_copy(&s->arena, slice_str(a->items[i]));
}

static void names_took(struct spf *s, const struct spf_answer *a)
{
    hosts_take(s, a);
    name_next(s);
}

static void names_ask(struct spf *s)
{
    AUTO_BUF name = {};
    spf_address_reversed(&s->client, &name);
    buf_append_str(&name, s->client.n == 4 ? ".in-addr.arpa" : ".ip6.arpa");
    ask(s, SPF_PTR, buf_slice(&name), names_took);
}

/* %{p} (7.3): the domain itself, else one below it, else any. */
static struct slice name_chosen(const struct spf *s, struct slice domain)
{
    struct slice below = {0};
    for (unsigned i = 0; i < s->name_n; i++) {
        if (slice_ieq(s->names[i], domain))
            return domain;
        if (!below.p && domain_is_within(s->names[i], domain))
            below = s->names[i];
    }
    return below.p ? below : s->name_n ? s->names[0] : SLICE_LITERAL("unknown");
}

/* ---- terms ---- */

/* The domain that a term is about. What is too long loses labels on the left (7.3). */
static struct slice target(struct spf *s, const struct spf_term *t)
{
    AUTO_BUF out = {};
    struct slice domain = top(s)->domain;
    if (t->domain.n == 0)
        return domain;
    s->macros.domain = domain;
    s->macros.name = name_chosen(s, domain);
    spf_macros_expand(t->domain, &s->macros, &out);
    struct slice name = buf_slice(&out);
    if (name.n > 0 && name.p[name.n - 1] == '.')
        name.n--;
    while (name.n > SPF_NAME_MAX)
        name = slice_from(name, slice_find(name, '.') + 1);
    return arena_copy(&s->arena, name);
}

static void a_took(struct spf *s, const struct spf_answer *a)
{
    if (found_any(s, a) && has_client(s, a, bits_wanted(s)))
        matched(s);
}

static void exists_took(struct spf *s, const struct spf_answer *a)
{
    if (found_any(s, a))
        matched(s);
}

static void mx_next(struct spf *s);

static void mx_address_took(struct spf *s, const struct spf_answer *a)
{
    s->host_at++;
    if (a->found == SPF_UNKNOWN)
        finish(s, SPF_TEMPERROR);
    else if (a->found == SPF_FOUND && has_client(s, a, bits_wanted(s)))
        matched(s);
    else
        mx_next(s);
}

static void mx_next(struct spf *s)
{
    if (s->host_at < s->host_n)
        ask_addresses(s, s->hosts[s->host_at], mx_address_took);
}

static void mx_took(struct spf *s, const struct spf_answer *a)
{
    if (!found_any(s, a))
        return;
    if (a->n > HOSTS_MAX) {
        finish(s, SPF_PERMERROR);
        return;
    }
    hosts_take(s, a);
    mx_next(s);
}

static void ptr_run(struct spf *s, struct slice domain)
{
    for (unsigned i = 0; i < s->name_n; i++)
        if (domain_is_within(s->names[i], domain)) {
            matched(s);
            return;
        }
}

static void include_run(struct spf *s, struct slice domain)
{
    s->frames[s->depth++] = (struct frame){.included = s->term.qualifier, .needs_record = true};
    record_ask(s, domain);
}

/* Once the client's names are known if the term needs them: false while they are not. */
static bool names_ready(struct spf *s, const struct spf_term *t)
{
    if (s->names_known || !(t->kind == TERM_PTR || spf_macros_want_name(t->domain)))
        return true;
    names_ask(s);
    return false;
}

static bool lookup_allowed(struct spf *s)
{
    if (++s->lookups > LOOKUPS_MAX)
        finish(s, SPF_PERMERROR);
    return !s->done;
}

static void lookup_run(struct spf *s, const struct spf_term *t)
{
    struct slice domain = target(s, t);
    switch (t->kind) {
    case TERM_INCLUDE:
        include_run(s, domain);
        break;
    case TERM_A:
        ask_addresses(s, domain, a_took);
        break;
    case TERM_MX:
        ask(s, SPF_MX, domain, mx_took);
        break;
    case TERM_PTR:
        ptr_run(s, domain);
        break;
    default:
        ask(s, SPF_A, domain, exists_took);
    }
}

static void term_run(struct spf *s, const struct spf_term *t)
{
    bool ip = t->kind == TERM_IP4 || t->kind == TERM_IP6;
    if (t->kind == TERM_ALL ||
        (ip && spf_address_within(&s->client, &t->network, t->kind == TERM_IP4 ? t->bits4 : t->bits6)))
        matched(s);
    else if (!ip && t->kind < TERM_REDIRECT && lookup_allowed(s))
        lookup_run(s, t);
}

/* No term matched: another record decides (6.1), or nobody. */
static void record_end(struct spf *s)
{
    struct frame *f = top(s);
    struct spf_term t;
    for (size_t at = 0; spf_term_next(f->record, &at, &t);) {
        if (t.kind != TERM_REDIRECT)
            continue;
        if (names_ready(s, &t) && lookup_allowed(s)) {
            f->needs_record = true;
            record_ask(s, target(s, &t));
        }
        return;
    }
    frame_end(s, SPF_NEUTRAL);
}

/* Until there is a question, or the end. */
static void run(struct spf *s)
{
    while (!s->done && !s->taker) {
        struct frame *f = top(s);
        size_t at = f->at;
        if (!spf_term_next(f->record, &f->at, &s->term))
            record_end(s);
        else if (names_ready(s, &s->term))
            term_run(s, &s->term);
        else
            f->at = at;
    }
}

/* ---- the caller's side ---- */

/* Two labels or more, none empty or too long (4.3). */
static bool is_domain(struct slice d)
{
    unsigned labels = 0;
    if (d.n > SPF_NAME_MAX)
        return false;
    for (size_t at = 0; at <= d.n; labels++) {
        size_t n = slice_find(slice_from(d, at), '.');
        if (n == 0 || n > 63)
            return false;
        at += n + 1;
    }
    return labels > 1;
}

static void identity_take(struct spf *s, const struct spf_identity *who)
{
    struct spf_macros *m = &s->macros;
    struct slice sender = slice_str(who->sender), helo = slice_str(who->helo);
    size_t at = sender.n - domain_part_or_all(sender).n;
    m->client = &s->client;
    m->helo = arena_copy(&s->arena, helo);
    m->sender_domain = arena_copy(&s->arena, at ? slice_from(sender, at) : helo);
    m->local = at > 1 ? arena_copy(&s->arena, slice_first(sender, at - 1)) : SLICE_LITERAL("postmaster");
    struct buf all = {0};
    buf_append_slice(&all, m->local);
    buf_append_byte(&all, '@');
    buf_append_slice(&all, m->sender_domain);
    m->sender = arena_take(&s->arena, &all);
}

struct spf *spf_new(const struct spf_identity *who)
{
    struct spf *s = mem_zalloc(sizeof *s);
    identity_take(s, who);
    struct slice domain = s->macros.sender_domain;
    if (domain.n > 0 && domain.p[domain.n - 1] == '.')
        domain.n--;
    s->asked_for = arena_str(&s->arena, domain);
    s->depth = 1;
    if (spf_address_read(who->client, &s->client) && is_domain(domain))
        record_ask(s, domain);
    else
        finish(s, SPF_NONE);
    return s;
}

const struct spf_question *spf_question(const struct spf *s)
{
    return s->done ? NULL : &s->question;
}

void spf_answer(struct spf *s, const struct spf_answer *a)
{
    taker *t = s->taker;
    s->taker = NULL;
    t(s, a);
    run(s);
}

enum spf_result spf_result(const struct spf *s)
{
    return s->result;
}

const char *spf_domain(const struct spf *s)
{
    return s->asked_for;
}

void spf_free(struct spf **sp)
{
    struct spf *s = PTR_TAKE(*sp);
    if (!s)
        return;
    arena_close(&s->arena);
    mem_free(s);
}
