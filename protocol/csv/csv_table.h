/* Reads a table of users as spreadsheets save it and people type it: docs/reference/csv-files.md. Pure. */
#ifndef CSV_TABLE_H
#define CSV_TABLE_H

#include "base/mem.h"
#include "protocol/csv/csv_header.h"

struct csv_row {
    unsigned line;
    /* NULL where the field is empty or missing. The quota is in the form of size_write. Values are UTF-8, except that
     * from, login and password of CSV_IMPORT are passed to the old server as they are. The hash function is
     * always NULL: it has become the scheme of the hash. */
    const char *value[CSV_KEYS];
    const char *name;            /* the display name; NULL: none */
    const char *proxy_addresses; /* separated by spaces; NULL: the table has no such column */
    const char *networks;        /* Dovecot's allow_nets; NULL: none */
    bool is_blocked;
    size_t odd_block;   /* the number, from 1, of a column that limits the user and has an unknown value; 0: none */
    bool has_expiry;    /* a shadow file gives a date on which the account expires */
    bool has_odd_proxy; /* an SMTP entry among the proxy addresses is not an address */
};

/* All zero is empty. The texts live until csv_table_close. */
struct csv_table {
    struct slice domain; /* input: completes the names in a passwd file */
    bool skips_invalid;  /* input: an invalid row is left out, with a note */
    size_t n_skipped;
    size_t n_without_address; /* users that are left out for lack of a usable address */
    struct arena arena;
    struct csv_row *rows; /* in the order of the file, without exact duplicates; each has a user or an alias */
    size_t n, cap;
    const char **notes; /* UTF-8 sentences about what was ignored or assumed */
    size_t n_notes;
};

/* text: from text_decode. Returns 0, or ERR_INVALID with the line and the cause, which never quotes a password. Close
 * the table in either case. */
int csv_table_read(struct csv_table *t, struct slice text, enum csv_use use, struct err_detail *e);
/* For a row that is invalid, as e says. Returns ERR_INVALID, or 0 if the table skips such rows. */
int csv_table_refuse(struct csv_table *t, const struct err_detail *e);
void csv_table_close(struct csv_table *t); /* wipes passwords */
/* Overwrites a password of a row, or a copy of one. NULL is fine. */
void csv_value_wipe(const char *value);

#endif
