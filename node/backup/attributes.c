#include "node/backup/attributes.h"

#include "store/attributes.h"

enum { COMMAND_BYTES = 512 * 1024 };

struct copy {
    struct services *services;
    struct waiter *waiter;
    struct err_detail *e;
    uint64_t account;
    struct arena arena;
    Merlion__Command command;
    Merlion__AttributesSet *set; /* NULL: nothing to send */
    int rc;
};

static void copy_send(struct copy *c)
{
    c->set->notify = true; /* the user may have logged in already, with a protocol that is off */
    c->rc = write_command(c->services, c->waiter, &c->command, NULL, NULL, c->e);
    if (c->rc == ERR_VERSION)
        err_set(c->e, c->rc, "cannot restore the user's settings before mailctl upgrade finalize");
    arena_reset(&c->arena);
    c->set = NULL;
}

static bool attribute_copy(void *arg, struct slice name, struct slice value)
{
    struct copy *c = arg;
    if (!c->set)
        c->set = attributes_command(&c->arena, &c->command);
    Merlion__AttributeChange *change =
        attributes_command_add(&c->arena, c->set, owner_account(c->account), name, value);
    attribute_change_expect(&c->arena, change, SLICE_LITERAL(""));
    change->optional = true;
    if (c->set->n_changes == ATTRIBUTE_CHANGES_MAX || c->arena.total >= COMMAND_BYTES)
        copy_send(c);
    return c->rc == 0;
}

int attributes_restore(struct services *s, struct waiter *w, struct store_view *backup, uint64_t was, uint64_t account,
                       struct err_detail *e)
{
    struct copy c = {.services = s, .waiter = w, .e = e, .account = account};
    store_attribute_each(backup, owner_account(was), SLICE_LITERAL(""), SLICE_LITERAL(""), attribute_copy, &c);
    if (c.set)
        copy_send(&c);
    arena_close(&c.arena);
    return c.rc;
}
