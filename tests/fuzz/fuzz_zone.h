/* DNS answers from a text. A line is a type (T, 4, 6, M, P), the start of a name, a space and a value; the value "?" is a failure. */
#ifndef FUZZ_ZONE_H
#define FUZZ_ZONE_H

#include "io/dns.h"

#include <string.h>

static inline void fuzz_record_add(struct dns_answer *a, uint8_t type, struct slice value)
{
    if (type == 'T' && value.n < sizeof a->texts - a->texts_n) {
        memcpy(a->texts + a->texts_n, value.p, value.n);
        a->texts_n += value.n + 1;
    } else if ((type == 'M' || type == 'P') && a->n < DNS_HOSTS_MAX && value.n <= DNS_NAME_MAX) {
        memcpy(type == 'M' ? a->mx[a->n].host : a->names[a->n], value.p, value.n);
    } else if ((type == '4' || type == '6') && a->n < DNS_FAMILY_MAX && value.n < DNS_ADDRESS_TEXT_MAX) {
        memcpy(a->addresses[a->n], value.p, value.n);
    } else {
        a->more = true;
        return;
    }
    a->n++;
    a->result = slice_eq(value, SLICE_LITERAL("?")) ? DNS_TEMPORARY : DNS_FOUND;
}

static inline void fuzz_zone_find(struct slice zone, uint8_t type, const char *name, struct dns_answer *answer_r)
{
    *answer_r = (struct dns_answer){.result = DNS_NO_NAME, .why = "failed"};
    for (struct slice rest = zone; rest.n > 0; rest = slice_from(rest, slice_find(rest, '\n') + 1)) {
        struct slice line = slice_from(slice_first(rest, slice_find(rest, '\n')), 1);
        size_t space = slice_find(line, ' ');
        if (rest.p[0] == type && space + 1 < line.n && slice_istarts(slice_str(name), slice_first(line, space)))
            fuzz_record_add(answer_r, type, slice_from(line, space + 1));
    }
}

/* The type of the records that answer a lookup; 0 for one that no zone answers. */
static inline uint8_t fuzz_zone_type(enum dns_kind kind)
{
    static const uint8_t types[DNS_CNAME + 1] = {
        [DNS_ADDRESSES] = '4', [DNS_A] = '4', [DNS_AAAA] = '6', [DNS_MX] = 'M', [DNS_TXT] = 'T', [DNS_PTR] = 'P'};
    return types[kind];
}

#endif
