#include "node/frontend/jmap/email_filter.h"

#include "base/json.h"
#include "protocol/jmap/parts.h"
#include "protocol/jmap/terms.h"
#include "protocol/mime/summary.h"

enum { TEXT_BYTES_MAX = 4096 }; /* of all texts of a filter */
_Static_assert((int)EMAIL_FILTER_KEYS_MAX <= (int)KEYWORDS_MAX, "each fact has a keyword slot");

enum filter_condition {
    IN_MAILBOX,
    IN_OTHER_MAILBOX,
    BEFORE,
    AFTER,
    MIN_SIZE,
    MAX_SIZE,
    HAS_ATTACHMENT,
    HAS_KEYWORD,
    NOT_KEYWORD,
    SOME_HAVE_KEYWORD,
    NONE_HAVE_KEYWORD,
    ALL_HAVE_KEYWORD,
    IN_TEXT, /* from here on: about text */
    IN_BODY,
    IN_HEADER,
    IN_FILE_NAME,
    IN_FROM,
    IN_TO,
    IN_CC,
    IN_BCC,
    IN_SUBJECT,
};

const struct jmap_field jmap_email_conditions[] = {
    [IN_MAILBOX] = {.name = "inMailbox", .kind = JMAP_ID},
    [IN_OTHER_MAILBOX] = {.name = "inMailboxOtherThan", .kind = JMAP_IDS},
    [BEFORE] = {.name = "before", .kind = JMAP_UTC_DATE},
    [AFTER] = {.name = "after", .kind = JMAP_UTC_DATE},
    [MIN_SIZE] = {.name = "minSize", .kind = JMAP_UNSIGNED},
    [MAX_SIZE] = {.name = "maxSize", .kind = JMAP_UNSIGNED},
    [HAS_ATTACHMENT] = {.name = "hasAttachment", .kind = JMAP_BOOLEAN},
    [HAS_KEYWORD] = {.name = "hasKeyword", .kind = JMAP_STRING},
    [NOT_KEYWORD] = {.name = "notKeyword", .kind = JMAP_STRING},
    [SOME_HAVE_KEYWORD] = {.name = "someInThreadHaveKeyword", .kind = JMAP_STRING},
    [NONE_HAVE_KEYWORD] = {.name = "noneInThreadHaveKeyword", .kind = JMAP_STRING},
    [ALL_HAVE_KEYWORD] = {.name = "allInThreadHaveKeyword", .kind = JMAP_STRING},
    [IN_TEXT] = {.name = "text", .kind = JMAP_STRING},
    [IN_BODY] = {.name = "body", .kind = JMAP_STRING},
    [IN_HEADER] = {.name = "header", .kind = JMAP_STRINGS},
    [IN_FILE_NAME] = {.name = "attachmentName", .kind = JMAP_STRING},
    [IN_FROM] = {.name = "from", .kind = JMAP_STRING},
    [IN_TO] = {.name = "to", .kind = JMAP_STRING},
    [IN_CC] = {.name = "cc", .kind = JMAP_STRING},
    [IN_BCC] = {.name = "bcc", .kind = JMAP_STRING},
    [IN_SUBJECT] = {.name = "subject", .kind = JMAP_STRING},
    {0},
};

static const enum mime_field fields[] = {
    [IN_FROM] = MIME_FROM, [IN_TO] = MIME_TO, [IN_CC] = MIME_CC, [IN_BCC] = MIME_BCC, [IN_SUBJECT] = MIME_SUBJECT};

struct email_fact {
    struct email_fact *next;
    enum filter_condition condition;
    unsigned slot;
    int64_t number;
    struct slice text;
    struct number_map mailboxes;
    struct keyword_test keyword;
};

/* ---- facts ---- */

static bool email_has(const struct store_email *e, struct slice keyword)
{
    for (unsigned i = 0; i < e->keyword_n; i++)
        if (slice_ieq(e->keywords[i], keyword))
            return true;
    return false;
}

