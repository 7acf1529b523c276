/* The Session resource (RFC 8620 section 2), and the capabilities that it lists. On the request's coroutine. */
#include "base/percent.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/mailbox.h"
#include "node/frontend/jmap/push.h"
#include "protocol/jmap/compose.h"
#include "protocol/jmap/query.h"

/* ---- capabilities ---- */

static json_t *core_describe(struct jmap_context *x)
{
    json_t *collations = json_array();
    for (unsigned i = 0; i < JMAP_COLLATIONS; i++)
        json_array_append_new(collations, json_string(jmap_collation_names[i]));
    return json_pack("{s:I, s:i, s:i, s:i, s:i, s:i, s:i, s:o}", "maxSizeUpload",
                     (json_int_t)x->server->frontend.limits->message_max, "maxConcurrentUpload", JMAP_UPLOADS_MAX,
                     "maxSizeRequest", JMAP_REQUEST_BYTES_MAX, "maxConcurrentRequests", JMAP_REQUESTS_MAX,
                     "maxCallsInRequest", JMAP_CALLS_MAX, "maxObjectsInGet", JMAP_GET_MAX, "maxObjectsInSet",
                     JMAP_SET_MAX, "collationAlgorithms", collations);
}

static json_t *email_sorts(void)
{
    json_t *names = json_array();
    for (const struct jmap_method *m = jmap_methods; m->name; m++)
        for (size_t i = 0; strcmp(m->name, "Email/query") == 0 && m->type->sorts[i]; i++)
            json_array_append_new(names, json_string(m->type->sorts[i]));
    return names;
}

static bool rights_take(void *arg, struct slice, const struct store_sharing *s)
{
    struct store_sharing *wanted = arg;
    if (s->account == wanted->account && s->member_id == wanted->member_id)
        wanted->rights = s->rights;
    return false;
}

/* As in IMAP, a member needs the right in the whole account. */
static bool may_create_top_level(struct jmap_context *x, uint64_t account)
{
    struct store_sharing share = {.account = account, .member_id = x->request.credential.account};
    struct store_sharing before = {.account = account, .member_id = share.member_id - 1};
    if (account == share.member_id)
        return true;
    store_share_each(x->request.view, account, &before, rights_take, &share);
    return share.rights & STORE_RIGHT_CREATE;
}

/* RFC 8621 section 1.3.1. */
static json_t *mail_describe(struct jmap_context *x, uint64_t account)
{
    return json_pack("{s:i, s:i, s:i, s:I, s:o, s:b}", "maxMailboxesPerEmail", EMAIL_MAILBOXES_MAX, "maxMailboxDepth",
                     NAME_LEVELS_MAX, "maxSizeMailboxName", JMAP_MAILBOX_NAME_MAX, "maxSizeAttachmentsPerEmail",
                     (json_int_t)jmap_attachments_max(x->server->frontend.limits->message_max), "emailQuerySortOptions",
                     email_sorts(), "mayCreateTopLevelMailbox", may_create_top_level(x, account));
}

static json_t *submission_describe(struct jmap_context *x, uint64_t)
{
    return jmap_submission_describe(x->server->frontend.limits,
                                    replication_trusted_ms(x->request.worker->services->replication));
}

static json_t *principals_describe(struct jmap_context *x, uint64_t account)
{
    return json_pack("{s:o}", "currentUserPrincipalId", jmap_account_json(x->request.view, account));
}

static json_t *vapid_describe(struct jmap_context *x)
{
    return push_vapid_describe(x->request.worker->services);
}

static const struct capability {
    const char *urn;
    /* The values in `capabilities` and in `accountCapabilities`. NULL: an empty object. */
    json_t *(*describe)(struct jmap_context *x);
    json_t *(*describe_account)(struct jmap_context *x, uint64_t account);
    bool is_shared;
} capabilities[JMAP_CAPABILITIES] = {
    [JMAP_CORE] = {"urn:ietf:params:jmap:core", core_describe, NULL, true},
    [JMAP_MAIL] = {"urn:ietf:params:jmap:mail", NULL, mail_describe, true},
    [JMAP_SUBMISSION] = {"urn:ietf:params:jmap:submission", NULL, submission_describe, false},
    [JMAP_VACATION] = {"urn:ietf:params:jmap:vacationresponse", NULL, NULL, false},
    [JMAP_QUOTA] = {"urn:ietf:params:jmap:quota", NULL, NULL, false},
    [JMAP_PRINCIPALS] = {"urn:ietf:params:jmap:principals", NULL, principals_describe, false},
    [JMAP_UNSUBSCRIBE] = {"https://merlion.invalid/jmap/unsubscribe", NULL, NULL, true},
    [JMAP_VERDICT] = {"https://merlion.invalid/jmap/verdict", NULL, NULL, true},
    [JMAP_SNOOZE] = {"https://merlion.invalid/jmap/snooze", NULL, NULL, false},
    [JMAP_THREADS] = {"https://merlion.invalid/jmap/threads", NULL, NULL, true},
    [JMAP_PREFERENCES] = {"https://merlion.invalid/jmap/preferences", NULL, NULL, false},
    [JMAP_VAPID] = {"urn:ietf:params:jmap:webpush-vapid", vapid_describe, NULL, false},
};

static bool is_advertised(struct jmap_context *x, const struct capability *c)
{
    return c != &capabilities[JMAP_VAPID] || push_vapid_is_offered(x->request.view);
}

enum jmap_capability jmap_capability_find(const char *urn)
{
    for (unsigned i = 0; i < JMAP_CAPABILITIES; i++)
        if (strcmp(capabilities[i].urn, urn) == 0)
            return i;
    return JMAP_CAPABILITIES;
}

