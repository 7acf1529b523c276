/* The Sieve commands that read or write files, or need no node. Main thread. */
#ifndef CTL_SIEVE_H
#define CTL_SIEVE_H

#include "ctl/options.h"
#include "protocol/sieve/sieve.h"

enum ctl_exit ctl_sieve_check(const struct options *o);
enum ctl_exit ctl_sieve_put(const struct options *o);
enum ctl_exit ctl_sieve_get(const struct options *o);
enum ctl_exit ctl_sieve_test(const struct options *o);

/* Reads a script file ("-": standard input) into the empty buffer and compiles it. UTF-16 and UTF-32 are converted; other
 * bytes stay as they are. The detail is "FILE:LINE:COLUMN: CAUSE" or "FILE: CAUSE". Prints a warning if the text is not
 * UTF-8. The caller closes `text` either way. */
int script_file_load(const char *path, struct buf *text, struct sieve_script **script_r, struct err_detail *e);
/* Reports an error about a file that the command line names. */
enum ctl_exit ctl_file_fail(const struct options *o, int code, const char *error);

/* For `sieve put --preview`, which does not send the script. */
int sieve_preview_check(struct options *o, struct err_detail *e);
/* For `user vacation`: replaces the argument "file" with the "text" that it contains. */
int vacation_file_take(struct options *o, struct err_detail *e);

#endif
