/* Builds and reads the tree of xml.h. Pure. */
#include "base/err.h"
#include "protocol/dav/xml.h"

#include <expat.h>
#include <stdio.h>

enum { SEPARATOR = '\n' }; /* between a namespace and a local name, in Expat's names */

static const struct {
    const char *uri, *prefix;
} namespaces[] = {
    {"DAV:", "D"},
    {"urn:ietf:params:xml:ns:caldav", "C"},
    {"urn:ietf:params:xml:ns:carddav", "CR"},
    {"http://calendarserver.org/ns/", "CS"},
    {"http://apple.com/ns/ical/", "A"},
    {"http://www.w3.org/XML/1998/namespace", "xml"},
};

static bool name_format(struct slice uri, struct slice local, char name_r[XML_NAME_SIZE])
{
    for (size_t i = 0; i < sizeof namespaces / sizeof *namespaces; i++)
        if (slice_eq(uri, slice_str(namespaces[i].uri)))
            return snprintf(name_r, XML_NAME_SIZE, "%s:%.*s", namespaces[i].prefix, (int)local.n,
                            (const char *)local.p) <= XML_NAME_MAX;
    return snprintf(name_r, XML_NAME_SIZE, "{%.*s}%.*s", (int)uri.n, (const char *)uri.p, (int)local.n,
                    (const char *)local.p) <= XML_NAME_MAX;
}

bool xml_name_shorten(struct slice expanded, char name_r[XML_NAME_SIZE])
{
    const uint8_t *brace = expanded.n && expanded.p[0] == '{' ? memrchr(expanded.p, '}', expanded.n) : NULL;
    size_t at = brace ? (size_t)(brace - expanded.p) : 0;
    return brace && name_format(slice_make(expanded.p + 1, at - 1), slice_from(expanded, at + 1), name_r);
}

struct slice xml_name_expand(const char *name, char text_r[XML_NAME_SIZE])
{
    struct slice prefix = slice_make(name, strcspn(name, ":"));
    for (size_t i = 0; i < sizeof namespaces / sizeof *namespaces; i++)
        if (slice_eq(prefix, slice_str(namespaces[i].prefix))) {
            snprintf(text_r, XML_NAME_SIZE, "{%s}%s", namespaces[i].uri, name + prefix.n + 1);
            return slice_str(text_r);
        }
    return slice_str(name);
}

/* ---- parsing ---- */

struct parser {
    XML_Parser expat;
    struct arena *arena;
    struct xml_node *open[XML_DEPTH_MAX + 1]; /* open[0] stands for the document */
    struct xml_node *previous;                /* the last complete child of the innermost open element */
    unsigned depth;
    size_t nodes, nodes_max;
    struct buf text;
    int status;
};

static void stop(struct parser *p, int status)
{
    p->status = status;
    XML_StopParser(p->expat, XML_FALSE);
}

static const char *name_make(struct parser *p, const char *expanded, bool is_attribute)
{
    char name[XML_NAME_SIZE];
    const char *separator = strrchr(expanded, SEPARATOR), *local = separator ? separator + 1 : expanded;
    struct slice uri = slice_make(expanded, separator ? (size_t)(separator - expanded) : 0);
    if (!name_format(uri, slice_str(local), name) || ++p->nodes > p->nodes_max)
        stop(p, ERR_TOOBIG);
    return arena_str(p->arena, slice_str(is_attribute && !separator ? local : name));
}

static void text_end(struct parser *p)
{
    if (buf_len(&p->text))
        *(p->previous ? &p->previous->tail : &p->open[p->depth]->text) = arena_copy(p->arena, buf_slice(&p->text));
    buf_clear(&p->text);
}

static const char **attributes_copy(struct parser *p, const char **attributes)
{
    size_t n = 0;
    while (attributes[n])
        n += 2;
    const char **copy = arena_alloc(p->arena, (n + 1) * sizeof *copy);
    for (size_t i = 0; i < n && !p->status; i += 2) {
        copy[i] = name_make(p, attributes[i], true);
        copy[i + 1] = arena_str(p->arena, slice_str(attributes[i + 1]));
    }
    return copy;
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    struct parser *p = arg;
    if (p->depth == XML_DEPTH_MAX)
        stop(p, ERR_TOOBIG);
    if (p->status)
        return;
    text_end(p);
    struct xml_node *node = arena_alloc(p->arena, sizeof *node);
    node->name = name_make(p, name, false);
    node->attributes = attributes_copy(p, attributes);
    *(p->previous ? &p->previous->next : &p->open[p->depth]->children) = node;
    p->open[++p->depth] = node;
    p->previous = NULL;
}

