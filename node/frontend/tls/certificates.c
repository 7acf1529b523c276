#include "node/frontend/tls/certificates.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/split.h"
#include "base/text.h"

#include <stdio.h>

static const char lets_encrypt[] = "https://acme-v02.api.letsencrypt.org/directory";

static struct slice word_take(struct slice *rest)
{
    struct slice word = slice_token(rest, "");
    *rest = slice_from(*rest, 1);
    return word;
}

/* ---- the wish ---- */

/* Letters, digits and hyphens, in labels; in lower case into out. */
bool certificates_name_parse(struct slice word, char out[CERTIFICATE_NAME_MAX + 1])
{
    size_t label = 0, dots = 0;
    bool digits = true; /* the last label alone: an IPv4 address has no certificate */
    for (size_t i = 0; i < word.n; i++) {
        uint8_t c = word.p[i] >= 'A' && word.p[i] <= 'Z' ? word.p[i] | 0x20 : word.p[i];
        bool dot = c == '.', digit = c >= '0' && c <= '9';
        if (!dot && !digit && !(c >= 'a' && c <= 'z') && c != '-')
            return false;
        if (i < CERTIFICATE_NAME_MAX)
            out[i] = (char)c;
        if (dot && label == 0)
            return false;
        dots += dot;
        digits = dot || (digits && digit);
        label = dot ? 0 : label + 1;
        if (label > 63)
            return false;
    }
    if (word.n > CERTIFICATE_NAME_MAX || dots == 0 || label == 0 || digits)
        return false;
    out[word.n] = 0;
    return true;
}

static bool text_take(struct slice text, const char *never, char *out, size_t n)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] >= 127 || strchr(never, text.p[i]))
            return false;
    return text.n > 0 && text.n < n && slice_copy(out, n, text);
}

static bool known(const struct certificates_wish *w, const char *name)
{
    for (unsigned i = 0; i < w->n; i++)
        if (strcmp(w->names[i], name) == 0)
            return true;
    return false;
}

/* What is wrong with the word, or NULL. */
static const char *word_read(struct slice word, struct certificates_wish *w, bool *agreed)
{
    size_t equals = slice_find(word, '=');
    struct slice key = slice_first(word, equals), value = slice_from(word, equals + 1);
    if (equals == word.n) {
        if (w->n == CERTIFICATES_MAX)
            return "at most 100 names are allowed";
        if (!certificates_name_parse(word, w->names[w->n]))
            return "expected a fully qualified host name such as mail.example.org (no wildcards or IP addresses; "
                   "internationalized names as xn--…)";
        w->n += !known(w, w->names[w->n]);
        return NULL;
    }
    if (slice_eq(key, SLICE_LITERAL("terms"))) {
        *agreed = slice_eq(value, SLICE_LITERAL("agreed"));
        return *agreed ? NULL : "use terms=agreed to accept the CA's terms of service";
    }
    if (slice_eq(key, SLICE_LITERAL("contact")))
        return text_take(value, "\"\\<>,;?#%&", w->contact, sizeof w->contact) && strchr(w->contact, '@')
                   ? NULL
                   : "expected contact=ADDRESS, such as contact=postmaster@example.org";
    if (slice_eq(key, SLICE_LITERAL("directory")))
        return text_take(value, "\"\\<>^`{|}#[]@", w->directory, sizeof w->directory) &&
                       strncmp(w->directory, "https://", 8) == 0 && strchr(w->directory + 9, '/')
                   ? NULL
                   : "expected directory=https://HOST/PATH, the CA's ACME directory URL";
    return "expected a host name, terms=agreed, contact=ADDRESS or directory=URL";
}

int certificates_wish_parse(struct slice text, struct certificates_wish *w, struct err_detail *e)
{
    struct slice rest = text, word;
    bool agreed = false;
    *w = (struct certificates_wish){.mark = checksum64(text)};
    snprintf(w->directory, sizeof w->directory, "%s", lets_encrypt);
    while ((word = word_take(&rest)).n > 0) {
        const char *wrong = word_read(word, w, &agreed);
        if (wrong)
            return err_set(e, ERR_INVALID, "certificates: %.*s: %s", (int)slice_first(word, 100).n,
                           (const char *)word.p, wrong);
    }
    if (w->n == 0)
        return err_set(e, ERR_INVALID, "certificates: list the host names that clients use, such as mail.example.org");
    if (!agreed)
        return err_set(e, ERR_INVALID,
                       "certificates: add terms=agreed to accept the CA's terms of service (for Let's Encrypt, see "
                       "https://letsencrypt.org/repository/)");
    return 0;
}