/* One Email with the keyword decides "some", and one without it decides "all". */
bool keyword_test_holds(struct jmap_call *c, struct keyword_test *t, const struct store_email *e)
{
    AUTO_ARENA all = {}, one = {};
    struct email_entry *entries;
    struct store_email other;
    bool decisive = t->scope == KEYWORD_OF_SOME, result = email_has(e, t->keyword);
    uint64_t known;
    if (t->scope == KEYWORD_OF_EMAIL || result == decisive)
        return result;
    if (number_map_get(&t->threads, e->thread, &known))
        return known;
    size_t n = store_thread_get(jmap_view(c), &all, jmap_account(c), e->thread, &entries);
    for (size_t i = 0; i < n && result != decisive && jmap_yield(c); i++) {
        if (entries[i].handle != e->handle &&
            store_email_get(jmap_view(c), &one, jmap_account(c), entries[i].handle, &other) == 0)
            result = email_has(&other, t->keyword);
        arena_reset(&one);
    }
    if (n > 1 && jmap_reserve(c, NUMBER_MAP_KEY_BYTES))
        number_map_add(&t->threads, e->thread, result);
    return result;
}

static bool has_file_named(struct jmap_call *c, struct slice summary, struct slice text)
{
    AUTO(jmap_parts) parts;
    AUTO_BUF name = {};
    bool has = false;
    jmap_parts_init(&parts, summary);
    for (unsigned i = 0; i < parts.n && !has && jmap_yield(c); i++) {
        buf_clear(&name);
        has = jmap_part_name(&parts.at[i], &name) && jmap_text_has(buf_slice(&name), text);
    }
    return has;
}

static bool has_address(struct slice summary, enum mime_field field, struct slice address)
{
    AUTO_BUF text = {};
    bool has = false;
    (void)mime_summary_field(summary, field, &text); /* "Name <a@b>, c@d" */
    struct slice all = buf_slice(&text);
    for (size_t at = 0, end = address.n; end <= all.n && !has; at++, end++)
        has = (at == 0 || strchr("< ", all.p[at - 1])) && (end == all.n || strchr(">,;", all.p[end])) &&
              slice_istarts(slice_from(all, at), address);
    return has;
}

static bool summary_fact_holds(struct jmap_call *c, const struct email_fact *fact, uint64_t content)
{
    struct slice summary;
    CRASH_MESSAGE(.content = content);
    if (crash_message_is_blocked() || store_summary(jmap_view(c), content, &summary) != 0)
        return false;
    if (fact->condition >= IN_FROM)
        return has_address(summary, fields[fact->condition], fact->text);
    return fact->condition == IN_FILE_NAME ? has_file_named(c, summary, fact->text)
                                           : jmap_has_attachment(summary) == fact->number;
}

static bool fact_holds(struct jmap_call *c, struct email_fact *fact, const struct store_email *e)
{
    switch (fact->condition) {
    case IN_MAILBOX:
    case IN_OTHER_MAILBOX:
        for (unsigned i = 0; i < e->copy_n; i++)
            if (number_map_get(&fact->mailboxes, e->copies[i].mailbox, NULL) == (fact->condition == IN_MAILBOX))
                return true;
        return false;
    case BEFORE:
    case AFTER:
        return (e->received_ms < fact->number) == (fact->condition == BEFORE);
    case MIN_SIZE:
    case MAX_SIZE:
        return (e->size < (uint64_t)fact->number) == (fact->condition == MAX_SIZE);
    case HAS_ATTACHMENT:
    case IN_FILE_NAME:
    case IN_FROM:
    case IN_TO:
    case IN_CC:
    case IN_BCC:
        return summary_fact_holds(c, fact, e->content);
    case NOT_KEYWORD:
    case NONE_HAVE_KEYWORD:
        return !keyword_test_holds(c, &fact->keyword, e);
    default:
        return keyword_test_holds(c, &fact->keyword, e);
    }
}

void email_filter_facts(struct email_filter *f, const struct store_email *e, struct keyword_set *facts)
{
    for (struct email_fact *fact = f->facts; fact; fact = fact->next)
        if (fact_holds(f->call, fact, e))
            keyword_set_add(facts, fact->slot);
}

