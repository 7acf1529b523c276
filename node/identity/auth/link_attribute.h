/* The attribute that holds an account's one-time link (node/identity/access/link_record.h). Like a web login, a link must not outlive a lock,
 * so web_login_write.c removes it before a lock is lifted. */
#ifndef NODE_AUTH_LINK_ATTRIBUTE_H
#define NODE_AUTH_LINK_ATTRIBUTE_H

#define LINK_ATTRIBUTE "one-time-link"

#endif
