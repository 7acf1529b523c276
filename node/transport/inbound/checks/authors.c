/* Who wrote it, as its reader sees it, and what his domain says of such mail. */
#include "node/transport/inbound/checks/internal.h"

#include "node/core/runtime/address.h"
#include "node/transport/inbound/checks/dmarc_results.h"
#include "protocol/mime/address.h"
#include "protocol/mime/text.h"

enum { AUTHORS_MAX = 32 };

/* "example.com..." and "example.com\" have no policy, and readers take them for one that has. */
static bool is_domain(const char *name)
{
    size_t n = strlen(name);
    if (name[0] == '[') /* an address */
        return true;
    return slice_is_alnum(slice_str(name), "-_.") && n > 0 && n <= DMARC_NAME_MAX && !strstr(name, "..");
}

static bool author_take(void *arg, const struct mime_address *a)
{
    struct run *r = arg;
    char text[ADDRESS_TEXT_MAX];
    if (a->kind != MIME_ADDRESS_MAILBOX || a->host.n == 0)
        return true;
    const char *domain = address_ascii(a->host, text);
    if (!r->author[0])
        r->author = arena_str(&r->arena, slice_str(domain));
    r->authors_unclear = r->authors_unclear || ++r->author_n > AUTHORS_MAX || !is_domain(domain) ||
                         !slice_ieq(slice_str(domain), slice_str(r->author));
    return !r->authors_unclear;
}

/* Of several domains each reader shows another one: nobody answers for all of them. Nor for several fields: a signature
 * covers the lowest, and readers show the topmost (RFC 6376 8.15). */
static void header_look(struct run *r)
{
    struct header_field f;
    AUTO_BUF line = {};
    unsigned fields = 0;
    for (size_t at = 0; header_next(r->check->header, &at, &f);) {
        r->list =
            r->list || slice_ieq(f.name, SLICE_LITERAL("list-id")) || slice_ieq(f.name, SLICE_LITERAL("list-post"));
        if (!slice_ieq(f.name, SLICE_LITERAL("from")))
            continue;
        buf_clear(&line);
        header_unfold(f.value, &line);
        r->authors_unclear = ++fields > 1 || !mime_address_each(buf_slice(&line), author_take, r) || r->authors_unclear;
        if (!r->authors_unclear)
            r->author_bare |= mime_address_has_bare(buf_slice(&line));
    }
}

void walk_answer(struct dmarc_walk *w, const struct dns_answer *a)
{
    const char *texts[16], *text = a->texts;
    unsigned n = 0;
    for (; a->result == DNS_FOUND && n < a->n && n < 16; n++, text += strlen(text) + 1)
        texts[n] = text;
    dmarc_walk_take(w, texts, n, a->result == DNS_TEMPORARY);
}

static void walk_on(struct run *r);

static void walked(struct ask *q, const struct dns_answer *a)
{
    walk_answer(&q->run->walk, a);
    walk_on(q->run);
}

static void walk_on(struct run *r)
{
    char name[DMARC_NAME_MAX + 8];
    if (dmarc_walk_name(&r->walk, name))
        run_ask(r, &r->asks[1], DNS_TXT, name, walked);
    else
        run_part_end(r);
}

void author_begin(struct run *r)
{
    header_look(r);
    dmarc_walk_begin(&r->walk, slice_str(r->authors_unclear ? "" : r->author));
    run_part_begin(r);
    walk_on(r);
}

void step_ask(struct run *r)
{
    spf_begin(r);
    signatures_begin(r);
    author_begin(r);
    companion_begin(r);
    lists_begin(r);
}
