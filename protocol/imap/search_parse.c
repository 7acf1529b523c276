#include "protocol/imap/fetch.h"
#include "protocol/imap/search.h"

#include "protocol/admin/tzif.h"
#include "protocol/imap/search_charset.h"
#include "protocol/mime/keys.h"
#include "protocol/mime/summary.h"

void search_close(struct search *s)
{
    for (unsigned i = 0; i < s->group_n; i++)
        text_keys_free(&s->groups[i].keys);
    for (struct search_key *k = s->sets; k != NULL; k = k->set_next)
        uid_set_close(&k->numbers);
    s->group_n = 0;
    s->sets = NULL;
    search_index_close(&s->index);
    if (s->among != NULL)
        search_among_close(s->among);
}

struct parse {
    struct imap_args *a;
    struct search *s;
    struct charset *charset; /* of the strings; NULL: the command names none */
    unsigned depth;
    unsigned written, written_max; /* keys as the client counts them: one may become two in the tree */
    size_t folded;                 /* octets of all texts, as they are compared: a character may become eighteen */
    struct backend *backend;
    struct tzif zone; /* opened for the first date */
    bool has_zone;
};

static struct search_key *key_new(struct parse *p, enum search_kind kind)
{
    struct search_key *k = arena_alloc(p->a->arena, sizeof *k);
    k->kind = kind;
    p->s->keys++;
    return k;
}

static void take_text(struct parse *p, struct search_key *k)
{
    imap_args_space(p->a);
    struct slice text = imap_args_astring(p->a);
    if (p->a->error == NULL && !search_charset_convert(p->charset, p->a->arena, &text)) {
        /* NO rather than BAD: JavaMail then searches by itself. */
        p->s->bad_charset = "NO [BADCHARSET (UTF-8 US-ASCII)] Search string is not valid UTF-8";
        text = SLICE_LITERAL("");
    }
    AUTO_BUF folded = {};
    text_fold(text, &folded);
    p->folded += buf_len(&folded);
    if (p->folded > SEARCH_TEXTS_MAX)
        imap_args_over(p->a, SEARCH_TEXTS_MAX, "bytes of search strings");
    if (p->a->error != NULL)
        return;
    k->text = text;
    k->text_next = p->s->texts;
    p->s->texts = k;
}

static void take_set(struct parse *p, struct search_key *k, bool uid)
{
    k->uid = uid;
    imap_args_set(p->a, &k->set);
    k->numbered = !uid || k->set.saved;
    k->set_next = p->s->sets;
    p->s->sets = k;
}

static struct search_key *negate(struct parse *p, struct search_key *k)
{
    struct search_key *not = key_new(p, SEARCH_NOT);
    not ->child = k;
    return not ;
}

static struct search_key *flag_key(struct parse *p, uint32_t flag, bool set)
{
    struct search_key *k = key_new(p, SEARCH_FLAG);
    k->flag = flag;
    return set ? k : negate(p, k);
}

/* Keys without arguments: a flag, set or not. flag 0: ALL and OLD match everything, NEW and RECENT nothing, as
 * no message is ever \Recent here (RFC 9051 appendix E takes it away). */
static struct search_key *take_simple(struct parse *p)
{
    static const struct {
        const char *word;
        uint32_t flag;
        bool set;
    } table[] = {
        {"ALL", 0, true},
        {"OLD", 0, true},
        {"NEW", 0, false},
        {"RECENT", 0, false},
        {"ANSWERED", FLAG_ANSWERED, true},
        {"DELETED", FLAG_DELETED, true},
        {"DRAFT", FLAG_DRAFT, true},
        {"FLAGGED", FLAG_FLAGGED, true},
        {"SEEN", FLAG_SEEN, true},
        {"UNANSWERED", FLAG_ANSWERED, false},
        {"UNDELETED", FLAG_DELETED, false},
        {"UNDRAFT", FLAG_DRAFT, false},
        {"UNFLAGGED", FLAG_FLAGGED, false},
        {"UNSEEN", FLAG_SEEN, false},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (!imap_args_word(p->a, table[i].word))
            continue;
        if (table[i].flag == 0)
            return key_new(p, table[i].set ? SEARCH_AND : SEARCH_NONE);
        return flag_key(p, table[i].flag, table[i].set);
    }
    return NULL;
}

