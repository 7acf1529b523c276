/* Any octets as an S3 server's listing, and as an object's retention. */
#include "node/mailbox/objectstore/s3_xml.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct s3_page page;
    struct bucket_lock lock;
    struct buf xml = {0};
    if (s3_page_parse(slice_make(data, n), &page, NULL) == 0)
        for (size_t i = 0; i < page.n; i++)
            ENSURE(page.entries[i].key.n && page.entries[i].key.p[page.entries[i].key.n] == 0);
    s3_page_close(&page);
    if (s3_retention_parse(slice_make(data, n), &lock, NULL) == 0)
        s3_retention_write(&lock, &xml);
    buf_close(&xml);
    return 0;
}
