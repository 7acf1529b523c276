#include "node/transport/outbound/queue/deliver/stop.h"

#include "base/log.h"
#include "node/core/runtime/proposal.h"
#include "node/transport/outbound/from_domain.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "protocol/smtp/warning.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/binary.h"
#include "store/domains.h"
#include "store/grants.h"
#include "store/ownership.h"
#include "store/safe_defaults.h"
#include "store/sending_stop.h"

#include <inttypes.h>
#include <stdio.h>

constexpr int64_t CLAIM_MS = 10000; /* then the node that made the claim is taken for dead */
constexpr int64_t NOTICE_LIFETIME_MS = INT64_C(5) * 24 * 3600 * 1000;

enum step : uint8_t { CLAIM, LOCK, TELL_USER, TELL_ADMINISTRATORS, COMPLETE, REMOVE_MARK, END };

struct stop {
    struct stop_request request;
    struct proposal proposal;
    struct arena arena;
    char *user, *reason;
    struct letter letter;
    enum step step;
    bool is_resumed;
};

/* ---- the mark ---- */

/* False: there is nothing to propose. */
static bool mark_command(struct stop *s, struct store_view *v, Merlion__Command *c)
{
    char name[64], now[24];
    struct stop_mark old;
    AUTO_BUF value = {};
    const int64_t now_ms = replication_time_ms(s->request.services->replication);
    snprintf(name, sizeof name, STOP_MARK_PREFIX "%" PRIu64, s->request.account);
    snprintf(now, sizeof now, "%" PRId64, now_ms);
    const struct slice stored = attribute_value(v, owner_cluster(), name);
    const int64_t claimed_ms = stop_mark_decode(slice_str(name), stored, &old) ? old.claimed_ms : 0;
    if (s->step == CLAIM)
        s->is_resumed = claimed_ms != 0;
    if (s->step == CLAIM && claimed_ms > now_ms - CLAIM_MS)
        s->step = END;
    if (s->step == END || store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS)
        return false;
    if (s->step != REMOVE_MARK)
        stop_mark_encode(
            &(struct stop_mark){.claimed_ms = s->step == CLAIM ? now_ms : 0, .reason = slice_str(s->reason)}, &value);
    Merlion__AttributesSet *set = attributes_command(&s->arena, c);
    attribute_change_expect(
        &s->arena, attributes_command_add(&s->arena, set, owner_cluster(), slice_str(name), buf_slice(&value)), stored);
    if (s->step == COMPLETE) /* all that it has queued is older by now, so releasing that mail cannot stop it again */
        attributes_command_add(&s->arena, set, owner_account(s->request.account), SLICE_LITERAL(STOPPED_ATTRIBUTE),
                               slice_str(now));
    return true;
}

/* ---- the notices ---- */

static void user_text(const struct stop *s, const char *postmaster, struct buf *out)
{
    buf_printf(out,
               "Sending from your account has been suspended\n"
               "Your account %s cannot send mail, because\n%s.\n"
               "Its outgoing mail is on hold, and is not lost. You still receive mail.\n\n"
               "If you did not send that mail, someone else knows your password. Ask your\n"
               "administrator at once to secure the account, and change the password\n"
               "everywhere else you use it.\n\n"
               "If you did send it, correct your list of recipients or the message, and ask\n"
               "your administrator to release the account. Call them, or write from another\n"
               "address to %s.\n",
               s->user, s->reason, postmaster);
}

static void administrator_text(const struct stop *s, struct buf *out)
{
    buf_printf(
        out,
        "Sending has been suspended for a user\n"
        "The account %s cannot send mail, because\n%s.\n"
        "Its password may be stolen. Its outgoing mail is on hold. The user can still\n"
        "log in and receive mail, and has been notified.\n\n"
        "To see what it has sent:\n    mailctl trace %s\n    mailctl queue list --sender %s\n\n"
        "If the user did not send that mail, lock the account and end its credentials:\n    mailctl user secure %s\n\n"
        "If the mail is the user's own, allow sending and release it:\n    mailctl user resume %s\n\n"
        "Both actions are also on the user's page in the console.\n",
        s->user, s->reason, s->user, s->user, s->user, s->user);
}

