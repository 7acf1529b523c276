/* The ManageSieve commands that read and change scripts (RFC 5804 2.5 to 2.12). */
#include "protocol/managesieve/internal.h"

#include "base/log.h"

#include <ctype.h>
#include <stdio.h>

static const struct {
    int status;
    const char *code;
    const char *text; /* NULL: the backend's reason */
} refusals[] = {
    {ERR_NOTFOUND, "NONEXISTENT", "No such script"},
    {ERR_EXISTS, "ALREADYEXISTS", "A script of that name already exists"},
    {ERR_CONFLICT, "ACTIVE", "The active script cannot be deleted"},
    {ERR_TOOBIG, "QUOTA/MAXSIZE", NULL},
    {ERR_MESSAGES, "QUOTA/MAXSCRIPTS", NULL},
    {ERR_QUOTA, "QUOTA", NULL},
    {ERR_INVALID, NULL, NULL},
    {ERR_DENIED, NULL, "Permission denied"},
    {ERR_NOSPACE, "TRYLATER", "The server is out of storage, try again later"},
};

static void unavailable(struct managesieve *m)
{
    managesieve_no(m, "TRYLATER", "Scripts are temporarily unavailable, try again later");
}

static void refuse(struct managesieve *m, int status, const char *reason)
{
    char text[sizeof m->write.reason];

    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        if (refusals[i].status != status)
            continue;
        snprintf(text, sizeof text, "%s", refusals[i].text ? refusals[i].text : reason);
        text[0] = (char)toupper((unsigned char)text[0]);
        managesieve_no(m, refusals[i].code, text);
        return;
    }
    unavailable(m);
}

static void finish(struct managesieve *m, int status, const char *reason, const char *success)
{
    if (status) {
        refuse(m, status, reason);
    } else if (buf_len(&m->diagnostics) > 0) {
        managesieve_response_write(&m->session.out, "OK", "WARNINGS", buf_slice(&m->diagnostics));
        managesieve_command_end(m);
    } else {
        managesieve_ok(m, success);
    }
}

bool managesieve_scripts_ready(struct managesieve *m)
{
    if (m->sync.op.status)
        unavailable(m);
    return m->sync.op.status == 0;
}

/* ---- reads ---- */

void managesieve_havespace(struct managesieve *m)
{
    struct backend *b = m->session.backend;
    const char *reason = "";
    uint64_t size = 0;

    (void)slice_u64(managesieve_argument(m, 1), UINT64_MAX, &size); /* command.c has checked it */
    int status = b->sieve->room(b, m->session.client.account, managesieve_argument(m, 0), size, &reason);
    finish(m, status, reason, "Putscript would succeed");
}

static void name_write(void *arg, struct slice name, bool active)
{
    managesieve_string_write(arg, name);
    buf_append_str(arg, active ? " ACTIVE\r\n" : "\r\n");
}

void managesieve_listscripts(struct managesieve *m)
{
    struct backend *b = m->session.backend;

    finish(m, b->sieve->list(b, m->session.client.account, name_write, &m->session.out), "", "Listscripts completed");
}

static void text_write(void *arg, struct slice text)
{
    managesieve_literal_write(arg, text);
    buf_append_str(arg, "\r\n");
}

void managesieve_getscript(struct managesieve *m)
{
    struct backend *b = m->session.backend;
    int status = b->sieve->get(b, m->session.client.account, managesieve_argument(m, 0), text_write, &m->session.out);

    finish(m, status, "", "Getscript completed");
}

/* ---- writes ---- */

static void write_log(const struct managesieve *m)
{
    static const char *const actions[] = {[SCRIPT_WRITE_PUT] = "put",
                                          [SCRIPT_WRITE_ACTIVATE] = "activate",
                                          [SCRIPT_WRITE_DELETE] = "delete",
                                          [SCRIPT_WRITE_RENAME] = "rename"};
    const struct session *s = &m->session;
    char *name = mem_strndup(m->write.name);

    log_event(LOG_INFO, "sieve script changed", LOG_S("session", s->peer.id), LOG_S("user", s->user),
              LOG_S("client", s->peer.address), LOG_S("action", actions[m->write.kind]), LOG_S("script", name));
    mem_free(name);
}

static void write_answer(struct managesieve *m)
{
    if (m->write.op.status == ERR_TIMEOUT) /* NO would claim that nothing has changed */
        managesieve_bye(m, "TRYLATER", "Timed out; the change may or may not have been saved");
    else
        finish(m, m->write.op.status, m->write.reason, "Completed");
}

/* Logs the change even if the client has disconnected meanwhile. */
static void written(struct backend_op *op)
{
    struct managesieve *m = op->owner;

    if (op->status == 0)
        write_log(m);
    if (session_op_end(&m->session))
        session_again(&m->session);
}

static void write_begin(struct managesieve *m, enum script_write_kind kind)
{
    m->write = (struct script_write){.kind = kind, .name = managesieve_argument(m, 0)};
    m->write.text = kind == SCRIPT_WRITE_PUT ? managesieve_argument(m, 1) : SLICE_LITERAL("");
    m->write.new_name = kind == SCRIPT_WRITE_RENAME ? managesieve_argument(m, 1) : SLICE_LITERAL("");
    managesieve_await(m, MANAGESIEVE_WRITING, &m->write.op, write_answer);
    m->write.op.done = written;
    m->session.backend->sieve->write(m->session.backend, &m->write);
}

void managesieve_setactive(struct managesieve *m)
{
    write_begin(m, SCRIPT_WRITE_ACTIVATE);
}

void managesieve_deletescript(struct managesieve *m)
{
    write_begin(m, SCRIPT_WRITE_DELETE);
}

void managesieve_renamescript(struct managesieve *m)
{
    write_begin(m, SCRIPT_WRITE_RENAME);
}

/* ---- uploads ---- */

/* False: the command has been refused. */
static bool compiled(struct managesieve *m)
{
    if (m->compute.op.status) {
        unavailable(m);
        return false;
    }
    if (m->compile_status) {
        managesieve_response_write(&m->session.out, "NO", NULL, buf_slice(&m->diagnostics));
        managesieve_command_end(m);
        return false;
    }
    return true;
}

static void checkscript_compiled(struct managesieve *m)
{
    if (compiled(m))
        finish(m, 0, "", "The script is valid");
}

void managesieve_checkscript(struct managesieve *m)
{
    managesieve_compile(m, managesieve_argument(m, 0), checkscript_compiled);
}

static void putscript_compiled(struct managesieve *m)
{
    if (compiled(m))
        write_begin(m, SCRIPT_WRITE_PUT);
}

/* The write checks the quota again. This check keeps a script that cannot be stored out of the log. */
void managesieve_putscript(struct managesieve *m)
{
    struct backend *b = m->session.backend;
    struct slice text = managesieve_argument(m, 1);
    const char *reason = "";
    int status = b->sieve->room(b, m->session.client.account, managesieve_argument(m, 0), text.n, &reason);

    if (status)
        refuse(m, status, reason);
    else
        managesieve_compile(m, text, putscript_compiled);
}
