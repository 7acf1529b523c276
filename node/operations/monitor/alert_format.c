#include "node/operations/monitor/alert_format.h"

#include "base/json_string.h"
#include "base/utc.h"

#define MANUAL "/usr/share/doc/merlion/"

enum {
    CHAT_PROBLEMS_MAX = 8, /* Teams accepts 28 KB, and Slack 50 blocks */
    SLACK_TEXT_MAX = 2990, /* of 3000 characters, less an entity */
};

/* ---- the notification ---- */

static void problems_append(json_t *list, const json_t *incident, bool grave)
{
    json_t *problems = json_object_get(incident, "problems"), *problem;
    const char *key;
    json_object_foreach(problems, key, problem)
    {
        if (json_get_bool(problem, "grave") != grave)
            continue;
        json_t *shown = json_copy(problem);
        json_object_del(shown, "group");
        json_object_del(shown, "planned");
        json_array_append_new(list, shown);
    }
}

json_t *alert_notification(const json_t *incident, json_int_t rev, const char *cluster, const char *host)
{
    char since[UTC_TEXT_SIZE], ended[UTC_TEXT_SIZE];
    json_t *problems = json_array();
    bool resolved = rev % 2 == 1;
    problems_append(problems, incident, true);
    problems_append(problems, incident, false);
    return json_pack("{s:s, s:s, s:s, s:b, s:s, s:s, s:s, s:s, s:s, s:s?, s:o}", "id", json_get_text(incident, "id"),
                     "group", json_get_text(incident, "group"), "status", resolved ? "resolved" : "firing", "update",
                     !resolved && rev > json_get_int(incident, "first_rev"), "severity",
                     json_get_bool(incident, "grave") ? "page" : "ticket", "title",
                     json_get_text(json_array_get(problems, 0), "title"), "cluster", cluster, "host", host,
                     "started_at", utc_text(json_get_int(incident, "since_ms"), UTC_RFC3339, since), "ended_at",
                     resolved ? utc_text(json_get_int(incident, "ended_ms"), UTC_RFC3339, ended) : NULL, "problems",
                     problems);
}

json_t *alert_test_notification(const char *node, int64_t clock_ms, const char *cluster, const char *host)
{
    json_t *problem = json_pack("{s:s, s:[s], s:s, s:s, s:s, s:s, s:s, s:b}", "code", "test", "nodes", node, "title",
                                "This channel receives alerts", "advice", "An operator ran `mailctl alert test`.",
                                "command", "", "fix", "", "runbook", "guide/monitoring.md#alerts", "grave", false);
    json_t *incident = json_pack("{s:o, s:s, s:I, s:{s:o}}", "id", json_sprintf("test-%lld", (long long)clock_ms),
                                 "group", "test", "since_ms", (json_int_t)clock_ms, "problems", "test", problem);
    json_t *n = alert_notification(incident, 0, cluster, host);
    json_object_set_new(n, "status", json_string("test"));
    json_decref(incident);
    return n;
}

/* ---- text ---- */

static void subject_write(const json_t *n, struct buf *out)
{
    size_t count = json_array_size(json_object_get(n, "problems"));
    const char *word = json_member_is(n, "severity", "page") ? "CRITICAL" : "WARNING";
    if (!json_member_is(n, "status", "firing"))
        word = json_member_is(n, "status", "test") ? "TEST" : "RESOLVED";
    buf_printf(out, "[Merlion] %s%s: %s", word, json_get_bool(n, "update") ? " (update)" : "",
               json_get_text(n, "title"));
    if (count > 1)
        buf_printf(out, " (and %zu more)", count - 1);
}

static void line_write(const char *label, const json_t *object, const char *key, struct buf *out)
{
    if (json_get_text(object, key)[0])
        buf_printf(out, "%s%s\n", label, json_get_text(object, key));
}

