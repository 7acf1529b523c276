/* Overrides of members' addresses, and DIR/node/addresses: the line "addresses 1", then "HOST IP..." for each host name. The file
 * needs no checksum, because a peer is known by its certificate and the next lookup replaces a wrong address. */
#include "replication/addresses.h"

#include "io/resolver.h"
#include "replication/identity/internal.h"
#include "replication/node_file.h"

#include <unistd.h>

static const char file_name[] = "addresses", header[] = "addresses 1\n";

bool peer_override_next(struct slice *overrides, struct slice *name_r, struct slice *address_r)
{
    struct slice word = slice_word(overrides);
    *name_r = slice_first(word, slice_find(word, '='));
    *address_r = slice_from(word, name_r->n + 1);
    return word.n > 0;
}

struct slice peer_address(const char *overrides, struct slice name, struct slice recorded)
{
    struct slice rest = slice_str(overrides ? overrides : ""), member, address;
    while (peer_override_next(&rest, &member, &address))
        if (slice_eq(member, name))
            return address;
    return recorded;
}

static void line_load(char *line)
{
    struct resolver_answer known = {0};
    const char *host = strsep(&line, " ");
    while (line && known.n < RESOLVER_ADDRESSES_MAX)
        known.n += resolver_address_parse(strsep(&line, " "), &known.addresses[known.n]);
    if (known.n)
        resolver_remember(host, &known);
}

void peer_addresses_load(const char *data_dir)
{
    char *text = NULL;
    int dir = identity_dir_open(data_dir, false, NULL);
    if (dir < 0)
        return;
    if (identity_dir_read(dir, file_name, &text, NULL) == 0 && strncmp(text, header, strlen(header)) == 0)
        for (char *rest = text + strlen(header); rest;)
            line_load(strsep(&rest, "\n"));
    mem_free(text);
    close(dir);
}

void peer_addresses_add(struct buf *text, const char *host, const struct resolver_answer *known)
{
    if (known->n == 0)
        return;
    buf_printf(text, "%s%s", buf_len(text) ? "" : header, host);
    for (unsigned i = 0; i < known->n; i++) {
        char address[INET6_ADDRSTRLEN];
        resolver_address_text(&known->addresses[i], address);
        buf_printf(text, " %s", address);
    }
    buf_append_byte(text, '\n');
}

int peer_addresses_save(const char *data_dir, struct slice text, struct err_detail *e)
{
    return node_file_replace(data_dir, file_name, text, e);
}
