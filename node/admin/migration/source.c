#include "node/admin/migration/source.h"

#include "base/json.h"
#include "node/transfer/migration/child.h"
#include "protocol/admin/groupware.h"
#include "protocol/admin/uidl.h"
#include "protocol/oauth/oauth.h"

enum { PASSWORD_BYTES_MAX = 1000, GROUPWARE_SERVERS_MAX = 4, UIDL_FORMAT_MAX = 100 };

static const char *const options[] = {"from", "login", "exclude", "rename", "uidl", "insecure"};

static bool is_imap_url(const char *url)
{
    size_t scheme = strncmp(url, "imaps://", 8) == 0 ? 8 : strncmp(url, "imap://", 7) == 0 ? 7 : 0;
    return scheme && url[scheme] && !strpbrk(url + scheme, "%@/ ");
}

static int credentials_check(const struct admin_request *r, struct err_detail *e)
{
    const char *oauth = admin_arg_string(r, "oauth"), *password = admin_arg_string(r, "password");
    struct oauth_credentials credentials;
    if (!oauth == !password)
        return err_set(e, ERR_INVALID, "a source needs either OAuth credentials or a password");
    if (password)
        return strlen(password) > PASSWORD_BYTES_MAX || strpbrk(password, "\r\n")
                   ? err_set(e, ERR_INVALID, "the password is too long, or has a line break")
                   : 0;
    int rc = oauth_credentials_parse(slice_str(oauth), &credentials, e);
    if (rc == 0)
        oauth_credentials_close(&credentials);
    return rc;
}

static bool is_none(const json_t *servers)
{
    return json_array_size(servers) == 1 && strcmp(json_string_value(json_array_get(servers, 0)), "none") == 0;
}

static int groupware_check(const json_t *servers, struct err_detail *e)
{
    struct groupware_server server;
    if (json_array_size(servers) > GROUPWARE_SERVERS_MAX)
        return err_set(e, ERR_INVALID, "--groupware: at most %d servers", GROUPWARE_SERVERS_MAX);
    for (size_t i = 0; i < json_array_size(servers) && !is_none(servers); i++)
        if (groupware_server_parse(json_string_value(json_array_get(servers, i)), false, &server, e))
            return ERR_INVALID;
    return 0;
}

/* A new reference, or NULL. */
static json_t *groupware_choose(const struct admin_request *r)
{
    static const char *const providers[][2] = {{"imap.gmail.com", "google"}, {"outlook.office365.com", "microsoft"}};
    json_t *servers = json_object_get(r->args, "groupware");
    const char *host = basename(json_get_text(r->args, "from"));
    if (json_array_size(servers))
        return is_none(servers) ? NULL : json_incref(servers);
    for (size_t i = 0; i < sizeof providers / sizeof providers[0] && admin_arg_given(r, "oauth"); i++)
        if (slice_ieq(slice_make(host, strcspn(host, ":")), slice_str(providers[i][0])))
            return json_pack("[s]", providers[i][1]);
    return NULL;
}

/* IMAP does not tell file names, so the UID alone must tell the messages apart. */
static bool is_uidl_format(const char *format)
{
    AUTO_BUF one = {}, other_file = {}, other_uid = {};
    return strlen(format) <= UIDL_FORMAT_MAX && !strpbrk(format, " \t\r\n") &&
           uidl_expand(slice_str(format), 1, 1, SLICE_LITERAL("a"), &one) &&
           uidl_expand(slice_str(format), 1, 1, SLICE_LITERAL("b"), &other_file) &&
           uidl_expand(slice_str(format), 2, 1, SLICE_LITERAL("a"), &other_uid) &&
           slice_eq(buf_slice(&one), buf_slice(&other_file)) && !slice_eq(buf_slice(&one), buf_slice(&other_uid));
}

static int source_check(const struct admin_request *r, struct err_detail *e)
{
    const char *login = admin_arg_string(r, "login");
    const json_t *renames = json_object_get(r->args, "rename");
    if (!is_imap_url(json_get_text(r->args, "from")))
        return err_set(
            e, ERR_INVALID,
            "give the source as imaps://HOST[:PORT] or imap://HOST[:PORT], and its credentials as separate options");
    if (login && !strstr(login, "%u") && !strstr(login, "%n"))
        return err_set(e, ERR_INVALID, "--login must contain %%u or %%n, or all users would get the same mail");
    if (admin_arg_given(r, "uidl") && !is_uidl_format(admin_arg_string(r, "uidl")))
        return err_set(e, ERR_INVALID,
                       "--uidl must contain %%u, and may contain %%v, as in %%08Xu%%08Xv; for %%f, use mailctl import "
                       "with the Maildirs");
    for (size_t i = 0; i < json_array_size(renames); i++) {
        const char *rule = json_string_value(json_array_get(renames, i));
        if (rule[0] == '=' || !strchr(rule, '='))
            return err_set(e, ERR_INVALID, "--rename %s: use OLD=NEW", rule);
    }
    return groupware_check(json_object_get(r->args, "groupware"), e) ? ERR_INVALID : credentials_check(r, e);
}

bool migration_source_take(struct admin_call *c, json_t *job)
{
    const struct admin_request *r = &c->request;
    const char *oauth = admin_arg_string(r, "oauth"), *secret = oauth ? oauth : admin_arg_string(r, "password");
    struct err_detail why;
    const json_t *servers = json_object_get(r->args, "groupware");
    bool is_given =
        secret || (json_array_size(servers) && !is_none(servers)); /* stored credentials go to no new server */
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        is_given |= admin_arg_given(r, options[i]) && !json_is_false(json_object_get(r->args, options[i]));
    if (is_given || is_none(servers))
        json_object_del(job, "groupware");
    if (!is_given && json_object_get(job, "secret"))
        return true;
    if (source_check(r, &why))
        return admin_refuse(c, ERR_INVALID, "see: mailctl migration start --help", "%s", why.text);
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        json_object_del(job, options[i]);
        json_object_set(job, options[i], json_object_get(r->args, options[i]));
    }
    json_object_set_new(job, "groupware", groupware_choose(r));
    json_object_update_new(job, json_pack("{s:b, s:b, s:o}", "oauth", oauth != NULL, "by_administrator",
                                          c->principal.role == ROLE_ADMINISTRATOR, "secret",
                                          migration_secret_seal(c->host->services->replication, secret)));
    return true;
}

bool migration_source_is_confined(const json_t *job)
{
    const char *login = json_get_text(job, "login");
    const json_t *servers = json_object_get(job, "groupware");
    struct groupware_server server = {.is_confined = !login[0] || strstr(login, "%u") || strstr(login, "%d")};
    for (size_t i = 0; i < json_array_size(servers) && server.is_confined; i++)
        (void)groupware_server_parse(json_string_value(json_array_get(servers, i)), false, &server, NULL);
    return !json_get_bool(job, "by_administrator") || server.is_confined;
}
