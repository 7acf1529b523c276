/* A milter (ClamAV's, and whatever else speaks libmilter's protocol) as a companion. It is told of a message when that is whole,
 * step by step as if it were coming in, on a connection of its own:
 *
 *   negotiation ─► CONNECT ─► HELO ─► MAIL ─► RCPT … ─► DATA ─► header fields ─► body ─► end ─► changes, and what it decides
 *                     └──────────── it may decide at any of them, or skip the rest of one ───────┘
 *
 * It has MILTER_MS for each answer, MILTER_END_MS and a second for each MiB for the last one, and more while it says that it is at work.
 * When one is late, it is shown a message of ours that nobody can mind: who fails again and again, with that one, too, is silent (breaker.h), and is so until it
 * has an answer to it. On a loop of somebody else's; every call and event is on
 * that thread.
 *
 * A milter whose breaker has gets_pattern is a virus scanner. Its probe is the EICAR test file. It has no answer if it lets that
 * pass, or if it reports a temporary failure, which is how ClamAV says that it cannot scan. */
#ifndef NODE_INBOUND_FILTER_MILTER_H
#define NODE_INBOUND_FILTER_MILTER_H

#include "base/list.h"
#include "base/mem.h"
#include "io/loop.h"
#include "node/transport/inbound/filter/breaker.h"
#include "node/transport/inbound/filter/milter_packet.h"
#include "node/transport/inbound/filter/request.h"

enum { MILTER_MS = 10000, MILTER_END_MS = 60000, MILTER_MOST_MS = 300000, MILTER_CHANGES_MAX = 64 };

/* Parts of the messages with which milters are tested. */
#define MILTER_PROBE_HEADER                                                                                            \
    "From: <postmaster@mail.invalid>\r\nTo: <postmaster@mail.invalid>\r\nSubject: Does this filter work?\r\n"
#define MILTER_EICAR_BASE64                                                                                            \
    "WDVPIVAlQEFQWzRcUFpYNTQoUF4pN0NDKTd9JEVJQ0FSLVNUQU5EQVJELUFOVElWSVJVUy1URVNU\r\nLUZJTEUhJEgrSCo=\r\n"

struct milter;
struct stream;

struct milter_call {
    /* Set by the caller, whose they stay until done, which may come inside of milter_ask. mail.header is not looked at. */
    struct filter_mail mail;
    const char *host;                    /* this server's name */
    struct buf *header;                  /* with the empty line; changed as the filter wants it */
    void (*next)(struct milter_call *c); /* the body's next piece is wanted: milter_piece, never inside of this call */
    void (*done)(struct milter_call *c);
    /* The next part of a replacement body; it is void if the call fails or ends with `unfit`. NULL: the body cannot be replaced. */
    void (*new_body)(struct milter_call *c, struct slice part);
    /* Results. 0; ERR_UNAVAILABLE, ERR_TIMEOUT, ERR_PROTOCOL: there is no answer */
    int status;
    enum filter_advice advice;
    char words[FILTER_WORDS_MAX]; /* for the sender; "" when it says none */
    unsigned changes;             /* of the header; 0, too, when one of them could not be made: half of them are none */
    bool unfit;                   /* a change could not be made */
    bool replaces;                /* it asked to replace the body */
    bool unreplaced;              /* advice is FILTER_JUNK only because that failed */
    /* ours */
    struct milter *milter;
    struct list link;
    struct stream *stream;
    int64_t begun_ms, until_ms;
    struct milter_options options;
    enum milter_stage stage;
    unsigned at;         /* recipients that it was told of */
    size_t header_at;    /* octets of the header; the same */
    uint64_t left;       /* octets of the body that have not been asked for */
    struct bytes *piece; /* of it, sent up to piece_at */
    size_t piece_at;
    struct buf in;
    bool probe, has_pattern, waits, reading, ended;
    bool doubted; /* it is late, and that was counted */
    bool *gone;   /* set when the call is done */
};

/* address: "127.0.0.1:7357", "unix:/run/clamav/clamav-milter.ctl". */
struct milter *milter_new(struct loop *loop, const char *address);
void milter_ask(struct milter *m, struct milter_call *c);
struct breaker *milter_breaker(struct milter *m);
bool milter_is_silent(const struct milter *m); /* any thread */
/* Takes over the reference. NULL: the body cannot be read. */
void milter_piece(struct milter_call *c, struct bytes *octets);
/* As filter_cut and filter_free. */
void milter_cut(struct milter *m);
void milter_free(struct milter **m);

#endif
