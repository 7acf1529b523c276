/* A store in a temporary folder, and commands to it in one line each. */
#ifndef TEST_SUPPORT_STATE_H
#define TEST_SUPPORT_STATE_H

/* cmocka.h wants these first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "store/command.pb-c.h"
#include "store/store.h"
#include "tests/unit/support_folder.h"

struct fx {
    struct store *s;
    const char *dir;
    uint64_t index, seq, node, boot, answered;
    unsigned step;
    int64_t time_ms;
    uint64_t actor;          /* the account whose client asks; 0: a node */
    Merlion__Result *result; /* of the last command */
    unsigned results, changed, referenced, freed, cluster, queue, retries, barred; /* events so far */
    unsigned spam, ham;                                                            /* judged to be that */
    uint64_t changed_mailbox;
    void (*news)(void *arg, const struct store_change *c); /* hears of names; NULL: nobody */
    void *news_arg;
    struct body_hash freed_hash;
    struct buf *log; /* when set: each command packed, as u32 length + bytes */
    char text[2048]; /* of fx_text */
};
extern size_t fx_map_size; /* store_options.map_size */
void fx_open(struct fx *f);
void fx_open_steps(struct fx *f, unsigned step); /* store_options.step */
void fx_close(struct fx *f);                     /* also checks that a scrub finds nothing */
void fx_discard(struct fx *f);                   /* of a store that was damaged */
void fx_reopen(struct fx *f);
void fx_listen(struct fx *f); /* sets the events that count */

/* A command c of that kind, whose message is m: COMMAND(c, user_add, USER_ADD, m); its strings are not const. */
#define COMMAND(c, kind, KIND, m)                                                                                      \
    Merlion__Command c = MERLION__COMMAND__INIT;                                                                       \
    (c).op_case = MERLION__COMMAND__OP_##KIND;                                                                         \
    (c).kind = &(m)
static inline char *text(const char *s)
{
    return (char *)(uintptr_t)(s ? s : "");
}
/* Applies c as an entry and a batch of its own; fills in id and time. Returns the status. */
int fx_run(struct fx *f, Merlion__Command *c);
/* Packs it with id and time as an entry, without applying. */
void fx_entry(struct fx *f, Merlion__Command *c, struct buf *entry);

/* A message body made of a number: hash, size = 100 + n % 50, a summary; sent ahead, and kept until fx_kept_until_ms (else
 * for ever). */
extern int64_t fx_kept_until_ms;
/* Summaries are as long at least, up to FX_SUMMARY_MAX: an ordinary message's has some 700 bytes. */
extern size_t fx_summary_least;
enum { FX_SUMMARY_MAX = 1024 };
struct fx_body {
    Merlion__Body body;
    uint8_t hash[BODY_HASH_SIZE];
    char summary[FX_SUMMARY_MAX];
};
void fx_body(struct fx_body *b, unsigned n);

/* The first member of a new cluster, which knows this format. Without one the state has the first. */
void fx_format(struct fx *f, uint32_t format);
int fx_domain(struct fx *f, const char *name, const char *catch_all);
uint64_t fx_user(struct fx *f, const char *address, uint64_t quota); /* 0 when refused */
/* password "", locked and quota -1: as they are. */
int fx_user_set(struct fx *f, const char *address, const char *password, int locked, int64_t quota);
int fx_alias(struct fx *f, const char *address, const char *target1, const char *target2);
int fx_deliver(struct fx *f, unsigned body, const uint64_t *accounts, size_t n);
int fx_append(struct fx *f, uint64_t mailbox, unsigned body, unsigned count, uint32_t flags, const char *keyword);
/* uids as "1:3,5"; keyword NULL: none; since UINT64_MAX: no UNCHANGEDSINCE. */
int fx_flags(struct fx *f, uint64_t mailbox, const char *uids, int mode, uint32_t flags, const char *keyword,
             uint64_t since);
int fx_keywords(struct fx *f, uint64_t mailbox, const char *uids, unsigned n); /* adds so many: k0, k1, … */
int fx_copy(struct fx *f, uint64_t from, const char *uids, uint64_t to, bool move);
/* uids NULL: all deleted. */
int fx_expunge(struct fx *f, uint64_t mailbox, const char *uids, bool even_undeleted);
/* The setting: how long expunged messages can be had back. */
void fx_keep_days(struct fx *f, unsigned days);
/* Those of an account, as "INBOX 3, Sent 7": mailbox and UID, in order. In f->text. */
const char *fx_kept(struct fx *f, uint64_t account);
/* Brings back those that are at these places of that list, "1:3,5"; mailbox NULL: where they were. */
int fx_undelete(struct fx *f, uint64_t account, const char *places, const char *mailbox);
/* What commands left to do; returns how many steps that took. */
unsigned fx_upkeep(struct fx *f);
int fx_create(struct fx *f, uint64_t account, const char *name);
void fx_uidnext(struct fx *f, uint64_t mailbox, uint32_t uid); /* as if it had given all UIDs before */
int fx_delete(struct fx *f, uint64_t account, const char *name);
int fx_rename(struct fx *f, uint64_t account, const char *from, const char *to);
int fx_subscribe(struct fx *f, uint64_t account, const char *name, bool on);
int fx_setting(struct fx *f, const char *name, const char *value, bool only_if_absent);

/* Ranges as text, in f->text. */
const char *fx_text(struct fx *f, Merlion__UidRange **ranges, size_t n);
const char *fx_uids(struct fx *f, uint64_t mailbox);      /* store_uids */
const char *fx_mailboxes(struct fx *f, uint64_t account); /* "INBOX* Sent* (old)": * subscribed, () not selectable */
uint64_t fx_mailbox(struct fx *f, uint64_t account, const char *name); /* 0: none */
/* Fails unless there is one. keyword slices are not valid after it. */
struct store_mailbox fx_info(struct fx *f, uint64_t mailbox);
struct store_message fx_message(struct fx *f, uint64_t mailbox, uint32_t uid);
uint64_t fx_used(struct fx *f, uint64_t account);
struct sum128 fx_digest(struct fx *f);
uint64_t fx_records(struct fx *f, unsigned table); /* enum table */

/* The state as a peer gets it, in portions. */
void fx_export(struct fx *f, size_t portion, struct buf *out, struct store_position *p);
/* And in the place of another one's. */
void fx_transfer(struct fx *from, struct fx *to, size_t portion);
/* The state as a whole: every index leads to what it should. */
void fx_scrub(struct fx *f);

#endif
