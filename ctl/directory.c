#include "ctl/directory.h"

#include "ctl/prompt.h"

int directory_password_take(struct options *o, struct err_detail *detail)
{
    bool service = json_string_length(json_object_get(o->args, "bind_dn")) > 0;
    struct buf password = {0};
    if (!o->password_stdin && !service && !json_object_get(o->args, "login"))
        return 0;
    int rc = secret_read(o->password_stdin, service ? "Service account's password: " : "User's password: ", &password,
                         detail);
    struct slice s = buf_slice(&password);
    if (rc == 0 &&
        json_object_set_new(o->args, "password", json_stringn(s.n ? (const char *)s.p : "", slice_find(s, 0))) != 0)
        rc = err_set(detail, ERR_INVALID, "the password is not valid UTF-8");
    buf_wipe(&password);
    return rc;
}
