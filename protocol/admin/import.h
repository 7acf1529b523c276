/* What mailctl import says to a node, and is answered. The request `import` with an account makes the connection an import's:
 * lines as in codec.h, each answered in its turn; behind a line with messages come their octets, one after the other. Blocking, at
 * both ends. The request itself is answered with {"message_max":52428800}.
 *
 *   {"mailbox":"Sent","use":5,"subscribed":true,"uidvalidity":1466,"look":false}
 *       all that follows is about this mailbox, which is made if it is not there (look: nothing is changed).
 *       uidvalidity 0: the messages there have no UIDs
 *       ► {"next":17,"keeps":true,"follows":true}   next: the first UID that has not been taken over; follows: flags and
 *         expunges are taken over, too, as nobody else has changed the mailbox here.
 *         "kept":12, if keeps is false: the source's UIDs below that were preserved before the mailbox got mail of its own.
 *         "dry":true answers look: the lines below are answered as usual but change nothing. With "compares":true, messages
 *         are recognized by their content, so it is worth sending them. Releases before 0.4.0 send none of the three
 *         "verifies":true, if next is above 1: the node answers "shared" and "sample". Releases before 0.4.0 do not
 *         "mirrored":40, if UIDs were taken over before: the number of messages if only imports have changed the mailbox, else
 *         0. The node answers "survey". Releases before 0.5.0 do not
 *   {"shared":[17,18,…]}
 *       at most IMPORT_FOLLOW_MAX UIDs below next
 *       ► {"at":[0,…]}   positions of those that the mailbox has, or that it can only recognize by content
 *   {"messages":[{…}],"sample":true}
 *       one message with such a UID, which is compared and not stored
 *       ► {"verdict":"same"}   or "different". If the mailbox may have had it: "moved" if the account has it elsewhere or
 *         retains it as deleted (since 0.5.0), else "unknown"
 *   {"survey":[17,18,…],"from":1,"to":4000}
 *       what the source has of the UIDs from `from` to `to`, at most IMPORT_FOLLOW_MAX. Changes nothing
 *       ► {"missing":3,"last_missing":16,"large":false}   the messages that "follow" would expunge, the highest of their UIDs,
 *         and whether they are too many (node/import/loss.h); all since the last line with from 1
 *   {"messages":[{"size":812,"uid":17,"flags":1,"keywords":["$Forwarded"],"time_ms":1734,"uidl":"…"}]}
 *       at most IMPORT_MESSAGES_MAX, by ascending UID, in CRLF lines. flags: enum message_flag. An optional "earlier" is the
 *       hash, in hex, of the text that releases before 0.4.0 made of the same message
 *       ► {"added":1,"bytes":812,"present":0,"refused":[{"at":0,"error":"…","added":false}]}   durable on a majority, or refused
 *       An error ends the connection, unless it is that of a quota
 *   {"follow":[17,1,0,…],"from":1,"to":4000,"keywords":["$Forwarded"],"follows":true}
 *       what is there of the UIDs from `from` to `to`: UID, flags, bits of keywords in turn. follows: as it was answered.
 *       The bits stand for the first IMPORT_KEYWORD_BITS keywords. An optional "more":[[0,64,70],…] lists the others: the
 *       position of a message in this line, then positions in "keywords"
 *       ► {"changed":1,"expunged":0,"follows":true,"lacks":[18]}   lacks: those that never came
 *   {"late":true}
 *       the messages from here on are such ones: they get UIDs of the mailbox's own
 *       ► {}
 *   {"end":4711}                  the mailbox's UIDNEXT there; 0: not known
 *       ► {}
 *   {"unvisited":true}            an error in releases before 0.4.0, which leaves the connection open
 *       ► {"mailboxes":["Old"]}   imported with a UIDVALIDITY, but not named on this connection; at most IMPORT_UNVISITED_MAX */
#ifndef ADMIN_IMPORT_H
#define ADMIN_IMPORT_H

enum {
    IMPORT_MESSAGES_MAX = 64,
    IMPORT_BATCH_BYTES = 4 << 20, /* of more than one message */
    IMPORT_FOLLOW_MAX = 4000,     /* UIDs in one line */
    IMPORT_KEYWORD_BITS = 64,
    IMPORT_UNVISITED_MAX = 200,
    IMPORT_BATCH_KEYWORDS = 4096, /* of all messages in one line, or in its "more" */
    IMPORT_UIDL_MAX = 200,        /* octets, printable; RFC 1939 7 has 70, and others have more */
};

#endif
