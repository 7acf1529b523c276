#include "ctl/firewall.h"

#include "base/json.h"
#include "ctl/run.h"

#include <netdb.h>

/* `sources` is a set: an object whose keys are addresses and networks. */
static int sources_add(json_t *sources, const json_t *hosts, struct err_detail *e)
{
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        const char *host = json_string_value(json_array_get(hosts, i));
        struct addrinfo *found = NULL;
        int error = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
        if (error)
            return err_set(e, ERR_NOTFOUND, "cannot resolve %s: %s", host, gai_strerror(error));
        for (const struct addrinfo *a = found; a; a = a->ai_next) {
            char text[NI_MAXHOST];
            if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0)
                json_object_setn_new(sources, text, strcspn(text, "%"), json_true());
        }
        freeaddrinfo(found);
    }
    return 0;
}

static void ports_write(const json_t *ports, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(ports); i++)
        buf_printf(out, "%s%lld", i ? ", " : "tcp dport { ", json_integer_value(json_array_get(ports, i)));
    buf_append_str(out, " } accept\n");
}

/* One rule for each address family. ports NULL: VRRP. */
static void rules_write(const char *title, json_t *sources, const json_t *ports, struct buf *out)
{
    if (json_object_size(sources) == 0 || (ports && json_array_size(ports) == 0))
        return;
    buf_printf(out, "# %s\n", title);
    for (int is_six = 0; is_six <= 1; is_six++) {
        const char *before = is_six ? "ip6 saddr { " : "ip saddr { ";
        JSON_EACH_MEMBER(source, unused, sources)
            if ((strchr(source, ':') != NULL) == is_six) {
                buf_printf(out, "%s%s", before, source);
                before = ", ";
            }
        if (before[0] != ',')
            continue;
        buf_append_str(out, ports ? " } " : " } meta l4proto 112 accept\n");
        if (ports)
            ports_write(ports, out);
    }
}

/* Blocks while it resolves host names. ERR_NOTFOUND if one has no address. */
static int ruleset_write(const json_t *node, struct buf *out, struct err_detail *e)
{
    const json_t *ports = json_object_get(node, "ports"), *networks = json_object_get(node, "balancers");
    json_auto_t *members = json_object(), *paired = json_object(), *balancers = json_object();
    int rc = sources_add(members, json_object_get(node, "members"), e);
    rc = rc ? rc : sources_add(paired, json_object_get(node, "paired"), e);
    for (size_t i = 0; i < json_array_size(networks); i++)
        json_object_set_new(balancers, json_string_value(json_array_get(networks, i)), json_true());
    buf_append_str(out, "# Written by mailctl node firewall, for an nftables input chain.\n");
    if (json_array_size(json_object_get(ports, "everyone"))) {
        buf_append_str(out, "# Clients and other mail servers\n");
        ports_write(json_object_get(ports, "everyone"), out);
    }
    rules_write("Replication", members, json_object_get(ports, "members"), out);
    rules_write("The members' tests and load balancers", members, json_object_get(ports, "balancers"), out);
    rules_write("Separate load balancers", balancers, json_object_get(ports, "balancers"), out);
    rules_write("Paired clusters", paired, json_object_get(ports, "paired"), out);
    if (json_get_bool(node, "vrrp"))
        rules_write("The shared address (VRRP)", members, NULL, out);
    if (json_array_size(json_object_get(ports, "chosen"))) {
        buf_append_str(out, "# For operators, monitoring or LMTP, add a rule of your own:\n# ip saddr NETWORK ");
        ports_write(json_object_get(ports, "chosen"), out);
    }
    return rc;
}

enum ctl_exit firewall_run(const struct options *o)
{
    AUTO(admin_answer) a = {};
    struct err_detail e;
    AUTO_BUF text = {};
    enum ctl_exit code = ctl_ask(o, o->verb->name, o->args, &a);
    if (code == CTL_OK) {
        const int rc = ruleset_write(a.data, &text, &e);
        code = rc ? ctl_fail(o, rc, e.text, "add the name to DNS or /etc/hosts")
                  : ctl_file_print(o, "rules", buf_slice(&text));
    }
    return code;
}
