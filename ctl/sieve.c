#include "ctl/sieve.h"

#include "base/json_string.h"
#include "base/utf8.h"
#include "ctl/run.h"
#include "ctl/script_transfer.h"
#include "ctl/text_file.h"
#include "protocol/admin/text.h"

#include <unistd.h>

enum { WIDEST_CHARACTER = 4, VACATION_FILE_MAX = 128 * 1024 + 2 /* 64 KiB as UTF-16 */ };

static int script_file_read(const char *path, struct buf *text, struct err_detail *why)
{
    int rc = raw_file_read(path, (size_t)WIDEST_CHARACTER * (SIEVE_SCRIPT_SIZE_MAX + 1), text, why);
    if (rc == 0 && slice_find(buf_slice(text), 0) < buf_len(text))
        rc = text_decode(text, why);
    if (rc == ERR_TOOBIG || (rc == 0 && buf_len(text) > SIEVE_SCRIPT_SIZE_MAX))
        return err_set(why, ERR_INVALID, "the script is larger than 1 MiB");
    struct slice all = buf_slice(text), comment = slice_from(all, slice_find(all, '#'));
    if (rc == 0 && slice_find(all, '\n') == all.n && slice_find(comment, '\r') + 1 < comment.n)
        return err_set(why, ERR_INVALID,
                       "lines end with CR alone, so a comment would never end: save the file with LF or CRLF");
    return rc;
}

int script_file_load(const char *path, struct buf *text, struct sieve_script **script_r, struct err_detail *e)
{
    struct err_detail why;
    struct sieve_error error;
    int rc = script_file_read(path, text, &why);

    *script_r = NULL;
    if (rc != 0)
        return err_set(e, rc, "%s: %s", path, why.text);
    if (sieve_compile(buf_slice(text), script_r, &error) != 0)
        return err_set(e, ERR_INVALID, "%s:%u:%u: %s", path, error.line, error.column, error.text);
    if (text_utf8_check(buf_slice(text), &why) != 0)
        fprintf(stderr, "mailctl: warning: %s, or its tests will not match\n", why.text);
    return 0;
}

enum ctl_exit ctl_file_fail(const struct options *o, int code, const char *error)
{
    return ctl_fail(o, code, error, code == ERR_NOTFOUND ? "Name a file, or - for standard input." : NULL);
}

static void warning_add(void *notes, uint32_t line, const char *text)
{
    json_array_append_new(notes, json_sprintf("Warning: line %u: %s.", line, text));
}

enum ctl_exit ctl_sieve_check(const struct options *o)
{
    AUTO_BUF text = {};
    struct sieve_script *script;
    struct err_detail e;
    int rc = script_file_load(ctl_arg(o, "file"), &text, &script, &e);

    if (rc == 0) {
        json_auto_t *data = json_pack("{s:s, s:I, s:[s]}", "file", ctl_arg(o, "file"), "size",
                                      (json_int_t)buf_len(&text), "notes", "The script is valid.");
        sieve_script_warn(script,
                          &(struct sieve_upload){.arg = json_object_get(data, "notes"),
                                                 .warn = warning_add,
                                                 .redirects_max = (unsigned)json_get_int(o->args, "max_redirects")});
        ctl_data_print(o, data);
    }
    sieve_script_unref(&script);
    return rc == 0 ? CTL_OK : ctl_file_fail(o, rc, e.text);
}

static enum ctl_exit script_upload(const struct options *o, struct slice text)
{
    AUTO(connection) c;
    AUTO(admin_answer) answer = {};
    struct err_detail e;
    int rc = connection_open(&c, o, o->timeout_s, &e);

    if (rc == 0)
        rc = script_send(&c, o->args, text, &answer, &e);
    enum ctl_exit code = ctl_answer_check(o, rc, &e, &answer);
    if (code == CTL_OK)
        code = ctl_data_print(o, answer.data);
    return code;
}

int sieve_preview_check(struct options *o, struct err_detail *e)
{
    AUTO_BUF text = {};
    struct sieve_script *script = NULL;
    int rc = o->preview ? script_file_load(ctl_arg(o, "file"), &text, &script, e) : 0;

    sieve_script_unref(&script);
    return rc;
}

enum ctl_exit ctl_sieve_put(const struct options *o)
{
    AUTO_BUF text = {};
    struct sieve_script *script;
    struct err_detail e;
    int rc = script_file_load(ctl_arg(o, "file"), &text, &script, &e);

    sieve_script_unref(&script);
    return rc == 0 ? script_upload(o, buf_slice(&text)) : ctl_file_fail(o, rc, e.text);
}

static void script_json_print(const struct options *o, json_t *data, struct slice text)
{
    bool is_utf8 = utf8_valid(text);

    json_object_del(data, "base64");
    json_object_set_new(data, is_utf8 ? "text" : "base64", is_utf8 ? json_of_slice(text) : admin_base64(text));
    ctl_data_print(o, data);
}

static enum ctl_exit script_print(const struct options *o, json_t *data, struct slice text)
{
    if (o->json)
        script_json_print(o, data, text);
    else if (isatty(STDOUT_FILENO))
        ctl_print_lines(stdout, text);
    else if (text.n > 0)
        fwrite(text.p, 1, text.n, stdout);
    return fflush(stdout) == 0 && !ferror(stdout) ? CTL_OK : ctl_fail(o, ERR_IO, "cannot write the output", NULL);
}

enum ctl_exit ctl_sieve_get(const struct options *o)
{
    AUTO(connection) c;
    AUTO(admin_answer) answer = {};
    struct err_detail e;
    AUTO_BUF text = {};
    int rc = connection_open(&c, o, o->timeout_s, &e);

    if (rc == 0)
        rc = script_fetch(&c, o->args, &text, &answer, &e);
    enum ctl_exit code = ctl_answer_check(o, rc, &e, &answer);
    if (code == CTL_OK)
        code = script_print(o, answer.data, buf_slice(&text));
    return code;
}

int vacation_file_take(struct options *o, struct err_detail *e)
{
    const char *path = ctl_arg(o, "file");
    AUTO_BUF text = {};
    struct err_detail why;

    if (!path)
        return 0;
    if (ctl_arg(o, "text"))
        return err_set(e, ERR_INVALID, "specify --text or --file, not both");
    int rc = text_file_read(path, VACATION_FILE_MAX, &text, &why);
    if (rc == ERR_TOOBIG)
        rc = err_set(&why, ERR_INVALID, "the text is longer than 64 KiB");
    if (rc == 0)
        rc = buf_len(&text) > 0 ? text_utf8_check(buf_slice(&text), &why)
                                : err_set(&why, ERR_INVALID, "the file is empty");
    if (rc == 0) {
        json_object_set_new(o->args, "text", json_stringn((const char *)buf_slice(&text).p, buf_len(&text)));
        json_object_del(o->args, "file");
    } else {
        err_set(e, rc, "%s: %s", path, why.text);
    }
    return rc;
}
