/* The future meetings of a user who leaves, the bookings of a room that is removed, and those of removed users
 * (docs/guide/leavers.md). The functions block, so they do not belong on a loop. */
#ifndef NODE_SCHEDULING_LEAVERS_H
#define NODE_SCHEDULING_LEAVERS_H

#include "node/core/background/job.h"
#include "store/dav.h"

#include <jansson.h>

/* A new array of {next_ms, recurring, private, attendees}, for the future meetings that the account organizes, or with
 * is_room for its future bookings. NULL: they cannot be read. */
json_t *leaver_meetings_list(struct services *services, uint64_t account, bool is_room);

struct leaver_meetings {
    struct services *services;
    uint64_t account;
    bool is_room;       /* it declines its bookings instead. ERR_BUSY: mail is still waiting */
    uint64_t successor; /* 0: all are canceled, as private ones always are */
    int64_t since_ms; /* when the user left: with it, a repetition finds the meetings that the successor already has */
    /* The progress, which begins as zero. */
    uint64_t collection;
    char name[DAV_NAME_MAX + 1];
    bool is_complete;
    unsigned handed, canceled; /* a declined booking counts as canceled */
    int error;                 /* not 0: some meetings remain */
};
/* Works on a struct leaver_meetings for about a second. Not on the compute pool, which its mail needs. */
void leaver_meetings_step(void *meetings);

/* The leader's job that ends the bookings of removed users. Its state is a uint64_t, which begins as 0. */
int room_release_run(struct background_job *job);

#endif
