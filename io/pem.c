#include "io/pem.h"

#include "base/buf.h"
#include "base/file.h"
#include "base/percent.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>

static const char KIND_KEY[] = "PRIVATE KEY", KIND_CERTIFICATE[] = "CERTIFICATE";
constexpr off_t FILE_MAX = 64 << 20;
constexpr size_t BASE64_LINE_MIN = 32; /* longer than a word of the text between blocks */

/* What a file contains. It is read only to explain a failure, and to find what OpenSSL's loaders skip. */
struct survey {
    const char *error;        /* why the file or one of its blocks is unreadable, or nullptr */
    const char *other_format; /* describes a part that is not PEM, or nullptr */
    char labels[120];         /* of the blocks that OpenSSL finds */
    int present, found;       /* blocks of the wanted kind: all, and those that OpenSSL finds */
};

static const char *other_format_find(struct slice text)
{
    static const char utf16[] = "B\0E\0G\0I\0N", pkcs7[] = "BEGIN PKCS7";
    if (memmem(text.p, text.n, utf16, sizeof utf16 - 1))
        return "text in UTF-16 is not read: save it as UTF-8";
    if (memmem(text.p, text.n, pkcs7, strlen(pkcs7)))
        return "a PKCS#7 bundle is not read: convert it with openssl pkcs7 -print_certs";
    /* An ASN.1 sequence of at least 256 bytes, or the version of a shorter key. */
    if (memmem(text.p, text.n, "\x30\x82", 2) || memmem(text.p, text.n, "\x02\x01", 2))
        return "binary DER or PKCS#12 data is not read: convert it with openssl x509, pkey or pkcs12";
    return nullptr;
}

/* Counts the blocks whose label ends in `kind`, wherever they begin: "KIND-----", and then base64 of an ASN.1 sequence. */
static int blocks_count(struct slice text, const char *kind)
{
    int n = 0;
    for (const char *at; (at = memmem(text.p, text.n, kind, strlen(kind)));) {
        at += strlen(kind);
        const char *body = at + strspn(at, "- \t\r\n>");
        n += *at == '-' && *body == 'M' && strspn(body, PERCENT_ALNUM "+/") >= BASE64_LINE_MIN;
        text = slice_from(text, (size_t)(at - (const char *)text.p));
    }
    return n;
}

/* A NUL follows the text. */
static void text_survey(struct slice text, const char *kind, struct survey *s)
{
    BIO *in = BIO_new_mem_buf(text.p, (int)text.n);
    char *label, *header;
    unsigned char *data;
    s->other_format = other_format_find(text);
    s->present = blocks_count(text, kind);
    for (long size; PEM_read_bio(in, &label, &header, &data, &size);) {
        const size_t n = strlen(s->labels);
        (void)snprintf(s->labels + n, sizeof s->labels - n, "%s%s%s", n ? ", " : "", *header ? "ENCRYPTED " : "",
                       label);
        s->found += strstr(label, kind) && strcmp(strstr(label, kind), kind) == 0;
        OPENSSL_free(label);
        OPENSSL_free(header);
        OPENSSL_clear_free(data, (size_t)size);
    }
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        s->error = "a PEM block is truncated or corrupt, or its -----END is not on a line of its own (LF or CRLF)";
    ERR_clear_error();
    BIO_free(in);
}

static struct survey file_survey(const char *path, const char *kind)
{
    struct survey s = {};
    struct stat st;
    struct buf text = {};
    const size_t size = stat(path, &st) == 0 ? (size_t)(st.st_size < FILE_MAX ? st.st_size : FILE_MAX) + 1 : 1;
    uint8_t *bytes = memset(buf_reserve(&text, size + 1), 0, size + 1);
    const ssize_t n = file_read_start(AT_FDCWD, path, bytes, size);
    if (n <= 0)
        s.error = n < 0 ? strerror(errno) : "the file is empty";
    else if ((size_t)n == size)
        s.error = "it is not a regular file of at most 64 MB";
    else
        text_survey(slice_make(bytes, (size_t)n), kind, &s);
    buf_wipe(&text);
    return s;
}

const char *pem_skipped_part(const char *path)
{
    const struct survey s = file_survey(path, KIND_CERTIFICATE);
    return s.found ? s.other_format : nullptr;
}

/* Why a loader has failed on a file whose blocks are intact. nullptr: only OpenSSL knows. */
static const char *failure_cause(const struct survey *s, const char *kind)
{
    if (strcmp(kind, KIND_KEY) == 0 && strstr(s->labels, "ENCRYPTED "))
        return "the key is encrypted with a pass phrase: write an unencrypted copy with openssl pkey -in FILE";
    if (s->other_format && s->found == 0)
        return s->other_format;
    return s->labels[0] ? nullptr : "the file is not in PEM format: it has no -----BEGIN line";
}

