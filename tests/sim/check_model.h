/* Between the parts of the model. */
#ifndef SIM_CHECK_MODEL_H
#define SIM_CHECK_MODEL_H

#include "tests/sim/check.h"
#include "tests/sim/script.h"

/* A command under way. */
struct run {
    const Merlion__Command *c;
    const Merlion__Result *r;
    uint64_t modseq;
};
void model_expect(const struct run *run, int status, const char *what); /* is what the store must have answered */
void model_touch(const struct run *run, struct model_mailbox *m);
/* With the next UID, which it returns. */
uint32_t model_message_add(const struct run *run, struct model_mailbox *m, struct model_message msg);
void model_message_remove(const struct run *run, struct model_mailbox *m, struct model_message *msg);

/* A new command takes effect; r is what the store answered. modseq: index × 4096 + place in the entry. */
void model_run(const Merlion__Command *c, const Merlion__Result *r, uint64_t modseq);
/* Answers to deliveries that arrived, as any command tells. */
void model_told(const Merlion__Command *c);
/* Is the delivery a retry for this account? */
bool model_served(const Merlion__Deliver *d, uint64_t account);
/* What a delivery does to mailboxes. */
void model_deliver_accounts(const Merlion__Deliver *d, uint64_t modseq);
/* Must be higher than all in its account; 0: not seen yet. */
void model_uidvalidity_given(struct model_mailbox *m, uint32_t uidvalidity);

/* ---- check_account.c ---- */
struct model_mailbox *model_mailbox_named(uint64_t account, const char *name); /* NULL: none */
void model_mailbox_create(const struct run *run);
void model_mailbox_delete(const struct run *run);
void model_mailbox_rename(const struct run *run);
void model_user_add(const struct run *run);
void model_user_set(const struct run *run);

/* ---- check_origin.c: mail taken over from another server ---- */
void model_mailbox_origin(const struct run *run);
void model_origin_leave(struct model_mailbox *m); /* before it gives a UID of its own */
int model_origin_append(const struct model_mailbox *m, const Merlion__Append *ap);
void model_origin_uid(struct model_mailbox *m, uint32_t uid);
/* Of StoreFlags and Expunge. done: it was changed, and still nobody else did. */
int model_origin_change(const struct model_mailbox *m, uint32_t origin);
void model_origin_changed(struct model_mailbox *m, uint32_t origin);

/* ---- check_rights.c: shares, ACLs and special use ---- */
void model_share(const struct run *run);
void model_set_rights(const struct run *run);
void model_set_notes(const struct run *run);
void check_rights_same(struct store_view *v, const struct model_mailbox *m, const struct store_mailbox *have);

/* ---- check_sieve.c ---- */
void model_script_put(const struct run *run);
void model_script_rename(const struct run *run);
void model_script_delete(const struct run *run);
void model_script_activate(const struct run *run);
void model_vacation_set(const struct run *run);
void model_forward_set(const struct run *run);
bool model_sieve_deliver(const struct run *run); /* false: it is refused */
void check_sieve_same(struct store_view *v);

/* ---- check_audit.c ---- */
void model_audit_run(const Merlion__Command *c, const Merlion__Result *r); /* before the rest of the model */
void check_audit_same(struct store_view *v);

/* ---- check_attributes.c ---- */
void model_attributes_run(const struct run *run); /* sees every command */
void check_attributes_same(struct store_view *v);

/* ---- check_cluster.c: members and the active format ---- */
void model_member_set(const struct run *run);
void model_member_remove(const struct run *run);
void model_format_raise(const struct run *run);

/* ---- check_kept.c: deleted mail ---- */
/* left: with its mailbox. */
void model_kept_add(const struct run *run, const struct model_mailbox *m, const struct model_message *msg, bool left);
/* The account has accepted the message, and stores no copy. */
void model_kept_discard(const struct run *run, uint64_t account, struct model_message msg, enum kept_reason reason);
void model_kept_may_go(uint64_t account); /* what is there so far; 0: of all */
/* May a client add mail to an account under legal hold? 0 or ERR_QUOTA. */
int model_hold(const struct run *run, const struct model_account *a);
/* Is the actor the account's user, with so much room in the sending allowance? */
bool model_may_send(const struct run *run, const struct model_account *a, uint64_t bytes, uint64_t n);
/* model_quota for new messages, which in Drafts and Sent have that allowance. status: the store's answer. */
int model_save_quota(const struct run *run, const struct model_mailbox *to, uint64_t bytes, uint64_t n, int status);
void model_undelete(const struct run *run);
/* Tells of each body that it refers to. */
void check_kept_same(struct store_view *v, void (*body)(void *arg, const struct body_hash *hash, uint64_t size),
                     void *arg);

/* ---- check_queue.c ---- */
void model_enqueue(const Merlion__Deliver *d, const Merlion__Result *r);
/* The copy for a full account enters the queue, and QueueControl DELIVER takes it out. */
void model_waiting_add(const Merlion__Deliver *d, uint64_t account);
void model_waiting_deliver(const struct run *run);
void model_queue_lease(const struct run *run);
void model_queue_outcome(const struct run *run);
void model_queue_void(const struct run *run);
/* Each body that an item refers to, with its size. */
void model_queue_bodies(void (*each)(void *arg, const struct body_hash *hash, uint64_t size), void *arg);
void check_queue_same(struct store_view *v);

#endif