int certificates_wish_get(struct store_view *v, struct certificates_wish *w)
{
    struct slice text;
    int r = store_setting_get(v, SLICE_LITERAL("certificates"), &text);
    if (r || certificates_wish_parse(text, w, NULL))
        return ERR_NOTFOUND;
    w->mark = certificates_wish_mark(v);
    w->rsa =
        store_setting_get(v, SLICE_LITERAL("certificates.key"), &text) == 0 && slice_eq(text, SLICE_LITERAL("rsa"));
    return 0;
}

/* New credentials end the backoff after failures, as new names do. */
uint64_t certificates_wish_mark(struct store_view *v)
{
    struct slice text;
    uint64_t mark = store_setting_get(v, SLICE_LITERAL("certificates"), &text) ? 0 : checksum64(text);
    return store_setting_get(v, SLICE_LITERAL("certificates.eab"), &text) ? mark : mark ^ checksum64(text);
}

/* ---- external account binding ---- */

/* CAs show the key as base64url, or as base64, with or without padding. */
int certificates_eab_key(struct slice password, struct buf *out)
{
    enum { KEY_MAX = 1024 };
    AUTO_SECRET text = {};
    while (password.n && password.p[password.n - 1] == '=')
        password.n--;
    for (size_t i = 0; i < password.n; i++)
        buf_append_byte(&text, password.p[i] == '+' ? '-' : password.p[i] == '/' ? '_' : password.p[i]);
    return password.n == 0 || base64url_decode(buf_slice(&text), KEY_MAX, out) ? ERR_INVALID : 0;
}

static bool eab_password_is_valid(struct slice password)
{
    AUTO_SECRET key = {};
    return slice_istarts(password, SLICE_LITERAL("sealed:")) || certificates_eab_key(password, &key) == 0;
}

int certificates_eab_parse(struct slice text, struct certificates_eab *b, struct err_detail *e)
{
    bool valid = true;
    *b = (struct certificates_eab){0};
    for (struct slice word; valid && (word = word_take(&text)).n > 0;) {
        const struct slice key = split_next(&word, '=');
        if (slice_eq(key, SLICE_LITERAL("password")))
            b->password = word;
        else
            valid = slice_eq(key, SLICE_LITERAL("id")) && text_take(word, "\"\\", b->id, sizeof b->id);
    }
    if (valid && b->id[0] && eab_password_is_valid(b->password))
        return 0;
    return err_set(e, ERR_INVALID,
                   "certificates.eab: expected the key identifier and the base64url HMAC key from the CA, as id=KEY_ID "
                   "password=HMAC_KEY");
}

/* ---- the account ---- */

bool certificates_account_get(struct store_view *v, struct certificates_account *a)
{
    struct slice text;
    if (store_setting_get(v, SLICE_LITERAL("acme.account"), &text))
        return false;
    a->directory = word_take(&text);
    a->thumbprint = word_take(&text);
    a->key = word_take(&text);
    return a->key.n > 0;
}

void certificates_account_write(const struct certificates_account *a, struct buf *out)
{
    const struct slice words[] = {a->directory, a->thumbprint, a->key};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        buf_append_slice(out, words[i]);
        buf_append_byte(out, ' ');
    }
}

/* base64url, and not longer than any that there is: what a stranger asks for comes back in the answer. */
bool certificates_is_token(struct slice s)
{
    return s.n > 0 && s.n <= 128 && slice_is_alnum(s, "-_");
}

int certificates_proof(struct store *s, struct slice token, struct buf *out)
{
    struct certificates_account a;
    AUTO_VIEW v = nullptr;
    if (!certificates_is_token(token) || store_view_open(s, &v) || !certificates_account_get(v, &a))
        return ERR_NOTFOUND;
    buf_append_slice(out, token);
    buf_append_byte(out, '.');
    buf_append_slice(out, a.thumbprint);
    return 0;
}

/* ---- a name's own ---- */

struct slice certificates_name_next(struct slice *names)
{
    return word_take(names);
}

