#include "store/tables/place.h"

#include "base/err.h"

enum { ID = 8 };
const uint8_t key_too_long[KEY_MAX + 1];

static const char *const tree_names[TREE_N] = {[TREE_MAIL] = "mailboxes", [TREE_REST] = "rest"};

/* Where nothing is said, TREE_REST. */
static const struct {
    enum tree tree;
    uint8_t place; /* after the id; 0: the table lies by itself */
} places[TABLE_N] = {
    [TABLE_POSITION] = {TREE_NOW, 0},  [TABLE_STATE] = {TREE_NOW, 0},   [TABLE_BOOT] = {TREE_NOW, 0},
    [TABLE_REQUEST] = {TREE_NOW, 0},   [TABLE_RECENT] = {TREE_NOW, 0},  [TABLE_CHORE] = {TREE_NOW, 0},
    [TABLE_MESSAGE] = {TREE_MAIL, 1},  [TABLE_CHANGE] = {TREE_MAIL, 2}, [TABLE_MAILBOX] = {TREE_MAIL, 3},
    [TABLE_USAGE] = {TREE_MAIL, 4},    [TABLE_RUNS] = {TREE_MAIL, 5},   [TABLE_MARK] = {TREE_MAIL, 6},
    [TABLE_EXPUNGED] = {TREE_MAIL, 7}, [TABLE_KEPT] = {TREE_MAIL, 8},   [TABLE_CONTENT] = {TREE_REST, 1},
    [TABLE_SUMMARY] = {TREE_REST, 2},  [TABLE_READER] = {TREE_MAIL, 9},
};

/* In TREE_NOW the trees' names lie beside records. */
_Static_assert(TABLE_N < 'a', "a table's number is the first letter of a name");

const char *tree_name(enum tree t)
{
    return tree_names[t];
}

enum tree place_tree(enum table t)
{
    return places[t].tree;
}

/* Whose number leads in the tree's keys: tables that lie together have one. */
static uint8_t leader(enum table t)
{
    return t == TABLE_SUMMARY ? TABLE_CONTENT : (uint8_t)t;
}

struct slice place_key(struct placed *p, enum table t, struct slice key)
{
    size_t n = 0, id = places[t].place ? ID : 0;
    ENSURE(key.n >= id);
    if (key.n > KEY_MAX)
        return slice_make(p->b, 0);
    if (places[t].tree != TREE_MAIL)
        p->b[n++] = leader(t);
    if (id) {
        memcpy(p->b + n, key.p, ID);
        p->b[n + ID] = places[t].place;
        n += ID + 1;
    }
    if (key.n > id)
        memcpy(p->b + n, key.p + id, key.n - id);
    return slice_make(p->b, n + key.n - id);
}

/* rest: id, place, and what comes behind. */
static bool together_read(enum tree tree, struct slice rest, enum table *t_r, struct key *k, struct slice *key_r)
{
    if (rest.n <= ID || rest.n > KEY_MAX)
        return false;
    for (unsigned t = 0; t < TABLE_N; t++) {
        if (places[t].tree != tree || !places[t].place || places[t].place != rest.p[ID])
            continue;
        *t_r = (enum table)t;
        memcpy(k->b, rest.p, ID);
        memcpy(k->b + ID, rest.p + ID + 1, rest.n - ID - 1);
        *key_r = slice_make(k->b, rest.n - 1);
        return true;
    }
    return false;
}

bool place_read(enum tree tree, struct slice placed, enum table *t_r, struct key *k, struct slice *key_r)
{
    if (tree == TREE_MAIL)
        return together_read(tree, placed, t_r, k, key_r);
    if (placed.n == 0 || placed.p[0] >= TABLE_N || places[placed.p[0]].tree != tree ||
        leader((enum table)placed.p[0]) != placed.p[0])
        return false;
    if (places[placed.p[0]].place)
        return together_read(tree, slice_from(placed, 1), t_r, k, key_r);
    *t_r = (enum table)placed.p[0];
    *key_r = slice_from(placed, 1);
    return true;
}