bool jmap_capability_is_shared(enum jmap_capability capability)
{
    return capabilities[capability].is_shared;
}

/* ---- the state ---- */

struct digest {
    uint64_t user;
    struct buf *text;
};

static bool share_digest(void *arg, struct slice address, const struct store_sharing *s)
{
    struct digest *d = arg;
    if (s->member_id == d->user) {
        buf_put_bytes(d->text, address);
        buf_put_u32(d->text, s->rights);
    }
    return true;
}

/* It is the same on nodes of one release and configuration, so a client that changes nodes need not fetch the session. */
json_t *jmap_session_state(struct jmap_context *x)
{
    AUTO_BUF text = {};
    buf_put_u64(&text, x->request.credential.account);
    buf_put_bytes(&text, slice_str(x->request.address));
    buf_append_str(&text, MERLION_VERSION);
    buf_put_u64(&text, x->server->frontend.limits->message_max);
    buf_put_u64(&text, push_vapid_is_offered(x->request.view) ? push_vapid_key_id(x->request.worker->services) : 0);
    store_share_each(x->request.view, x->request.credential.account, NULL, share_digest,
                     &(struct digest){x->request.credential.account, &text});
    jmap_accounts_list(x->request.view, x->request.credential.account, &text);
    return json_sprintf("%llx", (unsigned long long)checksum64(buf_slice(&text)));
}

/* ---- accounts ---- */

struct rights_scan {
    struct jmap_context *context;
    bool may_write;
};

static bool rights_add(void *arg, const struct store_mailbox *m)
{
    const uint32_t reading = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | STORE_RIGHT_POST;
    struct rights_scan *scan = arg;
    struct store_mailbox seen;
    struct arena arena = {0};
    scan->may_write =
        m->id && store_visible_get(scan->context->request.view, &arena, m->id, &seen) == 0 && (seen.rights & ~reading);
    arena_close(&arena);
    return !scan->may_write && jmap_yield(&scan->context->call);
}

json_t *jmap_account_describe(struct jmap_context *x, const struct store_account *a)
{
    bool is_own = a->id == x->request.credential.account;
    struct rights_scan scan = {x, is_own};
    json_t *described = json_object();
    if (!is_own)
        store_mailbox_each(x->request.view, a->id, rights_add, &scan);
    for (unsigned i = 0; i < JMAP_CAPABILITIES; i++) {
        const struct capability *c = &capabilities[i];
        if ((is_own || c->is_shared) && i != JMAP_VAPID && is_advertised(x, c))
            json_object_set_new(described, c->urn, c->describe_account ? c->describe_account(x, a->id) : json_object());
    }
    return json_pack("{s:o, s:b, s:b, s:o}", "name", jmap_text(a->address), "isPersonal", is_own, "isReadOnly",
                     !scan.may_write, "accountCapabilities", described);
}

static json_t *accounts_describe(struct jmap_context *x)
{
    AUTO_BUF list = {};
    struct store_account a;
    char id[JMAP_ID_SIZE];
    json_t *accounts = json_object();
    jmap_accounts_list(x->request.view, x->request.credential.account, &list);
    for (struct reader r = {.in = buf_slice(&list)}; r.in.n > 0;)
        if (store_account_get(x->request.view, read_u64(&r), &a) == 0)
            json_object_set_new(accounts, jmap_account_id(x->request.view, a.id, id), jmap_account_describe(x, &a));
    return accounts;
}

/* ---- the resource ---- */

/* The URLs have the host that the client has asked for, so they lead through the same load balancer. */
static bool urls_add(struct jmap_context *x, json_t *session)
{
    static const char *const urls[][2] = {
        {"apiUrl", JMAP_API_PATH},
        {"uploadUrl", JMAP_UPLOAD_PATH "{accountId}/"},
        {"downloadUrl", JMAP_DOWNLOAD_PATH "{accountId}/{blobId}/{name}?type={type}"},
        {"eventSourceUrl", JMAP_EVENTS_PATH "?types={types}&closeafter={closeafter}&ping={ping}"},
    };
    const char *host = arena_str(&x->call.arena, http_call_header(x->request.http, "Host"));
    bool is_https = x->request.http->tls ||
                    slice_ieq(http_call_header(x->request.http, "X-Forwarded-Proto"), SLICE_LITERAL("https"));
    if (!host[0] || host[strspn(host, PERCENT_UNRESERVED ":[]")])
        return false;
    for (size_t i = 0; i < sizeof urls / sizeof *urls; i++)
        json_object_set_new(session, urls[i][0], json_sprintf("http%s://%s%s", is_https ? "s" : "", host, urls[i][1]));
    return true;
}

void jmap_session_serve(struct jmap_context *x)
{
    json_t *described = json_object(), *primary = json_object();
    (void)request_view_renew(&x->request);
    for (unsigned i = 0; i < JMAP_CAPABILITIES; i++) {
        const struct capability *c = &capabilities[i];
        if (!is_advertised(x, c))
            continue;
        json_object_set_new(described, c->urn, c->describe ? c->describe(x) : json_object());
        if (i != JMAP_CORE && i != JMAP_VAPID)
            json_object_set_new(primary, c->urn, jmap_account_json(x->request.view, x->request.credential.account));
    }
    json_auto_t *session = json_pack("{s:o, s:o, s:o, s:o, s:o}", "capabilities", described, "accounts",
                                     accounts_describe(x), "primaryAccounts", primary, "username",
                                     jmap_text(slice_str(x->request.address)), "state", jmap_session_state(x));
    if (jmap_failed(&x->call))
        jmap_reply_error(x, 503, "the session cannot be read now; try again");
    else if (!urls_add(x, session))
        jmap_reply_error(x, 400, "the Host field is missing or malformed");
    else
        jmap_reply(x, 200, json_incref(session));
}
