/* DEFLATE over a connection (RFC 4978), with little memory for many of them: what packs is shared by all connections of a
 * thread, as nothing is remembered from one portion to the next. So no answer's length tells what an earlier one had in it. */
#ifndef NODE_LISTENER_COMPRESS_H
#define NODE_LISTENER_COMPRESS_H

#include "base/buf.h"

enum { PACK_MAX = 64 * 1024 }; /* octets that are packed at once */

struct packer;
struct packer *packer_new(void);
void packer_free(struct packer **p);
/* Up to PACK_MAX octets, which the other side can read as soon as it has them all. The result is valid until the next call. */
struct slice packer_pack(struct packer *p, struct slice in);

/* Some 40 KB, and 16 more while something is unpacked that the session has not taken. */
struct unpacker;
struct unpacker *unpacker_new(void);
void unpacker_free(struct unpacker **u);
/* Reads from `in` and adds to the portion, while there is room in it. Returns the octets used; ERR_PROTOCOL: this is no
 * DEFLATE. */
int64_t unpacker_read(struct unpacker *u, struct slice in);
struct slice unpacker_portion(const struct unpacker *u); /* valid until some is taken, or more is read */
void unpacker_take(struct unpacker *u, size_t n);

#endif
