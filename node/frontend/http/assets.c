#include "node/frontend/http/assets.h"

#include "base/hash.h"
#include "node/frontend/http/call.h"
#include "node/core/runtime/gzip.h"

#include <pthread.h>
#include <stdio.h>

struct file {
    const char *name;
    const uint8_t *content;
    size_t size;
};

/* CMake writes assets.def, which has a `struct file` for each file, with #embed for its content. */
static const struct file files[] = {
#include <assets.def>
    {},
};

enum { MANUAL_SURFACES = HTTP_SURFACE_ADMIN | HTTP_SURFACE_OPERATOR };
enum { FILE_N = sizeof files / sizeof files[0] - 1 };

#define POLICY(directives) "Content-Security-Policy: default-src 'none'; base-uri 'none'; " directives "\r\n"
#define APPLICATION(directives)                                                                                        \
    "Cache-Control: no-cache\r\nX-Frame-Options: DENY\r\nCross-Origin-Opener-Policy: same-origin\r\n" POLICY(          \
        "script-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; "                          \
        "require-trusted-types-for 'script'; " directives)
/* An empty document that webmail fills with a message. Unlike about:blank, it does not inherit the application's policy.
 * WebKit needs allow-scripts to call the application's event listeners; default-src still forbids the frame's own scripts. */
#define FRAME(flags, images)                                                                                           \
    "Cache-Control: max-age=3600\r\nX-DNS-Prefetch-Control: off\r\n" POLICY(                                           \
        "sandbox allow-same-origin allow-popups allow-popups-to-escape-sandbox allow-modals" flags "; "                \
        "form-action 'none'; frame-ancestors 'self'; style-src 'unsafe-inline'; img-src 'self' data: blob:" images)

static const char default_fields[] = APPLICATION("style-src 'self'; img-src 'self' data:");
static const char webmail_fields[] =
    APPLICATION("style-src 'self' 'unsafe-inline'; img-src 'self' data: blob:; media-src 'self'; "
                "frame-src 'self' blob:; manifest-src 'self'");

static const struct page {
    const char *path, *file;
    unsigned surface;
    const char *fields;
} pages[] = {
    {"/admin/", "admin/index.html", HTTP_SURFACE_ADMIN, default_fields},
    {"/account/", "account/index.html", HTTP_SURFACE_ACCOUNT, default_fields},
    {"/mail/", "mail/index.html", HTTP_SURFACE_WEBMAIL, webmail_fields},
    {"/mail/worker.js", "mail/worker.js", HTTP_SURFACE_WEBMAIL, default_fields},
    {"/mail/frame", "mail/read/frame.html", HTTP_SURFACE_WEBMAIL, FRAME("", "")},
    {"/mail/frame-remote", "mail/read/frame.html", HTTP_SURFACE_WEBMAIL, FRAME("", " https: http:")},
    {"/mail/frame-events", "mail/read/frame.html", HTTP_SURFACE_WEBMAIL, FRAME(" allow-scripts", "")},
    {"/mail/frame-remote-events", "mail/read/frame.html", HTTP_SURFACE_WEBMAIL,
     FRAME(" allow-scripts", " https: http:")},
    {"/manual/", "manual/index.html", MANUAL_SURFACES, default_fields},
    {"/", "status/index.html", HTTP_SURFACE_OPERATOR, default_fields},
    {"/page.css", "status/page.css", HTTP_SURFACE_OPERATOR, default_fields},
    {"/page.js", "status/page.js", HTTP_SURFACE_OPERATOR, default_fields},
};

struct http_assets {
    char etags[FILE_N][20]; /* from the content, so all nodes of a release agree */
    pthread_mutex_t lock;
    struct buf compressed[FILE_N]; /* filled under the lock at first use, and constant afterwards */
};

struct assets_handler {
    struct http_handler handler; /* first */
    struct http_assets *assets;
    unsigned surfaces;
};

static struct slice content_of(const struct file *f)
{
    return slice_make(f->content, f->size);
}

