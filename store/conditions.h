/* Compare-and-set for settings (Setting.expected) and forwards (ForwardSet.if_version). Below this format the conditions are
 * ignored, as older builds ignore them. */
#ifndef STORE_CONDITIONS_H
#define STORE_CONDITIONS_H

enum { STORE_FORMAT_CONDITIONS = 4 };

#endif
