/* Creates and activates the account of a stream (transfer.h). */
#include "node/transfer/stream/transfer.h"

#include "node/core/cluster/setting.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/totp_state.h"
#include "store/attribute_value.h"
#include "store/dav_restore.h"
#include "store/domains.h"
#include "store/hidden.h"
#include "store/revocations.h"

#include <inttypes.h>
#include <stdio.h>

static int account_create(struct account_transfer *t)
{
    struct account_load *l = &t->load;
    Merlion__UserAdd op = MERLION__USER_ADD__INIT;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    op.address = arena_str(&l->arena, store_address_primary(l->view, &l->arena, t->head.ref.address));
    op.password = t->marker;
    op.quota_bytes = t->head.quota_bytes;
    op.has_quota_messages = t->head.own_messages != STORE_AS_ALL;
    op.quota_messages = t->head.own_messages;
    op.hidden = op.locked = true;
    op.keep_mail = t->head.state != ACCOUNT_LOCKED;
    return load_commit_swept(l, LOAD_COMMAND(USER_ADD, user_add, &op), &l->account);
}

static int account_discard(struct account_load *l, const struct store_account *a)
{
    Merlion__UserRemove op = MERLION__USER_REMOVE__INIT;
    op.address = arena_str(&l->arena, a->address);
    op.if_account = a->id;
    op.has_if_usage = true; /* in case another node has just activated it */
    op.if_messages = a->messages;
    op.if_bytes = a->used_bytes;
    return load_commit(l, LOAD_COMMAND(USER_REMOVE, user_remove, &op), NULL);
}

/* What was loaded from another position of the source is discarded, unless the account is visible and may have received mail. */
static int account_resume_or_create(struct account_transfer *t)
{
    struct account_load *l = &t->load;
    struct store_account a;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    int rc = account_ref_find(l->view, &t->head.ref, &a);
    if (rc == ERR_NOTFOUND)
        return account_create(t);
    if (rc || !account_is_loading(&a))
        return err_set(l->target->e, ERR_CONFLICT, "%.*s exists", (int)t->head.ref.address.n,
                       (const char *)t->head.ref.address.p);
    if (slice_eq(a.password, slice_str(t->marker)) || !store_account_is_hidden(l->view, a.id)) {
        l->account = a.id;
        return 0;
    }
    rc = account_discard(l, &a);
    return rc ? rc : account_create(t);
}

/* Prepares a command that sets the account's retention, and fails unless the account is still being loaded. */
static int user_set_prepare(struct account_transfer *t, Merlion__UserSet *op)
{
    struct account_load *l = &t->load;
    struct store_account a;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (store_account_get_any(l->view, l->account, &a) || !account_is_loading(&a))
        return err_set(l->target->e, ERR_BUSY, "%.*s was removed or changed by another command meanwhile",
                       (int)t->head.ref.address.n, (const char *)t->head.ref.address.p);
    op->address = arena_str(&l->arena, a.address);
    op->password_was = arena_str(&l->arena, a.password);
    op->activate = store_account_is_hidden(l->view, a.id) ? a.id : 0;
    op->has_held = op->held = t->head.held;
    op->has_keep_days = t->head.has_keep_days;
    op->keep_days = t->head.keep_days;
    return 0;
}

/* Of the account that is being loaded. The view must be open. */
static struct revocations revocations_get(const struct account_load *l)
{
    struct store_account a;
    return store_account_get_any(l->view, l->account, &a) ? (struct revocations){}
                                                          : store_revocations(l->view, a.address);
}

/* The limits that the user had when they were removed come first, because the stream only adds what is missing. */
static int limits_load(struct account_load *l)
{
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&l->arena, &command);
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    for (struct reader in = {.in = revocations_get(l).limits}; in.in.n > 0 && !in.failed;) {
        const struct slice name = read_bytes(&in, ATTRIBUTE_NAME_MAX);
        attributes_command_add(&l->arena, set, owner_account(l->account), name, read_bytes(&in, ATTRIBUTE_VALUE_MAX));
        l->was_secured |= slice_eq(name, SLICE_LITERAL("credentials.revoked"));
    }
    return set->n_changes ? load_commit(l, &command, nullptr) : 0;
}

