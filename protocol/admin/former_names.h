/* The names that operations had up to release 0.8.0. They are not commands. The audit log keeps them in older records, and during a
 * rolling upgrade or a rollback, a mailctl or maild of 0.8.0 uses them on the admin socket. Constant. */
#ifndef ADMIN_FORMER_NAMES_H
#define ADMIN_FORMER_NAMES_H

struct admin_former_name {
    const char *former;
    const char *name; /* of the operation that does the same today */
};
/* Ends with a row of nullptr. */
extern const struct admin_former_name admin_former_names[];

/* Today's name for a former one. Any other name is returned as it is. */
[[nodiscard]] const char *admin_name_today(const char *name);
/* A former name of this operation, or nullptr. It has only one if maild 0.8.0 does not know today's. */
[[nodiscard]] const char *admin_name_before(const char *name);

#endif
