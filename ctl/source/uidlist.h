/* What Dovecot writes beside a Maildir's messages, and into their files' names. Pure.
 *
 *   dovecot-uidlist    3 V1466… N412 G…                       UIDVALIDITY, UIDNEXT; P: how UIDLs are made
 *                      17 W812 P4f2a :1466….M1P2.host,S=800   UID, fields, the file's name without flags
 *                      (version 1, and courierimapuiddb: "1 1466… 412", and "17 1466….M1P2.host")
 *   dovecot-keywords   0 $Forwarded                           what the letter a in a file's name means, and so on
 *   subscriptions      a name a line; version 2: "V\t2", an empty line, and tabs between levels */
#ifndef CTL_SOURCE_UIDLIST_H
#define CTL_SOURCE_UIDLIST_H

#include "base/buf.h"

/* Takes the next line of such a file, without its LF or CRLF and without a byte order mark. */
struct slice list_line_take(struct slice *rest);

struct uidlist {
    struct slice rest;
    uint32_t version, uidvalidity, uidnext;
    struct slice uidl_format;
};
struct uidlist_entry {
    uint32_t uid;
    struct slice file; /* up to and without the flags */
    bool has_uidl;
    struct slice uidl; /* empty: the file's name */
};
/* False: it is none. `text` stays as long as what is taken from it. */
bool uidlist_begin(struct uidlist *u, struct slice text);
/* False: that was the last one. Lines that make no sense are passed over. */
bool uidlist_next(struct uidlist *u, struct uidlist_entry *e);

enum { UIDLIST_KEYWORDS = 26 };
void keywords_parse(struct slice text, struct slice names[UIDLIST_KEYWORDS]);

struct subscriptions {
    struct slice rest;
    bool levels; /* names have '/' between their levels; else whatever the old server has */
};
void subscriptions_begin(struct subscriptions *s, struct slice text);
bool subscriptions_next(struct subscriptions *s, struct buf *name); /* false: that was the last one */

struct maildir_name {
    struct slice base; /* without the flags */
    uint32_t flags;
    uint32_t keywords; /* bits: letters */
    uint32_t sync_uid; /* ",U=17" of mbsync and offlineimap; 0: none */
    int64_t time_ms;   /* that the name starts with; 0: none */
    bool has_info;     /* ":2," or a substitute */
    bool is_forwarded; /* the flag P */
};
struct slice maildir_base(struct slice file);
struct maildir_name maildir_name_parse(const char *file);

#endif
