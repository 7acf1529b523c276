/* Any message survives mbox quoting, and any name gives a path that stays inside the export. */
#include "ctl/export/file_names.h"
#include "ctl/export/mbox_quote.h"
#include "ctl/source/export_marks.h"
#include "ctl/source/mbox_text.h"
#include "base/utf8.h"
#include "tests/fuzz/fuzz.h"

#include <limits.h>

static void quoting_check(struct slice message)
{
    struct mbox_quoter q = {0};
    struct buf out = {0};
    mbox_quoter_feed(&q, slice_first(message, message.n / 2), &out);
    mbox_quoter_feed(&q, slice_from(message, message.n / 2), &out);
    bool is_exact = mbox_quoter_end(&q, &out);
    struct slice quoted = buf_slice(&out);
    ENSURE(quoted.p && !memmem(quoted.p, quoted.n, "\nFrom ", 6));
    buf_truncate(&out, buf_len(&out) - 1);
    mbox_text_unquote(&out);
    export_fields_unescape(&out);
    ENSURE(!is_exact || slice_eq(buf_slice(&out), message));
    buf_close(&out);
}

static void name_check(struct slice name)
{
    struct buf path = {0};
    maildir_path_write(name, &path);
    ENSURE(buf_len(&path) <= NAME_MAX && slice_find(buf_slice(&path), '/') == buf_len(&path));
    buf_close(&path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice in = slice_make(data, size), name = slice_first(in, 1000);
    quoting_check(in);
    if (utf8_valid(name))
        name_check(name);
    return 0;
}
