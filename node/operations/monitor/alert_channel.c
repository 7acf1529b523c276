#include "node/operations/monitor/alert_channel.h"

#include "base/auto.h"
#include "base/json_string.h"
#include "base/text.h"
#include "base/utc.h"
#include "node/core/cluster/sealed.h"
#include "node/core/runtime/fetch.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "protocol/smtp/path.h"
#include "store/domain_place.h"

#include <stdio.h>

#define MANUAL "/usr/share/doc/merlion/"

enum {
    ADDRESSES_MAX = 16,
    WEBHOOKS_MAX = 8,
    CHAT_PROBLEMS_MAX = 8, /* Teams accepts 28 KB, and Slack 50 blocks */
    SLACK_TEXT_MAX = 2990, /* of 3000 characters, less an entity */
};

const char *const alert_channel_kinds[ALERT_CHANNEL_KINDS] = {"mailbox", "mail",  "json",
                                                              "slack",   "teams", "alertmanager"};

/* NULL: it is there already, or the list is full, which the last channel then reports. */
static struct alert_channel *channel_add(struct alert_channels *all, enum alert_channel_kind kind, struct slice name,
                                         struct slice destination)
{
    struct alert_channel c = {.kind = kind, .name = arena_str(&all->arena, name)};
    const struct body_hash hash = body_hash_of(destination);
    snprintf(c.id, sizeof c.id, "%016llx", (unsigned long long)(get_le64(hash.b) ^ (uint64_t)kind));
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->list[i].id, c.id) == 0)
            return NULL;
    if (all->n == ALERT_CHANNELS_MAX) {
        all->list[all->n - 1].error = "alerts have too many recipients, so this and later ones get none";
        return NULL;
    }
    all->list[all->n] = c;
    return &all->list[all->n++];
}

/* ---- mail ---- */

static void address_add(struct alert_channels *all, struct store_view *v, struct slice address, bool is_explicit)
{
    AUTO_FREE struct letter *l = mem_zalloc(sizeof *l);
    bool found = letter_to(l, v, address);
    if (found ? l->account_n > 0 : is_explicit) {
        struct alert_channel *c = channel_add(all, ALERT_MAILBOX, address, address);
        if (c && !found)
            c->error = "the address is unknown, locked or over quota";
    }
    const char *remote = l->foreign.text;
    for (unsigned i = 0; found && i < l->foreign.count; i++, remote += strlen(remote) + 1)
        channel_add(all, ALERT_MAIL, slice_str(remote), slice_str(remote));
}

/* Without the setting, only the domain of the host name is known to be the operator's. Another may be a customer's. */
static void postmaster_add(struct alert_channels *all, struct store_view *v, const char *hostname)
{
    AUTO_BUF address = {};
    buf_append_slice(&address, slice_trim(setting_value(v, SETTING_POSTMASTER)));
    for (struct slice d = slice_str(hostname); d.n && !buf_len(&address); d = slice_from(d, slice_find(d, '.') + 1))
        if (store_domain_place(v, d) != DOMAIN_OUTSIDE)
            buf_printf(&address, "postmaster@%.*s", (int)d.n, (const char *)d.p);
    if (buf_len(&address) > 0)
        address_add(all, v, buf_slice(&address), false);
}

static bool accepts_mail(struct store_view *v, struct slice address)
{
    AUTO_FREE struct letter *l = mem_zalloc(sizeof *l);
    struct smtp_path path;
    size_t used;
    buf_printf(&l->text, "<%.*s>", (int)address.n, (const char *)address.p);
    bool accepts = smtp_path_parse(buf_slice(&l->text), SMTP_PATH_RETURN, &path, &used) == SMTP_PATH_OK &&
                   used == buf_len(&l->text) && letter_to(l, v, address);
    letter_close(l);
    return accepts;
}

int alert_to_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct slice address;
    bool is_off = slice_eq(value, SLICE_LITERAL("none"));
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ') /* renames and removals know no other separator */
            return err_set(e, ERR_INVALID, "%s: write the addresses on one line, separated by spaces", name);
    for (unsigned n = 0; !is_off && (address = slice_token(&value, "")).n > 0; n++) {
        if (n == ADDRESSES_MAX)
            return err_set(e, ERR_INVALID, "%s: at most %d addresses are allowed", name, ADDRESSES_MAX);
        if (!accepts_mail(v, address))
            return err_set(e, ERR_INVALID, "%s: %.*s is not an address that accepts mail; separate several with spaces",
                           name, (int)address.n, (const char *)address.p);
    }
    return 0;
}

