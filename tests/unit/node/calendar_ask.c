/* For tests/recurrences. Each line of input is [data, zone, start, end] in JSON. The answer is the reason for a refusal, or the
 * span, the instances according to the data, and those according to the summary. */
#include "node/groupware/calendar/calendar.h"
#include "node/groupware/calendar/child.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/parsers.h"

#include <jansson.h>

static json_t *pair(json_int_t start, json_int_t end)
{
    return json_pack("[II]", start, end);
}

static json_t *instances_json(const struct calendar_item *item)
{
    if (item->is_incomplete)
        return json_null();
    json_t *list = json_array();
    for (size_t i = 0; i < item->instance_n; i++)
        json_array_append_new(list, pair(item->instances[i].start, item->instances[i].end));
    return list;
}

static json_t *answer(struct calendar_caller *caller, json_t *question)
{
    const char *data, *zone;
    json_int_t start, end;
    struct calendar_analysis a;
    ENSURE(json_unpack(question, "[ssII]", &data, &zone, &start, &end) == 0);
    caller->zone = slice_str(zone);
    ENSURE(calendar_analyze(caller, slice_str(data), 0, &a) == 0);
    if (a.object.verdict != ICAL_VALID)
        return json_string(a.object.reason);
    struct calendar_item items[] = {{.text = slice_str(data)}, {.text = a.summary}};
    ENSURE(calendar_instances(caller, (struct ical_range){start, end}, items, 2) == 0);
    return json_pack("[ooo]", pair(a.span.start, a.span.end), instances_json(&items[0]), instances_json(&items[1]));
}

int main(int argc, char **argv)
{
    if (argc == 2)
        strcmp(argv[1], CALENDAR_WORD) == 0 ? calendar_child_main() : parser_child_main();
    struct metrics *metrics = metrics_new();
    struct parsers *parsers = parsers_new(metrics);
    struct calendar_caller caller = {calendar_service_new(parsers), .arena = &(struct arena){0}};
    for (json_t *question; (question = json_loadf(stdin, JSON_DISABLE_EOF_CHECK, NULL)); json_decref(question)) {
        json_t *result = answer(&caller, question);
        json_dumpf(result, stdout, JSON_ENCODE_ANY);
        putchar('\n');
        json_decref(result);
        arena_close(caller.arena);
    }
    calendar_service_free(&caller.service);
    parsers_free(&parsers);
    metrics_free(&metrics);
    return 0;
}
