#include "node/http/page/page.h"

#include "base/clock.h"
#include "node/cluster/problems.h"
#include "store/queue.h"

#include <jansson.h>
#include <stdio.h>

enum { FRESH_MS = 900, ASK_MS = 1000 };

struct page {
    struct services *services;
    const struct health *health;
    const char *node;
    struct loop *loop;
    struct http **http;
    struct replication_status status;
    bool asking;
    int64_t made_ms; /* steady clock; 0: never */
    char *json;
};

/* ---- the files ---- */

/* NAME and NAME_end, around the octets of a file beside this one. */
#define EMBED(name, file)                                                                                              \
    __asm__(".pushsection .rodata\n" #name ":\n.incbin \"" PAGE_FOLDER "/" file "\"\n" #name                           \
            "_end:\n.byte 0\n.popsection");                                                                            \
    extern const uint8_t name[] __attribute__((visibility("hidden")));                                                 \
    extern const uint8_t name##_end[] __attribute__((visibility("hidden")))

EMBED(page_html, "page.html");
EMBED(page_css, "page.css");
EMBED(page_js, "page.js");

/* Nothing from elsewhere, nothing to elsewhere, in nobody's frame. */
static const char fields[] = "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
                             "connect-src 'self'; img-src data:; "
                             "base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
                             "Cross-Origin-Resource-Policy: same-origin\r\nReferrer-Policy: no-referrer\r\n";

static void file_reply(struct http_reply *r, const char *type, const uint8_t *from, const uint8_t *end)
{
    r->content_type = type;
    r->fields = fields;
    buf_append(&r->body, from, (size_t)(end - from));
}

static void html_route(void *arg, struct http_reply *r)
{
    (void)arg;
    file_reply(r, "text/html; charset=utf-8", page_html, page_html_end);
}

static void css_route(void *arg, struct http_reply *r)
{
    (void)arg;
    file_reply(r, "text/css; charset=utf-8", page_css, page_css_end);
}

static void js_route(void *arg, struct http_reply *r)
{
    (void)arg;
    file_reply(r, "text/javascript; charset=utf-8", page_js, page_js_end);
}

/* ---- what they show ---- */

static json_t *number(uint64_t n)
{
    return json_integer((json_int_t)n);
}

static json_t *member_json(const struct replication_status *s, const struct member_status *m)
{
    static const char *const roles[] = {"standby", "voter", "spare"};
    const struct member_load *l = &m->load;
    bool known = m->self || (m->reachable && strcmp(m->state, "no-answer") != 0);
    json_t *row =
        json_pack("{s:s, s:s, s:s, s:b, s:b}", "name", m->name, "role", m->role < 0 ? "invited" : roles[m->role],
                  "state", m->state, "leads", m->id == s->leader, "answers", known);
    if (!known)
        return row;
    json_object_set_new(row, "version", json_string(m->version));
    json_object_set_new(row, "behind", number(s->commit > m->applied ? s->commit - m->applied : 0));
    json_object_set_new(row, "missing", number(m->missing));
    json_object_set_new(row, "uptime_s", json_integer(m->uptime_ms / 1000));
    json_object_set_new(row, "connections", number(l->connections));
    json_object_set_new(row, "taken", number(l->taken));
    json_object_set_new(row, "sent", number(l->sent));
    json_object_set_new(row, "disk_free", number(l->disk_free));
    json_object_set_new(row, "disk_size", number(l->disk_size));
    return row;
}

static void problem_add(void *arg, const char *node, const char *code, struct slice what)
{
    json_t *root = arg;
    struct problem_advice a;
    if (problem_explain(node, code, what, json_object_get(root, "leader") != NULL, &a))
        json_array_append_new(json_object_get(root, "problems"),
                              json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "node", node, "code", code, "title",
                                        a.title, "advice", a.advice, "command", a.command, "anywhere", a.here, "grave",
                                        a.grave));
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct member_status *)a)->name, ((const struct member_status *)b)->name);
}

