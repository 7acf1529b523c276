/* Between the files that load maild.conf: reader.c (lines), config.c (keys), validate.c (relations between keys) and
 * problems.c. */
#ifndef NODE_CONFIG_INTERNAL_H
#define NODE_CONFIG_INTERNAL_H

#include "node/core/config/config.h"

enum { CONFIG_SECTION_MAX = 64 };

/* One NAME = VALUE line. The strings are valid during the callback. name and
 * value are NULL for a section without keys. */
struct config_entry {
    const char *section, *name, *value;
    unsigned line, section_line;
};

/* Calls `each` for the entries of c->path, and reports what is not an entry. Returns 0 if it read the file to its end,
 * ERR_NOTFOUND if it cannot be read, and ERR_INVALID if it is not text. */
int config_read(struct config *c, void (*each)(void *arg, const struct config_entry *entry), void *arg);

/* Derives the defaults that depend on other keys, and reports missing keys and values that cannot work together. */
void config_validate(struct config *c);

/* Records the line of a known key. Returns its previous line, or 0. */
unsigned config_line_set(struct config *c, const char *section, const char *name, unsigned line);
/* Returns 0, or ERR_INVALID with the first error. */
int config_first_error(const struct config *c, struct err_detail *e);

#endif
