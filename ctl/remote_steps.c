#include "ctl/remote_steps.h"

#include "base/base64.h"
#include "base/json_string.h"
#include "ctl/remote.h"
#include "protocol/admin/routes.h"
#include "protocol/admin/text.h"

#define SCRIPT_PATH "/sieve/{owner}/scripts/{name}"

/* Makes *slot the data of a successful answer, and closes that. False: the answer is an error, and stays. */
static bool result_keep(struct admin_answer *a, json_t **slot)
{
    if (a->kind == ADMIN_ERROR)
        return false;
    json_decref(*slot);
    *slot = json_incref(a->data);
    admin_answer_close(a);
    return true;
}

/* ---- apply and user import: the plan is a dry run, and the run sends the file again ---- */

static int file_send(struct connection *c, const char *verb, bool dry_run, struct admin_answer *answer_r,
                     struct err_detail *e)
{
    const char *target = strcmp(verb, "apply") == 0 ? ADMIN_ROUTE_PREFIX "/apply" : ADMIN_ROUTE_PREFIX "/user-imports";
    json_object_set_new(c->remote->request, "dry_run", json_boolean(dry_run));
    return remote_request(c, "POST", slice_str(target), c->remote->request, answer_r, e);
}

static int plan_step(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
                     struct err_detail *e)
{
    struct remote *r = c->remote;
    json_decref(r->request);
    r->request = json_copy(args);
    json_object_del(r->request, "step");
    json_object_set_new(r->request, strcmp(verb, "apply") == 0 ? "text" : "csv", json_of_slice(buf_slice(&r->text)));
    buf_wipe(&r->text);
    int rc = file_send(c, verb, true, answer_r, e);
    if (rc || !result_keep(answer_r, &r->result))
        return rc;
    *answer_r = remote_answer(json_pack(
        "{s:O?, s:O?, s:O?, s:O?, s:O?, s:I, s:O*, s:O*, s:O*, s:O*}", "changes", json_object_get(r->result, "to_make"),
        "wrong", json_object_get(r->result, "error_count"), "passwords",
        json_object_get(r->result, "generates_passwords"), "question", json_object_get(r->result, "question"),
        "preview", json_object_get(r->result, "preview"), "passwords_kept", json_get_int(r->result, "passwords_kept"),
        "one_zone", json_object_get(r->result, "one_zone"), "error_details",
        json_object_get(r->result, "error_details"), "withheld", json_object_get(r->result, "withheld"), "incomplete",
        json_object_get(r->result, "incomplete")));
    return 0;
}

static int run_step(struct connection *c, const char *verb, struct admin_answer *answer_r, struct err_detail *e)
{
    struct remote *r = c->remote;
    int rc = file_send(c, verb, false, answer_r, e);
    if (rc || !result_keep(answer_r, &r->result))
        return rc;
    c->passwords(c, json_object_get(r->result, "passwords")); /* in case no event brought them */
    const char *why = json_string_value(json_array_get(json_object_get(r->result, "errors"), 0));
    if (json_is_null(json_object_get(r->result, "made")))
        return err_set(e, ERR_UNAVAILABLE, "%s; run the command again to resume",
                       why ? why : "the run was interrupted");
    *answer_r = remote_answer(json_pack("{s:O?, s:O?}", "made", json_object_get(r->result, "made"), "wrong",
                                        json_object_get(r->result, "error_count")));
    return 0;
}

/* The errors of the last request; if there are none, its changes. */
static json_t *lines_of(const json_t *result)
{
    struct buf text = {0};
    const json_t *errors = json_object_get(result, "errors");
    const json_t *lines = json_array_size(errors) ? errors : json_object_get(result, "changes");
    for (size_t i = 0; i < json_array_size(lines); i++) {
        buf_append_slice(&text, json_slice_at(lines, i));
        buf_append_byte(&text, '\n');
    }
    return json_pack("{s:o}", "text", json_of_buf(&text));
}

static int apply_step(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
                      struct err_detail *e)
{
    const char *step = json_get_text(args, "step");
    if (strcmp(step, "plan") == 0)
        return plan_step(c, verb, args, answer_r, e);
    if (strcmp(step, "run") == 0)
        return run_step(c, verb, answer_r, e);
    if (strcmp(step, "text") == 0)
        buf_append_str(&c->remote->text, json_get_text(args, "text"));
    *answer_r = remote_answer(strcmp(step, "lines") == 0 ? lines_of(c->remote->result) : NULL);
    return 0;
}

