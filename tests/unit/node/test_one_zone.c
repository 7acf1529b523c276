/* Which commands are acknowledged in one zone although acknowledge.zones is 2. */
#include "node/core/runtime/one_zone.h"
#include "store/email.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* One command that names one or two things. */
struct names {
    char first[32], second[32];
    bool exempt;
};

/* Operations that are added later need two zones unless they are listed here. */
static void only_membership_and_bookkeeping_are_always_exempt(void **state)
{
    static const char *const exempt[] = {"member_set", "member_remove", "queue_lease",  "queue_outcome", "queue_void",
                                         "upkeep",     "told_only",     "audit_append", "email_index"};
    const ProtobufCMessageDescriptor *all = &merlion__command__descriptor;
    Merlion__Command c = MERLION__COMMAND__INIT;
    size_t found = 0;
    (void)state;
    assert_false(one_zone_suffices(&c));
    for (const ProtobufCFieldDescriptor *f = all->fields; f < all->fields + all->n_fields; f++) {
        bool listed = false;
        c.op_case = (Merlion__Command__OpCase)f->id;
        if (!(f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) || c.op_case == MERLION__COMMAND__OP_SETTINGS ||
            c.op_case == MERLION__COMMAND__OP_ATTRIBUTES_SET || c.op_case == MERLION__COMMAND__OP_USER_SET ||
            c.op_case == MERLION__COMMAND__OP_QUEUE_CONTROL)
            continue;
        for (size_t i = 0; i < sizeof exempt / sizeof exempt[0]; i++)
            listed = listed || strcmp(f->name, exempt[i]) == 0;
        if (one_zone_suffices(&c) != listed)
            fail_msg("%s is %s", f->name, listed ? "not exempt" : "exempt");
        found += listed;
    }
    assert_int_equal(found, sizeof exempt / sizeof exempt[0]);
}

static void settings_are_exempt_by_name(void **state)
{
    struct names rows[] = {
        {"acknowledge.zones", "", true},
        {"acknowledge.degrade_after_s", "leader.prefer", true},
        {"member.7.zone", "", true},
        {"backup.run", "backup.alive", true},
        {"acknowledge", "", false},
        {"acknowledged.zones", "", false},
        {"leader.preferred", "", false},
        {"", "", false},
        {"totp", "", false},
        {"acknowledge.zones", "postmaster", false},
        {"postmaster", "acknowledge.zones", false},
    };
    (void)state;
    for (struct names *row = rows; row < rows + sizeof rows / sizeof rows[0]; row++) {
        Merlion__Setting first = {.name = row->first};
        Merlion__Setting second = {.name = row->second};
        Merlion__Setting *both[] = {&first, &second};
        Merlion__Settings op = {.set = both, .n_set = row->second[0] ? 2 : 1};
        Merlion__Command c = {.op_case = MERLION__COMMAND__OP_SETTINGS, .settings = &op};
        if (one_zone_suffices(&c) != row->exempt)
            fail_msg("settings '%s' and '%s'", row->first, row->second);
    }
}

static void attributes_of_logins_and_locks_are_exempt(void **state)
{
    struct names rows[] = {
        {"web.login.1", "totp", true},
        {"suspended", "", true},
        {"directory.failed-binds", "directory.password-stamp", true},
        {"directory.lock", "directory.state", true},
        {"directory.state", "directory.reason", true},
        {"directory.passwords", "directory.failing", true},
        {"credentials.revoked", "", true},
        {"web", "", false},
        {"totp.other", "", false},
        {"directory.id", "", false},
        {"", "", false},
        {"acknowledge.zones", "", false},
        {"totp", "name", false},
        {"name", "totp", false},
    };
    (void)state;
    for (struct names *row = rows; row < rows + sizeof rows / sizeof rows[0]; row++) {
        Merlion__AttributeChange first = {.name = {strlen(row->first), (uint8_t *)row->first}};
        Merlion__AttributeChange second = {.name = {strlen(row->second), (uint8_t *)row->second}};
        Merlion__AttributeChange *both[] = {&first, &second};
        Merlion__AttributesSet op = {.changes = both, .n_changes = row->second[0] ? 2 : 1};
        Merlion__Command c = {.op_case = MERLION__COMMAND__OP_ATTRIBUTES_SET, .attributes_set = &op};
        if (one_zone_suffices(&c) != row->exempt)
            fail_msg("attributes '%s' and '%s'", row->first, row->second);
    }
}

static void user_change_is_exempt_if_it_only_locks_or_unlocks(void **state)
{
    static char empty[] = "";
    static char hash[] = "{hash}";
    struct {
        Merlion__UserSet op;
        bool exempt;
    } rows[] = {
        {{.has_locked = true, .locked = true}, true},
        {{.has_locked = true, .password = empty}, true},
        {{.has_locked = true, .locked = true, .keep_mail = true, .keep_login = true, .if_active = true}, true},
        {{.password = hash}, false},
        {{.has_quota = true}, false},
        {{.has_locked = true, .password = hash}, false},
        {{.has_locked = true, .has_quota = true}, false},
        {{.has_locked = true, .has_quota_messages = true}, false},
        {{.has_locked = true, .has_held = true}, false},
        {{.has_locked = true, .has_keep_days = true}, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Merlion__Command c = {.op_case = MERLION__COMMAND__OP_USER_SET, .user_set = &rows[i].op};
        if (one_zone_suffices(&c) != rows[i].exempt)
            fail_msg("row %zu", i);
    }
}

static void queued_mail_can_only_be_held(void **state)
{
    Merlion__QueueControl op = {.action = MERLION__QUEUE_CONTROL__ACTION__HOLD};
    Merlion__Command c = {.op_case = MERLION__COMMAND__OP_QUEUE_CONTROL, .queue_control = &op};
    (void)state;
    assert_true(one_zone_suffices(&c));
    op.action = MERLION__QUEUE_CONTROL__ACTION__CANCEL;
    assert_false(one_zone_suffices(&c));
}

static void default_identities_are_exempt_unless_a_client_changes_them(void **state)
{
    struct {
        Merlion__ObjectSet object;
        bool exempt;
    } rows[] = {
        {{.type = EMAIL_TYPE_IDENTITY, .id = OBJECT_CHOSEN_BIT, .check = true}, true},
        {{.type = EMAIL_TYPE_IDENTITY, .id = OBJECT_CHOSEN_BIT, .destroy = true}, true},
        {{.type = EMAIL_TYPE_IDENTITY, .id = OBJECT_CHOSEN_BIT, .check = true, .if_version = 7}, false},
        {{.type = EMAIL_TYPE_IDENTITY, .id = 7, .destroy = true}, false},
        {{.type = EMAIL_TYPE_IDENTITY}, false},
        {{.type = EMAIL_TYPE_PUSH, .id = OBJECT_CHOSEN_BIT, .check = true}, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Merlion__Command c = {.op_case = MERLION__COMMAND__OP_OBJECT_ONLY, .object = &rows[i].object};
        if (one_zone_suffices(&c) != rows[i].exempt)
            fail_msg("row %zu", i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_membership_and_bookkeeping_are_always_exempt),
        cmocka_unit_test(settings_are_exempt_by_name),
        cmocka_unit_test(attributes_of_logins_and_locks_are_exempt),
        cmocka_unit_test(user_change_is_exempt_if_it_only_locks_or_unlocks),
        cmocka_unit_test(queued_mail_can_only_be_held),
        cmocka_unit_test(default_identities_are_exempt_unless_a_client_changes_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
