/* Encodes what a source says of its messages for the import protocol (protocol/admin/import.h). Pure. */
#ifndef CTL_IMPORT_REQUEST_H
#define CTL_IMPORT_REQUEST_H

#include "ctl/source/source.h"

#include <jansson.h>

/* One element of a "messages" request. */
json_t *import_message_json(const struct source *s, const struct source_message *m, const struct source_text *text,
                            int64_t time_ms);
unsigned import_keyword_count(const struct source_message *m);

/* How many of the `most` messages from position `first` on fit into one "follow" request. */
size_t import_follow_count(const struct source *s, size_t first, size_t most);
/* The "follow" request for n messages from position `first` on. */
json_t *import_follow_json(const struct source *s, size_t first, size_t n);

#endif
