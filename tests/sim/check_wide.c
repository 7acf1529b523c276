/* Many keywords and long mailbox names, for the model and the sessions (plan.wide). */
#include "tests/sim/check.h"

char *model_filler(unsigned i)
{
    static char names[MODEL_FILLERS][16];
    snprintf(names[i], sizeof names[i], "f%u", i);
    return names[i];
}

void model_keyword_add(struct model_keyword_sum *sum, struct slice name)
{
    sum->fillers += name.n > 0 && name.p[0] == 'f';
    for (unsigned k = 0; k < MODEL_KEYWORDS; k++)
        if (slice_ieq(name, slice_str(model_keywords[k])))
            sum->bits |= 1u << k;
}

uint32_t model_keyword_bits(const struct model_keyword_sum *sum)
{
    if (sum->fillers == 0)
        return sum->bits;
    return sum->fillers == MODEL_FILLERS ? sum->bits | MODEL_FILLER_BIT : UINT32_MAX;
}

unsigned model_keyword_count(uint32_t bits)
{
    return (unsigned)__builtin_popcount(bits) + (bits & MODEL_FILLER_BIT ? MODEL_FILLERS - 1 : 0);
}

/* The longest name of format 2, one byte more, and two of the longest names that differ only in their last byte. */
char *model_long_name(unsigned i)
{
    static const size_t lengths[] = {255, 256, 1000, 1000};
    static char names[4][MODEL_MAILBOX_NAME_MAX];
    memset(names[i], 'n', lengths[i]);
    names[i][lengths[i] - 1] = i == 3 ? 'z' : 'n';
    return names[i];
}

bool model_name_too_long(const char *name)
{
    return strlen(name) > (check_format() < STORE_FORMAT_WIDE ? 255 : 1000);
}
