/* Dates of the proleptic Gregorian calendar, and their distance in days from 1970-01-01. Pure. */
#ifndef BASE_CIVIL_H
#define BASE_CIVIL_H

#include <stdint.h>

struct civil_date {
    int year, month, day; /* month and day count from 1 */
};

/* The month is 1 to 12. A day outside the month counts on into its neighbors. */
int64_t civil_day_of_date(struct civil_date date);
struct civil_date civil_date_of_day(int64_t day);
int civil_month_length(int year, int month);

#endif