/* As in Dovecot, a day of the internal date is one of the server's time zone. */
static void take_day(struct parse *p, struct search_key *k)
{
    const int64_t day_s = 86400;
    imap_args_space(p->a);
    if (!imap_args_date(p->a, &k->day) || k->kind >= SEARCH_SENTBEFORE)
        return;
    if (!p->has_zone && p->backend->mailbox->time_zone != NULL)
        p->backend->mailbox->time_zone(p->backend, &p->zone);
    p->has_zone = true;
    k->day_begin_ms = tzif_to_utc(&p->zone, k->day * day_s) * 1000;
    k->day_end_ms = tzif_to_utc(&p->zone, (k->day + 1) * day_s) * 1000;
}

/* Keys with one date, number or text. */
static struct search_key *take_with_value(struct parse *p)
{
    static const struct {
        const char *word;
        enum search_kind kind;
        int field;
    } table[] = {
        {"BEFORE", SEARCH_BEFORE, 0},
        {"ON", SEARCH_ON, 0},
        {"SINCE", SEARCH_SINCE, 0},
        {"SENTBEFORE", SEARCH_SENTBEFORE, 0},
        {"SENTON", SEARCH_SENTON, 0},
        {"SENTSINCE", SEARCH_SENTSINCE, 0},
        {"OLDER", SEARCH_OLDER, 0},
        {"YOUNGER", SEARCH_YOUNGER, 0},
        {"LARGER", SEARCH_LARGER, 0},
        {"SMALLER", SEARCH_SMALLER, 0},
        {"FROM", SEARCH_FIELD, MIME_FROM},
        {"TO", SEARCH_FIELD, MIME_TO},
        {"CC", SEARCH_FIELD, MIME_CC},
        {"BCC", SEARCH_FIELD, MIME_BCC},
        {"SUBJECT", SEARCH_FIELD, MIME_SUBJECT},
        {"BODY", SEARCH_BODY, 0},
        {"TEXT", SEARCH_TEXT, 0},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (!imap_args_word(p->a, table[i].word))
            continue;
        struct search_key *k = key_new(p, table[i].kind);
        k->field = table[i].field;
        if (k->kind == SEARCH_OLDER || k->kind == SEARCH_YOUNGER) {
            p->s->ages = true;
            imap_args_space(p->a);
            if (imap_args_number(p->a, UINT32_MAX, &k->number) && k->number == 0)
                imap_args_fail(p->a, "Interval must be at least 1 second");
        } else if (k->kind == SEARCH_LARGER || k->kind == SEARCH_SMALLER) {
            imap_args_space(p->a);
            imap_args_number(p->a, INT64_MAX, &k->number);
        } else if (k->kind >= SEARCH_FIELD) {
            k->rule = TEXT_TYPED;
            take_text(p, k);
        } else {
            take_day(p, k);
        }
        return k;
    }
    return NULL;
}

/* MODSEQ [entry-name SP entry-type-req SP] mod-sequence-valzer; flags have no sequences of their own here. */
static struct search_key *take_modseq(struct parse *p)
{
    struct search_key *k = key_new(p, SEARCH_MODSEQ);
    p->s->has_modseq = true;
    imap_args_space(p->a);
    if (imap_args_peek(p->a) == '"') {
        imap_args_string(p->a);
        imap_args_space(p->a);
        imap_args_atom(p->a);
        imap_args_space(p->a);
    }
    imap_args_number(p->a, INT64_MAX, &k->number);
    return k;
}

static struct search_key *take_object_id(struct parse *p, enum search_kind kind)
{
    struct search_key *k = key_new(p, kind);
    imap_args_space(p->a);
    k->name = imap_args_astring(p->a);
    return k;
}

static struct search_key *take_keyword(struct parse *p)
{
    struct search_key *k = key_new(p, SEARCH_KEYWORD);
    imap_args_space(p->a);
    k->name = imap_args_atom(p->a);
    return k;
}

/* Some fields are in the summary as they are in the header: no body has to be read for them. */
static struct search_key *take_header(struct parse *p)
{
    static const struct {
        const char *name;
        int field;
    } table[] = {{"Message-ID", MIME_MESSAGE_ID}, {"In-Reply-To", MIME_IN_REPLY_TO}, {"Subject", MIME_SUBJECT}};
    struct search_key *k = key_new(p, SEARCH_HEADER);
    imap_args_space(p->a);
    k->name = imap_args_astring(p->a);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (slice_ieq(k->name, slice_str(table[i].name))) {
            k->kind = SEARCH_FIELD;
            k->field = table[i].field;
            k->name = (struct slice){NULL, 0};
        }
    take_text(p, k);
    return k;
}

