/* Account status: the attributes by which directories say that a user may not log in. A lockout after wrong passwords is not
 * among them, because anybody can cause one. Pure; any thread. */
#ifndef NODE_DIRECTORY_LDAP_STATUS_H
#define NODE_DIRECTORY_LDAP_STATUS_H

#include "base/slice.h"

enum ldap_status { LDAP_ENABLED, LDAP_DISABLED, LDAP_EXPIRED, LDAP_NOT_YET_VALID, LDAP_STATUSES };
/* As stored in ATTRIBUTE_DIRECTORY_REASON, and shown by mailctl. */
extern const char *const ldap_status_names[LDAP_STATUSES];

/* Read in addition to the attribute of the field "disabled". A server ignores those that its schema lacks. */
enum { LDAP_STATUS_ATTRIBUTES = 6 };
extern const char *const ldap_status_attributes[LDAP_STATUS_ATTRIBUTES];

/* What one value says. An attribute that is not known here is a flag that means "disabled". now_ms: wall time. */
enum ldap_status ldap_status_read(const char *attribute, struct slice value, int64_t now_ms);
/* The same for a flag that means "enabled". */
enum ldap_status ldap_status_read_enabled(struct slice value);

#endif
