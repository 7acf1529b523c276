#include "io/pem.h"

#include "base/buf.h"
#include "base/utf8.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_MAX = 64 << 20, READ_SIZE = 16 << 10 };

enum content { CONTENT_CHAIN, CONTENT_KEY, CONTENT_TRUST };

struct pem_file {
    const char *path;
    enum content content;
    struct buf raw, text; /* as read, and as OpenSSL gets it */
    bool *failed_r;       /* may be NULL */
};

static int file_fail(const struct pem_file *f, int code, const char *cause, struct err_detail *e)
{
    static const char *const roles[] = {"certificate ", "key ", ""};
    ERR_clear_error();
    if (f->failed_r)
        *f->failed_r = true;
    err_set(e, code, "%s%s: %s", roles[f->content], f->path, cause);
    return code;
}

/* After file_read, even an empty file has memory. */
static struct slice contents(const struct buf *b)
{
    ENSURE(b->base);
    return buf_slice(b);
}

static bool has(const struct pem_file *f, const char *word)
{
    return memmem(contents(&f->text).p, buf_len(&f->text), word, strlen(word));
}

static unsigned count(const struct pem_file *f, const char *word)
{
    unsigned n = 0;
    for (struct slice rest = contents(&f->text); rest.n; rest = slice_from(rest, 1))
        n += slice_istarts(rest, slice_str(word));
    return n;
}

/* ---- reading ---- */

/* OpenSSL skips, without an error, a block whose first line has anything before it, such as the byte order mark of a
 * file that was appended. In a list of trusted certificates, indentation stays: it may be meant to disable one. */
static void normalize(struct pem_file *f)
{
    bool line_start = true;
    buf_reserve(&f->text, 2 * buf_len(&f->raw) + 1); /* growth would leave copies of a key */
    for (struct slice rest = contents(&f->raw); rest.n; rest = slice_from(rest, 1)) {
        uint8_t c = rest.p[0] == '\r' ? '\n' : rest.p[0];
        if (slice_istarts(rest, SLICE_LITERAL("\xef\xbb\xbf"))) {
            rest = slice_from(rest, 2);
            continue;
        }
        if ((rest.n > 1 && rest.p[0] == '\r' && rest.p[1] == '\n') ||
            (line_start && f->content != CONTENT_TRUST && (c == ' ' || c == '\t')))
            continue;
        size_t n = buf_len(&f->text);
        if (slice_istarts(rest, SLICE_LITERAL("-----BEGIN ")) && n >= 5 &&
            slice_eq(slice_from(contents(&f->text), n - 5), SLICE_LITERAL("-----")))
            buf_append_byte(&f->text, '\n'); /* the previous file had no final line end */
        buf_append_byte(&f->text, c);
        line_start = c == '\n';
    }
}

