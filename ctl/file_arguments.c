#include "ctl/file_arguments.h"

#include "base/json.h"
#include "base/trim.h"
#include "ctl/text_file.h"
#include "protocol/admin/text.h"

#include <stdio.h>

enum { FILE_ARGUMENT_MAX = 256 * 1024 };

static int file_read(const char *path, const char *name, json_t *args, struct err_detail *e)
{
    struct buf text = {0};
    struct err_detail why = {{0}};
    int rc = text_file_read(path, FILE_ARGUMENT_MAX, &text, &why);
    if (rc == 0)
        rc = text_utf8_check(buf_slice(&text), &why);
    const struct slice all = trim_end(buf_slice(&text), TRIM_SPACE);
    if (rc == 0 && all.n == 0)
        rc = err_set(&why, ERR_INVALID, "it is empty");
    if (rc == 0)
        json_object_set_new(args, name, json_stringn((const char *)all.p, all.n));
    buf_wipe(&text);
    return rc ? err_set(e, rc, "%s: %s", strcmp(path, "-") == 0 ? "standard input" : path, why.text) : 0;
}

static int image_read(const char *path, const char *name, json_t *args, struct err_detail *e)
{
    AUTO_BUF image = {};
    struct err_detail why = {{0}};
    int rc = raw_file_read(path, FILE_ARGUMENT_MAX, &image, &why);
    if (rc == 0 && buf_len(&image) == 0)
        rc = err_set(&why, ERR_INVALID, "it is empty");
    if (rc == 0)
        json_object_set_new(args, name, admin_base64(buf_slice(&image)));
    return rc ? err_set(e, rc, "%s: %s", strcmp(path, "-") == 0 ? "standard input" : path, why.text) : 0;
}

int file_arguments_read(const struct admin_verb *verb, json_t *args, struct err_detail *e)
{
    int rc = 0;
    for (const struct admin_arg *a = verb->args; rc == 0 && a < verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        char option[64];
        snprintf(option, sizeof option, "%s_file", a->name);
        const char *path = json_get_string(args, option);
        if (a->inner && path && path[0] && !json_object_get(args, a->name))
            rc = strcmp(a->name, "logo") == 0 ? image_read(path, a->name, args, e) : file_read(path, a->name, args, e);
    }
    return rc;
}
