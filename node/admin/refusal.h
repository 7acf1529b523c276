/* Wording of the state machine's refusals for operators. The texts in store/apply are part of the replicated result and cannot
 * change without a new format, so the unclear ones are translated where they are shown. Any thread. */
#ifndef NODE_ADMIN_REFUSAL_H
#define NODE_ADMIN_REFUSAL_H

struct admin_refusal {
    const char *replicated, *shown;
};
/* Ends with replicated NULL. */
extern const struct admin_refusal admin_refusals[];

/* The translation of a whole text, or the argument itself if there is none. */
const char *admin_refusal_text(const char *text);

#endif
