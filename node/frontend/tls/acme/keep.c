#include "node/frontend/tls/acme/keep.h"

#include "base/arena_take.h"
#include "base/auto.h"
#include "base/log.h"
#include "node/frontend/tls/acme/acme.h"
#include "node/core/cluster/writes.h"

#include <stdio.h>

enum { CHANGES_MAX = 64, MAKING_MS = 60 * 1000 };

/* Settings that change together. */
struct changes {
    struct arena arena;
    Merlion__Setting *list[CHANGES_MAX];
    unsigned n;
};

/* Takes the value's content, and closes it. An empty value removes the setting. */
static void change(struct changes *c, const char *name, struct buf *value)
{
    ENSURE(c->n < CHANGES_MAX);
    Merlion__Setting *s = c->list[c->n++] = arena_alloc(&c->arena, sizeof *s);
    struct slice kept = arena_take(&c->arena, value);
    merlion__setting__init(s);
    s->name = arena_str(&c->arena, slice_str(name));
    s->value = (ProtobufCBinaryData){kept.n, (uint8_t *)(uintptr_t)kept.p};
}

/* Removes one of the settings of a name. */
static void drop(struct changes *c, void (*setting_of)(const char *name, char out[CERTIFICATE_SETTING_MAX]),
                 const char *name)
{
    char setting[CERTIFICATE_SETTING_MAX];
    setting_of(name, setting);
    change(c, setting, &(struct buf){0});
}

/* Only what was written with this round's wish: meanwhile the operator may have changed it, and asked anew. */
static void trouble_settle(struct keep *k, struct changes *c, const char *name)
{
    struct certificate_trouble t;
    AUTO_VIEW v = nullptr;
    if (store_view_open(k->services->store, &v))
        return;
    if (certificate_trouble_get(v, &k->wish, name, &t))
        drop(c, certificate_trouble_setting, name);
}

/* Also frees them. */
static int changes_write(struct keep *k, struct changes *c, struct err_detail *e)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    op.n_set = c->n;
    op.set = c->list;
    command.op_case = MERLION__COMMAND__OP_SETTINGS;
    command.settings = &op;
    int r = write_command(k->services, &k->waiter, &command, NULL, NULL, e);
    arena_close(&c->arena);
    return r;
}

/* ---- reading ---- */

/* Appends its value; false: it is not set, or cannot be read now. */
static bool setting_copy(struct keep *k, const char *name, struct buf *out)
{
    AUTO_VIEW v = nullptr;
    struct slice value;
    if (store_view_open(k->services->store, &v))
        return false;
    bool there = store_setting_get(v, slice_str(name), &value) == 0;
    if (there)
        buf_append_slice(out, value);
    return there;
}

void keep_wish_read(struct keep *k)
{
    AUTO_VIEW v = nullptr;
    k->wish.n = 0;
    if (store_view_open(k->services->store, &v))
        return;
    if (certificates_wish_get(v, &k->wish))
        k->wish.n = 0;
}

/* The operator has not changed it since the round began. */
static bool wish_holds(struct keep *k, struct store_view *v)
{
    return certificates_wish_mark(v) == k->wish.mark;
}

bool keep_due_find(struct keep *k, char name_r[CERTIFICATE_NAME_MAX + 1])
{
    const struct certificates_wish *w = &k->wish;
    int64_t now = replication_trusted_ms(k->services->replication);
    struct certificate_trouble all;
    AUTO_VIEW v = nullptr;
    bool found = false;
    if (w->n == 0 || store_view_open(k->services->store, &v))
        return false;
    bool same = wish_holds(k, v);
    bool rests = certificate_trouble_get(v, w, "*", &all) && now < all.next_ms;
    for (unsigned i = 0; same && !rests && !found && i < w->n; i++) {
        found = certificate_is_due(v, w, w->names[i], now);
        memcpy(name_r, w->names[i], sizeof w->names[i]);
    }
    return found;
}

bool keep_is_current(struct keep *k)
{
    return read_barrier_wait(k->services, KEEP_MS, NULL) == 0;
}

/* ---- names ---- */

static bool wished(const struct certificates_wish *w, struct slice name)
{
    for (unsigned i = 0; i < w->n; i++)
        if (slice_eq(name, slice_str(w->names[i])))
            return true;
    return false;
}

/* Adds the name to acme.names, unless it is there. */
static void name_add(struct keep *k, struct changes *c, const char *name)
{
    AUTO_BUF names = {};
    bool is_listed = false;
    setting_copy(k, "acme.names", &names);
    for (struct slice rest = buf_slice(&names); rest.n > 0 && !is_listed;)
        is_listed = slice_eq(certificates_name_next(&rest), slice_str(name));
    if (!is_listed) {
        buf_printf(&names, " %s", name);
        change(c, "acme.names", &names);
    }
}

