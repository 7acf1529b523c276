#include "ctl/groupware_command.h"

#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/import_report.h"
#include "protocol/admin/groupware.h"
#include "protocol/mime/charset.h"

#include <errno.h>
#include <unistd.h>

bool groupware_is_contacts(const struct options *o)
{
    return slice_istarts(slice_str(o->verb->name), SLICE_LITERAL("contacts "));
}

int groupware_options_check(const struct options *o, struct err_detail *e)
{
    const json_t *sources = json_object_get(o->args, "groupware");
    struct groupware_server server;
    struct charset charset;
    for (size_t i = 0; i < json_array_size(sources); i++)
        if (groupware_server_parse(json_string_value(json_array_get(sources, i)), false, &server, e))
            return ERR_INVALID;
    if (charset_open(&charset, json_get_slice(o->args, "charset")) != 0)
        return err_set(e, ERR_INVALID, "--charset: use a name such as windows-1250, gbk or shift_jis");
    charset_close(&charset);
    return 0;
}

/* ---- users ---- */

/* A slash in an address must not lead out of the directory. */
static void user_add(struct accounts *a, struct moving m, bool must_exist)
{
    char *name = arena_str(&a->arena, slice_str(m.account));
    accounts_add(a, &m);
    if (groupware_is_server(m.from))
        return;
    for (char *slash; (slash = strchr(name, '/'));)
        *slash = ':';
    a->at[a->n - 1].from = accounts_expand(&a->arena, m.from, slice_str(name));
    if (must_exist && access(a->at[a->n - 1].from, F_OK) != 0 && errno == ENOENT)
        a->n--;
}

int groupware_users_list(const struct options *o, struct moving pattern, bool must_exist, struct accounts *a,
                         struct err_detail *e)
{
    struct connection c;
    struct admin_answer page;
    if (pattern.login && !strstr(pattern.login, "%u") && !strstr(pattern.login, "%n"))
        return err_set(e, ERR_INVALID, "--login must contain %%u or %%n, or all users would get the same data");
    const bool is_directory =
        !groupware_is_server(pattern.from) && !strstr(pattern.from, "%u") && !strstr(pattern.from, "%n");
    json_auto_t *path = json_sprintf("%s%s", pattern.from, is_directory ? "/%u" : "");
    json_auto_t *args = json_pack("{s:s*}", "domain", json_get_string(o->args, "domain"));
    pattern.from = json_string_value(path);
    int rc = connection_open(&c, o, o->timeout_s, e);
    if (rc == 0 && !json_get_string(o->args, "domain") && strstr(pattern.from, "%n") && !strstr(pattern.from, "%d"))
        rc = err_set(e, ERR_INVALID, "%%n is the same for users of several domains: add %%d, or use --domain");
    for (bool has_more = true; has_more && rc == 0 && (rc = connection_ask(&c, "user list", args, &page, e)) == 0;) {
        const json_t *users = json_object_get(page.data, "users");
        rc = page.kind == ADMIN_ERROR ? err_set(e, page.code, "%s", page.text) : 0;
        for (size_t i = 0; i < json_array_size(users); i++) {
            pattern.account = json_get_string(json_array_get(users, i), "address");
            user_add(a, pattern, must_exist);
        }
        has_more = json_object_set(args, "after", json_object_get(page.data, "after")) == 0;
        admin_answer_close(&page);
    }
    if (rc == 0 && a->n == 0)
        rc = err_set(e, ERR_NOTFOUND, "there is no user for %s", pattern.from);
    connection_close(&c);
    return rc;
}

/* ---- results ---- */

static json_int_t settled(const struct upload_counts *n)
{
    return n->added + n->changed + n->present + n->kept;
}

json_t *groupware_row(const struct options *o, const struct groupware_result *r, const char *user, const char *error)
{
    const struct upload_counts *n = &r->counts[groupware_is_contacts(o)];
    return json_pack("{s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "user", report_string(user), "found",
                     settled(n) + n->skipped, "imported", n->added, "changed", n->changed, "already_present",
                     n->present, "changed_here", n->kept, "removed", n->removed, "skipped", n->skipped, "error",
                     report_string(error));
}

bool groupware_row_add(const struct options *o, const struct groupware_result *r, json_t *row, json_t *notes)
{
    json_int_t differences = 0;
    if (!r->has_run)
        return !r->is_partial;
    for (size_t i = 0; i < 2 && json_get_bool(o->args, "compare"); i++)
        differences += r->counts[i].added + r->counts[i].changed + r->counts[i].removed;
    const bool is_whole = !r->is_partial && !r->e.text[0] && differences == 0;
    json_object_set_new(row, "groupware",
                        json_pack("{s:I, s:I, s:I, s:b, s:o}", "calendar_items", settled(&r->counts[0]), "contacts",
                                  settled(&r->counts[1]), "differences", differences, "whole", is_whole, "error",
                                  report_string(r->e.text)));
    json_array_append_new(notes,
                          json_sprintf("%s: calendar items: %lld, contacts: %lld%s%s", json_get_string(row, "user"),
                                       settled(&r->counts[0]), settled(&r->counts[1]),
                                       r->e.text[0]  ? "; "
                                       : differences ? "; some differ"
                                                     : "",
                                       json_get_string(json_object_get(row, "groupware"), "error")));
    if (!is_whole)
        json_object_set_new(row, "equal", json_false());
    return is_whole;
}
