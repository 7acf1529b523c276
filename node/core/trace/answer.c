#include "node/core/trace/trace.h"

struct looking {
    struct trace_search search;
    struct asked *asked;
};

static void looked(struct task *t)
{
    struct looking *l = container_of(t, struct looking, search.task);
    asked_answer(&l->asked, buf_slice(&l->search.found));
    buf_close(&l->search.found);
    mem_free(l);
}

static void asked(void *arg, struct asked *a)
{
    struct looking *l = mem_zalloc(sizeof *l);
    l->asked = a;
    l->search = (struct trace_search){.task.run = looked,
                                      .home = questions_home(a->all),
                                      .query = slice_make(a->bytes, a->n),
                                      .octets_max = QUESTION_ANSWER_MAX - 1};
    trace_search(arg, &l->search);
}

void trace_answer(struct trace *t, struct questions *q)
{
    questions_answerer_set(q, QUESTION_TRACE, asked, t);
}
