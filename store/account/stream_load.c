/* Passes each record of an account stream to its part, and loads the attributes of all parts (store/account_load.h). */
#include "store/account/stream.h"
#include "store/account_parts.h"
#include "store/attributes.h"
#include "store/hidden.h"
#include "store/removal.h"
#include "store/revocations.h"

enum { ATTRIBUTE_BATCH_BYTES = 512 * 1024 };

struct store_view *load_view(struct account_load *l)
{
    int rc = l->view ? 0 : store_view_open(l->target->store, &l->view);
    if (rc)
        err_set(l->target->e, rc, "cannot read the metadata store: %s", err_text(rc));
    return rc ? NULL : l->view;
}

void load_view_end(struct account_load *l)
{
    if (l->view)
        store_view_close(&l->view);
}

int load_commit(struct account_load *l, const Merlion__Command *c, uint64_t *id_r)
{
    Merlion__Result *result;
    load_view_end(l);
    int rc = l->target->commit(l->target, c, &result);
    if (rc)
        return rc;
    if (id_r)
        *id_r = result->id;
    merlion__result__free_unpacked(result, NULL);
    return 0;
}

int load_commit_swept(struct account_load *l, const Merlion__Command *c, uint64_t *id_r)
{
    Merlion__Upkeep step = MERLION__UPKEEP__INIT;
    int rc = load_commit(l, c, id_r);
    if (rc != ERR_BUSY)
        return rc;
    for (rc = 0; rc == 0 && load_view(l) && store_removal_running(l->view);)
        rc = load_commit(l, LOAD_COMMAND(UPKEEP, upkeep, &step), NULL);
    return rc ? rc : load_commit(l, c, id_r);
}

int load_reject(struct account_load *l, struct stream_record record)
{
    return err_set(l->target->e, ERR_PROTOCOL, "unknown, malformed or misplaced record in the account stream: %.*s",
                   (int)record.type.n, (const char *)record.type.p);
}

void load_withhold(struct account_load *l, const char *what, struct slice name)
{
    if (l->target->withheld)
        l->target->withheld(l->target, what, name);
}

bool load_is_revoked(struct account_load *l, uint64_t owner, uint64_t digest, const char *what, struct slice name)
{
    struct store_account a;
    if (store_account_get_any(l->view, owner, &a) || !store_is_revoked(l->view, a.address, digest))
        return false;
    load_withhold(l, what, name);
    return true;
}

/* ---- attributes ---- */

struct attribute_batch {
    struct arena arena;
    Merlion__Command command;
};

static void attributes_free(struct account_load *l)
{
    if (l->attributes)
        arena_close(&l->attributes->arena);
    mem_free(PTR_TAKE(l->attributes));
}

static int attributes_flush(struct account_load *l)
{
    int rc = l->attributes ? load_commit(l, &l->attributes->command, NULL) : 0;
    attributes_free(l);
    return rc;
}

/* The value without the grants that have been revoked; empty if none is left. */
static struct slice attribute_filter(struct account_load *l, const struct stream_pair *a)
{
    uint8_t *kept = arena_alloc(&l->arena, a->value.n + 1);
    size_t n = 0, offset = 0, header = 0;
    struct slice entry;
    const char *what = slice_eq(a->name, SLICE_LITERAL("app-passwords")) ? "an app password"
                       : slice_eq(a->name, SLICE_LITERAL("totp"))        ? "the second factor"
                                                                         : "an earlier limit on logins";
    for (uint64_t digest; (digest = attribute_grant_next(a->name, a->value, &offset, &entry));) {
        if (n == 0) {
            n = header = offset - entry.n;
            memcpy(kept, a->value.p, header);
        }
        if (load_is_revoked(l, l->account, digest, what, SLICE_LITERAL("")))
            continue;
        memcpy(kept + n, entry.p, entry.n);
        n += entry.n;
    }
    const struct slice codes = recovery_codes_find(slice_make(kept, slice_eq(a->name, SLICE_LITERAL("totp")) ? n : 0));
    if (codes.n > 0 && load_is_revoked(l, l->account, grant_digest("recovery-codes", codes),
                                       "the recovery codes, which have been used or replaced", SLICE_LITERAL(""))) {
        n -= codes.n - 1;
        kept[n - 1] = 0;
    }
    return slice_make(kept, n > header ? n : 0);
}

static int attribute_load(struct account_load *l, struct stream_pair *a)
{
    if (!l->is_new)
        return 0;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (slice_eq(a->name, SLICE_LITERAL("credentials.revoked")))
        l->was_secured = stream_is_secured_since(l->view, l->account, a->value);
    if (attribute_grant_next(a->name, a->value, &(size_t){0}, &(struct slice){}))
        a->value = attribute_filter(l, a);
    if (a->value.n == 0)
        return 0;
    if (!l->attributes) {
        l->attributes = mem_zalloc(sizeof *l->attributes);
        attributes_command(&l->attributes->arena, &l->attributes->command)->notify = true;
    }
    struct arena *arena = &l->attributes->arena;
    Merlion__AttributesSet *set = l->attributes->command.attributes_set;
    Merlion__AttributeChange *change = attributes_command_add(arena, set, owner_account(l->account), a->name, a->value);
    attribute_change_expect(arena, change, SLICE_LITERAL(""));
    change->optional = true;
    return set->n_changes == ATTRIBUTE_CHANGES_MAX || arena->total >= ATTRIBUTE_BATCH_BYTES ? attributes_flush(l) : 0;
}

/* ---- records ---- */

static int record_load(struct account_load *l, struct stream_record record)
{
    struct stream_pair attribute;
    if (stream_record_read(record, &stream_type_attribute, &attribute))
        return attribute_load(l, &attribute);
    int rc = attributes_flush(l);
    if (rc)
        return rc;
    if (stream_record_read(record, &stream_type_end, NULL))
        return l->deferred ? err_set(l->target->e, l->deferred, "%s", l->deferred_why.text) : 0;
    struct slice part = slice_first(record.type, slice_find(record.type, '.'));
    for (const struct account_part *const *p = account_parts; *p; p++)
        if ((*p)->stream && slice_eq(part, slice_str((*p)->name)))
            return (*p)->stream->load(l, record);
    return load_reject(l, record);
}

int account_load_record(struct account_load *l, struct stream_record record)
{
    int rc = record_load(l, record);
    load_view_end(l);
    arena_reset(&l->arena);
    return rc;
}

void account_load_close(struct account_load *l)
{
    load_view_end(l);
    attributes_free(l);
    mail_load_close(l);
    dav_stream_close(l);
    arena_close(&l->arena);
}
