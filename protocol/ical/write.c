/* Writes a tree of content lines (tree.h). Pure. */
#include "protocol/ical/internal.h"

enum { LINE_OCTETS = 75, UTF8_TAIL_MAX = 3 };

/* Folds between characters, and not after "=", which quoted-printable takes for a soft line break. */
static void folded_write(struct slice line, struct buf *out)
{
    for (size_t room = LINE_OCTETS; line.n > room; room = LINE_OCTETS - 1) {
        size_t n = room;
        while (n > room - UTF8_TAIL_MAX && (line.p[n] & 0xc0) == 0x80)
            n--;
        n -= line.p[n - 1] == '=';
        buf_append(out, line.p, n);
        buf_append_str(out, "\r\n ");
        line = slice_from(line, n);
    }
    buf_append_slice(out, line);
    buf_append_str(out, "\r\n");
}

static void line_write(const struct ical_node *node, struct buf *out)
{
    AUTO_BUF line = {};
    if (node->raw.n > 0) {
        buf_append_slice(out, node->raw);
        if (node->raw.p[node->raw.n - 1] != '\n' && node->value.n + node->name.n > 0)
            buf_append_str(out, "\r\n");
        return;
    }
    buf_append_slice(&line, node->group);
    buf_append_str(&line, node->group.n > 0 ? "." : "");
    buf_append_slice(&line, node->name);
    buf_append_slice(&line, node->params);
    buf_append_byte(&line, ':');
    buf_append_slice(&line, node->value);
    folded_write(buf_slice(&line), out);
}

void ical_write(const struct ical_node *node, struct buf *out)
{
    if (!node)
        return;
    if (node->kind != ICAL_NODE_COMPONENT || (node->raw.n > 0 && !node->is_unclosed)) {
        line_write(node, out);
        return;
    }
    bool is_root = !node->parent && node->name.n == 0;
    if (!is_root)
        line_write(&(struct ical_node){.name = slice_str("BEGIN"), .value = node->name, .raw = node->raw_begin}, out);
    for (const struct ical_node *child = node->first; child; child = child->next)
        ical_write(child, out);
    if (!is_root)
        line_write(&(struct ical_node){.name = slice_str("END"), .value = node->name, .raw = node->raw_end}, out);
}

struct slice ical_written(const struct ical_node *node)
{
    struct buf text = {0};
    ical_write(node, &text);
    return node ? arena_take(node->arena, &text) : slice_make(NULL, 0);
}
