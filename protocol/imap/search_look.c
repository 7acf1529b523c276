/* Whether a message matches. Keys that look for a text in the same place are one group, with one automaton: the place is
 * read once. */
#include "protocol/imap/emailid.h"
#include "protocol/imap/search.h"

#include "protocol/mime/idn.h"
#include "protocol/mime/match.h"
#include "protocol/mime/record.h"
#include "protocol/mime/summary.h"

#include <stdlib.h>

enum { PIECE = 256 * 1024 }; /* octets of a body: some milliseconds */

/* ---- groups ---- */

static int place_cmp(const struct search_group *x, const struct search_group *y)
{
    if (x->kind != y->kind)
        return x->kind < y->kind ? -1 : 1;
    if (x->field != y->field)
        return x->field < y->field ? -1 : 1;
    return header_name_cmp(&x->name, &y->name);
}

static struct search_group place_of(const struct search_key *k)
{
    return (struct search_group){.kind = k->kind, .field = k->field, .name = k->name};
}

static int key_cmp(const void *a, const void *b)
{
    struct search_group x = place_of(*(struct search_key *const *)a), y = place_of(*(struct search_key *const *)b);
    return place_cmp(&x, &y);
}

static bool may_name_domain(const struct search_key *k)
{
    if (k->kind == SEARCH_FIELD)
        return k->field >= MIME_FROM && k->field <= MIME_BCC;
    return slice_find(k->text, '@') < k->text.n || slice_find(k->text, '.') + 1 < k->text.n;
}

/* Mail mostly has A-labels where users see and type U-labels. A key with such a domain becomes an OR of both spellings. */
static void spellings_add(struct search *s, struct arena *a)
{
    AUTO_BUF other = {};
    for (struct search_key **at = &s->texts; *at != NULL; at = &(*at)->text_next) {
        struct search_key *k = *at;
        if (!may_name_domain(k) || (s->exact_a_labels && idn_is_ascii(k->text)) || !idn_respell(k->text, &other))
            continue;
        struct search_key *both = arena_alloc(a, 2 * sizeof *both);
        both[0] = both[1] = *k;
        both[0].next = both[0].text_next = &both[1];
        both[1].next = NULL;
        both[1].text = arena_copy(a, buf_slice(&other));
        *k = (struct search_key){.kind = SEARCH_OR, .child = both, .next = k->next};
        *at = both;
        at = &both[0].text_next;
        s->keys++;
    }
}

void search_groups_make(struct search *s, struct arena *a)
{
    uint32_t n = 0;
    struct search_key **sorted = arena_alloc(a, (s->keys + 1) * sizeof(struct search_key *));
    for (struct search_key *k = s->texts; k != NULL; k = k->text_next)
        sorted[k->text_place = n++] = k;
    qsort(sorted, n, sizeof(struct search_key *), key_cmp);
    s->groups = arena_alloc(a, (n + 1) * sizeof *s->groups);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || key_cmp(&sorted[i - 1], &sorted[i]) != 0) {
            s->groups[s->group_n] = place_of(sorted[i]);
            s->groups[s->group_n++].keys = text_keys_new();
        }
        sorted[i]->group = &s->groups[s->group_n - 1];
        sorted[i]->text_number = text_keys_add_as(sorted[i]->group->keys, sorted[i]->text, sorted[i]->rule);
    }
    for (unsigned i = 0; i < s->group_n; i++)
        text_keys_ready(s->groups[i].keys);
}

void search_group(struct search *s, struct arena *a)
{
    spellings_add(s, a);
    search_groups_make(s, a);
    search_terms_make(s, a);
}

/* ---- what was found in a message ---- */

struct search_found {
    struct text_match match;
    struct buf text; /* FIELD: room for it */
    bool begun;      /* match is about this message */
    bool present;    /* HEADER: such a field is there */
};

