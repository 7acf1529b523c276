/* The effects of changes that both an operation and `mailctl apply` can make. Each function adds to the preview what the change
 * would do to the state in its view. Any thread. */
#ifndef NODE_ADMIN_PREVIEW_EFFECTS_H
#define NODE_ADMIN_PREVIEW_EFFECTS_H

#include "node/admin/common/preview.h"

/* An attribute gets this value; an empty one removes it. */
struct attribute_edit {
    struct attribute_owner owner;
    struct slice name, value;
};

/* ---- account_kinds.c ---- */

/* If the account is a leaver whose deletion is due, and nothing delays it. */
void preview_overdue_leaver(struct preview *p, const struct store_account *a, bool export_is_settled);
/* Adds each future meeting that the account organizes to one of the effects, named by its next time. */
void preview_meetings(struct preview *p, const struct store_account *a, const struct effect *ordinary,
                      const struct effect *private);

/* ---- mail_loss.c ---- */

/* days: a number, or STORE_KEEP_AS_ALL. held: the user is on legal hold afterwards. */
void preview_retention(struct preview *p, const struct store_account *a, int days, bool held);
/* The users who were removed at or before that time are erased. */
void preview_erased_users(struct preview *p, int64_t until_ms);
/* The setting deleted.days. */
void preview_default_retention(struct preview *p, unsigned days);
void preview_expiry_rule(struct preview *p, const struct attribute_edit *edit);

/* ---- lockout.c ---- */

void preview_state(struct preview *p, const struct store_account *a, enum account_state state);
void preview_domain_change(struct preview *p, const struct store_account *a, struct slice domain);
/* Any attribute. Most have no effects. */
void preview_attribute(struct preview *p, const struct attribute_edit *edit);

/* ---- quotas.c: 0 is no limit ---- */

void preview_quota(struct preview *p, const struct store_account *a, uint64_t bytes, uint64_t messages);
void preview_domain_quota(struct preview *p, struct slice domain, uint64_t bytes);

/* ---- removals.c ---- */

enum token_effect { TOKENS_PAUSE, TOKENS_END, TOKENS_CONFINED_TO_NETWORKS };
/* Names the user's personal API tokens. */
void preview_tokens(struct preview *p, const struct store_account *a, enum token_effect effect);

/* ---- node/admin/accounts/removal_preview.c ---- */

/* Only if the removal would erase the account at once, or before the user's own retention period ends. */
void preview_pruned_user(struct preview *p, const struct store_account *a);

/* ---- settings.c ---- */

/* An empty value restores the default. */
void preview_setting(struct preview *p, struct slice name, struct slice value);

#endif
