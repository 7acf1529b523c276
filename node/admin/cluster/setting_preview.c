/* The preview of `settings set`, which also says whether the value would be refused. Main loop, except for the count. */
#include "node/admin/cluster/settings.h"
#include "node/admin/common/text_check.h"
#include "node/admin/preview/effects.h"

static void setting_count(struct preview *p)
{
    preview_setting(p, preview_argument(p, "name"), preview_argument(p, "value"));
}

static int value_check(const struct admin_call *c, struct store_view *v, struct err_detail *e)
{
    const struct setting *known = setting_find(arg(c, "name"));
    struct buf value = {0};
    if (!known)
        return err_set(e, ERR_NOTFOUND, "no such setting: %.100s", arg(c, "name"));
    char *text = mem_strdup(arg(c, "value"));
    int rc = text_check_setting(known->name, text, e);
    setting_respell(v, known, slice_str(text), &value);
    if (rc == 0 && buf_len(&value) > 0)
        rc = setting_check(c->host->services->replication, v, known, buf_slice(&value), e);
    buf_wipe(&value);
    mem_wipe(text, strlen(text));
    mem_free(text);
    return rc;
}

static void setting_preview(struct admin_call *c)
{
    struct err_detail e;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_object_set_new(admin_result(c), "refusal", admin_text(slice_str(value_check(c, v, &e) ? e.text : "")));
    preview_start(c, setting_count, NULL);
}
admin_handler *const admin_preview_setting = setting_preview;
