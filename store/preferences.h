/* A user's preferences for webmail. Each is an attribute of the account, whose value is JSON. */
#ifndef STORE_PREFERENCES_H
#define STORE_PREFERENCES_H

#include "store/attribute_value.h"

#define PREFERENCE_ATTRIBUTE_PREFIX "preference."
/* The senders whose remote images are loaded. `user secure` removes it. */
#define IMAGE_SENDERS_ATTRIBUTE "preference.imageSenders"
/* The outside addresses that really are a colleague's. `user secure` removes it. */
#define KNOWN_SENDERS_ATTRIBUTE "preference.knownSenders"

enum {
    PREFERENCES_MAX = 200,
    PREFERENCE_NAME_MAX = 100,
    PREFERENCES_BYTES_MAX = 256 * 1024, /* of all values */
};

/* Should what the server writes for this user be in Chinese? */
static inline bool preference_is_chinese(struct store_view *v, uint64_t account)
{
    struct slice value = attribute_value(v, owner_account(account), PREFERENCE_ATTRIBUTE_PREFIX "interfaceLanguage");
    if (value.n == 0)
        value = attribute_value(v, owner_account(account), PREFERENCE_ATTRIBUTE_PREFIX "language");
    return slice_istarts(value, SLICE_LITERAL("\"zh"));
}

#endif
