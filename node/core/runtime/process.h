/* What the process takes of its machine, under the names that all of Prometheus' clients use (process_open_fds …), and which
 * build it is. Main thread. */
#ifndef NODE_RUNTIME_PROCESS_H
#define NODE_RUNTIME_PROCESS_H

struct metrics;

void process_metrics(struct metrics *m);

#endif
