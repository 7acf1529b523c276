#include "node/operations/monitor/alerts_0_8.h"

#include "base/json_string.h"
#include "node/operations/monitor/alert_problems.h"

constexpr uint32_t FORMAT = 7;

/* For a node whose answer is late, its state has to do. */
static void reason_add(const struct replication_status *s, const struct member_status *m, const json_t *answer,
                       const char *key, enum condition_code code)
{
    const bool is_ready = condition_set_has(&m->has, CONDITION_OK) || condition_set_has(&m->has, CONDITION_CATCHING_UP);
    const char *reason = json_get_string(answer, key);
    condition_add_for(s->conditions, code, m->name, "%s", reason ? reason : is_ready ? "" : m->state);
}

static void member_read(const struct replication_status *s, const struct member_status *m, json_t *const *answers,
                        unsigned n)
{
    const json_t *answer = nullptr;
    for (unsigned i = 0; i < n; i++)
        if (json_member_is(answers[i], "node", m->name))
            answer = answers[i];
    reason_add(s, m, answer, "not_ready", CONDITION_NOT_READY);
    reason_add(s, m, answer, "not_read_ready", CONDITION_NOT_READ_READY);
    if (json_get_bool(answer, "probe"))
        condition_add_for(s->conditions, CONDITION_PROBE_PASSES, m->name, "mail works");
}

static json_t *reason_of(const struct replication_status *s, const struct member_status *m, enum condition_code code)
{
    CONDITIONS_EACH(c, s->conditions)
        if (c->code == code && strcmp(c->subject, m->name) == 0)
            return alert_line(c->detail);
    return json_string("");
}

void alerts_0_8_exchange(const struct replication_status *s, json_t *const *answers, unsigned n, json_t *own)
{
    const struct member_status *self = nullptr;
    bool is_needed = false;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        if (m->self) {
            self = m;
        } else if (m->format <= FORMAT && problems_member_answers(m)) {
            member_read(s, m, answers, n);
            is_needed = true;
        }
    }
    json_object_clear(own);
    if (self && is_needed)
        json_object_update_new(own, json_pack("{s:b, s:o, s:o}", "probe",
                                              condition_set_has(&self->has, CONDITION_PROBE_PASSES), "not_ready",
                                              reason_of(s, self, CONDITION_NOT_READY), "not_read_ready",
                                              reason_of(s, self, CONDITION_NOT_READ_READY)));
}
