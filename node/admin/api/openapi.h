#ifndef NODE_HTTP_API_OPENAPI_H
#define NODE_HTTP_API_OPENAPI_H

/* The API's OpenAPI document as JSON. It is made at the first call, and kept. Any thread. */
const char *api_openapi_document(void);

#endif
