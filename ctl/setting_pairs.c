#include "ctl/setting_pairs.h"

#include "base/json.h"
#include "ctl/commands.h"
#include "ctl/connection.h"
#include "ctl/preview.h"
#include "ctl/run.h"
#include "protocol/admin/result.h"

int setting_pairs_parse(struct options *o, const char *const *words, unsigned n, struct err_detail *e)
{
    bool reads_input = false;
    o->pairs = json_array();
    for (unsigned i = 0; i < n; i++) {
        const size_t name_n = strcspn(words[i], "=");
        json_t *pair = name_n && words[i][name_n]
                           ? json_pack("{s:s%, s:s}", "name", words[i], name_n, "value", words[i] + name_n + 1)
                           : NULL;
        if (json_array_append_new(o->pairs, pair) != 0)
            return err_set(e, ERR_INVALID, "argument %u is not NAME=VALUE in UTF-8; quote a value that has spaces",
                           i + 1);
        for (unsigned k = 0; k < i; k++)
            if (strncmp(words[k], words[i], name_n + 1) == 0)
                return err_set(e, ERR_INVALID, "%s is given more than once", json_get_string(pair, "name"));
        const bool is_input = strcmp(words[i] + name_n, "=-") == 0;
        if (is_input && reads_input)
            return err_set(e, ERR_INVALID, "only one value can be read from standard input");
        reads_input |= is_input;
    }
    json_object_update(o->args, json_array_get(o->pairs, 0));
    return 0;
}

/* Appends the node's result to `results`. */
static int pair_ask(const struct options *o, const char *verb, json_t *results, struct err_detail *e)
{
    AUTO(admin_answer) answer = {};
    int rc = connection_ask_once(o, o->timeout_s, verb, o->args, &answer, e);
    if (rc == 0 && answer.kind == ADMIN_ERROR)
        rc = err_set(e, answer.code, "%s", answer.text);
    if (rc == 0)
        json_array_append(results, answer.data);
    return rc;
}

static int pair_check(struct options *o, json_t *previews, struct err_detail *e)
{
    int rc = command_of(o)->secret(o, e);
    rc = rc ? rc : pair_ask(o, ADMIN_PREVIEW_PREFIX "settings set", previews, e);
    if (rc)
        return rc;
    const char *refusal = json_get_text(json_array_get(previews, json_array_size(previews) - 1), "refusal");
    return refusal[0] ? err_set(e, ERR_INVALID, "%s", refusal) : 0;
}

enum ctl_exit setting_pairs_run(const struct options *o)
{
    struct options one = *o;
    struct err_detail e;
    json_t *results = json_array();
    bool is_incomplete = false;
    int rc = 0;
    for (size_t i = 0; rc == 0 && (one.args = json_array_get(o->pairs, i)); i++)
        rc = pair_check(&one, results, &e);
    for (size_t i = 0; rc == 0 && !o->preview && (one.args = json_array_get(o->pairs, i)); i++)
        rc = command_of(o)->confirm(&one, &e);
    const char *hint = rc ? "Nothing was set." : "The settings before this one were set, and those after it were not.";
    if (!o->preview)
        json_array_clear(results);
    for (size_t i = 0; rc == 0 && (one.args = json_array_get(o->pairs, i)); i++) {
        if (o->preview && !o->json)
            printf("%s: ", json_get_string(one.args, "name"));
        else if (!o->preview)
            rc = pair_ask(&one, "settings set", results, &e);
        is_incomplete |= admin_is_incomplete(json_array_get(results, i));
        if (rc == 0 && !o->json)
            o->preview ? preview_print_whole(json_array_get(results, i))
                       : (void)ctl_data_print(&one, json_array_get(results, i));
    }
    json_auto_t *data = json_pack("{s:o}", "settings", results);
    if (rc == 0 && o->json)
        ctl_data_print(o, data);
    return rc ? ctl_fail(o, rc, e.text, hint) : is_incomplete ? CTL_FAILED : CTL_OK;
}
