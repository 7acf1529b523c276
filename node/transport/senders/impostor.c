#include "node/transport/senders/impostor.h"

#include "base/arena_take.h"
#include "base/domain_part.h"
#include "base/json.h"
#include "node/core/settings/settings.h"
#include "node/transport/senders/confusable.h"
#include "node/transport/senders/match.h"
#include "protocol/dmarc/dmarc.h"
#include "protocol/mime/address.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/text.h"
#include "store/attribute_value.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/preferences.h"
#include "store/send_as.h"

#include <ctype.h>
#include <jansson.h>
#include <utf8proc.h>

enum { SHOWN_MAX = 1000 /* bytes of a name that are searched for addresses */ };

const char *const impostor_reason_names[] = {
    [IMPOSTOR_NAME] = "name", [IMPOSTOR_DOMAIN] = "domain", [IMPOSTOR_REPLY_TO] = "reply-to"};

/* ---- the header ---- */

struct field_reader {
    struct impostor_check *check;
    bool is_reply_to;
    unsigned n;
};

static bool address_add(void *arg, const struct mime_address *a)
{
    struct field_reader *r = arg;
    struct impostor_check *c = r->check;
    AUTO_BUF text = {};
    if (a->kind == MIME_ADDRESS_GROUP_END)
        return true;
    struct impostor *added = &c->addresses[c->address_n++];
    *added = (struct impostor){.name = arena_copy(&c->arena, a->name.n || a->host.n ? a->name : a->mailbox),
                               .is_reply_to = r->is_reply_to};
    buf_append_slice(&text, a->mailbox);
    buf_append_byte(&text, '@');
    buf_append_slice(&text, a->host);
    added->address = sender_address_normalize(&c->arena, buf_slice(&text));
    return ++r->n < IMPOSTOR_ADDRESSES_MAX;
}

static void header_parse(struct impostor_check *c)
{
    struct field_reader from = {.check = c}, reply_to = {.check = c, .is_reply_to = true};
    struct header_field f;
    AUTO_BUF line = {};
    for (size_t at = 0; header_next(c->header, &at, &f);) {
        struct field_reader *r = slice_ieq(f.name, SLICE_LITERAL("From"))       ? &from
                                 : slice_ieq(f.name, SLICE_LITERAL("Reply-To")) ? &reply_to
                                                                                : NULL;
        if (r && r->n < IMPOSTOR_ADDRESSES_MAX) {
            buf_clear(&line);
            header_unfold(f.value, &line);
            mime_address_each_repaired(buf_slice(&line), address_add, r);
        }
        if (slice_ieq(f.name, SLICE_LITERAL("To")) && !c->to.p)
            c->to = f.value;
        c->is_list |= slice_ieq(f.name, SLICE_LITERAL("List-Id"));
        c->has_field |= slice_ieq(f.name, SLICE_LITERAL(IMPOSTOR_FIELD));
    }
    c->is_parsed = true;
}

/* ---- for all users of a domain ---- */

/* The first of the domain and its aliases that `matches` accepts for that name; else empty. */
static struct slice own_domain_find(const struct impostor_check *c, struct slice name,
                                    bool (*matches)(struct slice name, struct slice own))
{
    struct slice own = c->domain, aliases = c->aliases;
    while (own.n > 0 && !matches(name, own))
        own = slice_word(&aliases);
    return own;
}

static bool is_own(const struct impostor_check *c, struct slice domain)
{
    return own_domain_find(c, domain, dmarc_is_below).n > 0;
}

static bool is_mentioned(struct slice text, struct slice domain)
{
    for (size_t at; (at = slice_find(text, '@')) < text.n;) {
        text = slice_from(text, at + 1);
        if (slice_istarts(text, domain))
            return true;
    }
    return false;
}

/* Anybody can add List-Id, but the mail of a list is addressed to the list. */
static bool is_from_list(const struct impostor_check *c)
{
    return c->is_list && slice_find(c->to, '@') < c->to.n && own_domain_find(c, c->to, is_mentioned).n == 0;
}

static bool is_address_byte(uint8_t c)
{
    return c >= 0x80 || isalnum(c) || c == '.' || c == '-' || c == '_' || c == '+' || c == '@';
}

/* An address of the domain that is written in a display name; else empty. */
static struct slice own_address_find(struct impostor_check *c, struct slice name)
{
    char text[SHOWN_MAX + CONFUSABLE_CHARACTER_MAX];
    size_t length = 0;
    int32_t character;
    if (slice_find(name, '@') == name.n && idn_is_ascii(name))
        return SLICE_LITERAL("");
    for (utf8proc_ssize_t n;
         length < SHOWN_MAX && (n = utf8proc_iterate(name.p, (utf8proc_ssize_t)name.n, &character)) > 0;
         name = slice_from(name, (size_t)n))
        length += confusable_character(character, text + length);
    if (memmem(text, length, " via ", 5))
        return SLICE_LITERAL("");
    for (size_t start = 0, end = 0; end <= length; end++) {
        if (end < length && is_address_byte((uint8_t)text[end]))
            continue;
        const struct slice word = slice_make(text + start, end - start);
        if (slice_find(word, '@') < word.n && is_own(c, domain_part(sender_address_normalize(&c->arena, word))))
            return arena_copy(&c->arena, word);
        start = end + 1;
    }
    return SLICE_LITERAL("");
}

