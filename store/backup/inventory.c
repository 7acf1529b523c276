#include "store/backup/inventory.h"

enum { VERSION = 1, CHECKSUM_SIZE = 8 };

void inventory_close(struct inventory *i)
{
    manifest_close(&i->sizes);
    manifest_close(&i->damaged);
    buf_close(&i->damaged_points);
}

void inventory_write(const struct inventory *i, struct buf *out)
{
    const size_t start = buf_len(out);
    buf_append_str(out, "MLI");
    buf_put_u8(out, VERSION);
    buf_put_u64(out, (uint64_t)i->verified_ms);
    buf_put_u64(out, (uint64_t)i->metadata_ms);
    buf_put_u64(out, (uint64_t)i->frequent_ms);
    buf_put_u64(out, (uint64_t)i->lock.until_ms);
    buf_put_u8(out, i->lock.compliance);
    buf_put_u32(out, (uint32_t)i->sizes.pack_n);
    for (size_t k = 0; k < i->sizes.pack_n; k++) {
        const struct pack_use *p = &i->sizes.packs[k];
        buf_put_u32(out, p->number);
        buf_put_u64(out, p->bytes);
        buf_put_u8(out, manifest_pack(&i->damaged, p->number) != NULL);
    }
    buf_put_bytes(out, buf_slice(&i->damaged_points));
    buf_put_u64(out, checksum64(slice_from(buf_slice(out), start)));
}

int inventory_read(struct slice stored, struct inventory *i_r)
{
    if (stored.n < 4 + CHECKSUM_SIZE || memcmp(stored.p, "MLI", 3) != 0)
        return ERR_CORRUPT;
    const struct slice covered = slice_first(stored, stored.n - CHECKSUM_SIZE);
    if (get_le64(stored.p + covered.n) != checksum64(covered))
        return ERR_CORRUPT;
    if (stored.p[3] != VERSION)
        return ERR_VERSION;
    struct reader in = {.in = slice_from(covered, 4)};
    struct inventory i = {.verified_ms = (int64_t)read_u64(&in)};
    i.metadata_ms = (int64_t)read_u64(&in);
    i.frequent_ms = (int64_t)read_u64(&in);
    i.lock.until_ms = (int64_t)read_u64(&in);
    i.lock.compliance = read_u8(&in) != 0;
    for (uint32_t n = read_u32(&in); n && !in.failed; n--) {
        const uint32_t number = read_u32(&in);
        manifest_pack_add(&i.sizes, number, read_u64(&in));
        if (read_u8(&in))
            manifest_pack_add(&i.damaged, number, 0);
    }
    buf_append_slice(&i.damaged_points, read_bytes(&in, MANIFEST_MAX));
    if (in.failed || in.in.n || buf_len(&i.damaged_points) % BACKUP_NAME) {
        inventory_close(&i);
        return ERR_CORRUPT;
    }
    *i_r = i;
    return 0;
}

bool inventory_has_point(const struct inventory *i, const char name[BACKUP_NAME])
{
    for (struct slice s = buf_slice(&i->damaged_points); s.n; s = slice_from(s, BACKUP_NAME))
        if (strncmp((const char *)s.p, name, BACKUP_NAME) == 0)
            return true;
    return false;
}

bool inventory_affects(const struct inventory *i, const char name[BACKUP_NAME], const struct manifest *m)
{
    for (size_t k = 0; k < i->damaged.pack_n; k++)
        if (manifest_pack(m, i->damaged.packs[k].number))
            return true;
    return inventory_has_point(i, name);
}
