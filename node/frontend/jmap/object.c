/* The user's objects (store/email.h) whose values are JSON. On the request's coroutine. */
#include "node/frontend/jmap/method.h"

json_t *jmap_object_parse(const struct store_object *o)
{
    return json_parse(o->value, JSON_ALLOW_NUL);
}

json_t *jmap_object_get(struct jmap_call *c, enum email_type type, uint64_t id, uint64_t *version_r)
{
    struct store_object o;
    if (store_object_get(jmap_view(c), jmap_user(c), type, id, &o) != 0)
        return NULL;
    if (version_r)
        *version_r = o.version;
    return jmap_object_parse(&o);
}

int jmap_object_put(struct jmap_call *c, struct jmap_object *o)
{
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    struct mailstore_write w = {.w.kind = WRITE_COMMAND, .object = &object};
    AUTO_BUF text = {};
    jmap_json_write(o->value, &text);
    object.account = jmap_user(c);
    object.type = o->type;
    object.id = o->id;
    object.check = o->id != 0;
    object.if_version = o->version;
    object.expires_ms = o->expires_ms;
    object.value = (ProtobufCBinaryData){buf_len(&text), text.base};
    int status = buf_len(&text) > OBJECT_VALUE_MAX ? ERR_TOOBIG : jmap_write(c, &w);
    if (status == 0)
        o->id = w.object_id;
    return status;
}

int jmap_object_destroy(struct jmap_call *c, enum email_type type, uint64_t id)
{
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    object.account = jmap_user(c);
    object.type = type;
    object.id = id;
    object.destroy = true;
    return jmap_write(c, &(struct mailstore_write){.w.kind = WRITE_COMMAND, .object = &object});
}
