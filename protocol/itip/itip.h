/* The rules of scheduling (RFC 5546, RFC 6638 3.2): the messages that a change causes, and what a message changes. The caller
 * resolves addresses and decides who is entitled to a change. Results are in t->arena, and share text with the arguments. Pure. */
#ifndef PROTOCOL_ITIP_ITIP_H
#define PROTOCOL_ITIP_ITIP_H

#include "protocol/itip/meeting.h"

enum itip_method { ITIP_REQUEST, ITIP_CANCEL, ITIP_REPLY, ITIP_METHODS }; /* the numbers are stored */
/* ITIP_METHODS: another, or none. */
enum itip_method itip_method_of(const struct ical_node *top);
/* A copy to be sent: with METHOD and the present DTSTAMP, and without anything personal. */
struct ical_node *itip_message(struct itip *t, const struct itip_meeting *m, enum itip_method method);
/* Removes what is personal or the server's own from an entry. */
void itip_strip(struct ical_node *entry);

/* ---- the organizer ---- */

struct itip_edit {
    const struct itip_meeting *before; /* NULL: it is new */
    struct itip_meeting *after;
    const struct itip_party *owner;
    bool merges;                         /* If-Schedule-Tag-Match: the client may not have seen all answers */
    const struct number_map *colleagues; /* by itip_address_key: nobody else may answer for them */
    uint64_t least_sequence; /* unless 0, attendees do not have `before`: all are asked again, with this SEQUENCE */
    bool is_sent;            /* the client has mailed `after` itself, so its SEQUENCE stays */
};
/* Completes `after`: keeps the attendees' answers or, if the time has changed, resets them, and raises SEQUENCE. */
void itip_organizer_edit(struct itip *t, const struct itip_edit *edit);
/* The occurrences to which the server invites this party, or NULL. */
struct itip_meeting *itip_view(struct itip *t, const struct itip_meeting *m, const struct itip_party *party);
/* What a REQUEST must tell the holder of the view `before`, or NULL. */
struct itip_meeting *itip_updates(struct itip *t, const struct itip_meeting *before, struct itip_meeting *after);
/* The same for a CANCEL. is_deleted: the meeting has ended for everybody. */
struct itip_meeting *itip_cancellations(struct itip *t, const struct itip_meeting *before,
                                        const struct itip_meeting *after, bool is_deleted);
/* Records a party's answers. The caller has removed occurrences that the rules do not produce. False: none applies. */
bool itip_reply_apply(struct itip *t, struct itip_meeting *m, const struct itip_meeting *reply,
                      const struct itip_party *party, bool is_mailed);

/* ---- an attendee ---- */

/* Completes `after` with the others' answers, if the edit merges. */
void itip_attendee_edit(struct itip *t, const struct itip_edit *edit);
/* Copies a changed answer to all lines that name the attendee, of which a client changes only one. */
void itip_answers_spread(struct itip *t, const struct itip_edit *edit);
/* Restores a SEQUENCE that the client has lowered or dropped, with which an answer for the present time would count as outdated. */
void itip_sequences_keep(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after);
/* Whether an edit moves or adds occurrences, which only the organizer may do. */
bool itip_is_moved(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after);
/* The answers that have changed, or NULL. before NULL: all that are given. after NULL: the copy is deleted. */
struct itip_meeting *itip_reply(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after,
                                const struct itip_party *party);
/* Makes the attendee's new copy of a view, with what is personal in `copy`. */
struct itip_meeting *itip_copy_update(struct itip *t, const struct itip_meeting *copy, const struct itip_meeting *view,
                                      const struct itip_party *party);
/* The copy after a mailed REQUEST or CANCEL. NULL: the message is outdated, or not for this party.
 * Without a party, it is the organizer's copy. */
struct itip_meeting *itip_mail_apply(struct itip *t, const struct itip_meeting *copy,
                                     const struct itip_meeting *message, const struct itip_party *party);
/* The copy with the answers and alarms of `given`, an invitation that a client has stored without knowing of the copy. NULL: it is
 * outdated. */
struct itip_meeting *itip_answers_adopt(struct itip *t, const struct itip_meeting *copy,
                                        const struct itip_meeting *given, const struct itip_party *party);
/* Whether a REQUEST has nothing newer than `last`: the same organizer's CANCEL, or a copy that was deleted at ended_s. */
bool itip_precedes_end(const struct itip *t, const struct itip_meeting *request, const struct itip_meeting *last,
                       int64_t ended_s);
/* Whether an entry is neither canceled nor declined by the party. */
bool itip_is_attending(const struct itip_meeting *m, const struct itip_party *party);

/* ---- iMIP (RFC 6047) ---- */

enum itip_language { ITIP_ENGLISH, ITIP_CHINESE };
struct itip_mail {
    const struct ical_node *message;
    const struct itip_meeting *before; /* what the recipients have, or NULL */
    struct slice from, from_name;
    const struct slice *to;
    size_t to_n;
    struct slice id; /* the left part of Message-ID */
    bool is_update;
    enum itip_language language;
};
/* Appends a message with a text part and a calendar part. */
void itip_mail_write(struct itip *t, const struct itip_mail *mail, struct buf *out);

#endif
