/* Prints the API's OpenAPI document, without a running node. */
#include "node/admin/api/openapi.h"

#include <stdio.h>

int main(void)
{
    return puts(api_openapi_document()) < 0;
}
