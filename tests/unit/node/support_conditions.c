#include "tests/unit/node/support_conditions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

void conditions_expect(struct conditions *found, const char *codes)
{
    struct buf text = {};
    CONDITIONS_EACH(c, found)
        buf_printf(&text, "%s%s", c == found->list ? "" : " ", c->code_text);
    buf_append_byte(&text, 0);
    assert_string_equal((const char *)buf_slice(&text).p, codes);
    buf_close(&text);
    conditions_close(found);
}
