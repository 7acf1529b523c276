/* Of DIR/node (dir.c), each whole or not there:
 *   pair.pem   certificate and key          members    who is a member (trust.c)
 *   seal       keys of secrets (seal.c)     boot       the number of the last start (boot.c)
 *   lost       members that this one gave up, as `members`     alone, given-up     marks (marks.c)
 *   identity   text, last to be written (a node is a member when it is there):
 *              "merlion-identity 2", then "name value" lines, last "checksum" (XXH3 of all lines before it, hex). */
#include "base/hash.h"
#include "base/split.h"
#include "replication/identity/internal.h"
#include "replication/node_file.h"
#include "replication/replication.h"
#include "store/store.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum { NAME_MAX_BYTES = 63 };
static const char HEADING[] = "merlion-identity 2";

struct identity_file {
    uint64_t cluster_id, node_id, instance;
    bool first;
    char *name;
};

static void identity_file_close(struct identity_file *f)
{
    mem_free(f->name);
    *f = (struct identity_file){0};
}

/* ---- the identity file ---- */

static bool text_ok(const char *s, size_t min, size_t max)
{
    size_t n = strlen(s);
    return n >= min && n <= max && !slice_has_control(slice_str(s)) && !strchr(s, ' ');
}

static int identity_file_write(int dir, const struct identity_file *f, struct err_detail *e)
{
    AUTO_BUF b = {};
    buf_printf(&b, "%s\ncluster %016" PRIx64 "\nnode %" PRIu64 "\ninstance %016" PRIx64 "\nfirst %d\n", HEADING,
               f->cluster_id, f->node_id, f->instance, f->first);
    buf_printf(&b, "name %s\n", f->name);
    buf_printf(&b, "checksum %016" PRIx64 "\n", checksum64(buf_slice(&b)));
    return identity_dir_write(dir, "identity", buf_slice(&b), e);
}

/* One "name value" line into its field; false for what is not understood. */
static bool line_take(struct identity_file *f, struct slice key, struct slice value)
{
    uint64_t first;
    if (slice_eq(key, SLICE_LITERAL("cluster")))
        return identity_hex_read(value, &f->cluster_id);
    if (slice_eq(key, SLICE_LITERAL("instance")))
        return identity_hex_read(value, &f->instance);
    if (slice_eq(key, SLICE_LITERAL("node")))
        return slice_u64(value, UINT64_MAX, &f->node_id) == 0;
    if (slice_eq(key, SLICE_LITERAL("first"))) {
        bool ok = slice_u64(value, 1, &first) == 0;
        f->first = ok && first == 1;
        return ok;
    }
    if (!slice_eq(key, SLICE_LITERAL("name")) || f->name)
        return false;
    f->name = mem_strndup(value);
    return true;
}

static int identity_text_parse(const char *text, struct identity_file *f)
{
    const char *mark = strstr(text, "\nchecksum ");
    uint64_t sum;
    if (!mark)
        return ERR_CORRUPT;
    struct slice covered = slice_make(text, (size_t)(mark + 1 - text));
    struct slice given = slice_str(mark + strlen("\nchecksum "));
    if (given.n != 17 || given.p[16] != '\n' || !identity_hex_read(slice_first(given, 16), &sum) ||
        sum != checksum64(covered))
        return ERR_CORRUPT;
    if (!slice_eq(split_next(&covered, '\n'), slice_str(HEADING)))
        return ERR_VERSION;
    while (covered.n) {
        struct slice value = split_next(&covered, '\n');
        const struct slice key = split_next(&value, ' ');
        if (!line_take(f, key, value))
            return ERR_CORRUPT;
    }
    bool whole = f->cluster_id && f->node_id && f->instance && f->name;
    return whole && text_ok(f->name, 1, NAME_MAX_BYTES) ? 0 : ERR_CORRUPT;
}

static int identity_file_read(int dir, struct identity_file *f_r, struct err_detail *e)
{
    char *text;
    *f_r = (struct identity_file){0};
    int rv = identity_dir_read(dir, "identity", &text, e);
    if (rv != 0)
        return rv;
    rv = identity_text_parse(text, f_r);
    mem_free(text);
    if (rv != 0) {
        identity_file_close(f_r);
        return err_set(e, rv,
                       rv == ERR_VERSION ? "node/identity: written by another version of maild: install that version"
                                         : "node/identity: the file is corrupt");
    }
    return 0;
}

