#include "protocol/request_outcome.h"

#include "protocol/session.h"

static request_observer *the_observer;

void request_observer_set(request_observer *observer)
{
    the_observer = observer;
}

void request_report(const struct session *s, enum request_outcome outcome)
{
    if (the_observer)
        the_observer(s, outcome);
}

void request_report_of_user(const struct session *s, enum request_outcome outcome)
{
    if (s->user[0])
        request_report(s, outcome);
}
