#include "ctl/purge.h"

#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/prompt.h"
#include "ctl/run.h"
#include "ctl/show.h"

#include <unistd.h>

static int question_ask(const struct options *o, const json_t *data, struct err_detail *e)
{
    struct buf notes = {0};
    char question[160];
    show_notes(data, &notes);
    if (!o->json || isatty(STDERR_FILENO)) /* for a script, an error is all there is on standard error */
        ctl_print_escaped(stderr, buf_slice(&notes));
    buf_close(&notes);
    (void)snprintf(question, sizeof question, "Matching messages: %lld, in %lld mailboxes of %lld users. Purge them?",
                   json_get_int(data, "messages"), json_get_int(data, "mailboxes"), json_get_int(data, "users"));
    return confirm(question, e);
}

static void progress_show(const json_t *progress)
{
    (void)fprintf(stderr, "\r\033[Kmessages examined: %lld", json_get_int(progress, "bodies"));
}

static int count_ask(const struct options *o, struct admin_answer *answer_r, struct err_detail *e)
{
    AUTO(connection) c;
    int rc = connection_open(&c, o, o->timeout_s, e);
    if (rc)
        return rc;
    json_auto_t *args = json_copy(o->args);
    json_object_set_new(args, "dry_run", json_true());
    c.progress = !o->json && isatty(STDERR_FILENO) ? progress_show : NULL;
    rc = connection_ask(&c, o->verb->name, args, answer_r, e);
    if (c.told)
        (void)fputs("\r\033[K", stderr);
    return rc;
}

int purge_confirm(struct options *o, struct err_detail *e)
{
    AUTO(admin_answer) answer = {};
    if (o->yes || json_object_get(o->args, "dry_run"))
        return 0;
    int rc = count_ask(o, &answer, e);
    if (rc)
        return rc;
    if (answer.kind == ADMIN_ERROR)
        rc = err_set(e, answer.code, "%s%s%s", answer.text, answer.hint ? "; " : "", answer.hint ? answer.hint : "");
    else if (json_get_int(answer.data, "messages") + json_get_int(answer.data, "already_deleted") == 0)
        json_object_set_new(o->args, "dry_run", json_true());
    else
        rc = question_ask(o, answer.data, e);
    return rc;
}
