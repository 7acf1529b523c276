/* The IMAP client session of an import source: connection, login and commands. Blocking; the source's thread. */
#ifndef CTL_SOURCE_IMAP_CLIENT_H
#define CTL_SOURCE_IMAP_CLIENT_H

#include "base/number_map.h"
#include "ctl/source/reply.h"
#include "ctl/source/source.h"
#include "ctl/source/wire.h"

enum { HOST_MAX = 256, PREFIXES_MAX = 16 };

/* Why a command may succeed later. */
enum imap_refusal {
    REFUSAL_NONE,
    REFUSAL_OUTAGE,
    REFUSAL_SESSION, /* it needs a new login */
    REFUSAL_THROTTLED,
    REFUSAL_LIMIT, /* the daily one */
    REFUSAL_KINDS
};

struct imap {
    struct source s; /* first */
    struct wire wire;
    struct buf reply;
    struct arena arena; /* of one reply */
    unsigned tag;
    char host[HOST_MAX], port[16];
    bool tls;
    bool starttls, plain, no_login, special_use, has_namespace, has_xoauth2, has_sasl_ir;
    bool is_gmail, is_exchange;
    bool is_probing;                    /* stand-ins are passed on like mail, and nothing is reported */
    struct number_map labeled;          /* Gmail: the ids of the messages in the folders listed so far */
    struct source_status unread_status; /* if the caller wants none */
    struct slice own;                   /* what all names of the user's mailboxes begin with, but INBOX */
    struct slice others[PREFIXES_MAX];  /* other people's, and shared ones */
    unsigned other_n;

    char farewell[200];               /* the text of this connection's BYE; "": none */
    unsigned silent_losses;           /* since the last message that arrived */
    unsigned refusals[REFUSAL_KINDS]; /* the same */
    enum imap_refusal refusal;        /* of the last command */
    int64_t backoff_ms;               /* that it named; 0: none */

    const struct source_mailbox *box; /* the selected one */
    uint32_t uidvalidity, uidnext;    /* as the last EXAMINE reported them */
    uint64_t exists, expunged;

    /* Of the read under way. */
    size_t at, end;    /* positions of the next message, and after the last one of this FETCH */
    bool is_listed;    /* the server has confirmed that the next message exists */
    bool is_stand_in;  /* and has sent a stand-in for it */
    struct buf header; /* what is known of it, for the report */
    int64_t time_ms;   /* its INTERNALDATE; 0: not known */
    source_each *each;
    void *arg;
    int stopped; /* what `each` returned */
};

/* Gets what follows "* " in each response but BYE. cut: see wire_reply. Returns 0, or an error that ends the command. */
typedef int imap_untagged(struct imap *im, struct reply *r, bool cut);

/* Connects to host and port, starts TLS and logs in, with backoff. The wire is closed after an error. */
int imap_client_open(struct imap *im, struct err_detail *e);
/* Opens a new session if the connection was lost. Returns 0, ERR_UNAVAILABLE, ERR_BUSY or ERR_CANCELED. */
int imap_client_ensure(struct imap *im, struct err_detail *e);
/* Sends a command and wipes its text. Returns 0 for OK, 1 for a continuation request, ERR_DENIED for NO or BAD, or the error
 * of `each`, which may be NULL. After any other error the connection is lost, and the wire is closed. */
int imap_client_command(struct imap *im, struct buf *text, imap_untagged *each, struct err_detail *e);
int imap_client_say(struct imap *im, const char *text, imap_untagged *each, struct err_detail *e);

/* ---- imap_backoff.c ---- */

/* Sets `refusal` from the text of a status response. */
void imap_refusal_note(struct imap *im, struct slice reply);
/* After a command has failed with the detail e. Returns 1 when it is time to try again, possibly in a new session; 0 if the failure
 * is not temporary; or the error that ends the import, which is ERR_BUSY for a pause. */
int imap_backoff(struct imap *im, struct err_detail *e);
/* The server works, but for one message. Further refusals are not waited for. They and lost connections do not add up to an outage. */
void imap_outage_dismiss(struct imap *im);
/* After progress. */
void imap_backoff_reset(struct imap *im);

/* ---- imap.c, gmail.c, exchange.c ---- */

/* Opens a folder and lists all its messages. */
int imap_folder_select(struct imap *im, const struct source_mailbox *m, struct err_detail *e);

void gmail_folders_arrange(struct imap *im);
void gmail_labeled_note(struct imap *im);
int gmail_archive_select(struct imap *im, const struct source_mailbox *archive, struct err_detail *e);

bool exchange_is_stand_in(struct slice text);
/* The lines of a stand-in that quote the item's own subject. */
struct slice exchange_stand_in_header(struct slice text);
/* Leaves out the folders that hold no mail. Also for servers that do not greet as Exchange, whose greeting can be changed. */
int exchange_folders_arrange(struct imap *im, struct err_detail *e);

#endif
