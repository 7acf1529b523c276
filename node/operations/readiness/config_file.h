/* Knows which configuration is in effect, and whether maild.conf says something else. Main thread. */
#ifndef NODE_READINESS_CONFIG_FILE_H
#define NODE_READINESS_CONFIG_FILE_H

#include "node/core/config/keys.h"
#include "replication/condition.h"

#include <sys/stat.h>

struct config_file {
    const struct config *started;
    json_t *running;          /* config_describe */
    enum condition_code code; /* of the notice */
    char text[400];           /* "": the file is in effect */
    bool has_reload_failed;
    bool changes_listen;
    bool lacks_socket; /* that can end without a change of the file */
    struct stat seen;
    int64_t due_ms;
};

void config_file_init(struct config_file *f, const struct config *c); /* `c` must outlive it */
void config_file_close(struct config_file *f);
/* Looks at the file now and then. True: `running` or the notice may have changed. */
bool config_file_poll(struct config_file *f);
/* fresh: NULL if the file has an error. has_tls: its certificates are in use. Afterwards `text` says what is not in effect. */
void config_file_reloaded(struct config_file *f, const struct config *fresh, bool has_tls);

#endif
