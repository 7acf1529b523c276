#include "node/transport/outbound/queue/deliver/rewrite.h"

#include "base/arena_take.h"
#include "base/domain_part.h"
#include "node/transport/outbound/forward.h"
#include "protocol/mime/from_rewrite.h"
#include "protocol/mime/text.h"

static struct slice fixed_address(const struct route *r)
{
    return slice_str(strchr(r->rewrite, '@') ? r->rewrite : "");
}

struct slice rewrite_author(const struct attempt *a, const struct route *r)
{
    const bool is_clusters = a->i.account == 0 && (a->i.flags & (QUEUE_NOTICE | QUEUE_REPORT));
    if (!r->rewrite || (!attempt_is_forward(a) && !is_clusters))
        return SLICE_LITERAL("");
    return fixed_address(r).n > 0 ? fixed_address(r) : a->owner;
}

static struct slice rest_get(struct smtp_rest *rest, uint64_t at)
{
    const struct rewritten *w = container_of(rest, struct rewritten, rest);
    return w->original->rest.get(&w->original->rest, at - w->bytes->n + w->original->bytes->n);
}

void rewrite_header(struct rewritten *w, const struct attempt *a, const struct route *r, struct queue_body *body)
{
    const struct slice author = rewrite_author(a, r), message = slice_from(bytes_slice(body->bytes), a->i.skip);
    char ascii[ADDRESS_TEXT_MAX];
    AUTO_BUF out = {};
    bytes_unref(&w->bytes);
    if (author.n == 0)
        return;
    const size_t header_n = header_length(message);
    if (header_n == message.n && body->rest.n > 0)
        return;
    header_from_rewrite(slice_first(message, header_n), slice_str(address_ascii(author, ascii)), FROM_FORWARDED, &out);
    buf_append_slice(&out, slice_from(message, header_n));
    *w = (struct rewritten){.bytes = bytes_copy(buf_slice(&out)), .rest = body->rest, .original = body};
    w->rest.get = rest_get;
}

static void sender_set(struct attempt *a, const char *prefix, struct slice rest)
{
    struct buf text = {0};
    buf_append_str(&text, prefix);
    buf_append_slice(&text, rest);
    a->mail.sender = arena_take(&a->arena, &text);
}

/* Mail that the cluster or a user has written with an empty sender. */
static void automatic_sender_set(struct attempt *a, const struct route *r, struct slice message)
{
    struct author_domain author;
    const struct slice header = slice_first(message, header_length(message));
    if (author_is_unchecked(header))
        return;
    author_domain_read(header, &author);
    if (fixed_address(r).n > 0)
        a->mail.sender = fixed_address(r);
    else if (a->owner.n > 0)
        a->mail.sender = a->owner;
    else if (author.name[0] && !author.is_ambiguous)
        sender_set(a, FORWARD_NO_RETURN, slice_str(author.name));
}

/* A bounce of a rewritten message may be forwarded again. It then gets a sender that takes no mail, which ends the loop. */
void rewrite_envelope(const struct rewritten *w, struct attempt *a, const struct route *r, struct slice message)
{
    const struct slice author = rewrite_author(a, r);
    if (w->bytes && a->i.sender.n == 0 && attempt_is_forward(a))
        sender_set(a, FORWARD_NO_RETURN, domain_part(author));
    else if (w->bytes && (attempt_is_redirect(a) || fixed_address(r).n > 0))
        a->mail.sender = author;
    else if (w->bytes) /* a bounce to the alias would reach all its targets */
        sender_set(a, "postmaster@", domain_part(author));
    else if (r->rewrite && a->i.sender.n == 0 && !attempt_is_forward(a))
        automatic_sender_set(a, r, message);
}
