/* Loads the PEM files that an operator provides (RFC 7468) with OpenSSL's loaders, and names the cause when one cannot be used.
 * A file with a block that OpenSSL would skip is refused. Nothing prompts for a pass phrase. Any thread; blocks. */
#ifndef IO_PEM_H
#define IO_PEM_H

#include "base/err.h"

#include <openssl/ssl.h>
#include <stdbool.h>

/* Gives ctx its certificate, chain and private key. Both paths may name the same file. The detail of an error begins
 * with "certificate PATH: " or "key PATH: "; in the second case *key_failed_r, which may be NULL, is set to true. */
int pem_identity_load(SSL_CTX *ctx, const char *certificate_path, const char *key_path, bool *key_failed_r,
                      struct err_detail *e);
/* Adds the file's certificates and revocation lists to what ctx trusts. path may also be a directory prepared by openssl
 * rehash. The detail of an error begins with "PATH: ". */
int pem_trust_load(SSL_CTX *ctx, const char *path, struct err_detail *e);
/* If a file of PEM certificates also has a part in another format, which loading skips: a static text with the cause and
 * the remedy. Otherwise NULL. */
const char *pem_skipped_part(const char *path);

#endif
