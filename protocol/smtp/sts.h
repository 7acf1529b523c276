/* MTA-STS (RFC 8461): what a domain says of its mail hosts, others' and ours. Pure; slices point into what was given. */
#ifndef SMTP_STS_H
#define SMTP_STS_H

#include "base/buf.h"
#include "base/err.h"

enum {
    STS_ID_MAX = 32,
    STS_TEXT_MAX = 64 * 1024,        /* octets of a policy */
    STS_AGE_MAX_S = 365 * 24 * 3600, /* more is this */
};

/* The first field of that name in the TXT record that begins with `version`. Empty unless there is exactly one such record. */
struct slice sts_record_field(const char *texts, unsigned n, const char *version, const char *name);
/* The id in the one TXT record of "_mta-sts.DOMAIN" that there may be (3.1). texts: n records, a NUL after each. Empty:
 * there is none, or more than one. */
struct slice sts_id(const char *texts, unsigned n);

enum sts_mode { STS_NONE, STS_TESTING, STS_ENFORCE };
struct sts_policy {
    enum sts_mode mode;
    uint64_t max_age_s;
    struct slice text;
};
/* 3.2. False: it is none. */
bool sts_policy_parse(struct slice text, struct sts_policy *p_r);
/* Is that one of its mail hosts (4.1)? */
bool sts_policy_permits(const struct sts_policy *p, struct slice host);

/* Our own: the setting mta_sts, as "enforce mail1.example.org *.example.net". Appends the policy; 0, or ERR_INVALID with e. */
int sts_policy_write(struct slice setting, struct buf *out, struct err_detail *e);
/* Appends the TXT record that goes with it: another policy has another id. */
void sts_record_write(struct slice policy, struct buf *out);

#endif
