/* Domains, users, aliases and settings as a file (mailctl apply, mailctl export): a JSON object a line, as
 *
 *   {"domain": "example.org", "catch_all": "none"}
 *   {"domain": "example.net", "alias_of": "example.org"}
 *   {"user": "ann@example.org", "quota": "10G", "messages": 50000, "state": "active", "retention": 90, "held": false}
 *   {"alias": "info@example.org", "targets": ["ann@example.org"]}
 *   {"share": "info@example.org", "members": {"bob@example.org": "all send-as"}}
 *   {"setting": "postmaster", "value": "ann@example.org"}
 *
 * apply_type.h adds further types of lines, such as Sieve scripts, and attribute_fields.h further fields.
 *
 * What a line does not say stays as it is. The whole way, on which nothing is changed before all is known to be right:
 *
 *   text ──apply_read──► items ──apply_plan, against the state──► changes, by step ──apply_run──► commands */
#ifndef NODE_ADMIN_APPLY_H
#define NODE_ADMIN_APPLY_H

#include "base/hash_table.h"
#include "node/admin/admin.h"
#include "node/admin/preview/effects.h"
#include "store/command.pb-c.h"

enum apply_kind { APPLY_DOMAIN, APPLY_USER, APPLY_ALIAS, APPLY_SHARE, APPLY_SETTING, APPLY_KINDS };
extern const char *const apply_kind_names[];

/* Who has the account's mailboxes among his (mailctl share). */
struct apply_member {
    const char *address;
    uint32_t rights;
    bool send_as, common_seen;
};

/* What a line declares. All texts in the arena; NULL: it does not say. */
struct apply_item {
    enum apply_kind kind;
    unsigned line;         /* 0: not of the file */
    const char *name;      /* in the state's form */
    const char *catch_all; /* "none": none */
    const char *alias_of;
    const char *password, *hash;
    char *value;
    const char **targets; /* as written: only their own host knows what case means */
    unsigned target_n;
    bool of_user;                 /* an alias from the field "aliases" of its only target */
    bool lists_aliases;           /* a user with that field */
    bool is_room;                 /* of a user who is removed */
    struct slice networks;        /* a new user's limits, which are set together with the user */
    bool is_blocked;              /* a new user is added without logins */
    struct apply_member *members; /* of a change: the one that it is about */
    unsigned member_n;
    int state; /* enum account_state; -1: it does not say */
    uint64_t quota;
    bool has_quota, made; /* made: the password is ours, at random */
    uint64_t messages;    /* how many it may have, or STORE_AS_ALL */
    bool has_messages;
    int retention; /* days, or STORE_KEEP_AS_ALL */
    bool has_retention, has_held, held;
    json_t *attributes;                /* its fields of attribute_fields.h, held by apply.line_objects; NULL: none */
    const struct apply_change *change; /* in the APPLY_TYPE steps; the fields above are unused, except line and name */
    /* apply_plan.c's: what is to be changed, and where a walk along aliases is. */
    bool set_quota, set_messages, set_state, set_kept, changed;
    bool adds_lock; /* with set_state: a stricter lock that comes meanwhile stays */
    bool twice; /* in two steps, and one change: a new domain with a catch-all, a new user whose deleted mail is kept */
    enum { APPLY_UNSEEN, APPLY_ON_THE_WAY, APPLY_SEEN } seen;
};

/* What is done first, and what may build on it. */
enum apply_step {
    APPLY_DOMAIN_ADD,
    APPLY_DOMAIN_ALIAS_ADD,
    APPLY_TYPE_BEFORE_USERS, /* apply_type.h */
    APPLY_USER_ADD,
    APPLY_USER_SET,
    APPLY_ALIAS_SET, /* targets before aliases that lead to them */
    APPLY_CATCH_ALL,
    APPLY_SHARE_SET,
    APPLY_SETTING_SET,
    APPLY_TYPE_FIRST, /* apply_type.h */
    APPLY_TYPE_SECOND,
    APPLY_SHARE_END,
    APPLY_ALIAS_REMOVE,
    APPLY_USER_REMOVE,
    APPLY_DOMAIN_ALIAS_REMOVE,
    APPLY_DOMAIN_REMOVE,
    APPLY_STEPS
};
struct apply_list {
    struct apply_item **at;
    size_t n, cap;
};
void apply_list_add(struct apply_list *l, struct apply_item *item);

struct apply {
    char *file;              /* its name, for messages */
    bool prune, prune_users; /* the options */
    /* With either: the file has lines of that kind, and so describes it. With `prune`, domain and user lines describe all kinds. */
    bool prunes[APPLY_KINDS], prunes_all;
    bool restores_access; /* nothing is withheld */
    size_t withheld;      /* changes that would give access back */
    size_t ignored;       /* other changes that cannot be made */
    uint64_t users_max;   /* with prune_users: how many may go */
    /* Of `user import` (apply_import.h), while the file is read and planned; otherwise NULL. */
    const struct principal *importer;
    struct buf text;         /* of the file. Has passwords */
    struct store_view *view; /* while the file is read and planned, for the spelling of addresses; may be NULL */

