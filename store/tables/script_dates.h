/* When each address in a Sieve script was written, so that editing one rule does not renew the others. Pure.
 *
 * A script that was saved again has dates, all u64: the time of its first version, the last time that it was saved without a change
 * or 0, and then a hash and a time for each address that a later version added. All other addresses, also computed ones, count as written with the first version. A script without dates
 * was written at its time of modification. The text is not parsed: an address is a word with an @, wherever it is. */
#ifndef STORE_TABLES_SCRIPT_DATES_H
#define STORE_TABLES_SCRIPT_DATES_H

#include "base/buf.h"

constexpr size_t SCRIPT_DATES_SIZE_MAX = 16 + (2000 * 16); /* further addresses get the first version's time */

struct dated_script {
    struct slice text, dates;
    int64_t modified_ms;
};

/* Appends the dates for the text that replaces `old`. */
void script_dates_write(const struct dated_script *old, struct slice text, int64_t now_ms, struct buf *out);
/* The address may be in any letter case. */
int64_t script_date_find(const struct dated_script *script, struct slice address);
int64_t script_confirmed_ms(const struct dated_script *script);
bool script_has_address(struct slice text, struct slice address);

#endif
