#include "ctl/script_transfer.h"

#include "base/base64.h"
#include "base/json.h"
#include "protocol/admin/text.h"

int script_send(struct connection *c, json_t *args, struct slice text, struct admin_answer *answer_r,
                struct err_detail *e)
{
    for (size_t offset = 0;; offset += ADMIN_SCRIPT_CHUNK) {
        bool last = text.n - offset <= ADMIN_SCRIPT_CHUNK;
        json_auto_t *request = json_copy(args);
        json_t *encoded = admin_base64(slice_first(slice_from(text, offset), ADMIN_SCRIPT_CHUNK));

        json_object_update_new(request, json_pack("{s:o, s:I, s:s*}", "base64", encoded, "offset", (json_int_t)offset,
                                                  "step", last ? NULL : "text"));
        int rc = connection_ask(c, "sieve put", request, answer_r, e);
        if (rc != 0 || last || answer_r->kind == ADMIN_ERROR)
            return rc;
        admin_answer_close(answer_r);
    }
}

int script_fetch(struct connection *c, json_t *args, struct buf *text, struct admin_answer *answer_r,
                 struct err_detail *e)
{
    for (json_int_t version = 0;;) {
        size_t offset = buf_len(text);
        json_auto_t *request = json_copy(args);

        json_object_set_new(request, "offset", json_integer((json_int_t)offset));
        int rc = connection_ask(c, "sieve get", request, answer_r, e);
        if (rc != 0 || answer_r->kind == ADMIN_ERROR)
            return rc;
        struct slice encoded = json_get_slice(answer_r->data, "base64");
        if (offset > 0 && version != json_get_int(answer_r->data, "version"))
            rc = err_set(e, ERR_BUSY, "the script was replaced while it was being read: try again");
        else if (base64_decode(encoded, ADMIN_SCRIPT_CHUNK, text) == 0 &&
                 (json_int_t)buf_len(text) == json_get_int(answer_r->data, "size"))
            return 0;
        else if (buf_len(text) == offset)
            rc = err_set(e, ERR_PROTOCOL, "malformed response: a chunk of the script is missing");
        version = json_get_int(answer_r->data, "version");
        admin_answer_close(answer_r);
        if (rc != 0)
            return rc;
    }
}
