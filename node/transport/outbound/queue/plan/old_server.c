#include "node/transport/outbound/queue/plan/old_server.h"

#include <ctype.h>

enum { QUOTED_MAX = 100 };

static bool is_host_name(struct slice name)
{
    bool has_letter = false;
    for (size_t i = 0; i < name.n; i++) {
        bool is_inner_dot = name.p[i] == '.' && i > 0 && i + 1 < name.n && name.p[i - 1] != '.';
        if (!isalnum(name.p[i]) && name.p[i] != '-' && !is_inner_dot)
            return false;
        has_letter |= isalpha(name.p[i]) != 0;
    }
    return has_letter && name.n <= ROUTE_TEXT_MAX;
}

int old_server_parse(struct slice text, struct old_server *s_r, struct err_detail *e)
{
    struct slice word = slice_word(&text), option = slice_trim(text), tls = SLICE_LITERAL("tls="), host;
    bool brackets;
    *s_r = (struct old_server){.tls = SMTP_TLS_MAY};
    if (route_host_split(word, &host, &s_r->port, &brackets) != 0 || !(route_is_address(host) || is_host_name(host)))
        return err_set(e, ERR_INVALID, "expected a host name or IP address, optionally with :PORT, but got \"%.*s\"",
                       (int)slice_first(word, QUOTED_MAX).n, (const char *)word.p);
    if (option.n > 0 && (!slice_istarts(option, tls) || route_tls_parse(slice_from(option, tls.n), &s_r->tls) != 0))
        return err_set(e, ERR_INVALID, "expected tls=may, none, require, verify or wrapped, but got \"%.*s\"",
                       (int)slice_first(option, QUOTED_MAX).n, (const char *)option.p);
    if (s_r->port == 0)
        s_r->port = s_r->tls == SMTP_TLS_WRAPPED ? 465 : 25;
    for (size_t i = 0; i < host.n; i++)
        s_r->host[i] = (char)tolower(host.p[i]);
    return 0;
}
