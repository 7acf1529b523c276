#include "ctl/directory.h"

#include "ctl/prompt.h"
#include "ctl/text_file.h"

enum { CA_FILE_MAX = 32 * 1024 };

bool directory_takes_input(const struct admin_verb *verb)
{
    return strcmp(verb->name, "directory set") == 0 || strcmp(verb->name, "directory test") == 0;
}

static bool text_set(struct options *o, const char *name, const struct buf *text)
{
    struct slice s = buf_slice(text);
    return json_object_set_new(o->args, name, json_stringn(s.n ? (const char *)s.p : "", slice_find(s, 0))) == 0;
}

static int ca_take(struct options *o, struct err_detail *detail)
{
    const char *path = json_string_value(json_object_get(o->args, "ca_file"));
    struct err_detail why;
    struct buf text = {0};
    if (!path)
        return 0;
    int rc = *path ? text_file_read(path, CA_FILE_MAX, &text, &why) : 0;
    if (rc)
        err_set(detail, rc, "%s: %s", path, why.text);
    else if ((*path && buf_len(&text) == 0) || !text_set(o, "ca", &text))
        rc = err_set(detail, ERR_INVALID, "%s: expected certificates in PEM format", path);
    buf_wipe(&text);
    return rc;
}

static int password_take(struct options *o, struct err_detail *detail)
{
    bool service = json_string_length(json_object_get(o->args, "bind_dn")) > 0;
    struct buf password = {0};
    if (!o->password_stdin && !service && !json_object_get(o->args, "login"))
        return 0;
    int rc = secret_read(o->password_stdin, service ? "Service account's password: " : "User's password: ", &password,
                         detail);
    if (rc == 0 && !text_set(o, "password", &password))
        rc = err_set(detail, ERR_INVALID, "the password is not valid UTF-8");
    buf_wipe(&password);
    return rc;
}

int directory_input_take(struct options *o, struct err_detail *detail)
{
    int rc = ca_take(o, detail);
    return rc ? rc : password_take(o, detail);
}
