/* The login pipeline:
 *
 *   the account as of now (read barrier) ─► throttling (guesses.h) ─► one check ─► the account again
 *
 * The check is that of a token, an app password, a directory password (directory_password.c) or a local password
 * (local_password.c). Each login that fails is a line in the log, in the form that maild(8) documents. */
#include "base/clock.h"
#include "base/domain_part.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/auth/activity_table.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/auth.h"
#include "node/identity/auth/internal.h"
#include "node/identity/auth/known.h"
#include "node/identity/auth/network_refusal.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/password_history.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/directory/directory.h"
#include "node/core/runtime/client.h"
#include "node/core/runtime/request_counts.h"
#include "store/ownership.h"
#include "node/core/runtime/local_attributes.h"
#include "node/core/trace/trace.h"

#include <openssl/crypto.h>
#include <stdio.h>

enum {
    GUESS_WAIT_MS = 20000, /* for a turn among guesses; then the client is told to come again */
    GUESS_POLL_MS = 200,
    WRONG_KEEP_S = 3600,
};

/* ---- the answer ---- */

/* deploy/fail2ban/merlion.conf depends on the event "login failed" and on the order of its fields. It must not ban a user whose
 * old device still polls a protocol that is off or lacks an app password, or anybody during an outage. */
static void login_log(const struct login *l)
{
    const struct login_request *r = l->request;
    const char *reason = login_outcome_name(l->outcome), *session = r->session ? r->session : "";
    if (l->outcome == LOGIN_UNCHECKED) {
        if (l->detail)
            log_event(LOG_INFO, "login deferred", LOG_S("account", l->user), LOG_B("client", r->client),
                      LOG_S("reason", l->detail), LOG_S("session", session));
    } else if (r->protocol_off || r->needs_app_password) {
        log_event(LOG_INFO, "login refused", LOG_S("account", l->user), LOG_B("client", r->client),
                  LOG_S("reason", l->detail ? l->detail : reason), LOG_S("session", session));
    } else if (l->detail) {
        log_event(LOG_INFO, "login failed", LOG_S("account", l->user), LOG_B("client", r->client),
                  LOG_S("reason", reason), LOG_S("session", session), LOG_S("detail", l->detail));
    } else {
        log_event(LOG_INFO, "login failed", LOG_S("account", l->user), LOG_B("client", r->client),
                  LOG_S("reason", reason), LOG_S("session", session));
    }
}

/* A web login is recorded when its second factor has passed, too. */
static void attempt_record(const struct login *l)
{
    const struct login_request *r = l->request;
    char client[64];
    struct credential c = l->credential;
    struct access_event e = {.act = r->status ? ACT_FAILED_LOGIN : ACT_LOGIN};
    if (!r->account || l->outcome == LOGIN_UNCHECKED || (!r->status && !r->protocol))
        return;
    c.account = r->account;
    e.text = slice_str(r->status ? login_outcome_name(l->outcome) : "");
    (void)snprintf(client, sizeof client, "%.*s", (int)r->client.n, (const char *)r->client.p);
    access_event_by(&e, &c, r->protocol ? r->protocol : LOGIN_WEB_SESSION, client);
    access_record(l->services, &e);
}

static void refusal_record(const struct services *s, const char *address, const char *client, enum login_refusal why,
                           enum login_outcome outcome)
{
    AUTO_VIEW v = nullptr;
    struct store_account a;
    struct access_event e = {.act = ACT_FAILED_LOGIN, .text = slice_str(login_outcome_name(outcome))};
    if (store_view_open(s->store, &v))
        return;
    if (store_account_find(v, slice_str(address), &a) == 0) {
        const struct credential c = {
            .kind = why == REFUSED_NETWORK ? CREDENTIAL_OAUTH_TOKEN : account_password_kind(v, &a), .account = a.id};
        access_event_by(&e, &c, LOGIN_WEB_SESSION, client);
        access_record(s, &e);
    }
}

