#include "ctl/ways.h"

#include "base/json.h"
#include "ctl/run.h"
#include "ctl/table.h"

static bool is_alike(const json_t *a, const json_t *b, bool is_by_address)
{
    static const char *const keys[] = {"state", "cause", "address"};
    for (size_t i = 0; i < 2U + is_by_address; i++)
        if (!json_equal(json_object_get(a, keys[i]), json_object_get(b, keys[i])))
            return false;
    return true;
}

static bool is_first(const json_t *ways, size_t index, bool is_by_address)
{
    for (size_t i = 0; i < index; i++)
        if (is_alike(json_array_get(ways, i), json_array_get(ways, index), is_by_address))
            return false;
    return true;
}

static const char *role_of(const json_t *balancer)
{
    const json_t *holds = json_object_get(balancer, "holds");
    return json_is_true(holds) ? "active" : json_is_false(holds) ? "standby" : "";
}

/* One row for all ports that are like this way. */
static void row_add(struct table *t, const json_t *balancer, const json_t *way)
{
    const json_t *ways = json_object_get(balancer, "ways");
    AUTO_BUF ports = {};
    char age[32] = "";
    for (size_t i = 0; i < json_array_size(ways); i++)
        if (is_alike(json_array_get(ways, i), way, true))
            buf_printf(&ports, "%s%lld", buf_len(&ports) ? "," : "", json_get_int(json_array_get(ways, i), "port"));
    if (json_get_string(way, "witness"))
        (void)snprintf(age, sizeof age, "%llds", json_get_int(way, "age_ms") / 1000);
    table_cell(t, json_get_text(balancer, "name"));
    table_cell(t, role_of(balancer));
    table_cell(t, json_get_text(way, "address"));
    table_cell(t, buf_terminate(&ports));
    table_cell(t, json_get_text(way, "state"));
    table_cell(t, json_get_text(way, "witness"));
    table_cell(t, age);
}

static void cause_add(struct buf *out, const json_t *balancer, const json_t *finding)
{
    const char *fix = json_get_text(finding, "fix");
    if (*json_get_text(finding, "cause"))
        buf_printf(out, "%s: %s.%s%s\n", json_get_text(balancer, "name"), json_get_text(finding, "cause"),
                   *fix ? " " : "", fix);
}

void ways_epilogue(const struct options *o, const json_t *data)
{
    static const char *const titles[] = {"LOAD BALANCER", "ROLE", "ADDRESS", "PORTS", "STATE", "WITNESS", "AGE"};
    enum { COLUMNS = sizeof titles / sizeof titles[0] };
    const json_t *balancers = json_object_get(data, "balancers");
    AUTO_BUF out = {}, causes = {};
    AUTO(table) t;
    (void)o;
    table_init(&t, COLUMNS, titles, (const bool[COLUMNS]){0});
    JSON_EACH(b, balancers) {
        const json_t *ways = json_object_get(b, "ways");
        bool is_explained = false;
        for (size_t k = 0; k < json_array_size(ways); k++) {
            const json_t *way = json_array_get(ways, k);
            is_explained |= json_equal(json_object_get(way, "cause"), json_object_get(b, "cause"));
            if (is_first(ways, k, true))
                row_add(&t, b, way);
            if (is_first(ways, k, false))
                cause_add(&causes, b, way);
        }
        if (!is_explained)
            cause_add(&causes, b, b);
    }
    buf_append_str(&out, balancers ? "\n" : "");
    if (json_array_size(balancers) > 0)
        table_write(&t, &out);
    else if (balancers)
        buf_append_str(&out, "No load balancer on another machine has been checking the nodes' health.\n");
    buf_append_str(&out, buf_len(&causes) ? "\n" : "");
    buf_append_slice(&out, buf_slice(&causes));
    ctl_print_escaped(stdout, buf_slice(&out));
}
