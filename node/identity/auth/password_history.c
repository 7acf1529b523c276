/* The history of a directory account's passwords. The stored form, little-endian: u8 format, u32 replaced, u8 returned, and for each
 * password u32 check, u64 stamp, u8 in use. */
#include "node/identity/auth/password_history.h"

enum { FORMAT = 1 };

void password_history_write(const struct password_history *h, struct buf *out)
{
    buf_put_u8(out, FORMAT);
    buf_put_u32(out, h->replaced);
    buf_put_u8(out, h->returned);
    for (const struct accepted_password *p = h->all; p < h->all + h->n; p++) {
        buf_put_u32(out, p->check);
        buf_put_u64(out, p->stamp);
        buf_put_u8(out, p->in_use);
    }
}

struct password_history password_history_read(uint32_t generation, struct slice text)
{
    struct password_history h = {.generation = generation};
    struct reader in = {.in = text};
    bool known = read_u8(&in) == FORMAT;
    h.replaced = read_u32(&in);
    h.returned = read_u8(&in) != 0;
    for (; in.in.n && !in.failed && h.n < PASSWORD_HISTORY_MAX; h.n++) {
        h.all[h.n].check = (uint16_t)read_u32(&in);
        h.all[h.n].stamp = read_u64(&in);
        h.all[h.n].in_use = read_u8(&in) != 0;
    }
    return known && !in.failed ? h : (struct password_history){.generation = generation};
}

/* h->n: there is none. */
static unsigned position(const struct password_history *h, uint16_t check)
{
    unsigned i = 0;
    while (i < h->n && h->all[i].check != check)
        i++;
    return i;
}

bool password_history_in_use(const struct password_history *h, uint16_t check)
{
    unsigned i = position(h, check);
    return i < h->n && h->all[i].in_use;
}

/* NULL: none is in use. */
static const struct accepted_password *newest_in_use(const struct password_history *h)
{
    for (unsigned i = h->n; i > 0; i--)
        if (h->all[i - 1].in_use)
            return &h->all[i - 1];
    return NULL;
}

static void append(struct password_history *h, uint16_t check, uint64_t stamp)
{
    unsigned i = position(h, check);
    if (i == PASSWORD_HISTORY_MAX)
        i = 0;
    if (i < h->n)
        memmove(h->all + i, h->all + i + 1, (--h->n - i) * sizeof h->all[0]);
    h->all[h->n++] = (struct accepted_password){.check = check, .stamp = stamp, .in_use = true};
}

bool password_history_accept(struct password_history *h, uint16_t check, uint64_t stamp, uint32_t now)
{
    const struct accepted_password *newest = newest_in_use(h);
    unsigned i = position(h, check);
    /* Both passwords are valid, unless the password was changed back in a directory without stamps. */
    bool rival = i < h->n && newest && newest->stamp == stamp && (int64_t)now - h->replaced < PASSWORD_GRACE_S;
    if (rival && stamp && h->all[i].stamp != stamp)
        return false;
    /* Some directories allow several passwords. Their devices must not disconnect each other forever. */
    if (newest && !(rival && h->returned)) {
        for (unsigned k = 0; k < h->n; k++)
            h->all[k].in_use = false;
        h->generation++;
        h->replaced = now;
        h->returned = i < h->n;
    }
    append(h, check, stamp);
    return true;
}

void password_history_refuse(struct password_history *h, uint16_t check)
{
    h->all[position(h, check)].in_use = false;
    h->generation++;
}
