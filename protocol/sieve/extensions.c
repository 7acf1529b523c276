/* Lookup of Sieve extensions, commands and tests by name. */
#include "protocol/sieve/script.h"

static const char *const extension_names[EXT_COUNT] = {
#define EXTENSION(id, name) [EXT_##id] = (name),
#include "protocol/sieve/extensions.def"
#undef EXTENSION
};

static const struct sieve_command *const command_tables[] = {
    sieve_header_commands,    sieve_action_commands,     sieve_control_commands,     sieve_mailbox_commands,
    sieve_flag_commands,      sieve_variable_commands,   sieve_body_commands,        sieve_date_commands,
    sieve_duplicate_commands, sieve_editheader_commands, sieve_environment_commands, sieve_include_commands,
    sieve_notify_commands,    sieve_vacation_commands,
};

const char *sieve_capabilities(void)
{
    static const char spaced[] =
#define EXTENSION(id, name) " " name
#include "protocol/sieve/extensions.def"
#undef EXTENSION
        ;
    return spaced + 1;
}

const struct sieve_command *sieve_command_find(struct slice name)
{
    for (size_t i = 0; i < COUNT_OF(command_tables); i++)
        for (const struct sieve_command *command = command_tables[i]; command->name; command++)
            if ((uint8_t)command->name[0] == ascii_lower(name.p[0]) && slice_ieq(name, slice_str(command->name)))
                return command;
    return NULL;
}

enum sieve_extension sieve_extension_find(struct slice name)
{
    for (enum sieve_extension e = EXT_BASE + 1; e < EXT_COUNT; e++)
        if (slice_ieq(name, slice_str(extension_names[e])))
            return e;
    return EXT_BASE;
}

const char *sieve_extension_name(enum sieve_extension extension)
{
    return extension_names[extension];
}
