#include "node/operations/monitor/uptime_store.h"

#include "base/file.h"
#include "node/operations/monitor/uptime_record.h"
#include "store/command.pb-c.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <zlib.h>

#define UPTIME_ATTRIBUTE_PREFIX "uptime."

enum { CHANGES_MAX = 200, COMMAND_BYTES = 128 * 1024, NAME_SIZE = 32 };
enum { FILE_VERSION = 1, CRC_SIZE = 4, FILE_MAX = UPTIME_PENDING_MAX + 1024 };

static int64_t hour_of(struct slice name)
{
    uint64_t hour;
    return slice_u64(slice_from(name, strlen(UPTIME_ATTRIBUTE_PREFIX)), UINT32_MAX, &hour) ? 0 : (int64_t)hour;
}

static struct slice name_of(uint32_t hour, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, UPTIME_ATTRIBUTE_PREFIX "%010u", hour);
    return slice_str(name);
}

struct reading {
    const struct uptime_query *query;
    struct buf *series;
    bool has_first;
};

static bool record_take(void *arg, struct slice name, struct slice value)
{
    struct reading *r = arg;
    const struct uptime_query *q = r->query;
    int64_t hour = hour_of(name);
    bool in_period = hour >= q->since_s / UPTIME_HOUR_S && hour <= q->until_s / UPTIME_HOUR_S;
    if (!r->has_first || in_period || hour >= (q->now_s - q->delay_s - 1) / UPTIME_HOUR_S)
        uptime_series_append(r->series, (uint32_t)hour, value);
    r->has_first = r->has_first || uptime_record_has_measurement(value);
    return true;
}

void uptime_store_read(struct store_view *v, const struct uptime_query *q, struct buf *series)
{
    struct reading r = {.query = q, .series = series};
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(UPTIME_ATTRIBUTE_PREFIX), (struct slice){0}, record_take,
                         &r);
}

void uptime_store_read_span(struct store_view *v, int64_t since_s, int64_t until_s, struct buf *series)
{
    char name[NAME_SIZE];
    struct slice record;
    for (uint32_t hour = (uint32_t)(since_s / UPTIME_HOUR_S); hour <= until_s / UPTIME_HOUR_S; hour++)
        if (store_attribute_get(v, owner_cluster(), name_of(hour, name), &record) == 0)
            uptime_series_append(series, hour, record);
}

struct passes {
    unsigned internal, public;
    struct uptime_record record;
};

static bool passes_take(void *arg, struct slice, struct slice value)
{
    struct passes *p = arg;
    uptime_record_read(value, &p->record);
    for (const struct uptime_run *run = p->record.runs; run < p->record.runs + p->record.run_n; run++) {
        p->internal |= uptime_protocols_in(run->states, UPTIME_UP_INTERNAL, UPTIME_UP_INTERNAL);
        p->public |= uptime_protocols_in(run->states, UPTIME_UP, UPTIME_UP);
    }
    return p->public != (1U << UPTIME_FIRST_PROTOCOLS) - 1;
}

void uptime_store_passes(struct store_view *v, unsigned *internal_r, unsigned *public_r)
{
    struct passes *p = mem_zalloc(sizeof *p);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(UPTIME_ATTRIBUTE_PREFIX), (struct slice){0}, passes_take, p);
    *internal_r = p->internal;
    *public_r = p->public;
    mem_free(p);
}

struct slice uptime_store_merge(struct store_view *v, struct slice series, struct arena *a, Merlion__AttributesSet *set)
{
    struct slice rest = series;
    struct slice record;
    uint32_t hour;
    for (size_t bytes = 0;
         bytes < COMMAND_BYTES && set->n_changes < CHANGES_MAX && uptime_series_next(&rest, &hour, &record);) {
        char name[NAME_SIZE];
        struct slice stored;
        AUTO_BUF merged = {};
        (void)store_attribute_get(v, owner_cluster(), name_of(hour, name), &stored);
        uptime_record_merge(stored, record, &merged);
        if (!slice_eq(stored, buf_slice(&merged)))
            attribute_change_expect(
                a, attributes_command_add(a, set, owner_cluster(), slice_str(name), buf_slice(&merged)), stored);
        bytes += stored.n + buf_len(&merged);
    }
    return slice_first(series, series.n - rest.n);
}

