#include "node/groupware/calendar/request.h"

static void time_write(int64_t t, struct buf *out)
{
    buf_put_u64(out, (uint64_t)i64_max(ICAL_TIME_MIN, i64_min(t, ICAL_TIME_MAX)));
}

static int64_t time_read(struct reader *in)
{
    int64_t t = (int64_t)read_u64(in);
    in->failed |= t < ICAL_TIME_MIN || t > ICAL_TIME_MAX;
    return t;
}

void calendar_range_write(struct ical_range range, struct buf *out)
{
    time_write(range.start, out);
    time_write(i64_max(range.start, range.end), out);
}

struct ical_range calendar_range_read(struct reader *in)
{
    int64_t start = time_read(in), end = time_read(in);
    in->failed |= end < start;
    return (struct ical_range){start, end};
}

void calendar_instance_write(const struct ical_instance *instance, struct buf *out)
{
    calendar_range_write((struct ical_range){instance->start, instance->end}, out);
    time_write(instance->recurrence_id, out);
    time_write(instance->local_start, out);
    buf_put_u32(out, instance->entry);
    buf_put_u8(out, (uint8_t)instance->busy);
    buf_put_u8(out, instance->is_all_day);
}

struct ical_instance calendar_instance_read(struct reader *in)
{
    struct ical_range range = calendar_range_read(in);
    struct ical_instance instance = {.start = range.start, .end = range.end, .recurrence_id = time_read(in)};
    instance.local_start = time_read(in);
    instance.entry = read_u32(in);
    instance.busy = read_u8(in);
    instance.is_all_day = read_u8(in);
    in->failed |= instance.entry >= ICAL_ENTRIES_MAX || instance.busy > ICAL_BUSY_UNAVAILABLE;
    return instance;
}

static void filter_write(const struct ical_filter *f, struct buf *out)
{
    buf_put_u8(out, f != NULL);
    if (!f)
        return;
    const uint8_t options[] = {(uint8_t)f->kind,      f->is_not_defined, f->any_of,
                               (uint8_t)f->collation, (uint8_t)f->match, f->negate};
    buf_append(out, options, sizeof options);
    buf_put_bytes(out, f->name);
    buf_put_bytes(out, f->text);
    calendar_range_write(f->range, out);
    filter_write(f->children, out);
    filter_write(f->next, out);
}

static struct ical_filter *filter_read(struct reader *in, struct arena *a)
{
    if (!read_u8(in))
        return NULL;
    struct ical_filter *f = arena_alloc(a, sizeof *f);
    f->kind = read_u8(in);
    f->is_not_defined = read_u8(in);
    f->any_of = read_u8(in);
    f->collation = read_u8(in);
    f->match = read_u8(in);
    f->negate = read_u8(in);
    f->name = read_bytes(in, SIZE_MAX);
    f->text = read_bytes(in, SIZE_MAX);
    f->range = calendar_range_read(in);
    f->children = filter_read(in, a);
    f->next = filter_read(in, a);
    return f;
}

void calendar_request_write(const struct calendar_request *request, struct buf *out)
{
    buf_put_u8(out, (uint8_t)request->operation);
    buf_put_u8(out, (uint8_t)request->how);
    buf_put_bytes(out, slice_first(request->zone, ICAL_SIZE_MAX));
    calendar_range_write(request->range, out);
    filter_write(request->filter, out);
}

struct calendar_request calendar_request_read(struct reader *in, struct arena *a)
{
    struct calendar_request request = {.operation = read_u8(in)};
    request.how = read_u8(in);
    request.zone = read_bytes(in, SIZE_MAX);
    request.range = calendar_range_read(in);
    request.filter = filter_read(in, a);
    return request;
}