void login_refusal_report(const struct services *s, const char *account, const char *client, enum login_refusal why,
                          const char *detail)
{
    static const enum login_outcome outcomes[] = {[REFUSED_CODE] = LOGIN_WRONG_CODE,
                                                  [REFUSED_CODE_THROTTLED] = LOGIN_THROTTLED,
                                                  [REFUSED_ID_TOKEN] = LOGIN_BAD_TOKEN,
                                                  [REFUSED_NETWORK] = LOGIN_WRONG_NETWORK};
    counter_add(s->login_counts->outcomes[outcomes[why]], 1);
    refusal_record(s, account, client, why, outcomes[why]);
    log_event(LOG_INFO, "login failed", LOG_S("account", account), LOG_S("client", client),
              LOG_S("reason", login_outcome_name(outcomes[why])), LOG_S("session", LOGIN_WEB_SESSION),
              LOG_S("detail", detail));
}

static void login_end(struct login *l, int status, enum login_outcome outcome)
{
    struct login_request *r = l->request;
    l->outcome = outcome;
    r->status = status;
    r->protocol_off = outcome == LOGIN_PROTOCOL_OFF || outcome == LOGIN_SUSPENDED;
    r->needs_app_password = outcome == LOGIN_APP_PASSWORD_REQUIRED;
    counter_add(l->services->login_counts->outcomes[outcome], 1);
    if (status)
        login_log(l);
    attempt_record(l);
    if (outcome == LOGIN_UNCHECKED && status != ERR_BUSY && status != ERR_STALE)
        request_count_failed(r->protocol ? r->protocol : "jmap", 0); /* a web login leads to webmail */
    mem_wipe(l->secret, l->secret_n);
    mem_free(l->secret);
    buf_close(&l->verifier);
    mem_free(l);
    r->done(r);
}

static void delay_ended(uv_handle_t *h)
{
    struct login *l = container_of((uv_timer_t *)h, struct login, timer);
    l->after_delay(l);
}

static void delay_due(uv_timer_t *t)
{
    uv_close((uv_handle_t *)t, delay_ended);
}

static void login_delay(struct login *l, int64_t ms, void (*then)(struct login *l))
{
    l->after_delay = then;
    uv_timer_init(&l->request->loop->uv, &l->timer);
    uv_timer_start(&l->timer, delay_due, (uint64_t)ms, 0);
}

/* The accounts of a domain vanish when it moves, also during a check. A client must not take that for a wrong password. */
static bool login_end_if_moved(struct login *l)
{
    struct store_view *v;
    struct slice domain = domain_part(slice_str(l->user));
    if (domain.n == 0 || store_view_open(l->services->store, &v))
        return false;
    bool has_moved = store_domain_is_elsewhere(v, domain);
    store_view_close(&v);
    if (has_moved) {
        l->detail = "the domain is in another cluster";
        login_end(l, ERR_STALE, LOGIN_UNCHECKED);
    }
    return has_moved;
}

static void refusal_due(struct login *l)
{
    if (!login_end_if_moved(l))
        login_end(l, l->status, l->outcome);
}

/* The answer waits, as how long it took would say too much. */
static void login_refuse(struct login *l, int status, enum login_outcome why)
{
    l->status = status;
    l->outcome = why;
    login_delay(l, guesses_answer_ms(l->begun_ms, clock_steady_ms()), refusal_due);
}

static uint32_t steady_s(void)
{
    return (uint32_t)(clock_steady_ms() / 1000);
}

bool login_was_rejected(const struct login *l)
{
    return known_table_get(l->services->wrong, l->proof.bytes, steady_s()) != 0;
}

/* The same wrong password again is no new guess: a device that nobody told of the new one does not keep its owner out. */
void login_reject(struct login *l, enum login_outcome why)
{
    if (login_was_rejected(l))
        guesses_back(l->services->guesses, &l->guess, clock_steady_ms());
    else
        known_table_put(l->services->wrong, l->proof.bytes, steady_s() + WRONG_KEEP_S, steady_s());
    login_refuse(l, why == LOGIN_THROTTLED ? ERR_BUSY : ERR_DENIED, l->unusable ? l->unusable : why);
}

void login_defer(struct login *l, int status)
{
    guesses_back(l->services->guesses, &l->guess, clock_steady_ms());
    if (l->credential.kind == CREDENTIAL_LOCAL_PASSWORD)
        login_end(l, status, LOGIN_UNCHECKED);
    else /* the delay paces clients that retry at once */
        login_refuse(l, status, LOGIN_UNCHECKED);
}

/* ---- a client outside the allowed networks ---- */

/* Gives the secret another name in the caches. Right and wrong passwords from outside then take the same steps, and the right one
 * is not remembered as wrong for other clients. */
