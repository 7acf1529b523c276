#include "store/body_sample.h"

#include "store/bodies/internal.h"

enum { STEP_ROWS = 128 };

bool body_sample_step(struct body_sample *s, struct blob_log *b, struct store_view *v)
{
    struct body_hash hashes[STEP_ROWS];
    struct blob_place places[STEP_ROWS];
    struct store_content content;
    const size_t n = index_places(&b->index, s->rows ? &s->after : NULL, hashes, places, STEP_ROWS);
    for (size_t i = 0; i < n; i++) {
        s->after = hashes[i];
        if (places[i].segment && store_content_get(v, &hashes[i], &content) == 0 && !content.pack) {
            s->stored += record_padded(places[i].length);
            s->size += content.size;
        }
    }
    s->rows += n;
    return n == STEP_ROWS;
}
