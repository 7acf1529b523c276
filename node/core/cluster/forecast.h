/* The members' conditions as `status` and `node ok-to-stop` give them to serving_decide. Pure. */
#ifndef NODE_CLUSTER_FORECAST_H
#define NODE_CLUSTER_FORECAST_H

#include "replication/serving.h"

/* One member for each of `s`, in the same order. The duties that each could take follow from its state, which is newer than `known`
 * (replication_health). */
void forecast_conditions(const struct replication_status *s, const struct cluster_conditions *known,
                         struct cluster_conditions *c_r);

#endif