static void proof_isolate(struct login *l)
{
    put_le64(l->proof.bytes, get_le64(l->proof.bytes) ^ (checksum64(l->request->client) | 2));
}

static struct network_refusal refusal_make(const struct login *l, bool verified)
{
    const struct login_request *r = l->request;
    struct network_refusal refusal = {.app_password =
                                          l->credential.kind == CREDENTIAL_APP_PASSWORD ? l->credential.version : 0,
                                      .verified = verified};
    (void)snprintf(refusal.scope, sizeof refusal.scope, "%s", network_scope_of(r->protocol));
    (void)snprintf(refusal.client, sizeof refusal.client, "%.*s", (int)r->client.n, (const char *)r->client.p);
    return refusal;
}

static void network_reject(struct login *l, bool verified)
{
    const struct login_request *r = l->request;
    if (!r->is_read_only && !login_was_rejected(l))
        network_refusal_record(l->services, login_home(l), r->account, refusal_make(l, verified));
    l->detail = verified ? "the credential is right" : NULL;
    login_reject(l, LOGIN_WRONG_NETWORK);
}

/* ---- the credential is right ---- */

static enum login_outcome outcome_of(struct login *l, enum admission verdict)
{
    switch (verdict) {
    case ADMITTED:
        return LOGIN_ACCEPTED;
    case DENIED_NETWORK:
        proof_isolate(l);
        return LOGIN_WRONG_NETWORK;
    case DENIED_SUSPENDED:
        return LOGIN_SUSPENDED;
    case DENIED_OTHER_PROTOCOL:
        l->detail = "app password is not for this protocol";
        return LOGIN_PROTOCOL_OFF;
    case DENIED_PROTOCOL_OFF:
        return LOGIN_PROTOCOL_OFF;
    case DENIED_APP_PASSWORD_REQUIRED:
        return LOGIN_APP_PASSWORD_REQUIRED;
    case DENIED_EXPIRED:
        return LOGIN_APP_PASSWORD_EXPIRED;
    case DENIED_REVOKED:
        if (l->credential.kind != CREDENTIAL_OAUTH_TOKEN)
            return LOGIN_CHANGED;
        l->detail = "the token was issued before the user's tokens were revoked";
        return LOGIN_BAD_TOKEN;
    default:
        return LOGIN_CHANGED;
    }
}

/* Checking and waiting take a while, in which the account may have been locked or have got another password. Who is barred
 * after this look is found among the sessions, as this is their thread (node/frontend/listener/visit.h). */
static enum login_outcome login_decide(struct login *l)
{
    struct login_request *r = l->request;
    struct credential *c = &l->credential;
    struct store_view *v;
    struct store_account a;
    if (store_view_open(l->services->store, &v))
        return LOGIN_UNCHECKED;
    if (store_account_get(v, r->account, &a) == 0) {
        snprintf(r->address, sizeof r->address, "%.*s", (int)a.address.n, (const char *)a.address.p);
        if (!l->user[0]) { /* only the token has named the account */
            snprintf(l->user, sizeof l->user, "%s", r->address);
            c->version = credential_version(v, &a, c->kind);
        }
    }
    c->account = r->account;
    c->client = r->client;
    enum admission verdict = credential_admit(v, c, r->protocol, replication_clock_ms(l->services->replication));
    store_view_close(&v);
    return outcome_of(l, verdict);
}

/* The account may have been locked on the other side. One record for each protocol and address: HTTP logs in with every request. */
static void read_only_login_audit(const struct login_request *r)
{
    char name[128];
    struct note n;
    const struct slice address = slice_str(r->address);
    (void)snprintf(name, sizeof name, "audited %s %.*s", r->protocol, (int)r->client.n, (const char *)r->client.p);
    if (local_attribute_replace(r->account, name, SLICE_LITERAL(""), SLICE_LITERAL("yes")) == ERR_CONFLICT)
        return;
    note_begin(&n, NOTE_ADMIN);
    n.source = note_key_text(NOTE_BY, address);
    note_text(&n, NOTE_BY, address);
    note_text(&n, NOTE_COMMAND, SLICE_LITERAL("login"));
    note_text(&n, NOTE_DOMAIN, domain_part(address));
    note_text(&n, NOTE_WORD, address);
    note_text(&n, NOTE_OPTION, SLICE_LITERAL("--protocol"));
    note_text(&n, NOTE_WORD, slice_str(r->protocol));
    note_text(&n, NOTE_OPTION, SLICE_LITERAL("--client"));
    note_text(&n, NOTE_WORD, r->client);
    note_text(&n, NOTE_OPTION, SLICE_LITERAL("--read-only"));
    trace_add(r->services->trace, &n);
}