static int identity_file_open(const char *data_dir, struct identity_file *f_r, struct err_detail *e)
{
    int dir = identity_dir_open(data_dir, false, e);
    if (dir < 0)
        return dir;
    int rv = identity_file_read(dir, f_r, e);
    close(dir);
    return rv;
}

static uint64_t nonce(void)
{
    uint64_t v = 0;
    while (v == 0)
        random_bytes(&v, sizeof(v));
    return v;
}

static int seal_write(int dir, const struct seal_keys *k, struct err_detail *e)
{
    struct buf b = {0};
    seal_keys_write(k, &b);
    int rv = identity_dir_write(dir, "seal", buf_slice(&b), e);
    buf_wipe(&b);
    return rv;
}

static int roster_keep(int dir, const char *name, const struct roster *r, struct err_detail *e)
{
    AUTO_BUF b = {};
    roster_write(r, &b);
    return identity_dir_write(dir, name, buf_slice(&b), e);
}

static int roster_keep_in(const char *data_dir, const char *name, const struct roster *r, struct err_detail *e)
{
    int dir = identity_dir_open(data_dir, false, e);
    if (dir < 0)
        return dir;
    int rv = roster_keep(dir, name, r, e);
    close(dir);
    return rv;
}

int identity_roster_keep(const char *data_dir, const struct roster *r, struct err_detail *e)
{
    return roster_keep_in(data_dir, "members", r, e);
}

int identity_lost_keep(const char *data_dir, struct trust *t, const struct roster *lost, struct err_detail *e)
{
    int rv = roster_keep_in(data_dir, "lost", lost, e);
    if (rv == 0)
        trust_lost_set(t, lost);
    return rv;
}

int identity_seal_keep(const char *data_dir, struct seal *s, struct err_detail *e)
{
    struct seal_keys keys;
    seal_get(s, &keys);
    int dir = identity_dir_open(data_dir, false, e), rv = dir < 0 ? dir : seal_write(dir, &keys, e);
    if (dir >= 0)
        close(dir);
    if (rv == 0)
        seal_kept_set(s, keys.n);
    mem_wipe(&keys, sizeof keys);
    return rv;
}

static int files_write(int dir, const struct identity_new *n, struct err_detail *e)
{
    struct identity_file f = {.cluster_id = n->cluster_id,
                              .node_id = n->node_id,
                              .instance = n->instance ? n->instance : nonce(),
                              .first = n->first,
                              .name = (char *)(uintptr_t)n->name};
    int rv = identity_dir_write(dir, "pair.pem", slice_str(n->pair), e);
    if (rv == 0)
        rv = roster_keep(dir, "members", n->roster, e);
    if (rv == 0)
        rv = seal_write(dir, n->keys, e);
    return rv == 0 ? identity_file_write(dir, &f, e) : rv;
}

int identity_write(const char *data_dir, const struct identity_new *n, struct err_detail *e)
{
    if (replication_is_member(data_dir))
        return err_set(e, ERR_EXISTS, "%s/node: this node already belongs to a cluster", data_dir);
    if (!text_ok(n->name, 1, NAME_MAX_BYTES))
        return err_set(e, ERR_INVALID, "the node name must have 1 to %d characters and no spaces", NAME_MAX_BYTES);
    int dir = identity_dir_open(data_dir, true, e);
    if (dir < 0)
        return dir;
    int rv = files_write(dir, n, e);
    close(dir);
    return rv;
}

/* ---- load ---- */

void identity_secret_free(char *text)
{
    if (text)
        mem_wipe(text, strlen(text));
    mem_free(text);
}

static void roster_load(int dir, const char *name, struct trust *t,
                        void (*set)(struct trust *t, const struct roster *r))
{
    struct roster r;
    char *text = NULL;
    if (identity_dir_read(dir, name, &text, NULL) == 0 && roster_read(slice_str(text), &r) == 0)
        set(t, &r);
    mem_free(text);
}

static int seal_load(int dir, struct seal **s_r, struct err_detail *e)
{
    struct seal_keys keys;
    char *text = NULL;
    int rv = identity_dir_read(dir, "seal", &text, e);
    if (rv == 0 && seal_keys_read(slice_str(text), &keys) != 0)
        rv = err_set(e, ERR_CORRUPT, "node/seal: the file is corrupt");
    if (rv == 0)
        *s_r = seal_new(&keys);
    mem_wipe(&keys, sizeof keys);
    identity_secret_free(text);
    return rv;
}