static void members_write(struct page *p, json_t *root)
{
    struct replication_status *s = &p->status;
    json_t *members = json_array();
    qsort(s->members, s->n, sizeof s->members[0], by_name); /* whichever node is asked */
    for (unsigned i = 0; i < s->n; i++) {
        if (!s->members[i].name[0]) /* removed a moment ago */
            continue;
        json_array_append_new(members, member_json(s, &s->members[i]));
        if (s->members[i].id == s->leader)
            json_object_set_new(root, "leader", json_string(s->members[i].name));
    }
    json_object_set_new(root, "members", members);
    json_object_set_new(root, "problems", json_array());
    problems_find(s, p->services, problem_add, root);
}

static void mail_write(struct page *p, json_t *root)
{
    struct store_view *v;
    struct store_queue_totals t;
    struct store_stats stats;
    if (store_view_open(p->services->store, &v))
        return;
    store_queue_totals(v, &t);
    store_view_close(&v);
    store_stats(p->services->store, &stats);
    int64_t age = t.oldest_ms ? (replication_clock_ms(p->services->replication) - t.oldest_ms) / 1000 : 0;
    json_object_set_new(root, "messages", number(stats.messages));
    json_object_set_new(root, "queue",
                        json_pack("{s:I, s:I, s:I}", "messages", (json_int_t)t.items, "held", (json_int_t)t.held,
                                  "oldest_s", (json_int_t)(age > 0 ? age : 0)));
}

static void status_write(struct page *p)
{
    json_t *root =
        json_pack("{s:s, s:b, s:b, s:s?, s:i, s:i}", "node", p->node, "member", p->services->replication != NULL,
                  "given_up", p->services->given_up != 0, "not_ready", p->health->not_ready, "voters",
                  (int)p->health->now.voters, "reachable", (int)p->health->now.voters_reachable);
    if (p->services->replication) {
        members_write(p, root);
        mail_write(p, root);
    }
    free(p->json);
    p->json = json_dumps(root, JSON_COMPACT);
    p->made_ms = clock_steady_ms();
    json_decref(root);
}

static void status_got(struct task *t)
{
    struct page *p = container_of(t, struct page, status.task);
    p->asking = false;
    if (!p->services->replication) /* the node ends */
        return;
    status_write(p);
    if (*p->http)
        http_wake(*p->http);
}

static bool status_ready(void *arg)
{
    struct page *p = arg;
    if (!p->services->replication) {
        status_write(p);
        return true;
    }
    if (p->made_ms && clock_steady_ms() - p->made_ms < FRESH_MS)
        return true;
    if (!p->asking) {
        p->asking = true;
        p->status = (struct replication_status){.task.run = status_got, .home = &p->loop->queue, .timeout_ms = ASK_MS};
        replication_status(p->services->replication, &p->status);
    }
    return false;
}

static void status_route(void *arg, struct http_reply *r)
{
    struct page *p = arg;
    r->content_type = "application/json";
    r->fields = fields;
    buf_append_str(&r->body, p->json);
}

/* ---- */

void page_routes(struct page *p, struct http_route routes_r[PAGE_ROUTES])
{
    routes_r[0] = (struct http_route){"/", html_route, p, NULL};
    routes_r[1] = (struct http_route){"/page.css", css_route, p, NULL};
    routes_r[2] = (struct http_route){"/page.js", js_route, p, NULL};
    routes_r[3] = (struct http_route){"/status.json", status_route, p, status_ready};
}

struct page *page_new(struct services *s, const struct health *h, const char *node, struct loop *loop,
                      struct http **http)
{
    struct page *p = mem_zalloc(sizeof *p);
    *p = (struct page){.services = s, .health = h, .node = node, .loop = loop, .http = http};
    return p;
}

void page_free(struct page **p)
{
    if (*p)
        free((*p)->json);
    mem_free(*p);
    *p = NULL;
}
