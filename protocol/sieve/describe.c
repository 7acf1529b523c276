/* The actions of a Sieve run as text and JSON, for `mailctl sieve test` and the trace. */
#include "protocol/sieve/script.h"

#include "base/escape.h"
#include "base/hash.h"
#include "base/json_string.h"
#include "base/utf8.h"

#include <jansson.h>

enum { QUOTED_MAX = 200 };

const char *sieve_action_name(const struct sieve_action *action)
{
    static const char *const names[] = {
        [SIEVE_KEEP] = "keep",         [SIEVE_FILEINTO] = "fileinto",   [SIEVE_DISCARD] = "discard",
        [SIEVE_REDIRECT] = "redirect", [SIEVE_REJECT] = "reject",       [SIEVE_VACATION] = "vacation",
        [SIEVE_NOTIFY] = "notify",     [SIEVE_DUPLICATE] = "duplicate",
    };
    return action->kind == SIEVE_REJECT && action->reject.extended ? "ereject" : names[action->kind];
}

/* ---- Text ---- */

/* Appends nothing for an empty text. */
static void quoted_write(struct buf *out, const char *label, struct slice text)
{
    if (text.n == 0)
        return;
    buf_printf(out, "%s\"", label);
    escape_text(sieve_text_cut(text, QUOTED_MAX), ESCAPE_QUOTED, out);
    buf_append_str(out, text.n > QUOTED_MAX ? "...\"" : "\"");
}

static void words_write(struct buf *out, const char *label, struct sieve_strings words)
{
    for (size_t i = 0; i < words.count; i++) {
        buf_printf(out, "%s ", i == 0 ? label : "");
        escape_text(words.items[i], ESCAPE_LINE, out);
    }
}

static void store_describe(const struct sieve_store *store, struct buf *out)
{
    quoted_write(out, " ", store->mailbox);
    if (store->implicit)
        buf_append_str(out, " (implicit)");
    if (store->quarantine)
        buf_append_str(out, " in Junk");
    words_write(out, " specialuse", (struct sieve_strings){&store->special_use, store->special_use.n > 0});
    if (store->create)
        buf_append_str(out, " create");
    words_write(out, " flags", store->flags);
}

void sieve_action_describe(const struct sieve_action *action, struct buf *out)
{
    buf_append_str(out, sieve_action_name(action));
    switch (action->kind) {
    case SIEVE_KEEP:
    case SIEVE_FILEINTO:
        store_describe(&action->store, out);
        break;
    case SIEVE_DISCARD:
        break;
    case SIEVE_REDIRECT:
        words_write(out, "", (struct sieve_strings){&action->redirect.address, 1});
        break;
    case SIEVE_REJECT:
        quoted_write(out, " ", action->reject.reason);
        break;
    case SIEVE_VACATION:
        quoted_write(out, " ", action->vacation.reason);
        quoted_write(out, " subject ", action->vacation.subject);
        quoted_write(out, " from ", action->vacation.from);
        buf_printf(out, " seconds %u", action->vacation.seconds);
        break;
    case SIEVE_NOTIFY:
        words_write(out, "", action->notify.to);
        words_write(out, " cc", action->notify.cc);
        quoted_write(out, " subject ", action->notify.subject);
        break;
    case SIEVE_DUPLICATE:
        buf_printf(out, " %s seconds %u", action->duplicate.seen ? "seen" : "new", action->duplicate.seconds);
        break;
    }
    if (action->copy)
        buf_append_str(out, " (copy)");
}

void sieve_origin_describe(const struct sieve_origin *origin, struct buf *out)
{
    if (origin->line == 0)
        return;
    quoted_write(out, "script ", origin->script);
    buf_printf(out, "%sline %u", origin->script.n ? ", " : "", origin->line);
    quoted_write(out, ", rule ", origin->rule);
}

/* ---- JSON ---- */