struct pruning {
    int64_t oldest_hour;
    struct arena *arena;
    Merlion__AttributesSet *set;
    bool has_first;
};

static bool record_prune(void *arg, struct slice name, struct slice value)
{
    struct pruning *p = arg;
    if (hour_of(name) >= p->oldest_hour)
        return false;
    if (!p->has_first && uptime_record_has_measurement(value))
        p->has_first = true;
    else
        attributes_command_add(p->arena, p->set, owner_cluster(), name, (struct slice){0});
    return p->set->n_changes < CHANGES_MAX;
}

void uptime_store_prune(struct store_view *v, int64_t now_s, struct arena *a, Merlion__AttributesSet *set)
{
    struct pruning p = {.oldest_hour = now_s / UPTIME_HOUR_S - (int64_t)UPTIME_KEEP_DAYS * 24, .arena = a, .set = set};
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(UPTIME_ATTRIBUTE_PREFIX), (struct slice){0}, record_prune,
                         &p);
}

int64_t uptime_target_get(struct store_view *v)
{
    int64_t target = 0;
    if (!uptime_target_read(setting_value(v, SETTING_UPTIME_TARGET), &target))
        uptime_target_read(setting_default(SETTING_UPTIME_TARGET), &target);
    return target;
}

int uptime_target_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    int64_t target;
    if (!uptime_target_read(value, &target))
        return err_set(e, ERR_INVALID,
                       "%s: expected a percentage above 0 and up to 100 with at most three decimals, such as 99.95",
                       name);
    return 0;
}

/* ---- the file ---- */

void uptime_file_encode(const struct uptime_file *f, struct buf *out)
{
    size_t start = buf_len(out);
    buf_put_u8(out, FILE_VERSION);
    buf_put_u64(out, f->cluster_id);
    buf_put_u64(out, (uint64_t)f->measured_s);
    buf_put_u8(out, f->is_gap_explained);
    buf_put_bytes(out, slice_str(f->release));
    buf_append_slice(out, buf_slice(&f->series));
    buf_put_u32(out, (uint32_t)crc32_z(0, buf_slice(out).p + start, buf_len(out) - start));
}

static int file_decode(struct slice bytes, struct uptime_file *f_r)
{
    struct reader in = {.in = slice_first(bytes, bytes.n - CRC_SIZE)};
    if (bytes.n < CRC_SIZE || crc32_z(0, in.in.p, in.in.n) != get_le32(bytes.p + in.in.n) ||
        read_u8(&in) != FILE_VERSION)
        return ERR_CORRUPT;
    struct uptime_file f = {.cluster_id = read_u64(&in)};
    f.measured_s = (int64_t)read_u64(&in);
    f.is_gap_explained = read_u8(&in);
    struct slice release = read_bytes(&in, sizeof f.release - 1);
    if (in.failed)
        return ERR_CORRUPT;
    memcpy(f.release, release.p, release.n);
    buf_append_slice(&f.series, in.in);
    *f_r = f;
    return 0;
}

int uptime_file_save(const char *data_dir, struct slice encoded)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/uptime", data_dir);
    return err_from_errno(file_replace(path, encoded, FILE_DURABLE));
}

int uptime_file_load(const char *data_dir, struct uptime_file *f_r)
{
    char path[PATH_MAX];
    AUTO_BUF bytes = {};
    (void)snprintf(path, sizeof path, "%s/uptime", data_dir);
    uint8_t *start = buf_reserve(&bytes, FILE_MAX);
    ssize_t n = file_read_start(AT_FDCWD, path, start, FILE_MAX);
    return n < 0 ? err_from_errno(errno) : file_decode(slice_make(start, (size_t)n), f_r);
}
