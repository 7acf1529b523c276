#include "protocol/autoconfig/setup.h"

#include "base/hash.h"
#include "base/percent.h"

#include <stdio.h>

static const char proof_path[] = "/.well-known/acme-challenge/";

struct slice setup_token(struct slice path)
{
    return slice_from(path, sizeof proof_path - 1);
}

enum setup_kind setup_kind_of(struct slice path)
{
    static const struct {
        const char *path;
        enum setup_kind kind;
    } table[] = {{"/", SETUP_PAGE},
                 {"/mail/config-v1.1.xml", SETUP_THUNDERBIRD},
                 {"/.well-known/autoconfig/mail/config-v1.1.xml", SETUP_THUNDERBIRD},
                 {"/mail.mobileconfig", SETUP_APPLE},
                 {"/.well-known/mta-sts.txt", SETUP_STS},
                 {"/autodiscover/autodiscover.xml", SETUP_OUTLOOK}}; /* also as /Autodiscover/Autodiscover.xml */
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        if (slice_ieq(path, slice_str(table[i].path)))
            return table[i].kind;
    return slice_istarts(path, slice_str(proof_path)) ? SETUP_PROOF : SETUP_NONE;
}

/* Text for XML and HTML, between tags and in attributes. */
static void text_put(struct buf *out, struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        const char *entity = s.p[i] == '&'    ? "&amp;"
                             : s.p[i] == '<'  ? "&lt;"
                             : s.p[i] == '>'  ? "&gt;"
                             : s.p[i] == '"'  ? "&quot;"
                             : s.p[i] == '\'' ? "&#39;"
                                              : NULL;
        if (entity)
            buf_append_str(out, entity);
        else
            buf_append_byte(out, s.p[i]);
    }
}

static void element_put(struct buf *out, const char *name, const char *text)
{
    buf_printf(out, "<%s>", name);
    text_put(out, slice_str(text));
    buf_printf(out, "</%s>\n", name);
}

/* How a service is reached. implicit: TLS from the first octet, else after STARTTLS. */
struct server {
    const char *protocol; /* "imap", "pop3", "smtp" */
    uint16_t port;
    bool implicit;
};

/* All that there are, the best first: what a program takes if it does not ask. */
static unsigned servers_of(const struct mail_access *a, struct server out[MAIL_SERVICES])
{
    static const struct {
        enum mail_service service;
        const char *protocol;
        bool implicit;
    } order[] = {{MAIL_IMAPS, "imap", true}, {MAIL_IMAP, "imap", false},       {MAIL_POP3S, "pop3", true},
                 {MAIL_POP3, "pop3", false}, {MAIL_SUBMISSIONS, "smtp", true}, {MAIL_SUBMISSION, "smtp", false}};
    unsigned n = 0;
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++)
        if (a->port[order[i].service])
            out[n++] = (struct server){order[i].protocol, a->port[order[i].service], order[i].implicit};
    return n;
}

/* The best one for that protocol; port 0: there is none. */
static struct server server_find(const struct mail_access *a, const char *protocol)
{
    struct server all[MAIL_SERVICES];
    unsigned n = servers_of(a, all);
    for (unsigned i = 0; i < n; i++)
        if (strcmp(all[i].protocol, protocol) == 0)
            return all[i];
    return (struct server){protocol, 0, false};
}

static void dav_url_put(struct buf *out, const struct mail_access *a)
{
    buf_append_str(out, "https://");
    text_put(out, slice_str(a->host));
    if (a->port[MAIL_HTTPS] != 443)
        buf_printf(out, ":%u", a->port[MAIL_HTTPS]);
    buf_append_str(out, "/dav/");
}

/* ---- Thunderbird ---- */

static void thunderbird_dav(struct buf *out, const char *element, const char *type, const struct mail_access *a)
{
    buf_printf(out,
               "<%s type=\"%s\">\n<username>%%EMAILADDRESS%%</username>\n"
               "<authentication>http-basic</authentication>\n<serverURL>",
               element, type);
    dav_url_put(out, a);
    buf_printf(out, "</serverURL>\n</%s>\n", element);
}

