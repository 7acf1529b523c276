#include "node/sessions.h"

#include "node/frontend/listener/visit.h"

static const char ended[] = "closed by an operator";

struct looking {
    struct session_visit visit;
    struct asked *asked;
};

static void visited(struct task *t)
{
    struct looking *l = container_of(t, struct looking, visit.task);
    AUTO_BUF answer = {};
    buf_put_u32(&answer, l->visit.n);
    if (buf_len(&l->visit.rows) + buf_len(&answer) <= QUESTION_ANSWER_MAX)
        buf_append_slice(&answer, buf_slice(&l->visit.rows));
    asked_answer(&l->asked, buf_slice(&answer));
    buf_close(&l->visit.rows);
    mem_free(l);
}

static void asked(void *arg, struct asked *a)
{
    struct reader in = {.in = slice_make(a->bytes, a->n)};
    struct looking *l = mem_zalloc(sizeof *l);
    l->asked = a;
    l->visit.task.run = visited;
    l->visit.home = questions_home(a->all);
    l->visit.end = read_u8(&in) ? ended : NULL;
    session_choice_read(&in, &l->visit.choice);
    if (in.failed) { /* else it would be all of them */
        asked_answer(&l->asked, (struct slice){0});
        mem_free(l);
    } else {
        sessions_visit(arg, &l->visit);
    }
}

void sessions_answer(struct workers *w, struct questions *q)
{
    questions_answerer_set(q, QUESTION_SESSIONS, asked, w);
}
