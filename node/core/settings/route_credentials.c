#include "node/core/settings/route_credentials.h"

#include "base/base64.h"
#include "protocol/csv/text_encoding.h"

int route_credentials_parse(const char *password, struct oauth_credentials *credentials_r, struct err_detail *e)
{
    struct buf text = {0};
    int rc = base64_decode(slice_str(password), OAUTH_CREDENTIALS_MAX, &text) == 0
                 ? text_decode(&text, e)
                 : err_set(e, ERR_INVALID, "expected the credentials file in base64, as from base64 -w0 FILE");
    if (rc == 0)
        rc = oauth_credentials_parse(buf_slice(&text), credentials_r, e);
    buf_wipe(&text);
    if (rc != 0 || credentials_r->grant != OAUTH_GIVEN_TOKEN)
        return rc;
    oauth_credentials_close(credentials_r);
    return err_set(e, ERR_INVALID, "a token would expire: give client credentials or a service account's key");
}