void setup_thunderbird(struct buf *out, struct slice domain, const struct mail_access *a)
{
    struct server all[MAIL_SERVICES];
    unsigned n = servers_of(a, all);
    buf_append_str(out,
                   "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<clientConfig version=\"1.1\">\n<emailProvider id=\"");
    text_put(out, domain);
    buf_append_str(out, "\">\n<domain>");
    text_put(out, domain);
    buf_append_str(out, "</domain>\n<displayName>");
    text_put(out, domain);
    buf_append_str(out, "</displayName>\n<displayShortName>");
    text_put(out, domain);
    buf_append_str(out, "</displayShortName>\n");
    for (unsigned i = 0; i < n; i++) {
        const char *kind = strcmp(all[i].protocol, "smtp") == 0 ? "outgoingServer" : "incomingServer";
        buf_printf(out, "<%s type=\"%s\">\n", kind, all[i].protocol);
        element_put(out, "hostname", a->host);
        buf_printf(out,
                   "<port>%u</port>\n<socketType>%s</socketType>\n<username>%%EMAILADDRESS%%</username>\n"
                   "<authentication>password-cleartext</authentication>\n</%s>\n",
                   all[i].port, all[i].implicit ? "SSL" : "STARTTLS", kind);
    }
    buf_append_str(out, "</emailProvider>\n");
    if (a->port[MAIL_HTTPS]) {
        thunderbird_dav(out, "addressBook", "carddav", a);
        thunderbird_dav(out, "calendar", "caldav", a);
    }
    buf_append_str(out, "</clientConfig>\n");
}

/* ---- Apple ---- */

static void key_put(struct buf *out, const char *key, const char *text)
{
    element_put(out, "key", key);
    element_put(out, "string", text);
}

/* The same address gives the same one, so a profile that comes again replaces the first. */
static void identity_put(struct buf *out, const char *what, const char *address)
{
    char text[SETUP_ADDRESS_MAX + 40], id[37];
    int n = snprintf(text, sizeof text, "%s %s", what, address);
    struct sum128 s = checksum128(slice_make(text, (size_t)n));
    snprintf(id, sizeof id, "%08x-%04x-8%03x-a%03x-%012llx", (unsigned)(s.hi >> 32), (unsigned)(s.hi >> 16 & 0xffff),
             (unsigned)(s.hi & 0xfff), (unsigned)(s.lo >> 48 & 0xfff), (unsigned long long)(s.lo & 0xffffffffffff));
    key_put(out, "PayloadUUID", id);
    snprintf(text, sizeof text, "merlion.%s.%s", what, id);
    key_put(out, "PayloadIdentifier", text);
    buf_append_str(out, "<key>PayloadVersion</key>\n<integer>1</integer>\n");
}

static void apple_server(struct buf *out, const char *way, const struct server *s, const char *address,
                         const struct mail_access *a)
{
    char key[64];
    snprintf(key, sizeof key, "%sMailServerAuthentication", way);
    key_put(out, key, "EmailAuthPassword");
    snprintf(key, sizeof key, "%sMailServerHostName", way);
    key_put(out, key, a->host);
    snprintf(key, sizeof key, "%sMailServerUsername", way);
    key_put(out, key, address);
    buf_printf(out,
               "<key>%sMailServerPortNumber</key>\n<integer>%u</integer>\n<key>%sMailServerUseSSL</key>\n<true/>\n",
               way, s->port, way);
}

/* Without a principal URL, the device asks the well-known path. */
static void apple_dav(struct buf *out, const char *protocol, const char *type, const char *address,
                      const struct mail_access *a)
{
    const char *const texts[][2] = {{"AccountDescription", address}, {"HostName", a->host}, {"Username", address}};
    buf_append_str(out, "<dict>\n");
    key_put(out, "PayloadType", type);
    identity_put(out, protocol, address);
    key_put(out, "PayloadDisplayName", address);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        buf_printf(out, "<key>%s%s</key>\n", protocol, texts[i][0]);
        element_put(out, "string", texts[i][1]);
    }
    buf_printf(out, "<key>%sPort</key>\n<integer>%u</integer>\n<key>%sUseSSL</key>\n<true/>\n</dict>\n", protocol,
               a->port[MAIL_HTTPS], protocol);
}

