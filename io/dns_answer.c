#include "io/dns_internal.h"

#include "base/hash.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

int dns_answer_status(int status, const unsigned char *in, int n)
{
    static const int codes[] = {ARES_SUCCESS,   ARES_EFORMERR, ARES_ESERVFAIL,
                                ARES_ENOTFOUND, ARES_ENOTIMP,  ARES_EREFUSED}; /* RFC 1035 4.1.1 */
    if (status != ARES_SUCCESS)
        return status;
    unsigned code = n >= 12 ? in[3] & 0x0f : sizeof codes;
    if (code >= sizeof codes / sizeof codes[0])
        return ARES_EBADRESP;
    return code == 0 && in[6] == 0 && in[7] == 0 ? ARES_ENODATA : codes[code];
}

static enum dns_result result_of(int status, const char **why_r)
{
    switch (status) {
    case ARES_SUCCESS:
        return DNS_FOUND;
    case ARES_ENOTFOUND:
        return DNS_NO_NAME;
    case ARES_ENODATA:
        return DNS_NO_DATA;
    case ARES_EBADNAME: /* no server can know it */
        return DNS_NO_NAME;
    case ARES_ECONNREFUSED: /* some versions of c-ares also report this after every server has answered with an error */
        *why_r = "DNS servers answered SERVFAIL or REFUSED, or are unreachable";
        return DNS_TEMPORARY;
    default:
        *why_r = ares_strerror(status);
        return DNS_TEMPORARY;
    }
}

/* Depending on its version, c-ares parses an answer that has only CNAME records as a success without records. */
static enum dns_result records_result(int status, bool has_records, const char **why_r)
{
    return result_of(status == ARES_SUCCESS && !has_records ? ARES_ENODATA : status, why_r);
}

/* Empty for ".", the null MX. */
static bool host_copy(char out[DNS_NAME_MAX + 1], const char *host)
{
    size_t n = strlen(host);
    if (n > 0 && host[n - 1] == '.')
        n--;
    if (n > DNS_NAME_MAX)
        return false;
    for (size_t i = 0; i < n; i++) {
        if ((unsigned char)host[i] <= ' ' || (unsigned char)host[i] >= 127)
            return false;
        out[i] = (char)tolower((unsigned char)host[i]);
    }
    out[n] = 0;
    return true;
}

/* Keeps the best ones in order; equals behind those that are there. */
static void mx_insert(struct dns_answer *a, uint16_t preference, const char *host)
{
    unsigned at = a->n;
    while (at > 0 && a->mx[at - 1].preference > preference)
        at--;
    if (at == DNS_HOSTS_MAX)
        return;
    unsigned last = a->n < DNS_HOSTS_MAX ? a->n++ : DNS_HOSTS_MAX - 1;
    memmove(&a->mx[at + 1], &a->mx[at], (last - at) * sizeof a->mx[0]);
    a->mx[at].preference = preference;
    if (!host_copy(a->mx[at].host, host)) {
        memmove(&a->mx[at], &a->mx[at + 1], (a->n - at - 1) * sizeof a->mx[0]);
        a->n--;
    }
}

void dns_answer_mx(int status, const unsigned char *in, int n, struct dns_answer *a)
{
    struct ares_mx_reply *list = NULL;
    if (status == ARES_SUCCESS)
        status = ares_parse_mx_reply(in, n, &list);
    a->result = records_result(status, list != NULL, &a->why);
    unsigned all = 0;
    for (struct ares_mx_reply *m = list; m; m = m->next, all++)
        mx_insert(a, m->priority, m->host);
    a->more = all > DNS_HOSTS_MAX;
    if (list)
        ares_free_data(list);
    if (a->result != DNS_FOUND)
        return;
    if (a->n == 1 && a->mx[0].host[0] == 0) {
        a->result = DNS_NULL_MX;
        return;
    }
    unsigned kept = 0;
    for (unsigned i = 0; i < a->n; i++) /* "." beside others means nothing (RFC 7505 3) */
        if (a->mx[i].host[0])
            a->mx[kept++] = a->mx[i];
    a->n = kept;
    if (kept == 0) {
        a->result = DNS_TEMPORARY;
        a->why = "no usable name in the MX records";
    }
}

static bool text_add(struct dns_answer *a, size_t *used, const struct ares_txt_ext *t)
{
    if (t->length >= DNS_TEXTS_MAX - *used)
        return false;
    for (size_t i = 0; i < t->length; i++) /* a NUL ends a record here */
        a->texts[(*used)++] = (char)(t->txt[i] ? t->txt[i] : '?');
    return true;
}