/* Bytes that are not UTF-8 become U+FFFD, and so does NUL, which many JSON readers refuse. */
static json_t *text_json(struct slice text)
{
    struct buf valid = {0};
    while (text.n > 0) {
        int32_t code;
        struct slice character = utf8_take(&text, &code);
        if (code > 0)
            buf_append_slice(&valid, character);
        else
            utf8_append_replacement(&valid);
    }
    return json_of_buf(&valid);
}

static json_t *optional_json(struct slice text)
{
    return text.n ? text_json(text) : json_null();
}

static json_t *strings_json(struct sieve_strings strings)
{
    json_t *array = json_array();
    for (size_t i = 0; i < strings.count; i++)
        json_array_append_new(array, text_json(strings.items[i]));
    return array;
}

static json_t *key_json(const uint8_t key[SIEVE_HASH_SIZE])
{
    char hex[2 * SIEVE_HASH_SIZE + 1];
    hex_encode(slice_make(key, SIEVE_HASH_SIZE), hex);
    return json_string(hex);
}

static json_t *origin_json(const struct sieve_origin *origin)
{
    return json_pack("{so so so}", "script", optional_json(origin->script), "line",
                     origin->line ? json_integer(origin->line) : json_null(), "rule", optional_json(origin->rule));
}

static json_t *arguments_json(const struct sieve_action *a)
{
    const struct sieve_vacation *v = &a->vacation;
    const struct sieve_notify *n = &a->notify;
    switch (a->kind) {
    case SIEVE_KEEP:
        return json_pack("{sb so}", "implicit", a->store.implicit, "flags", strings_json(a->store.flags));
    case SIEVE_FILEINTO:
        return json_pack("{so so sb so sb}", "mailbox", text_json(a->store.mailbox), "flags",
                         strings_json(a->store.flags), "create", a->store.create, "special_use",
                         optional_json(a->store.special_use), "copy", a->copy);
    case SIEVE_REDIRECT:
        return json_pack("{so sb}", "address", text_json(a->redirect.address), "copy", a->copy);
    case SIEVE_REJECT:
        return json_pack("{so}", "reason", text_json(a->reject.reason));
    case SIEVE_VACATION:
        return json_pack("{so so so so sb sI so}", "reason", text_json(v->reason), "subject", optional_json(v->subject),
                         "from", optional_json(v->from), "addresses", strings_json(v->addresses), "mime", v->mime,
                         "seconds", (json_int_t)v->seconds, "key", key_json(v->key));
    case SIEVE_NOTIFY:
        return json_pack("{so so so so so so si}", "method", text_json(n->method), "to", strings_json(n->to), "cc",
                         strings_json(n->cc), "from", optional_json(n->from), "subject", optional_json(n->subject),
                         "body", optional_json(n->body), "importance", n->importance);
    case SIEVE_DUPLICATE:
        return json_pack("{so sI sb sb}", "key", key_json(a->duplicate.key), "seconds",
                         (json_int_t)a->duplicate.seconds, "seen", a->duplicate.seen, "last", a->duplicate.last);
    default:
        return json_object();
    }
}

json_t *sieve_action_json(const struct sieve_action *action)
{
    json_t *json = json_pack("{ss}", "action", sieve_action_name(action));
    json_object_update_new(json, arguments_json(action));
    json_object_set_new(json, "header_edits", json_integer(action->edits));
    json_object_update_new(json, origin_json(&action->origin));
    return json;
}

json_t *sieve_result_json(const struct sieve_result *result)
{
    json_t *actions = json_array(), *error = json_null();
    for (size_t i = 0; i < result->count; i++)
        json_array_append_new(actions, sieve_action_json(&result->actions[i]));
    if (result->failed) {
        error = origin_json(&result->error_origin);
        json_object_update_new(
            error, json_pack("{sI ss}", "column", (json_int_t)result->error.column, "text", result->error.text));
    }
    return json_pack("{so so}", "actions", actions, "error", error);
}