static void login_record(const struct login *l)
{
    const struct login_request *r = l->request;
    if (r->is_read_only && r->protocol)
        read_only_login_audit(r);
    for (unsigned i = 0; r->protocol && i < ACTIVITY_PROTOCOLS; i++)
        if (strcmp(login_protocols[i].session, r->protocol) == 0) {
            struct activity_login login = activity_login_make(cluster_now_s(l->services), i, r->client);
            activity_table_login(logins_activity(l->services), r->account, &login);
        }
    if (l->credential.kind == CREDENTIAL_APP_PASSWORD)
        activity_table_use(logins_activity(l->services), r->account, l->credential.version, cluster_now_s(l->services));
}

/* The client gets the same answer, at the same moment, as for a wrong password. It has not guessed, though: it is usually the
 * user's own device, which will try again, so the password is cached as right. */
static void password_alone_refuse(struct login *l)
{
    guesses_back(l->services->guesses, &l->guess, clock_steady_ms());
    if (l->credential.kind == CREDENTIAL_LOCAL_PASSWORD)
        known_add(l->services->known, &l->proof, clock_steady_ms());
    if (!l->request->is_read_only)
        password_refusal_record(l->services, login_home(l), l->request->account, refusal_make(l, true));
    login_refuse(l, ERR_DENIED, LOGIN_APP_PASSWORD_REQUIRED);
}

static void login_start(struct login *l);

void login_accept(struct login *l)
{
    struct services *s = l->services;
    bool local = l->credential.kind == CREDENTIAL_LOCAL_PASSWORD;
    enum login_outcome outcome = l->unusable ? l->unusable : login_decide(l);
    if (outcome == LOGIN_WRONG_NETWORK) {
        network_reject(l, true);
        return;
    }
    if (outcome == LOGIN_APP_PASSWORD_REQUIRED) {
        password_alone_refuse(l);
        return;
    }
    if (outcome == LOGIN_BAD_TOKEN || outcome == LOGIN_APP_PASSWORD_EXPIRED) {
        login_reject(l, outcome);
        return;
    }
    guesses_right(s->guesses, &l->guess, clock_steady_ms());
    if (outcome == LOGIN_CHANGED && !l->restarted) { /* another login may have rehashed the same password */
        l->restarted = true;
        login_start(l);
        return;
    }
    if (outcome != LOGIN_ACCEPTED && outcome != LOGIN_SUSPENDED && outcome != LOGIN_PROTOCOL_OFF) {
        login_refuse(l, outcome == LOGIN_UNCHECKED ? ERR_UNAVAILABLE : ERR_DENIED, outcome);
        return;
    }
    if (local)
        known_add(s->known, &l->proof, clock_steady_ms());
    else if (l->token_cache_s)
        known_add_for(s->known, &l->proof, l->token_cache_s, clock_steady_ms());
    if (outcome == LOGIN_ACCEPTED) {
        l->request->proof = local ? l->proof : session_credential_pack(&l->credential);
        l->request->password_version = l->credential.version;
        logins_expiry_watch(s, (uint32_t)(l->credential.expires_ms / 1000));
        login_record(l);
    }
    login_end(l, outcome == LOGIN_ACCEPTED ? 0 : ERR_DENIED, outcome);
}

/* ---- tokens ---- */

/* A fast hash of all that a proof depends on. It is the proof of a token, which is too long for password_proof and needs no slow
 * hash. */
static struct login_proof secret_digest(const struct login *l)
{
    struct login_proof proof;
    struct body_hasher hasher = {0};
    uint64_t head[] = {l->request->account, l->guess.account, buf_len(&l->verifier)};
    body_hasher_feed(&hasher, slice_make(head, sizeof head));
    body_hasher_feed(&hasher, buf_slice(&l->verifier));
    body_hasher_feed(&hasher, login_secret(l));
    memcpy(proof.bytes, body_hasher_end(&hasher).b, sizeof proof.bytes);
    return proof;
}

