#include "node/core/cluster/sessions.h"

enum { TEXT_MAX = 1024 };

void session_choice_write(struct buf *out, const struct session_choice *c)
{
    buf_put_u64(out, c->account);
    buf_put_bytes(out, slice_str(c->id));
    if (c->domains[0])
        buf_put_bytes(out, slice_str(c->domains));
}

void session_choice_read(struct reader *in, struct session_choice *c_r)
{
    *c_r = (struct session_choice){.account = read_u64(in)};
    struct slice id = read_bytes(in, sizeof c_r->id - 1);
    if (id.n)
        memcpy(c_r->id, id.p, id.n);
    struct slice domains = in->in.n ? read_bytes(in, sizeof c_r->domains - 1) : SLICE_LITERAL("");
    if (domains.n)
        memcpy(c_r->domains, domains.p, domains.n);
}

void session_row_write(struct buf *out, const struct session_row *r)
{
    buf_put_bytes(out, r->id);
    buf_put_bytes(out, r->protocol);
    buf_put_bytes(out, r->client);
    buf_put_bytes(out, r->user);
    buf_put_bytes(out, r->tls);
    buf_put_u64(out, r->age_ms);
}

void session_row_read(struct reader *in, struct session_row *r_r)
{
    r_r->id = read_bytes(in, TEXT_MAX);
    r_r->protocol = read_bytes(in, TEXT_MAX);
    r_r->client = read_bytes(in, TEXT_MAX);
    r_r->user = read_bytes(in, TEXT_MAX);
    r_r->tls = read_bytes(in, TEXT_MAX);
    r_r->age_ms = read_u64(in);
}
