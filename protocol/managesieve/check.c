/* Compiles an uploaded script and words its error or warnings. This runs on the compute pool, while the session is blocked and
 * leaves `source`, `compile_status` and `diagnostics` alone. */
#include "protocol/managesieve/internal.h"

#include "protocol/sieve/sieve.h"

enum { REFERENCES_CHECKED_MAX = 200 }; /* each costs a lookup in the state */

struct warnings {
    struct managesieve *session;
    unsigned count;
};

/* Roundcube finds the line to mark with /line (\d+):(.*)/. */
static void error_write(struct buf *out, const struct sieve_error *error)
{
    if (error->line)
        buf_printf(out, "line %u: error: %s (column %u)\r\n", error->line, error->text, error->column);
    else
        buf_printf(out, "error: %s\r\n", error->text);
}

/* Why the command would fail at delivery as things are now, or NULL. A missing include is no error at upload (RFC 6609 3.1). */
static const char *reference_warning(const struct managesieve *m, const struct sieve_reference *reference)
{
    struct backend *b = m->session.backend;

    if (reference->variable)
        return NULL;
    if (reference->kind != SIEVE_REFERENCE_INCLUDE)
        return b->sieve->forward_denied(b, reference->value);
    if (reference->global || reference->optional)
        return NULL;
    int status = b->sieve->get(b, m->session.client.account, reference->value, NULL, NULL);
    return status == ERR_NOTFOUND ? "the included script does not exist" : NULL;
}

static bool mailbox_accepts(void *arg, struct slice name)
{
    const struct session *s = &((struct warnings *)arg)->session->session;
    return s->backend->sieve->mailbox_accepts(s->backend, s->client.account, name);
}

static void warning_write(void *arg, uint32_t line, const char *text)
{
    struct warnings *w = arg;
    if (text && w->count++ < SIEVE_WARNINGS_MAX)
        buf_printf(&w->session->diagnostics, "line %u: warning: %s\r\n", line, text);
}

static void warnings_write(struct managesieve *m, const struct sieve_script *script)
{
    size_t count = 0;
    const struct sieve_reference *references = sieve_script_references(script, &count);
    struct warnings w = {.session = m};
    struct backend *b = m->session.backend;

    for (size_t i = 0; i < count && i < REFERENCES_CHECKED_MAX && w.count < SIEVE_WARNINGS_MAX; i++)
        warning_write(&w, references[i].line, reference_warning(m, &references[i]));
    sieve_script_warn(script, &(struct sieve_upload){&w, mailbox_accepts, warning_write, b->sieve->redirects_max(b)});
}

static bool compile(void *arg)
{
    struct managesieve *m = arg;
    struct sieve_script *script = NULL;
    struct sieve_error error;

    m->compile_status = sieve_compile(m->source, &script, &error);
    if (m->compile_status)
        error_write(&m->diagnostics, &error);
    else
        warnings_write(m, script);
    sieve_script_unref(&script);
    return false;
}

void managesieve_compile(struct managesieve *m, struct slice source, managesieve_step *next)
{
    m->source = source;
    m->compute = (struct backend_compute){.work = compile, .arg = m};
    managesieve_await(m, MANAGESIEVE_COMPILING, &m->compute.op, next);
    m->session.backend->mailbox->compute(m->session.backend, &m->compute);
}
