/* A domain's company name and logo, for the login and self-service pages. Any thread. */
#ifndef NODE_ADMIN_BRANDING_H
#define NODE_ADMIN_BRANDING_H

#include "base/buf.h"

#include <jansson.h>

#define BRANDING_COMPANY "branding.company"
#define BRANDING_LOGO "branding.logo" /* the image itself */

/* "image/png" or "image/jpeg" by the contents; NULL for anything else. */
const char *branding_logo_type(struct slice image);

/* attribute_field.value_read. In JSON, the logo is in base64. */
const char *branding_logo_read(const json_t *given, struct buf *out);

#endif
