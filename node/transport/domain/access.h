/* How mail programs reach the cluster: what the operator says (setting clients.server), else what this node listens on.
 *
 *   clients.server = mail.example.org                       that name, and the ports that nodes listen on
 *   clients.server = mail.example.org imaps:993 https:443   and those alone: a balancer opens others
 *
 * smtp:25 names the port for inbound mail. Only the probe uses it, so it does not count as a port in these rules. */
#ifndef NODE_DOMAIN_ACCESS_H
#define NODE_DOMAIN_ACCESS_H

#include "node/core/runtime/services.h"
#include "protocol/backend_web.h"

/* own: of this node; host "" where clients come by a balancer, whose name it cannot know. Copied. Before the workers. */
void access_open(struct services *s, const struct mail_access *own);
void access_close(struct services *s);

/* "imaps", "submission", … */
const char *access_service_name(enum mail_service service);
/* 0, or ERR_INVALID with e. `a_r` has port 0 everywhere when the setting names none. */
int access_parse(struct slice setting, struct mail_access *a_r, struct err_detail *e);
/* The port for inbound mail: `own` if the setting names no ports, and 0 if it names only others. */
uint16_t access_smtp_port(struct slice setting, uint16_t own);
/* Any thread. ERR_UNAVAILABLE: not known. said_r (or NULL): the operator has said it, so all nodes answer alike. */
int access_get(const struct services *s, struct store_view *v, struct mail_access *a_r, bool *said_r);
/* The same for a domain, in whatever script and case; ERR_NOTFOUND: none of ours. */
int access_of_domain(const struct services *s, struct slice domain, struct mail_access *a_r);
/* Appends the domain's MTA-STS policy; ERR_NOTFOUND: it is none of ours, or the setting mta_sts says nothing. */
int access_sts_policy(const struct services *s, struct slice domain, struct buf *out);

#endif
