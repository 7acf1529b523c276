#include "base/libcurl.h"

#include "base/mem.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct libcurl_functions libcurl;
static struct err_detail load_failure;

static int functions_find(struct err_detail *e)
{
    static const struct {
        const char *name;
        void *pointer;
    } symbols[] = {
        {"curl_global_init", &libcurl.global_init},
        {"curl_easy_init", &libcurl.easy_init},
        {"curl_easy_setopt", &libcurl.easy_setopt},
        {"curl_easy_getinfo", &libcurl.easy_getinfo},
        {"curl_easy_perform", &libcurl.easy_perform},
        {"curl_easy_reset", &libcurl.easy_reset},
        {"curl_easy_cleanup", &libcurl.easy_cleanup},
        {"curl_easy_strerror", &libcurl.easy_strerror},
        {"curl_slist_append", &libcurl.slist_append},
        {"curl_slist_free_all", &libcurl.slist_free_all},
        {"curl_url", &libcurl.url},
        {"curl_url_set", &libcurl.url_set},
        {"curl_url_get", &libcurl.url_get},
        {"curl_url_cleanup", &libcurl.url_cleanup},
        {"curl_url_strerror", &libcurl.url_strerror},
        {"curl_free", &libcurl.free},
    };
    void *library = RTLD_DEFAULT;
    if (!dlsym(library, symbols[0].name) && !(library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL)))
        return err_set(e, ERR_IO, "%s", dlerror());
    for (size_t i = 0; i < sizeof symbols / sizeof symbols[0]; i++) {
        void *address = dlsym(library, symbols[i].name);
        if (!address)
            return err_set(e, ERR_IO, "libcurl lacks %s", symbols[i].name);
        memcpy(symbols[i].pointer, (const void *)&address, sizeof address);
    }
    return 0;
}

/* There is no matching curl_global_cleanup: clients come and go on several threads until the process exits. */
static void load(void)
{
    if (functions_find(&load_failure) == 0 && libcurl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        err_set(&load_failure, ERR_IO, "cannot initialize libcurl");
}

const char *libcurl_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load);
    return load_failure.text[0] ? load_failure.text : NULL;
}

void libcurl_request_begin(struct libcurl_request *r, const char *user_agent)
{
    *r = (struct libcurl_request){.easy = r->easy ? r->easy : libcurl.easy_init()};
    if (!r->easy)
        mem_lacking(0);
    libcurl_list_add(&r->headers, "Expect:");
    LIBCURL_SET(r, CURLOPT_HTTPHEADER, r->headers); /* later lines leave the head of the list in place */
    LIBCURL_SET(r, CURLOPT_USERAGENT, user_agent);
    LIBCURL_SET(r, CURLOPT_ERRORBUFFER, r->error);
    LIBCURL_SET(r, CURLOPT_NOSIGNAL, 1L);
    LIBCURL_SET(r, CURLOPT_PROTOCOLS_STR, "http,https");
    LIBCURL_SET(r, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    LIBCURL_SET(r, CURLOPT_PATH_AS_IS, 1L);
    LIBCURL_SET(r, CURLOPT_FOLLOWLOCATION, 0L);
    LIBCURL_SET(r, CURLOPT_PROXY, "");
    LIBCURL_SET(r, CURLOPT_NETRC, (long)CURL_NETRC_IGNORED);
    LIBCURL_SET(r, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    LIBCURL_SET(r, CURLOPT_SSL_VERIFYPEER, 1L);
    LIBCURL_SET(r, CURLOPT_SSL_VERIFYHOST, 2L);
}

void libcurl_request_end(struct libcurl_request *r)
{
    libcurl.easy_reset(r->easy);
    libcurl.slist_free_all(r->headers);
    r->headers = NULL;
}

void libcurl_request_close(struct libcurl_request *r)
{
    libcurl.easy_cleanup(r->easy);
    libcurl.slist_free_all(r->headers);
    *r = (struct libcurl_request){0};
}

void libcurl_option_note(struct libcurl_request *r, const char *option, CURLcode result)
{
    if (result != CURLE_OK && !r->rejected_option) {
        r->rejected_option = option;
        r->rejection = result;
    }
}

int libcurl_options_check(const struct libcurl_request *r, struct err_detail *e)
{
    if (!r->rejected_option)
        return 0;
    return err_set(e, ERR_UNAVAILABLE, "libcurl rejects %s: %s", r->rejected_option,
                   libcurl.easy_strerror(r->rejection));
}

void libcurl_list_add(struct curl_slist **list, const char *format, ...)
{
    char *line;
    va_list args;
    va_start(args, format);
    int n = vasprintf(&line, format, args);
    va_end(args);
    if (n < 0 || !(*list = libcurl.slist_append(*list, line)))
        mem_lacking(0);
    mem_wipe(line, (size_t)n);
    free(line);
}

long libcurl_info(const struct libcurl_request *r, CURLINFO what)
{
    long value = 0;
    libcurl.easy_getinfo(r->easy, what, &value);
    return value;
}

bool libcurl_headers_end(const struct libcurl_request *r, const char *line, size_t n)
{
    return n > 0 && (line[0] == '\r' || line[0] == '\n') && libcurl_info(r, CURLINFO_RESPONSE_CODE) >= 200;
}

const char *libcurl_error_text(const struct libcurl_request *r, CURLcode result)
{
    return r->error[0] ? r->error : libcurl.easy_strerror(result);
}
