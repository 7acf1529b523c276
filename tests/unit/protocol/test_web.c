/* Mail programs that set themselves up: what each asks, and what must not work. */
#include "tests/unit/protocol/support_client.h"

#include "protocol/autoconfig/setup.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void start(struct client *c, bool tls)
{
    client_init(c);
    c->peer.tls = tls;
    client_attach(c, web_session_new(&c->host, &c->fb->backend, &c->peer));
}

#define GET(target) "GET " target " HTTP/1.1\r\nHost: autoconfig.x.test\r\n\r\n"
#define OUTLOOK(address)                                                                                               \
    "<?xml version=\"1.0\"?><Autodiscover xmlns=\"http://schemas.microsoft.com/exchange/autodiscover/outlook/"         \
    "requestschema/2006\"><Request><EMailAddress>" address "</EMailAddress><AcceptableResponseSchema>"                 \
    "http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a</AcceptableResponseSchema>"       \
    "</Request></Autodiscover>"

static const char *post(const char *path, const char *body)
{
    static char text[4096];
    snprintf(text, sizeof text, "POST %s HTTP/1.1\r\nHost: x.test\r\nContent-Length: %zu\r\n\r\n%s", path, strlen(body),
             body);
    return text;
}

/* In the answer; a "!" before: not in it. */
static const struct {
    const char *path, *body; /* body: NULL, path is the whole request */
    const char *has[5];
} rows[] = {
    {GET("/mail/config-v1.1.xml?emailaddress=ann%40x.test"),
     NULL,
     {"200 OK", "<domain>x.test</domain>",
      "<incomingServer "
      "type=\"imap\">\n<hostname>mail.x.test</hostname>\n<port>993</port>\n<socketType>SSL</socketType>",
      "<port>587</port>\n<socketType>STARTTLS</socketType>\n<username>%EMAILADDRESS%</username>", "!pop3"}},
    {GET("/.well-known/autoconfig/mail/config-v1.1.xml"),
     NULL,
     {"200 OK", "<domain>x.test</domain>"}}, /* by the host */
    {GET("/mail/config-v1.1.xml?emailaddress=ann%40y.test"), NULL, {"404 Not Found"}},
    {GET("/mail/config-v1.1.xml?emailaddress=%3Cscript%3E%40x.test"), NULL, {"404 Not Found", "!script"}},
    {GET("/mail/config-v1.1.xml?emailaddress=%4"), NULL, {"404 Not Found"}},
    {GET("/mail.mobileconfig?emailaddress=o'neill%2Bbox@x.test"),
     NULL,
     {"200 OK", "application/x-apple-aspen-config", "<string>o&#39;neill+box@x.test</string>",
      "<key>IncomingMailServerPortNumber</key>\n<integer>993</integer>", "<string>EmailTypeIMAP</string>"}},
    {GET("/mail.mobileconfig"), NULL, {"404 Not Found"}},
    {GET("/"), NULL, {"200 OK", "text/html", "<form>", "Content-Security-Policy", "!role=\"alert\""}},
    {GET("/?emailaddress=ann@x.test"), NULL, {"mail.x.test<br>port 993, SSL/TLS", "emailaddress=ann%40x.test"}},
    {GET("/?emailaddress=ann@y.test"), NULL, {"200 OK", "role=\"alert\"", "!993"}},
    {GET("/?emailaddress=%22%3E%3Cb%3E"), NULL, {"200 OK", "role=\"alert\"", "!<b>"}},
    {GET("/metrics"), NULL, {"404 Not Found"}},
    {"GET /.well-known/mta-sts.txt HTTP/1.1\r\nHost: mta-sts.x.test\r\n\r\n",
     NULL,
     {"200 OK", "Content-Type: text/plain\r\n", "\r\n\r\nversion: STSv1\r\n"}},
    {"GET /.well-known/mta-sts.txt HTTP/1.1\r\nHost: mta-sts.y.test\r\n\r\n", NULL, {"404 Not Found", "!STSv1"}},
    {GET("/.well-known/acme-challenge/known"), NULL, {"200 OK", "\r\n\r\nknown.thumbprint"}},
    {GET("/.well-known/acme-challenge/unknown"), NULL, {"404 Not Found", "!thumbprint"}},
    {GET("/.well-known/acme-challenge/"), NULL, {"404 Not Found"}},
    {GET("/status.json"), NULL, {"404 Not Found"}},
    {"/autodiscover/autodiscover.xml",
     OUTLOOK("ann@x.test"),
     {"200 OK", "<Type>IMAP</Type>\n<Server>mail.x.test</Server>\n<Port>993</Port>",
      "<LoginName>ann@x.test</LoginName>", "<Encryption>TLS</Encryption>", "!POP3"}},
    {"/Autodiscover/Autodiscover.xml", OUTLOOK("\n ann@x.test \n"), {"<LoginName>ann@x.test</LoginName>"}},
    {"/autodiscover/autodiscover.xml", OUTLOOK("ann@y.test"), {"200 OK", "<ErrorCode>500</ErrorCode>", "!Server"}},
    {"/autodiscover/autodiscover.xml", OUTLOOK("&lt;x&gt;@x.test"), {"<ErrorCode>600</ErrorCode>"}},
    {"/autodiscover/autodiscover.xml", OUTLOOK("a@x.test</EMailAddress><EMailAddress>b@x.test"), {"<ErrorCode>600"}},
    {"/autodiscover/autodiscover.xml", "<EMailAddress>ann@x.test", {"<ErrorCode>600</ErrorCode>"}},
    {"/autodiscover/autodiscover.xml", "", {"<ErrorCode>600</ErrorCode>"}},
    {"/autodiscover/autodiscover.xml",
     "<EMailAddress>ann@x.test</EMailAddress><AcceptableResponseSchema>http://schemas.microsoft.com/exchange/"
     "autodiscover/"
     "mobilesync/responseschema/2006</AcceptableResponseSchema>",
     {"<ErrorCode>601</ErrorCode>"}},
    {"/", "x", {"405 Method Not Allowed"}},
    {"GET /mail/config-v1.1.xml HTTP/1.1\r\nHost: X.TEST:80\r\n\r\n", NULL, {"<domain>X.TEST</domain>"}},
    {"GET /mail/config-v1.1.xml HTTP/1.1\r\nHost: \"><b>\r\n\r\n", NULL, {"404 Not Found", "!<b>"}},
    {"GET / HTTP/1.0\r\n\r\n", NULL, {"200 OK", "Connection: close"}},
    {"POST /autodiscover/autodiscover.xml HTTP/1.1\r\nHost: x\r\nContent-Length: 16385\r\n\r\n", NULL, {"413 "}},
    {"POST /autodiscover/autodiscover.xml HTTP/1.1\r\nHost: x\r\n\r\n", NULL, {"411 "}},
    {"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", NULL, {"400 "}},
    {"\026\003\001\002\n\n", NULL, {"400 "}},
};

