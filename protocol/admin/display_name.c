#include "protocol/admin/display_name.h"

#include "base/utf8.h"
#include "protocol/admin/invisible.h"

bool display_name_parse(struct slice given, struct slice *name_r)
{
    struct err_detail why;
    struct slice name = *name_r = invisible_trim(given);
    return name.n <= DISPLAY_NAME_MAX && utf8_valid(name) && slice_find(name, '\t') == name.n &&
           slice_find(name, '\n') == name.n && invisible_check(name, INVISIBLE_PROSE, "the name", &why) == 0;
}