bool email_filter_range_has(const struct email_filter *f, const struct store_email *e)
{
    bool is_in_mailbox = f->mailbox == 0;
    for (unsigned i = 0; i < e->copy_n; i++)
        is_in_mailbox |= e->copies[i].mailbox == f->mailbox;
    return is_in_mailbox && e->received_ms >= f->after_ms && e->received_ms < f->before_ms;
}

/* ---- compiling ---- */

static struct search_key *key_add(struct email_filter *f, struct search_key *parent, enum search_kind kind)
{
    struct search_key *k = arena_alloc(&f->call->arena, sizeof *k);
    *k = (struct search_key){.kind = kind, .next = parent->child};
    return parent->child = k;
}

static bool key_count(struct email_filter *f)
{
    return ++f->search.keys <= EMAIL_FILTER_KEYS_MAX ||
           jmap_fail(f->call, "unsupportedFilter", "a filter may have %d conditions and words", EMAIL_FILTER_KEYS_MAX);
}

/* Clients see receivedAt in whole seconds, so a bound is rounded up to one. */
static int64_t bound_ms(const json_t *date)
{
    int64_t ms = 0;
    (void)jmap_date_parse(json_slice(date), &ms, NULL);
    return ms + (1000 - ms % 1000) % 1000;
}

static void mailbox_add(struct jmap_call *c, struct email_fact *fact, const json_t *id)
{
    uint64_t mailbox = jmap_mailbox_parse(c, json_string_value(id));
    if (mailbox)
        number_map_add(&fact->mailboxes, mailbox, 0);
}

static void fact_add(struct email_filter *f, struct search_key *parent, enum filter_condition condition,
                     const json_t *value)
{
    if (!key_count(f) || !jmap_reserve(f->call, json_array_size(value) * NUMBER_MAP_KEY_BYTES))
        return;
    struct email_fact *fact = arena_alloc(&f->call->arena, sizeof *fact);
    *fact = (struct email_fact){.next = f->facts,
                                .condition = condition,
                                .slot = f->fact_n++,
                                .number = json_is_true(value) ? 1 : json_integer_value(value),
                                .keyword.keyword = json_slice(value)};
    f->facts = fact;
    key_add(f, parent, SEARCH_KEYWORD)->number = fact->slot;
    if (condition == BEFORE || condition == AFTER)
        fact->number = bound_ms(value);
    if (condition == IN_MAILBOX)
        mailbox_add(f->call, fact, value);
    for (size_t i = 0; i < json_array_size(value); i++)
        mailbox_add(f->call, fact, json_array_get(value, i));
    if (condition >= SOME_HAVE_KEYWORD && condition <= ALL_HAVE_KEYWORD) {
        fact->keyword.scope = condition == ALL_HAVE_KEYWORD ? KEYWORD_OF_ALL : KEYWORD_OF_SOME;
        f->has_thread_facts = true;
    }
}

static void term_add(struct email_filter *f, struct search_key *parent, enum filter_condition condition,
                     struct slice name, struct slice term, enum text_rule rule)
{
    static const enum search_kind kinds[] = {
        [IN_TEXT] = SEARCH_TEXT, [IN_BODY] = SEARCH_BODY, [IN_HEADER] = SEARCH_HEADER, [IN_FILE_NAME] = SEARCH_TEXT};
    struct search_key *k = key_add(f, parent, condition < IN_FROM ? kinds[condition] : SEARCH_FIELD);
    k->field = (int)fields[condition];
    k->name = name;
    bool is_address = condition >= IN_FROM && condition <= IN_BCC && slice_find(term, '@') < term.n &&
                      term.p[0] == '<' && slice_find(term, '>') == term.n - 1;
    k->text = arena_copy(&f->call->arena, is_address ? slice_make(term.p + 1, term.n - 2) : term);
    k->rule = condition == IN_HEADER || condition == IN_FILE_NAME || is_address ? TEXT_EXACT : rule;
    k->text_next = f->search.texts;
    f->search.texts = k;
    f->reads_bodies |= condition < IN_FROM;
    if (condition != IN_FILE_NAME && !is_address)
        return;
    fact_add(f, parent, condition, NULL); /* the key above only lets the full-text index narrow the search */
    if (!jmap_failed(f->call))
        f->facts->text = k->text;
}

