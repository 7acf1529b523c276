#include "node/http/assets.h"

#include "base/hash.h"
#include "node/http/call.h"

#include <stdio.h>

/* CMake writes assets.def, with a line ASSET(symbol, "DIR/FILE") for each file. */
#define ASSET(symbol, name)                                                                                            \
    __asm__(".pushsection .rodata\n" #symbol ":\n.incbin \"" ASSETS_FOLDER "/" name "\"\n" #symbol                     \
            "_end:\n.byte 0\n.popsection");                                                                            \
    extern const uint8_t symbol[] __attribute__((visibility("hidden")));                                               \
    extern const uint8_t symbol##_end[] __attribute__((visibility("hidden")));
#include <assets.def>
#undef ASSET

static const struct file {
    const char *name;
    const uint8_t *start, *end;
} files[] = {
#define ASSET(symbol, name) {name, symbol, symbol##_end},
#include <assets.def>
#undef ASSET
    {0},
};

static const struct {
    const char *path, *file;
    unsigned surface;
} pages[] = {
    {"/admin/", "admin/index.html", HTTP_SURFACE_ADMIN},   {"/account/", "account/index.html", HTTP_SURFACE_ACCOUNT},
    {"/", "status/index.html", HTTP_SURFACE_OPERATOR},     {"/page.css", "status/page.css", HTTP_SURFACE_OPERATOR},
    {"/page.js", "status/page.js", HTTP_SURFACE_OPERATOR},
};

static const char security_fields[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "X-Frame-Options: DENY\r\n";

struct http_assets {
    char etags[sizeof files / sizeof files[0]][20]; /* from the content, so all nodes of a release agree */
};

struct assets_handler {
    struct http_handler handler; /* first */
    const struct http_assets *assets;
    unsigned surfaces;
};

static struct slice content_of(const struct file *f)
{
    return slice_make(f->start, (size_t)(f->end - f->start));
}

static const char *type_of(const struct file *f)
{
    const char *extension = strrchr(f->name, '.');
    if (strcmp(extension, ".html") == 0)
        return "text/html; charset=utf-8";
    if (strcmp(extension, ".css") == 0)
        return "text/css; charset=utf-8";
    return strcmp(extension, ".svg") == 0 ? "image/svg+xml" : "text/javascript; charset=utf-8";
}

static const struct file *file_find(struct slice name)
{
    for (const struct file *f = files; f->name; f++)
        if (slice_eq(name, slice_str(f->name)))
            return f;
    return NULL;
}

static void file_send(const struct assets_handler *a, const struct http_request *r, const struct file *f)
{
    const char *etag = a->assets->etags[f - files];
    struct slice cached = http_field_find(r->fields, "If-None-Match");
    bool is_cached = memmem(cached.p, cached.n, etag, strlen(etag)) != NULL;
    struct buf fields = {0};
    buf_printf(&fields, "Cache-Control: no-cache\r\nETag: %s\r\n%s", etag, security_fields);
    const struct http_response response = {is_cached ? 304 : 200, type_of(f), buf_slice(&fields)};
    http_respond(a->handler.session, &response, content_of(f));
    buf_close(&fields);
}

static bool on_begin(struct http_handler *h, const struct http_request *r)
{
    const struct assets_handler *a = (const struct assets_handler *)(void *)h;
    const struct slice prefix = SLICE_LITERAL("/assets/");
    const struct file *f = NULL;
    if (slice_eq(slice_first(r->path, prefix.n), prefix))
        f = file_find(slice_from(r->path, prefix.n));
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
        if (slice_eq(r->path, path))
            f = file_find(slice_str(pages[i].file));
    }
    if (f && http_request_is(r, "GET"))
        file_send(a, r, f);
    else if (f)
        http_refuse(h->session, 405, NULL);
    return f != NULL;
}

static void on_free(struct http_handler *h)
{
    mem_free(h);
}

struct http_handler *http_assets_handler_new(const struct http_assets *assets, unsigned surfaces)
{
    static const struct http_handler_ops ops = {.begin = on_begin, .free = on_free};
    struct assets_handler *a = mem_alloc(sizeof *a);
    *a = (struct assets_handler){.handler.ops = &ops, .assets = assets, .surfaces = surfaces};
    return &a->handler;
}

struct http_assets *http_assets_new(void)
{
    struct http_assets *assets = mem_zalloc(sizeof *assets);
    for (const struct file *f = files; f->name; f++)
        snprintf(assets->etags[f - files], sizeof assets->etags[0], "\"%016llx\"",
                 (unsigned long long)checksum64(content_of(f)));
    return assets;
}

void http_assets_free(struct http_assets **assets)
{
    mem_free(*assets);
    *assets = NULL;
}