void dns_answer_texts(int status, const unsigned char *in, int n, struct dns_answer *a)
{
    struct ares_txt_ext *list = NULL;
    size_t used = 0, begin = 0;
    if (status == ARES_SUCCESS)
        status = ares_parse_txt_reply_ext(in, n, &list);
    a->result = records_result(status, list != NULL, &a->why);
    for (struct ares_txt_ext *t = list; t; t = t->next) {
        if (t->record_start)
            begin = used;
        if (!text_add(a, &used, t)) {
            used = begin;
            break;
        }
        if (!t->next || t->next->record_start) {
            a->texts[used++] = 0;
            a->n++;
        }
    }
    a->texts_n = used;
    if (list)
        ares_free_data(list);
}

bool dns_reverse(const char *address, char out[DNS_REVERSE_MAX])
{
    uint8_t b[16];
    if (uv_inet_pton(AF_INET, address, b) == 0) {
        snprintf(out, DNS_REVERSE_MAX, "%u.%u.%u.%u.in-addr.arpa", b[3], b[2], b[1], b[0]);
        return true;
    }
    if (uv_inet_pton(AF_INET6, address, b) != 0)
        return false;
    for (unsigned i = 0; i < 16; i++)
        snprintf(out + 4 * (size_t)i, 5, "%x.%x.", b[15 - i] & 15, b[15 - i] >> 4);
    snprintf(out + 64, 16, "ip6.arpa");
    return true;
}

void dns_answer_names(int status, const unsigned char *in, int n, struct dns_answer *a)
{
    struct hostent *h = NULL;
    struct in_addr nobody = {0}; /* the library wants the address that was asked about, to repeat it */
    if (status == ARES_SUCCESS)
        status = ares_parse_ptr_reply(in, n, &nobody, sizeof nobody, AF_INET, &h);
    a->result = result_of(status, &a->why);
    for (char **p = h ? h->h_aliases : NULL; p && *p; p++) {
        a->more = a->more || a->n == DNS_HOSTS_MAX;
        if (a->n < DNS_HOSTS_MAX && host_copy(a->names[a->n], *p))
            a->n++;
    }
    if (h)
        ares_free_hostent(h);
}

void dns_answer_services(int status, const unsigned char *in, int n, struct dns_answer *a)
{
    struct ares_srv_reply *list = NULL;
    if (status == ARES_SUCCESS)
        status = ares_parse_srv_reply(in, n, &list);
    a->result = records_result(status, list != NULL, &a->why);
    for (struct ares_srv_reply *s = list; s; s = s->next) {
        a->more = a->more || a->n == DNS_HOSTS_MAX;
        if (a->n == DNS_HOSTS_MAX || !host_copy(a->services[a->n].host, s->host))
            continue;
        a->services[a->n].priority = s->priority;
        a->services[a->n++].port = s->port;
    }
    if (list)
        ares_free_data(list);
}

/* Past a name (RFC 1035 4.1.4), or the end when it is cut off. */
static struct slice name_skip(struct slice in)
{
    while (in.n && in.p[0] && in.p[0] < 0xc0)
        in = slice_from(in, in.p[0] + 1u);
    return slice_from(in, in.n && in.p[0] ? 2 : 1);
}

static size_t be16(const unsigned char *p)
{
    return (size_t)p[0] << 8 | p[1];
}

enum {
    HEAD = 12,
    QUESTION_REST = 4,
    FIXED = 10 /* of a record, behind its name: type, class, TTL, length */,
    LENGTH = 2
};

/* The records of an answer, and how many. */
static struct slice records_of(struct slice in, size_t *records_r)
{
    size_t questions = be16(in.p + 4);
    *records_r = be16(in.p + 6);
    for (in = slice_from(in, HEAD); questions; questions--)
        in = slice_from(name_skip(in), QUESTION_REST);
    return in;
}

static void tlsa_add(struct dns_answer *a, struct slice length_and_data)
{
    if (length_and_data.n > DNS_TEXTS_MAX - a->texts_n) {
        a->more = true;
        return;
    }
    memcpy(a->texts + a->texts_n, length_and_data.p, length_and_data.n);
    a->texts_n += length_and_data.n;
    a->n++;
}

/* Kept as they came: length, data. False: the answer is cut off. */
static bool tlsa_take(struct slice in, struct dns_answer *a)
{
    enum { LEAST = 3 };
    size_t records;
    for (in = records_of(in, &records); records; records--) {
        in = name_skip(in);
        if (in.n < FIXED || in.n - FIXED < be16(in.p + FIXED - LENGTH))
            return false;
        size_t n = be16(in.p + FIXED - LENGTH);
        if (be16(in.p) == ns_t_tlsa && n >= LEAST)
            tlsa_add(a, slice_make(in.p + FIXED - LENGTH, LENGTH + n));
        in = slice_from(in, FIXED + n);
    }
    return true;
}

