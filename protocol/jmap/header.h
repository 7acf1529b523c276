/* Header fields as JSON: the parsed forms and the "header:" properties of RFC 8621 sections 4.1.2 and 4.1.3. Pure; any input. */
#ifndef PROTOCOL_JMAP_HEADER_H
#define PROTOCOL_JMAP_HEADER_H

#include "protocol/jmap/json.h"
#include "protocol/mime/address.h"

enum jmap_form {
    JMAP_FORM_RAW,
    JMAP_FORM_TEXT,
    JMAP_FORM_ADDRESSES,
    JMAP_FORM_GROUPED_ADDRESSES,
    JMAP_FORM_MESSAGE_IDS,
    JMAP_FORM_DATE,
    JMAP_FORM_URLS,
};

struct jmap_header_name {
    struct slice field; /* points into the property */
    enum jmap_form form;
    bool all;
};
/* "header:" field [":as" form] [":all"]. False: another syntax, or a form that is not allowed for the field. */
bool jmap_header_name_parse(const char *property, struct jmap_header_name *name_r);

/* A field's value in a form. value: what follows the colon, without the final line end. */
json_t *jmap_header_value(struct slice value, enum jmap_form form);
/* An EmailAddress, of a mailbox. */
json_t *jmap_address_json(const struct mime_address *a);

#endif
