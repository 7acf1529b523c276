/* Finds a user's Sieve scripts in Dovecot's file storage: NAME.sieve files in a directory, and a link to the active one.
 * Blocking; any thread. The user may have written these files, so no link among them is followed. */
#ifndef CTL_SOURCE_DOVECOT_SIEVE_H
#define CTL_SOURCE_DOVECOT_SIEVE_H

#include "base/mem.h"

struct dovecot_script {
    const char *name; /* any bytes */
    const char *path;
    const char *problem; /* why it cannot be read; NULL: `text` is the script */
    struct slice text;
    bool active;
};
/* All zero is an empty one. The active script is the last. */
struct dovecot_scripts {
    struct arena arena;
    struct dovecot_script *at;
    size_t n;
};

/* `place` is a home directory or a Maildir. Looks in it, then above it if it is named like "Maildir". Also knows mailcow's
 * link, HOME/../../sieve/ACCOUNT.sieve. Returns 0 or the errno of opening `place`. */
int dovecot_scripts_read(const char *place, const char *account, struct dovecot_scripts *scripts_r);
void dovecot_scripts_close(struct dovecot_scripts *scripts);

#endif
