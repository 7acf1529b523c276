/* LIST with its selection and return options (RFC 9051 6.3.9, RFC 5258, RFC 5819, RFC 6154, RFC 8440), and LSUB (RFC 3501 6.3.9).
 */
#include "protocol/imap/list.h"

#include "protocol/imap/layout.h"

static bool take_select_options(struct imap_args *a, struct list *l)
{
    bool base = false;
    if (imap_args_try(a, ')'))
        return true;
    do {
        if (imap_args_word(a, "SUBSCRIBED"))
            base = l->want_subscribed = l->tell_subscribed = true;
        else if (imap_args_word(a, "SPECIAL-USE"))
            base = l->want_special = true;
        else if (imap_args_word(a, "RECURSIVEMATCH"))
            l->recursive = true;
        else if (!imap_args_word(a, "REMOTE")) /* there are none */
            return imap_args_fail(a, "Unknown selection option");
    } while (imap_args_try(a, ' '));
    if (l->recursive && !base)
        return imap_args_fail(a, "RECURSIVEMATCH requires another selection option");
    return imap_args_char(a, ')');
}

static bool take_return_options(struct imap *im, struct imap_args *a, struct list *l)
{
    imap_args_char(a, '(');
    if (imap_args_try(a, ')'))
        return true;
    do {
        if (imap_args_word(a, "SUBSCRIBED"))
            l->tell_subscribed = true;
        else if (imap_args_word(a, "CHILDREN") || imap_args_word(a, "SPECIAL-USE"))
            continue; /* they are always returned */
        else if (imap_args_word(a, "MYRIGHTS"))
            l->tell_rights = true;
        else if (!imap_args_word(a, "STATUS"))
            return imap_args_fail(a, "Unknown return option");
        else if (!imap_args_space(a) || !imap_status_items_parse(im, a, &l->status))
            return false;
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')');
}

/* What is no name in the session's encoding is the name of nothing: no mailbox has this octet. */
static struct slice pattern_read(struct imap *im, struct slice in)
{
    struct slice pattern;
    return imap_pattern_read(&im->arena, im->utf8, in, &pattern) == 0 ? pattern : SLICE_LITERAL("\1");
}

static bool take_pattern(struct imap *im, struct imap_args *a, struct list *l)
{
    struct slice in = imap_args_list_mailbox(a);
    if (a->error != NULL)
        return false;
    if (l->n == LIST_PATTERNS_MAX)
        return imap_args_over(a, LIST_PATTERNS_MAX, "patterns");
    AUTO_BUF whole = {};
    buf_append_slice(&whole, l->reference);
    buf_append_slice(&whole, pattern_read(im, in));
    if (buf_len(&whole) > 2 * IMAP_NAME_MAX)
        imap_args_over(a, 2 * IMAP_NAME_MAX, "bytes in a pattern");
    else
        l->patterns[l->n++] = imap_path_from_wire(im, buf_slice(&whole));
    return a->error == NULL;
}

static bool take_reference(struct imap *im, struct imap_args *a, struct list *l)
{
    struct slice in = imap_args_astring(a);
    imap_args_space(a);
    if (a->error != NULL)
        return false;
    l->reference = pattern_read(im, in);
    return true;
}

bool imap_list_parse(struct imap *im, struct imap_args *a)
{
    struct list *l = im->data = arena_alloc(&im->arena, sizeof *l);
    imap_args_space(a);
    if (imap_args_try(a, '(')) {
        l->extended = true;
        if (!take_select_options(a, l) || !imap_args_space(a))
            return false;
    }
    if (!take_reference(im, a, l))
        return false;
    if (imap_args_try(a, '(')) {
        l->extended = true;
        do {
            if (!take_pattern(im, a, l))
                return false;
        } while (imap_args_try(a, ' '));
        imap_args_char(a, ')');
    } else if (!take_pattern(im, a, l)) {
        return false;
    }
    if (!imap_args_try(a, ' '))
        return a->error == NULL;
    l->extended = true;
    if (!imap_args_word(a, "RETURN") || !imap_args_space(a))
        return imap_args_fail(a, "Expected RETURN");
    return take_return_options(im, a, l);
}

bool imap_lsub_parse(struct imap *im, struct imap_args *a)
{
    struct list *l = im->data = arena_alloc(&im->arena, sizeof *l);
    l->lsub = l->want_subscribed = l->recursive = true;
    return imap_args_space(a) && take_reference(im, a, l) && take_pattern(im, a, l);
}