static int file_read(struct pem_file *f, struct err_detail *e)
{
    int fd = open(f->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return file_fail(f, err_from_errno(errno), strerror(errno), e);
    struct stat st;
    if (fstat(fd, &st) == 0 && st.st_size <= FILE_MAX)
        buf_reserve(&f->raw, (size_t)st.st_size + READ_SIZE);
    ssize_t n = 0;
    while (buf_len(&f->raw) <= FILE_MAX && (n = read(fd, buf_reserve(&f->raw, READ_SIZE), READ_SIZE)) > 0)
        buf_commit(&f->raw, (size_t)n);
    int error = errno;
    close(fd);
    if (n != 0)
        return file_fail(f, ERR_INVALID, n < 0 ? strerror(error) : "the file is larger than 64 MB", e);
    normalize(f);
    return 0;
}

static void file_close(struct pem_file *f)
{
    buf_wipe(&f->raw);
    buf_wipe(&f->text);
}

static BIO *file_bio(const struct pem_file *f)
{
    BIO *in = BIO_new_mem_buf(contents(&f->text).p, (int)buf_len(&f->text));
    ENSURE(in);
    ERR_clear_error();
    return in;
}

static int no_pass_phrase(char *out, int size, int writing, void *arg)
{
    (void)out;
    (void)size;
    (void)writing;
    (void)arg;
    return -1;
}

/* ---- causes ---- */

static const char *binary_cause(const struct pem_file *f)
{
    const struct slice raw = contents(&f->raw);
    if (raw.n >= 4 && ((raw.p[0] >= 0xfe && raw.p[1] >= 0xfe) || (!raw.p[0] && !raw.p[2]) || (!raw.p[1] && !raw.p[3])))
        return "the file is in UTF-16: save it as UTF-8 or ASCII";
    if (raw.n < 2 || raw.p[0] != 0x30 || (raw.p[1] < 0x80 && utf8_valid(raw)))
        return NULL;
    const unsigned char *at = raw.p;
    PKCS12 *bundle = d2i_PKCS12(NULL, &at, (long)raw.n);
    bool is_bundle = bundle != NULL;
    PKCS12_free(bundle);
    if (is_bundle)
        return "the file is a PKCS#12 (PFX) bundle, not PEM: convert it with openssl pkcs12 -in FILE -noenc";
    return f->content == CONTENT_KEY ? "the file is in DER format, not PEM: convert it with openssl pkey -inform DER"
                                     : "the file is in DER format, not PEM: convert it with openssl x509 -inform DER";
}

static bool has_certificate(const struct pem_file *f)
{
    return has(f, "CERTIFICATE-----");
}

static bool has_key(const struct pem_file *f)
{
    return has(f, "PRIVATE KEY-----");
}

static const char *key_cause(const struct pem_file *f)
{
    if (has(f, "BEGIN ENCRYPTED PRIVATE KEY") || has(f, "Proc-Type: 4,ENCRYPTED"))
        return "the key is encrypted with a pass phrase: write an unencrypted copy with openssl pkey -in FILE";
    if (has(f, "BEGIN OPENSSH PRIVATE KEY"))
        return "this is an SSH key, not the key of a certificate";
    if (has_key(f))
        return "the private key is corrupt: lines are missing or were changed";
    if (has(f, "PUBLIC KEY-----"))
        return "the file has a public key, but no private key";
    return has_certificate(f) ? "the file has a certificate, but no private key" : "the file has no private key";
}

static const char *certificate_cause(const struct pem_file *f)
{
    if (f->content == CONTENT_TRUST && (has(f, " -----BEGIN ") || has(f, "\t-----BEGIN ")))
        return "a BEGIN line is indented: remove the white space before it";
    if (has_certificate(f))
        return "a certificate is corrupt: lines are missing or were changed";
    if (has(f, "BEGIN PKCS7"))
        return "the file is a PKCS#7 bundle: convert it with openssl pkcs7 -print_certs";
    return has_key(f) ? "the file has a private key, but no certificate" : "the file has no certificate";
}

/* Why OpenSSL could not read the file. */
static const char *cause(const struct pem_file *f)
{
    const char *binary = binary_cause(f);
    if (binary)
        return binary;
    if (buf_len(&f->text) == 0)
        return "the file is empty";
    if (!has(f, "-----BEGIN "))
        return "the file is not in PEM format: it has no -----BEGIN line";
    if (count(f, "-----BEGIN ") > count(f, "-----END ") || count(f, "-----") % 2)
        return "the file is truncated: a -----BEGIN line has no complete -----END line";
    if (count(f, "\n") < 2)
        return "the file has lost its line breaks";
    if (has(f, "CERTIFICATE REQUEST-----") && !(f->content == CONTENT_KEY ? has_key(f) : has_certificate(f)))
        return "the file is a certificate signing request (CSR): use the certificate that the CA issued for it, and "
               "the key that the request was made with";
    return f->content == CONTENT_KEY ? key_cause(f) : certificate_cause(f);
}

static const char *skipped_cause(const struct pem_file *f)
{
    static const char utf16[] = "B\0E\0G\0I\0N";
    if (!has(f, "-----BEGIN CERTIFICATE"))
        return NULL;
    if (has(f, "BEGIN PKCS7"))
        return "a PKCS#7 bundle in the file is ignored: convert it with openssl pkcs7 -print_certs";
    if (memmem(contents(&f->raw).p, buf_len(&f->raw), utf16, sizeof utf16 - 1))
        return "a part of the file is in UTF-16, and is ignored: convert it to UTF-8 before you append it";
    if (has(f, "\x30\x82")) /* an ASN.1 sequence of at least 256 bytes; never valid UTF-8 */
        return "a part of the file is in DER format, and is ignored: convert it with openssl x509 -inform DER";
    return NULL;
}

const char *pem_skipped_part(const char *path)
{
    struct pem_file f = {.path = path, .content = CONTENT_CHAIN};
    const char *skipped = file_read(&f, NULL) == 0 ? skipped_cause(&f) : NULL;
    file_close(&f);
    return skipped;
}

/* ---- a server's identity ---- */

/* NULL if there is no certificate, or if any is unreadable. */
static STACK_OF(X509) * chain_parse(const struct pem_file *f)
{
    BIO *in = file_bio(f);
    STACK_OF(X509) *chain = sk_X509_new_null();
    for (X509 *x = PEM_read_bio_X509_AUX(in, NULL, no_pass_phrase, NULL); x;
         x = PEM_read_bio_X509(in, NULL, no_pass_phrase, NULL))
        ENSURE(sk_X509_push(chain, x) > 0);
    BIO_free(in);
    unsigned long last = ERR_peek_last_error();
    if (sk_X509_num(chain) > 0 && ERR_GET_LIB(last) == ERR_LIB_PEM && ERR_GET_REASON(last) == PEM_R_NO_START_LINE)
        return chain;
    sk_X509_pop_free(chain, X509_free);
    return NULL;
}

static EVP_PKEY *key_parse(const struct pem_file *f)
{
    BIO *in = file_bio(f);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, no_pass_phrase, NULL);
    BIO_free(in);
    return key;
}

