/* What another server left or says, as mailctl import reads it: whatever it is, reading ends, and stays within it. */
#include "ctl/accounts.h"
#include "ctl/source/courier.h"
#include "ctl/source/emlx.h"
#include "ctl/source/reply.h"
#include "ctl/source/uidlist.h"
#include "protocol/admin/uidl.h"
#include "tests/fuzz/fuzz.h"

static void uidlist_fuzz(struct slice in)
{
    struct uidlist u;
    struct uidlist_entry e;
    struct buf uidl = {0};
    for (bool more = uidlist_begin(&u, in); more && uidlist_next(&u, &e);) {
        ENSURE(e.uid > 0 && e.file.n > 0 && e.file.p >= in.p && e.file.p + e.file.n <= in.p + in.n);
        buf_clear(&uidl);
        uidl_expand(u.uidl_format, e.uid, u.uidvalidity, e.file, &uidl);
    }
    buf_close(&uidl);
}

static void names_fuzz(struct slice in)
{
    struct slice keywords[UIDLIST_KEYWORDS];
    struct subscriptions s;
    struct buf name = {0};
    char *text = mem_strndup(in);
    keywords_parse(in, keywords);
    subscriptions_begin(&s, in);
    while (subscriptions_next(&s, &name))
        ENSURE(buf_len(&name) <= in.n);
    ENSURE(maildir_name_parse(text).base.n <= in.n);
    buf_close(&name);
    mem_free(text);
}

static void client_fuzz(struct slice in)
{
    struct courier_keywords keywords;
    struct emlx emlx;
    struct buf uidl = {0};
    struct slice file, numbers;
    courier_keywords_init(&keywords, in);
    while (courier_keywords_next(&keywords, &file, &numbers))
        while (numbers.n)
            ENSURE(courier_keyword_take(&keywords, &numbers).n < in.n);
    courier_keywords_close(&keywords);
    for (struct slice rest = in; courier_uidl_next(&rest, &file, &uidl);)
        ENSURE(file.n > 0);
    buf_close(&uidl);
    ENSURE(!emlx_parse(in, &emlx) || emlx.message.n < in.n);
}

static void reply_fuzz(struct slice in)
{
    struct arena a = {0};
    struct reply r = {in, &a};
    for (size_t before = in.n + 1; r.in.n && r.in.n < before;) {
        before = r.in.n;
        if (!reply_char(&r, '(') && !reply_char(&r, ')') && reply_number(&r) == 0)
            reply_skip(&r);
    }
    r.in = in;
    reply_skip(&r);
    arena_close(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const struct moving otherwise = {.from = "/%d/%n", .login = "%u"};
    struct accounts accounts = {0};
    struct err_detail e;
    struct slice in = slice_make(data, n);
    uidlist_fuzz(in);
    names_fuzz(in);
    client_fuzz(in);
    reply_fuzz(in);
    accounts_parse(&accounts, in, &otherwise, &e);
    accounts_close(&accounts);
    return 0;
}
