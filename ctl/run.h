/* One run of mailctl. */
#ifndef CTL_RUN_H
#define CTL_RUN_H

#include "base/slice.h"
#include "ctl/options.h"
#include "protocol/admin/codec.h"

#include <stdio.h>

enum ctl_exit ctl_run(int argc, char **argv);
/* Says what is wrong, and what to do about it; hint may be NULL. */
enum ctl_exit ctl_fail(const struct options *o, int code, const char *error, const char *hint);
/* CTL_OK if a request has succeeded. Otherwise reports its failure: rc with e, or else the node's error in the answer. */
enum ctl_exit ctl_answer_check(const struct options *o, int rc, const struct err_detail *e,
                               const struct admin_answer *a);
/* Sends one request, and checks its answer in that way. After a failure, *answer_r is empty. */
enum ctl_exit ctl_ask(const struct options *o, const char *verb, json_t *args, struct admin_answer *answer_r);
/* With --json the lines that are wrong are a part of the error; else they were shown before it. */
enum ctl_exit ctl_fail_lines(const struct options *o, int code, const char *error, json_t *lines);
/* Prints and flushes text or JSON that may come from clients, with unsafe characters escaped (base/escape.h). */
void ctl_print_escaped(FILE *to, struct slice text);
/* The same for text with CRLF line ends and tabs, which are kept. The last line is ended. */
void ctl_print_lines(FILE *to, struct slice text);
/* Prints a command's result: as JSON, or as the table of verbs describes it. Returns CTL_FAILED if it is partly done. */
enum ctl_exit ctl_data_print(const struct options *o, const json_t *data);
/* The last part of that: what is missing goes to standard error, unless --json is given. */
enum ctl_exit ctl_incomplete_print(const struct options *o, const json_t *data);
/* Prints a generated file as it is, or with --json as that member of an object. */
enum ctl_exit ctl_file_print(const struct options *o, const char *member, struct slice text);

#endif