struct administrators {
    struct store_view *view;
    struct letter *letter;
    struct slice domain_id;
};

static bool administrator_add(void *arg, struct slice name, struct slice grant)
{
    const struct administrators *search = arg;
    struct letter *l = search->letter;
    struct store_account a;
    const struct grant_scope scope = grant_scope_of(grant, search->domain_id);
    bool is_wanted = scope.has_domain && slice_eq(scope.role, SLICE_LITERAL("domain-administrator")) &&
                     store_account_get(search->view, role_key_account(name), &a) == 0 && account_logs_in(a.state);
    for (unsigned i = 0; is_wanted && i < l->account_n; i++)
        is_wanted = l->accounts[i] != a.id;
    if (is_wanted && l->account_n < RECIPIENT_ACCOUNTS_MAX)
        l->accounts[l->account_n++] = a.id;
    return true;
}

/* The domain's postmaster, and all of its administrators. False: there are none. */
static bool administrators_find(struct letter *l, struct store_view *v, const char *postmaster)
{
    const struct attribute_owner domain = owner_domain(address_domain(slice_str(postmaster)));
    struct administrators search = {v, l, attribute_value(v, domain, DOMAIN_ID_ATTRIBUTE)};
    if (!letter_to(l, v, slice_str(postmaster)))
        l->account_n = l->foreign.count = 0;
    if (search.domain_id.n > 0)
        store_attribute_each(v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), SLICE_LITERAL(""), administrator_add,
                             &search);
    return l->account_n + l->foreign.count > 0;
}

/* It goes straight into INBOX, past any script or forward that a thief has set. False: there is nobody to tell. */
static bool notice_command(struct stop *s, struct store_view *v, Merlion__Command *c)
{
    char from[FROM_DOMAIN_SIZE], postmaster[FROM_DOMAIN_SIZE + sizeof "postmaster@"];
    AUTO_BUF text = {};
    struct letter *l = &s->letter;
    letter_close(l);
    snprintf(postmaster, sizeof postmaster, "postmaster%s", strrchr(s->user, '@'));
    if (s->step == TELL_USER) {
        l->accounts[l->account_n++] = s->request.account;
        user_text(s, postmaster, &text);
    } else if (administrators_find(l, v, postmaster)) {
        administrator_text(s, &text);
    } else {
        return false;
    }
    l->id = "sending-stop";
    l->flags = QUEUE_NOTICE;
    l->lifetime_ms = NOTICE_LIFETIME_MS;
    l->now_ms = replication_clock_ms(s->request.services->replication);
    from_domain_for_notice(v, slice_str(s->user), s->request.hostname, from);
    letter_begin(l);
    warning_message_write(slice_str(s->step == TELL_USER ? s->user : postmaster), from, l->now_ms, buf_slice(&text),
                          &l->text);
    letter_end(l);
    c->op_case = MERLION__COMMAND__OP_DELIVER;
    c->deliver = letter_pack(l, true, &s->arena);
    return true;
}

/* ---- the steps ---- */

static bool lock_command(struct stop *s, Merlion__Command *c)
{
    Merlion__UserSet *u = c->user_set = PROTO_NEW(&s->arena, UserSet, user_set);
    u->address = s->user;
    u->has_locked = u->locked = u->keep_login = u->if_active = true;
    c->op_case = MERLION__COMMAND__OP_USER_SET;
    return true;
}

