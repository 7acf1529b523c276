/* For building commands: new messages, and conversions between slices and `bytes` fields. Pure. */
#ifndef STORE_BINARY_H
#define STORE_BINARY_H

#include "base/mem.h"

#include <protobuf-c/protobuf-c.h>

/* Borrows the bytes, which must not be written through the result. */
static inline ProtobufCBinaryData binary_of(struct slice s)
{
    return (ProtobufCBinaryData){s.n, (uint8_t *)s.p};
}

/* The copy is followed by a NUL. */
static inline ProtobufCBinaryData binary_copy(struct arena *a, struct slice s)
{
    return (ProtobufCBinaryData){s.n, (uint8_t *)arena_str(a, s)};
}

static inline struct slice binary_slice(ProtobufCBinaryData d)
{
    return slice_make(d.data, d.len);
}

/* A message of store/command.proto with its default values, in an arena: PROTO_NEW(a, UserSet, user_set). */
#define PROTO_NEW(arena, Type, type)                                                                                   \
    ({                                                                                                                 \
        Merlion__##Type *message_ = arena_alloc(arena, sizeof *message_);                                              \
        merlion__##type##__init(message_);                                                                             \
        message_;                                                                                                      \
    })

#endif