/* Runs one of OpenSSL's loaders, which looks for blocks of this kind. `role` begins the detail of an error. */
static int file_load(SSL_CTX *ctx, int (*load)(SSL_CTX *, const char *), const char *kind, const char *role,
                     const char *path, struct err_detail *e)
{
    const struct survey s = file_survey(path, kind);
    if (s.error)
        return err_set(e, ERR_INVALID, "%s%s: %s", role, path, s.error);
    if (s.present > s.found)
        return err_set(
            e, ERR_INVALID,
            "%s%s: a -----BEGIN line is indented, follows text or a byte order mark, or does not end in LF or CRLF",
            role, path);
    if (load(ctx, path) == 1)
        return 0;
    const char *cause = failure_cause(&s, kind), *reason = ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    if (cause)
        return err_set(e, ERR_INVALID, "%s%s: %s", role, path, cause);
    if (s.found == 0 || !reason)
        return err_set(e, ERR_INVALID, "%s%s: expected a %s, but the file has: %s", role, path, kind, s.labels);
    return err_set(e, ERR_INVALID, "%s%s: a %s is corrupt or unacceptable (OpenSSL: %s)", role, path, kind, reason);
}

/* ---- a server's identity ---- */

static int no_pass_phrase(char *, int, int, void *)
{
    return -1;
}

static int key_load(SSL_CTX *ctx, const char *path)
{
    return SSL_CTX_use_PrivateKey_file(ctx, path, SSL_FILETYPE_PEM);
}

/* The position in ctx's chain of the key's certificate, from 1. 0: it has none. */
static int owner_find(SSL_CTX *ctx, const EVP_PKEY *key)
{
    STACK_OF(X509) *chain = nullptr;
    SSL_CTX_get0_chain_certs(ctx, &chain);
    int position = X509_check_private_key(SSL_CTX_get0_certificate(ctx), key) == 1;
    for (int i = 0; position == 0 && i < sk_X509_num(chain); i++)
        position = X509_check_private_key(sk_X509_value(chain, i), key) == 1 ? i + 2 : 0;
    ERR_clear_error();
    return position;
}

int pem_identity_load(SSL_CTX *ctx, const char *certificate_path, const char *key_path, bool *key_failed_r,
                      struct err_detail *e)
{
    SSL_CTX_set_default_passwd_cb(ctx, no_pass_phrase);
    /* The key comes first: the other way round, OpenSSL would discard a key that does not match. */
    int rc = file_load(ctx, key_load, KIND_KEY, "key ", key_path, e);
    bool key_failed = rc != 0;
    EVP_PKEY *key = rc ? nullptr : SSL_CTX_get0_privatekey(ctx);
    if (key && EVP_PKEY_up_ref(key))
        rc = file_load(ctx, SSL_CTX_use_certificate_chain_file, KIND_CERTIFICATE, "certificate ", certificate_path, e);
    const int position = rc ? 1 : owner_find(ctx, key);
    EVP_PKEY_free(key);
    if (position > 1)
        return err_set(e, ERR_INVALID,
                       "certificate %s: the server's own certificate must come first, before the intermediates, but "
                       "it is number %d",
                       certificate_path, position);
    if (position == 0)
        rc = err_set(e, ERR_INVALID, "key %s: the key does not belong to the certificate in %s", key_path,
                     certificate_path);
    if (key_failed_r && (key_failed || position == 0))
        *key_failed_r = true;
    return rc;
}

/* ---- trusted certificates ---- */

int pem_trust_load(SSL_CTX *ctx, const char *path, struct err_detail *e)
{
    DIR *directory = opendir(path);
    if (!directory)
        return file_load(ctx, SSL_CTX_load_verify_file, KIND_CERTIFICATE, "", path, e);
    /* OpenSSL finds the certificates of a directory by names such as 5ed36f99.0, and accepts one that has none. */
    bool is_hashed = false;
    for (const struct dirent *entry; !is_hashed && (entry = readdir(directory));)
        is_hashed = fnmatch("????????.0", entry->d_name, 0) == 0;
    closedir(directory);
    if (is_hashed && SSL_CTX_load_verify_dir(ctx, path) == 1)
        return 0;
    return err_set(e, ERR_INVALID, "%s: the directory has no hashed certificate names: run openssl rehash on it", path);
}
