/* break_index DATA ADDRESS: leaves a stopped node's state as a bug in apply would. The index record that says that UID 1 of the
 * user's INBOX is unread is removed, and the digest is right. Marking that message \Seen then fails in apply. */
#include "store/apply/state.h"

#include <stdio.h>

int main(int argc, char **argv)
{
    struct store *s = NULL;
    struct err_detail e = {""};
    struct key k;
    if (argc != 3 || store_open(argv[1], &(struct store_options){0}, &s, &e) || store_batch_begin(s)) {
        fprintf(stderr, "break_index DATA ADDRESS: %s\n", e.text);
        return 2;
    }
    const struct account *a = batch_account_find(s, slice_str(argv[2]));
    if (a)
        batch_del(s, TABLE_MARK, key_mark(&k, a->r.inbox, MARK_UNSEEN, 1));
    int rc = a ? store_batch_commit(s) : ERR_NOTFOUND;
    store_close(&s);
    return rc != 0;
}
