/* The problems that a member reports about itself in its status: a stable code and a text for each. The advice for each
 * code is in node/core/cluster/problems.c. Pure. */
#ifndef REPLICATION_PROBLEMS_H
#define REPLICATION_PROBLEMS_H

/* Codes are sent to nodes of other versions and appear in JSON output, so they never change. */
#define PROBLEM_VERSION_TOO_OLD "version-too-old"
#define PROBLEM_NOT_A_MEMBER "not-a-member"
#define PROBLEM_SINGLE_COPY "single-copy"
#define PROBLEM_TORN_LOG "torn-log"
#define PROBLEM_CLOCK_SKEW "clock-skew"
#define PROBLEM_CLOCK_JUMP "clock-jump"
#define PROBLEM_PEER_PORT "peer-port-unreachable"
#define PROBLEM_BODY_PORT "body-port-unreachable"
#define PROBLEM_DISK_STALLED "disk-stalled"
#define PROBLEM_SLOW_DISK "slow-disk"
#define PROBLEM_SLOW_CPU "slow-cpu"
#define PROBLEM_SLOW_LINK "slow-link"
#define PROBLEM_BODY_LINK "body-link-stalled"

/* Two parallel lists, as they are sent to other nodes. All zero: no problems. */
struct member_problems {
    char texts[1024]; /* separated by "; " */
    char codes[256];  /* separated by " " */
};

/* Appends a problem, unless its text is empty or it does not fit. Semicolons in the text become commas. */
__attribute__((format(printf, 3, 4))) void member_problems_add(struct member_problems *p, const char *code,
                                                               const char *format, ...);

#endif
