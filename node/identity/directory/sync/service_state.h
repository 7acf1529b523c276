/* The state that the scheduler (service.c) and the reports (report.c) share. `lock` guards all of it, except a running job's
 * sync_run, which belongs to the job's thread. */
#ifndef NODE_DIRECTORY_SYNC_SERVICE_STATE_H
#define NODE_DIRECTORY_SYNC_SERVICE_STATE_H

#include "base/list.h"
#include "node/identity/directory/sync/run.h"
#include "node/identity/directory/sync/service.h"

#include <pthread.h>

enum { SYNC_DOMAIN_BYTES = 256 };
enum sync_outcome { SYNC_PENDING, SYNC_OK, SYNC_HELD, SYNC_FAILED, SYNC_OUTCOMES };

/* A domain that has a directory. Times are of the steady clock. */
struct sync_domain {
    struct list item; /* ordered by name */
    char name[SYNC_DOMAIN_BYTES];
    uint64_t config;             /* a checksum */
    int64_t interval_ms, due_ms; /* interval_ms 0: manual syncs only */
    int64_t fresh_ms;            /* the last success, or when this leader took the domain up */
    bool succeeded;
    /* The last sync. */
    enum sync_outcome outcome;
    char message[512]; /* unless it is SYNC_OK */
    /* The last one that could read the directory. */
    size_t users, groups, skipped, removals;
    json_t *skips, *held_locks;
};

struct sync_job {
    struct list item;
    struct directory_sync *service;
    json_t *request; /* the question; owns the strings of run.options */
    enum { JOB_QUEUED, JOB_RUNNING, JOB_RETURNED, JOB_FINISHED } state;
    pthread_t thread;
    int64_t started_ms, asked_ms;
    struct sync_run run;
    int status;
};

struct directory_sync {
    struct services *services;
    struct counter *runs[SYNC_OUTCOMES], *changes;
    pthread_mutex_t lock;
    struct background_job *scheduler; /* NULL before its first run */
    struct list domains, jobs;
    bool scanned; /* `domains` is complete as of scanned_index */
    uint64_t scanned_index;
    int64_t scan_due_ms;
};

/* With the lock held. sync_job_add takes the reference. */
struct sync_job *sync_job_add(struct directory_sync *d, json_t *request);
void sync_scheduler_wake(struct directory_sync *d);
/* Adds stale syncs and held removals. Takes the lock. */
void directory_sync_problems(struct directory_sync *d, struct conditions *problems);

/* report.c */
void sync_metrics_register(struct directory_sync *d, struct metrics *m);
void sync_held_describe(const struct sync_run *run, char *text_r, size_t size);

#endif
