/* The configuration files of mailctl balancer config. With MERLION_UPDATE=1, this program rewrites the examples in deploy/. */
#include "ctl/balancer.h"
#include "ctl/balancer_local.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct {
    const char *name;
    int port;
    bool takes_mail;
} services[] = {{"imaps", 993, false},  {"imap", 143, false},       {"pop3s", 995, false},
                {"sieve", 4190, false}, {"submissions", 465, true}, {"submission", 587, true},
                {"smtp", 25, true},     {"https", 443, false},      {"http", 80, false}};

static void node_add(json_t *cluster, const char *name, const char *address, const char *zone)
{
    json_t *listeners = json_object();
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        json_object_set_new(listeners, services[i].name,
                            json_pack("{s:s, s:i}", "address", address, "port", services[i].port));
    json_array_append_new(json_object_get(cluster, "nodes"),
                          json_pack("{s:s, s:s, s:s, s:b, s:{s:s, s:i}, s:o}", "name", name, "address", address, "zone",
                                    zone, "known", true, "health", "address", address, "port", 9180, "listeners",
                                    listeners));
}

static json_t *cluster_new(void)
{
    json_t *cluster = json_pack("{s:[], s:[]}", "nodes", "services");
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        json_array_append_new(json_object_get(cluster, "services"),
                              json_pack("{s:s, s:s, s:i, s:b}", "name", services[i].name, "protocol",
                                        !strncmp(services[i].name, "imap", 4)   ? "imap"
                                        : !strncmp(services[i].name, "http", 4) ? "web"
                                                                                : "other",
                                        "port", services[i].port, "takes_mail", services[i].takes_mail));
    return cluster;
}

static json_t *three_nodes(void)
{
    json_t *cluster = cluster_new();
    node_add(cluster, "n1", "192.0.2.11", "");
    node_add(cluster, "n2", "192.0.2.12", "");
    node_add(cluster, "n3", "192.0.2.13", "");
    return cluster;
}

/* The file or the error, until the next call. Takes the reference to the cluster. */
static const char *config(const char *args_json, json_t *cluster)
{
    static char text[16384];
    struct buf out = {0};
    struct err_detail e;
    json_t *args = json_loads(args_json, 0, NULL);
    assert_non_null(args);
    if (balancer_config_write(args, cluster, &out, &e) == 0)
        (void)snprintf(text, sizeof text, "%.*s", (int)buf_len(&out), (const char *)buf_slice(&out).p);
    else
        (void)snprintf(text, sizeof text, "error: %s", e.text);
    buf_close(&out);
    json_decref(args);
    json_decref(cluster);
    return text;
}

static void example_compare(const char *name, const char *text)
{
    char path[1024], stored[16384] = "";
    (void)snprintf(path, sizeof path, "%s/deploy/%s", source_folder, name);
    FILE *f = fopen(path, getenv("MERLION_UPDATE") ? "w+" : "r");
    assert_non_null(f);
    if (getenv("MERLION_UPDATE"))
        assert_true(fputs(text, f) >= 0 && fseek(f, 0, SEEK_SET) == 0);
    assert_true(fread(stored, 1, sizeof stored - 1, f) > 0);
    assert_int_equal(fclose(f), 0);
    assert_string_equal(stored, text);
}

#define KEEPALIVED "{\"program\": \"keepalived\", \"interface\": \"eth0\", "

static void the_examples_are_current(void **state)
{
    json_t *sites = cluster_new();
    (void)state;
    node_add(sites, "local1", "192.0.2.11", "sg1");
    node_add(sites, "local2", "192.0.2.12", "sg1");
    node_add(sites, "remote1", "198.51.100.13", "sg2");
    node_add(sites, "remote2", "198.51.100.14", "sg2");
    example_compare("haproxy-sites.cfg", config("{\"program\": \"haproxy\", \"zone\": \"sg1\"}", sites));
    example_compare("haproxy.cfg", config("{\"program\": \"haproxy\"}", three_nodes()));
    example_compare("keepalived.conf",
                    config(KEEPALIVED
                           "\"shared_address\": [\"192.0.2.10\"], \"balancers\": [\"192.0.2.8\", \"192.0.2.9\"]}",
                           three_nodes()));
}

static void names_cannot_add_directives(void **state)
{
    json_t *cluster = cluster_new();
    (void)state;
    node_add(cluster, "n1\n    external-check", "$HOME\" x", "");
    const char *text = config("{\"program\": \"haproxy\"}", cluster);
    assert_non_null(strstr(text, "setenv NODE1 _HOME__x\n"));
    assert_non_null(strstr(text, "server n1_____external-check \"${NODE1}:25\" track write/n1_____external-check\n"));
}

