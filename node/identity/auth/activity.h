/* The activity record of an account: its last logins, the networks it logs in from, and how much it sends and downloads. It is
 * one attribute, which nodes replace by compare-and-swap (node/operations/maintenance/activity_writer.h). Any thread.
 * Times are seconds since the epoch by the cluster's clock; 0 means never. */
#ifndef NODE_AUTH_ACTIVITY_H
#define NODE_AUTH_ACTIVITY_H

#include "base/buf.h"
#include "node/identity/auth/app_password.h"

#define ACTIVITY_ATTRIBUTE "activity"

enum {
    ACTIVITY_PROTOCOLS = 6, /* in the order of login_protocols */
    ACTIVITY_NETWORKS_MAX = 32,
    ACTIVITY_ADDRESS_TEXT = 46,
    ACTIVITY_DAY_S = 24 * 3600,
};
enum volume_kind { VOLUME_SENT /* recipients */, VOLUME_DOWNLOADED /* bytes */, VOLUME_KINDS };

struct activity_login {
    uint32_t time;
    uint8_t protocol;
    uint8_t address[16]; /* IPv4 is mapped (RFC 4291 2.5.5.2); all zero: unknown */
};

struct activity_network {
    uint64_t prefix; /* activity_login_network */
    uint32_t used;
};

struct activity_volume {
    uint32_t day;   /* since the epoch */
    bool reported;  /* a jump on that day */
    uint64_t total; /* of that day */
    uint64_t usual; /* the highest total of earlier days, which decays */
};

/* The last login with an app password. */
struct activity_use {
    uint32_t id; /* the low half of app_password_id */
    uint32_t time;
};

struct activity {
    uint32_t since, written, network_reported;
    struct activity_login logins[ACTIVITY_PROTOCOLS];
    struct activity_volume volumes[VOLUME_KINDS];
    unsigned network_n;
    struct activity_network networks[ACTIVITY_NETWORKS_MAX];
    unsigned use_n;
    struct activity_use uses[APP_PASSWORDS_MAX];
};

struct activity_login activity_login_make(uint32_t time, unsigned protocol, struct slice address);
/* Empty if the address is unknown. Returns out. */
const char *activity_login_address(const struct activity_login *l, char out[ACTIVITY_ADDRESS_TEXT]);
/* Identifies the IPv4 /24 or the IPv6 /48. 0: the address is unknown. */
uint64_t activity_login_network(const struct activity_login *l);

void activity_encode(const struct activity *a, struct buf *out);
/* An empty value is an empty record. False, with an empty record: the value is malformed or of a later version. */
bool activity_decode(struct slice value, struct activity *a_r);
/* An empty record if the account has none that can be read. */
void activity_get(struct store_view *v, uint64_t account, struct activity *a_r);
/* With any protocol. */
uint32_t activity_last_login(const struct activity *a);
/* id: app_password_id. */
uint32_t activity_use_time(const struct activity *a, uint64_t id);
/* Adds a use to an array of *n, or advances its time. Returns the time that it had, or use->time if there is no room. */
uint32_t activity_use_put(struct activity_use *uses, unsigned *n, unsigned max, const struct activity_use *use);
/* Forgets the uses of app passwords that are not in the list. */
void activity_uses_prune(struct activity *a, const struct app_passwords *list);

#endif