void search_look_begin(struct search_look *l, const struct search *s, const struct message_info *info, uint32_t seq)
{
    text_scan_free(&l->scan);
    *l = (struct search_look){.s = s, .info = *info, .seq = seq, .found = l->found, .attached_read = !s->attached};
    if (l->found == NULL && s->group_n > 0)
        l->found = mem_zalloc(s->group_n * sizeof *l->found);
    for (unsigned i = 0; i < s->group_n; i++)
        l->found[i].begun = l->found[i].present = false;
}

void search_look_close(struct search_look *l)
{
    text_scan_free(&l->scan);
    for (unsigned i = 0; l->found != NULL && i < l->s->group_n; i++) {
        text_match_close(&l->found[i].match);
        buf_close(&l->found[i].text);
    }
    mem_free(PTR_TAKE(l->found));
}

static struct search_found *found_begin(struct search_look *l, const struct search_group *g)
{
    struct search_found *f = &l->found[g - l->s->groups];
    if (!f->begun)
        text_match_begin(&f->match, g->keys);
    f->begun = true;
    return f;
}

static bool is_found(const struct search_look *l, const struct search_key *k)
{
    if (k->text_place < l->parsed.n && l->parsed.p[k->text_place])
        return true;
    if (l->found == NULL)
        return false;
    const struct search_found *f = &l->found[k->group - l->s->groups];
    if (k->kind == SEARCH_HEADER && k->text.n == 0)
        return f->present;
    return f->begun && text_match_has(&f->match, k->text_number);
}

/* ---- reading ---- */

static void field_read(struct search_look *l, const struct search_group *g)
{
    struct search_found *f = &l->found[g - l->s->groups];
    if (f->begun)
        return;
    found_begin(l, g);
    f->present = mime_summary_field(l->summary, (enum mime_field)g->field, &f->text);
    text_match_feed(&f->match, buf_slice(&f->text));
    text_match_break(&f->match);
    buf_clear(&f->text);
}

bool search_look_has(struct search_look *l, const struct search_key *k)
{
    if (k->kind != SEARCH_FIELD || l->parsed.n > 0)
        return is_found(l, k);
    field_read(l, k->group);
    return l->found[k->group - l->s->groups].present && is_found(l, k);
}