void dns_answer_tlsa(int status, const unsigned char *in, int n, struct dns_answer *a)
{
    a->result = result_of(status, &a->why);
    if (a->result != DNS_FOUND)
        return;
    if (!tlsa_take(slice_make(in, (size_t)n), a)) {
        a->result = DNS_TEMPORARY;
        a->why = "truncated DNS response";
    } else if (a->n == 0 && !a->more) { /* an alias of a name without any */
        a->result = DNS_NO_DATA;
    }
}

void dns_answer_alias(int status, const unsigned char *in, int n, struct dns_answer *a)
{
    (void)in, (void)n;
    a->result = result_of(status, &a->why);
}

bool dns_tlsa_next(struct slice *records, struct slice *record_r)
{
    if (records->n == 0)
        return false;
    size_t n = be16(records->p);
    *record_r = slice_make(records->p + 2, n);
    *records = slice_from(*records, 2 + n);
    return true;
}

void dns_mx_shuffle(struct dns_answer *a)
{
    for (unsigned i = 0; i + 1 < a->n; i++) {
        unsigned same = 1;
        while (i + same < a->n && a->mx[i + same].preference == a->mx[i].preference)
            same++;
        uint32_t r;
        random_bytes(&r, sizeof r);
        struct dns_mx t = a->mx[i];
        unsigned other = i + r % same;
        a->mx[i] = a->mx[other];
        a->mx[other] = t;
    }
}

/* Whose the first record of that type is, behind all aliases. */
static void owner_take(const unsigned char *in, int n, size_t type, char out[DNS_NAME_MAX + 1])
{
    size_t records;
    struct slice rest = records_of(slice_make(in, (size_t)n), &records);
    for (; records; records--) {
        const unsigned char *name = rest.p;
        rest = name_skip(rest);
        if (rest.n < FIXED)
            return;
        char *text;
        long length;
        if (be16(rest.p) == type && ares_expand_name(name, in, n, &text, &length) == ARES_SUCCESS) {
            if (!host_copy(out, text))
                out[0] = 0;
            ares_free_string(text);
            return;
        }
        rest = slice_from(rest, FIXED + be16(rest.p + FIXED - LENGTH));
    }
}

enum dns_result dns_answer_addresses(int status, const unsigned char *in, int n, int family, unsigned most,
                                     struct dns_answer *a, const char **why_r)
{
    struct hostent *h = NULL;
    if (status == ARES_SUCCESS)
        status = family == AF_INET ? ares_parse_a_reply(in, n, &h, NULL, NULL)
                                   : ares_parse_aaaa_reply(in, n, &h, NULL, NULL);
    enum dns_result r = records_result(status, h && h->h_addr_list && h->h_addr_list[0], why_r);
    if (r == DNS_FOUND)
        owner_take(in, n, family == AF_INET ? ns_t_a : ns_t_aaaa, a->owner);
    for (char **p = h ? h->h_addr_list : NULL; p && *p && a->n < most; p++)
        if (inet_ntop(family, *p, a->addresses[a->n], DNS_ADDRESS_TEXT_MAX))
            a->n++;
    if (h)
        ares_free_hostent(h);
    return r;
}

void dns_answer_merge(struct dns_answer *a, enum dns_result six, unsigned six_n, enum dns_result four,
                      const char *six_why, const char *four_why)
{
    char mixed[DNS_ADDRESSES_MAX][DNS_ADDRESS_TEXT_MAX];
    unsigned four_n = a->n - six_n, n = 0;
    for (unsigned i = 0; i < six_n || i < four_n; i++) {
        if (i < six_n)
            memcpy(mixed[n++], a->addresses[i], DNS_ADDRESS_TEXT_MAX);
        if (i < four_n)
            memcpy(mixed[n++], a->addresses[six_n + i], DNS_ADDRESS_TEXT_MAX);
    }
    memcpy(a->addresses, mixed, n * sizeof mixed[0]);
    if (a->n > 0)
        a->result = DNS_FOUND;
    else if (six == DNS_TEMPORARY || four == DNS_TEMPORARY)
        a->result = DNS_TEMPORARY;
    else
        a->result = six == DNS_NO_NAME && four == DNS_NO_NAME ? DNS_NO_NAME : DNS_NO_DATA;
    a->why = four == DNS_TEMPORARY ? four_why : six_why;
}
