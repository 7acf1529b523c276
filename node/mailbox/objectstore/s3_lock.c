#include "node/mailbox/objectstore/s3_lock.h"

#include "node/mailbox/objectstore/s3_listing.h"
#include "node/mailbox/objectstore/s3_xml.h"

int s3_retention_get(struct s3_caller *c, const char *name, struct bucket_lock *lock_r, struct err_detail *e)
{
    struct s3_request r = {.method = S3_GET,
                           .name = name,
                           .query = "retention=",
                           .permission = "s3:GetObjectRetention",
                           .count = BUCKET_ALL,
                           .document = true,
                           .locking = true};
    *lock_r = (struct bucket_lock){0};
    int rc = c->call(c, &r, e);
    if (rc == 0)
        rc = s3_retention_parse(bytes_slice(r.data), lock_r, e);
    bytes_unref(&r.data);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static bool covers(const struct bucket_lock *lock, const struct bucket_lock *wanted)
{
    return lock->until_ms >= wanted->until_ms && (lock->compliance || !wanted->compliance);
}

/* Sets the lock and reads it back. */
static int retention_set(struct s3_caller *c, const char *name, const struct bucket_lock *lock, struct err_detail *e)
{
    struct buf xml = {0};
    struct bucket_lock now;
    s3_retention_write(lock, &xml);
    struct s3_request r = {.method = S3_PUT,
                           .name = name,
                           .query = "retention=",
                           .permission = "s3:PutObjectRetention",
                           .content = buf_slice(&xml),
                           .document = true,
                           .locking = true};
    int rc = c->call(c, &r, e);
    buf_close(&xml);
    if (rc == ERR_DENIED) /* another node may just have set a longer lock */
        return s3_retention_get(c, name, &now, NULL) == 0 && covers(&now, lock) ? 0 : rc;
    if (rc == 0)
        rc = s3_retention_get(c, name, &now, e);
    if (rc == 0 && !covers(&now, lock))
        rc = err_set(e, ERR_PROTOCOL, "the server acknowledged the lock, but did not set it");
    return rc;
}

/* The retention requests cannot tell: servers refuse them for a delete marker in various ways, or lock the marker. */
static int presence_check(struct s3_caller *c, const char *name, struct err_detail *e)
{
    struct s3_request r = {.method = S3_GET, .name = name, .permission = "s3:GetObject", .count = 1};
    const int rc = c->call(c, &r, e);
    bytes_unref(&r.data);
    return rc == ERR_PROTOCOL && (r.status == 200 || r.status == 416) ? 0 : rc; /* an empty object */
}

/* It reads the retention first, because a server that does not know "?retention" would store the XML as the object. */
int s3_retain(struct s3_caller *c, const char *name, const struct bucket_lock *lock, struct err_detail *e)
{
    struct bucket_lock had;
    int rc = presence_check(c, name, e);
    if (rc == 0)
        rc = s3_retention_get(c, name, &had, e);
    if (rc || covers(&had, lock))
        return rc;
    struct bucket_lock both = {.until_ms = had.until_ms > lock->until_ms ? had.until_ms : lock->until_ms,
                               .compliance = had.compliance || lock->compliance};
    rc = retention_set(c, name, &both, e);
    if (rc != ERR_DENIED || had.until_ms == 0 || had.compliance == both.compliance)
        return rc;
    /* Ceph, MinIO and SeaweedFS change the mode only for a key that may bypass governance locks. */
    both.compliance = false;
    rc = covers(&had, &both) ? 0 : retention_set(c, name, &both, e);
    return rc ? rc
              : err_set(e, ERR_CONFLICT,
                        "the object stays locked in governance mode, which the server does not change to compliance "
                        "mode; it must be uploaded again");
}

int s3_version_destroy(struct s3_caller *c, const char *name, const char *version, struct err_detail *e)
{
    AUTO_BUF query = {};
    s3_query_add(&query, "versionId", slice_str(version));
    struct s3_request r = {
        .method = S3_DELETE, .name = name, .query = (const char *)buf_slice(&query).p, .bypass = true};
    return c->call(c, &r, e);
}
