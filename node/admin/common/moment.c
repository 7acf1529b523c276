/* --since and --until, alike wherever they are. */
#include "node/admin/common/moment.h"
#include "protocol/admin/duration.h"

#include <stdio.h>

bool admin_time(struct admin_call *c, const char *name, int64_t *ms_r)
{
    const char *text = admin_arg_string(&c->request, name);
    if (!text || past_time_parse(text, replication_trusted_ms(c->host->services->replication), ms_r) == 0)
        return true;
    char option[32];
    snprintf(option, sizeof option, "%s", name);
    for (char *p = option; (p = strchr(p, '_'));)
        *p = '-';
    return admin_refuse(
        c, ERR_INVALID, NULL,
        "--%s: invalid time %s: expected an age such as 4h or 2d, or a date such as \"2026-12-22 15:30\" "
        "or \"2026-12-22 23:30 +08:00\"",
        option, text);
}

bool admin_times(struct admin_call *c, int64_t *since_ms, int64_t *until_ms)
{
    if (!admin_time(c, "since", since_ms) || !admin_time(c, "until", until_ms))
        return false;
    if (*since_ms < *until_ms)
        return true;
    return admin_refuse(c, ERR_INVALID, NULL,
                        "the range from --since %s to --until %s is empty: --since must be the earlier time",
                        admin_arg_given(&c->request, "since") ? admin_arg_string(&c->request, "since") : "now",
                        admin_arg_given(&c->request, "until") ? admin_arg_string(&c->request, "until") : "now");
}
