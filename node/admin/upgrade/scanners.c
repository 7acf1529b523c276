/* The milters that count as virus scanners once the upgrade is finalized. */
#include "node/admin/upgrade/affected.h"

#include "node/transport/inbound/checks/checks.h"

static const struct effect scanners = {"virus-scanners",
                                       "While one of these milters is down, its node will defer inbound and submitted "
                                       "mail, and mail beyond its limits will not be accepted. "
                                       "Exempt a spam filter with `mailctl settings add filter.spam_milters MILTER`",
                                       "milter", "milters"};

void upgrade_affected_scanners(struct preview *p)
{
    const struct upgrade_nodes *nodes = p->arg;
    for (unsigned i = 0; i < nodes->n; i++) {
        for (struct slice rest = slice_str(nodes->list[i].milters), word; (word = slice_word(&rest)).n > 0;) {
            AUTO_BUF name = {};
            buf_printf(&name, "%.*s on %s", (int)word.n, (const char *)word.p, nodes->list[i].name);
            if (!checks_is_spam_milter(p->view, word))
                preview_add(p, &scanners, buf_slice(&name), 0, 0);
        }
    }
}