bool keep_has_unwished(struct keep *k)
{
    AUTO_BUF names = {};
    struct slice rest, one;
    bool any = k->wish.n == 0 && setting_copy(k, "acme.account", &names);
    buf_clear(&names);
    setting_copy(k, "acme.names", &names);
    rest = buf_slice(&names);
    while (!any && (one = certificates_name_next(&rest)).n > 0)
        any = !wished(&k->wish, one);
    return any;
}

void keep_unwished_drop(struct keep *k)
{
    struct changes c = {0};
    struct buf names = {0}, left = {0};
    struct slice rest, one;
    struct err_detail e;
    char name[CERTIFICATE_NAME_MAX + 1];
    setting_copy(k, "acme.names", &names);
    rest = buf_slice(&names);
    while ((one = certificates_name_next(&rest)).n > 0) {
        if (wished(&k->wish, one) || c.n + 7 > CHANGES_MAX) { /* the others go in the next round */
            buf_append_slice(&left, one);
            buf_append_byte(&left, ' ');
            continue;
        }
        snprintf(name, sizeof name, "%.*s", (int)one.n, (const char *)one.p);
        drop(&c, certificate_setting, name);
        drop(&c, certificate_trouble_setting, name);
        drop(&c, certificate_rekey_setting, name);
        drop(&c, certificate_renewal_setting, name);
    }
    change(&c, "acme.names", &left);
    if (k->wish.n == 0) {
        drop(&c, certificate_trouble_setting, "*");
        change(&c, "acme.account", &(struct buf){0});
    }
    changes_write(k, &c, &e);
    buf_close(&names);
}

/* ---- the account ---- */

int keep_account_read(struct keep *k, struct acme_key **key_r)
{
    struct certificates_account kept;
    AUTO_SECRET der = {};
    struct store_view *v;
    if (store_view_open(k->services->store, &v))
        return ERR_UNAVAILABLE;
    bool there = certificates_account_get(v, &kept) && slice_eq(kept.directory, slice_str(k->wish.directory));
    int r = there ? secret_open(k->services->replication, "acme.account", kept.key, &der) : ERR_NOTFOUND;
    store_view_close(&v);
    if (r == 0)
        r = acme_key_read(buf_slice(&der), key_r);
    return r == 0 || r == ERR_UNAVAILABLE ? r : ERR_NOTFOUND;
}

static void key_seal(struct keep *k, const char *setting, const struct acme_key *key, struct buf *out)
{
    AUTO_SECRET der = {};
    acme_key_write(key, &der);
    secret_seal(k->services->replication, setting, buf_slice(&der), out);
}

int keep_account(struct keep *k, const struct acme_key *key, struct err_detail *e)
{
    struct changes c = {0};
    struct buf sealed = {0}, thumbprint = {0}, value = {0};
    key_seal(k, "acme.account", key, &sealed);
    acme_key_thumbprint(key, &thumbprint);
    const struct certificates_account a = {slice_str(k->wish.directory), buf_slice(&thumbprint), buf_slice(&sealed)};
    certificates_account_write(&a, &value);
    change(&c, "acme.account", &value);
    buf_close(&sealed);
    buf_close(&thumbprint);
    return changes_write(k, &c, e);
}

int keep_eab(struct keep *k, struct certificates_eab *eab_r, struct buf *mac_key)
{
    static const char setting[] = "certificates.eab";
    AUTO_SECRET text = {}, opened = {};
    int r = setting_copy(k, setting, &text) ? 0 : ERR_NOTFOUND;
    if (r == 0)
        r = secret_open_words(k->services->replication, setting, "password=", buf_slice(&text), &opened);
    if (r == 0)
        r = certificates_eab_parse(buf_slice(&opened), eab_r, NULL);
    if (r == 0)
        r = certificates_eab_key(eab_r->password, mac_key);
    eab_r->password = (struct slice){0};
    return r;
}

/* ---- what became of a name ---- */

bool keep_chain(struct keep *k, const char *name, struct buf *out, int64_t *due_ms_r)
{
    struct certificate_kept kept;
    AUTO_VIEW v = nullptr;
    if (store_view_open(k->services->store, &v))
        return false;
    bool there = certificate_get(v, name, &kept);
    if (there) {
        buf_append_slice(out, kept.chain);
        *due_ms_r = kept.due_ms;
    }
    return there;
}

