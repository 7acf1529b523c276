#include "node/transport/inbound/filter/answer.h"

#include "base/err.h"
#include "base/json.h"

#include <jansson.h>
#include <stdio.h>

enum { MEMBER_ACTION, MEMBER_SCORE, MEMBER_MESSAGES, MEMBER_MILTER };
static const char *const member_names[JSON_MEMBERS_MAX] = {
    [MEMBER_ACTION] = "action", [MEMBER_SCORE] = "score", [MEMBER_MESSAGES] = "messages", [MEMBER_MILTER] = "milter"};

/* ---- the response ---- */

/* 208: it knew that already, which was 404 in earlier ones. 204: it has no use for it, or no Redis. */
int filter_learnt_read(int status)
{
    return status == 200 || status == 208 || status == 404 ? 0 : status < 500 ? ERR_DENIED : ERR_UNAVAILABLE;
}

void filter_response_feed(struct filter_response *r, struct slice in)
{
    json_members_feed(&r->json, member_names, in);
}

void filter_response_close(struct filter_response *r)
{
    json_members_close(&r->json);
}

/* ---- header fields ---- */

/* RFC 5322 3.6.8 */
static bool name_good(const char *name)
{
    size_t n = strlen(name);
    for (size_t i = 0; i < n; i++)
        if (name[i] <= ' ' || name[i] > '~' || name[i] == ':')
            return false;
    return n > 0 && n < FILTER_NAME_MAX;
}

/* A line's end is kept where a folded line with something in it follows. */
static void value_write(const char *value, struct buf *out)
{
    for (const char *p = value; *p; p++) {
        bool ends = *p == '\r' || *p == '\n';
        if (*p == '\r' && p[1] == '\n')
            p++;
        uint8_t next = (uint8_t)p[1 + strspn(p + 1, " \t")];
        if (ends && (p[1] == ' ' || p[1] == '\t') && next > ' ')
            buf_append_str(out, "\r\n");
        else
            buf_append_byte(out, ends || ((uint8_t)*p < ' ' && *p != '\t') ? ' ' : (uint8_t)*p);
    }
}

bool filter_field_write(const char *name, const char *value, struct buf *out)
{
    if (!name_good(name) || strlen(value) > FILTER_ADDED_MAX)
        return false;
    buf_printf(out, "%s: ", name);
    value_write(value, out);
    buf_append_str(out, "\r\n");
    return true;
}

static void field_add(struct filter_answer *a, const char *name, const char *value)
{
    size_t before = buf_len(&a->added);
    if (value && filter_field_write(name, value, &a->added) && buf_len(&a->added) > FILTER_ADDED_MAX)
        buf_truncate(&a->added, before);
}

/* "value", {"value": "value", …}, or a list of them */
static void added_read(struct filter_answer *a, const char *name, const json_t *value)
{
    if (json_is_string(value))
        field_add(a, name, json_string_value(value));
    else if (json_is_object(value))
        field_add(a, name, json_string_value(json_object_get(value, "value")));
    JSON_EACH(one, value)
        if (!json_is_array(one))
            added_read(a, name, one);
}

static void removed_add(struct filter_answer *a, const char *name, const json_t *which)
{
    json_int_t n = json_integer_value(which);
    if (!name_good(name) || a->removed_n == FILTER_REMOVED_MAX)
        return;
    struct filter_removal *r = &a->removed[a->removed_n++];
    snprintf(r->name, sizeof r->name, "%s", name);
    r->which = n > -1000000 && n < 1000000 ? (int)n : 0;
}

static void removed_read(struct filter_answer *a, const char *name, const json_t *which)
{
    if (!json_is_array(which))
        removed_add(a, name, which);
    JSON_EACH(one, which)
        removed_add(a, name, one);
}

/* ---- what it says ---- */

/* "greylist" is a score in that range: it means nothing by itself. Who is to come again gets "soft reject". */
static enum filter_advice advice_of(const char *action)
{
    static const struct {
        const char *action;
        enum filter_advice advice;
    } table[] = {{"reject", FILTER_REFUSE},        {"soft reject", FILTER_DEFER}, {"add header", FILTER_JUNK},
                 {"rewrite subject", FILTER_JUNK}, {"quarantine", FILTER_JUNK},   {"discard", FILTER_JUNK}};
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (strcmp(table[i].action, action) == 0)
            return table[i].advice;
    return FILTER_TAKE;
}

static void words_copy(const char *from, char *to, size_t n)
{
    snprintf(to, n, "%s", from ? from : "");
    for (char *p = to; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
}

static int members_read(json_t *const members[JSON_MEMBERS_MAX], struct filter_answer *a)
{
    const char *name, *action = json_string_value(members[MEMBER_ACTION]);
    const json_t *value;
    if (!action)
        return ERR_PROTOCOL;
    a->advice = advice_of(action);
    words_copy(action, a->action, sizeof a->action);
    a->scored = json_is_number(members[MEMBER_SCORE]);
    a->points = json_number_value(members[MEMBER_SCORE]);
    if (a->scored)
        snprintf(a->score, sizeof a->score, "%.2f", a->points);
    else
        words_copy("unknown", a->score, sizeof a->score);
    words_copy(json_string_value(json_object_get(members[MEMBER_MESSAGES], "smtp_message")), a->words, sizeof a->words);
    json_object_foreach(json_object_get(members[MEMBER_MILTER], "add_headers"), name, value) added_read(a, name, value);
    json_object_foreach(json_object_get(members[MEMBER_MILTER], "remove_headers"), name, value)
        removed_read(a, name, value);
    return 0;
}

int filter_answer_read(const struct filter_response *r, struct filter_answer *a)
{
    json_t *members[JSON_MEMBERS_MAX];
    if (r->json.state != JSON_COMPLETE)
        return ERR_PROTOCOL;
    for (unsigned i = 0; i < JSON_MEMBERS_MAX; i++)
        members[i] = json_members_parse(&r->json, i);
    int rc = members_read(members, a);
    for (unsigned i = 0; i < JSON_MEMBERS_MAX; i++)
        json_decref(members[i]);
    return rc;
}

void filter_answer_close(struct filter_answer *a)
{
    buf_close(&a->added);
}
