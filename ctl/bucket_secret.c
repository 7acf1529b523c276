#include "ctl/bucket_secret.h"

#include "ctl/prompt.h"
#include "protocol/admin/codec.h"

#include <unistd.h>

bool bucket_secret_is_taken(const struct admin_verb *verb)
{
    return admin_verb_arg(verb, "access_key") != NULL;
}

int bucket_secret_take(struct options *o, struct err_detail *detail)
{
    AUTO_SECRET secret = {};
    if (!o->password_stdin && !json_object_get(o->args, "access_key"))
        return 0;
    int rc = secret_read(o->password_stdin || !isatty(STDIN_FILENO), "Secret key: ", &secret, NULL);
    if (rc)
        rc = err_set(detail, ERR_INVALID, "no secret key: enter it at the prompt, or pass it on standard input");
    else if (json_object_set_new(o->args, "password", json_string((const char *)buf_slice(&secret).p)) != 0)
        rc = err_set(detail, ERR_INVALID, "the secret key is not valid UTF-8");
    return rc;
}
