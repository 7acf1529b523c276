/* App passwords (node/identity/auth/app_password.h) in mailctl: the commands, and the fields of apply and export. */
#ifndef NODE_ADMIN_APP_PASSWORDS_H
#define NODE_ADMIN_APP_PASSWORDS_H

#include "node/admin/admin.h"
#include "node/identity/auth/app_password.h"

/* ---- app_password_fields.c; any thread ---- */

/* A JSON array of protocol names, in which one string may hold several with commas between, as app_password.protocols.
 * NULL: all protocols. Returns 0 if it is not such an array, or is empty. */
uint8_t app_password_protocols_read(const json_t *names);
json_t *app_password_protocols_write(uint8_t protocols);
/* given: as for networks_json_read; may be NULL or null. False: it is not APP_PASSWORD_NETWORKS_EXPECTED. */
bool app_password_networks_read(const json_t *given, struct app_password *p);
#define APP_PASSWORD_NETWORKS_EXPECTED "IP addresses or networks such as 192.0.2.0/24, up to 255 characters in all"
/* Seconds as the milliseconds of JSON answers; null for 0. */
json_t *app_password_time_write(uint32_t time);

/* For attribute_fields.h. */
const char *app_passwords_field_read(const json_t *given, struct buf *out);
json_t *app_passwords_field_write(struct slice stored);
const char *app_passwords_field_objection(struct store_view *v, const struct store_account *account,
                                          struct slice value);
const char *app_password_policy_field_read(const json_t *given, struct buf *out);

#endif
