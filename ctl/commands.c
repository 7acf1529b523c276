#include "ctl/commands.h"

#include "base/json.h"
#include "base/trim.h"
#include "ctl/apply.h"
#include "ctl/audit_dump.h"
#include "ctl/backup.h"
#include "ctl/balancer.h"
#include "ctl/firewall.h"
#include "ctl/follow.h"
#include "ctl/groupware_export.h"
#include "ctl/import.h"
#include "ctl/preview.h"
#include "ctl/prompt.h"
#include "ctl/purge.h"
#include "ctl/run.h"
#include "ctl/sieve.h"
#include "ctl/text_file.h"
#include "ctl/user_export.h"
#include "ctl/ways.h"
#include "protocol/admin/codec.h"
#include "ctl/harmless.h"

/* "-": passwords of smarthosts are not for the command line. As a recipient_delimiter it means itself. */
static int setting_value_read(struct options *o, struct err_detail *detail)
{
    const char *value = json_get_string(o->args, "value");
    AUTO_SECRET text = {};

    if (!value || strcmp(value, "-") != 0 || strcmp(json_get_text(o->args, "name"), "recipient_delimiter") == 0)
        return 0;
    int rv = text_file_read("-", (size_t)2 * ADMIN_LINE_MAX /* UTF-16 */, &text, detail);
    if (rv == 0)
        rv = text_utf8_check(buf_slice(&text), detail);
    const struct slice all = trim_end(buf_slice(&text), "\r\n");
    if (rv == 0)
        json_object_set_new(o->args, "value", json_stringn((const char *)all.p, all.n));
    return rv;
}

/* Adds a password that exists already to the arguments. */
static int password_add(struct options *o, const char *prompt, struct err_detail *e)
{
    AUTO_SECRET password = {};
    int rv = secret_read(o->password_stdin, prompt, &password, e);

    if (rv == 0 && json_object_set_new(o->args, "password", json_string((const char *)buf_slice(&password).p)) != 0)
        rv = err_set(e, ERR_INVALID, "the password is not valid UTF-8");
    return rv;
}

static int source_password_read(struct options *o, struct err_detail *e)
{
    if (!o->password_stdin && (!json_object_get(o->args, "from") || json_object_get(o->args, "oauth")))
        return 0;
    return password_add(o, "Password on the old server: ", e);
}

static int directory_password_take(struct options *o, struct err_detail *e)
{
    if (json_string_length(json_object_get(o->args, "bind_dn")) > 0)
        return password_add(o, "Service account's password: ", e);
    return o->password_stdin || json_object_get(o->args, "login") ? password_add(o, "User's password: ", e) : 0;
}

/* One setting takes effect on mail at once. */
static int setting_confirm(struct options *o, struct err_detail *e)
{
    const char *name = json_get_string(o->args, "name");
    const char *value = json_get_string(o->args, "value");
    char question[200];

    if (!name || strcmp(name, "deleted.days") != 0 || !value || !*value || command_is_harmless(o))
        return preview_confirm(o, NULL, e);
    (void)snprintf(question, sizeof question,
                   "Mail that was deleted more than %.40s days ago will be permanently purged now. Continue?", value);
    return preview_confirm(o, question, e);
}

static void setting_epilogue(const struct options *, const json_t *data)
{
    const char *previous = json_get_string(data, "previous");

    if (!previous)
        return;
    (void)fputs(!*previous               ? "It was not set before.\n"
                : strchr(previous, '\n') ? "Previous value:\n"
                                         : "Previous value: ",
                stdout);
    if (*previous)
        ctl_print_lines(stdout, slice_str(previous));
}

static void vacation_epilogue(const struct options *, const json_t *data)
{
    const char *text = json_get_string(data, "text");

    if (!text)
        return;
    putchar('\n');
    ctl_print_lines(stdout, slice_str(text));
}

static enum ctl_exit status_exit(const json_t *data)
{
    if (!json_is_string(json_object_get(data, "leader")))
        return CTL_UNAVAILABLE;
    return json_array_size(json_object_get(data, "problems")) > 0 ? CTL_FAILED : CTL_OK;
}

static enum ctl_exit verify_exit(const json_t *data)
{
    if (json_get_bool(data, "same"))
        return CTL_OK;
    return json_is_false(json_object_get(data, "differ")) ? CTL_UNAVAILABLE : CTL_FAILED;
}

static enum ctl_exit domain_check_exit(const json_t *data)
{
    return json_get_int(data, "unknown") ? CTL_UNAVAILABLE : CTL_OK;
}

static const char *const access_columns[] = {
    "user", "protocol",         "client", "credential", "given",   "owner",      "mailbox",
    "uid",  "moved_or_deleted", "from",   "to",         "subject", "message_id", nullptr};

static const struct command commands[] = {
    {"apply", .dialog = apply_file},
    {"audit dump", .run = ctl_audit_dump},
    {"backup run", .confirm = backup_key_save},
    {"backup set", .run = backup_set_run},
    {"balancer config", .run = balancer_config_run},
    {"balancer status", .epilogue = ways_epilogue},
    {"calendar export", .work = groupware_export_run},
    {"calendar import", .work = import_run},
    {"cluster drill", .run = drill_run},
    {"cluster drill status", .exit = drill_exit},
    {"cluster restart", .run = restart_run},
    {"cluster restart status", .exit = restart_exit},
    {"contacts export", .work = groupware_export_run},
    {"contacts import", .work = import_run},
    {"directory set", .secret = directory_password_take},
    {"directory test", .secret = directory_password_take},
    {"domain check", .exit = domain_check_exit},
    {"export", .dialog = apply_export},
    {"import", .work = import_run, .invalid_hint = "See mailctl import --help"},
    {"leader transfer", .prints_new_leader = true},
    {"mail purge", .confirm = purge_confirm},
    {"migration check", .secret = source_password_read},
    {"migration start", .secret = source_password_read},
    {"node firewall", .run = firewall_run},
    {"node remove", .prints_after_wait = true},
    {"settings revert", .epilogue = setting_epilogue},
    {"settings set", .secret = setting_value_read, .confirm = setting_confirm, .epilogue = setting_epilogue},
    {"sieve check", .run = ctl_sieve_check},
    {"sieve get", .run = ctl_sieve_get},
    {"sieve put", .file = sieve_preview_check, .run = ctl_sieve_put},
    {"sieve test", .run = ctl_sieve_test},
    {"status", .exit = status_exit},
    {"storage key export", .run = key_export_run, .notes_to_stderr = true},
    {"upgrade finalize", .always_previews = true},
    {"user access messages", .csv_columns = access_columns},
    {"user export", .work = user_export_run},
    {"user import", .dialog = apply_file},
    {"user list", .limit_is_one_page = true},
    {"user vacation", .file = vacation_file_take, .epilogue = vacation_epilogue},
    {"verify", .exit = verify_exit},
};

const struct command *command_of(const struct options *o)
{
    static const struct command plain;

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        const struct admin_verb *verb = admin_verb_find(commands[i].verb);
        ENSURE(verb); /* a misspelled row fails every command */
        if (verb == o->verb)
            return &commands[i];
    }
    return &plain;
}

bool command_is_about_backup(const struct options *o)
{
    return strstr(o->verb->name, "backup");
}