void certificate_setting(const char *name, char out[CERTIFICATE_SETTING_MAX])
{
    snprintf(out, CERTIFICATE_SETTING_MAX, "acme.certificate.%s", name);
}

void certificate_trouble_setting(const char *name, char out[CERTIFICATE_SETTING_MAX])
{
    snprintf(out, CERTIFICATE_SETTING_MAX, "acme.trouble.%s", name);
}

void certificate_rekey_setting(const char *name, char out[CERTIFICATE_SETTING_MAX])
{
    snprintf(out, CERTIFICATE_SETTING_MAX, "acme.rekey.%s", name);
}

void certificate_renewal_setting(const char *name, char out[CERTIFICATE_SETTING_MAX])
{
    snprintf(out, CERTIFICATE_SETTING_MAX, "acme.renewal.%s", name);
}

static bool number_take(struct slice *rest, uint64_t *n_r)
{
    return slice_u64(word_take(rest), UINT64_MAX, n_r) == 0;
}

bool certificate_get(struct store_view *v, const char *name, struct certificate_kept *c)
{
    char setting[CERTIFICATE_SETTING_MAX];
    struct slice text;
    uint64_t due, ends, chain_mark;
    certificate_setting(name, setting);
    if (store_setting_get(v, slice_str(setting), &text) || !number_take(&text, &due) || !number_take(&text, &ends))
        return false;
    c->due_ms = (int64_t)due;
    c->ends_ms = (int64_t)ends;
    c->key = word_take(&text);
    c->chain = text;
    certificate_renewal_setting(name, setting);
    if (store_setting_get(v, slice_str(setting), &text) == 0 && number_take(&text, &chain_mark) &&
        chain_mark == checksum64(c->chain) && number_take(&text, &due))
        c->due_ms = (int64_t)due;
    return c->chain.n > 0;
}

void certificate_renewal_write(uint64_t chain_mark, int64_t due_ms, struct buf *out)
{
    buf_printf(out, "%llu %llu", (unsigned long long)chain_mark, (unsigned long long)due_ms);
}

void certificate_write(const struct certificate_kept *c, struct buf *out)
{
    buf_printf(out, "%llu %llu ", (unsigned long long)c->due_ms, (unsigned long long)c->ends_ms);
    buf_append_slice(out, c->key);
    buf_append_byte(out, '\n');
    buf_append_slice(out, c->chain);
}

bool certificate_trouble_get(struct store_view *v, const struct certificates_wish *w, const char *name,
                             struct certificate_trouble *t)
{
    char setting[CERTIFICATE_SETTING_MAX];
    struct slice text;
    uint64_t failures, next, mark;
    certificate_trouble_setting(name, setting);
    if (store_setting_get(v, slice_str(setting), &text) || !number_take(&text, &failures) ||
        !number_take(&text, &next) || !number_take(&text, &mark) || mark != w->mark)
        return false;
    *t = (struct certificate_trouble){failures, (int64_t)next, text};
    return true;
}

bool certificate_fails(struct store_view *v, const struct certificates_wish *w, const char *name,
                       struct certificate_trouble *t)
{
    return (certificate_trouble_get(v, w, name, t) && t->failures) ||
           (certificate_trouble_get(v, w, "*", t) && t->failures);
}

void certificate_trouble_write(const struct certificates_wish *w, const struct certificate_trouble *t, struct buf *out)
{
    buf_printf(out, "%llu %llu %llu ", (unsigned long long)t->failures, (unsigned long long)t->next_ms,
               (unsigned long long)w->mark);
    buf_append_slice(out, t->why);
}

bool certificate_wants_key(struct store_view *v, const char *name)
{
    char setting[CERTIFICATE_SETTING_MAX];
    struct slice text;
    certificate_rekey_setting(name, setting);
    return store_setting_get(v, slice_str(setting), &text) == 0;
}

bool certificate_is_due(struct store_view *v, const struct certificates_wish *w, const char *name, int64_t now_ms)
{
    struct certificate_trouble t;
    struct certificate_kept c;
    if (certificate_trouble_get(v, w, name, &t))
        return now_ms >= t.next_ms;
    return !certificate_get(v, name, &c) || now_ms >= c.due_ms || certificate_wants_key(v, name);
}
