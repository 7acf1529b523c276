/* Joining a cluster, beyond replication_join: the cluster's name in a join token, and the configuration that members share
 * with an invited node.
 *
 * A restored or recovered cluster inherits its ID and keys, so its name is the ID and the time of that renewal:
 *
 *   cluster=ID[.SECONDS],HOST:PORT,.../SECRET */
#ifndef REPLICATION_JOINING_H
#define REPLICATION_JOINING_H

#include "base/buf.h"
#include "base/err.h"

struct replication;

#define JOIN_TOKEN_NAME_PREFIX "cluster="

/* Appends the token of MEMBER_INVITE, with the cluster's name before it. Any thread. */
void join_token_name(struct replication *r, const char *token, struct buf *out);

enum join_verdict {
    JOIN_NO_MEMBER,
    JOIN_SAME_CLUSTER,
    JOIN_OTHER_CLUSTER, /* with the reason in `e` */
    JOIN_UNVERIFIED,    /* the token has no name, or the node has no metadata store yet */
};
/* Is the node in data_dir a member of the token's cluster? `token` may be empty. live: as for store_setting_peek. */
enum join_verdict join_token_check(const char *data_dir, bool live, const char *token, struct err_detail *e);

/* What this node answers to invited nodes that ask for its configuration; copied. Any thread. */
void replication_config_share(struct replication *r, struct slice text);
/* Asks the members that the token names, and appends the most frequent answer. The token stays valid. Blocks, like
 * replication_join. */
int replication_config_fetch(const char *token, struct buf *out, struct err_detail *e);

/* [peer] voters of this node. Any thread. */
unsigned replication_voters_wanted(const struct replication *r);

#endif