/* ---- webhooks ---- */

/* ALERT_CHANNEL_KINDS: the word is no webhook format. */
static enum alert_channel_kind format_find(struct slice word)
{
    enum alert_channel_kind kind = ALERT_JSON;
    while (kind < ALERT_CHANNEL_KINDS && !slice_eq(word, slice_str(alert_channel_kinds[kind])))
        kind++;
    return kind;
}

/* The messages quote nothing, because they go to the log. */
int alert_webhooks_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    struct slice format;
    for (unsigned n = 1; (format = slice_token(&value, "")).n > 0; n++) {
        struct slice url = slice_token(&value, "");
        if (n > WEBHOOKS_MAX)
            return err_set(e, ERR_INVALID, "%s: at most %d webhooks are allowed", name, WEBHOOKS_MAX);
        if (format_find(format) == ALERT_CHANNEL_KINDS || !(fetch_url_is_valid(url) || secret_is_sealed(url)))
            return err_set(e, ERR_INVALID,
                           "%s: webhook %u: expected json, slack, teams or alertmanager, and then an HTTP or HTTPS URL",
                           name, n);
    }
    return 0;
}

static void webhooks_add(struct alert_channels *all, struct replication *r, struct slice text)
{
    enum alert_channel_kind kind;
    for (unsigned n = 1; (kind = format_find(slice_token(&text, ""))) != ALERT_CHANNEL_KINDS; n++) {
        char name[32];
        AUTO_SECRET url = {};
        struct slice sealed = slice_token(&text, "");
        bool opened = secret_open(r, setting_name(SETTING_ALERT_WEBHOOKS), sealed, &url) == 0;
        snprintf(name, sizeof name, "webhook %u", n);
        struct alert_channel *c = channel_add(all, kind, slice_str(name), opened ? buf_slice(&url) : sealed);
        if (c && opened)
            c->url = arena_str(&all->arena, buf_slice(&url));
        else if (c)
            c->error = "its URL cannot be decrypted, so set alert.webhooks again";
    }
}

/* ---- the list ---- */

void alert_channels_read(struct alert_channels *all, struct replication *r, struct store_view *v, const char *hostname)
{
    struct slice to = slice_trim(setting_value(v, SETTING_ALERT_TO)), address;
    alert_channels_close(all);
    webhooks_add(all, r, setting_value(v, SETTING_ALERT_WEBHOOKS));
    if (to.n == 0)
        postmaster_add(all, v, hostname);
    else if (!slice_eq(to, SLICE_LITERAL("none")))
        while ((address = slice_token(&to, "")).n > 0)
            address_add(all, v, address, true);
}

void alert_channels_close(struct alert_channels *all)
{
    for (unsigned i = 0; i < all->n; i++)
        if (all->list[i].url)
            mem_wipe(all->list[i].url, strlen(all->list[i].url));
    arena_close(&all->arena);
    memset(all, 0, sizeof *all);
}

/* ---- the notification ---- */

/* The grave ones first. */
static json_t *problems_list(const json_t *incident)
{
    json_t *list = json_array();
    size_t grave_n = 0;
    JSON_EACH_MEMBER(key, problem, json_object_get(incident, "problems")) {
        json_t *shown = json_copy(problem);
        json_object_del(shown, "group");
        json_object_del(shown, "planned");
        json_array_insert_new(list, json_get_bool(problem, "grave") ? grave_n++ : json_array_size(list), shown);
    }
    return list;
}

