#include "protocol/cluster_tag.h"

#include "protocol/backend_delivery.h"
#include "protocol/session.h"

#include <inttypes.h>
#include <stdlib.h>

#define PREFIX "merlion-cluster="

enum { DIGITS = 16 };

static uint64_t cluster_of(struct session *s)
{
    struct backend *b = s->backend;
    return b && b->delivery && b->delivery->cluster ? b->delivery->cluster(b) : 0;
}

void cluster_tag_greet(struct session *s)
{
    uint64_t cluster = buf_len(&s->out) >= 2 ? cluster_of(s) : 0;
    if (cluster == 0)
        return;
    buf_truncate(&s->out, buf_len(&s->out) - 2);
    buf_printf(&s->out, " " PREFIX "%016" PRIx64 "\r\n", cluster);
}

void cluster_tag_field_write(struct session *s)
{
    buf_printf(&s->out, CLUSTER_TAG_REQUEST_FIELD ": " PREFIX "%016" PRIx64 "\r\n", cluster_of(s));
}

uint64_t cluster_tag_read(struct slice line)
{
    char digits[DIGITS + 1] = "";
    line = slice_first(line, slice_find(line, '\r'));
    for (struct slice word; (word = slice_word(&line)).n > 0;)
        if (word.n == strlen(PREFIX) + DIGITS && slice_istarts(word, SLICE_LITERAL(PREFIX)))
            memcpy(digits, word.p + strlen(PREFIX), DIGITS);
    return strspn(digits, "0123456789abcdef") == DIGITS ? strtoull(digits, NULL, 16) : 0;
}