static int account_begin(struct account_transfer *t)
{
    struct account_load *l = &t->load;
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    struct setting_command identity;
    char name[IDENTITY_TEXT_SIZE];
    l->is_new = true;
    account_loading_marker(t->head.ref.identity, t->head.position, t->marker);
    int rc = account_resume_or_create(t);
    rc = rc ? rc : user_set_prepare(t, &op);
    if (rc == 0 && !op.activate && (op.has_held || op.has_keep_days)) /* expiry rules apply to a visible account */
        rc = load_commit(l, LOAD_COMMAND(USER_SET, user_set, &op), NULL);
    if (rc)
        return rc;
    setting_command(&identity, account_identity_setting(l->account, name), t->head.ref.identity);
    rc = load_commit(l, &identity.command, NULL);
    return rc ? rc : limits_load(l);
}

/* Gives the account the DAV URLs of its original, unless another account has them. */
static int identity_index(struct account_load *l)
{
    char text[IDENTITY_TEXT_SIZE], name[DAV_INDEX_SETTING_SIZE], number[24];
    struct store_account a;
    struct setting_command entry;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (store_account_get_any(l->view, l->account, &a))
        return 0;
    struct slice identity = account_ref_make(l->view, &a, text).identity;
    if (dav_restore_identity_find(l->view, identity, &a))
        return 0;
    (void)snprintf(number, sizeof number, "%" PRIu64, l->account);
    setting_command(&entry, dav_restore_index_setting(identity, name), slice_str(number));
    return load_commit(l, &entry.command, NULL);
}

/* Keeps a password that was changed since from returning, and one that would lack the user's later second factor. */
static void revocations_apply(struct account_transfer *t)
{
    struct account_load *l = &t->load;
    const struct revocations list = revocations_get(l);
    struct slice totp = attribute_value(l->view, owner_account(l->account), ATTRIBUTE_TOTP);
    const bool lacks_factor =
        list.factor && list.factor != attribute_grant_next(SLICE_LITERAL(ATTRIBUTE_TOTP), totp, &(size_t){0}, &totp);
    if (lacks_factor || revocations_have_password(&list, t->head.password)) {
        char hash[PASSWORD_HASH_MAX];
        password_hash_unknown(hash);
        t->head.password = arena_copy(&t->arena, slice_str(hash));
        load_withhold(
            l, lacks_factor ? "the password, because the backup lacks the user's later second factor" : "the password",
            SLICE_LITERAL(""));
    }
    if (account_state_is_stricter(list.state, t->head.state)) {
        t->head.state = list.state;
        load_withhold(l, "the access that a later lock has ended", SLICE_LITERAL(""));
    }
}

static int account_activate(struct account_transfer *t)
{
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    if (!load_view(&t->load))
        return ERR_UNAVAILABLE;
    revocations_apply(t);
    /* An empty one would leave the marker. */
    op.password = t->head.password.n ? arena_str(&t->arena, t->head.password) : "!";
    op.has_locked = true;
    op.locked = t->head.state != ACCOUNT_ACTIVE;
    op.keep_mail = t->head.state == ACCOUNT_NO_LOGIN;
    op.keep_login = t->head.state == ACCOUNT_NO_SENDING;
    int rc = user_set_prepare(t, &op);
    rc = rc ? rc : load_commit(&t->load, LOAD_COMMAND(USER_SET, user_set, &op), NULL);
    t->activated = rc == 0;
    return rc;
}

int account_transfer_record(struct account_transfer *t, struct stream_record record)
{
    if (!t->has_begun) {
        record.value = arena_copy(&t->arena, record.value);
        t->has_begun = stream_record_read(record, &stream_type_account, &t->head);
        if (!t->has_begun)
            return load_reject(&t->load, record);
        int rc = t->load.account ? 0 : account_begin(t);
        if (rc == 0 && (t->load.is_new || t->load.with_dav))
            rc = identity_index(&t->load);
        load_view_end(&t->load);
        return rc;
    }
    int rc = account_load_record(&t->load, record);
    return rc == 0 && t->load.is_new && stream_record_read(record, &stream_type_end, NULL) ? account_activate(t) : rc;
}

void account_transfer_close(struct account_transfer *t)
{
    account_load_close(&t->load);
    arena_close(&t->arena);
}