static int export_step(struct connection *c, const char *, json_t *args, struct admin_answer *answer_r,
                       struct err_detail *e)
{
    bool hashes = json_get_bool(args, "hashes");
    const char *target = hashes ? ADMIN_ROUTE_PREFIX "/export?hashes=true" : ADMIN_ROUTE_PREFIX "/export";
    int rc = remote_request(c, "GET", slice_str(target), NULL, answer_r, e);
    if (rc || answer_r->kind == ADMIN_ERROR || json_is_string(json_object_get(answer_r->data, "text")))
        return rc;
    admin_answer_close(answer_r);
    return err_set(e, ERR_PROTOCOL, "malformed response: it is not an export");
}

/* ---- Sieve scripts ---- */

/* body: NULL to read the script. */
static int script_request(struct connection *c, json_t *owner, json_t *name, const json_t *body,
                          struct admin_answer *answer_r, struct err_detail *e)
{
    static const struct admin_route route = {"GET", SCRIPT_PATH, NULL};
    AUTO_BUF target = {};
    json_t *none;
    json_auto_t *path = json_pack("{s:O*, s:O*}", "owner", owner, "name", name);
    int rc = admin_route_request(admin_verb_find("sieve get"), &route, path, &target, &none, e);
    if (rc == 0)
        rc = remote_request(c, body ? "PUT" : "GET", buf_slice(&target), body, answer_r, e);
    return rc;
}

static int put_step(struct connection *c, const char *, json_t *args, struct admin_answer *answer_r,
                    struct err_detail *e)
{
    static const char *const omitted[] = {"owner", "name", "offset"};
    ENSURE(base64_decode(slice_str(json_get_text(args, "base64")), ADMIN_SCRIPT_CHUNK, &c->remote->text) == 0);
    if (json_object_get(args, "step")) { /* more chunks follow */
        *answer_r = remote_answer(NULL);
        return 0;
    }
    json_auto_t *body = json_copy(args);
    for (size_t i = 0; i < sizeof omitted / sizeof omitted[0]; i++)
        json_object_del(body, omitted[i]);
    json_object_set_new(body, "base64", admin_base64(buf_slice(&c->remote->text)));
    return script_request(c, json_object_get(args, "owner"), json_object_get(args, "name"), body, answer_r, e);
}

static json_t *active_name(const json_t *list)
{
    const json_t *rows = json_object_get(list, "scripts");
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strcmp(json_get_text(json_array_get(rows, i), "role"), "active") == 0)
            return json_object_get(json_array_get(rows, i), "name");
    return NULL;
}

/* The API reads a script by its name only. */
static int script_read(struct connection *c, json_t *args, struct admin_answer *answer_r, struct err_detail *e)
{
    json_t *owner = json_object_get(args, "owner");
    json_t *name = json_object_get(args, "name");
    if (!name) {
        json_auto_t *request = json_pack("{s:O}", "owner", owner);
        int rc = remote_ask(c, "sieve list", request, answer_r, e);
        if (rc || !result_keep(answer_r, &c->remote->request))
            return rc;
        name = active_name(c->remote->request);
    }
    if (name)
        return script_request(c, owner, name, NULL, answer_r, e);
    json_t *text = json_sprintf("%s has no active script: specify a name", json_string_value(owner));
    *answer_r = (struct admin_answer){.kind = ADMIN_ERROR,
                                      .root = text,
                                      .text = json_string_value(text),
                                      .hint = "see: mailctl sieve list OWNER",
                                      .code = ERR_NOTFOUND};
    return 0;
}

static int get_step(struct connection *c, const char *, json_t *args, struct admin_answer *answer_r,
                    struct err_detail *e)
{
    struct remote *r = c->remote;
    size_t offset = (size_t)json_get_int(args, "offset");
    if (offset == 0) {
        int rc = script_read(c, args, answer_r, e);
        if (rc || !result_keep(answer_r, &r->result))
            return rc;
        struct slice encoded = slice_str(json_get_text(r->result, "base64"));
        if (encoded.n == 0)
            buf_append_str(&r->text, json_get_text(r->result, "text"));
        else if (base64_decode(encoded, encoded.n, &r->text))
            return err_set(e, ERR_PROTOCOL, "malformed response: the script is not in base64");
        json_object_del(r->result, "text");
    }
    json_t *data = json_copy(r->result);
    json_object_set_new(data, "base64",
                        admin_base64(slice_first(slice_from(buf_slice(&r->text), offset), ADMIN_SCRIPT_CHUNK)));
    *answer_r = remote_answer(data);
    return 0;
}

remote_step *remote_steps_find(const char *verb)
{
    static const struct {
        const char *verb;
        remote_step *step;
    } table[] = {{"apply", apply_step},
                 {"user import", apply_step},
                 {"export", export_step},
                 {"sieve put", put_step},
                 {"sieve get", get_step}};
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (strcmp(table[i].verb, verb) == 0)
            return table[i].step;
    return NULL;
}
