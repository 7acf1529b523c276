#include "protocol/mime/build.h"

static const struct mime_node *child_of(const struct mime_builder *b, const struct mime_node *n)
{
    return n->first_child ? &b->nodes[n->first_child] : NULL;
}

static void extra_encode(const struct mime_node *n, struct buf *out)
{
    mime_put_optional(out, n->md5);
    mime_put_optional(out, n->disposition);
    mime_put_number(out, n->disposition_param_n);
    buf_append_slice(out, n->disposition_params);
    mime_put_number(out, n->language_n);
    buf_append_slice(out, n->languages);
    mime_put_optional(out, n->location);
}

static void node_encode(const struct mime_builder *b, const struct mime_node *n, uint64_t parent_at, struct buf *out)
{
    bool named = n->id.p || n->description.p;
    bool extra = n->md5.p || n->disposition.p || n->language_n || n->location.p;
    buf_append_byte(out, (uint8_t)(n->kind | (named ? MIME_PART_NAMED : 0) | (extra ? MIME_PART_EXTRA : 0)));
    mime_put_number(out, n->header_at - parent_at);
    mime_put_number(out, n->header_n);
    mime_put_number(out, n->body_n);
    mime_put_number(out, n->lines);
    mime_put_string(out, n->type);
    mime_put_string(out, n->subtype);
    mime_put_string(out, n->encoding);
    mime_put_number(out, n->param_n);
    buf_append_slice(out, n->params);
    if (named) {
        mime_put_optional(out, n->id);
        mime_put_optional(out, n->description);
    }
    if (extra)
        extra_encode(n, out);
    if (n->kind == MIME_MULTIPART)
        mime_put_number(out, n->child_n);
    else if (n->kind == MIME_MESSAGE)
        mime_put_string(out, child_of(b, n)->envelope);
    for (uint32_t i = n->first_child; i != 0; i = b->nodes[i].next)
        node_encode(b, &b->nodes[i], n->body_at, out);
}

static void tree_encode(const struct mime_builder *b, struct buf *out)
{
    buf_append_byte(out, MIME_VERSION);
    mime_put_string(out, b->nodes[0].envelope);
    mime_put_string(out, b->threads);
    node_encode(b, &b->nodes[0], 0, out);
}

/* Nodes are in the order of the message: the first n stay. One that loses all its parts becomes opaque. */
static void nodes_keep(struct mime_builder *b, uint32_t n)
{
    b->n = n;
    for (struct mime_node *node = b->nodes; node < b->nodes + n; node++) {
        uint32_t *link = &node->first_child;
        for (node->child_n = 0; *link != 0 && *link < n; link = &b->nodes[*link].next)
            node->child_n++;
        *link = 0;
        if (node->kind != MIME_LEAF && node->child_n == 0)
            mime_content_reset(node, "application", "octet-stream");
    }
}

/* False: there is nothing more to leave out. */
static bool tree_shrink(struct mime_builder *b)
{
    struct mime_node *root = &b->nodes[0];
    if (b->n > 1) {
        nodes_keep(b, b->n * 3 / 4);
        return true;
    }
    bool any = root->param_n > 0 || root->disposition_param_n > 0; /* percent-encoding may have tripled them */
    root->param_n = root->disposition_param_n = 0;
    root->params = root->disposition_params = slice_make(NULL, 0);
    return any;
}

void mime_encode(struct mime_builder *b, uint64_t most, struct buf *out)
{
    size_t before = buf_len(out);
    do {
        buf_truncate(out, before);
        tree_encode(b, out);
    } while (buf_len(out) - before > most && tree_shrink(b));
}
