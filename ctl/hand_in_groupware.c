/* Connects the sources of calendars and contacts (ctl/groupware) to an import's connection, credentials and report. */
#include "base/clock.h"
#include "base/task.h"
#include "base/percent.h"
#include "ctl/groupware/sources.h"
#include "ctl/hand_in_internal.h"
#include "protocol/admin/groupware.h"

enum { JOB_PASS_MAX_MS = 10 * 60 * 1000 }; /* the user's next pass of mail waits meanwhile */

struct transfer {
    struct upload upload;
    struct handing *handing;
    struct arena arena;
    struct import_tokens tokens;
    const char *login;
};

static int node_ask(struct upload *u, json_t *line, struct slice data, json_t **answer_r)
{
    struct handing *x = container_of(u, struct transfer, upload)->handing;
    AUTO(admin_answer) a = {};
    atomic_fetch_add(&x->h->progress->bytes, data.n);
    atomic_fetch_add(&x->h->progress->items, json_array_size(json_object_get(line, "items")));
    if (atomic_load(x->h->stop)) {
        json_decref(line);
        return err_set(&u->e, ERR_CANCELED, "interrupted: run the import again to resume");
    }
    int rc = handing_ask(x, line, data, &a);
    if (rc)
        return err_set(&u->e, rc, "%s", x->h->e.text);
    *answer_r = json_incref(a.data);
    return 0;
}

static void report(struct upload *u, bool is_note, const char *what, const char *reason)
{
    struct hand_in *h = container_of(u, struct transfer, upload)->handing->h;
    h->groupware.is_partial |= handing_record(
        h, &(struct report_entry){
               .kind = is_note ? REPORT_NOTE : REPORT_ITEM, .user = u->user, .origin = what, .reason = reason});
}

/* A full quota is not the item's failure, and a server error may not be. */
static void leave(struct upload *u, const char *what, const char *reason)
{
    struct hand_in *h = container_of(u, struct transfer, upload)->handing->h;
    struct report_entry e = {.kind = REPORT_ITEM, .user = u->user, .origin = what, .reason = reason};
    const bool is_doubtful = strstr(reason, "HTTP 5") || strstr(reason, WEB_LOST);
    e.outlook = strstr(reason, " quota") ? OUTLOOK_OPEN : is_doubtful ? OUTLOOK_DOUBTFUL : OUTLOOK_LASTING;
    h->groupware.is_partial |= handing_record(h, &e);
}

static int token_get(void *arg, struct buf *token, struct err_detail *e)
{
    struct transfer *t = arg;
    return import_token_get(&t->tokens, t->login, token, e);
}

/* A server's URL with this path. Only characters that cannot change its structure are taken from the address as they are. */
static char *url_make(struct transfer *t, const struct groupware_server *s, struct slice path)
{
    AUTO_BUF url = {}, user = {};
    percent_encode(slice_str(t->tokens.path && !s->is_shared_login ? t->login : t->upload.user), PERCENT_UNRESERVED "@",
                   &user);
    buf_append_slice(&url, s->scheme);
    buf_append_slice(&url, s->host);
    buf_append_str(&url, accounts_expand(&t->arena, arena_str(&t->arena, path), buf_slice(&user)));
    return arena_str(&t->arena, buf_slice(&url));
}

static void credentials_choose(struct transfer *t, const struct groupware_server *s)
{
    const struct hand_in *h = t->handing->h;
    t->login = s->login.n      ? accounts_expand(&t->arena, arena_str(&t->arena, s->login), slice_str(h->who->account))
               : h->who->login ? h->who->login
                               : h->who->account;
    if (!h->tokens)
        return;
    t->tokens.path = h->tokens->path;
    t->tokens.is_public_only = h->tokens->is_public_only;
    t->tokens.credentials = h->tokens->credentials;
    if (s->is_graph)
        t->tokens.credentials.scope = url_make(t, s, SLICE_LITERAL("/.default"));
    else if (t->tokens.credentials.grant == OAUTH_SERVICE_ACCOUNT)
        t->tokens.credentials.scope =
            arena_str(&t->arena, slice_str(t->upload.is_contacts ? "https://www.googleapis.com/auth/carddav"
                                                                 : "https://www.googleapis.com/auth/calendar"));
}

