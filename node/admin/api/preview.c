/* The endpoint "preview": what an operation would destroy, and whom it would lock out (node/admin/common/preview.h). Main thread. */
#include "node/admin/api/request.h"
#include "protocol/admin/route_args.h"

static void preview_run(struct api_request *r)
{
    struct err_detail why;
    const struct admin_verb *verb = admin_verb_find(api_string(r, "operation"));
    json_object_del(r->args, "operation");
    if (!verb || !verb->preview || !verb->route.method) {
        api_operation_failed(r, ERR_NOTFOUND, "no such operation, or it has no preview", NULL);
    } else if (route_args_convert(verb, false, r->args, &why)) {
        api_problem(r, 400, err_name(ERR_INVALID), API_USAGE_HINT, "%s", why.text);
    } else {
        api_exchange_of(r)->target.verb = verb;
        api_operation_run(r);
    }
}

const struct api_endpoint api_preview_endpoints[] = {
    {.name = "preview",
     .method = "POST",
     .path = "/previews/{operation}",
     .summary = "Show what an operation would destroy and whom it would lock out, without running it",
     .request_schema = "{'type':'object','description':'All parameters of the operation, including those of its path'}",
     .response_schema =
         "{'type':'object','required':['effects','complete'],'properties':{'complete':{'type':'boolean'},"
         "'refusal':{'type':'string','description':'Why the operation would be refused, or empty'},"
         "'irreversible':{'type':'string','description':'What the operation deletes, if no other brings it back'},"
         "'name':{'type':'string'},'ok_to_stop':{'type':'boolean'},'notes':{'type':'array','items':{'type':'string'}},"
         "'risks':{'type':'array','items':{'type':'object','required':['code','text'],"
         "'properties':{'code':{'type':'string'},'text':{'type':'string'}}}},"
         "'effects':{'type':'array','items':{'type':'object',"
         "'required':['code','title','unit','count','names','messages','bytes'],'properties':{'code':{'type':'string'},"
         "'title':{'type':'string'},'unit':{'type':'string'},'count':{'type':'integer'},"
         "'names':{'type':'array','items':{'type':'string'}},'messages':{'type':'integer'},"
         "'bytes':{'type':'integer'}}}}}}",
     .run = preview_run},
    {0},
};
