#include "node/transport/delivery/parts.h"

#include "base/buf.h"

unsigned part_of(const struct write *w, unsigned at, struct write *part_r)
{
    unsigned end = w->account_n;
    *part_r = *w;
    if (end > RECIPIENTS_MAX) {
        uint64_t group = w->accounts[at] / RECIPIENTS_MAX;
        for (end = at; end < w->account_n && w->accounts[end] / RECIPIENTS_MAX == group;)
            end++;
        put_le64(part_r->receipt, get_le64(w->receipt) ^ (group + 1));
    }
    part_r->account_n = end - at;
    if (at == 0)
        return end;
    part_r->accounts += at;
    part_r->account_status += at;
    if (w->places)
        part_r->places += at;
    part_r->foreign_n = 0;
    return end;
}
