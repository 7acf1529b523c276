/* Schedule tags that name the organizer's account (schedule_tag.h). */
#include "node/identity/sharing/schedule_tag.h"

#include "store/dav_write.h"

enum { HASH_LENGTH = 16 };

struct slice schedule_tag_make(struct arena *a, struct slice text, struct slice organizer_id)
{
    char *tag = dav_etag_of(text, arena_alloc(a, DAV_TAG_MAX + 1));
    if (organizer_id.n == 0 || HASH_LENGTH + 1 + organizer_id.n > DAV_TAG_MAX)
        return slice_str(tag);
    tag[HASH_LENGTH] = '.';
    memcpy(tag + HASH_LENGTH + 1, organizer_id.p, organizer_id.n);
    return slice_make(tag, HASH_LENGTH + 1 + organizer_id.n);
}

struct slice schedule_tag_organizer(struct slice tag)
{
    return tag.n > HASH_LENGTH && tag.p[HASH_LENGTH] == '.' ? slice_from(tag, HASH_LENGTH + 1) : (struct slice){0};
}
