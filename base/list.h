/* Intrusive doubly linked list, circular with a head. One thread. */
#ifndef BASE_LIST_H
#define BASE_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct list {
    struct list *prev, *next;
};

static inline void list_init(struct list *l)
{
    l->prev = l->next = l;
}
static inline bool list_empty(const struct list *l)
{
    return l->next == l;
}
/* Appends item before head, that is at the end. */
static inline void list_append(struct list *head, struct list *item)
{
    item->prev = head->prev;
    item->next = head;
    head->prev->next = item;
    head->prev = item;
}
/* Takes item out and leaves it initialised, so removing twice is harmless. */
static inline void list_remove(struct list *item)
{
    item->prev->next = item->next;
    item->next->prev = item->prev;
    list_init(item);
}
/* `next` is taken before the body, so the body may remove `it`. */
#define LIST_EACH(it, tmp, head)                                                                                       \
    for (struct list *it = (head)->next, *tmp = it->next; it != (head); it = tmp, tmp = it->next)

/* The struct that has `link` at this offset; NULL if `link` is the head. */
static inline void *list_item(const struct list *head, struct list *link, size_t offset)
{
    return link == head ? NULL : (char *)link - offset;
}
/* As LIST_EACH, but `item` points to each `type`, which is linked through its `member`. The body may remove or free `item`. */
#define LIST_EACH_OF(type, item, head, member)                                                                         \
    for (type *item = list_item(head, (head)->next, offsetof(type, member)), *item##_next;                             \
         item && (item##_next = list_item(head, item->member.next, offsetof(type, member)), true); item = item##_next)

#endif
