/* The limits of JMAP requests. The session advertises those that RFC 8620 section 2 names. */
#ifndef PROTOCOL_JMAP_LIMITS_H
#define PROTOCOL_JMAP_LIMITS_H

enum {
    JMAP_REQUEST_BYTES_MAX = 10 * 1000 * 1000, /* maxSizeRequest */
    JMAP_CALLS_MAX = 64,                       /* maxCallsInRequest */
    JMAP_GET_MAX = 1000,                       /* maxObjectsInGet */
    JMAP_SET_MAX = 500,                        /* maxObjectsInSet */
    JMAP_REQUESTS_MAX = 8,                     /* maxConcurrentRequests, of a user on one node */
    JMAP_UPLOADS_MAX = 4,                      /* maxConcurrentUpload, likewise */

    JMAP_VALUES_MAX = 100000,          /* JSON values in a request; each takes far more memory than its text */
    JMAP_DEPTH_MAX = 64,               /* nesting of arrays and objects */
    JMAP_REFERENCES_MAX = 16,          /* result references in one call */
    JMAP_RESULTS_BYTES_MAX = 64 << 20, /* memory of the results of one request (jmap_json_size) */
    JMAP_PROPERTIES_MAX = 256,         /* that a /get asks for */
    JMAP_FILTERS_MAX = 256,            /* operators and conditions of a filter */
    JMAP_COMPARATORS_MAX = 16,
    JMAP_QUERY_IDS_MAX = 10000, /* in the result of a /query; a larger `limit` is reduced */
    JMAP_CHANGES_MAX = 5000,    /* in the result of a /changes or /queryChanges */
};

#endif
