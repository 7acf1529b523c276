/* Sieve in the replicated state: scripts, the vacation and forward settings, and the keys of `vacation` and
 * `duplicate`. The commands are in store/command.proto. Reads work on any thread; slices are valid until the view closes.
 *
 * All of it needs STORE_FORMAT_SIEVE. Below that, the commands are refused with ERR_VERSION and no script exists, so
 * nobody has a reason to propose Deliver.sieve, which is ignored there as older builds ignore it.
 *
 * Refusals of the script commands, with the response codes of RFC 5804 1.3. Result.text explains each.
 *
 *   ERR_NOTFOUND  NONEXISTENT       no such script; for an operator also: no such user or domain
 *   ERR_EXISTS    ALREADYEXISTS     the new name is taken
 *   ERR_CONFLICT  ACTIVE            an active script cannot be deleted
 *   ERR_TOOBIG    QUOTA/MAXSIZE     larger than STORE_SCRIPT_MAX
 *   ERR_MESSAGES  QUOTA/MAXSCRIPTS  more than STORE_SCRIPTS_MAX
 *   ERR_QUOTA     QUOTA             more than STORE_SCRIPT_BYTES_MAX in all
 *   ERR_INVALID                     bad name, owner or role
 *   ERR_DENIED                      Command.actor is not the owner, or may not log in any more
 *
 * Deliver.sieve is applied account by account: duplicate keys, stores, sends, and then the fallback. If a store fails, or
 * a send with keep_on_failure, the message is kept in the account's Place (INBOX, or Junk), with the body and flags of
 * SieveEffects.fallback, or else as it arrived. A mailbox gets one copy however often it is named. Result.account_uid and
 * account_mailbox name the account's first copy in one of its own mailboxes; account_mailbox is filled whenever
 * Deliver.sieve is not empty.
 *
 *   SieveResult.status  ERR_EXISTS    a retry: the account has the message already, and nothing is repeated
 *                       ERR_NOTFOUND  the account is gone; as in Result.account_status, and nothing is done
 *                       ERR_QUOTA     its INBOX is full; the same
 *                       ERR_CONFLICT  a duplicate key has changed (see below)
 *   SieveStored.status  ERR_NOTFOUND  no such mailbox, or it could not be created
 *                       ERR_INVALID   not a mailbox name
 *                       ERR_DENIED    a shared mailbox without the right to insert or post
 *                       ERR_QUOTA     the mailbox or its owner is full. An account's first own copy ignores its quota, as
 *                                     any delivery does; a further one over quota is left out without a fallback
 *   sends[].status      ERR_EXISTS    the vacation key is present
 *                       ERR_BUSY      over the account's sending limit (queue.rate; it counts remote recipients)
 *                       ERR_DENIED    the user is locked or suspended
 *                       ERR_NOTFOUND  no recipient took it
 *                       others        as for a Deliver, such as ERR_INVALID for a bad address
 *
 * The queue item of a send belongs to the account, as a submission does. With by_operator it has QUEUE_OPERATOR.
 *
 * Keywords that are invalid or find no slot are left out. Nothing that a script chooses refuses the whole command, except:
 *
 * - A duplicate key whose presence differs from SieveKey.seen. The command is refused with ERR_EXISTS and has no effect.
 *   Result.sieve has ERR_CONFLICT for each entry of Deliver.sieve that must be evaluated again (the key may be in an effect
 *   nested in it). After a few rounds set Deliver.sieve_final: such an account then gets the fallback and nothing else.
 * - An account in SieveEffects.relies_on that is gone, or whose INBOX is full. The command is refused in the same way. With
 *   Deliver.sieve_final the list is ignored.
 * - More than SIEVE_WEIGHT_MAX or SIEVE_DEPTH_MAX: ERR_TOOBIG. Split the accounts over several commands, also to stay below
 *   COMMAND_MAX. They may share one fingerprint, because retries are recognized per account. */
#ifndef STORE_SIEVE_H
#define STORE_SIEVE_H

#include "store/store.h"

enum {
    STORE_SCRIPT_MAX = 1 << 20,       /* bytes of one script */
    STORE_SCRIPTS_MAX = 100,          /* of one owner */
    STORE_SCRIPT_BYTES_MAX = 4 << 20, /* of all scripts of one owner */
    STORE_SCRIPT_NAME_MAX = 512,      /* bytes: 128 characters of any kind (RFC 5804 1.6) */
    STORE_VACATION_SUBJECT_MAX = 900, /* bytes of UTF-8, without control characters */
    STORE_VACATION_TEXT_MAX = 64 * 1024,
    STORE_FORWARD_TARGETS_MAX = 20,
    SIEVE_KEY_SIZE = 16,
    SIEVE_KEYS_MAX = 10000,                  /* of one kind in an account; the one that expires first makes room */
    SIEVE_KEY_SECONDS_MAX = 366 * 24 * 3600, /* longer lifetimes are cut */
    SIEVE_WEIGHT_MAX = 2000,                 /* sum of store_sieve_weight over Deliver.sieve */
    SIEVE_DEPTH_MAX = 8,                     /* levels of SieveSend within SieveSend */
};

