#include "node/identity/auth/guesses.h"

#include "base/hash.h"
#include "base/mem.h"
#include "node/core/cluster/debts.h"

enum { ANSWER_MS = 500 /* longer than checking the hashes of other servers takes, as a rule */ };
enum { HOME_S = 30 * 24 * 3600, HOME_FRESH_S = 29 * 24 * 3600 };

static const struct price account_price = {1, 10000, 20, 60}, network_price = {2, 2000, 100, 300},
                          home_price = {3, 10000, 20, 60}, recipient_price = {4, 1000, 20, 60},
                          site_price = {5, 250, 800, 2400};
enum { OWED_MAX_MS = 300 * 2000 }; /* by any of them */
enum { PAYMENTS_MAX = 3 };

struct guesses {
    struct names *homes;
    struct debts *debts;
};

struct guesses *guesses_new(void)
{
    struct guesses *g = mem_zalloc(sizeof *g);
    g->homes = names_new(HOME_S, HOME_FRESH_S);
    g->debts = debts_new(OWED_MAX_MS);
    return g;
}

void guesses_free(struct guesses **g)
{
    if (*g) {
        names_free(&(*g)->homes);
        debts_free(&(*g)->debts);
    }
    mem_free(PTR_TAKE(*g));
}

/* ---- passwords ---- */

static void home_name(const struct guess *w, uint8_t name[KNOWN_NAME_N])
{
    uint64_t parts[] = {w->account, w->network};
    struct sum128 sum = checksum128(slice_make(parts, sizeof parts));
    memcpy(name, &sum, KNOWN_NAME_N);
}

/* What a try costs; returns how many there are. */
static unsigned payments(const struct guess *w, struct payment all[PAYMENTS_MAX])
{
    all[0] = w->at_home ? (struct payment){&home_price, w->account, w->network}
                        : (struct payment){&account_price, w->account, 0};
    all[1] = (struct payment){&network_price, w->network, 0};
    all[2] = (struct payment){&site_price, w->site, 0};
    return w->at_home ? 1 : w->site == 0 ? 2 : 3;
}

bool guesses_begin(struct guesses *g, struct guess *w, int64_t now_ms)
{
    uint8_t home[KNOWN_NAME_N];
    struct payment all[PAYMENTS_MAX];
    home_name(w, home);
    w->at_home = names_has(g->homes, home, now_ms);
    unsigned n = payments(w, all);
    return debts_pay(g->debts, all, n, now_ms);
}

void guesses_back(struct guesses *g, const struct guess *w, int64_t now_ms)
{
    struct payment all[PAYMENTS_MAX];
    unsigned n = payments(w, all);
    debts_back(g->debts, all, n, now_ms);
}

void guesses_right(struct guesses *g, const struct guess *w, int64_t now_ms)
{
    uint8_t home[KNOWN_NAME_N];
    home_name(w, home);
    names_add(g->homes, home, now_ms);
    guesses_back(g, w, now_ms);
}

static void password_name(uint64_t account, const uint8_t hint[GUESS_HINT_N], uint8_t name[KNOWN_NAME_N])
{
    uint8_t parts[8 + GUESS_HINT_N];
    put_le64(parts, account);
    memcpy(parts + 8, hint, GUESS_HINT_N);
    struct sum128 sum = checksum128(slice_make(parts, sizeof parts));
    memcpy(name, &sum, KNOWN_NAME_N);
}

void guesses_password_add(struct guesses *g, uint64_t account, const uint8_t hint[GUESS_HINT_N], int64_t now_ms)
{
    uint8_t name[KNOWN_NAME_N];
    password_name(account, hint, name);
    names_add(g->homes, name, now_ms);
}

bool guesses_password_has(struct guesses *g, uint64_t account, const uint8_t hint[GUESS_HINT_N], int64_t now_ms)
{
    uint8_t name[KNOWN_NAME_N];
    password_name(account, hint, name);
    return names_has(g->homes, name, now_ms);
}

/* ---- recipients ---- */

int64_t guesses_answer_ms(int64_t begun_ms, int64_t now_ms)
{
    return ANSWER_MS - (now_ms - begun_ms) % ANSWER_MS;
}

int64_t guesses_recipients(struct guesses *g, uint64_t network, unsigned n, int64_t now_ms)
{
    const struct price *p = &recipient_price;
    int64_t owed = debts_owe(g->debts, &(struct payment){p, network, 0}, n, now_ms);
    return owed > p->free * p->ms ? owed - p->free * p->ms : 0;
}

/* ---- between nodes ---- */

void guesses_told(struct guesses *g, struct slice bytes, int64_t now_ms)
{
    debts_told(g->debts, bytes, now_ms);
}

void guesses_homes_told(struct guesses *g, struct slice bytes, int64_t now_ms)
{
    names_told(g->homes, bytes, now_ms);
}

void guesses_member_up(struct guesses *g, uint64_t member)
{
    names_member_up(g->homes, member);
}

void guesses_tick(struct guesses *g, int64_t now_ms, tell_function *tell, void *arg)
{
    static const uint8_t homes = TELL_HOMES;
    debts_tick(g->debts, TELL_GUESSES, tell, arg);
    names_tick(g->homes, now_ms, slice_make(&homes, 1), tell, arg);
}
