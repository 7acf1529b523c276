/* A user's display name, such as "Ann Tan". Pure. */
#ifndef ADMIN_DISPLAY_NAME_H
#define ADMIN_DISPLAY_NAME_H

#include "base/slice.h"

#define DISPLAY_NAME_ATTRIBUTE "name" /* of an account (store/attributes.h) */
#define DISPLAY_NAME_RULE "one line of up to 255 bytes, without control or invisible characters"
enum { DISPLAY_NAME_MAX = 255 };

/* Removes the spaces around a name, and checks it. Empty is valid: no name. */
bool display_name_parse(struct slice given, struct slice *name_r);

#endif
