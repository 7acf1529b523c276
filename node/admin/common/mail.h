/* What the commands for domains, users, aliases and mailboxes share. Main loop. */
#ifndef NODE_ADMIN_MAIL_H
#define NODE_ADMIN_MAIL_H

#include "node/admin/admin.h"
#include "store/command.pb-c.h"

static inline json_t *number(uint64_t v)
{
    return json_integer((json_int_t)v);
}

/* A piece of a list, which goes on behind its last row: mailctl asks until there is no more. */
struct rows {
    json_t *rows;
    struct store_view *view;
    const struct principal *principal;
    struct slice domain, after; /* as asked for */
    size_t octets;              /* about */
    const char *last;
};
/* False: it is enough for one answer. Takes the reference. */
bool admin_row_add(struct rows *r, json_t *row, const char *name, size_t octets);
/* Runs after a read barrier: fill(view, rows) adds rows until one is refused. */
void admin_list_answer(struct admin_call *c, const char *key, void (*fill)(struct store_view *v, struct rows *rows));
/* admin_view, after a check of the argument "domain" if it is given. */
struct store_view *admin_list_view(struct admin_call *c);
/* Looks up an address in any letter case. False also if v is NULL, as from admin_view_if_possible. Any thread. */
bool admin_account_find(struct store_view *v, const char *address, struct store_account *a_r);
/* Would mail for this address find no recipient? Any thread. */
bool admin_address_is_unknown(struct store_view *v, const char *address);
/* admin_view, and in it the account that an argument names. NULL: the call has failed. */
struct store_view *admin_account_view(struct admin_call *c, const char *argument, struct store_account *a_r);
/* Appends referrers_notes to the "notes" of an answer, which it has afterwards in any case. */
void admin_referrers_note(json_t *data, const json_t *referrers, const char *predicate);
/* An admin_call.after for the removal of the argument "address": whoever gets it next would get all that points there. */
void admin_orphans_find(struct admin_call *c, json_t *data);

#endif