static void token_checked(struct task *t)
{
    struct login *l = container_of(t, struct login, external.task);
    const struct credential_check *c = &l->external;
    uint64_t claimed = l->request->account;
    l->detail = c->status ? c->reason : NULL;
    if (c->status && c->status != ERR_DENIED) {
        login_defer(l, ERR_UNAVAILABLE);
    } else if (c->status || (claimed && c->account != claimed)) {
        login_reject(l, LOGIN_BAD_TOKEN);
    } else {
        l->token_cache_s = claimed ? c->cache_s : 0; /* the cache cannot name an account */
        l->credential.issued_ms = c->issued_s * 1000;
        l->request->token_expires_ms = claimed ? 0 : c->expires_s * 1000;
        l->request->account = c->account;
        login_accept(l);
    }
}

static void token_check(struct login *l)
{
    l->proof = secret_digest(l);
    if (l->unusable || l->secret_n == 0) {
        login_reject(l, LOGIN_BAD_TOKEN);
    } else if (l->request->account && known_has(l->services->known, &l->proof, clock_steady_ms())) {
        login_accept(l);
    } else {
        l->external = (struct credential_check){.task.run = token_checked,
                                                .home = login_home(l),
                                                .account = l->request->account,
                                                .secret = login_secret(l)};
        oidc_token_check(l->services->oidc, &l->external);
    }
}

/* ---- passwords ---- */

static struct login_proof password_proof_compute(const struct login *l)
{
    uint64_t whose = l->request->account ? l->request->account : l->guess.account | BACKEND_STRANGER;
    return password_proof(login_secret(l), whose, buf_slice(&l->verifier));
}

static void password_proof_make(struct login *l)
{
    struct login_memo *memo = l->request->memo;
    if (!memo) {
        l->proof = password_proof_compute(l);
        return;
    }
    struct login_proof input = secret_digest(l);
    if (CRYPTO_memcmp(&input, &memo->input, sizeof input) != 0)
        *memo = (struct login_memo){input, password_proof_compute(l)};
    l->proof = memo->proof;
    mem_wipe(&input, sizeof input);
}

/* False: the secret is none of the account's app passwords, and the login goes on. */
static bool app_password_check(struct login *l)
{
    struct store_view *v;
    struct app_passwords list;
    if (store_view_open(l->services->store, &v)) {
        login_defer(l, ERR_UNAVAILABLE);
        return true;
    }
    app_passwords_get(v, l->request->account, &list);
    store_view_close(&v);
    const struct app_password *p = app_passwords_match(&list, login_secret(l));
    if (!p)
        return false;
    /* For login_reject. A slow hash would protect nothing here. */
    memcpy(l->proof.bytes, p->hash.b, sizeof l->proof.bytes);
    if (l->unusable == LOGIN_WRONG_NETWORK)
        proof_isolate(l);
    l->credential = (struct credential){.kind = CREDENTIAL_APP_PASSWORD, .version = app_password_id(p)};
    if (l->unusable && l->unusable != LOGIN_WRONG_NETWORK)
        login_reject(l, l->unusable);
    else
        login_accept(l);
    return true;
}

/* The account's own password is checked even where app passwords are required, to tell the user's devices from guesses.
 * A local password may resemble an app password; a directory password may not. */
static void password_check(struct login *l)
{
    bool resembles = app_password_resembles(login_secret(l));
    if (resembles && l->request->protocol && app_password_check(l))
        return;
    password_proof_make(l);
    if (l->unusable == LOGIN_WRONG_NETWORK)
        proof_isolate(l);
    if (l->secret_n == 0) {
        l->proof.bytes[0] ^= 1;
        login_reject(l, LOGIN_WRONG_PASSWORD);
    } else if (l->credential.kind == CREDENTIAL_LOCAL_PASSWORD) {
        local_password_check(l);
    } else if (l->unusable == LOGIN_WRONG_NETWORK) { /* a bind could lock the directory account */
        network_reject(l, false);
    } else if (resembles || l->unusable || l->secret_n > PASSWORD_MAX) {
        l->detail = resembles ? "unknown app password" : NULL;
        login_reject(l, LOGIN_WRONG_PASSWORD);
    } else {
        directory_password_check(l);
    }
}

/* ---- its turn among guesses ---- */

