#include "ctl/source/courier.h"

#include "base/mem.h"
#include "ctl/source/uidlist.h"

enum { NAMES_MAX = 1 << 16 };

void courier_keywords_init(struct courier_keywords *k, struct slice text)
{
    size_t cap = 0;
    *k = (struct courier_keywords){.rest = text};
    for (struct slice name = list_line_take(&k->rest); name.n; name = list_line_take(&k->rest)) {
        if (k->name_n == NAMES_MAX)
            continue;
        ARRAY_GROW(k->names, k->name_n, cap, 16);
        k->names[k->name_n++] = name;
    }
}

void courier_keywords_close(struct courier_keywords *k)
{
    mem_free(k->names);
    *k = (struct courier_keywords){0};
}

bool courier_keywords_next(struct courier_keywords *k, struct slice *file_r, struct slice *numbers_r)
{
    while (k->rest.n) {
        struct slice line = list_line_take(&k->rest);
        *file_r = slice_first(line, slice_find(line, ':'));
        *numbers_r = slice_from(line, file_r->n + 1);
        if (file_r->n && numbers_r->n)
            return true;
    }
    return false;
}

struct slice courier_keyword_take(const struct courier_keywords *k, struct slice *numbers)
{
    for (struct slice word = slice_word(numbers); word.n; word = slice_word(numbers)) {
        uint64_t n;
        if (slice_u64(word, NAMES_MAX, &n) == 0 && n < k->name_n)
            return k->names[n];
    }
    return slice_make(NULL, 0);
}

bool courier_uidl_next(struct slice *text, struct slice *file_r, struct buf *uidl)
{
    while (text->n) {
        struct slice line = list_line_take(text);
        *file_r = slice_word(&line);
        if (file_r->n == 0 || file_r->p[0] == '/')
            continue;
        slice_word(&line); /* the size */
        struct slice id = slice_word(&line), first = slice_first(id, slice_find(id, ':'));
        uint64_t uid = 0, validity = 0;
        buf_clear(uidl);
        if (slice_u64(first, UINT32_MAX, &uid) != 0 || uid == 0)
            buf_append_slice(uidl, maildir_base(*file_r));
        else if (slice_u64(slice_from(id, first.n + 1), UINT32_MAX, &validity) != 0 || validity == 0)
            buf_printf(uidl, "UID%u", (unsigned)uid);
        else
            buf_printf(uidl, "UID%u-%u", (unsigned)uid, (unsigned)validity);
        return true;
    }
    return false;
}