static void answers(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *request = rows[i].body ? post(rows[i].path, rows[i].body) : rows[i].path;
        for (size_t cut = 0; cut <= strlen(request); cut += 7) { /* in two pieces */
            struct client c;
            start(&c, true);
            client_send(&c, request, cut);
            client_say(&c, request + cut);
            const char *got = client_take(&c);
            for (size_t k = 0; k < 5 && rows[i].has[k]; k++) {
                const char *want = rows[i].has[k];
                if ((want[0] == '!') != !strstr(got, want + (want[0] == '!')))
                    fail_msg("row %zu, cut at %zu: %s: %s", i, cut, want, got);
            }
            client_close(&c);
        }
    }
}

/* Without TLS nobody is told where to send a password, if there is TLS. */
static void redirects(void **state)
{
    static const struct {
        const char *target, *host, *has;
    } to[] = {
        {"/autodiscover/autodiscover.xml", "autodiscover.x.test",
         "https://mail.x.test:443/autodiscover/autodiscover.xml\r\n"},
        {"/", "x.test", "https://mail.x.test:443/\r\n"},
        {"/", "mail.x.test", "https://mail.x.test:443/\r\n"},
        {"/?emailaddress=ann%40x.test", "", "https://mail.x.test:443/?emailaddress=ann%40x.test\r\n"},
        {"/mail.mobileconfig?emailaddress=ann@x.test", "x.test",
         "https://mail.x.test:443/mail.mobileconfig?emailaddress=ann@x.test\r\n"},
        {"/", "y.test", NULL},
        {"/mail/config-v1.1.xml", "x.test", NULL},
        {"/.well-known/acme-challenge/known", "x.test", NULL},
    };
    (void)state;
    for (size_t i = 0; i < 2 * sizeof to / sizeof to[0]; i++) {
        bool https = i % 2 == 0;
        struct client c;
        char request[300];
        start(&c, false);
        if (!https)
            c.fb->access.port[MAIL_HTTPS] = 0;
        snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", to[i / 2].target, to[i / 2].host);
        client_say(&c, request);
        const char *got = client_take(&c);
        bool moved = strstr(got, "302 Found") != NULL;
        if (moved != (https && to[i / 2].has) || (moved && !strstr(got, to[i / 2].has)))
            fail_msg("%s at %s: %s", to[i / 2].target, to[i / 2].host, got);
        client_close(&c);
    }
}

static void one_after_another(void **state)
{
    struct client c;
    (void)state;
    start(&c, true);
    client_say(&c, GET("/none") "\r\n" GET("/") "POST /autodiscover/autodiscover.xml HTTP/1.1\r\nHost: x.test\r\n"
                                                "Expect: 100-continue\r\nContent-Length: 3\r\n\r\n");
    const char *got = client_take(&c);
    const char *first = strstr(got, "404 Not Found"), *second = strstr(got, "200 OK");
    assert_true(first && second && first < second);
    assert_non_null(strstr(second, "HTTP/1.1 100 Continue\r\n\r\n"));
    client_expect(&c, "ab", "");
    client_expect(&c, "c", "HTTP/1.1 200 OK…");
    assert_false(c.session->closing);
    client_expect(&c, "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\nGET / HTTP/1.1", "HTTP/1.1 200 OK…");
    client_close(&c);
}

static void a_head_without_end(void **state)
{
    struct client c;
    char line[] = "X: 0123456789012345678901234567890123456789\r\n";
    (void)state;
    start(&c, true);
    client_say(&c, "GET / HTTP/1.1\r\n");
    for (int i = 0; i < 200 && !c.released; i++)
        client_say(&c, line);
    assert_non_null(strstr(client_take(&c), "431 "));
    client_close(&c);
}

static void unknown_access(void **state)
{
    struct client c;
    (void)state;
    start(&c, true);
    c.fb->access.host[0] = 0;
    client_expect(&c, GET("/mail/config-v1.1.xml"), "HTTP/1.1 404…");
    client_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers),           cmocka_unit_test(redirects),
        cmocka_unit_test(one_after_another), cmocka_unit_test(a_head_without_end),
        cmocka_unit_test(unknown_access),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