void setup_apple(struct buf *out, const char *address, const struct mail_access *a)
{
    struct server in = server_find(a, "imap"), sends = server_find(a, "smtp");
    bool pop = in.port == 0;
    if (pop)
        in = server_find(a, "pop3");
    buf_append_str(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                        "<!DOCTYPE plist PUBLIC \"-//Apple//DTD PLIST 1.0//EN\" "
                        "\"http://www.apple.com/DTDs/PropertyList-1.0.dtd\">\n"
                        "<plist version=\"1.0\">\n<dict>\n<key>PayloadContent</key>\n<array>\n<dict>\n");
    key_put(out, "PayloadType", "com.apple.mail.managed");
    identity_put(out, "account", address);
    key_put(out, "PayloadDisplayName", address);
    key_put(out, "EmailAccountDescription", address);
    key_put(out, "EmailAccountType", pop ? "EmailTypePOP" : "EmailTypeIMAP");
    key_put(out, "EmailAddress", address);
    apple_server(out, "Incoming", &in, address, a);
    apple_server(out, "Outgoing", &sends, address, a);
    buf_append_str(out, "<key>OutgoingPasswordSameAsIncomingPassword</key>\n<true/>\n</dict>\n");
    if (a->port[MAIL_HTTPS]) {
        apple_dav(out, "CalDAV", "com.apple.caldav.account", address, a);
        apple_dav(out, "CardDAV", "com.apple.carddav.account", address, a);
    }
    buf_append_str(out, "</array>\n");
    key_put(out, "PayloadType", "Configuration");
    identity_put(out, "profile", address);
    key_put(out, "PayloadDisplayName", address);
    key_put(out, "PayloadDescription", "Sets up this mail account. You will be prompted for your password.");
    buf_append_str(out, "</dict>\n</plist>\n");
}

/* ---- Outlook ---- */

#define OUTLOOK_HEAD                                                                                                   \
    "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n"                                                                     \
    "<Autodiscover xmlns=\"http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006\">\n"

void setup_outlook(struct buf *out, const char *address, const struct mail_access *a)
{
    static const char *const protocols[][2] = {{"imap", "IMAP"}, {"pop3", "POP3"}, {"smtp", "SMTP"}};
    buf_append_str(
        out, OUTLOOK_HEAD
        "<Response xmlns=\"http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a\">\n"
        "<Account>\n<AccountType>email</AccountType>\n<Action>settings</Action>\n");
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        struct server s = server_find(a, protocols[i][0]);
        if (s.port == 0)
            continue;
        buf_printf(out, "<Protocol>\n<Type>%s</Type>\n", protocols[i][1]);
        element_put(out, "Server", a->host);
        buf_printf(out, "<Port>%u</Port>\n<DomainRequired>off</DomainRequired>\n", s.port);
        element_put(out, "LoginName", address);
        buf_printf(out,
                   "<SPA>off</SPA>\n<SSL>on</SSL>\n<Encryption>%s</Encryption>\n<AuthRequired>on</AuthRequired>\n"
                   "</Protocol>\n",
                   s.implicit ? "SSL" : "TLS");
    }
    buf_append_str(out, "</Account>\n</Response>\n</Autodiscover>\n");
}

void setup_outlook_error(struct buf *out, int code, int64_t now_ms)
{
    int s = (int)(now_ms / 1000 % 86400);
    buf_printf(out,
               OUTLOOK_HEAD "<Response>\n<Error Time=\"%02d:%02d:%02d\" Id=\"%d\">\n<ErrorCode>%d</ErrorCode>\n"
                            "<Message>%s</Message>\n<DebugData/>\n</Error>\n</Response>\n</Autodiscover>\n",
               s / 3600, s / 60 % 60, s % 60, (int)(now_ms % 1000000), code,
               code == 500   ? "The e-mail address cannot be found"
               : code == 601 ? "The requested schema version is not supported"
                             : "Invalid request");
}

/* ---- people ---- */

