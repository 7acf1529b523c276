/* Slows down whoever guesses, over the whole cluster: passwords, and which recipients there are.
 *
 * Each try costs whom it is about and where it comes from, before it is judged; what was right gets its price back, and
 * nothing else does: no other account's success, no other node, no new connection. What was paid is forgotten at a fixed
 * rate, so many tries wait and nobody is locked out:
 *
 *                                        at once   then one in
 *   an account                            20        10 s
 *   a network (client_network)           100         2 s
 *   an IPv6 /48 (client_site)            800      0.25 s
 *   an account at a network where it      20        10 s    instead of the others: whoever attacks from elsewhere does not
 *     logged in within 30 days                              keep the owner out
 *   recipients that a network asks for    20         1 s
 *
 * Nodes tell each other what was paid, and where accounts are at home. In memory only. Any thread. Times are of the steady
 * clock. */
#ifndef NODE_AUTH_GUESSES_H
#define NODE_AUTH_GUESSES_H

#include "node/core/cluster/names.h"

struct guesses;

struct guess {
    uint64_t account, network; /* any numbers that tell them apart, evenly spread */
    uint64_t site;             /* the same; 0: none but the network */
    bool at_home;              /* guesses.c's */
};

struct guesses *guesses_new(void);
void guesses_free(struct guesses **g);

/* May it be tried now? It is paid for then. false: not yet; ask again in a moment. */
bool guesses_begin(struct guesses *g, struct guess *w, int64_t now_ms);
/* It was no guess: it gets its price back. */
void guesses_back(struct guesses *g, const struct guess *w, int64_t now_ms);
/* It was right: the same, and the account is at home there. */
void guesses_right(struct guesses *g, const struct guess *w, int64_t now_ms);
/* Remembers for 30 days that a directory accepted a password. Only GUESS_HINT_N bytes of its proof are kept: enough that a guess
 * hardly ever matches, and too few to recover the password from. A match proves nothing. */
enum { GUESS_HINT_N = 3 };
void guesses_password_add(struct guesses *g, uint64_t account, const uint8_t hint[GUESS_HINT_N], int64_t now_ms);
bool guesses_password_has(struct guesses *g, uint64_t account, const uint8_t hint[GUESS_HINT_N], int64_t now_ms);
/* When something that began then, and was wrong at now_ms, is answered: in so many ms. Hashes of other servers take longer or shorter
 * to check than ours, and a stranger who measures that would learn who is a user; so all are answered at the same few moments. */
int64_t guesses_answer_ms(int64_t begun_ms, int64_t now_ms);
/* A network asked for n recipients that are none: so long its answer waits, in ms. */
int64_t guesses_recipients(struct guesses *g, uint64_t network, unsigned n, int64_t now_ms);

/* ---- between nodes: as known.h has them ---- */

void guesses_told(struct guesses *g, struct slice bytes, int64_t now_ms);
void guesses_homes_told(struct guesses *g, struct slice bytes, int64_t now_ms);
void guesses_member_up(struct guesses *g, uint64_t member);
void guesses_tick(struct guesses *g, int64_t now_ms, tell_function *tell, void *arg);

#endif
