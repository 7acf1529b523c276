/* The JSON of a TLS report (RFC 8460 4.4), read with jansson, which limits nesting. */
#include "protocol/report/internal.h"

#include "base/json.h"
#include "protocol/mime/date.h"

#include <jansson.h>

static int64_t time_get(const json_t *range, const char *key)
{
    struct mime_date date;
    return mime_date_parse(json_get_slice(range, key), &date) ? date.ms / 1000 : -1;
}

/* A missing count is 0. */
static int count_get(const json_t *object, const char *key, uint64_t *count_r, struct err_detail *e)
{
    const json_t *value = json_object_get(object, key);
    json_int_t count = json_integer_value(value);
    if ((value && !json_is_integer(value)) || count < 0 || count > REPORT_COUNT_MAX)
        return err_set(e, ERR_PROTOCOL, "invalid %s", key);
    *count_r = (uint64_t)count;
    return 0;
}

static int failure_read(const json_t *failure, const char *domain, struct report *r, struct err_detail *e)
{
    struct report_record record = {.domain = domain,
                                   .failure = report_text(r, json_get_slice(failure, "result-type")),
                                   .host = report_text(r, json_get_slice(failure, "receiving-mx-hostname"))};
    int rc = count_get(failure, "failed-session-count", &record.count, e);
    return rc ? rc : report_record_add(r, &record, e);
}

static int policy_read(const json_t *policy, struct report *r, struct err_detail *e)
{
    const json_t *summary = json_object_get(policy, "summary"), *failures = json_object_get(policy, "failure-details");
    struct slice domain = json_get_slice(json_object_get(policy, "policy"), "policy-domain");
    if (domain.n == 0 || !json_is_object(summary))
        return err_set(e, ERR_PROTOCOL, "a policy lacks its domain or its summary");
    struct report_record totals = {.domain = report_text(r, domain)};
    int rc = count_get(summary, "total-successful-session-count", &totals.count, e);
    if (rc == 0)
        rc = count_get(summary, "total-failure-session-count", &totals.failed, e);
    totals.count += totals.failed;
    if (rc == 0)
        rc = report_record_add(r, &totals, e);
    for (size_t i = 0; rc == 0 && i < json_array_size(failures); i++)
        rc = failure_read(json_array_get(failures, i), totals.domain, r, e);
    return rc;
}

int report_json_read(struct slice json, struct report *r, struct err_detail *e)
{
    json_error_t error;
    r->type = REPORT_TLS;
    if (json.n > REPORT_JSON_MAX)
        return err_set(e, ERR_TOOBIG, "JSON is larger than %d MiB", REPORT_JSON_MAX >> 20);
    json_auto_t *root = json_loadb((const char *)json.p, json.n, JSON_DISABLE_EOF_CHECK, &error);
    if (!root)
        return err_set(e, ERR_PROTOCOL, "invalid JSON in line %d", error.line);
    const json_t *range = json_object_get(root, "date-range"), *policies = json_object_get(root, "policies");
    r->organization = report_text(r, json_get_slice(root, "organization-name"));
    r->id = report_text(r, json_get_slice(root, "report-id"));
    r->begin_s = time_get(range, "start-datetime");
    r->end_s = time_get(range, "end-datetime");
    int rc = json_is_array(policies) ? 0 : err_set(e, ERR_PROTOCOL, "JSON without a list of policies");
    for (size_t i = 0; rc == 0 && i < json_array_size(policies); i++)
        rc = policy_read(json_array_get(policies, i), r, e);
    return rc;
}
