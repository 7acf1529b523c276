/* Who holds an upgrade up, as operators are told. */
#include "node/core/cluster/upgrade.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <cmocka.h>

enum { MEMBERS = 3 };
/* Each: name, newest format that it knows, role; "?" before a name: it does not answer. */
struct node {
    const char *name;
    uint32_t format;
    int role;
};

static void told(void **state)
{
    static const struct {
        uint32_t in_force;
        struct node nodes[MEMBERS];
        uint32_t newest;
        const char *last, *silent, *says;
    } cases[] = {
        {7, {{"a", 7, 1}, {"b", 7, 1}, {"c", 7, 1}}, 7, "a", "", ""},
        {7,
         {{"a", 8, 1}, {"b", 7, 1}, {"c", 8, 1}},
         8,
         "b",
         "",
         "Format 8 cannot be enabled until all nodes support it: b has version 0.2"},
        {7,
         {{"a", 7, 1}, {"b", 9, 1}, {"c", 8, 0}},
         9,
         "a",
         "",
         "Format 9 cannot be enabled until all nodes support it: a has version 0.2"},
        {7, {{"a", 8, 1}, {"b", 8, 1}, {"c", 9, 1}}, 9, "a", "", "All nodes support format 8. "},
        {7, {{"a", 8, 1}, {"?b", 8, 1}, {"c", 8, 1}}, 8, "a", "?b", "All nodes support format 8. "},
        {8, {{"a", 8, 1}, {"b", 8, 1}, {"?late", 0, -1}}, 8, "a", "", ""}, /* invited */
        {8, {{"a", 8, 1}, {"b", 8, 1}, {"", 0, 1}}, 8, "a", "", ""},       /* removed a moment ago */
        {6, {{"a", 8, 1}, {"b", 8, 1}, {"c", 8, 1}}, 8, "a", "", ""},      /* it finalizes by itself */
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct replication_status s = {.format = cases[i].in_force, .n = MEMBERS};
        char text[512];
        for (unsigned k = 0; k < MEMBERS; k++) {
            const struct node *n = &cases[i].nodes[k];
            struct member_status *m = &s.members[k];
            *m = (struct member_status){
                .self = k == 0, .reachable = n->name[0] && n->name[0] != '?', .role = n->role, .format = n->format};
            snprintf(m->name, sizeof m->name, "%s", n->name);
            snprintf(m->version, sizeof m->version, "0.2");
        }
        struct upgrade u = upgrade_look(&s);
        upgrade_tell(&s, text, sizeof text);
        assert_int_equal(u.newest, cases[i].newest);
        assert_string_equal(u.last->name, cases[i].last);
        assert_string_equal(u.silent ? u.silent->name : "", cases[i].silent);
        assert_int_equal(strncmp(text, cases[i].says, strlen(cases[i].says)), 0);
        assert_int_equal(text[0] == 0, cases[i].says[0] == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(told)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