static int pair_check(const struct pem_file *chain_file, const struct pem_file *key_file, STACK_OF(X509) * chain,
                      const EVP_PKEY *key, struct err_detail *e)
{
    struct err_detail why;
    int own = 0;
    while (own < sk_X509_num(chain) && X509_check_private_key(sk_X509_value(chain, own), key) != 1)
        own++;
    if (own == 0)
        return 0;
    if (own < sk_X509_num(chain)) {
        err_set(&why, 0, "the server's own certificate must come first, before the intermediates, but it is number %d",
                own + 1);
        return file_fail(chain_file, ERR_INVALID, why.text, e);
    }
    char subject[120] = "";
    X509_NAME_oneline(X509_get_subject_name(sk_X509_value(chain, 0)), subject, sizeof subject);
    err_set(&why, 0, "the key does not belong to the certificate in %s (%s), but to another certificate",
            chain_file->path, subject);
    return file_fail(key_file, ERR_INVALID, why.text, e);
}

/* OpenSSL may still refuse a short key or a weak signature. */
static int pair_use(SSL_CTX *ctx, const struct pem_file *chain_file, STACK_OF(X509) * chain, EVP_PKEY *key,
                    struct err_detail *e)
{
    ERR_clear_error();
    X509 *own = sk_X509_shift(chain);
    int used = SSL_CTX_use_cert_and_key(ctx, own, key, chain, 1);
    X509_free(own);
    if (used == 1)
        return 0;
    struct err_detail why;
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    err_set(&why, 0, "OpenSSL rejects the certificate or its chain: %s", reason ? reason : "unknown reason");
    return file_fail(chain_file, ERR_INVALID, why.text, e);
}

static int identity_use(SSL_CTX *ctx, const struct pem_file *chain_file, const struct pem_file *key_file,
                        struct err_detail *e)
{
    STACK_OF(X509) *chain = chain_parse(chain_file);
    EVP_PKEY *key = key_parse(key_file);
    int r;
    if (!has_certificate(chain_file) && has_key(chain_file) && has_certificate(key_file))
        r = file_fail(chain_file, ERR_INVALID, "certificate and key are swapped: this file has the private key", e);
    else if (!chain)
        r = file_fail(chain_file, ERR_INVALID, cause(chain_file), e);
    else if (!key)
        r = file_fail(key_file, ERR_INVALID, cause(key_file), e);
    else
        r = pair_check(chain_file, key_file, chain, key, e);
    if (r == 0)
        r = pair_use(ctx, chain_file, chain, key, e);
    sk_X509_pop_free(chain, X509_free);
    EVP_PKEY_free(key);
    return r;
}

int pem_identity_load(SSL_CTX *ctx, const char *certificate_path, const char *key_path, bool *key_failed_r,
                      struct err_detail *e)
{
    struct pem_file chain = {.path = certificate_path, .content = CONTENT_CHAIN};
    struct pem_file key = {.path = key_path, .content = CONTENT_KEY, .failed_r = key_failed_r};
    int r = file_read(&chain, e);
    if (r == 0)
        r = file_read(&key, e);
    if (r == 0)
        r = identity_use(ctx, &chain, &key, e);
    file_close(&chain);
    file_close(&key);
    return r;
}

/* ---- trusted certificates ---- */

static int trust_use(SSL_CTX *ctx, const struct pem_file *f, struct err_detail *e)
{
    BIO *in = file_bio(f);
    STACK_OF(X509_INFO) *all = PEM_X509_INFO_read_bio(in, NULL, no_pass_phrase, NULL);
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);
    unsigned added = 0;
    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509_INFO *one = sk_X509_INFO_value(all, i);
        added += one->x509 && X509_STORE_add_cert(store, one->x509) == 1;
        added += one->crl && X509_STORE_add_crl(store, one->crl) == 1;
    }
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    BIO_free(in);
    ERR_clear_error();
    return added ? 0 : file_fail(f, ERR_INVALID, cause(f), e);
}

/* OpenSSL finds the certificates of a directory by names such as 5ed36f99.0, and accepts one that has none. */
static int trust_directory_use(SSL_CTX *ctx, const struct pem_file *f, DIR *directory, struct err_detail *e)
{
    for (const struct dirent *entry; (entry = readdir(directory));)
        if (fnmatch("????????.0", entry->d_name, 0) == 0 && SSL_CTX_load_verify_dir(ctx, f->path) == 1)
            return 0;
    return file_fail(f, ERR_INVALID, "the directory has no hashed certificate names: run openssl rehash on it", e);
}

int pem_trust_load(SSL_CTX *ctx, const char *path, struct err_detail *e)
{
    struct pem_file f = {.path = path, .content = CONTENT_TRUST};
    DIR *directory = opendir(path);
    int r = directory ? trust_directory_use(ctx, &f, directory, e) : file_read(&f, e);
    if (directory)
        closedir(directory);
    else if (r == 0)
        r = trust_use(ctx, &f, e);
    file_close(&f);
    return r;
}
