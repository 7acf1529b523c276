/* Recognizes an unquoted display name before the only address of a field (loose_name.h). Any thread. */
#include "protocol/mime/loose_name.h"

#include "base/text.h"

static bool is_separator(uint8_t c)
{
    return c == ',' || c == ';';
}

/* `Jo @ Home` is a name. `jo@home` and `jo @ home.example` are addresses, because RFC 5322 allows blanks around the "@". */
static bool has_address(struct slice name)
{
    /* An address literal, an encoded word, and the dots of RFC 3490 3.1. */
    static const char *const domain_marks[] = {"[", "=?", ".", "\xe3\x80\x82", "\xef\xbc\x8e", "\xef\xbd\xa1"};

    for (size_t i = slice_find(name, '@'); i < name.n; i++) {
        if (name.p[i] == '@' && (i == 0 || name.p[i - 1] != ' ' || (i + 1 < name.n && name.p[i + 1] != ' ')))
            return true;
        for (size_t k = 0; k < sizeof(domain_marks) / sizeof(domain_marks[0]); k++)
            if (slice_istarts(slice_from(name, i), slice_str(domain_marks[k])))
                return true;
    }
    return false;
}

/* False also if a quote or a comment stays open, which would hide the address from other readers. */
static bool needs_quotes(struct slice name)
{
    bool quoted = false, has_special = false;
    size_t depth = 0;

    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        if (c == '\\' && (quoted || depth > 0))
            i++;
        else if (c == '"' && depth == 0)
            quoted = !quoted;
        else if (c == '(' && !quoted)
            depth++;
        else if (c == ')' && depth > 0)
            depth--;
        else if (!quoted && depth == 0)
            has_special |= is_separator(c) || c == ')' || c == '@';
    }
    return has_special && !quoted && depth == 0;
}

size_t loose_name_length(struct slice value)
{
    size_t bracket = slice_find(value, '<');
    struct slice name = slice_trim(slice_first(value, bracket)), address = slice_trim(slice_from(value, bracket + 1));

    if (name.n == 0 || slice_find(address, '>') + 1 != address.n || slice_has(address, '<') || slice_has(name, '>'))
        return 0;
    bool is_list = is_separator(name.p[0]) || is_separator(name.p[name.n - 1]);
    bool has_group = slice_has(name, ':') && slice_has(name, ';');
    return !is_list && !has_group && needs_quotes(name) && !has_address(name) ? bracket : 0;
}

void loose_name_read(struct slice name, struct buf *out)
{
    bool quoted = false, after_space = true;

    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        if (c == '"') {
            quoted = !quoted;
            continue;
        }
        if (c == '\\' && quoted && i + 1 < name.n)
            c = name.p[++i];
        bool is_space = c <= ' ' || c == 0x7f;
        if (!is_space || !after_space)
            buf_append_byte(out, is_space ? ' ' : c);
        after_space = is_space;
    }
}
