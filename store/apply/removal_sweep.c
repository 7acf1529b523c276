/* The sweep that removes the references to removed users, in bounded steps (store/removal.h). Applier thread. */
#include "store/apply/address_history.h"
#include "store/apply/address_release.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/safe_defaults.h"

enum { STEP_WORK = 16 * 1000 }; /* records read: some milliseconds. Replicas must agree on it */

/* In this order. The numbers are stored. */
enum phase { PHASE_ALIASES, PHASE_ATTRIBUTES, PHASE_CATCH_ALLS, PHASE_FORWARDS, PHASE_RELEASE, PHASES };

struct sweep {
    uint64_t pass;
    unsigned phase;
    struct slice cursor;
};

static bool sweep_load(struct store *s, struct sweep *sweep_r)
{
    struct reader in = {.in = batch_string(s, TABLE_SETTING, SWEEP_SETTING)};
    sweep_r->pass = read_u64(&in);
    sweep_r->phase = read_u8(&in);
    sweep_r->cursor = in.in;
    return s->st.format >= STORE_FORMAT_REMOVAL && !in.failed && sweep_r->phase < PHASES;
}

static void sweep_save(struct store *s, const struct sweep *sweep)
{
    AUTO_BUF text = {};
    buf_put_u64(&text, sweep->pass);
    buf_put_u8(&text, (uint8_t)sweep->phase);
    buf_append_slice(&text, sweep->cursor);
    batch_setting_put(s, SWEEP_SETTING, buf_slice(&text));
}

static struct slice removed_key(struct store *s, struct key *k, struct slice address)
{
    struct key primary;
    if (slice_find(address, '@') < address.n)
        address = address_at(&primary, address, domain_primary(batch_reader(s), address_domain(address)));
    return key_domain_setting(k, REMOVED_PREFIX, address);
}

/* pass: the first one that will have seen every place. */
static void removed_record(struct store *s, struct slice address, uint64_t pass, uint64_t account)
{
    struct key k;
    AUTO_BUF text = {};
    buf_put_u64(&text, pass);
    if (account)
        buf_put_u64(&text, account);
    batch_setting_put(s, removed_key(s, &k, address), buf_slice(&text));
}

uint64_t removal_account(struct store *s, struct slice address)
{
    struct key k;
    struct reader in = {.in = batch_string(s, TABLE_SETTING, removed_key(s, &k, address))};
    (void)read_u64(&in);
    return read_u64(&in);
}

/* An alias that loses its last target was another address of the removed users. */
static size_t alias_sweep(struct store *s, const struct sweep *sweep, struct slice key, struct slice value)
{
    bool emptied = false;
    struct slice dormant = {0};
    size_t work = unlink_alias(s, key, value, &emptied, &dormant);
    if (emptied) {
        AUTO_BUF address = {};
        size_t domain_n = slice_find(key, 0);
        buf_append_slice(&address, slice_from(key, domain_n + 1));
        buf_append_byte(&address, '@');
        buf_append_slice(&address, slice_first(key, domain_n));
        removed_record(s, buf_slice(&address), sweep->pass + 1, 0);
        address_history_end(s, buf_slice(&address));
        if (s->st.format >= STORE_FORMAT_DOMAIN_CHANGE)
            address_release(s, buf_slice(&address));
        address_change_record(s, dormant.n > 0 ? ADDRESS_DORMANT : ADDRESS_REMOVED, buf_slice(&address),
                              SLICE_LITERAL(""));
        if (dormant.n > 0)
            dormant_begin(s, buf_slice(&address), dormant);
        else
            dormant_forget(s, buf_slice(&address));
    }
    return work;
}

/* An address that was removed during this pass needs the next one. */
static size_t address_release_if_swept(struct store *s, const struct sweep *sweep, struct slice key, struct slice value)
{
    struct reader in = {0};
    if (record_bytes_read(value, &in.in) && read_u64(&in) > sweep->pass)
        return 4;
    const size_t work = dormant_end(s, slice_from(key, strlen(REMOVED_PREFIX)));
    batch_del(s, TABLE_SETTING, key);
    return 4 + work;
}

static const struct {
    enum table table;
    size_t (*unlink)(struct store *s, struct slice key, struct slice value);
} phases[PHASES] = {
    [PHASE_ALIASES] = {TABLE_ADDRESS, NULL},
    [PHASE_ATTRIBUTES] = {TABLE_HOLDER, unlink_attributes},
    [PHASE_CATCH_ALLS] = {TABLE_DOMAIN, unlink_catch_all},
    [PHASE_FORWARDS] = {TABLE_SIEVE, unlink_forward},
    [PHASE_RELEASE] = {TABLE_SETTING, NULL},
};

