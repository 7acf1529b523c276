/* Finds the header line of a table of users, its separator, and the meaning of its columns. Pure. */
#ifndef CSV_HEADER_H
#define CSV_HEADER_H

#include "protocol/csv/csv.h"

/* The command that reads the table, which decides the columns that it may have. */
enum csv_use { CSV_IMPORT, CSV_APPLY };

enum csv_key {
    CSV_USER,
    CSV_ALIAS,
    CSV_TARGETS,
    CSV_FROM,
    CSV_LOGIN,
    CSV_PASSWORD,
    CSV_HASH,
    CSV_QUOTA,
    CSV_ALIASES,       /* further addresses of the user */
    CSV_HASH_FUNCTION, /* Google Workspace: the password column holds a hash of this kind */
    CSV_KEYS,
    CSV_IGNORED = CSV_KEYS
};
/* The documented name of a column. */
const char *csv_key_name(enum csv_key key);

/* Columns that make up the display name, for CSV_APPLY. Their key is CSV_IGNORED: they never make a row valid or invalid. */
enum csv_name_part { CSV_NOT_A_NAME, CSV_DISPLAY_NAME, CSV_FIRST_NAME, CSV_LAST_NAME, CSV_NAME_PARTS };

/* Likewise, the columns of csv_provider.h. */
enum csv_provider_part {
    CSV_NOT_A_PROVIDERS,
    CSV_PROXY_ADDRESSES,
    CSV_BLOCKED,
    CSV_ENABLED,
    CSV_STATUS,
    CSV_NETWORKS,
    CSV_DELETED,
    CSV_PROVIDER_PARTS
};

struct csv_column {
    enum csv_key key;
    enum csv_name_part name_part;
    enum csv_provider_part provider;
    struct slice title;   /* as written, in the input; may be empty */
    struct slice padding; /* the spaces before the title, as in "user, password" */
    char unit;            /* of a title such as "Quota (GB)": B, K, M, G or T; otherwise 0 */
    bool of_aliases;      /* the title is typical of a table of aliases */
    bool of_targets;      /* it names their targets, although it is no synonym of "targets" */
    bool read_only;       /* Google Workspace reports this value: nobody has typed it */
    bool synonym;         /* the title is not the documented name */
};

struct csv_header {
    struct csv_column *columns;
    size_t n;
    uint8_t separator;
    bool assumed;           /* there is no header line: the columns are user and quota */
    struct slice text;      /* the header line, trimmed */
    unsigned line;          /* of the header line, or of the first row if it is assumed */
    unsigned title_line;    /* the first line above it that is neither empty nor a comment, or 0 */
    struct csv_cursor rows; /* what follows the header */
};

/* The header points into text. Returns 0, or ERR_INVALID with the cause. Close it in either case. */
int csv_header_find(struct csv_header *h, struct slice text, enum csv_use use, struct err_detail *e);
void csv_header_close(struct csv_header *h);
/* Whether the text, without the spaces around it, is one word with an "@". */
bool csv_is_address(struct slice text);

#endif