/* An alias in another hosted domain. Whoever administers that could add a target of their own to it. */
static bool is_second_address(const struct impostor_check *c, uint64_t account, struct slice address)
{
    return c->verdict != VERDICT_FAIL && store_address_belongs(c->view, account, address) &&
           !store_address_is_shared(c->view, account, address);
}

/* Sets a->imitated if the name is a colleague's, and a->address is not theirs. */
static int name_judge(struct impostor_check *c, struct slice name, struct impostor *a)
{
    struct store_account colleague;
    uint64_t account = 0;
    if (name.n == 0 || a->imitated.n > 0)
        return 0;
    if (slice_find(name, '=') < name.n) {
        struct buf decoded = {0};
        text_decode_words(name, &decoded);
        name = arena_take(&c->arena, &decoded);
    }
    a->imitated = own_address_find(c, name);
    int rc = a->imitated.n > 0 ? 0 : colleague_names_find(c->names, c->view, c->domain, name, &account);
    if (account && setting_equals(c->view, SETTING_JMAP_PRINCIPALS, "yes") &&
        store_account_get(c->view, account, &colleague) == 0 && !is_second_address(c, account, a->address))
        a->imitated = arena_copy(&c->arena, colleague.address);
    return rc;
}

/* Anybody can write an excepted address into From, but only its owner gets the replies. */
static bool can_be_excepted(const struct impostor_check *c, const struct impostor *a)
{
    return a->is_reply_to || c->verdict != VERDICT_FAIL;
}

static bool patterns_match(struct slice patterns, struct slice address)
{
    for (struct slice pattern = slice_word(&patterns); pattern.n > 0; pattern = slice_word(&patterns))
        if (slice_eq(address, pattern) || dmarc_is_below(domain_part(address), pattern))
            return true;
    return false;
}

static bool is_excepted(const struct impostor_check *c, const struct impostor *a)
{
    return can_be_excepted(c, a) &&
           (patterns_match(attribute_value(c->view, owner_domain(c->domain), IMPOSTORS_EXCEPT_ATTRIBUTE), a->address) ||
            patterns_match(attribute_value(c->view, owner_cluster(), IMPOSTORS_EXCEPT_ATTRIBUTE), a->address));
}

/* own_author: the name in From, if that has an address of the domain. */
static int address_judge(struct impostor_check *c, struct impostor *a, struct slice own_author, bool compares_names)
{
    const struct slice domain = domain_part(a->address);
    int rc = 0;
    a->imitated = own_domain_find(c, domain, confusable_domain);
    if (a->imitated.n > 0 && store_domain_place(c->view, domain) != DOMAIN_OUTSIDE) /* the operator has added it */
        a->imitated.n = 0;
    const bool is_lookalike = a->imitated.n > 0;
    if (compares_names)
        rc = name_judge(c, a->name, a);
    if (compares_names && a->is_reply_to && rc == 0)
        rc = name_judge(c, own_author, a);
    if (a->imitated.n > 0 && !is_excepted(c, a))
        a->reason = a->is_reply_to ? IMPOSTOR_REPLY_TO : is_lookalike ? IMPOSTOR_DOMAIN : IMPOSTOR_NAME;
    return rc;
}

/* Forgery of the domain itself is left to DMARC and spoofing.h. A colleague's own choice of Reply-To is trusted; the copy in Sent, like
 * all unchecked mail, has no verdict. */
static int domain_judge(struct impostor_check *c)
{
    struct slice own_author = {0};
    bool has_outside_author = false;
    int rc = 0;
    c->aliases = store_domain_aliases(c->view, c->domain);
    for (struct impostor *a = c->addresses; a < c->addresses + c->address_n; a++) {
        a->reason = IMPOSTOR_NONE;
        if (!a->is_reply_to && is_own(c, domain_part(a->address)))
            own_author = a->name;
        else
            has_outside_author |= !a->is_reply_to;
    }
    if (!has_outside_author && (c->verdict == VERDICT_LOCAL || c->verdict == VERDICT_UNKNOWN))
        return 0;
    const bool compares_names = !is_from_list(c);
    for (struct impostor *a = c->addresses; a < c->addresses + c->address_n && rc == 0; a++)
        if (!is_own(c, domain_part(a->address)))
            rc = address_judge(c, a, own_author, compares_names);
    return rc;
}

/* ---- for one user ---- */