static void on_end(void *arg, const char *)
{
    struct parser *p = arg;
    if (p->status)
        return;
    text_end(p);
    p->previous = p->open[p->depth--];
}

static void on_text(void *arg, const char *text, int n)
{
    buf_append(&((struct parser *)arg)->text, text, (size_t)n);
}

static void on_doctype(void *arg, const char *, const char *, const char *, int)
{
    stop(arg, ERR_PROTOCOL);
}

/* Expat copies a namespace into the name of each attribute, before any handler could object. A start tag has no "<" within it, so
 * its quotes bound its attributes, and its length bounds the namespaces that it declares. */
static bool has_costly_tag(struct slice document)
{
    enum { COPIED_BYTES_MAX = 4 << 20 };
    size_t values = 0, bytes = 0; /* 0 bytes: outside a tag */
    uint8_t quote = 0;
    for (size_t i = 0; i < document.n && values * bytes <= COPIED_BYTES_MAX; i++) {
        uint8_t c = document.p[i];
        if (c == '<' || (c == '>' && !quote)) {
            values = quote = 0;
            bytes = c == '<' && i + 1 < document.n && document.p[i + 1] != '!';
        } else if (bytes) {
            bytes++;
            if (quote ? c == quote : c == '"' || c == '\'') {
                values += !quote;
                quote = quote ? 0 : c;
            }
        }
    }
    return values * bytes > COPIED_BYTES_MAX;
}

static void on_namespace(void *arg, const char *, const char *uri)
{
    struct parser *p = arg;
    if (slice_str(uri).n > XML_NAME_MAX)
        stop(p, ERR_TOOBIG);
}

static int parse(struct slice document, size_t scale, struct arena *arena, const struct xml_node **root_r)
{
    struct xml_node top = {0};
    *root_r = NULL;
    if (document.n > scale * XML_BYTES_MAX || has_costly_tag(document))
        return ERR_TOOBIG;
    if (slice_find(document, 0) < document.n) /* UTF-16, in which other characters contain the byte of "<" */
        return ERR_PROTOCOL;
    struct parser p = {.expat = XML_ParserCreateNS(NULL, SEPARATOR),
                       .arena = arena,
                       .open = {&top},
                       .nodes_max = scale * XML_NODES_MAX};
    if (!p.expat)
        mem_lacking(0);
    XML_SetUserData(p.expat, &p);
    XML_SetElementHandler(p.expat, on_start, on_end);
    XML_SetCharacterDataHandler(p.expat, on_text);
    XML_SetStartDoctypeDeclHandler(p.expat, on_doctype);
    XML_SetStartNamespaceDeclHandler(p.expat, on_namespace);
    if (XML_Parse(p.expat, (const char *)document.p, (int)document.n, XML_TRUE) != XML_STATUS_OK && !p.status)
        p.status = ERR_PROTOCOL;
    XML_ParserFree(p.expat);
    buf_close(&p.text);
    if (!p.status)
        *root_r = top.children;
    return p.status;
}

int xml_parse(struct slice document, struct arena *arena, const struct xml_node **root_r)
{
    return parse(document, 1, arena, root_r);
}

int xml_parse_response(struct slice document, struct arena *arena, const struct xml_node **root_r)
{
    return parse(document, 20, arena, root_r);
}

/* ---- reading the tree ---- */

bool xml_is(const struct xml_node *node, const char *name)
{
    return node && (!name || strcmp(node->name, name) == 0);
}

static const struct xml_node *first_named(const struct xml_node *node, const char *name)
{
    while (node && !xml_is(node, name))
        node = node->next;
    return node;
}

const struct xml_node *xml_child(const struct xml_node *node, const char *name)
{
    return node ? first_named(node->children, name) : NULL;
}

const struct xml_node *xml_next(const struct xml_node *node, const char *name)
{
    return node ? first_named(node->next, name) : NULL;
}

const char *xml_attribute(const struct xml_node *node, const char *name)
{
    for (const char **a = node ? node->attributes : NULL; a && *a; a += 2)
        if (strcmp(a[0], name) == 0)
            return a[1];
    return NULL;
}

bool xml_attribute_is(const struct xml_node *node, const char *name, const char *value)
{
    return slice_eq(slice_str(xml_attribute(node, name)), slice_str(value));
}

struct slice xml_value(const struct xml_node *node)
{
    struct slice text = node && node->text.n ? node->text : SLICE_LITERAL("");
    while (text.n && text.p[0] <= ' ')
        text = slice_from(text, 1);
    while (text.n && text.p[text.n - 1] <= ' ')
        text.n--;
    return text;
}
