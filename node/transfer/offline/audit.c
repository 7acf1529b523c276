#include "node/transfer/offline/audit.h"

#include "node/core/trace/trace.h"

#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

void offline_audit(const struct config *c, const char *command, const char *argument)
{
    char who[256];
    struct note n;
    if (getlogin_r(who, sizeof who) != 0) { /* the login name survives sudo */
        const struct passwd *user = getpwuid(getuid());
        snprintf(who, sizeof who, "%s", user ? user->pw_name : "unknown");
    }
    note_begin(&n, NOTE_ADMIN);
    note_text(&n, NOTE_BY, slice_str(who));
    note_text(&n, NOTE_CLIENT, SLICE_LITERAL("local"));
    note_text(&n, NOTE_COMMAND, slice_str(command));
    note_text(&n, NOTE_WORD, slice_str(argument));
    if (!trace_commit_offline(c->data, c->trace, &n))
        (void)fprintf(stderr, "WARNING: cannot write the audit record of this command to %s/trace.\n", c->data);
}
