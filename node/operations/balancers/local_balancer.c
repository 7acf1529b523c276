#include "node/operations/balancers/local_balancer.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/hash.h"
#include "base/inside.h"
#include "base/mem.h"
#include "base/split.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define STATE_PATH "/run/merlion-balancer/state"

enum {
    SILENT_MS = 30000, /* a round of the service waits up to 15 s for maild */
    FAULT_MS = 10000,  /* keepalived passes through its fault state when it starts */
};

/* What follows these words on their line. p is NULL if there is no such line. */
static struct slice line_find(const char *text, const char *first, const char *second)
{
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        struct slice line = split_next(&rest, '\n');
        if (slice_eq(slice_word(&line), slice_str(first)) &&
            (!second || slice_eq(slice_word(&line), slice_str(second))))
            return line.n > 0 ? slice_trim(line) : SLICE_LITERAL("");
    }
    return (struct slice){0};
}

static bool keepalived_is(const struct local_balancer *b, const char *state)
{
    return line_find(b->text, "keepalived", state).p != NULL;
}

void local_balancer_poll(struct local_balancer *b, bool is_excused)
{
    const int64_t now = clock_steady_ms();
    char text[sizeof b->text] = "";
    (void)file_read_start(AT_FDCWD, STATE_PATH, text, sizeof text - 1);
    if (line_find(text, "beat", NULL).n > 0 && checksum64(slice_str(text)) != b->checksum) {
        memcpy(b->text, text, sizeof text);
        b->checksum = checksum64(slice_str(text));
        b->instance = checksum64(line_find(text, "instance", NULL));
        b->changed_ms = now;
    } else if (now - b->changed_ms > SILENT_MS) {
        b->text[0] = 0;
    }
    if (is_excused || !b->sound_ms || !(keepalived_is(b, "FAULT") || keepalived_is(b, "STOP")))
        b->sound_ms = now;
}

static const char *keepalived_state(const struct local_balancer *b, bool stands_aside)
{
    if (!b->text[0] || keepalived_is(b, "UNKNOWN"))
        return "unknown";
    if (keepalived_is(b, "MASTER") || keepalived_is(b, "BACKUP"))
        return keepalived_is(b, "MASTER") ? "master" : "backup";
    if (stands_aside && keepalived_is(b, "FAULT"))
        return "aside";
    if (clock_steady_ms() - b->sound_ms < FAULT_MS)
        return "starting";
    return keepalived_is(b, "FAULT") ? "fault" : "stopped";
}

json_t *local_balancer_describe(const struct local_balancer *b, const struct config *c, bool stands_aside)
{
    json_t *addresses = json_object();
    for (struct slice rest = slice_str(c->shared_address), word; (word = slice_word(&rest)).n > 0;) {
        char *shared = mem_strndup(word);
        const struct slice own = line_find(b->text, "own", shared);
        json_t *address = json_pack("{s:b, s:b}", "holds", inside_machine(shared), "unusable",
                                    line_find(b->text, "unusable", shared).p != NULL);
        if (own.n > 0)
            json_object_set_new(address, "own", json_stringn((const char *)own.p, own.n));
        json_object_set_new(addresses, shared, address);
        mem_free(shared);
    }
    return json_pack("{s:s, s:s, s:b, s:b, s:o}", "group", c->shared_address, "keepalived",
                     keepalived_state(b, stands_aside), "aside", stands_aside, "local_rejected",
                     line_find(b->text, "local-rejected", NULL).p != NULL, "addresses", addresses);
}

/* It is beside the admin socket, the one directory in /run that maild may write. */
bool local_balancer_crash_order(const struct config *c, bool is_given)
{
    char path[PATH_MAX];
    const char *slash = strrchr(c->admin_socket, '/');
    (void)snprintf(path, sizeof path, "%.*sdrill-crash", slash ? (int)(slash + 1 - c->admin_socket) : 0,
                   c->admin_socket);
    if (!is_given)
        return unlink(path) == 0;
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd >= 0 && close(fd) == 0;
}
