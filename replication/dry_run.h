/* Asks whether the state machine would refuse a command, without proposing it. Any thread. */
#ifndef REPLICATION_DRY_RUN_H
#define REPLICATION_DRY_RUN_H

struct propose;
struct replication;

/* As replication_propose, on a member, but only this node applies the command, and it keeps nothing (store/dry_run.h). */
void replication_dry_run(struct replication *r, struct propose *p);

#endif