static void login_admit(struct login *l)
{
    const struct login_request *r = l->request;
    int64_t now = clock_steady_ms();
    if (guesses_begin(l->services->guesses, &l->guess, now))
        (r->bearer ? token_check : password_check)(l);
    else if (!r->no_wait && now < l->give_up_ms && !(r->gone && atomic_load(r->gone)))
        login_delay(l, GUESS_POLL_MS, login_admit);
    else
        login_end(l, ERR_BUSY, LOGIN_THROTTLED);
}

/* ---- who it is ---- */

/* A change of a service's configuration changes the verifier, and so ends its cached logins. */
static void verifier_read(struct login *l, struct store_view *v, const struct store_account *a)
{
    struct credential *c = &l->credential;
    struct slice config = {0};
    struct slice history;
    if (!l->request->bearer && account_uses_directory(v, a, &config))
        c->kind = CREDENTIAL_DIRECTORY_PASSWORD;
    c->version = credential_version(v, a, c->kind);
    if (c->kind == CREDENTIAL_OAUTH_TOKEN) {
        buf_put_u64(&l->verifier, c->version);
        buf_append_slice(&l->verifier, a->address);
    } else if (c->kind == CREDENTIAL_DIRECTORY_PASSWORD) {
        (void)store_attribute_get(v, owner_account(a->id), SLICE_LITERAL(PASSWORD_HISTORY_ATTRIBUTE), &history);
        l->generation = password_history_generation(history);
        buf_put_u64(&l->verifier, checksum64(config));
        buf_put_u64(&l->verifier, directory_password_version(v, a->id));
    } else {
        buf_append_slice(&l->verifier, a->password);
    }
}

/* An unknown user goes the same way as a known one, with an empty hash: the work is the same. */
static void account_read(struct login *l, struct store_view *v)
{
    struct login_request *r = l->request;
    struct store_account a;
    bool nameless = r->bearer && !l->user[0];
    bool found = !nameless && directory_login_find(v, l->user, sizeof l->user,
                                                   replication_clock_ms(l->services->replication), &a) == 0;
    buf_clear(&l->verifier);
    l->token_cache_s = 0;
    l->credential = (struct credential){.kind = r->bearer ? CREDENTIAL_OAUTH_TOKEN : CREDENTIAL_LOCAL_PASSWORD};
    l->guess.account = nameless ? l->guess.network : checksum64(slice_str(l->user));
    l->unusable = found || nameless ? LOGIN_ACCEPTED : LOGIN_NO_USER;
    if (found && account_admit(v, &a, NULL) == DENIED_LOCKED)
        l->unusable = LOGIN_LOCKED;
    else if (found && !r->bearer && !account_allows_client(v, &a, network_scope_of(r->protocol), r->client))
        l->unusable = LOGIN_WRONG_NETWORK;
    r->account = found ? a.id : 0;
    if (found) {
        snprintf(r->address, sizeof r->address, "%.*s", (int)a.address.n, (const char *)a.address.p);
        verifier_read(l, v, &a);
    }
}

static void login_start(struct login *l)
{
    struct store_view *v;
    if (l->barrier.status || store_view_open(l->services->store, &v)) {
        login_end(l, ERR_UNAVAILABLE, LOGIN_UNCHECKED);
        return;
    }
    account_read(l, v);
    store_view_close(&v);
    if (l->unusable == LOGIN_NO_USER && login_end_if_moved(l))
        return;
    l->give_up_ms = clock_steady_ms() + GUESS_WAIT_MS;
    login_admit(l);
}

static void login_synced(struct task *t)
{
    login_start(container_of(t, struct login, barrier.task));
}

void login_check(struct login_request *r)
{
    struct login *l = mem_zalloc(sizeof *l);
    l->request = r;
    l->services = r->services;
    l->begun_ms = clock_steady_ms();
    (void)snprintf(l->user, sizeof l->user, "%.*s", (int)slice_first(r->user, sizeof l->user).n,
                   r->user.n ? (const char *)r->user.p : "");
    l->guess.network = client_network(r->client);
    l->guess.site = slice_find(r->client, ':') < r->client.n ? client_site(r->client) : 0;
    l->secret = mem_strndup(r->secret);
    l->secret_n = r->secret.n;
    l->barrier.task.run = login_synced;
    l->barrier.home = login_home(l);
    l->barrier.deadline_ms = l->begun_ms + l->services->write_wait_ms;
    l->barrier.for_client = true;
    if (r->is_read_only)
        task_post(l->barrier.home, &l->barrier.task);
    else
        replication_read(l->services->replication, &l->barrier);
}
