/* Internationalized domain names as people read them: with U-labels (RFC 5890). The web interface follows the same rules in
 * web/lib/idn.js. Pure. */
#ifndef ADMIN_READABLE_H
#define ADMIN_READABLE_H

#include "base/buf.h"

/* Appends text in which domain names have U-labels. These keep their A-labels:
 * - A word with "/", "=", "_" or "\": a URL, a path, an option or the name of a DNS record.
 * - A name with a label that does not convert back to the same A-label.
 * - A name with a label that could deceive: it has other characters than letters, marks, digits and hyphens, mixes scripts, or
 *   imitates ASCII. */
void readable_write(struct slice text, struct buf *out);

#endif
