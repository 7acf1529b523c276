/* The handlers of api_bulk_endpoints. Main thread. */
#ifndef NODE_HTTP_API_BULK_H
#define NODE_HTTP_API_BULK_H

#include "node/admin/api/coroutine.h"

void bulk_apply(struct api_coroutine *co);
void bulk_user_import(struct api_coroutine *co);
void bulk_export(struct api_coroutine *co);
void bulk_user_download(struct api_coroutine *co);
void bulk_sieve_read(struct api_coroutine *co);
void bulk_sieve_write(struct api_coroutine *co);

#endif
