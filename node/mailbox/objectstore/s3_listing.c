#include "node/mailbox/objectstore/s3_listing.h"

#include "base/percent.h"
#include "node/mailbox/objectstore/s3_xml.h"

enum { PAGES_MAX = 100000 }; /* a hundred million objects */

struct listing {
    struct s3_caller *caller;
    bool of_versions;
    bucket_object_visit *each;
    void *arg;
    struct buf prefix; /* of the keys: the client's, then the caller's */
    size_t name_at;    /* the length of the client's */

    struct s3_page page; /* the latest */
    unsigned pages;
    struct buf previous, landmark; /* where the previous page ended, and an earlier one */
};

void s3_query_add(struct buf *query, const char *name, struct slice value)
{
    buf_printf(query, "%s%s=", buf_len(query) ? "&" : "", name);
    percent_encode(value, PERCENT_UNRESERVED, query);
    *buf_reserve(query, 1) = 0;
}

/* Without encoding-type, one foreign key with a control character would make a page invalid XML. */
static void query_make(const struct listing *l, struct buf *query)
{
    const struct s3_page *last = &l->page;
    if (!l->of_versions && last->next_token.n)
        s3_query_add(query, "continuation-token", last->next_token);
    s3_query_add(query, "encoding-type", SLICE_LITERAL("url"));
    if (l->of_versions && last->next_key.n)
        s3_query_add(query, "key-marker", last->next_key);
    if (!l->of_versions)
        s3_query_add(query, "list-type", SLICE_LITERAL("2"));
    s3_query_add(query, "prefix", buf_slice(&l->prefix));
    if (l->of_versions && last->next_version.n)
        s3_query_add(query, "version-id-marker", last->next_version);
    if (l->of_versions)
        s3_query_add(query, "versions", SLICE_LITERAL(""));
}

/* Replaces l->page with the next one. ERR_NOTFOUND: the server does not have this kind of listing. */
static int page_fetch(struct listing *l, struct err_detail *e)
{
    AUTO_BUF query = {};
    query_make(l, &query);
    struct s3_request r = {.method = S3_GET,
                           .query = (const char *)buf_slice(&query).p,
                           .permission = l->of_versions ? "s3:ListBucketVersions" : "s3:ListBucket",
                           .count = BUCKET_ALL,
                           .document = true};
    s3_page_close(&l->page);
    int rc = l->caller->call(l->caller, &r, e);
    if (rc == 0)
        rc = s3_page_parse(bytes_slice(r.data), &l->page, e);
    bytes_unref(&r.data);
    /* A server that does not know the parameter "versions" lists its objects. */
    return r.status == 405 || r.status == 501 || (rc == 0 && l->page.of_versions != l->of_versions) ? ERR_NOTFOUND : rc;
}

/* Detects pages that repeat, with any period (Brent's algorithm). A page may be empty and still not be the last. */
static bool page_advances(struct listing *l)
{
    const struct s3_page *p = &l->page;
    struct buf end = {0};
    buf_put_bytes(&end, p->n ? p->entries[p->n - 1].key : p->next_key);
    buf_put_bytes(&end, p->n ? p->entries[p->n - 1].version : p->next_version);
    buf_put_bytes(&end, p->n ? SLICE_LITERAL("") : p->next_token);
    const bool repeats =
        slice_eq(buf_slice(&end), buf_slice(&l->previous)) || slice_eq(buf_slice(&end), buf_slice(&l->landmark));
    l->pages++;
    if ((l->pages & (l->pages - 1)) == 0) {
        buf_set(&l->landmark, buf_slice(&end));
    }
    buf_close(&l->previous);
    l->previous = end;
    return !p->truncated || (!repeats && l->pages < PAGES_MAX && (l->of_versions ? p->next_key : p->next_token).n);
}

static void page_visit(const struct listing *l)
{
    const struct slice prefix = buf_slice(&l->prefix);
    for (size_t i = 0; i < l->page.n; i++) {
        const struct s3_entry *entry = &l->page.entries[i];
        if (!entry->key.p)
            continue;
        const struct slice name = slice_from(entry->key, l->name_at);
        const bool wanted = l->of_versions ? slice_eq(entry->key, prefix) && entry->version.n
                                           : slice_eq(slice_first(entry->key, prefix.n), prefix);
        if (wanted && !entry->delete_marker && storage_path_is_valid(name))
            l->each(l->arg, &(struct bucket_object){.name = (const char *)name.p,
                                                    .version = l->of_versions ? (const char *)entry->version.p : NULL,
                                                    .size = entry->size,
                                                    .modified_ms = entry->modified_ms});
    }
}

static int listing_run(struct listing *l, const char *prefix, struct err_detail *e)
{
    int rc;
    buf_printf(&l->prefix, "%s%s", l->caller->prefix, l->caller->prefix[0] ? "/" : "");
    l->name_at = buf_len(&l->prefix);
    buf_append_str(&l->prefix, prefix);
    do {
        rc = page_fetch(l, e);
        if (rc == 0 && !page_advances(l))
            rc = err_set(e, ERR_PROTOCOL, "the server's listing does not advance after page %u", l->pages);
        if (rc == 0)
            page_visit(l);
    } while (rc == 0 && l->page.truncated);
    if (rc == ERR_NOTFOUND)
        rc = l->of_versions && l->pages == 0 ? 0 : err_set(e, ERR_PROTOCOL, "the server does not support listings");
    s3_page_close(&l->page);
    buf_close(&l->prefix);
    buf_close(&l->previous);
    buf_close(&l->landmark);
    return rc;
}

int s3_list(struct s3_caller *c, const char *prefix, bucket_object_visit *each, void *arg, struct err_detail *e)
{
    return listing_run(&(struct listing){.caller = c, .each = each, .arg = arg}, prefix, e);
}

int s3_versions(struct s3_caller *c, const char *name, bucket_object_visit *each, void *arg, struct err_detail *e)
{
    if (!storage_path_is_valid(slice_str(name)))
        return err_set(e, ERR_INVALID, "invalid object name");
    return listing_run(&(struct listing){.caller = c, .of_versions = true, .each = each, .arg = arg}, name, e);
}
