#include "node/admin/common/text_check.h"

#include "node/core/settings/settings.h"
#include "protocol/admin/invisible.h"
#include "protocol/mime/idn.h"
#include "store/domain_place.h"
#include "store/everyone.h"

static bool name_exists(struct store_view *v, const char *name)
{
    char buffer[ADMIN_ADDRESS_MAX];
    struct slice lower = admin_lower(name, buffer), targets;
    struct store_account account;

    if (!strchr(name, '@'))
        return store_domain_place(v, lower) == DOMAIN_HERE;
    return store_account_find(v, lower, &account) == 0 || store_alias_find(v, lower, &targets) == 0;
}

int text_check_name(struct store_view *v, const char *name, struct err_detail *e)
{
    int rc = invisible_check(slice_str(name), INVISIBLE_LINE, name, e);

    if (rc == 0 && !strchr(name, '@') && !idn_labels_valid(slice_str(name)))
        rc = err_set(e, ERR_INVALID, "%.253s has an xn-- label that encodes no valid name: give the name in Unicode",
                     name);
    return rc == 0 || name_exists(v, name) ? 0 : ERR_INVALID;
}

bool text_check_argument(struct admin_call *c, const char *argument)
{
    const json_t *value = json_object_get(c->request.args, argument);
    struct err_detail why = {{0}};

    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    int rc = 0;
    if (json_is_string(value))
        rc = text_check_name(v, json_string_value(value), &why);
    for (size_t i = 0; rc == 0 && i < json_array_size(value); i++)
        rc = text_check_name(v, json_string_value(json_array_get(value, i)), &why);
    const char *name = json_string_value(value);
    bool is_wildcard = name && target_is_wildcard(slice_str(name)) && !name_exists(v, name);
    if (rc == 0 && is_wildcard) /* it would take the mail of the lists of everyone */
        return admin_refuse(c, ERR_INVALID,
                            "for all unknown addresses of a domain, use: mailctl domain add --catch-all",
                            "%s is not a single address", name);
    if (rc != 0)
        admin_fail(c, rc, "type it instead of pasting it", "%s", why.text);
    return rc == 0;
}

int text_check_setting(const char *name, char *value, struct err_detail *e)
{
    const struct slice bom = SLICE_LITERAL("\ufeff");
    size_t length = strlen(value), n = 0;

    for (size_t i = 0; i < length; i++) {
        if ((n == 0 || value[n - 1] == '\n') && slice_istarts(slice_make(value + i, length - i), bom))
            i += bom.n - 1;
        else if (value[i] != '\r')
            value[n++] = value[i];
        else if (value[i + 1] != '\n' && value[i + 1] != '\0')
            value[n++] = '\n';
    }
    memset(value + n, 0, length - n);
    bool prose = strcmp(name, setting_name(SETTING_QUOTA_TEXT)) == 0;
    return invisible_check(slice_make(value, n), prose ? INVISIBLE_PROSE : INVISIBLE_LINES, name, e);
}
