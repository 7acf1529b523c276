/* Attribute commands and reads in one line each. */
#ifndef TEST_SUPPORT_ATTRIBUTES_H
#define TEST_SUPPORT_ATTRIBUTES_H

#include "store/attributes.h"
#include "tests/unit/store/support_state.h"

/* "": the cluster; digits: an account; with an "@": an alias; otherwise a domain. */
struct attribute_owner fx_owner(const char *owner);
/* An empty value removes. Returns the status. */
int fx_attribute_set(struct fx *f, const char *owner, const char *name, const char *value);
/* As "a=1 b=2", in f->text. */
const char *fx_attributes(struct fx *f, const char *owner, const char *prefix, const char *after);

#endif
