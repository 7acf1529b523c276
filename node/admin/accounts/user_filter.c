/* The filters of `user list`. Any thread. */
#include "node/admin/accounts/user_filter.h"

#include "node/admin/accounts/user_row.h"
#include "node/admin/common/account_fields.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/web_login.h"
#include "store/attribute_value.h"

enum { IDLE_DAYS_MAX = 3650 };

int user_filter_init(struct user_filter *f, const struct admin_request *request, int64_t now_ms, struct err_detail *e)
{
    uint64_t days = admin_arg_size(request, "idle");
    uint64_t percent = admin_arg_size(request, "full");

    if (admin_arg_given(request, "idle") && (days == 0 || days > IDLE_DAYS_MAX))
        return err_set(e, ERR_INVALID, "--idle must be 1 to %d days", IDLE_DAYS_MAX);
    if (admin_arg_given(request, "full") && (percent == 0 || percent > 100))
        return err_set(e, ERR_INVALID, "--full must be 1 to 100 percent");
    *f = (struct user_filter){
        .state = admin_arg_string(request, "state"),
        .kind = admin_arg_string(request, "kind"),
        .full_percent = percent,
        .idle_since_ms = days ? now_ms - (int64_t)days * ACTIVITY_DAY_S * 1000 : 0,
    };
    return 0;
}

bool user_filter_is_empty(const struct user_filter *f)
{
    return !f->state && !f->kind && !f->full_percent && !f->idle_since_ms;
}

static uint64_t last_login_of(struct slice activity_record, struct slice web_history)
{
    struct activity activity;
    struct activity_login web[WEB_HISTORY_MAX];
    (void)activity_decode(activity_record, &activity);
    uint32_t last = activity_last_login(&activity);
    return web_history_decode(web_history, web) > 0 && web[0].time > last ? web[0].time : last;
}

uint64_t user_last_login(struct store_view *v, uint64_t account)
{
    return last_login_of(attribute_value(v, owner_account(account), ACTIVITY_ATTRIBUTE),
                         attribute_value(v, owner_account(account), WEB_HISTORY_ATTRIBUTE));
}

uint64_t user_cursor_last_login(struct store_user_cursor *c, uint64_t account)
{
    struct slice activity = store_user_cursor_attribute(c, account, SLICE_LITERAL(ACTIVITY_ATTRIBUTE));
    return last_login_of(activity, store_user_cursor_attribute(c, account, SLICE_LITERAL(WEB_HISTORY_ATTRIBUTE)));
}

/* As account_kind_get. */
static enum account_kind kind_read(struct store_user_cursor *c, uint64_t account)
{
    if (store_user_cursor_attribute(c, account, SLICE_LITERAL(LEAVER_ATTRIBUTE)).n > 0)
        return KIND_LEAVER;
    return store_user_cursor_attribute(c, account, SLICE_LITERAL(SHARED_MAILBOX_ATTRIBUTE)).n > 0 ? KIND_SHARED
                                                                                                  : KIND_USER;
}

/* Rounded up, and without overflow. */
static uint64_t percent_of(uint64_t n, uint64_t percent)
{
    return n / 100 * percent + (n % 100 * percent + 99) / 100;
}

bool user_filter_matches(const struct user_filter *f, struct store_user_cursor *c, uint64_t account)
{
    struct store_user_summary user;

    if (user_filter_is_empty(f))
        return true;
    if (!store_user_cursor_summary(c, account, &user) ||
        (f->state && strcmp(f->state, admin_state_names[user.state]) != 0))
        return false;
    if (f->full_percent &&
        (user.quota_bytes == 0 || store_user_cursor_used(c, &user) < percent_of(user.quota_bytes, f->full_percent)))
        return false;
    if (f->idle_since_ms &&
        (user.created_ms > f->idle_since_ms || (int64_t)user_cursor_last_login(c, account) * 1000 > f->idle_since_ms))
        return false;
    return !f->kind || strcmp(f->kind, account_kind_name(kind_read(c, account))) == 0;
}
