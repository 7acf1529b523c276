/* Directory trees. */
#ifndef BASE_TREE_H
#define BASE_TREE_H

#include <stdbool.h>

/* Removes a file, or a directory with its contents, without following symbolic links. A missing path is no error.
 * False: see errno. */
bool tree_remove(const char *path);

#endif
