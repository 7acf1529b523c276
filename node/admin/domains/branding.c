/* mailctl domain branding, and its fields in apply and export. */
#include "node/admin/domains/branding.h"

#include "base/base64.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/attributes.h"
#include "store/attribute_value.h"
#include "store/command.pb-c.h"
#include "store/domains.h"

static bool starts_with(struct slice s, struct slice prefix)
{
    return s.n > prefix.n && memcmp(s.p, prefix.p, prefix.n) == 0;
}

const char *branding_logo_type(struct slice image)
{
    if (starts_with(image, SLICE_LITERAL("\x89PNG\r\n\x1a\n\0\0\0\rIHDR")))
        return "image/png";
    return starts_with(image, SLICE_LITERAL("\xff\xd8\xff")) ? "image/jpeg" : NULL;
}

const char *branding_logo_read(const json_t *given, struct buf *out)
{
    size_t before = buf_len(out);
    struct slice text = slice_str(json_string_value(given));
    int rc = json_is_string(given) ? base64_decode(text, ATTRIBUTE_VALUE_MAX, out) : ERR_INVALID;
    if (rc == ERR_TOOBIG)
        return "an image of at most 64 KiB";
    if (rc)
        return "an image in base64";
    return text.n == 0 || branding_logo_type(slice_from(buf_slice(out), before)) ? NULL : "a PNG or JPEG image";
}

static void branding_show(struct admin_call *c, json_t *data)
{
    struct admin_scope scope;
    struct store_view *v = admin_scope_if_possible(c, "name", SCOPE_DOMAIN, &scope);
    if (!v)
        return;
    struct attribute_owner domain = owner_domain(store_domain_primary(v, scope.owner.name));
    struct slice company = attribute_value(v, domain, BRANDING_COMPANY);
    struct slice logo = attribute_value(v, domain, BRANDING_LOGO);
    json_object_update_new(data, json_pack("{s:s, s:o, s:b}", "name", scope.name, "company",
                                           company.n ? admin_text(company) : json_null(), "has_logo", logo.n > 0));
}

/* False: the call has failed. */
static bool changes_add(struct admin_call *c, struct attribute_owner domain, struct arena *arena,
                        Merlion__AttributesSet *set)
{
    static const struct {
        const char *argument, *file_option, *attribute;
        const char *(*read)(const json_t *given, struct buf *out);
    } fields[] = {{"company", "", BRANDING_COMPANY, display_name_field_read},
                  {"logo", "logo_file", BRANDING_LOGO, branding_logo_read}};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        AUTO_BUF value = {};
        const json_t *given = json_object_get(c->request.args, fields[i].argument);
        if (!given && !admin_arg_given(&c->request, fields[i].file_option)) /* an empty path removes */
            continue;
        const char *expected = given ? fields[i].read(given, &value) : NULL;
        attributes_command_add(arena, set, domain, slice_str(fields[i].attribute), buf_slice(&value));
        if (expected)
            return admin_refuse(c, ERR_INVALID, "see: mailctl domain branding --help", "%s: expected %s",
                                fields[i].argument, expected);
    }
    return true;
}

static void domain_branding(struct admin_call *c)
{
    struct admin_scope scope;
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    if (!admin_scope_find(c, "name", SCOPE_DOMAIN, &scope))
        return;
    if (admin_request_only_looks(&c->request)) {
        branding_show(c, admin_result(c));
        admin_done(c);
        return;
    }
    c->after = branding_show;
    if (changes_add(c, scope.owner, arena, attributes_command(arena, &command)))
        admin_propose(c, &command, "name", "see: mailctl domain list");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_branding, 290, domain_branding,
    .name = "domain branding",
    .barrier = BARRIER_REQUIRED,
    .looks_without_options = true,
    .summary = "Set the company name and logo of a domain's web pages",
    .about = "They are public: the login page shows them. An empty value removes one. Without options, the command "
             "shows what is set.",
    .manual = "guide/self-service.md",
    .examples = "mailctl domain branding example.org --company \"Example Pte Ltd\" --logo-file logo.png\n"
                "mailctl domain branding example.org --logo-file \"\"\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"company", ADMIN_STRING, .empty_ok = true, .help = "the company name"},
             {"logo_file", ADMIN_STRING, .empty_ok = true, .help = "a PNG or JPEG image of up to 64 KiB"},
             {"logo", ADMIN_STRING, .inner = true, .empty_ok = true, .help = "the PNG or JPEG image, in base64"}},
    .columns = {{"name", "DOMAIN", ADMIN_TEXT}, {"company", "COMPANY", ADMIN_TEXT}, {"has_logo", "LOGO", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"PATCH", "/domains/{name}/branding", "{name, company:string|null, has_logo:bool}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = AUDITOR, BY_NAME, .free = "company logo_file logo"})