static struct search_key *take_key(struct parse *p);

static struct search_key *take_list(struct parse *p)
{
    struct search_key *all = key_new(p, SEARCH_AND), **at = &all->child;
    do {
        *at = take_key(p);
        at = &(*at)->next;
    } while (p->a->error == NULL && imap_args_try(p->a, ' '));
    return all;
}

/* Behind "OR". Clients ask for one of many by a chain of them, "OR OR a b c" or "OR a OR b c": that is one level. */
static struct search_key *take_any(struct parse *p)
{
    struct search_key *any = key_new(p, SEARCH_OR), **at = &any->child;
    for (size_t wanted = 2; wanted > 0 && imap_args_space(p->a);) {
        if (imap_args_word(p->a, "OR")) {
            wanted++;
            continue;
        }
        *at = take_key(p);
        at = &(*at)->next;
        wanted--;
    }
    return any;
}

static struct search_key *take_operator(struct parse *p)
{
    if (imap_args_try(p->a, '(')) {
        struct search_key *list = take_list(p);
        imap_args_char(p->a, ')');
        return list;
    }
    if (imap_args_word(p->a, "NOT")) {
        imap_args_space(p->a);
        return negate(p, take_key(p));
    }
    return imap_args_word(p->a, "OR") ? take_any(p) : NULL;
}

static struct search_key *take_other(struct parse *p)
{
    struct search_key *k = NULL;
    int c = imap_args_peek(p->a);
    if ((c >= '0' && c <= '9') || c == '*' || c == '$') {
        k = key_new(p, SEARCH_SET);
        take_set(p, k, false);
    } else if (imap_args_word(p->a, "UID")) {
        k = key_new(p, SEARCH_SET);
        imap_args_space(p->a);
        take_set(p, k, true);
    } else if (imap_args_word(p->a, "KEYWORD")) {
        k = take_keyword(p);
    } else if (imap_args_word(p->a, "UNKEYWORD")) {
        k = negate(p, take_keyword(p));
    } else if (imap_args_word(p->a, "HEADER")) {
        k = take_header(p);
    } else if (imap_args_word(p->a, "MODSEQ")) {
        k = take_modseq(p);
    } else if (imap_args_word(p->a, "EMAILID")) {
        k = take_object_id(p, SEARCH_EMAILID);
    } else if (imap_args_word(p->a, "THREADID")) {
        k = take_object_id(p, SEARCH_THREADID);
        p->s->has_threadid = true;
    }
    return k;
}

static bool key_fits(struct parse *p)
{
    if (p->depth == SEARCH_NESTING_MAX)
        return imap_args_over(p->a, SEARCH_NESTING_MAX, "levels of search keys");
    return ++p->written <= p->written_max || imap_args_over(p->a, p->written_max, "search keys (limits.search_keys)");
}

/* Never NULL; a wrong key leaves the error in p->a. */
static struct search_key *take_key(struct parse *p)
{
    if (!key_fits(p))
        return key_new(p, SEARCH_NONE);
    p->depth++;
    struct search_key *k = take_operator(p);
    if (k == NULL)
        k = take_simple(p);
    if (k == NULL)
        k = take_with_value(p);
    if (k == NULL)
        k = take_other(p);
    p->depth--;
    if (k != NULL)
        return k;
    imap_args_fail(p->a, "Unknown search key");
    return key_new(p, SEARCH_NONE);
}

/* RFC 5267 4.2, 4.3, and RFC 5465 7: of the selected mailbox, in its order. */
static int take_context(struct imap *im, struct imap_args *a, struct search *s)
{
    if (s->then != NULL || s->among != NULL)
        return 0;
    if (imap_args_word(a, "CONTEXT")) /* a hint */
        return 1;
    if (!imap_args_word(a, "UPDATE"))
        return 0;
    s->returns |= RETURN_UPDATE;
    struct slice rest = slice_from(a->in, a->at);
    if (rest.n < 2 || rest.p[0] != ' ' || rest.p[1] != '(')
        return 1;
    imap_args_space(a);
    if (!fetch_atts_take(im, a, &(struct fetch){0}))
        return -1;
    s->atts = slice_first(slice_from(rest, 1), rest.n - 1 - (a->in.n - a->at));
    return 1;
}