/* Visits the records of the phase from the cursor on. True: there are no more. */
static bool phase_run(struct store *s, struct sweep *sweep, size_t *left)
{
    struct slice key;
    struct slice value;
    bool releases = sweep->phase == PHASE_RELEASE;
    struct slice prefix = releases ? SLICE_LITERAL(REMOVED_PREFIX) : slice_make(NULL, 0);
    struct slice at = sweep->cursor.n ? sweep->cursor : prefix;
    if (releases)
        unlink_settings(s);
    while (batch_seek(s, phases[sweep->phase].table, at, &key, &value) && key_starts(key, prefix)) {
        key = slice_make(arena_str(&s->command_arena, key), key.n);
        sweep->cursor = key;
        const enum row_turn turn = batch_row_turn(s, phases[sweep->phase].table, key);
        if (*left == 0 || turn == TURN_WAIT)
            return false;
        size_t work = turn == TURN_SKIP               ? 1
                      : releases                      ? address_release_if_swept(s, sweep, key, value)
                      : sweep->phase == PHASE_ALIASES ? alias_sweep(s, sweep, key, value)
                                                      : phases[sweep->phase].unlink(s, key, value);
        *left = work < *left ? *left - work - 1 : 0;
        at = slice_make(key.p, key.n + 1); /* with the NUL: the least greater key */
    }
    return true;
}

static bool any_removed(struct store *s)
{
    struct slice key;
    struct slice value;
    return batch_seek(s, TABLE_SETTING, SLICE_LITERAL(REMOVED_PREFIX), &key, &value) &&
           key_starts(key, SLICE_LITERAL(REMOVED_PREFIX));
}

/* A domain rename moves aliases past the cursor. */
static bool is_renaming(struct store *s)
{
    struct store_domain_rename rename;
    return domain_rename_get(batch_reader(s), &rename);
}

static void sweep_run(struct store *s, struct sweep sweep)
{
    size_t left = STEP_WORK;
    while (sweep.phase < PHASES && phase_run(s, &sweep, &left)) {
        sweep = (struct sweep){.pass = sweep.pass, .phase = sweep.phase + 1};
        if (sweep.phase == PHASES && any_removed(s))
            sweep = (struct sweep){.pass = sweep.pass + 1};
    }
    if (sweep.phase < PHASES && !is_renaming(s))
        sweep_save(s, &sweep);
    else if (any_removed(s))
        sweep_save(s, &(struct sweep){.pass = sweep.pass + 1});
    else
        batch_setting_put(s, SWEEP_SETTING, slice_make(NULL, 0));
}

void removal_begin(struct store *s, struct slice address)
{
    removal_user_begin(s, address, 0);
}

void removal_user_begin(struct store *s, struct slice address, uint64_t account)
{
    struct sweep sweep;
    if (s->st.format < STORE_FORMAT_REMOVAL)
        return;
    bool running = sweep_load(s, &sweep);
    bool untouched = !running || (sweep.phase == PHASE_ALIASES && sweep.cursor.n == 0);
    removed_record(s, address, running ? sweep.pass + !untouched : 0, account);
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS) /* their readers do not ask what the sweep has yet to remove */
        unlink_settings(s);
    if (!running)
        sweep_run(s, (struct sweep){0});
}

void removal_domain_begin(struct store *s, struct slice name, struct slice successor)
{
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS)
        return;
    address_history_free(s, name, successor);
    domain_change_record(s, &(struct retarget){name, successor}, true);
    removal_begin(s, name);
}

bool removal_step(struct store *s)
{
    struct sweep sweep;
    if (!sweep_load(s, &sweep))
        return dormant_step(s, STEP_WORK);
    if (is_renaming(s))
        return false;
    sweep_run(s, sweep);
    return true;
}

bool removal_running(struct store *s)
{
    struct sweep sweep;
    struct slice returning;
    return sweep_load(s, &sweep) || dormant_returning(s, &returning);
}

void removal_undo(struct store *s, struct slice address, struct slice targets)
{
    struct sweep sweep;
    if (dormant_wake(s, address, &targets) && !sweep_load(s, &sweep))
        (void)dormant_step(s, STEP_WORK);
}

int removal_address_check(struct store *s, struct slice address, const char **why_r)
{
    *why_r = "the references to a removed user of this address are still being removed: try again shortly";
    return removal_running(s) && names_removed(s, address) ? ERR_BUSY : 0;
}
