#include "node/identity/directory/oidc/hosts.h"

#include "base/inside.h"
#include "base/url.h"

#include <stdio.h>
#include <stdlib.h>

static bool line_matches(const char *text, const char *host, char address_r[INET6_ADDRSTRLEN])
{
    struct inside_address parsed;
    struct slice line = slice_make(text, strcspn(text, "#\r\n"));
    struct slice address = slice_word(&line);
    struct slice name = slice_word(&line);
    while (name.n > 0 && !slice_ieq(name, slice_str(host)))
        name = slice_word(&line);
    if (name.n == 0)
        return false;
    snprintf(address_r, INET6_ADDRSTRLEN, "%.*s", (int)address.n, (const char *)address.p);
    return inside_parse(address_r, &parsed);
}

static bool file_search(const char *path, const char *host, char address_r[INET6_ADDRSTRLEN])
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;
    bool found = false;
    if (!file)
        return false;
    while (!found && getline(&line, &size, file) > 0)
        found = line_matches(line, host, address_r);
    free(line);
    fclose(file);
    return found;
}

/* The HTTP client knows localhost itself, and tries both of its addresses. */
bool hosts_file_find(const char *path, const char *url, char address_r[INET6_ADDRSTRLEN])
{
    struct url parsed;
    return !url_parse(slice_str(url), &parsed, NULL) && strcmp(parsed.host, "localhost") != 0 &&
           file_search(path, parsed.host, address_r);
}
