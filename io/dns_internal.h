/* Between dns.c (the cache), dns_channel.c and dns_direct.c (queries) and dns_answer.c (what answers say). */
#ifndef IO_DNS_INTERNAL_H
#define IO_DNS_INTERNAL_H

#include "io/dns.h"

#include <ares.h>

enum { DNS_FLAG_AD = 0x20 }; /* in the fourth byte of a header: "authentic data" (RFC 4035 3.2.3) */

struct dns_channel;
int dns_channel_new(uv_loop_t *loop, const struct dns_config *config, struct dns_channel **c_r, struct err_detail *e);
/* Open queries end with ARES_EDESTRUCTION. The memory goes when the loop has closed the handles. */
void dns_channel_free(struct dns_channel **c);
/* Sends one query for a name of at most DNS_NAME_MAX bytes. `done` is called once, by the deadline, and possibly before
 * this returns. */
void dns_channel_ask(struct dns_channel *c, const char *name, int type, ares_callback done, void *arg);

struct dns_direct;
/* Sends `query`, which is borrowed, to the first three servers of `ares`, and again every retry_ms. Calls `done` from the
 * loop with the first answer, or when all servers have failed; `done` must call dns_direct_free. Has no deadline. */
struct dns_direct *dns_direct_new(uv_loop_t *loop, ares_channel ares, struct slice query, unsigned retry_ms,
                                  ares_callback done, void *arg);
void dns_direct_free(struct dns_direct **d); /* NULL is fine; `done` is not called afterwards */

struct dns_watch;
struct dns_watch *dns_watch_new(uv_loop_t *loop, struct dns_channel *channel);
void dns_watch_asked(void); /* before each query of a watched instance */
void dns_watch_note(struct dns_watch *w, const char *name, enum dns_result result); /* of each lookup */
void dns_watch_free(struct dns_watch **w); /* after dns_channel_free; NULL is fine */

/* What the answer's code says, as ares_query would tell it. */
int dns_answer_status(int status, const unsigned char *in, int n);
/* Fills `a` from the answer to an MX query. */
void dns_answer_mx(int status, const unsigned char *in, int n, struct dns_answer *a);
void dns_answer_texts(int status, const unsigned char *in, int n, struct dns_answer *a);
void dns_answer_names(int status, const unsigned char *in, int n, struct dns_answer *a);
void dns_answer_services(int status, const unsigned char *in, int n, struct dns_answer *a);
void dns_answer_alias(int status, const unsigned char *in, int n, struct dns_answer *a);
void dns_answer_tlsa(int status, const unsigned char *in, int n, struct dns_answer *a);
/* Adds the addresses of one family, up to `most` in all; returns how it went. */
enum dns_result dns_answer_addresses(int status, const unsigned char *in, int n, int family, unsigned most,
                                     struct dns_answer *a, const char **why_r);
/* Both families are there (IPv6 first): mixes them, decides the result. */
void dns_answer_merge(struct dns_answer *a, enum dns_result six, unsigned six_n, enum dns_result four,
                      const char *six_why, const char *four_why);
/* Equal preferences in random order, ascending. */
void dns_mx_shuffle(struct dns_answer *a);

#endif
