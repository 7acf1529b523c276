#include "node/transport/delivery/sieve/operator.h"

#include "base/domain_part.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "protocol/sieve/sieve.h"
#include "store/domain_place.h"

static bool is_outside(struct store_view *v, struct slice address)
{
    char domain[ADDRESS_TEXT_MAX];
    return store_domain_place(v, slice_str(address_ascii(domain_part_or_all(address), domain))) == DOMAIN_OUTSIDE;
}

const char *sieve_forward_denied(struct store_view *v, struct slice address)
{
    struct slice policy;
    if (store_setting_get(v, SLICE_LITERAL(SIEVE_REDIRECT_SETTING), &policy) != 0)
        return NULL;
    if (slice_ieq(policy, SLICE_LITERAL("none")))
        return "the administrator does not allow forwarding (" SIEVE_REDIRECT_SETTING ")";
    if (slice_ieq(policy, SLICE_LITERAL("local")) && is_outside(v, address))
        return "the administrator does not allow forwarding to outside domains (" SIEVE_REDIRECT_SETTING ")";
    return NULL;
}

unsigned sieve_redirects_max(struct store_view *v)
{
    return (unsigned)setting_number(v, SETTING_SIEVE_MAX_REDIRECTS, SIEVE_ACTIONS_MAX);
}

bool sieve_operator_vacation_active(const struct store_vacation *vacation, int64_t now_ms)
{
    return now_ms >= vacation->from_ms && (vacation->until_ms == 0 || now_ms < vacation->until_ms);
}

void sieve_operator_vacation_write(const struct store_vacation *vacation, struct buf *out)
{
    buf_append_str(out, "require [\"vacation\", \"vacation-seconds\"];\r\nvacation ");
    if (vacation->interval_s)
        buf_printf(out, ":seconds %u ", vacation->interval_s);
    if (vacation->subject.n) {
        buf_append_str(out, ":subject ");
        sieve_quote(out, vacation->subject);
        buf_append_byte(out, ' ');
    }
    sieve_quote(out, vacation->text);
    buf_append_str(out, ";\r\n");
}

void sieve_operator_forward_write(const struct store_forward *forward, struct buf *out)
{
    buf_append_str(out, "require \"copy\";\r\n");
    for (struct slice rest = forward->targets; rest.n > 0;) {
        struct slice target = slice_first(rest, slice_find(rest, 0));
        buf_append_str(out, forward->keep ? "redirect :copy " : "redirect ");
        sieve_quote(out, target);
        buf_append_str(out, ";\r\n");
        rest = slice_from(rest, target.n + 1);
    }
}
