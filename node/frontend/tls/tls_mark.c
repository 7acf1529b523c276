#include "node/frontend/tls/tls_mark.h"

#include "base/err.h"
#include "base/mem.h"

#include <pthread.h>

enum { EXTENSION_TYPE = 0xff6d, MARK_MAX = 64 };

static int mark_slot;

static void mark_free(void *, void *mark, CRYPTO_EX_DATA *, int, long, void *)
{
    mem_free(mark);
}

static void slot_allocate(void)
{
    mark_slot = SSL_get_ex_new_index(0, NULL, NULL, NULL, mark_free);
    ENSURE(mark_slot >= 0);
}

// NOLINTBEGIN(readability-non-const-parameter): OpenSSL's signatures
static int mark_write(SSL *, unsigned, unsigned, const unsigned char **out_r, size_t *n_r, X509 *, size_t, int *,
                      void *text)
{
    *out_r = text;
    *n_r = strlen(text);
    return 1;
}

static int mark_read(SSL *ssl, unsigned, unsigned, const unsigned char *in, size_t n, X509 *, size_t, int *, void *)
{
    if (n == 0 || n > MARK_MAX || SSL_get_ex_data(ssl, mark_slot))
        return 1;
    char *mark = mem_strndup(slice_make(in, n));
    if (SSL_set_ex_data(ssl, mark_slot, mark) != 1)
        mem_free(mark);
    return 1;
}
// NOLINTEND(readability-non-const-parameter)

bool tls_mark_send(SSL_CTX *ctx, char *text)
{
    return SSL_CTX_add_custom_ext(ctx, EXTENSION_TYPE, SSL_EXT_CLIENT_HELLO, mark_write, NULL, text, NULL, NULL) == 1;
}

void tls_mark_receive(SSL_CTX *ctx)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, slot_allocate);
    if (SSL_CTX_add_custom_ext(ctx, EXTENSION_TYPE, SSL_EXT_CLIENT_HELLO, NULL, NULL, NULL, mark_read, NULL) != 1)
        mem_lacking(0);
}

struct slice tls_mark_get(const SSL *ssl)
{
    const char *mark = SSL_get_ex_data(ssl, mark_slot);
    return slice_str(mark ? mark : "");
}
