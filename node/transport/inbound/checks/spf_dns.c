#include "node/transport/inbound/checks/spf_dns.h"

enum { ITEMS_MAX = 256 };

enum dns_kind spf_dns_kind(const struct spf_question *q)
{
    static const enum dns_kind kinds[] = {
        [SPF_TXT] = DNS_TXT, [SPF_A] = DNS_A, [SPF_AAAA] = DNS_AAAA, [SPF_MX] = DNS_MX, [SPF_PTR] = DNS_PTR};
    return kinds[q->wanted];
}

static const char *item(enum spf_wanted wanted, const struct dns_answer *a, unsigned i, const char *text)
{
    return wanted == SPF_TXT   ? text
           : wanted == SPF_MX  ? a->mx[i].host
           : wanted == SPF_PTR ? a->names[i]
                               : a->addresses[i];
}

void spf_take(struct spf *s, const struct dns_answer *a)
{
    enum spf_wanted wanted = spf_question(s)->wanted;
    const char *items[ITEMS_MAX], *text = a->texts;
    struct spf_answer answer = {.found = a->result == DNS_FOUND       ? SPF_FOUND
                                         : a->result == DNS_TEMPORARY ? SPF_UNKNOWN
                                                                      : SPF_NOTHING,
                                .items = items};
    for (; a->result == DNS_FOUND && answer.n < a->n && answer.n < ITEMS_MAX; answer.n++) {
        items[answer.n] = item(wanted, a, answer.n, text);
        text += wanted == SPF_TXT ? strlen(text) + 1 : 0;
    }
    if (wanted == SPF_MX && a->result == DNS_FOUND && a->more) /* one too many is all that it wants to know */
        items[answer.n++] = "";
    spf_answer(s, &answer);
}