static const char page_head[] =
    "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>Set up your "
    "mail</title>\n<style>\n"
    ":root { color-scheme: light dark; --soft: light-dark(#5b6966, #9caba8); --edge: light-dark(#d5dcda, #36433f); "
    "--accent: light-dark(#0b7a6b, #4fc3b1) }\n"
    "* { box-sizing: border-box; margin: 0 }\n"
    "body { background: light-dark(#f6f7f6, #101615); color: light-dark(#17211f, #e6eceb); font: 1.0625rem/1.5 "
    "system-ui, "
    "sans-serif; margin: 0 auto; max-width: 36rem; padding: clamp(2rem, 9vw, 5rem) 1.25rem }\n"
    "h1 { font-size: 2rem; letter-spacing: -.015em; line-height: 1.2 }\n"
    "h2 { font-size: 1.0625rem; margin-top: 2.25rem }\n"
    "p { color: var(--soft); margin-top: .5rem }\n"
    "[role=alert] { color: light-dark(#b3261e, #ff8a80) }\n"
    "form { display: flex; flex-wrap: wrap; gap: .6rem; margin-top: 1.5rem }\n"
    "label { flex-basis: 100% }\n"
    "input { background: light-dark(#fff, #18201f); flex: 1 1 14rem; min-width: 0 }\n"
    "input, button, .button { border: 1px solid var(--edge); border-radius: .5rem; color: inherit; font: inherit; "
    "padding: .6rem .85rem }\n"
    "button, .button { background: var(--accent); border-color: transparent; color: light-dark(#fff, #08211d); "
    "display: inline-block; font-weight: 600; text-decoration: none }\n"
    ".button { margin-top: .8rem }\n"
    ":focus-visible { outline: 2px solid var(--accent); outline-offset: 2px }\n"
    "table { border-collapse: collapse; margin-top: .8rem; width: 100% }\n"
    "th, td { border-top: 1px solid var(--edge); overflow-wrap: anywhere; padding: .5rem .75rem .5rem 0; text-align: "
    "left; "
    "vertical-align: top }\n"
    "th { color: var(--soft); font-weight: 400; width: 40% }\n</style>\n</head>\n<body>\n<h1>Set up your mail</h1>\n";

static void page_server(struct buf *out, const char *what, const struct mail_access *a, const struct server *s)
{
    buf_printf(out, "<tr><th scope=\"row\">%s</th><td>", what);
    text_put(out, slice_str(a->host));
    buf_printf(out, "<br>port %u, %s</td></tr>\n", s->port, s->implicit ? "SSL/TLS" : "STARTTLS");
}

static void page_settings(struct buf *out, const char *address, const struct mail_access *a)
{
    static const char *const incoming[][2] = {{"imap", "Incoming mail, IMAP"}, {"pop3", "Incoming mail, POP3"}};
    struct server sends = server_find(a, "smtp");
    buf_append_str(out,
                   "<h2>iPhone, iPad and Mac</h2>\n<p>Install this profile and enter your password when prompted.</p>\n"
                   "<a class=\"button\" href=\"/mail.mobileconfig?emailaddress=");
    percent_encode(slice_str(address), PERCENT_FORM, out);
    buf_append_str(out, "\">Download profile</a>\n<h2>Thunderbird, Outlook and others</h2>\n"
                        "<p>Add an account with your address and password. If your mail client asks for server "
                        "settings, use these:</p>\n<table>\n"
                        "<tr><th scope=\"row\">User name</th><td>");
    text_put(out, slice_str(address));
    buf_append_str(out, "</td></tr>\n");
    for (size_t i = 0; i < sizeof incoming / sizeof incoming[0]; i++) {
        struct server s = server_find(a, incoming[i][0]);
        if (s.port)
            page_server(out, incoming[i][1], a, &s);
    }
    if (sends.port)
        page_server(out, "Outgoing mail, SMTP", a, &sends);
    if (a->port[MAIL_HTTPS]) {
        buf_append_str(out, "<tr><th scope=\"row\">Calendars and contacts, CalDAV and CardDAV</th><td>");
        dav_url_put(out, a);
        buf_append_str(out, "</td></tr>\n");
    }
    buf_append_str(out, "</table>\n");
}

void setup_page(struct buf *out, const char *address, const struct mail_access *a, bool wrong, unsigned links)
{
    buf_append_str(out, page_head);
    if (wrong)
        buf_append_str(out, "<p role=\"alert\">This server does not host that address. Check the spelling.</p>\n");
    buf_append_str(
        out,
        "<form>\n<label for=\"address\">Your email address</label>\n"
        "<input id=\"address\" name=\"emailaddress\" inputmode=\"email\" autocapitalize=\"none\" spellcheck=\"false\" "
        "autocomplete=\"email\" required value=\"");
    text_put(out, slice_str(address));
    buf_append_str(out, "\">\n<button>Show settings</button>\n</form>\n");
    if (address[0] && a)
        page_settings(out, address, a);
    if (links & SETUP_LINK_WEBMAIL)
        buf_append_str(out, "<p><a href=\"/mail/\">Open webmail</a>: read and write mail in the browser.</p>\n");
    if (links & SETUP_LINK_ACCOUNT)
        buf_append_str(out, "<p><a href=\"/account/\">Manage your account</a>: password, out-of-office reply, "
                            "forwarding and filters.</p>\n");
    buf_append_str(out, "</body>\n</html>\n");
}
