/* The read-only address book of the user's domain. Its cards are made from the accounts when they are read, and its sync tokens are
 * positions in store/user_changes.h. On the request's coroutine. */
#ifndef NODE_DAV_DIRECTORY_H
#define NODE_DAV_DIRECTORY_H

#include "node/frontend/dav/request.h"

#define DAV_DIRECTORY_NAME "directory"
#define DAV_ID_DIRECTORY (DAV_ID_ANY - 1)

static inline bool dav_is_directory(const struct dav_resource *resource)
{
    return resource->collection.id == DAV_ID_DIRECTORY;
}

/* Starts the domain's log of changes, if this is its first reader. That replaces the view. False: the request has been refused. */
bool dav_directory_prepare(struct dav_request *r);

/* As their namesakes in store/dav.h. The items are ordered by address. */
int dav_directory_find(struct dav_request *r, struct slice name, struct dav_item *item_r);
void dav_directory_each(struct dav_request *r, struct slice after, dav_item_visitor *each, void *arg);
int dav_directory_read(struct dav_request *r, const struct dav_item *item, struct buf *out);
char *dav_directory_token(struct dav_request *r, char token_r[DAV_USER_TOKEN_SIZE]);
int dav_directory_changes(struct dav_request *r, struct slice token,
                          bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg,
                          char token_r[DAV_USER_TOKEN_SIZE]);

#endif
