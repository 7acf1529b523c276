/* Charset labels as mail clients interpret them (WHATWG Encoding Standard, section 4.2). Pure; any thread. */
#ifndef MIME_CHARSET_LABEL_H
#define MIME_CHARSET_LABEL_H

#include "base/slice.h"

enum { CHARSET_NAME_MAX = 40 };

enum charset_kind {
    CHARSET_UNKNOWN,
    CHARSET_UTF8,
    CHARSET_ASCII, /* senders put any 8-bit text under this label: UTF-8 where it is valid, otherwise windows-1252 */
    CHARSET_JIS,   /* ISO-2022-JP: jis.h converts it to the charset in name_r */
    CHARSET_ICONV,
};

/* Case and punctuation in the label are ignored. For CHARSET_JIS and CHARSET_ICONV, name_r is the name for iconv, which
 * is often that of a superset: Windows software labels windows-1252 as ISO-8859-1, for example. */
enum charset_kind charset_label_find(struct slice label, char name_r[CHARSET_NAME_MAX]);
/* Whether this name_r is one of the table, which iconv is sure to know, and not a label that is passed on. */
bool charset_name_is_listed(const char *name);
/* Whether the label names UTF-16 or UTF-32, in which ASCII text is not readable. */
bool charset_label_is_wide(struct slice label);

#endif
