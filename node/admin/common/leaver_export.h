/* Whether an export has all of a leaver's mail. Any thread.
 *
 * An export takes the account's mark when it begins, and stores it when it ends. It counts only while the mark is the same. */
#ifndef NODE_ADMIN_LEAVER_EXPORT_H
#define NODE_ADMIN_LEAVER_EXPORT_H

#include "store/attributes.h"

/* Attributes of a leaver: "END_MS MARK", in decimal. */
#define LEAVER_EXPORTED_ATTRIBUTE "leaver.exported"     /* an export that is known to be saved */
#define LEAVER_DOWNLOADED_ATTRIBUTE "leaver.downloaded" /* an archive that a node has sent */

enum { LEAVER_EXPORT_TEXT_SIZE = 48 };

/* Changes when one of the account's mailboxes gets a message, or when one that has had any is deleted. Reads every mailbox. */
uint64_t leaver_mail_mark(struct store_view *v, uint64_t account);

/* The value of an attribute. It points into text_r. */
struct slice leaver_export_text(int64_t end_ms, uint64_t mark, char text_r[LEAVER_EXPORT_TEXT_SIZE]);

struct leaver_exports {
    int64_t exported_ms, downloaded_ms; /* the end of one that counts, or 0 */
    bool outdated;                      /* there is one that lacks mail */
};
struct leaver_exports leaver_exports_get(struct store_view *v, uint64_t account);

#endif
