/* A sorted multiset of messages, for pairing the messages of one source with those of another. Each entry is matched at most
 * once, so identical copies are counted correctly. One thread at a time. */
#ifndef BASE_MESSAGE_INDEX_H
#define BASE_MESSAGE_INDEX_H

#include <stddef.h>
#include <stdint.h>

struct message_entry {
    uint64_t email_id, tag; /* the key; the tag is whatever else must be equal for a match */
    uint64_t modseq;        /* with uid: the caller's reference to the message */
    uint32_t uid;
    uint32_t taken; /* private: in the first entry of a key, how many entries of that key were matched */
};
/* All zero is an empty index. */
struct message_index {
    struct message_entry *entries;
    size_t n, cap;
};

void message_index_add(struct message_index *x, struct message_entry entry);
/* Call once, after the last add and before the first take. */
void message_index_sort(struct message_index *x);
/* The next unmatched entry with this key, by ascending modseq and uid, or NULL. Valid until the index is closed. */
const struct message_entry *message_index_take(struct message_index *x, uint64_t email_id, uint64_t tag);
/* Leaves an empty index. */
void message_index_close(struct message_index *x);

#endif
