#include "node/delivery/parts.h"

#include "base/buf.h"

unsigned part_of(const struct write *w, unsigned at, struct write *part_r)
{
    unsigned end = w->account_n;
    *part_r = *w;
    if (end <= RECIPIENTS_MAX)
        return end;
    uint64_t group = w->accounts[at] / RECIPIENTS_MAX;
    for (end = at; end < w->account_n && w->accounts[end] / RECIPIENTS_MAX == group;)
        end++;
    part_r->accounts += at;
    part_r->account_n = end - at;
    part_r->account_status += at;
    if (w->places)
        part_r->places += at;
    if (at > 0)
        part_r->foreign_n = 0;
    put_le64(part_r->receipt, get_le64(w->receipt) ^ (group + 1));
    return end;
}
