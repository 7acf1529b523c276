/* How a part dumps and loads its records (store/account_stream.h). Their types are named PART.TYPE. Attributes need no code. */
#ifndef STORE_ACCOUNT_PART_STREAM_H
#define STORE_ACCOUNT_PART_STREAM_H

#include "store/account_load.h"
#include "store/binary.h"
#include "store/tables/fields.h"

struct account_dump {
    struct store_view *view;
    const struct store_account *account;
    const struct store_mailbox *mailbox; /* during dump_mailbox */
    const struct dump_order *order;
    int status;   /* once it is not 0, records are discarded */
    bool skipped; /* the reader answered the last record with STREAM_SKIP */
    struct buf value;
};
/* False: the dump has ended. */
bool dump_record(struct account_dump *d, const struct stream_type *type, const void *data);

struct part_stream {
    void (*dump)(struct account_dump *d);         /* may be NULL */
    void (*dump_mailbox)(struct account_dump *d); /* what the part has in one mailbox; may be NULL */
    /* Must change nothing when it gets a record again, in a repeated load. */
    int (*load)(struct account_load *l, struct stream_record record);
};

#define STREAM_TYPE(name, ...)                                                                                         \
    {                                                                                                                  \
        name, (const struct field[])                                                                                   \
        {                                                                                                              \
            __VA_ARGS__, FIELDS_END                                                                                    \
        }                                                                                                              \
    }
#define TEXT(type, member) BYTES(type, member, COMMAND_MAX)
/* NOLINTNEXTLINE(bugprone-macro-parentheses): a member's name */
#define ACCOUNT_REF(type, member)                                                                                      \
    U64(type, member.id), TEXT(type, member.address), BYTES(type, member.identity, IDENTITY_TEXT_SIZE / 2)

struct stream_pair {
    struct slice name, value;
};
#define PAIR_TYPE(type_name) STREAM_TYPE(type_name, TEXT(struct stream_pair, name), TEXT(struct stream_pair, value))
extern const struct stream_type stream_type_attribute, stream_type_close;

/* annotations.c. Mailbox 0 is the server. */
int annotation_set(struct account_load *l, uint64_t mailbox, const struct stream_pair *a);

/* shares.c. When the account's credentials were last revoked, as by `user secure`, and whether that has happened again. */
struct slice stream_secured_get(struct store_view *v, uint64_t account);
bool stream_is_secured_since(struct store_view *v, uint64_t account, struct slice secured);

/* dav_stream.c */
void dav_stream_dump(struct account_dump *d);
int dav_stream_load(struct account_load *l, struct stream_record record);
void dav_stream_close(struct account_load *l);

/* mail_dump.c and mail_load.c */
void mail_dump_names(struct account_dump *d);
/* False: the reader does not want d->mailbox. */
bool mail_dump_open(struct account_dump *d);
void mail_dump_messages(struct account_dump *d);
int mail_load(struct account_load *l, struct stream_record record);
void mail_load_close(struct account_load *l);

#endif
