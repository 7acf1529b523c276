/* The name and color of a calendar or address book as plain text, for imports and exports. Any thread. */
#ifndef NODE_IMPORT_COLLECTION_NAME_H
#define NODE_IMPORT_COLLECTION_NAME_H

#include "store/dav.h"

#define COLLECTION_NAME "{DAV:}displayname"
#define COLLECTION_COLOR "{http://apple.com/ns/ical/}calendar-color"

/* A dead property. Empty if it is not set. */
struct slice collection_text(struct store_view *v, const struct dav_collection *c, const char *property,
                             struct arena *a);
/* Never empty. */
struct slice collection_name(struct store_view *v, const struct dav_collection *c, struct arena *a);

#endif
