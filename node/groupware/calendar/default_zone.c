/* The setting `time_zone` as a calendar's zone (default_zone.h). */
#include "node/groupware/calendar/default_zone.h"

#include "base/arena_take.h"
#include "node/core/settings/settings.h"

struct slice calendar_default_zone(struct store_view *v, struct arena *a)
{
    struct slice name = setting_value(v, SETTING_TIME_ZONE);
    struct buf text = {0};
    char offset[] = "+0000";
    if (name.n == 0 || slice_eq(name, SLICE_LITERAL("UTC")))
        return (struct slice){0};
    if (name.p[0] != '+' && name.p[0] != '-')
        return arena_copy(a, name);
    for (size_t i = 0, n = 0; i < name.n && offset[n]; i++)
        if (name.p[i] != ':')
            offset[n++] = (char)name.p[i];
    buf_printf(&text,
               "BEGIN:VCALENDAR\r\nBEGIN:VTIMEZONE\r\nTZID:Fixed\r\nBEGIN:STANDARD\r\nDTSTART:19700101T000000\r\n"
               "TZOFFSETFROM:%s\r\nTZOFFSETTO:%s\r\nEND:STANDARD\r\nEND:VTIMEZONE\r\nEND:VCALENDAR\r\n",
               offset, offset);
    return arena_take(a, &text);
}
