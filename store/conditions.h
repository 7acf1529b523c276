/* Compare-and-set for settings (Setting.expected), forwards (ForwardSet.if_version) and the removal of a user (UserRemove.if_*).
 * Below this format the conditions are ignored, as older builds ignore them. */
#ifndef STORE_CONDITIONS_H
#define STORE_CONDITIONS_H

enum { STORE_FORMAT_CONDITIONS = 4 };

#endif
