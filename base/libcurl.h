/* What every HTTP client shares: libcurl's initialization, and a request with safe defaults. Each client adds its own limits,
 * and drives the transfer in its own way. A request belongs to one thread at a time.
 *
 * libcurl is called through a table, so that mailctl need not link it, which would slow down each of its starts. */
#ifndef BASE_LIBCURL_H
#define BASE_LIBCURL_H

#include "base/err.h"

#include <curl/curl.h>
#include <stdbool.h>

/* Valid after libcurl_load. */
extern struct libcurl_functions {
    CURLcode (*global_init)(long);
    CURL *(*easy_init)(void);
    CURLcode (*easy_setopt)(CURL *, CURLoption, ...);
    CURLcode (*easy_getinfo)(CURL *, CURLINFO, ...);
    CURLcode (*easy_perform)(CURL *);
    void (*easy_reset)(CURL *);
    void (*easy_cleanup)(CURL *);
    const char *(*easy_strerror)(CURLcode);
    struct curl_slist *(*slist_append)(struct curl_slist *, const char *);
    void (*slist_free_all)(struct curl_slist *);
    CURLU *(*url)(void);
    CURLUcode (*url_set)(CURLU *, CURLUPart, const char *, unsigned);
    CURLUcode (*url_get)(CURLU *, CURLUPart, char **, unsigned);
    void (*url_cleanup)(CURLU *);
    const char *(*url_strerror)(CURLUcode);
    void (*free)(void *);
} libcurl;

/* Initializes the library, and loads it first unless the program links it. Must precede any other use of libcurl.
 * Returns NULL, or the reason for a failure. Any thread, any number of times. */
const char *libcurl_load(void);

/* Start from all zero. It must not move while it is in use. */
struct libcurl_request {
    CURL *easy;
    struct curl_slist *headers;
    const char *rejected_option; /* the first one */
    CURLcode rejection;
    char error[CURL_ERROR_SIZE];
};

/* The defaults: HTTP/1.1 or HTTPS only; TLS 1.2 or later, with a verified certificate for the host; the path as it is; no
 * redirect, proxy, netrc file, signal or "Expect: 100-continue". */
void libcurl_request_begin(struct libcurl_request *r, const char *user_agent);
/* Forgets the options and headers. The handle and its connection stay for the next libcurl_request_begin. */
void libcurl_request_end(struct libcurl_request *r);
void libcurl_request_close(struct libcurl_request *r);

/* curl_easy_setopt. A rejection is reported by libcurl_options_check. */
#define LIBCURL_SET(r, option, value) libcurl_option_note(r, #option, libcurl.easy_setopt((r)->easy, option, value))
void libcurl_option_note(struct libcurl_request *r, const char *option, CURLcode result);
/* ERR_UNAVAILABLE if libcurl has rejected an option. That may have been a restriction, so the request must not be sent. */
int libcurl_options_check(const struct libcurl_request *r, struct err_detail *e);

/* Appends a formatted line to a list, such as r->headers. The line may contain a secret: only the list keeps a copy. */
void libcurl_list_add(struct curl_slist **list, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* curl_easy_getinfo, for values of type long. */
long libcurl_info(const struct libcurl_request *r, CURLINFO what);
/* For a header callback: whether this line ends the headers of the final response. */
bool libcurl_headers_end(const struct libcurl_request *r, const char *line, size_t n);
/* The most detailed description of a transfer's failure. Valid until the next request. */
const char *libcurl_error_text(const struct libcurl_request *r, CURLcode result);

#endif