static bool take_return(struct imap *im, struct imap_args *a, struct search *s)
{
    static const struct {
        const char *word;
        unsigned bit;
    } table[] = {{"MIN", RETURN_MIN},     {"MAX", RETURN_MAX},   {"ALL", RETURN_ALL},
                 {"COUNT", RETURN_COUNT}, {"SAVE", RETURN_SAVE}, {"PARTIAL", RETURN_PARTIAL}};
    enum { WHICH = RETURN_ALL | RETURN_PARTIAL };
    size_t i = 0;
    int context = take_context(im, a, s);
    if (context != 0)
        return context > 0;
    while (i < sizeof table / sizeof *table && !imap_args_word(a, table[i].word))
        i++;
    if (i == sizeof table / sizeof *table)
        return imap_args_fail(a, "Unknown search return option");
    if ((table[i].bit & WHICH) != 0 && (s->returns & WHICH & (RETURN_PARTIAL | ~table[i].bit)) != 0)
        return imap_args_fail(a, "PARTIAL cannot be repeated or combined with ALL"); /* RFC 9394 3.1 */
    s->returns |= table[i].bit;
    return table[i].bit != RETURN_PARTIAL || imap_args_partial(a, &s->partial);
}

bool search_returns_take(struct imap *im, struct search *s, struct imap_args *a)
{
    if (!imap_args_word(a, "RETURN"))
        return a->error == NULL;
    s->has_return = true;
    imap_args_space(a);
    imap_args_char(a, '(');
    if (!imap_args_try(a, ')')) {
        do {
            if (!take_return(im, a, s))
                return false;
        } while (imap_args_try(a, ' '));
        imap_args_char(a, ')');
    }
    if (s->returns == 0)
        s->returns = RETURN_ALL;
    return imap_args_space(a);
}

static void cleanup_parsed(struct imap *im)
{
    search_close(im->data);
}

struct search *search_new(struct imap *im)
{
    struct search *s = im->data = arena_alloc(&im->arena, sizeof *s);
    s->now_ms = im->s.host->now_ms(im->s.host);
    s->attached = im->s.backend->attached;
    im->cleanup = cleanup_parsed;
    return s;
}

static bool take_keys(struct imap *im, struct search *s, struct imap_args *a, struct charset *charset)
{
    struct parse p = {
        .a = a, .s = s, .charset = charset, .written_max = im->limits->search_keys_max, .backend = im->s.backend};
    s->root = take_list(&p);
    tzif_close(&p.zone);
    for (const struct search_key *k = s->sets; k != NULL && im->uidonly; k = k->set_next)
        if (!k->uid && !k->set.saved)
            imap_args_fail(a, "[UIDREQUIRED] Sequence numbers are not allowed with UIDONLY, use UIDs");
    im->condstore |= s->has_modseq;
    if (a->error == NULL)
        search_group(s, a->arena);
    return a->error == NULL;
}

bool search_criteria_take(struct imap *im, struct search *s, struct imap_args *a)
{
    struct charset charset;
    struct slice name = imap_args_astring(a);
    if (!imap_args_space(a))
        return false;
    if (charset_open(&charset, name) != 0) {
        s->bad_charset = "NO [BADCHARSET (UTF-8 US-ASCII)] Unknown charset";
        a->at = a->in.n; /* the keys cannot be read then */
        return true;
    }
    bool taken = take_keys(im, s, a, &charset);
    charset_close(&charset);
    return taken;
}

/* ["RETURN" … SP] ["CHARSET" SP charset SP] search-key *(SP search-key) */
bool search_program_take(struct imap *im, struct search *s, struct imap_args *a)
{
    if (!search_returns_take(im, s, a))
        return false;
    s->text = slice_from(a->in, a->at);
    if (!imap_args_word(a, "CHARSET"))
        return take_keys(im, s, a, NULL);
    if (im->utf8_accept) /* RFC 9755 3 */
        return imap_args_fail(a, "CHARSET is not allowed after ENABLE UTF8=ACCEPT");
    return imap_args_space(a) && search_criteria_take(im, s, a);
}

struct search *search_again(struct imap *im, struct slice text)
{
    struct search *s = search_new(im);
    struct imap_args a = {.in = text, .arena = &im->arena, .ranges_max = im->limits->ranges_max};
    bool ok = imap_args_word(&a, "CHARSET") ? imap_args_space(&a) && search_criteria_take(im, s, &a)
                                            : take_keys(im, s, &a, NULL);
    return ok && !s->bad_charset ? s : NULL;
}

bool imap_search_parse(struct imap *im, struct imap_args *a)
{
    struct search *s = search_new(im);
    return imap_args_space(a) && search_program_take(im, s, a);
}