int keep_renewal(struct keep *k, const char *name, uint64_t chain_mark, int64_t due_ms)
{
    struct changes c = {0};
    struct buf value = {0};
    struct err_detail e;
    char setting[CERTIFICATE_SETTING_MAX];
    certificate_renewal_setting(name, setting);
    certificate_renewal_write(chain_mark, due_ms, &value);
    change(&c, setting, &value);
    return changes_write(k, &c, &e);
}

int keep_key(struct keep *k, const char *name, struct acme_key **key_r)
{
    char setting[CERTIFICATE_SETTING_MAX];
    struct certificate_kept kept;
    AUTO_SECRET der = {};
    struct store_view *v;
    if (store_view_open(k->services->store, &v))
        return ERR_UNAVAILABLE;
    certificate_setting(name, setting);
    bool stays = certificate_get(v, name, &kept) && !certificate_wants_key(v, name);
    int r = stays ? secret_open(k->services->replication, setting, kept.key, &der) : ERR_NOTFOUND;
    store_view_close(&v);
    if (r == 0)
        r = acme_certificate_key_read(buf_slice(&der), key_r);
    if (r == ERR_UNAVAILABLE)
        return r;
    k->new_key = r != 0;
    if (k->new_key)
        *key_r = k->wish.rsa ? acme_key_make_rsa() : acme_key_make();
    return 0;
}

int keep_certificate(struct keep *k, const char *name, const struct acme_key *key, const struct acme_certificate *made,
                     struct slice chain, struct err_detail *e)
{
    struct changes c = {0};
    struct buf sealed = {0}, value = {0};
    char setting[CERTIFICATE_SETTING_MAX];
    certificate_setting(name, setting);
    key_seal(k, setting, key, &sealed);
    const struct certificate_kept kept = {
        .due_ms = acme_due_ms(made->from_ms, made->ends_ms, replication_trusted_ms(k->services->replication)),
        .ends_ms = made->ends_ms,
        .key = buf_slice(&sealed),
        .chain = chain};
    certificate_write(&kept, &value);
    change(&c, setting, &value);
    if (k->new_key) /* else who asked for one amid this order gets it with the next */
        drop(&c, certificate_rekey_setting, name);
    trouble_settle(k, &c, name);
    trouble_settle(k, &c, "*");
    name_add(k, &c, name);
    buf_close(&sealed);
    return changes_write(k, &c, e);
}

/* False: nobody wants to hear of it any more. */
static bool failures_get(struct keep *k, const char *name, uint64_t *n_r)
{
    struct certificate_trouble t;
    AUTO_VIEW v = nullptr;
    *n_r = 0;
    if (store_view_open(k->services->store, &v))
        return true;
    bool holds = wish_holds(k, v);
    if (certificate_trouble_get(v, &k->wish, name, &t))
        *n_r = t.failures;
    return holds;
}

static void trouble_add(struct keep *k, struct changes *c, const char *name, const struct certificate_trouble *t)
{
    struct buf value = {0};
    char setting[CERTIFICATE_SETTING_MAX];
    certificate_trouble_write(&k->wish, t, &value);
    certificate_trouble_setting(name, setting);
    change(c, setting, &value);
}

/* As if it had failed once more, but for the number and the reason. */
int keep_making(struct keep *k, const char *name, struct err_detail *e)
{
    struct changes c = {0};
    struct certificate_trouble t = {.why = SLICE_LITERAL("the CA is issuing the certificate")};
    if (!failures_get(k, name, &t.failures))
        return ERR_CANCELED; /* the operator wants something else by now */
    t.next_ms = replication_trusted_ms(k->services->replication) + MAKING_MS;
    trouble_add(k, &c, name, &t);
    name_add(k, &c, name);
    return changes_write(k, &c, e);
}

int keep_trouble(struct keep *k, const char *name, unsigned retry_s, const char *why)
{
    uint64_t failures;
    if (!failures_get(k, name, &failures))
        return 0;
    struct changes c = {0};
    struct err_detail e;
    struct certificate_trouble t = {.failures = failures + 1, .why = slice_str(why)};
    int64_t rest = acme_rest_ms(t.failures), asked = (int64_t)retry_s * 1000;
    rest = rest > asked ? rest : asked;
    t.next_ms = replication_trusted_ms(k->services->replication) + rest;
    log_event(LOG_WARN, "no new certificate", LOG_S("name", name), LOG_S("why", why), LOG_I("next_try_s", rest / 1000));
    trouble_add(k, &c, name, &t);
    if (strcmp(name, "*") != 0) { /* the authority answers */
        trouble_settle(k, &c, "*");
        name_add(k, &c, name);
    }
    int r = changes_write(k, &c, &e);
    if (r)
        log_event(LOG_WARN, "the cluster has no note of that", LOG_S("why", e.text));
    return r;
}
