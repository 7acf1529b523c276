/* The administrative requests that precede the import of a user's mail. */
#include "ctl/import_user.h"

#include "protocol/admin/size.h"

/* Takes args, which is NULL if it could not be encoded. */
static int ask(struct connection *c, const char *verb, json_t *args, struct admin_answer *a, struct err_detail *e)
{
    if (!args) {
        err_set(e, ERR_INVALID, "the address or password hash is not valid UTF-8");
        return ERR_INVALID;
    }
    int rc = connection_ask(c, verb, args, a, e);
    json_decref(args);
    return rc;
}

static int perform(struct connection *c, const char *verb, json_t *args, struct err_detail *e)
{
    AUTO(admin_answer) a = {};
    int rc = ask(c, verb, args, &a, e);
    return rc == 0 && a.kind == ADMIN_ERROR ? err_set(e, a.code, "%s", a.text) : rc;
}

int import_user_prepare(struct connection *c, const struct moving *who, bool *keeps_password_r, struct err_detail *e)
{
    uint64_t quota;
    int rc = 0;
    if (who->hash)
        rc = perform(c, "user add",
                     json_pack("{s:s, s:s, s:b, s:o*, s:s*}", "address", who->account, "password", who->hash,
                               "password_hash", true, "locked", who->is_blocked ? json_true() : nullptr, "networks",
                               who->networks),
                     e);
    *keeps_password_r = rc == ERR_EXISTS;
    if (rc && rc != ERR_EXISTS)
        return rc;
    if (!who->quota)
        return 0;
    if (size_parse(who->quota, &quota) != 0)
        return err_set(e, ERR_INVALID, "quota: %s is not a size", who->quota);
    return perform(c, "user quota", json_pack("{s:s, s:I}", "address", who->account, "quota", (json_int_t)quota), e);
}

bool import_user_exists(struct connection *c, const struct moving *who)
{
    struct err_detail e;
    return perform(c, "user show", json_pack("{s:s}", "address", who->account), &e) == 0;
}

int import_user_begin(struct connection *c, const struct moving *who, bool is_dry, json_t *accepted,
                      struct admin_answer *answer_r, struct err_detail *e)
{
    return ask(
        c, "import",
        json_pack("{s:s, s:s*, s:O*}", "user", who->account, "hash", is_dry ? who->hash : NULL, "accept", accepted),
        answer_r, e);
}