json_t *alert_notification(const json_t *incident, json_int_t rev, const char *cluster, const char *host)
{
    char since[UTC_TEXT_SIZE], ended[UTC_TEXT_SIZE];
    json_t *problems = problems_list(incident);
    bool resolved = rev % 2 == 1;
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
    json_auto_t *incident = json_pack("{s:o, s:s, s:I, s:{s:o}}", "id", json_sprintf("test-%lld", (long long)clock_ms),
                                      "group", "test", "since_ms", (json_int_t)clock_ms, "problems", "test", problem);
    json_t *n = alert_notification(incident, 0, cluster, host);
    json_object_set_new(n, "status", json_string("test"));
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
        buf_append_slice(out, json_slice_at(nodes, i));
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

static struct slice cut(struct slice *rest, const char *separator)
{
    const uint8_t *end = rest->n ? memmem(rest->p, rest->n, separator, strlen(separator)) : NULL;
    struct slice piece = slice_first(*rest, end ? (size_t)(end - rest->p) : rest->n);
    *rest = slice_from(*rest, piece.n + strlen(separator));
    return piece;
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
    return json_of_buf(&out);
}

static json_t *slack_message(struct slice all)
{
    json_t *blocks = json_array();
    for (struct slice rest = all; rest.n > 0;)
        json_array_append_new(blocks,
                              json_pack("{s:s, s:{s:s, s:o, s:b}}", "type", "section", "text", "type", "plain_text",
                                        "text", slack_string(cut(&rest, "\n\n")), "emoji", false));
    return json_pack("{s:o, s:b, s:b, s:b, s:o}", "text", slack_string(cut(&all, "\n")), "mrkdwn", false,
                     "unfurl_links", false, "unfurl_media", false, "blocks", blocks);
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

static json_t *teams_card(struct slice rest)
{
    json_t *body = json_array();
    bool starts_paragraph = true;
    while (rest.n > 0) {
        struct slice line = cut(&rest, "\n");
        if (line.n > 0)
            json_array_append_new(body, teams_line(line, starts_paragraph, json_array_size(body) == 0));
        starts_paragraph = line.n == 0;
    }
    return json_pack("{s:s, s:[{s:s, s:n, s:{s:s, s:s, s:s, s:o}}]}", "type", "message", "attachments", "contentType",
                     "application/vnd.microsoft.card.adaptive", "contentUrl", "content", "$schema",
                     "http://adaptivecards.io/schemas/adaptive-card.json", "type", "AdaptiveCard", "version", "1.2",
                     "body", body);
}

/* ---- Alertmanager ---- */

/* Without startsAt and endsAt, Alertmanager times a firing alert by its own clock. */
static json_t *alertmanager_alert(const json_t *n, struct slice text, bool grave, const char *ends_at)
{
    const char *runbook = json_get_text(json_array_get(json_object_get(n, "problems"), 0), "runbook");
    return json_pack("{s:{s:s, s:s, s:s, s:s, s:s}, s:{s:s, s:o, s:s+}, s:s*}", "labels", "alertname",
                     "MerlionIncident", "cluster", json_get_text(n, "cluster"), "group", json_get_text(n, "group"),
                     "incident", json_get_text(n, "id"), "severity", grave ? "page" : "ticket", "annotations",
                     "summary", json_get_text(n, "title"), "description", json_of_slice(text), "runbook", MANUAL,
                     runbook, "endsAt", ends_at);
}

/* For POST /api/v2/alerts. */
static json_t *alertmanager_alerts(const json_t *n, struct slice text, bool regraded, int64_t ended_ms)
{
    char end[UTC_TEXT_SIZE];
    const bool grave = json_member_is(n, "severity", "page");
    utc_text(ended_ms, UTC_RFC3339, end);
    return json_pack("[o, o*]",
                     alertmanager_alert(n, text, grave, json_member_is(n, "status", "resolved") ? end : NULL),
                     regraded ? alertmanager_alert(n, text, !grave, end) : NULL);
}

void alert_format(enum alert_channel_kind kind, const json_t *notification, bool regraded, int64_t ended_ms,
                  struct buf *out)
{
    const bool is_chat = kind == ALERT_SLACK || kind == ALERT_TEAMS;
    AUTO_BUF text = {};
    if (kind != ALERT_ALERTMANAGER) {
        subject_write(notification, &text);
        buf_append_str(&text, is_chat ? "\n\n" : "\n");
    }
    text_write(notification, is_chat ? CHAT_PROBLEMS_MAX : SIZE_MAX, &text);
    json_auto_t *body = kind == ALERT_SLACK   ? slack_message(buf_slice(&text))
                        : kind == ALERT_TEAMS ? teams_card(buf_slice(&text))
                        : kind == ALERT_ALERTMANAGER
                            ? alertmanager_alerts(notification, buf_slice(&text), regraded, ended_ms)
                            : NULL;
    if (kind < ALERT_JSON)
        buf_append_slice(out, buf_slice(&text));
    else
        json_append(out, body ? body : notification, JSON_COMPACT);
}
