/* The endpoints of web logins, and the handlers that show, create, refresh and end one. Main thread. */
#include "node/admin/api/session.h"

static void session_show(struct api_coroutine *co)
{
    if (co->request->principal.account == 0) {
        session_respond(co->request, NULL);
        return;
    }
    struct session_flow *f = session_flow_of_login(co, NULL);
    if (f)
        session_respond(co->request, f);
}

static void login_add(struct api_coroutine *co)
{
    struct session_flow *f = session_flow_new(co, "session create");
    f->may_enroll = true;
    if (!session_credentials_check(f, api_string(co->request, "address"), "password", true))
        return;
    session_login_prepare(f, f->check.account, false);
    session_finish(f, WEB_LOGIN_ADD);
}

/* A page of another origin could otherwise log the browser in to an account of its author's choice. It cannot send JSON without
 * a CORS preflight, which is never granted. */
static void session_create(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    struct slice type = http_call_header(r->call, "Content-Type");
    if (!slice_ieq(slice_trim(slice_first(type, slice_find(type, ';'))), SLICE_LITERAL("application/json")))
        api_problem(r, 415, "invalid", NULL, "the body must be application/json");
    else if (session_origin_check(r))
        login_add(co);
}

static void session_reauthenticate(struct api_coroutine *co)
{
    struct session_flow *f = session_flow_of_login(co, "session reauthenticate");
    if (!f)
        return;
    f->may_enroll = co->request->principal.must_enroll;
    if (session_credentials_check(f, co->request->principal.name, "password", true))
        session_finish(f, WEB_LOGIN_REAUTHENTICATE);
}

static void session_end(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    struct session_flow *f = session_flow_of_login(co, "session end");
    if (!f)
        return;
    int status = session_write(f, WEB_LOGIN_REMOVE);
    if (status != 0 && status != ERR_NOTFOUND) {
        session_write_failed(r, status);
        return;
    }
    http_call_add_header(r->call, "Set-Cookie", SESSION_COOKIE "=; Max-Age=0" SESSION_COOKIE_ATTRIBUTES);
    api_respond(r, f->is_read_only ? 202 : 200, json_object()); /* other nodes learn of it when the quorum returns */
}

#define STRING "{'type':'string'}"
#define SECRET "{'type':'string','format':'password'}"
#define CODE "'code':{'type':'string','description':'a TOTP code or a recovery code, if the user has a second factor'}"
#define DEVICES                                                                                                        \
    "'app_passwords':{'enum':['keep','revoke'],'description':'whether the devices that have an app password stay "     \
    "logged in (default: keep); ask the user'}"
#define DEVICES_KEPT                                                                                                   \
    "'app_passwords':{'type':'array','items':" STRING ",'description':'after a new password: those that still work'}"

static const char session_schema[] =
    "{'type':'object','required':['name','role','domains','fresh','login','operations'],'properties':{"
    "'id':" STRING ",'address':" STRING ",'name':" STRING ",'role':" STRING ",'csrf':" STRING ","
    "'domains':{'type':['array','null'],'items':" STRING "},'fresh':{'type':'boolean'},'totp':{'type':'boolean'},"
    "'totp_required':{'type':'boolean'},'must_enroll':{'type':'boolean'},'one_zone':{'type':'boolean'}," DEVICES_KEPT
    ",'password':{'enum':['local','directory']},'login':{'enum':['password','oidc','token']},"
    "'operations':{'type':'object','additionalProperties':{'type':'object','required':['method','path'],"
    "'properties':{'method':" STRING ",'path':" STRING ",'preview':{'type':'boolean'}}}}}}";

const struct api_endpoint api_session_endpoints[] = {
    {.name = "session show",
     .method = "GET",
     .path = "/session",
     .summary = "Show who is logged in, and the operations that they may use",
     .response_schema = session_schema,
     .steps = session_show},
    {.name = "session create",
     .method = "POST",
     .path = "/session",
     .summary = "Log in with a password",
     .anonymous = true,
     .request_schema = "{'type':'object','required':['address','password'],'properties':{"
                       "'address':" STRING ",'password':" SECRET "," CODE "}}",
     .response_schema = session_schema,
     .steps = session_create},
    {.name = "session end",
     .method = "DELETE",
     .path = "/session",
     .summary = "Log out",
     .response_schema = "{'type':'object'}",
     .steps = session_end},
    {.name = "session reauthenticate",
     .method = "POST",
     .path = "/session/reauthenticate",
     .summary = "Authenticate again, which allows sensitive changes for ten minutes",
     .request_schema = "{'type':'object','required':['password'],'properties':{'password':" SECRET "," CODE "}}",
     .response_schema = session_schema,
     .steps = session_reauthenticate},
    {.name = "session password",
     .method = "POST",
     .path = "/session/password",
     .summary = "Change the password of the user who is logged in, and end their other logins",
     .request_schema = "{'type':'object','required':['current','password'],'properties':{"
                       "'current':" SECRET ",'password':" SECRET "," CODE "," DEVICES "}}",
     .response_schema = session_schema,
     .steps = session_password},
    {.name = "session oidc",
     .method = "GET",
     .path = "/session/oidc",
     .summary = "Redirect a browser to the OpenID provider of the user's domain",
     .anonymous = true,
     .request_schema = "{'type':'object','required':['address'],'properties':{'address':" STRING ","
                       "'return':{'enum':['/account/','/admin/','/mail/']},'reauthenticate':{'enum':['1']}}}",
     .steps = session_oidc},
    {.name = "session oidc callback",
     .method = "GET",
     .path = SESSION_OIDC_CALLBACK "{domain}",
     .summary = "Finish a login at the domain's OpenID provider, and redirect the browser to its page",
     .anonymous = true,
     .steps = session_oidc_callback},
    {.name = "password change",
     .method = "POST",
     .path = "/password",
     .summary = "Change a password without a login, as Roundcube's password plugin does",
     .anonymous = true,
     .takes_form = true,
     .request_schema = "{'type':'object','required':['address','current','password'],'properties':{"
                       "'address':" STRING ",'current':" SECRET ",'password':" SECRET "," CODE "," DEVICES "}}",
     .response_schema = "{'type':'object','required':['address'],'properties':{'address':" STRING "," DEVICES_KEPT
                        ",'one_zone':{'type':'boolean'}}}",
     .steps = session_password_form},
    {0},
};
