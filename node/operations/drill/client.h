/* The mail client of a failover drill's witness, made of the probe's checks. Its functions block, and belong to one thread. */
#ifndef NODE_DRILL_CLIENT_H
#define NODE_DRILL_CLIENT_H

#include "node/core/background/job.h"
#include "node/core/config/config.h"

#include <jansson.h>
#include <openssl/ssl.h>

struct drill_client;

/* trust: from probe_trust_load. It must outlive the client.
 * balancer: a row of ways_view, whose addresses replace the probe's hosts; may be NULL. NULL, with e: this node cannot probe. */
struct drill_client *drill_client_new(struct background_job *job, const struct config *c, SSL_CTX *trust,
                                      const json_t *balancer, bool accepts_self_signed, struct err_detail *e);
/* Adds the messages to the step's sent, lost and unchecked. */
void drill_client_free(struct drill_client **c, json_t *step);

/* Uses each protocol that the probe has ever passed, and appends its name to `used`, and those of the others to `omitted`. Returns
 * at the first failure. is_urgent: users are waiting, so a connection gets little time. */
int drill_client_use(struct drill_client *c, bool is_urgent, json_t *used, json_t *omitted, struct err_detail *e);

/* Keeps submitting and reading messages on new connections, until one succeeds that began after `settled_ms`. *wait_ms_r is the
 * longest time from any moment until a later attempt had succeeded. Fails at `until_ms`. Times are on the steady clock. */
int drill_client_measure(struct drill_client *c, int64_t settled_ms, int64_t until_ms, int64_t *wait_ms_r,
                         struct err_detail *e);

/* Reads every acknowledged message again. Fails if one is lost, or if IMAP keeps failing. */
int drill_client_read_back(struct drill_client *c, struct err_detail *e);

#endif
