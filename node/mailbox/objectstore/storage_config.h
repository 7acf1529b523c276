/* The description of an S3 bucket: where it is and how to log in. Any thread. */
#ifndef NODE_OBJECTSTORE_STORAGE_CONFIG_H
#define NODE_OBJECTSTORE_STORAGE_CONFIG_H

#include "base/auto.h"
#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

struct replication;

enum { STORAGE_TEXT_SIZE = 256, STORAGE_CA_MAX = 250 * 1024 };

/* All zero is an empty one. */
struct storage_config {
    char endpoint[STORAGE_TEXT_SIZE]; /* "https://host[:port]" or "http://...": lower case, without a default port */
    char region[STORAGE_TEXT_SIZE];
    char bucket[STORAGE_TEXT_SIZE];
    char prefix[STORAGE_TEXT_SIZE]; /* empty, or without "/" at either end */
    char access_key[STORAGE_TEXT_SIZE];
    char secret_key[STORAGE_TEXT_SIZE];
    char *ca;          /* owned PEM text; NULL: the system's trust store */
    bool virtual_host; /* the bucket's name is part of the host name instead of the path */
};
/* Wipes the secret. It is empty afterwards. */
void storage_config_close(struct storage_config *c);
void storage_config_copy(const struct storage_config *from, struct storage_config *to_r);

/* Validates and sets one of "endpoint", "region", "bucket", "prefix", "access_key", "secret_key" and "ca" (PEM text).
 * An empty value removes a prefix or the CA. ERR_INVALID; its text names the command-line option. */
int storage_config_set(struct storage_config *c, const char *name, struct slice value, struct err_detail *e);
/* Is it complete and consistent? ERR_INVALID. */
int storage_config_check(const struct storage_config *c, struct err_detail *e);
/* Applies those arguments of a command that are present (STORAGE_BUCKET_ARGS, protocol/admin/verbs_shared.h), and checks
 * the result. c is empty, or the configuration to be changed. */
int storage_config_update(struct storage_config *c, const json_t *args, struct err_detail *e);

/* Is it fit for a prefix or an object's name? ASCII letters, digits and "._-" between single slashes; no "." or "..". */
bool storage_path_is_valid(struct slice path);

/* Do both name the same objects? Credentials, CA, region and addressing style may differ. */
bool storage_config_same_place(const struct storage_config *a, const struct storage_config *b);
/* Plain HTTP to a host other than this one. */
bool storage_config_is_exposed(const struct storage_config *c);
/* The public part, for a command's result: endpoint, region, bucket, prefix, access_key, virtual_host, custom_ca. */
json_t *storage_config_json(const struct storage_config *c);

/* Appends the stored form, which is binary. The secret is sealed with the cluster's present key. */
void storage_config_encode(const struct storage_config *c, struct replication *r, struct buf *out);
/* With r NULL, the secret stays empty. ERR_VERSION, ERR_CORRUPT, or ERR_UNAVAILABLE while this node lacks the cluster's
 * key. *c_r is empty after a failure. */
int storage_config_decode(struct slice stored, struct replication *r, struct storage_config *c_r, struct err_detail *e);
/* The same with the keys of a backup (replication_open_with). */
int storage_config_decode_with(struct slice stored, struct slice keys, struct storage_config *c_r,
                               struct err_detail *e);
/* The sealed secret within the stored form; empty if that is malformed. */
struct slice storage_config_sealed(struct slice stored);

#endif
