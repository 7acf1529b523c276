#include "protocol/acme/acme.h"

#include "base/json.h"
#include "base/url.h"

#include <jansson.h>
#include <stdio.h>
#include <time.h>

/* Of what URLs have (RFC 3986), nothing that ends a line, a header or a JSON string. */
static bool url_sane(const char *url)
{
    const struct slice text = slice_str(url);
    return text.n > 0 && text.n < ACME_URL_MAX && slice_is_visible(text, "\"\\<>^`{|}#");
}

bool acme_url_is_allowed(const char *directory, const char *url)
{
    struct url own, other;
    return url_sane(url) && !url_parse(slice_str(directory), &own, NULL) && !url_parse(slice_str(url), &other, NULL) &&
           own.is_https && strcmp(own.origin, other.origin) == 0;
}

bool acme_nonce_take(struct slice field, char nonce_r[ACME_NONCE_MAX])
{
    return field.n > 0 && field.n < ACME_NONCE_MAX && slice_is_alnum(field, "-_") &&
           slice_copy(nonce_r, ACME_NONCE_MAX, field);
}

static json_t *document(struct slice json)
{
    json_auto_t *all = json_parse(json, JSON_REJECT_DUPLICATES);
    return json_is_object(all) ? json_incref(all) : NULL;
}

static bool url_take(const char *directory, const json_t *value, char out[ACME_URL_MAX])
{
    const char *url = json_string_value(value);
    out[0] = 0;
    return url && acme_url_is_allowed(directory, url) && slice_copy(out, ACME_URL_MAX, slice_str(url));
}

int acme_directory_read(const char *directory, struct slice json, struct acme_directory *d)
{
    json_auto_t *all = document(json);
    bool good = url_take(directory, json_object_get(all, "newNonce"), d->nonce) &&
                url_take(directory, json_object_get(all, "newAccount"), d->account) &&
                url_take(directory, json_object_get(all, "newOrder"), d->order);
    url_take(directory, json_object_get(all, "renewalInfo"), d->renewal);
    d->bound = json_is_true(json_object_get(json_object_get(all, "meta"), "externalAccountRequired"));
    return good ? 0 : ERR_PROTOCOL;
}

static bool state_take(const json_t *value, enum acme_state *s_r)
{
    static const char *const names[] = {[ACME_PENDING] = "pending",
                                        [ACME_READY] = "ready",
                                        [ACME_PROCESSING] = "processing",
                                        [ACME_VALID] = "valid",
                                        [ACME_INVALID] = "invalid"};
    const char *name = json_string_value(value);
    *s_r = ACME_INVALID; /* expired, revoked, deactivated, and what nobody knows yet */
    for (unsigned i = 0; name && i < sizeof names / sizeof names[0]; i++)
        if (strcmp(name, names[i]) == 0)
            *s_r = (enum acme_state)i;
    return name != NULL;
}

/* For logs and terminals: plain characters, and no ';', which parts the problems of a node. */
static void text_take(const json_t *value, char *out, size_t n)
{
    const char *text = json_string_value(value);
    size_t i = 0;
    for (; text && text[i] && i + 1 < n; i++)
        out[i] = (char)(text[i] == ';' ? ',' : text[i] >= ' ' && text[i] < 127 ? text[i] : ' ');
    out[i] = 0;
}

static void refusal_take(const json_t *problem, struct acme_refusal *r)
{
    const char *type = json_string_value(json_object_get(problem, "type"));
    const char *last = type ? strrchr(type, ':') : NULL;
    json_auto_t *word = json_string(last ? last + 1 : "");
    text_take(word, r->type, sizeof r->type);
    text_take(json_object_get(problem, "detail"), r->detail, sizeof r->detail);
}

void acme_refusal_read(struct slice json, struct acme_refusal *r)
{
    json_auto_t *all = document(json);
    refusal_take(all, r);
}

int acme_order_read(const char *directory, struct slice json, struct acme_order *o)
{
    json_t *all = document(json), *authorizations = json_object_get(all, "authorizations");
    bool good = state_take(json_object_get(all, "status"), &o->state) && json_array_size(authorizations) == 1 &&
                url_take(directory, json_array_get(authorizations, 0), o->authorization) &&
                url_take(directory, json_object_get(all, "finalize"), o->finalize);
    bool issued = url_take(directory, json_object_get(all, "certificate"), o->certificate);
    refusal_take(json_object_get(all, "error"), &o->refusal);
    json_decref(all);
    return good && (issued || o->state != ACME_VALID) ? 0 : ERR_PROTOCOL;
}

int acme_authorization_read(const char *directory, struct slice json, struct acme_authorization *a)
{
    json_auto_t *all = document(json);
    bool good = state_take(json_object_get(all, "status"), &a->state);
    a->challenge[0] = a->token[0] = 0;
    a->refusal = (struct acme_refusal){{0}, {0}};
    JSON_EACH(challenge, json_object_get(all, "challenges")) {
        if (strcmp(json_get_text(challenge, "type"), "http-01") != 0)
            continue;
        good = good && url_take(directory, json_object_get(challenge, "url"), a->challenge);
        const char *token = json_string_value(json_object_get(challenge, "token"));
        snprintf(a->token, sizeof a->token, "%s", token && strlen(token) < sizeof a->token ? token : "");
        refusal_take(json_object_get(challenge, "error"), &a->refusal);
    }
    return good ? 0 : ERR_PROTOCOL;
}

/* RFC 3339 5.6. Fractions of a second are dropped. */
static bool time_take(const json_t *value, int64_t *ms_r)
{
    struct tm tm = {0};
    const char *text = json_string_value(value), *rest = text ? strptime(text, "%Y-%m-%d", &tm) : NULL;
    if (!rest || (*rest != 'T' && *rest != 't'))
        return false;
    rest = strptime(rest + 1, "%H:%M:%S", &tm);
    if (rest && *rest == '.')
        rest += 1 + strspn(rest + 1, "0123456789");
    if (rest)
        rest = *rest == 'z' ? rest + 1 : strptime(rest, "%z", &tm);
    if (!rest || *rest)
        return false;
    int64_t offset_s = tm.tm_gmtoff; /* timegm clears it */
    *ms_r = ((int64_t)timegm(&tm) - offset_s) * 1000;
    return true;
}

int acme_window_read(struct slice json, struct acme_window *w)
{
    json_t *all = document(json), *window = json_object_get(all, "suggestedWindow");
    bool good = time_take(json_object_get(window, "start"), &w->start_ms) &&
                time_take(json_object_get(window, "end"), &w->end_ms);
    json_decref(all);
    return good && w->start_ms < w->end_ms ? 0 : ERR_PROTOCOL;
}
