/* The options that describe an S3 bucket, for entries of admin_verbs. storage_config_update
 * (node/objectstore/storage_config.h) reads them. */
#ifndef ADMIN_VERBS_BUCKET_H
#define ADMIN_VERBS_BUCKET_H

// clang-format off
#define STORAGE_BUCKET_ARGS \
    {"endpoint", ADMIN_STRING, .help = "the server's URL without the bucket: https://HOST[:PORT]"}, \
    {"region", ADMIN_STRING, .help = "the bucket's region, such as eu-central-1"}, \
    {"bucket", ADMIN_STRING, .help = "the name of an existing bucket"}, \
    {"prefix", ADMIN_STRING, .empty_ok = true, .help = "a directory within the bucket (default: none)"}, \
    {"access_key", ADMIN_STRING, .help = "the access key ID; its secret key is prompted for, or read from standard input"}, \
    {"password", ADMIN_PASSWORD, .help = "the secret key"}, \
    {"ca_file", ADMIN_STRING, .empty_ok = true, \
     .help = "PEM file with the CA certificates to trust; it is copied to all nodes (default: the system's)"}, \
    {"ca", ADMIN_STRING, .inner = true, .empty_ok = true, .help = "the contents of --ca-file"}, \
    {"virtual_host", ADMIN_BOOL, .help = "address the bucket as BUCKET.HOST"}, \
    {"path_style", ADMIN_BOOL, .help = "address the bucket as HOST/BUCKET (the default)"}
// clang-format on

#endif
