/* The columns in which the user exports of Microsoft 365 and Google Workspace give addresses and blocked sign-ins. Pure. */
#ifndef CSV_PROVIDER_H
#define CSV_PROVIDER_H

#include "protocol/csv/csv_table.h"

/* Whether the record is a guest of a Microsoft tenant, whose mailbox is elsewhere. */
bool csv_provider_is_guest(const struct csv_header *h, const struct csv_record *record);
/* Whether it is a user whom Microsoft keeps for a while after their deletion. */
bool csv_provider_is_deleted(const struct csv_header *h, const struct csv_record *record);
/* Sets proxy_addresses, networks, is_blocked and the odd_block and has_odd_proxy members of a row that has a user. A user who signs in below onmicrosoft.com gets their
 * primary SMTP address instead. Returns false if they have no other address. */
bool csv_provider_read(const struct csv_header *h, const struct csv_record *record, struct arena *a,
                       struct csv_row *row);

#endif