    struct arena arena;
    struct apply_list items;
    struct hash_table by_name[APPLY_KINDS]; /* the items; aliases are among the users */
    struct apply_item *cluster;             /* the line {"cluster": true, ...}, which is not among the items */
    struct buf lines;                       /* of apply_type.h: an array of struct apply_line */
    json_t *line_objects;                   /* holds their objects */
    json_t *declared;                       /* apply_line_declare: the line number of each */
    json_t *pruned;                         /* counts by apply_change.pruned */
    struct apply_list changes[APPLY_STEPS];
    struct buf errors, shown; /* lines for people */
    struct buf out;           /* lines that mailctl fetches, in pieces: those, new passwords, or an export */
    struct spool *spool;      /* NULL, or what follows `out` in an export */
    size_t out_sent;          /* bytes of it that have been fetched */
    struct buf headings;      /* of lines in `shown`: an array of apply_record.c */
    json_t *error_details;    /* {line, code, name} for each line in `errors` */
    unsigned error_n;
    struct preview preview;  /* of the planned changes, apart from removals */
    uint64_t gone_messages;  /* of users that are removed */
    size_t released;         /* users whose deleted mail is not kept for ever any more */
    size_t passwords_kept;   /* existing users for whom the file has a password or hash that is not used */
    size_t made;             /* of the changes */
    uint64_t domain_id_seed; /* role_apply.c */
    bool planned;
};

struct apply *apply_new(const char *file);
void apply_free(struct apply *a); /* wipes passwords; NULL is fine */

/* "FILE:12: …" into errors. */
void apply_wrong(struct apply *a, unsigned line, const char *format, ...) __attribute__((format(printf, 3, 4)));
#define apply_refuse(...) (apply_wrong(__VA_ARGS__), false) /* the same as an expression that is false */
/* The same for an error that programs tell apart by its code. name: the address or domain that it is about. */
void apply_wrong_coded(struct apply *a, unsigned line, const char *code, const char *name, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* For a change that would give access back. True: it must be left out, and has been reported. command: the mailctl command that makes
 * it. The format names what is withheld. apply_check.c */
bool apply_withhold(struct apply *a, const char *subject, const char *command, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The same for a new reference to an address that has a new owner, if the referrer lost it with the earlier one. apply_check.c */
bool apply_reference_withhold(struct apply *a, struct store_view *v, const char *referrer, struct slice target,
                              const char *command);
/* For a new user's line with the hash of a removed user: withholds what was revoked before the removal. apply_check.c */
void apply_removed_user_check(struct apply *a, struct store_view *v, struct apply_item *i);
/* The text's lines into items. Any thread. */
void apply_read(struct apply *a);
/* Users and aliases share their names. NULL: the file does not declare it. */
struct apply_item *apply_find(const struct apply *a, enum apply_kind kind, struct slice name);
/* Known by its name from now on; the caller made sure that there is none yet. */
void apply_item_add(struct apply *a, struct apply_item *item);

/* Whether the address is a user's once the file is applied. */
bool apply_user_stays(const struct apply *a, struct store_view *v, struct slice address);
/* What the items change in the state that v shows, and whether they may. r: for secrets. Any thread. */
void apply_plan(struct apply *a, struct store_view *v, struct replication *r);
/* apply_check.c. False: the error is recorded. The first refuses invisible characters in names that are new. The second is
 * for a new user: it also converts another server's hash to the stored form. length: the minimum for a password. */
bool apply_names_check(struct apply *a, struct store_view *v, const struct apply_item *i);
bool apply_password_check(struct apply *a, struct apply_item *i, unsigned length);
/* apply_domain_alias.c. The primary domain of a name once the file is applied; the name itself if it is no alias. */
struct slice apply_domain_primary(const struct apply *a, struct store_view *v, struct slice domain);
const char *apply_alias_of_take(struct apply *a, struct apply_item *i, const json_t *value);
/* False: the line is about a primary domain. */
bool apply_domain_alias_plan(struct apply *a, struct store_view *v, struct apply_item *i);
/* apply_share.c: reading and planning of shared mailboxes. NULL, or what is wanted instead. */
const char *apply_members_take(struct apply *a, struct apply_item *i, const json_t *value);
void apply_share_plan(struct apply *a, struct store_view *v, struct apply_item *i);
void apply_shares_prune(struct apply *a, struct store_view *v);
void apply_shares_write(struct apply *a, struct store_view *v);
static inline bool apply_is_second(const struct apply_item *i, enum apply_step step)
{
    return i->twice && (step == APPLY_CATCH_ALL || step == APPLY_USER_SET);
}
size_t apply_count(const struct apply *a); /* of changes */
/* Users that are made, and for whom the file has no password: each gets one. */
void apply_passwords_make(struct apply *a); /* lines "ADDRESS PASSWORD" into out */
bool apply_makes_passwords(const struct apply *a);

/* The command that makes a change; its texts are the item's, and stay theirs. hash: of a new user's password. */
struct apply_command {
    Merlion__Command command;
    union {
        Merlion__DomainAdd domain_add;
        Merlion__DomainRemove domain_remove;
        Merlion__DomainAliasAdd domain_alias_add;
        Merlion__DomainAliasRemove domain_alias_remove;
        Merlion__UserAdd user_add;
        Merlion__UserSet user_set;
        Merlion__UserRemove user_remove;
        Merlion__AliasAdd alias_add;
        Merlion__AliasRemove alias_remove;
        Merlion__Share share;
        Merlion__Settings settings;
    };
    Merlion__Attribute attribute, *attribute_list[1];
    Merlion__Setting setting, *setting_list[1];
    char *members[1];
};
/* value: the setting's as it is kept. */
void apply_command(enum apply_step step, const struct apply_item *item, const char *hash, struct slice value,
                   struct apply_command *c);

/* The state as such a file: into a->spool if there is one, otherwise into a->out. hashes: with those of passwords. Any thread. */
void apply_write(struct apply *a, struct store_view *v, bool hashes);

/* Makes the changes; done when nothing is under way any more. stopped: why no more were begun, or 0; what the state refused is in
 * errors. Main loop. */
void apply_run(struct admin_call *c, struct apply *a, void (*done)(struct admin_call *c, struct apply *a, int stopped));

#endif