static int tls_load(int dir, struct link_identity *id, struct err_detail *e)
{
    char *pair = NULL;
    int rv = identity_dir_read(dir, "pair.pem", &pair, e);
    if (rv == 0)
        rv = identity_pair_use(id->trust, pair, e);
    if (rv == 0)
        rv = identity_contexts_make(id->trust, &id->client, &id->server, e);
    identity_secret_free(pair);
    return rv;
}

static int parts_load(int dir, struct link_identity *id, struct err_detail *e)
{
    id->trust = trust_new();
    /* Whom the state names counts as soon as there is one: a damaged file only matters to a node without. */
    roster_load(dir, "members", id->trust, trust_set);
    roster_load(dir, "lost", id->trust, trust_lost_set);
    int rv = seal_load(dir, &id->seal, e);
    id->trust->seal = id->seal;
    if (rv == 0)
        rv = tls_load(dir, id, e);
    return rv == ERR_NOTFOUND ? ERR_CORRUPT : rv; /* the identity is there: this is not "no member yet" */
}

int identity_load(const char *data_dir, struct link_identity *id_r, struct err_detail *e)
{
    *id_r = (struct link_identity){0};
    int dir = identity_dir_open(data_dir, false, e);
    if (dir < 0)
        return dir;
    struct identity_file f;
    int rv = identity_file_read(dir, &f, e);
    if (rv == 0) {
        id_r->cluster_id = f.cluster_id;
        id_r->node_id = f.node_id;
        id_r->instance = f.instance;
        id_r->format_max = store_format_newest;
        snprintf(id_r->name, sizeof(id_r->name), "%s", f.name);
        rv = parts_load(dir, id_r, e);
        identity_file_close(&f);
    }
    close(dir);
    if (rv != 0)
        identity_close(id_r);
    return rv;
}

void identity_close(struct link_identity *id)
{
    SSL_CTX_free(id->client);
    SSL_CTX_free(id->server);
    id->client = id->server = NULL;
    trust_free(&id->trust);
    seal_free(&id->seal);
}

int identity_pair_renew(const char *data_dir, struct link_identity *id, const char *pair, struct err_detail *e)
{
    int rv = node_file_replace(data_dir, "pair.pem", slice_str(pair), e);
    return rv == 0 ? identity_pair_use(id->trust, pair, e) : rv;
}

int identity_joiner_make(const struct identity_token *t, struct link_identity *id_r, struct err_detail *e)
{
    *id_r = (struct link_identity){.instance = nonce(), .format_max = store_format_newest};
    return identity_join_context_make(t->secret, &id_r->client, e);
}

bool replication_is_member(const char *data_dir)
{
    char path[4096];
    /* A damaged identity is one all the same: never initialise over it. */
    return snprintf(path, sizeof(path), "%s/node/identity", data_dir) < (int)sizeof(path) && access(path, F_OK) == 0;
}

uint64_t replication_given_up(const char *data_dir)
{
    struct identity_file f;
    if (!identity_is_marked(data_dir, "given-up") || identity_file_open(data_dir, &f, NULL) != 0)
        return 0;
    uint64_t cluster = f.cluster_id;
    identity_file_close(&f);
    return cluster;
}

bool identity_is_first(const char *data_dir)
{
    struct identity_file f;
    if (identity_file_open(data_dir, &f, NULL) != 0)
        return false;
    bool first = f.first;
    identity_file_close(&f);
    return first;
}

/* ---- init ---- */

int replication_cluster_init(const char *data_dir, const char *name, struct err_detail *e)
{
    struct roster nobody = {0};
    struct seal_keys keys = {0};
    char *pair = NULL;
    seal_keys_make(&keys);
    int rv = identity_pair_make(NULL, &pair, e);
    struct identity_new n = {.cluster_id = nonce(),
                             .node_id = 1,
                             .first = true,
                             .name = name,
                             .pair = pair,
                             .roster = &nobody,
                             .keys = &keys};
    if (rv == 0)
        rv = identity_write(data_dir, &n, e);
    identity_secret_free(pair);
    mem_wipe(&keys, sizeof keys);
    return rv;
}
