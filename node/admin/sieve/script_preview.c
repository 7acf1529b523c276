/* The preview of operations that replace or delete a Sieve script. Compute threads. */
#include "node/admin/common/preview.h"
#include "node/admin/sieve/script_owner.h"

static void script_count(struct preview *p)
{
    static const struct effect lost = {"script-lost", "The present text is lost", "script", "scripts"};
    struct named_owner owner;
    struct store_sieve sieve;
    struct store_script script;
    char name[STORE_SCRIPT_NAME_MAX + 1];
    if (!admin_arg_bool(p->request, "if_absent") && script_name_normalize(admin_arg_string(p->request, "name"), name) &&
        script_owner_find(p->view, admin_arg_string(p->request, "owner"), &owner) == 0 &&
        store_sieve_get(p->view, &owner.id, &sieve) == 0 && store_script_find(&sieve, slice_str(name), &script) == 0)
        preview_add(p, &lost, script.name, 0, 0);
}
ADMIN_PREVIEW(script, script_count)
