/* Starts the movers, and reports those that are stuck (service.h). */
#include "node/pairing/move/service.h"

#include "base/json.h"
#include "node/pairing/move/address_changes.h"
#include "node/pairing/move/audit_copy.h"
#include "node/pairing/move/check.h"
#include "node/pairing/move/copy.h"
#include "node/pairing/move/mover.h"
#include "node/pairing/move/record.h"
#include "node/pairing/move/queue.h"
#include "node/pairing/move/users_check.h"
#include "node/pairing/ownership/peer.h"
#include "replication/condition.h"

struct move_service {
    struct services *services;
    const struct config *config;
    struct pair_receiver *receiver;
    json_t *running;  /* records by domain */
    json_t *starting; /* for the job that is being started */
};

static void job_run(struct frame *job, void *arg)
{
    struct move_service *service = arg;
    json_auto_t *record = json_incref(service->starting);
    json_object_set(service->running, json_get_text(record, "domain"), record);
    mover_run(job, service->config, record);
    json_object_del(service->running, json_get_text(record, "domain"));
}

int move_service_run(struct background_job *job)
{
    struct move_service *service = job->state;
    struct store_view *v;
    const json_t *stuck = NULL;
    int rc = store_view_open(service->services->store, &v);
    if (rc)
        return rc;
    json_auto_t *records = move_records(v);
    store_view_close(&v);
    for (size_t i = 0; i < json_array_size(records); i++) {
        service->starting = json_array_get(records, i);
        if (json_get_bool(service->starting, "stuck"))
            stuck = service->starting;
        if (json_get_text(service->starting, "error")[0])
            err_set(&job->work_error, 0, "the move of %s is being retried: %s",
                    json_get_text(service->starting, "domain"), json_get_text(service->starting, "error"));
        if (!json_object_get(service->running, json_get_text(service->starting, "domain")))
            pair_job_start(service->services, job_run, service);
    }
    if (stuck)
        condition_add(&job->conditions, CONDITION_DOMAIN_MOVE_STUCK, "the move of %s to %s is stuck",
                      json_get_text(stuck, "domain"), json_get_text(stuck, "to"));
    return 0;
}

int move_receiver_run(struct background_job *job)
{
    const struct move_service *service = job->state;
    pair_receiver_tick(service->receiver);
    return 0;
}

struct move_service *move_service_new(struct services *s, const struct config *config)
{
    struct move_service *service = mem_alloc(sizeof *service);
    *service = (struct move_service){s, config, pair_receiver_new(s), .running = json_object()};
    ownership_methods_add(s);
    pair_method_add(s, MOVE_METHOD_CHECK, move_check_receive, (void *)config);
    pair_method_add(s, MOVE_METHOD_USERS, move_users_receive, NULL);
    pair_method_add(s, MOVE_METHOD_OFFER, move_offer_receive, (void *)config);
    pair_method_add(s, MOVE_METHOD_AUDIT, move_audit_receive, NULL);
    pair_method_add(s, MOVE_METHOD_PAGE, move_page_receive, (void *)config);
    pair_method_add(s, QUEUE_HANDOVER_METHOD, queue_handover_serve, NULL);
    pair_method_add(s, ADDRESS_CHANGE_METHOD, address_change_serve, NULL);
    return service;
}

void move_service_free(struct move_service **service)
{
    if (!*service)
        return;
    pair_receiver_free(&(*service)->receiver);
    json_decref((*service)->running);
    mem_free(PTR_TAKE(*service));
}
