#include "node/admin/dates.h"

#include "base/json.h"
#include "node/core/settings/settings.h"
#include "protocol/admin/date.h"
#include "protocol/admin/tzif.h"

bool admin_date_localize(json_t *object, const char *name, bool is_last_day, struct slice zone)
{
    struct date d;
    struct tzif z;
    AUTO_BUF text = {};
    if (!date_read(json_get_text(object, name), &d) || d.has_offset)
        return true;
    if (!tzif_open(zone, &z))
        return false;
    const int64_t local_s = date_ms(&d, is_last_day) / 1000;
    buf_append_str(&text, json_get_text(object, name));
    date_offset_write(local_s - tzif_to_utc(&z, local_s), &text);
    json_object_set_new(object, name, admin_text(buf_slice(&text)));
    tzif_close(&z);
    return true;
}

bool admin_dates_localize(struct admin_call *c)
{
    const struct admin_request *r = &c->request;
    for (const struct admin_arg *a = r->verb->args; a < r->verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        if (!a->time || !date_read(json_get_text(r->args, a->name), &(struct date){}))
            continue;
        struct store_view *v = admin_view(c);
        if (!v)
            return false;
        const struct slice zone = json_get_slice(r->args, "time_zone");
        if (!admin_date_localize(r->args, a->name, a->last_day, zone.n ? zone : setting_value(v, SETTING_TIME_ZONE)))
            return admin_refuse(c, ERR_INVALID, "add an offset to the date, such as +08:00", ADMIN_ZONE_UNKNOWN);
    }
    return true;
}
