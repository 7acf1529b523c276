/* The endpoints for operations that take several calls on the admin socket. Main thread. */
#include "node/admin/api/bulk.h"

enum {
    /* 16 MB of a file in base64 or with JSON's escapes. */
    FILE_BODY_MAX = 24 << 20,
    /* A script and its earlier text, in the same forms. */
    SCRIPT_BODY_MAX = 4 << 20,
};

#define STRING "{'type':'string'}"
#define OPTIONAL_STRING "{'type':['string','null']}"
#define BOOLEAN "{'type':'boolean'}"
#define COUNT "{'type':'integer','minimum':0}"
#define LINES "{'type':'array','items':" STRING "}"
#define BASE64 "{'type':'string','contentEncoding':'base64'}"
#define ARGUMENTS(properties) "{'type':'object','additionalProperties':false,'properties':{" properties "}}"

#define FILE_OPTIONS                                                                                                   \
    "'file':{'type':'string','description':'The name of the file, for messages and the audit log'},"                   \
    "'dry_run':" BOOLEAN
#define OBJECTS(properties) "{'type':'array','items':{'type':'object','properties':{" properties "}}}"
#define CHANGES(more)                                                                                                  \
    "{'type':'object','required':['changes','errors','notes','passwords','to_make','made','error_count'],"             \
    "'properties':{'changes':" LINES ",'errors':" LINES ",'notes':" LINES ",'to_make':" COUNT ","                      \
    "'made':{'type':['integer','null']},'error_count':" COUNT ",'question':" OPTIONAL_STRING ","                       \
    "'error_code':" OPTIONAL_STRING ",'error_details':" ERROR_DETAILS ",'passwords_kept':" COUNT                       \
    ",'withheld':" COUNT more ","                                                                                      \
    "'preview':{'type':'object','description':'As the result of the operation `preview`'},'one_zone':" BOOLEAN ","     \
    "'generates_passwords':" BOOLEAN ",'passwords':{'type':'array','items':{'type':'object',"                          \
    "'required':['address','password'],'properties':{'address':" STRING ",'password':" STRING "}}}}}"
#define ERROR_DETAILS OBJECTS("'line':{'type':['integer','null']},'code':" OPTIONAL_STRING ",'name':" OPTIONAL_STRING)
#define CHANGE_RECORDS OBJECTS("'action':" STRING ",'kind':" STRING ",'name':" STRING ",'detail':" STRING)
#define SCRIPT "'owner':" STRING ",'name':" STRING ",'role':" STRING ",'size':" COUNT

const struct api_endpoint api_bulk_endpoints[] = {
    {.name = "user import",
     .method = "POST",
     .path = "/user-imports",
     .summary = "Add and update users and aliases from a CSV file, or preview the changes",
     .needs = "user import",
     .body_max = FILE_BODY_MAX,
     .request_schema = ARGUMENTS("'csv':" STRING ",'csv_base64':" BASE64 "," FILE_OPTIONS ",'records':" BOOLEAN),
     .response_schema = CHANGES(",'change_records':" CHANGE_RECORDS),
     .steps = bulk_user_import},
    {.name = "apply",
     .method = "POST",
     .path = "/apply",
     .summary = "Provision domains, users, aliases and settings from a file, or preview the changes",
     .needs = "apply",
     .body_max = FILE_BODY_MAX,
     .request_schema = ARGUMENTS("'text':" STRING ",'base64':" BASE64 "," FILE_OPTIONS ",'prune':" BOOLEAN
                                 ",'prune_users':" COUNT ",'restore_access':" BOOLEAN),
     .response_schema = CHANGES(""),
     .steps = bulk_apply},
    {.name = "export",
     .method = "GET",
     .path = "/export",
     .summary = "Export domains, users, aliases and settings for apply",
     .needs = "export",
     .request_schema = ARGUMENTS("'hashes':" BOOLEAN),
     .response_schema = STRING,
     .response_type = "application/x-ndjson",
     .steps = bulk_export},
    {.name = "user download",
     .method = "GET",
     .path = "/users/{address}/mail.zip",
     .summary = "Download a user's mail as a ZIP archive of .eml files",
     .needs = "user export",
     .response_schema = STRING,
     .response_type = "application/zip",
     .steps = bulk_user_download},
    {.name = "sieve read",
     .method = "GET",
     .path = "/sieve/{owner}/scripts/{name}",
     .summary = "Read a Sieve script",
     .needs = "sieve get",
     .response_schema = "{'type':'object','required':['name','text'],'properties':{" SCRIPT ",'version':" COUNT
                        ",'text':" STRING ",'base64':" BASE64 "}}",
     .steps = bulk_sieve_read},
    {.name = "sieve write",
     .method = "PUT",
     .path = "/sieve/{owner}/scripts/{name}",
     .summary = "Add or replace a Sieve script",
     .needs = "sieve put",
     .body_max = SCRIPT_BODY_MAX,
     .request_schema =
         ARGUMENTS("'text':" STRING ",'base64':" BASE64 ",'activate':" BOOLEAN ",'before':" BOOLEAN ",'after':" BOOLEAN
                   ",'if_absent':" BOOLEAN ",'expected':{'type':'string','description':'The text that was last read'},"
                   "'file':{'type':'string','description':'The name in error messages'}"),
     .response_schema =
         "{'type':'object','required':['owner'],'properties':{" SCRIPT ",'id':" COUNT ",'notes':" LINES "}}",
     .steps = bulk_sieve_write},
    {0},
};
