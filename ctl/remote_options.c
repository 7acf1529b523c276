#include "ctl/remote_options.h"

#include "base/trim.h"
#include "base/url.h"
#include "ctl/remote_steps.h"
#include "ctl/text_file.h"
#include "protocol/admin/routes.h"

#include <stdlib.h>

enum { TOKEN_FILE_MAX = 4096 };

int server_url_parse(const char *text, struct server_url *url_r, struct err_detail *e)
{
    struct url url;
    struct slice base = slice_str(text), prefix = SLICE_LITERAL(ADMIN_ROUTE_PREFIX);
    const char *why = strpbrk(text, "?#") ? "It must have no query or fragment" : url_parse(base, &url, NULL);
    if (why)
        return err_set(e, ERR_INVALID, "--server: expected a URL such as https://mail.example.org:8443. %s", why);
    if (!url.is_https && !url.is_loopback)
        return err_set(e, ERR_INVALID,
                       "--server: http would send the token in clear; use https, or a loopback address");
    base = trim_end(base, "/");
    if (base.n > strlen("https://") + prefix.n && slice_eq(slice_from(base, base.n - prefix.n), prefix))
        base.n -= prefix.n;
    *url_r = (struct server_url){base, url.is_loopback};
    return 0;
}

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value && value[0] ? value : NULL;
}

int remote_options_choose(struct options *o, struct err_detail *e)
{
    if (o->socket && o->server)
        return err_set(e, ERR_INVALID, "specify either --socket or --server");
    if (!o->socket && !o->server)
        o->server = variable("MERLION_SERVER");
    if (!o->server && (o->ca_file || o->token_file))
        return err_set(e, ERR_INVALID, "%s requires --server", o->ca_file ? "--ca-file" : "--token-file");
    if (!o->ca_file)
        o->ca_file = variable("MERLION_CA_FILE");
    return 0;
}

/* Appends the token and a NUL. The error never quotes the text. */
static int token_take(struct slice text, struct buf *out, struct err_detail *e)
{
    text = trim_both(text, TRIM_SPACE);
    if (text.n == 0)
        return err_set(e, ERR_INVALID, "it is empty");
    if (!slice_is_alnum(text, "-_"))
        return err_set(e, ERR_INVALID, "expected only the token that mailctl token add printed");
    buf_append_slice(out, text);
    buf_append_byte(out, 0);
    return 0;
}

static int token_load(struct options *o, struct err_detail *e)
{
    struct buf text = {0};
    struct err_detail why;
    const char *value = variable("MERLION_TOKEN");
    if (!o->token_file && !value)
        return err_set(
            e, ERR_INVALID,
            "--server requires a token, in MERLION_TOKEN or --token-file; create one with mailctl token add");
    int rc = o->token_file ? text_file_read(o->token_file, TOKEN_FILE_MAX, &text, &why) : 0;
    if (rc == 0)
        rc = token_take(o->token_file ? buf_slice(&text) : slice_str(value), &o->token, &why);
    buf_wipe(&text);
    if (rc == 0)
        return 0;
    /* A token that was mistaken for a file name must not end up in a log. */
    bool named = o->token_file && strncmp(o->token_file, "merlion_", strlen("merlion_")) != 0;
    return err_set(e, ERR_INVALID, "%s%s%s: %s", o->token_file ? "--token-file" : "MERLION_TOKEN", named ? " " : "",
                   named ? o->token_file : "", why.text);
}

int remote_options_prepare(struct options *o, struct err_detail *e)
{
    struct server_url url;
    const char *verb = o->verb->name;
    if (!o->server || strcmp(verb, "sieve check") == 0 || strcmp(verb, "sieve test") == 0) /* these need no node */
        return 0;
    if (server_url_parse(o->server, &url, e))
        return ERR_INVALID;
    const bool has_path = o->verb->args[0].type == ADMIN_PATH && json_object_get(o->args, o->verb->args[0].name);
    if (has_path || (!admin_route_find(verb) && !remote_steps_find(verb)))
        return err_set(e, ERR_DENIED, "this command is not available with --server: run it on a node, as root");
    return token_load(o, e);
}
