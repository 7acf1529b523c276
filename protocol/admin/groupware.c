#include "protocol/admin/groupware.h"

#include "base/text.h"

bool groupware_is_server(const char *source)
{
    return strcmp(source, "google") == 0 || strcmp(source, "microsoft") == 0 || strstr(source, "://");
}

static bool names_user(struct slice text)
{
    return slice_contains(text, SLICE_LITERAL("%u")) || slice_contains(text, SLICE_LITERAL("%n"));
}

static const char *url_of(const char *source, bool is_contacts)
{
    if (strcmp(source, "google") == 0)
        return is_contacts ? "https://www.googleapis.com/carddav/v1/principals/%u/lists/default/"
                           : "https://apidata.googleusercontent.com/caldav/v2/%u/user";
    return strcmp(source, "microsoft") == 0 ? "graph+https://graph.microsoft.com" : source;
}

int groupware_server_parse(const char *source, bool is_contacts, struct groupware_server *server_r,
                           struct err_detail *e)
{
    struct slice rest = slice_str(url_of(source, is_contacts));
    struct groupware_server s = {.is_confined = !slice_contains(rest, SLICE_LITERAL("%n")) ||
                                                slice_contains(rest, SLICE_LITERAL("%u")) ||
                                                slice_contains(rest, SLICE_LITERAL("%d"))};
    s.is_graph = slice_iskip(&rest, "graph+");
    s.has_kind = slice_iskip(&rest, "caldav+") ? !is_contacts : !slice_iskip(&rest, "carddav+") || is_contacts;
    s.scheme = slice_str(slice_iskip(&rest, "https://") ? "https://" : slice_iskip(&rest, "http://") ? "http://" : "");
    s.host = slice_first(rest, slice_find(rest, '/'));
    s.path = s.is_graph ? SLICE_LITERAL("/v1.0/users/%u") : slice_from(rest, s.host.n);
    for (size_t at; (at = slice_find(s.host, '@')) < s.host.n; s.host = slice_from(s.host, at + 1))
        s.login = slice_first(rest, (size_t)(s.host.p - rest.p) + at);
    s.is_shared_login = s.login.n && !names_user(s.login);
    *server_r = s;
    if (s.scheme.n == 0 || s.host.n == 0 || slice_contains(s.host, SLICE_LITERAL("%")) ||
        slice_contains(s.login, SLICE_LITERAL(":")) || strpbrk(source, " ?#\\"))
        return err_set(e, ERR_INVALID,
                       "name the server of calendars and contacts as google, microsoft or "
                       "https://[LOGIN@]HOST[/PATH], without a password");
    if (s.is_shared_login && !names_user(s.path))
        return err_set(e, ERR_INVALID,
                       "a URL with a fixed login needs %%u or %%n in its path, or all users would get the same data");
    return 0;
}
