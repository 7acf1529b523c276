#include "node/transport/inbound/checks/private_clients.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/inside.h"
#include "node/transport/inbound/checks/internal.h"
#include "replication/condition.h"

#include <stdio.h>

constexpr int REMEMBERED_MAX = 4;
constexpr int REMEMBER_MS = 24 * 3600 * 1000;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct remembered {
    char address[64];
    int64_t until_ms; /* steady */
} remembered[REMEMBERED_MAX];

bool client_is_private(const char *address)
{
    struct inside_address parsed;
    return inside_parse(address, &parsed) && !inside_loopback(&parsed) && inside_private(address);
}

/* A new address replaces the one that has been silent for longest. */
void private_client_note(const char *address)
{
    AUTO_LOCK(&lock);
    struct remembered *slot = remembered;
    for (struct remembered *r = remembered; r < remembered + REMEMBERED_MAX && strcmp(slot->address, address) != 0; r++)
        if (strcmp(r->address, address) == 0 || r->until_ms < slot->until_ms)
            slot = r;
    (void)snprintf(slot->address, sizeof slot->address, "%s", address);
    slot->until_ms = clock_steady_ms() + REMEMBER_MS;
}

void private_clients_report(struct services *s, struct conditions *out)
{
    AUTO_BUF list = {};
    pthread_mutex_lock(&lock);
    for (const struct remembered *r = remembered; r < remembered + REMEMBERED_MAX; r++)
        if (r->until_ms > clock_steady_ms() && checks_wanted(s, r->address))
            buf_printf(&list, "%s%s", buf_len(&list) ? ", " : "", r->address);
    pthread_mutex_unlock(&lock);
    if (buf_len(&list))
        condition_add(out, CONDITION_MAIL_FROM_PRIVATE_ADDRESS,
                      "it gets mail from a private address (%.*s), for which SPF fails, so genuine mail may go to "
                      "Junk. Name a gateway that checks mail itself: mailctl settings add check.trusted ADDRESS. "
                      "Add a printer or an application to relay.networks. "
                      "For a load balancer, turn on the PROXY protocol instead: proxy_protocol in maild.conf",
                      (int)buf_len(&list), (const char *)buf_slice(&list).p);
}

bool trusted_networks_narrow(struct slice value, struct buf *out)
{
    bool has_private = false;
    for (struct slice word; setting_word_next(&value, &word);) {
        const bool is_private = slice_eq(word, SLICE_LITERAL("private"));
        buf_append_str(out, buf_len(out) ? " " : "");
        buf_append_slice(out, is_private ? setting_default(SETTING_CHECK_TRUSTED) : word);
        has_private |= is_private;
    }
    return has_private;
}

bool trusted_networks_have(struct slice value, const char *address)
{
    return setting_networks_have(value, address);
}
