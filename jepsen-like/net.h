/* The network of the test: hosts, each a network namespace with one TUN device, and a switch in this process that
 * carries their IPv4 packets. The switch is where faults are made: cuts (each direction for itself), delay, loss,
 * duplication and reordering. Namespaces have no name and devices are not persistent: the kernel removes both with this
 * process, however it ends.
 *
 * Hosts are numbers from 1; host H has the address 10.77.0.H. */
#ifndef MERLION_JEPSEN_NET_H
#define MERLION_JEPSEN_NET_H

#include <stdbool.h>
#include <stdint.h>

enum { NET_HOSTS_MAX = 64 };

/* Makes the hosts 1..n and starts the switch's thread. Ends the process when it may not (root is needed). */
void net_start(unsigned n);
void net_stop(void);

/* From here on sockets of the calling thread belong to the host. Safe between fork and exec. Returns 0 or -1. */
int net_enter(unsigned host);

/* The rules may be changed at any time from any thread; they hold for the next packet. A cut also drops
 * the delayed packets that are still under way. */
void net_cut(unsigned from, unsigned to, bool cut);

struct net_shape {
    uint16_t delay_ms, jitter_ms;      /* added to every packet: the fixed part, and up to so much more */
    uint16_t loss, duplicate, reorder; /* of 1,000 packets; a reordered one comes 2..20 ms later */
};
/* For every packet between the hosts 1..nodes; all zero is none. */
void net_shape_set(unsigned nodes, struct net_shape shape);

/* Which connections between nodes: those of the peer port, and those of the port after it. */
enum { NET_CONTROL = 1, NET_BODIES = 2 };
struct net_impairment {
    uint16_t delay_ms;
    uint16_t loss;     /* of 1,000 packets */
    uint16_t size_max; /* larger packets are dropped, and no ICMP error says so; 0: no limit */
};
/* For one direction between two nodes. ports: NET_CONTROL, NET_BODIES or both. */
void net_impair(unsigned from, unsigned to, unsigned ports, struct net_impairment how);

/* The usual delay in one direction between two nodes. Faults add to it, and net_heal keeps it. */
void net_distance_set(unsigned from, unsigned to, unsigned ms);

/* Removes all cuts, impairments and the shape. */
void net_heal(void);

/* Packets carried and dropped by a rule so far. */
void net_counts(uint64_t *carried_r, uint64_t *dropped_r);

#endif
