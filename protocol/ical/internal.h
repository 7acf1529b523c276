/* What the files of the content-line tree share. */
#ifndef PROTOCOL_ICAL_INTERNAL_H
#define PROTOCOL_ICAL_INTERNAL_H

#include "base/arena_take.h"
#include "protocol/ical/tree.h"

/* Takes a physical line off `rest`, and returns it without its end. */
struct slice ical_line_take(struct slice *rest);
/* Links a node after `previous`, or first if that is NULL. The parent keeps its original bytes. */
void ical_link(struct ical_node *parent, struct ical_node *previous, struct ical_node *node);
/* Drops the original bytes of a node and of its ancestors. */
void ical_touch(struct ical_node *node);
void ical_name_split(struct ical_node *property, struct slice name);
/* Appends valid UTF-8 without control characters. Each character of `special` becomes `mark` and the corresponding one of
 * `codes`. Any line break counts as "\n". */
void ical_encode(struct slice text, const char *special, char mark, const char *codes, struct buf *out);
struct slice ical_decode(struct arena *a, struct slice text, const char *special, char mark, const char *codes);
/* In parameters, a quote opens only at the start of a value, and counts only if it is closed. */
bool ical_quote_opens(struct slice s, size_t at);
/* The position of either character outside quotes, or s.n. */
size_t ical_unquoted_find(struct slice s, size_t at, uint8_t one, uint8_t other);
bool ical_is_quoted_printable(const struct ical_node *property);

#endif