static const char *type_of(const struct file *f)
{
    static const char *const types[][2] = {
        {".html", "text/html; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".md", "text/markdown; charset=utf-8"},
        {".svg", "image/svg+xml"},
        {".png", "image/png"},
        {".json", "application/json"},
    };
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if (strcmp(strrchr(f->name, '.'), types[i][0]) == 0)
            return types[i][1];
    return "text/javascript; charset=utf-8";
}

static const struct file *file_find(struct slice name)
{
    for (const struct file *f = files; f->name; f++)
        if (slice_eq(name, slice_str(f->name)))
            return f;
    return NULL;
}

static struct slice compressed_of(struct http_assets *assets, const struct file *f)
{
    struct buf *compressed = &assets->compressed[f - files];
    pthread_mutex_lock(&assets->lock);
    if (buf_len(compressed) == 0)
        gzip_compress(content_of(f), compressed);
    pthread_mutex_unlock(&assets->lock);
    return buf_slice(compressed);
}

static void file_send(const struct assets_handler *a, const struct http_request *r, const struct file *f,
                      const char *policy)
{
    const char *etag = a->assets->etags[f - files];
    struct slice cached = http_field_find(r->fields, "If-None-Match");
    bool is_cached = memmem(cached.p, cached.n, etag, strlen(etag)) != NULL;
    bool uses_gzip = http_accepts_gzip(http_field_find(r->fields, "Accept-Encoding"));
    AUTO_BUF fields = {};
    buf_printf(&fields,
               "ETag: %s%s\r\nVary: Accept-Encoding\r\n%s%s"
               "Cross-Origin-Resource-Policy: same-origin\r\nReferrer-Policy: no-referrer\r\n",
               uses_gzip ? "W/" : "", etag, uses_gzip ? "Content-Encoding: gzip\r\n" : "", policy);
    const struct http_response response = {is_cached ? 304 : 200, type_of(f), buf_slice(&fields)};
    http_respond(a->handler.session, &response, uses_gzip ? compressed_of(a->assets, f) : content_of(f));
}

/* The file below /assets/ that this port serves, or NULL. */
static const struct file *asset_find(const struct assets_handler *a, struct slice path)
{
    const struct slice prefix = SLICE_LITERAL("/assets/");
    if (!slice_eq(slice_first(path, prefix.n), prefix))
        return NULL;
    struct slice name = slice_from(path, prefix.n);
    if (slice_istarts(name, SLICE_LITERAL("docs/")) || slice_istarts(name, SLICE_LITERAL("manual/")) ||
        slice_istarts(name, SLICE_LITERAL("npm/manual/")))
        return a->surfaces & MANUAL_SURFACES ? file_find(name) : NULL;
    bool is_webmail = slice_istarts(name, SLICE_LITERAL("mail/")) || slice_istarts(name, SLICE_LITERAL("npm/"));
    return is_webmail && !(a->surfaces & HTTP_SURFACE_WEBMAIL) ? NULL : file_find(name);
}

/* The viewer, if the path is that of a page of the manual and this port serves it. */
static const struct file *manual_find(const struct assets_handler *a, struct slice path)
{
    const struct slice prefix = SLICE_LITERAL("/manual/");
    if (!(a->surfaces & MANUAL_SURFACES) || !slice_eq(slice_first(path, prefix.n), prefix))
        return NULL;
    AUTO_BUF name = {};
    buf_append_str(&name, "docs/");
    buf_append_slice(&name, slice_from(path, prefix.n));
    bool exists = file_find(buf_slice(&name)) != NULL;
    return exists ? file_find(SLICE_LITERAL("manual/index.html")) : NULL;
}

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    const struct assets_handler *a = (const struct assets_handler *)(void *)h;
    const struct file *f = asset_find(a, r->path);
    const char *policy = default_fields;
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        struct slice path = slice_str(pages[i].path);
        if (f && strcmp(f->name, pages[i].file) == 0) /* a page has one address */
            return false;
        if (!(a->surfaces & pages[i].surface))
            continue;
        if (path.n > 1 && path.p[path.n - 1] == '/' && slice_eq(r->path, slice_first(path, path.n - 1))) {
            char location[32];
            snprintf(location, sizeof location, "Location: %s\r\n", pages[i].path);
            http_respond_status(h->session, 302, slice_str(location));
            return true;
        }
        if (slice_eq(r->path, path)) {
            f = file_find(slice_str(pages[i].file));
            policy = pages[i].fields;
            break;
        }
    }
    f = f ? f : manual_find(a, r->path);
    if (f && http_request_is(r, "GET"))
        file_send(a, r, f, policy);
    else if (f)
        http_refuse(h->session, 405, NULL);
    return f != NULL;
}

static void on_free(struct http_handler *h)
{
    mem_free(h);
}

struct http_handler *http_assets_handler_new(struct http_assets *assets, unsigned surfaces)
{
    static const struct http_handler_ops ops = {.begin = on_begin, .free = on_free};
    struct assets_handler *a = mem_alloc(sizeof *a);
    *a = (struct assets_handler){.handler.ops = &ops, .assets = assets, .surfaces = surfaces};
    return &a->handler;
}

struct http_assets *http_assets_new(void)
{
    struct http_assets *assets = mem_zalloc(sizeof *assets);
    pthread_mutex_init(&assets->lock, NULL);
    for (const struct file *f = files; f->name; f++)
        snprintf(assets->etags[f - files], sizeof assets->etags[0], "\"%016llx\"",
                 (unsigned long long)checksum64(content_of(f)));
    return assets;
}

void http_assets_free(struct http_assets **assets)
{
    for (size_t i = 0; i < FILE_N; i++)
        buf_close(&(*assets)->compressed[i]);
    pthread_mutex_destroy(&(*assets)->lock);
    mem_free(PTR_TAKE(*assets));
}
