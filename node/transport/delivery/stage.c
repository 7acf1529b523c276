#include "node/transport/delivery/stage.h"

#include "protocol/mime/summary.h"
#include "store/bodies.h"

struct stage {
    uint64_t ours; /* still to come */
    bool delivery;
    struct body_hasher name;
    struct fingerprint came;
    struct mime_summary *summary;
    struct blob_encoder record;
    bool parted; /* blocks of it were taken out */
    bool packer;
};

static void came_feed(struct stage *s, struct slice octets)
{
    size_t skip = s->ours < octets.n ? (size_t)s->ours : octets.n;
    s->ours -= skip;
    if (s->delivery)
        fingerprint_feed(&s->came, slice_from(octets, skip));
}

struct stage *stage_new(uint64_t ours, struct fingerprint *came)
{
    struct stage *s = mem_zalloc(sizeof *s);
    s->ours = ours;
    s->delivery = came != NULL;
    if (came) {
        s->came = *came;
        *came = (struct fingerprint){0};
    }
    s->summary = mime_summary_new();
    return s;
}

struct stage *stage_new_packer(void)
{
    struct stage *s = mem_zalloc(sizeof *s);
    s->packer = true;
    return s;
}

void stage_free(struct stage **sp)
{
    struct stage *s = PTR_TAKE(*sp);
    if (!s)
        return;
    body_hasher_drop(&s->name);
    fingerprint_close(&s->came);
    mime_summary_free(&s->summary);
    blob_encode_drop(&s->record);
    mem_free(s);
}

void stage_feed(struct stage *s, struct slice octets)
{
    if (!s->packer) {
        body_hasher_feed(&s->name, octets);
        came_feed(s, octets);
        mime_summary_feed(s->summary, octets);
    }
    blob_encode_block(&s->record, octets);
}

uint64_t stage_held(const struct stage *s)
{
    return s->record.record ? s->record.record->n : 0;
}

void stage_blocks_take(struct stage *s, struct blob_encoder *e_r)
{
    *e_r = s->record;
    s->record = (struct blob_encoder){0};
    s->parted = true;
}

void stage_end(struct stage *s, struct stage_result *r)
{
    *r = (struct stage_result){.name = body_hasher_end(&s->name)};
    if (s->delivery)
        r->came = fingerprint_end(&s->came);
    mime_summary_end(s->summary, &r->summary);
    if (!s->parted)
        r->record = blob_encode_end(&s->record, &r->name);
}

void stage_result_close(struct stage_result *r)
{
    buf_close(&r->summary);
    bytes_unref(&r->record);
}
