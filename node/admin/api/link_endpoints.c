/* The anonymous endpoints: one-time links, on the main thread, and a domain's branding, on the workers. */
#include "base/hash.h"
#include "node/admin/domains/branding.h"
#include "node/identity/directory/credential.h"
#include "node/identity/directory/oidc/config.h"
#include "node/admin/api/link_redeem.h"
#include "node/core/runtime/address.h"
#include "store/attribute_value.h"
#include "store/attributes.h"
#include "store/domain_place.h"
#include "store/domains.h"

/* The domain in the query; otherwise the Host, or the nearest local domain above it. Empty if it is not local. */
static struct slice domain_of(const struct api_request *r, struct store_view *v, struct arena *arena)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct slice domain;
    struct slice given = slice_str(api_string(r, "domain"));
    struct slice host = http_call_header(r->call, "Host");
    address_ascii(given.n ? given : slice_first(host, slice_find(host, ':')), ascii);
    if (!store_domain_form(arena, slice_str(ascii), &domain))
        return SLICE_LITERAL("");
    while (domain.n && store_domain_place(v, domain) == DOMAIN_OUTSIDE)
        domain = slice_from(domain, given.n ? domain.n : slice_find(domain, '.') + 1);
    return store_domain_place(v, domain) == DOMAIN_HERE ? domain : SLICE_LITERAL("");
}

/* Empty if there is no such domain or attribute. */
static struct slice attribute_of(struct store_view *v, struct slice domain, const char *name)
{
    return domain.n ? attribute_value(v, owner_domain(store_domain_primary(v, domain)), name) : (struct slice){0};
}

/* NULL: the request has ended. */
static struct store_view *view_open(struct api_request *r)
{
    struct store_view *v;
    if (admin_is_member(r->host) && store_view_open(r->host->services->store, &v) == 0)
        return v;
    api_operation_failed(r, ERR_UNAVAILABLE, "this node is not ready", NULL);
    return NULL;
}

/* A domain that is not local looks like one without branding. */
static void branding_show(struct api_request *r)
{
    AUTO_ARENA arena = {};
    struct store_view *v = view_open(r);
    if (!v)
        return;
    struct slice domain = domain_of(r, v, &arena);
    struct slice company = attribute_of(v, domain, BRANDING_COMPANY);
    struct slice logo = attribute_of(v, domain, BRANDING_LOGO);
    /* The version makes a page that is open load a changed logo. */
    json_t *path = logo.n ? json_sprintf(API_PREFIX "/branding/logo?domain=%.*s&version=%08x", (int)domain.n,
                                         (const char *)domain.p, (unsigned)checksum64(logo))
                          : NULL;
    json_t *data = json_pack("{s:o?, s:o?, s:b}", "company", company.n ? admin_text(company) : NULL, "logo", path,
                             "oidc", oidc_config_has_client(attribute_of(v, domain, ATTRIBUTE_OIDC)));
    store_view_close(&v);
    api_respond(r, 200, data);
}

static void branding_logo(struct api_request *r)
{
    AUTO_ARENA arena = {};
    struct store_view *v = view_open(r);
    if (!v)
        return;
    struct slice logo = arena_copy(&arena, attribute_of(v, domain_of(r, v, &arena), BRANDING_LOGO));
    store_view_close(&v);
    const char *type = branding_logo_type(logo);
    if (type) {
        struct http_call *call = r->call;
        api_request_free(r);
        http_call_add_header(call, "Content-Security-Policy", "default-src 'none'; sandbox");
        http_call_add_header(call, "Cache-Control", "max-age=300");
        http_call_respond(call, 200, type, logo);
    } else {
        api_operation_failed(r, ERR_NOTFOUND, "there is no logo for this domain", NULL);
    }
}

#define DOMAIN_PARAMETER "'domain':{'type':'string','description':'By default, the domain of the Host header'}"

const struct api_endpoint api_link_endpoints[] = {
    {"branding show", "GET", "/branding", "Show a domain's company name and the path of its logo", .anonymous = true,
     .request_schema = "{'type':'object','properties':{" DOMAIN_PARAMETER "}}",
     .response_schema = "{'type':'object','required':['company','logo','oidc'],'properties':{"
                        "'company':{'type':['string','null']},'logo':{'type':['string','null']},"
                        "'oidc':{'type':'boolean'}}}",
     .run = branding_show},
    {"branding logo", "GET", "/branding/logo", "Get a domain's logo", .anonymous = true,
     .request_schema = "{'type':'object','properties':{" DOMAIN_PARAMETER ","
                       "'version':{'type':'string','description':'Ignored; it tells versions apart in caches'}}}",
     .response_schema = "{'type':'string'}", .response_type = "image/*", .run = branding_logo},
    {"link show", "POST", "/links/show", "Show what a one-time link is for", .anonymous = true,
     .request_schema = "{'type':'object','required':['secret'],'properties':{'secret':{'type':'string'}}}",
     .response_schema = "{'type':'object','required':['kind','address'],'properties':{"
                        "'kind':{'enum':['invite','reset','administrator']},'address':{'type':['string','null']}}}",
     .steps = api_link_show},
    {"link redeem", "POST", "/links/redeem", "Use a one-time link to set a password, or to become an administrator",
     .anonymous = true,
     .request_schema = "{'type':'object','required':['secret','password'],'properties':{'secret':{'type':'string'},"
                       "'password':{'type':'string'},'address':{'type':'string'}}}",
     .response_schema = "{'type':'object','required':['address'],'properties':{'address':{'type':'string'}}}",
     .steps = api_link_redeem},
    {0},
};