static void a_node_prefers_those_with_its_address(void **state)
{
    json_t *cluster = three_nodes(), *nodes = json_object_get(cluster, "nodes");
    (void)state;
    json_object_update_new(json_array_get(nodes, 1),
                           json_pack("{s:b, s:s}", "self", true, "shared_address", "192.0.2.10"));
    json_object_set_new(json_array_get(nodes, 2), "known", json_false());
    const char *text =
        config("{\"program\": \"haproxy\", \"on_node\": true, \"shared_address\": [\"192.0.2.10\"]}", cluster);
    assert_non_null(strstr(text, "    bind 192.0.2.10:25 transparent\n"
                                 "    server n1 \"${REMOTE1}:25\" track write/n1 backup\n"
                                 "    server n2 \"${LOCAL1}:25\" track write/n2\n    .if"));
    assert_non_null(strstr(text, "monitor fail"));
}

/* Otherwise two take over at the same moment, and clients may learn the loser's MAC address. */
static void balancers_have_different_priorities(void **state)
{
#define OF(first, second, third)                                                                                       \
    KEEPALIVED "\"shared_address\": [\"192.0.2.10\"], \"balancers\": [\"192.0.2." #first "\", \"192.0.2." #second      \
               "\", \"192.0.2." #third "\"]}"
    (void)state;
    assert_non_null(strstr(config(OF(1, 2, 3), three_nodes()), "priority 250\n"));
    assert_non_null(strstr(config(OF(2, 3, 1), three_nodes()), "priority 200\n"));
    assert_non_null(strstr(config(OF(3, 1, 2), three_nodes()), "priority 150\n"));
}

static void wrong_options_are_explained(void **state)
{
    static const char *const rows[][2] = {
        {"{\"program\": \"haproxy\", \"zone\": \"sg9\"}", "in that zone"},
        {"{\"program\": \"haproxy\", \"interface\": \"eth0\"}", "options for keepalived"},
        {"{\"program\": \"haproxy\", \"shared_address\": [\"192.0.2.10/24\"]}", "without a prefix length"},
        {"{\"program\": \"haproxy\", \"on_node\": true, \"shared_address\": [\"192.0.2.10\"]}",
         "no [balancer] address"},
        {KEEPALIVED "\"shared_address\": [\"192.0.2.10\"], \"balancers\": [\"192.0.2.8\"]}", "at least two"},
        {KEEPALIVED "\"shared_address\": [\"192.0.2.10\"], \"balancers\": [\"192.0.2.8\", \"192.0.2.10\"]}", "twice"},
        {"{\"program\": \"haproxy\", \"shared_address\": [\"0.0.0.0\"]}", "a machine's IP address"},
        {KEEPALIVED "\"shared_address\": [\"192.0.2.10\"], \"balancers\": [\"192.0.2.8\", \"::1\"]}", "family"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *text = config(rows[i][0], three_nodes());
        assert_true(strncmp(text, "error: ", 7) == 0 && strstr(text, rows[i][1]));
    }
}

static void local_lines_are_merged(void **state)
{
#define GLOBAL "global\n    a\n"
#define IMAPS "\n# Next.\nlisten imaps\n    b\n"
    static const char *const rows[][2] = {
        {"\n# Nothing, in Latin-1: \xe9\n", GLOBAL IMAPS},
        {"\xef\xbb\xbf listen\timaps# c\r\n\tx 1 # d\r\n\r\nglobal\ry\nlisten imaps\nz",
         GLOBAL "    # From f:4\n    y\n" IMAPS "    # From f:1\n    x 1 # d\n    # From f:6\n    z\n"},
        {"listen new\nbind :1\nglobal\n.if 1\nx\n.endif\n",
         GLOBAL "    # From f:3\n    .if 1\n    x\n    .endif\n" IMAPS "\nlisten new\n    # From f:1\n    bind :1\n"},
        {"# c\nmaxconn 5\n", "f:2: maxconn 5: expected a section heading first"},
        {"global\r\nlisten imap4\r\nx\r\nlisten new\r\nbind :1",
         "f:2: listen imap4: the generated configuration has no"},
        {"listen imaps from x\n", "f:1: listen imaps from x: the heading"},
        {"global\n.if 1\nlisten imaps\n.endif\n", "f:3: listen imaps: a section cannot begin"},
        {"global\n\xc2\xa0x\n", "f:2: the first word"},
        {"\xff\xfeg", "f:1: save the file as UTF-8"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf text = {0};
        struct err_detail e;
        buf_append_str(&text, GLOBAL IMAPS);
        int rc = balancer_local_merge(&text, slice_str(rows[i][0]), "f", &e);
        buf_append_byte(&text, 0);
        assert_string_equal(buf_slice(&text).p, rc ? GLOBAL IMAPS : rows[i][1]);
        assert_true(rc == 0 || strstr(e.text, rows[i][1]) == e.text);
        buf_close(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_examples_are_current),
        cmocka_unit_test(names_cannot_add_directives),
        cmocka_unit_test(a_node_prefers_those_with_its_address),
        cmocka_unit_test(balancers_have_different_priorities),
        cmocka_unit_test(wrong_options_are_explained),
        cmocka_unit_test(local_lines_are_merged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