static int server_read(struct transfer *t, const char *source, struct err_detail *e)
{
    const struct handing *x = t->handing;
    struct groupware_server s;
    int rc = groupware_server_parse(source, t->upload.is_contacts, &s, e);
    if (rc || !s.has_kind)
        return rc;
    if (!x->h->tokens && (s.is_graph || !strstr(source, "://")))
        return err_set(e, ERR_INVALID, "%s needs OAuth credentials", source);
    credentials_choose(t, &s);
    struct web w = {.login = t->login,
                    .password = x->h->who->password,
                    .token_get = x->h->tokens ? token_get : NULL,
                    .arg = t,
                    .is_insecure = handing_option(x, "insecure"),
                    .is_public_only = handing_option(x, "public_only"),
                    .stop = x->h->stop,
                    .deadline_ms = hand_in_is_job(x->h->o) ? clock_steady_ms() + JOB_PASS_MAX_MS : 0,
                    .e = e};
    rc = web_open(&w, url_make(t, &s, s.path));
    if (rc == 0)
        rc = s.is_graph ? groupware_graph_read(&t->upload, &w) : groupware_dav_read(&t->upload, &w, s.is_shared_login);
    web_close(&w);
    return rc;
}

static int kind_read(struct handing *x, const char *source, bool is_contacts, struct err_detail *e)
{
    struct transfer t = {.handing = x,
                         .upload = {.ask = node_ask,
                                    .report = report,
                                    .leave = leave,
                                    .user = x->h->who->account,
                                    .into = ctl_arg(x->h->o, "into"),
                                    .is_contacts = is_contacts,
                                    .is_dry = x->dry,
                                    .overwrites = handing_option(x, "overwrite"),
                                    .is_job = hand_in_is_job(x->h->o),
                                    .only_checks = handing_option(x, "check"),
                                    .deletions = x->h->new_since_ms                     ? DELETE_NONE
                                                 : handing_option(x, "allow_deletions") ? DELETE_ANY
                                                                                        : DELETE_FEW,
                                    .counts = x->h->groupware.counts[is_contacts]}};
    const struct interchange_reader options = {.charset = ctl_arg(x->h->o, "charset"),
                                               .date_order = ctl_arg(x->h->o, "date_order")};
    int rc =
        groupware_is_server(source) ? server_read(&t, source, e) : groupware_files_read(&t.upload, source, options, e);
    if (upload_end(&t.upload))
        rc = err_set(e, t.upload.status, "%s", t.upload.e.text);
    x->h->groupware.counts[is_contacts] = t.upload.counts;
    arena_close(&t.arena);
    return rc;
}

void handing_groupware(struct handing *x)
{
    const json_t *sources = json_object_get(x->h->o->args, "groupware");
    struct groupware_result *r = &x->h->groupware;
    for (size_t i = 0; i < 2 * json_array_size(sources); i++) {
        struct err_detail why;
        const int rc = kind_read(x, json_string_value(json_array_get(sources, i / 2)), i % 2, &why);
        if (rc && !r->e.text[0])
            err_set(&r->e, rc, "%s: %s", i % 2 ? "contacts" : "calendars", why.text);
        r->has_run = true;
    }
}

void hand_in_groupware(struct hand_in *h)
{
    struct handing x = {.h = h, .dry = hand_in_is_dry(h->o)};
    struct admin_answer a;
    struct err_detail why;
    json_auto_t *args = json_pack("{s:s*, s:o*}", "user", h->who->account, "dry_run", x.dry ? json_true() : NULL);
    h->has_begun = true;
    h->status = connection_open(&x.c, h->o, h->o->timeout_s, &why);
    if (h->status == 0 && (h->status = connection_ask(&x.c, h->o->verb->name, args, &a, &why)) == 0) {
        h->status = a.kind == ADMIN_ERROR ? err_set(&why, a.code, "%s", a.text)
                                          : kind_read(&x, h->who->from, groupware_is_contacts(h->o), &why);
        admin_answer_close(&a);
    }
    if (h->status)
        h->e = why;
    connection_close(&x.c);
}