/* False: the step has nothing to propose. */
static bool step_command(struct stop *s, struct store_view *v, Merlion__Command *c)
{
    struct store_account a;
    if (s->step == REMOVE_MARK)
        return mark_command(s, v, c);
    if (store_account_get(v, s->request.account, &a) != 0)
        return false;
    s->user = arena_str(&s->arena, a.address);
    if (s->step == CLAIM || s->step == COMPLETE)
        return mark_command(s, v, c);
    return s->step == LOCK ? lock_command(s, c) : a.state == ACCOUNT_NO_SENDING && notice_command(s, v, c);
}

static enum step step_after(enum step step)
{
    return step < COMPLETE ? (enum step)(step + 1) : END;
}

static void steps_run(struct stop *s);

/* After a failure that leaves the mark claimed, the leader begins again. */
static void step_done(struct proposal *p, int status, const Merlion__Result *result)
{
    struct stop *s = container_of(p, struct stop, proposal);
    const bool is_notice = s->step == TELL_USER || s->step == TELL_ADMINISTRATORS;
    if (s->step == LOCK && status != ERR_CONFLICT)
        log_event(LOG_ERROR, "sender stopped", LOG_S("user", s->user), LOG_S("reason", s->reason),
                  LOG_E("status", status));
    if (is_notice && status)
        log_event(LOG_WARN, "notice lost", LOG_S("user", s->user), LOG_E("error", status));
    if (s->step == LOCK && status == ERR_CONFLICT) /* it is locked already */
        s->step = s->is_resumed ? TELL_USER : COMPLETE;
    else
        s->step = status == 0 || (is_notice && result) ? step_after(s->step) : END;
    steps_run(s);
}

static void steps_run(struct stop *s)
{
    const struct stop_request request = s->request;
    Merlion__Command c = MERLION__COMMAND__INIT;
    struct store_view *v;
    if (store_view_open(request.services->store, &v) == 0) {
        while (s->step != END && !step_command(s, v, &c))
            s->step = step_after(s->step);
        store_view_close(&v);
    }
    if (c.op_case != MERLION__COMMAND__OP__NOT_SET) {
        proposal_send(&s->proposal, request.services->replication, request.home, &c, 0, step_done);
        return;
    }
    letter_close(&s->letter);
    arena_close(&s->arena);
    mem_free(s);
    request.done(request.arg);
}

static struct stop *stop_new(const struct stop_request *request, enum step first)
{
    struct stop *s = mem_zalloc(sizeof *s);
    s->request = *request;
    s->reason = arena_str(&s->arena, request->reason);
    s->step = first;
    return s;
}

void stop_sending(const struct stop_request *request)
{
    steps_run(stop_new(request, CLAIM));
}

/* ---- upkeep ---- */

struct upkeep {
    struct stop_request request;
    struct store_view *view;
    struct stop *found;
};

static bool mark_see(void *arg, struct slice name, struct slice value)
{
    struct upkeep *u = arg;
    struct stop_mark m;
    struct store_account a;
    if (!stop_mark_decode(name, value, &m))
        return true;
    const bool exists = store_account_get(u->view, m.account, &a) == 0;
    u->request.account = m.account;
    u->request.reason = m.reason;
    if (!exists || (m.claimed_ms == 0 && a.state != ACCOUNT_NO_SENDING))
        u->found = stop_new(&u->request, REMOVE_MARK);
    else if (m.claimed_ms != 0 && m.claimed_ms <= replication_time_ms(u->request.services->replication) - CLAIM_MS &&
             store_domain_is_writable(u->view, address_domain(a.address)))
        u->found = stop_new(&u->request, CLAIM);
    return !u->found;
}

bool stop_upkeep(const struct stop_request *request)
{
    struct upkeep u = {.request = *request};
    if (store_view_open(request->services->store, &u.view) != 0)
        return false;
    store_attribute_each(u.view, owner_cluster(), SLICE_LITERAL(STOP_MARK_PREFIX), SLICE_LITERAL(""), mark_see, &u);
    store_view_close(&u.view);
    if (u.found)
        steps_run(u.found);
    return u.found != nullptr;
}
