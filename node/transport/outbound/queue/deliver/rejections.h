/* Detects that remote servers reject the mail that leaves by one path (a source address, and a smarthost or none) because of who
 * sends it: a blocklist, reverse DNS, SPF, DKIM. No test can confirm that without sending mail, so only deliveries count. Pure. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_REJECTIONS_H
#define NODE_OUTBOUND_QUEUE_DELIVER_REJECTIONS_H

#include "protocol/smtp/client.h"

enum { REJECTIONS_KEPT = 32, REJECTIONS_REPLY_SIZE = 160 };

/* The parties of a delivery, as hashes or ids. */
struct rejection {
    uint64_t domain, server, sender;
    int64_t steady_ms;
};

/* All zero is empty. */
struct rejections {
    struct rejection all[REJECTIONS_KEPT]; /* oldest first; one for each domain and sender */
    unsigned n;
    unsigned accepted;                 /* deliveries to other servers since the evidence last grew */
    char reply[REJECTIONS_REPLY_SIZE]; /* the latest, in ASCII and without addresses */
};

void rejections_add(struct rejections *r, struct rejection what, const struct smtp_outcome *reply);
/* A server or domain that has rejected mail clears the evidence by accepting some, and so do a few others in a row. */
void rejections_accepted(struct rejections *r, struct rejection what);
/* Forgets those that are a day old. */
void rejections_expire(struct rejections *r, int64_t steady_ms);
/* Whether five domains have rejected mail. Only three count for each sender, whose mail may be the cause. */
bool rejections_are_general(const struct rejections *r);

/* ---- one provider that rejects all mail, while others may accept it ---- */

enum { PROVIDERS_KEPT = 16 };

/* All zero is empty. */
struct providers {
    struct provider {
        uint64_t key;
        char name[64];
        unsigned messages; /* rejected in a row */
        struct rejections rejections;
    } all[PROVIDERS_KEPT];
};

enum provider_state { PROVIDER_ACCEPTS, PROVIDER_REJECTS, PROVIDER_BLOCKS /* many messages, for many domains */ };

/* The parent domain of the MX host, which a provider's customers share, or the address of a domain that is its own mail host. */
const char *provider_name(struct slice destination, const char *host, const char *address);
/* path: identifies the source address and the route. */
void providers_rejected(struct providers *p, uint64_t path, const char *name, struct rejection what,
                        const struct smtp_outcome *reply);
void providers_accepted(struct providers *p, uint64_t path, const char *name);
/* Forgets rejections that are a day old, and returns the state of the worst provider, which is *worst_r. */
enum provider_state providers_judge(struct providers *p, int64_t steady_ms, const struct provider **worst_r);

#endif