const char *impostor_action_parse(struct slice name)
{
    static const char *const names[] = {"off", "warn", "subject", "junk", NULL};
    const char *const *action = names;
    while (*action && !slice_eq(name, slice_str(*action)))
        action++;
    return *action;
}

const char *impostor_action_name(struct store_view *v, struct slice domain)
{
    const struct slice own = domain.n > 0 ? attribute_value(v, owner_domain(domain), IMPOSTORS_ATTRIBUTE) : domain;
    const char *action =
        impostor_action_parse(own.n > 0 ? own : attribute_value(v, owner_cluster(), IMPOSTORS_ATTRIBUTE));
    return action ? action : "warn";
}

static bool is_known_to(struct impostor_check *c, uint64_t account, const struct impostor *a)
{
    const struct slice value = attribute_value(c->view, owner_account(account), KNOWN_SENDERS_ATTRIBUTE);
    json_auto_t *known = value.n > 0 && can_be_excepted(c, a) ? json_parse(value, 0) : NULL;
    bool found = false;
    for (size_t i = 0; i < json_array_size(known) && !found; i++)
        found = slice_ieq(json_slice_at(known, i), a->address);
    return found;
}

/* From comes before Reply-To, wherever they stand in the header. */
static const struct impostor *warning_choose(struct impostor_check *c, uint64_t account)
{
    const struct impostor *found = NULL;
    for (const struct impostor *a = c->addresses; a < c->addresses + c->address_n; a++)
        if (a->reason != IMPOSTOR_NONE && (!found || found->is_reply_to > a->is_reply_to) &&
            !is_known_to(c, account, a))
            found = a;
    return found;
}

int impostor_find(struct impostor_check *c, uint64_t account, const struct impostor **found_r,
                  struct impostor_mark *mark_r)
{
    struct store_account reader;
    *found_r = NULL;
    *mark_r = (struct impostor_mark){0};
    if (store_account_get(c->view, account, &reader) != 0)
        return 0;
    if (!c->is_parsed)
        header_parse(c);
    const struct slice domain = store_domain_primary(c->view, domain_part(reader.address));
    if (!slice_eq(domain, c->domain)) {
        c->domain = arena_copy(&c->arena, domain);
        if (domain_judge(c) != 0) {
            c->domain.n = 0;
            return ERR_BUSY;
        }
    }
    const struct impostor *found = warning_choose(c, account);
    const char *action = found ? impostor_action_name(c->view, c->domain) : "off";
    *found_r = strcmp(action, "off") == 0 ? NULL : found;
    *mark_r = (struct impostor_mark){.edits_header = *found_r || c->has_field,
                                     .reason = (uint8_t)(*found_r ? found->reason : IMPOSTOR_NONE),
                                     .tags_subject = strcmp(action, "subject") == 0,
                                     .is_junk = strcmp(action, "junk") == 0};
    return 0;
}

void impostor_check_close(struct impostor_check *c)
{
    arena_close(&c->arena);
}

/* ---- the mark ---- */

/* The old value follows on a line of its own, which may be as long as a line can be. */
static void subject_write(bool in_chinese, struct slice old, struct buf *out)
{
    const char *tag = in_chinese ? "=?UTF-8?B?W+eWkeS8vOWGkuWFhV0=?=" : "[Possible impostor]"; /* [疑似冒充] */
    buf_append_str(out, "Subject: ");
    if (!slice_istarts(old, slice_str(tag)))
        buf_printf(out, "%s%s", tag, old.n > 0 ? "\r\n " : "");
    buf_append_slice(out, old);
    buf_append_str(out, "\r\n");
}

void impostor_header_write(struct store_view *v, uint64_t account, struct impostor_mark mark, struct slice header,
                           struct buf *out)
{
    const bool in_chinese = mark.tags_subject && preference_is_chinese(v, account);
    struct header_field f;
    bool has_subject = false;
    size_t done = 0;
    if (mark.reason != IMPOSTOR_NONE)
        buf_printf(out, IMPOSTOR_FIELD ": %s\r\n", impostor_reason_names[mark.reason]);
    for (size_t at = 0; header_next(header, &at, &f);) {
        const bool is_tagged = mark.tags_subject && slice_ieq(f.name, SLICE_LITERAL("Subject"));
        buf_append(out, header.p + done, (size_t)(f.line.p - header.p) - done);
        done = (size_t)(f.line.p - header.p) + f.line.n;
        if (is_tagged)
            subject_write(in_chinese, f.value, out);
        else if (!slice_ieq(f.name, SLICE_LITERAL(IMPOSTOR_FIELD)))
            buf_append_slice(out, f.line);
        has_subject |= is_tagged;
    }
    if (mark.tags_subject && !has_subject)
        subject_write(in_chinese, SLICE_LITERAL(""), out);
    buf_append_slice(out, slice_from(header, done));
}
