/* What the handlers of web logins share. Main thread. */
#ifndef NODE_HTTP_API_SESSION_H
#define NODE_HTTP_API_SESSION_H

#include "node/identity/auth/login.h"
#include "node/identity/auth/routed_secret.h"
#include "node/identity/auth/totp.h"
#include "node/identity/auth/web_login_write.h"
#include "node/admin/api/coroutine.h"
#include "node/frontend/http/cookie.h"

#define SESSION_COOKIE_ATTRIBUTES "; Path=/; Secure; HttpOnly; SameSite=Strict"

/* ---- session_authenticate.c ---- */

/* Checks the request's bearer token, or its cookie and CSRF token, against the cluster's current state, and fills in its principal.
 * False: the request has ended. */
bool session_authenticate(struct api_coroutine *co);
/* Finds the valid login of the request's cookie in this node's state. Returns its account, or 0. */
uint64_t session_login_find(const struct api_request *r, struct web_login *login_r);
/* The principal of a login on the request's port. 0 or ERR_NOTFOUND. */
int session_principal(const struct api_request *r, struct store_view *v, uint64_t account,
                      const struct web_login *login, struct principal *p_r);
/* Ends the request with 401. */
void session_unauthorized(struct api_request *r, const char *code, const char *hint, const char *text);
/* Ends the request with 503. */
void session_unavailable(struct api_request *r);
/* False: the request has ended, because the browser says that a page of another origin has sent it. */
bool session_origin_check(struct api_request *r);

/* ---- session_flow.c ---- */

/* The state of a request that checks credentials or changes a login. */
struct session_flow {
    struct api_coroutine *co;
    struct api_request *request;
    const char *command; /* for the audit log */
    bool
        may_enroll; /* the result is a login that is confined to the enrollment, if its user lacks a required second factor */
    bool second_factor; /* for web_login.second_factor, once the credentials are accepted */
    bool password_changed;
    bool is_read_only; /* session_is_read_only when the flow began */
    bool one_zone;     /* only one zone has the new password */
    struct login_request check;
    struct totp_request totp;
    struct web_login_write write; /* write.account and write.login: the request's login, if it has one */
    struct web_cookie cookie;     /* to be set; account 0: none */
};

/* Is it a login to webmail, or a logout, which this node handles alone because it serves read-only without a quorum? */
bool session_is_read_only(struct api_request *r);
/* The read barrier of a request that checks credentials. False: the cluster is unavailable. */
bool session_sync(struct api_coroutine *co);

/* It is the coroutine's api_secret_state. */
struct session_flow *session_flow_new(struct api_coroutine *co, const char *command);
/* The same for a request that must have a login. NULL: the request has ended. */
struct session_flow *session_flow_of_login(struct api_coroutine *co, const char *command);

/* Checks the password in that argument, and then, if asked to and the user has a second factor, the argument "code".
 * False: the request has ended. */
bool session_credentials_check(struct session_flow *f, const char *address, const char *argument, bool with_code);
/* Ends the request with 403: its user must first set up a second factor. */
void session_enrollment_demand(struct api_request *r);
/* Fills in f->write and f->cookie for a new login. */
void session_login_prepare(struct session_flow *f, uint64_t account, bool oidc);
/* Runs f->write, and returns its status. If it succeeds, this sets f->cookie, if any, and adds the audit record. */
int session_write(struct session_flow *f, enum web_login_action action);
/* The same, and then ends the request with the answer of "session show", or the problem. */
void session_finish(struct session_flow *f, enum web_login_action action);
/* Ends the request with the problem for the status of a write. */
void session_write_failed(struct api_request *r, int status);
/* Ends the request with the answer of "session show". f: NULL for a token. */
void session_respond(struct api_request *r, const struct session_flow *f);

/* ---- handlers of api_session_endpoints ---- */

void session_password(struct api_coroutine *co); /* session_password.c */
void session_password_form(struct api_coroutine *co);
/* Adds what a change of the password has to say, if the flow has made one: the app passwords that remain, and "one_zone". */
void session_password_outcome_add(const struct session_flow *f, json_t *answer);
void session_oidc(struct api_coroutine *co); /* session_oidc.c */
void session_oidc_callback(struct api_coroutine *co);

#endif
