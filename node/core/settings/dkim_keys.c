#include "node/core/settings/dkim_keys.h"

#include "base/split.h"
#include "node/core/runtime/address.h"
#include "protocol/dkim/dkim.h"
#include "protocol/dkim/tags.h"

#include <stdio.h>

static const char *const kinds[] = {[SIGN_RSA] = "rsa", [SIGN_ED25519] = "ed25519"};

static bool key_read(struct slice line, struct dkim_key *k)
{
    k->selector = split_next(&line, ' ');
    struct slice kind = split_next(&line, ' ');
    k->kind = slice_eq(kind, slice_str(kinds[SIGN_ED25519])) ? SIGN_ED25519 : SIGN_RSA;
    k->public = split_next(&line, ' ');
    k->sealed = split_next(&line, ' ');
    return slice_eq(kind, slice_str(kinds[k->kind])) && k->selector.n && k->public.n && k->sealed.n;
}

void dkim_keys_read(struct slice text, struct dkim_keys *k)
{
    k->n = 0;
    while (text.n > 0 && k->n < DKIM_KEYS_MAX) {
        struct slice line = split_next(&text, '\n');
        k->n += key_read(line, &k->key[k->n]);
    }
}

void dkim_key_write(const struct dkim_key *k, struct buf *out)
{
    buf_append_slice(out, k->selector);
    buf_printf(out, " %s ", kinds[k->kind]);
    buf_append_slice(out, k->public);
    buf_append_byte(out, ' ');
    buf_append_slice(out, k->sealed);
    buf_append_byte(out, '\n');
}

bool dkim_keys_setting(struct slice domain, char *name_r, size_t n)
{
    char ascii[ADDRESS_TEXT_MAX];
    int len = snprintf(name_r, n, "dkim.%s", address_ascii(domain, ascii));
    slice_lower(name_r, slice_str(name_r));
    return domain.n > 0 && len > 0 && (size_t)len < n;
}

void dkim_key_record(const struct dkim_key *k, struct buf *out)
{
    buf_printf(out, "v=DKIM1; k=%s; p=", kinds[k->kind]);
    buf_append_slice(out, k->public);
}

bool dkim_key_shown(const struct dkim_key *k, struct slice record)
{
    AUTO_BUF p = {};
    dkim_value_pack(dkim_tag(record, "p"), &p);
    bool same = slice_eq(buf_slice(&p), k->public);
    return same && !dkim_record_objection(record, k->kind);
}