/* ---- scripts ---- */

enum script_owner_kind { SCRIPT_OWNER_CLUSTER = 1, SCRIPT_OWNER_DOMAIN, SCRIPT_OWNER_ACCOUNT };
struct script_owner {
    enum script_owner_kind kind;
    uint64_t account;
    struct slice domain; /* canonical (store_domain_form) */
};

/* The numbers of merlion.ScriptRole. Every script of the cluster can also be included with :global. */
enum script_role { SCRIPT_INACTIVE, SCRIPT_ACTIVE, SCRIPT_BEFORE, SCRIPT_AFTER };

struct store_script {
    struct slice name;
    uint64_t version; /* identifies the text in the whole cluster and is never reused: a cache key. A rename keeps it */
    uint32_t size;
    enum script_role role;
    int64_t modified_ms;
};

/* All that one owner has. Version 0: there is no such script or setting. */
struct store_sieve {
    struct script_owner owner;
    struct store_script active, before, after;
    uint64_t vacation, forward; /* versions, for store_vacation_get and store_forward_get */
    unsigned count;             /* of scripts */
    uint64_t bytes;             /* of scripts */
    struct slice scripts;       /* for store_script_next */
};

/* Does any owner have anything? One lookup: if not, a delivery need not ask further. */
bool store_sieve_in_use(struct store_view *v);
/* Does a script or setting apply to mail for this account: its own, its domain's, or the cluster's? A few lookups. */
bool store_sieve_applies(struct store_view *v, uint64_t account);
/* One lookup. 0, or ERR_NOTFOUND: the owner has nothing, and *s_r is empty but valid. */
int store_sieve_get(struct store_view *v, const struct script_owner *owner, struct store_sieve *s_r);
/* The owners that have anything: the cluster, domains by name, then accounts by id. Starts behind *after (NULL: at the first),
 * which need not exist any more, so a walk can resume in another view. each() returns false to stop. */
void store_sieve_each(struct store_view *v, const struct script_owner *after,
                      bool (*each)(void *arg, const struct store_sieve *s), void *arg);
/* Takes the next script, in bytewise order of names, from a copy of store_sieve.scripts. False: there is none. Pure. */
bool store_script_next(struct slice *scripts, struct store_script *script_r);
/* 0 or ERR_NOTFOUND. Pure. */
int store_script_find(const struct store_sieve *s, struct slice name, struct store_script *script_r);
/* The text as it was put. 0, or ERR_NOTFOUND: replaced or deleted since. */
int store_script_text(struct store_view *v, uint64_t version, struct slice *text_r);
/* RFC 5804 1.6. The proposer normalizes names to NFC. Pure. */
bool store_script_name_valid(struct slice name);
/* What ScriptPut would answer for this name and size (HAVESPACE): 0, or a refusal with a static text in *why_r. Pure. */
int store_script_room(const struct store_sieve *s, struct slice name, uint64_t size, const char **why_r);

/* ---- a user's vacation reply and forward ---- */

/* As in merlion.VacationSet. */
struct store_vacation {
    struct slice subject, text;
    int64_t from_ms, until_ms;
    uint32_t interval_s;
    bool by_user;
};
struct store_forward {
    struct slice targets; /* addresses as given, each followed by a NUL byte */
    bool keep, by_user;
};
/* By the versions in struct store_sieve. 0 or ERR_NOTFOUND. */
int store_vacation_get(struct store_view *v, uint64_t version, struct store_vacation *vacation_r);
int store_forward_get(struct store_view *v, uint64_t version, struct store_forward *forward_r);

/* ---- delivery ---- */

enum sieve_key_kind { SIEVE_KEY_VACATION, SIEVE_KEY_DUPLICATE, SIEVE_KEY_KINDS };
/* Is the key recorded, and not expired at now_ms or at the state's time? For SieveKey.seen, and to avoid building a reply
 * that apply would drop. */
bool store_sieve_key_present(struct store_view *v, uint64_t account, enum sieve_key_kind kind,
                             const uint8_t key[SIEVE_KEY_SIZE], int64_t now_ms);

/* The work of applying these effects, nested ones included, in units of about one stored message. Clear SieveStore.create
 * where the mailbox exists: each level of its name counts. Pure. */
struct Merlion__SieveEffects;
size_t store_sieve_weight(const struct Merlion__SieveEffects *effects);

#endif