static struct text_match *header_field(void *arg, struct slice name)
{
    struct search_look *l = arg;
    struct search_group wanted = {.kind = SEARCH_HEADER, .name = name};
    unsigned low = 0, high = l->s->group_n;
    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        int order = place_cmp(&l->s->groups[middle], &wanted);
        if (order == 0) {
            struct search_found *f = found_begin(l, &l->s->groups[middle]);
            f->present = true;
            return &f->match;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

static void scan_begin(struct search_look *l)
{
    struct text_wanted wanted = {.arg = l, .shown_fields = l->s->shown_fields};
    for (unsigned i = 0; i < l->s->group_n; i++) {
        const struct search_group *g = &l->s->groups[i];
        if (g->kind == SEARCH_HEADER)
            wanted.field = header_field;
        else if (g->kind == SEARCH_BODY)
            wanted.body = &found_begin(l, g)->match;
        else if (g->kind == SEARCH_TEXT)
            wanted.all = &found_begin(l, g)->match;
    }
    wanted.links = l->s->links ? wanted.all : NULL;
    l->scan = text_scan_new(l->info.size, l->summary, &wanted);
}

static bool is_open(const struct search_key *k, const struct search_known *known)
{
    return (k->term & (known->has | known->lacks)) == 0;
}

bool search_needs_message(const struct search *s, const struct search_known *known)
{
    for (const struct search_key *k = s->texts; k != NULL; k = k->text_next)
        if (k->kind >= SEARCH_HEADER && is_open(k, known))
            return search_known_verdict(s, known) == SEARCH_UNKNOWN;
    return false;
}

bool search_look_needs_field(const struct search_look *l, struct slice name)
{
    for (const struct search_key *k = l->s->texts; k != NULL; k = k->text_next)
        if (is_open(k, &l->known) && (k->kind == SEARCH_TEXT || (k->kind == SEARCH_HEADER && slice_ieq(k->name, name))))
            return true;
    return false;
}

/* The header is read by itself if it decides a key: a node has that of a cold message. */
static uint64_t first_read_end(const struct search_look *l)
{
    struct reader parts;
    struct mime_record root;
    const struct search_key *k = l->s->texts;
    while (k != NULL && !(is_open(k, &l->known) && (k->kind == SEARCH_HEADER || k->term & l->known.header_only)))
        k = k->text_next;
    if (k == NULL)
        return l->info.size;
    mime_summary_open(l->summary, &parts);
    mime_record_read(&parts, 0, &root);
    return !parts.failed && root.header_n > 0 && root.header_n < l->info.size ? root.header_n : l->info.size;
}

bool search_look_wants(const struct search_look *l, uint64_t *at_r, uint64_t *end_r)
{
    *at_r = 0;
    *end_r = l->scan != NULL ? l->info.size : first_read_end(l);
    return l->scan != NULL ? text_scan_wants(l->scan, at_r, end_r) : l->info.size > 0;
}

void search_look_give(struct search_look *l, uint64_t at, struct slice octets)
{
    l->at = at;
    l->octets = octets;
    l->has_octets = true;
}

bool search_look_read(struct search_look *l)
{
    uint64_t at, end;
    if (!l->has_octets || l->body_read)
        return false;
    if (l->scan == NULL)
        scan_begin(l);
    text_scan_give(l->scan, l->at, l->octets);
    l->body_read = !text_scan_next(l->scan, PIECE);
    l->header_read = l->body_read || text_scan_header_read(l->scan);
    bool more = !l->body_read && !text_scan_wants(l->scan, &at, &end);
    if (l->body_read)
        text_scan_free(&l->scan);
    return more;
}

/* ---- attachments ---- */

void search_look_attached(struct search_look *l, struct slice text, bool last)
{
    for (unsigned i = 0; i < l->s->group_n; i++) {
        const struct search_group *g = &l->s->groups[i];
        if (g->kind != SEARCH_BODY && g->kind != SEARCH_TEXT)
            continue;
        struct text_match *m = &found_begin(l, g)->match;
        text_match_feed(m, text);
        if (last)
            text_match_break(m);
    }
    l->attached_read |= last;
    for (const struct search_key *k = l->s->texts; k != NULL && last; k = k->text_next)
        if (k->kind > SEARCH_HEADER)
            *(is_found(l, k) ? &l->known.has : &l->known.attached_lacks) |= k->term;
}

bool search_look_wants_attached(const struct search_look *l)
{
    for (const struct search_key *k = l->s->texts; k != NULL && !l->attached_read; k = k->text_next)
        if (k->kind > SEARCH_HEADER && (k->term & (l->known.has | l->known.attached_lacks)) == 0)
            return true;
    return false;
}

/* ---- the verdict ---- */

static enum search_verdict verdict(bool yes)
{
    return yes ? SEARCH_YES : SEARCH_NO;
}

static bool match_info(const struct search_key *k, const struct search_look *l)
{
    const struct message_info *m = &l->info;
    switch (k->kind) {
    case SEARCH_SET:
        return uid_set_has(k->in, k->uid ? m->uid : l->seq);
    case SEARCH_FLAG:
        return (m->flags & k->flag) != 0;
    case SEARCH_KEYWORD:
        return keyword_set_has(&m->keywords, (unsigned)k->number);
    case SEARCH_BEFORE:
        return m->internal_ms < k->day_begin_ms;
    case SEARCH_ON:
        return m->internal_ms >= k->day_begin_ms && m->internal_ms < k->day_end_ms;
    case SEARCH_SINCE:
        return m->internal_ms >= k->day_begin_ms;
    case SEARCH_OLDER:
        return m->internal_ms <= l->s->now_ms - (int64_t)k->number * 1000;
    case SEARCH_YOUNGER:
        return m->internal_ms >= l->s->now_ms - (int64_t)k->number * 1000;
    case SEARCH_LARGER:
        return m->size > k->number;
    case SEARCH_SMALLER:
        return m->size < k->number;
    case SEARCH_MODSEQ:
        return m->modseq >= k->number;
    case SEARCH_EMAILID:
        return imap_emailid_is(m, k->name);
    case SEARCH_THREADID:
        return m->thread && slice_eq(k->name, slice_str(imap_threadid(m, (char[THREADID_SIZE]){0})));
    default:
        return false;
    }
}

static enum search_verdict match_summary(const struct search_key *k, struct search_look *l)
{
    int64_t ms;
    int32_t day;
    if (!is_open(k, &l->known))
        return verdict(k->term & l->known.has);
    if (!l->has_summary)
        return SEARCH_UNKNOWN;
    if (k->kind == SEARCH_FIELD)
        return verdict(search_look_has(l, k));
    if (!mime_summary_date(l->summary, &ms, &day))
        return SEARCH_NO;
    return verdict(k->kind == SEARCH_SENTBEFORE ? day < k->day
                   : k->kind == SEARCH_SENTON   ? day == k->day
                                                : day >= k->day);
}

static enum search_verdict match_body(const struct search_key *k, const struct search_look *l)
{
    const struct search_known *known = &l->known;
    bool attached = k->kind == SEARCH_HEADER || l->attached_read || (k->term & known->attached_lacks) != 0;
    if (k->term & known->has || (attached && k->term & known->lacks))
        return verdict(k->term & known->has);
    bool read = attached && (k->kind == SEARCH_HEADER || k->term & known->header_only ? l->header_read : l->body_read);
    return is_found(l, k) ? SEARCH_YES : read ? SEARCH_NO : SEARCH_UNKNOWN;
}

static enum search_verdict match(const struct search_key *k, struct search_look *l);

/* Of children: the first `decisive` one decides. */
static enum search_verdict match_list(const struct search_key *k, struct search_look *l, enum search_verdict decisive)
{
    enum search_verdict all = decisive == SEARCH_NO ? SEARCH_YES : SEARCH_NO;
    for (const struct search_key *c = k->child; c != NULL; c = c->next) {
        enum search_verdict v = match(c, l);
        if (v == decisive)
            return v;
        if (v == SEARCH_UNKNOWN)
            all = v;
    }
    return all;
}

/* Recursion is as deep as the parser's SEARCH_NESTING_MAX. */
static enum search_verdict match(const struct search_key *k, struct search_look *l)
{
    enum search_verdict v;
    switch (k->kind) {
    case SEARCH_AND:
        return match_list(k, l, SEARCH_NO);
    case SEARCH_OR:
        return match_list(k, l, SEARCH_YES);
    case SEARCH_NOT:
        v = match(k->child, l);
        return v == SEARCH_UNKNOWN ? v : verdict(v == SEARCH_NO);
    case SEARCH_NONE:
        return SEARCH_NO;
    case SEARCH_SENTBEFORE:
    case SEARCH_SENTON:
    case SEARCH_SENTSINCE:
    case SEARCH_FIELD:
        return match_summary(k, l);
    case SEARCH_HEADER:
    case SEARCH_BODY:
    case SEARCH_TEXT:
        return match_body(k, l);
    default:
        return l->lacks_info ? SEARCH_UNKNOWN : verdict(match_info(k, l));
    }
}

enum search_verdict search_look_verdict(struct search_look *l)
{
    return match(l->s->root, l);
}

enum search_verdict search_known_verdict(const struct search *s, const struct search_known *known)
{
    struct search_look look = {.s = s, .known = *known, .lacks_info = true, .attached_read = !s->attached};
    return match(s->root, &look);
}