static void nodes_write(const char *before, const json_t *nodes, const char *after, struct buf *out)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        buf_append_str(out, i ? ", " : before);
        buf_append_slice(out, slice_str(json_string_value(json_array_get(nodes, i))));
    }
    buf_append_str(out, after);
}

static void problem_write(const json_t *problem, struct buf *out)
{
    const json_t *nodes = json_object_get(problem, "nodes");
    line_write("", problem, "title", out);
    if (json_array_size(nodes) > 1)
        nodes_write("Nodes: ", nodes, "\n", out);
    line_write("", problem, "advice", out);
    if (!json_member_is(problem, "command", json_get_text(problem, "fix")))
        line_write("Next step: ", problem, "command", out);
    const char *fix = json_get_text(problem, "fix");
    bool is_local = fix[0] && !slice_istarts(slice_str(fix), SLICE_LITERAL("mailctl "));
    if (is_local)
        nodes_write("Fix on ", nodes, ": ", out);
    line_write(is_local ? "" : "Fix: ", problem, "fix", out);
    line_write("Runbook: " MANUAL, problem, "runbook", out);
}

/* Paragraphs, each followed by an empty line. */
static void text_write(const json_t *n, size_t problems_max, struct buf *out)
{
    const json_t *problems = json_object_get(n, "problems");
    for (size_t i = 0; i < json_array_size(problems) && i < problems_max; i++) {
        if (json_member_is(n, "status", "resolved"))
            line_write("No longer: ", json_array_get(problems, i), "title", out);
        else
            problem_write(json_array_get(problems, i), out);
        buf_append_byte(out, '\n');
    }
    if (json_array_size(problems) > problems_max)
        buf_append_str(out, "mailctl status lists further problems.\n\n");
    line_write("Started: ", n, "started_at", out);
    line_write("Ended: ", n, "ended_at", out);
    buf_printf(out, "Incident %s of cluster %s, sent by %s\n\n", json_get_text(n, "id"), json_get_text(n, "cluster"),
               json_get_text(n, "host"));
}

void alert_format_mail(const json_t *notification, struct buf *out)
{
    subject_write(notification, out);
    buf_append_byte(out, '\n');
    text_write(notification, SIZE_MAX, out);
}

static struct slice cut(struct slice *rest, const char *separator)
{
    const uint8_t *end = rest->p ? memmem(rest->p, rest->n, separator, strlen(separator)) : NULL;
    struct slice piece = slice_first(*rest, end ? (size_t)(end - rest->p) : rest->n);
    *rest = slice_from(*rest, piece.n + strlen(separator));
    return piece;
}

static void chat_text_write(const json_t *n, struct buf *out)
{
    subject_write(n, out);
    buf_append_str(out, "\n\n");
    text_write(n, CHAT_PROBLEMS_MAX, out);
}

/* ---- Slack: & < > are control characters in all text objects, as in <!channel> ---- */

static json_t *slack_string(struct slice text)
{
    struct buf out = {0};
    for (size_t i = 0; i < text.n && (buf_len(&out) < SLACK_TEXT_MAX || (text.p[i] & 0xc0) == 0x80); i++) {
        if (text.p[i] == '&')
            buf_append_str(&out, "&amp;");
        else if (text.p[i] == '<' || text.p[i] == '>')
            buf_append_str(&out, text.p[i] == '<' ? "&lt;" : "&gt;");
        else
            buf_append_byte(&out, text.p[i]);
    }
    json_t *escaped = json_of_slice(buf_slice(&out));
    buf_close(&out);
    return escaped;
}

json_t *alert_format_slack(const json_t *notification)
{
    struct buf text = {0};
    json_t *blocks = json_array();
    chat_text_write(notification, &text);
    struct slice all = buf_slice(&text);
    for (struct slice rest = all; rest.n > 0;)
        json_array_append_new(blocks,
                              json_pack("{s:s, s:{s:s, s:o, s:b}}", "type", "section", "text", "type", "plain_text",
                                        "text", slack_string(cut(&rest, "\n\n")), "emoji", false));
    json_t *body = json_pack("{s:o, s:b, s:b, s:b, s:o}", "text", slack_string(cut(&all, "\n")), "mrkdwn", false,
                             "unfurl_links", false, "unfurl_media", false, "blocks", blocks);
    buf_close(&text);
    return body;
}

