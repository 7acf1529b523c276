/* The XML of WebDAV (RFC 4918 section 14): a tree for requests, read by Expat, and escaping for responses. Pure.
 *
 * An element in a namespace of DAV_XMLNS is named with that prefix, as "D:href", whichever prefix the document has. Any other is
 * named "{namespace}local". Responses declare DAV_XMLNS on their root, so fixed markup can be appended as a string. */
#ifndef PROTOCOL_DAV_XML_H
#define PROTOCOL_DAV_XML_H

#include "base/buf.h"
#include "base/mem.h"

/* Stored dead properties use these prefixes, so the list must not change. */
#define DAV_XMLNS                                                                                                      \
    " xmlns:D=\"DAV:\" xmlns:C=\"urn:ietf:params:xml:ns:caldav\" xmlns:CR=\"urn:ietf:params:xml:ns:carddav\""          \
    " xmlns:CS=\"http://calendarserver.org/ns/\" xmlns:A=\"http://apple.com/ns/ical/\""

enum {
    XML_BYTES_MAX = 8 << 20, /* a multiget of 50,000 items */
    XML_DEPTH_MAX = 32,
    XML_NODES_MAX = 100000,            /* elements and attributes */
    XML_NAME_MAX = 256,                /* bytes, with the namespace */
    XML_NAME_SIZE = XML_NAME_MAX + 64, /* holds it in either form */
};

struct xml_node {
    const char *name;
    const char **attributes; /* name, value, ..., NULL */
    struct slice text;       /* before the first child */
    struct slice tail;       /* between this element and the next tag */
    struct xml_node *children, *next;
};

/* The tree is in the arena. Returns 0, ERR_TOOBIG, or ERR_PROTOCOL, also for a document type declaration. */
int xml_parse(struct slice document, struct arena *arena, const struct xml_node **root_r);
/* The same with room for another server's listing of a large collection. */
int xml_parse_response(struct slice document, struct arena *arena, const struct xml_node **root_r);

/* Convert between a name and its form "{namespace}local". False: it is too long, or not of that form. */
struct slice xml_name_expand(const char *name, char text_r[XML_NAME_SIZE]);
bool xml_name_shorten(struct slice expanded, char name_r[XML_NAME_SIZE]);

/* All of these accept a node that is NULL. A name that is NULL matches every element. */
bool xml_is(const struct xml_node *node, const char *name);
const struct xml_node *xml_child(const struct xml_node *node, const char *name);
const struct xml_node *xml_next(const struct xml_node *node, const char *name);
const char *xml_attribute(const struct xml_node *node, const char *name); /* NULL: there is none */
bool xml_attribute_is(const struct xml_node *node, const char *name, const char *value);
struct slice xml_value(const struct xml_node *node); /* its text without surrounding white space */
#define XML_EACH(child, parent, name)                                                                                  \
    for (const struct xml_node *(child) = xml_child(parent, name); (child); (child) = xml_next(child, name))

/* Appends escaped character data. What XML cannot hold (most control characters, invalid UTF-8) becomes U+FFFD. */
void xml_put_text(struct buf *out, struct slice text);
void xml_put_open(struct buf *out, const char *name);
void xml_put_close(struct buf *out, const char *name);
void xml_put_empty(struct buf *out, const char *name);
void xml_put_element(struct buf *out, const char *name, struct slice text);
/* An element with its attributes and content; only its content. */
void xml_put_node(struct buf *out, const struct xml_node *node);
void xml_put_content(struct buf *out, const struct xml_node *node);

#endif
