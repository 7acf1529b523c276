/* Connections of a node that loses contact with the quorum. */
#include "tests/unit/node/support_listener.h"

static const char bye[] = "* BYE [UNAVAILABLE] Server lost contact with its cluster, please reconnect";
static _Atomic uint64_t epoch;

static uint64_t contact_epoch(void *arg)
{
    (void)arg;
    return epoch;
}

static struct client enter(struct server *s)
{
    struct client c = dial(s->plain);
    hear(&c, "hello");
    say(&c, "ECHO served\r\n");
    hear(&c, "served");
    return c;
}

static void hear_bye(struct client *c)
{
    hear(c, bye);
    hear_end(c);
    hang_up(c);
}

static void closed_without_contact(void **state)
{
    (void)state;
    struct server s;
    epoch = 1;
    server_open_with(&s, (struct listeners_options){.contact_epoch = contact_epoch}, "127.0.0.0/8");
    struct client silent = enter(&s), active = enter(&s);
    epoch = 0;
    say(&active, "ECHO secret\r\n");
    hear_bye(&active);
    hear_bye(&silent);
    struct client late = dial(s.plain), late_tls = dial(s.implicit);
    hear_bye(&late);
    client_tls(&late_tls);
    hear_bye(&late_tls);
    server_close(&s);
}

/* After a pause, contact may be back before a worker has seen that it was lost. */
static void closed_after_a_lapse(void **state)
{
    (void)state;
    struct server s;
    epoch = 1;
    server_open_with(&s, (struct listeners_options){.contact_epoch = contact_epoch}, "127.0.0.0/8");
    struct client before = enter(&s);
    epoch = 2;
    say(&before, "ECHO secret\r\n");
    hear_bye(&before);
    struct client after = enter(&s);
    hang_up(&after);
    server_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(closed_without_contact),
                                       cmocka_unit_test(closed_after_a_lapse)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
