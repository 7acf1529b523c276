/* The bound up to which the helpdesk role may raise a storage quota. Any thread. */
#ifndef NODE_ADMIN_QUOTA_BOUND_H
#define NODE_ADMIN_QUOTA_BOUND_H

#include "store/store.h"

/* The highest quota in bytes to which the helpdesk role can raise this user's. 0: it cannot raise it. */
uint64_t quota_helpdesk_max(struct store_view *v, const struct store_account *user);
/* Returns 0, or an error with the reason in e. The address is canonical, and within the principal's domains. */
int quota_helpdesk_check(struct store_view *v, struct slice address, uint64_t quota, struct err_detail *e);
/* The validator of quota.helpdesk_max (protocol/admin/settings.def). */
int quota_bound_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e);

#endif
