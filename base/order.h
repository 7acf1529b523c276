/* Comparison functions for qsort(3), bsearch(3) and tsearch(3), in ascending order. Pure. */
#ifndef BASE_ORDER_H
#define BASE_ORDER_H

int order_u32(const void *a, const void *b);
int order_u64(const void *a, const void *b);
int order_i64(const void *a, const void *b);
int order_le64(const void *a, const void *b);   /* of 8 bytes in little-endian order, which need no alignment */
int order_chars(const void *a, const void *b);  /* of strings that are stored in the items, as strcmp */
int order_slice(const void *a, const void *b);  /* of struct slice, as slice_cmp */
int order_string(const void *a, const void *b); /* of const char *, as strcmp */

#endif
