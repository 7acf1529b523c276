/* Checks names by the rules of the metadata store, without writing a command. Any thread. */
#ifndef STORE_NAMES_H
#define STORE_NAMES_H

#include "base/slice.h"

bool store_mailbox_name_valid(struct slice name);

#endif