/* ---- Teams: an Adaptive Card. A TextRun has no Markdown, unlike a TextBlock ---- */

/* A run does expand {{DATE(…)}}, so the line is split between the braces. */
static json_t *teams_line(struct slice line, bool starts_paragraph, bool is_bold)
{
    json_t *runs = json_array();
    while (line.n > 0) {
        const uint8_t *braces = memmem(line.p, line.n, "{{", 2);
        struct slice run = slice_first(line, braces ? (size_t)(braces - line.p) + 1 : line.n);
        bool is_last = json_array_size(runs) == 3; /* bounds the card's size */
        json_array_append_new(runs, json_pack("{s:s, s:o, s:s*}", "type", "TextRun", "text", json_of_slice(run),
                                              "weight", is_bold ? "bolder" : NULL));
        line = slice_from(line, is_last ? line.n : run.n);
    }
    return json_pack("{s:s, s:s, s:o}", "type", "RichTextBlock", "spacing", starts_paragraph ? "medium" : "none",
                     "inlines", runs);
}

json_t *alert_format_teams(const json_t *notification)
{
    struct buf text = {0};
    json_t *body = json_array();
    bool starts_paragraph = true;
    chat_text_write(notification, &text);
    for (struct slice rest = buf_slice(&text); rest.n > 0;) {
        struct slice line = cut(&rest, "\n");
        if (line.n > 0)
            json_array_append_new(body, teams_line(line, starts_paragraph, json_array_size(body) == 0));
        starts_paragraph = line.n == 0;
    }
    buf_close(&text);
    return json_pack("{s:s, s:[{s:s, s:n, s:{s:s, s:s, s:s, s:o}}]}", "type", "message", "attachments", "contentType",
                     "application/vnd.microsoft.card.adaptive", "contentUrl", "content", "$schema",
                     "http://adaptivecards.io/schemas/adaptive-card.json", "type", "AdaptiveCard", "version", "1.2",
                     "body", body);
}

/* ---- Alertmanager ---- */

/* Without startsAt and endsAt, Alertmanager times a firing alert by its own clock. */
static json_t *alertmanager_alert(const json_t *n, const char *severity, const char *ends_at)
{
    struct buf text = {0};
    text_write(n, SIZE_MAX, &text);
    const char *runbook = json_get_text(json_array_get(json_object_get(n, "problems"), 0), "runbook");
    json_t *alert =
        json_pack("{s:{s:s, s:s, s:s, s:s, s:s}, s:{s:s, s:o, s:s+}, s:s*}", "labels", "alertname", "MerlionIncident",
                  "cluster", json_get_text(n, "cluster"), "group", json_get_text(n, "group"), "incident",
                  json_get_text(n, "id"), "severity", severity, "annotations", "summary", json_get_text(n, "title"),
                  "description", json_of_slice(buf_slice(&text)), "runbook", MANUAL, runbook, "endsAt", ends_at);
    buf_close(&text);
    return alert;
}

json_t *alert_format_alertmanager(const json_t *notification, bool regraded, int64_t ended_ms)
{
    char end[UTC_TEXT_SIZE];
    const char *other = json_member_is(notification, "severity", "page") ? "ticket" : "page";
    utc_text(ended_ms, UTC_RFC3339, end);
    return json_pack("[o, o*]",
                     alertmanager_alert(notification, json_get_text(notification, "severity"),
                                        json_member_is(notification, "status", "resolved") ? end : NULL),
                     regraded ? alertmanager_alert(notification, other, end) : NULL);
}
