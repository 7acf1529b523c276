/* Message encryption for Web Push (RFC 8291), with the content coding aes128gcm (RFC 8188). Any thread. */
#ifndef PROTOCOL_JMAP_WEBPUSH_H
#define PROTOCOL_JMAP_WEBPUSH_H

#include "base/buf.h"

#include <openssl/types.h>

enum {
    WEBPUSH_POINT_SIZE = 65,
    WEBPUSH_AUTH_SIZE = 16,
    WEBPUSH_SALT_SIZE = 16,
    WEBPUSH_PLAIN_MAX = 3993, /* what fits into the 4,096 bytes that every push service accepts */
};

/* The receiver's. */
struct webpush_keys {
    uint8_t point[WEBPUSH_POINT_SIZE], auth[WEBPUSH_AUTH_SIZE];
};

/* From URL-safe base64, with or without padding. False: a wrong size, or not a point of P-256. */
bool webpush_keys_parse(struct slice p256dh, struct slice auth, struct webpush_keys *keys_r);
/* Appends the body of a push message, made with a new key and salt. False: the text is too long, or OpenSSL has failed. */
bool webpush_encrypt(const struct webpush_keys *to, struct slice plain, struct buf *out);
/* The same with the sender's P-256 key and the salt given. They must never be used twice. */
bool webpush_encrypt_with(const struct webpush_keys *to, EVP_PKEY *own, const uint8_t salt[WEBPUSH_SALT_SIZE],
                          struct slice plain, struct buf *out);

#endif
