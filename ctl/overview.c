#include "ctl/overview.h"

#include "base/split.h"
#include "ctl/help.h"
#include "ctl/search.h"

#include <stdio.h>

/* `families` are first words of commands. The last section takes those that no other names. */
static const struct section {
    const char *heading, *families, *everyday;
} sections[] = {
    {"Cluster",
     "status checklist cluster node leader balancer upgrade verify settings certificate alert uptime probe crash pair",
     "status,checklist,node add,node replace,cluster restart,settings set,certificate list"},
    {"Domains and users", "domain user alias share mailbox sieve room calendar contacts apply export",
     "domain add,domain dns,domain check,user add,user list,user passwd,user quota,user lock,alias add"},
    {"Logins and roles", "console role token session directory oidc", NULL},
    {"Mail", "trace queue pool sender junk phishing mail expire undelete audit",
     "trace,queue list,sender block,undelete"},
    {"Backup, storage and migration", "", "backup status,backup restore,migration start"},
};
enum { SECTIONS = sizeof sections / sizeof sections[0], EVERYDAY_WIDTH = 16 };

static const char introduction[] = "mailctl: administer a Merlion mail cluster through the local maild.\n"
                                   "Usage: mailctl COMMAND [ARGUMENTS] [--json] [--preview] [--yes]\n";

static const struct section *section_of(const char *name)
{
    const struct slice family = slice_make(name, strcspn(name, " "));

    for (size_t i = 0; i < SECTIONS; i++)
        if (split_has(slice_str(sections[i].families), ' ', family))
            return &sections[i];
    return &sections[SECTIONS - 1];
}

void overview_short(struct buf *out)
{
    char name[64];

    buf_append_str(out, introduction);
    for (const struct section *s = sections; s < sections + SECTIONS; s++) {
        if (s->everyday)
            buf_printf(out, "\n%s:\n", s->heading);
        for (struct slice rest = slice_str(s->everyday); rest.n > 0;) {
            const struct slice word = split_next(&rest, ',');
            (void)snprintf(name, sizeof name, "%.*s", (int)word.n, (const char *)word.p);
            help_line(EVERYDAY_WIDTH, name, out);
        }
    }
    buf_append_str(out, "\nMore help:\n"
                        "  mailctl help COMMAND  Arguments and examples, or a group's commands: help user\n"
                        "  mailctl help WORD     Find commands, settings and manual pages\n"
                        "  mailctl help --all    Every command, the common options and the exit statuses\n\n");
    search_topics(out);
}

void overview_all(struct buf *out)
{
    buf_append_str(out, introduction);
    for (const struct section *s = sections; s < sections + SECTIONS; s++) {
        buf_printf(out, "\n%s:\n", s->heading);
        for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++)
            if (section_of(v->name) == s)
                help_line(HELP_COMMAND_WIDTH, v->name, out);
    }
    buf_append_str(out, "\nRun mailctl COMMAND --help for details and examples.\n\n");
    help_options(out);
    buf_append_str(out, "\nExit status:\n"
                        "  0  success\n"
                        "  1  failure; also work that is only partly done, and a check that finds a fault\n"
                        "  2  usage error\n"
                        "  3  not found\n"
                        "  4  unavailable: maild is not running, or no leader or quorum; try again\n"
                        "  5  refused: not permitted, already exists, or you answered no\n");
}
