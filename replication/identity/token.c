#include "replication/identity/internal.h"

#include "base/hash.h"

#include <ctype.h>

/* Crockford's base 32: no letters that look like digits. */
static const char alphabet[] = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
enum { GROUP = 5 };

void identity_secret_make(char out[TOKEN_SECRET_N + 1])
{
    uint8_t dice[TOKEN_SECRET_N];
    random_bytes(dice, sizeof dice);
    for (size_t i = 0; i < TOKEN_SECRET_N; i++)
        out[i] = alphabet[dice[i] % 32];
    out[TOKEN_SECRET_N] = 0;
    mem_wipe(dice, sizeof dice);
}

void identity_token_write(const struct identity_token *t, struct buf *out)
{
    buf_append_str(out, t->addresses);
    for (size_t i = 0; i < TOKEN_SECRET_N; i++) {
        if (i % GROUP == 0)
            buf_append_byte(out, i ? '-' : '/');
        buf_append_byte(out, (uint8_t)t->secret[i]);
    }
}

/* As it may have been read aloud: O for 0, I and L for 1. */
static int letter_read(uint8_t c)
{
    char upper = (char)toupper(c);
    upper = upper == 'O' ? '0' : upper == 'I' || upper == 'L' ? '1' : upper;
    return upper && strchr(alphabet, upper) ? upper : -1;
}

static bool secret_read(struct slice s, char *out)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++) {
        int c = letter_read(s.p[i]);
        if (s.p[i] == '-')
            continue;
        if (c < 0 || n == TOKEN_SECRET_N)
            return false;
        out[n++] = (char)c;
    }
    out[n] = 0;
    return n == TOKEN_SECRET_N;
}

int identity_token_read(const char *text, struct identity_token *t_r, struct err_detail *e)
{
    struct slice s = slice_str(text);
    *t_r = (struct identity_token){0};
    while (s.n && isspace(s.p[0]))
        s = slice_from(s, 1);
    while (s.n && isspace(s.p[s.n - 1]))
        s.n--;
    struct slice addresses = slice_first(s, slice_find(s, '/'));
    if (addresses.n == 0 || addresses.n >= sizeof t_r->addresses || addresses.n == s.n ||
        !secret_read(slice_from(s, addresses.n + 1), t_r->secret))
        return err_set(
            e, ERR_INVALID,
            "not a join token: `mailctl node add` prints one in the form HOST:PORT/XXXXX-XXXXX-XXXXX-XXXXX-XXXXX");
    for (size_t i = 0; i < addresses.n; i++)
        if (addresses.p[i] <= ' ' || addresses.p[i] >= 127)
            return err_set(e, ERR_INVALID, "the join token's address is invalid");
    memcpy(t_r->addresses, addresses.p, addresses.n);
    return 0;
}

uint64_t token_number(struct slice name)
{
    uint64_t n = 0;
    memcpy(&n, name.p, name.n < TOKEN_NAME_N ? name.n : TOKEN_NAME_N);
    return n;
}