static void text_add(struct email_filter *f, struct search_key *parent, enum filter_condition condition,
                     const json_t *value)
{
    struct slice name = json_slice(json_array_get(value, 0));
    struct slice text = json_slice(condition == IN_HEADER ? json_array_get(value, 1) : value);
    AUTO_BUF term = {};
    enum text_rule rule;
    bool has_term = false;
    f->text_bytes += name.n + text.n;
    if (condition == IN_HEADER && (name.n == 0 || json_array_size(value) > 2))
        jmap_fail(f->call, "invalidArguments", "the condition header is a field name and, optionally, a text");
    if (f->text_bytes > TEXT_BYTES_MAX)
        jmap_fail(f->call, "unsupportedFilter", "the texts of a filter may have %d bytes", TEXT_BYTES_MAX);
    for (; !jmap_failed(f->call) && jmap_term_next(&text, &term, &rule) && key_count(f); has_term = true)
        term_add(f, parent, condition, name, buf_slice(&term), rule);
    if (condition == IN_HEADER && !has_term && key_count(f))
        term_add(f, parent, condition, name, SLICE_LITERAL(""), TEXT_EXACT);
}

/* False: the range cannot answer the condition. */
static bool range_narrow(struct email_filter *f, enum filter_condition condition, const json_t *value)
{
    if (condition == IN_MAILBOX && f->mailbox == 0)
        return (f->mailbox = jmap_mailbox_parse(f->call, json_string_value(value))) != 0;
    if (condition == BEFORE && bound_ms(value) < f->before_ms)
        f->before_ms = bound_ms(value);
    if (condition == AFTER && bound_ms(value) > f->after_ms)
        f->after_ms = bound_ms(value);
    return condition == BEFORE || condition == AFTER;
}

static void conditions_add(struct email_filter *f, struct search_key *all, json_t *json)
{
    JSON_EACH_MEMBER(key, value, json) {
        const struct jmap_field *field = jmap_field_find(jmap_email_conditions, key);
        enum filter_condition condition = (enum filter_condition)(field - jmap_email_conditions);
        if (condition >= IN_TEXT)
            text_add(f, all, condition, value);
        else if (all != f->search.root || !range_narrow(f, condition, value))
            fact_add(f, all, condition, value);
    }
}

/* Nested ANDs are merged, so that the range sees every condition that all results must meet. */
static void node_add(struct email_filter *f, struct search_key *parent, json_t *json)
{
    const json_t *operands = json_object_get(json, "conditions");
    const char *kind = operands ? json_get_string(json, "operator") : "AND";
    if (strcmp(kind, "NOT") == 0)
        parent = key_add(f, parent, SEARCH_NOT);
    if (strcmp(kind, "AND") != 0)
        parent = key_add(f, parent, SEARCH_OR);
    else if (parent->kind != SEARCH_AND)
        parent = key_add(f, parent, SEARCH_AND);
    if (!operands)
        conditions_add(f, parent, json);
    for (size_t i = 0; i < json_array_size(operands); i++)
        node_add(f, parent, json_array_get(operands, i));
}

bool email_filter_init(struct email_filter *f, struct jmap_call *c, json_t *json)
{
    *f = (struct email_filter){.call = c,
                               .after_ms = INT64_MIN,
                               .before_ms = INT64_MAX,
                               .search = {.attached = jmap_backend(c)->attached, .shown_fields = true}};
    f->search.root = key_add(f, &(struct search_key){0}, SEARCH_AND);
    node_add(f, f->search.root, json);
    if (!jmap_failed(c) && f->search.texts)
        search_group(&f->search, &c->arena);
    return !jmap_failed(c);
}

void email_filter_close(struct email_filter *f)
{
    for (struct email_fact *fact = f->facts; fact; fact = fact->next) {
        number_map_close(&fact->mailboxes);
        number_map_close(&fact->keyword.threads);
    }
    search_close(&f->search);
}
