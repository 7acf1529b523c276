/* The part of a scrub that checks domain aliases and the domain rename in progress. */
#ifndef STORE_CHECK_SCRUB_DOMAIN_H
#define STORE_CHECK_SCRUB_DOMAIN_H

#include "store/check/scrub.h"

void scrub_domains(struct scrub *c);

#endif
