/* Numeric ids and blob ids. Pure. */
#include "protocol/jmap/id.h"

#include <stdio.h>

static const char encoding_letters[] = {
    [TRANSFER_PLAIN] = 'r', [TRANSFER_BASE64] = 's', [TRANSFER_QUOTED_PRINTABLE] = 'q'};

const char *jmap_id_format(enum jmap_id_prefix prefix, uint64_t number, char text_r[JMAP_ID_SIZE])
{
    snprintf(text_r, JMAP_ID_SIZE, "%c%llx", (char)prefix, (unsigned long long)number);
    return text_r;
}

json_t *jmap_id_json(enum jmap_id_prefix prefix, uint64_t number)
{
    char text[JMAP_ID_SIZE];
    return json_string(jmap_id_format(prefix, number, text));
}

/* Callers compare the result's text with the input, which rejects overflow and other spellings. */
static uint64_t hex_read(struct slice *text)
{
    uint64_t n = 0;
    for (; text->n && hex_value(text->p[0]) >= 0; *text = slice_from(*text, 1))
        n = n << 4 | (uint64_t)hex_value(text->p[0]);
    return n;
}

uint64_t jmap_id_parse(enum jmap_id_prefix prefix, const char *text)
{
    char canonical[JMAP_ID_SIZE];
    struct slice digits = slice_from(slice_str(text), 1);
    uint64_t number = hex_read(&digits);
    return text && strcmp(jmap_id_format(prefix, number, canonical), text) == 0 ? number : 0;
}

/* ---- blob ids ---- */

json_t *jmap_blob_id_json(const struct jmap_blob_id *id)
{
    char text[256] = "B";
    size_t n = 1 + 2 * sizeof id->hash.b;
    hex_encode(slice_make(id->hash.b, sizeof id->hash.b), text + 1);
    for (const struct jmap_blob_layer *l = id->layers; l < id->layers + id->layer_n; l++)
        n += (size_t)snprintf(text + n, sizeof text - n, "_%x-%x%c%s", l->at, l->n, encoding_letters[l->encoding],
                              l->is_wrapper ? "u" : "");
    return json_string(text);
}

static void layer_read(struct slice *text, struct jmap_blob_layer *layer_r)
{
    *text = slice_from(*text, 1);
    layer_r->at = (uint32_t)hex_read(text);
    *text = slice_from(*text, 1);
    layer_r->n = (uint32_t)hex_read(text);
    for (unsigned i = 0; text->n && i < sizeof encoding_letters; i++)
        if (text->p[0] == (uint8_t)encoding_letters[i])
            layer_r->encoding = i;
    layer_r->is_wrapper = text->n > 1 && text->p[1] == 'u';
    *text = slice_from(*text, layer_r->is_wrapper ? 2 : 1);
}

bool jmap_blob_id_parse(struct slice text, struct jmap_blob_id *id_r)
{
    const size_t digits = 2 * sizeof id_r->hash.b;
    *id_r = (struct jmap_blob_id){0};
    if (text.n <= digits || hex_decode(slice_first(slice_from(text, 1), digits), id_r->hash.b, sizeof id_r->hash.b))
        return false;
    for (struct slice rest = slice_from(text, 1 + digits); rest.n && id_r->layer_n < JMAP_BLOB_LAYERS_MAX;)
        layer_read(&rest, &id_r->layers[id_r->layer_n++]);
    json_auto_t *canonical = jmap_blob_id_json(id_r);
    return slice_eq(json_slice(canonical), text);
}

bool jmap_blob_id_narrow(struct jmap_blob_id *id, uint64_t at, uint64_t n, struct slice encoding)
{
    struct transfer transfer = {0};
    unsigned i = id->layer_n;
    if (i > 0 && id->layers[i - 1].encoding == TRANSFER_PLAIN && !id->layers[i - 1].is_wrapper) /* a range of a range */
        at += id->layers[--i].at;
    if (i == JMAP_BLOB_LAYERS_MAX || at > UINT32_MAX || n > UINT32_MAX)
        return false;
    transfer_open(&transfer, encoding);
    id->layers[i] = (struct jmap_blob_layer){(uint32_t)at, (uint32_t)n, transfer.kind, false};
    id->layer_n = i + 1;
    transfer_close(&transfer);
    return true;
}

unsigned jmap_blob_id_wrapper_depth(const struct jmap_blob_id *id)
{
    unsigned depth = id->layer_n;
    while (depth > 0 && !id->layers[depth - 1].is_wrapper)
        depth--;
    return depth;
}

/* ---- decoding ---- */

void jmap_blob_decoder_init(struct jmap_blob_decoder *d, const struct jmap_blob_id *id)
{
    *d = (struct jmap_blob_decoder){.id = id, .seen[0] = id->layer_n ? id->layers[0].at : 0};
    for (unsigned i = 0; i < id->layer_n; i++)
        d->transfers[i].kind = id->layers[i].encoding;
}

static void layer_feed(struct jmap_blob_decoder *d, unsigned i, struct slice in, bool is_last, struct buf *out)
{
    if (i == d->id->layer_n) {
        buf_append_slice(out, in);
        return;
    }
    AUTO_BUF decoded = {};
    uint64_t at = d->id->layers[i].at, end = at + d->id->layers[i].n, seen = d->seen[i];
    d->seen[i] += in.n;
    in = slice_from(slice_first(in, end > seen ? end - seen : 0), at > seen ? at - seen : 0);
    if (in.n)
        transfer_feed(&d->transfers[i], in, &decoded);
    if (is_last)
        transfer_end(&d->transfers[i], &decoded);
    layer_feed(d, i + 1, buf_slice(&decoded), is_last, out);
}

void jmap_blob_decoder_feed(struct jmap_blob_decoder *d, struct slice in, bool is_last, struct buf *out)
{
    layer_feed(d, 0, in, is_last, out);
}

void jmap_blob_decoder_close(struct jmap_blob_decoder *d)
{
    for (unsigned i = 0; i < d->id->layer_n; i++)
        transfer_close(&d->transfers[i]);
}
