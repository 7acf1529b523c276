/* What mailctl import says to a node, and is answered. The request `import` with an account makes the connection an import's:
 * lines as in codec.h, each answered in its turn; behind a line with messages come their octets, one after the other. Blocking, at
 * both ends. The request itself is answered with {"message_max":52428800,"maps":true}.
 * Only the mailctl of 0.8.0 reads "maps", "saved", "dry" and "verifies".
 *
 *   {"source":"imaps://old.example.org ann"}
 *       first: the address by which the account's message map knows the source (node/transfer/import/map.h)
 *       ► {"saved":true,"quota":0}
 *   {"mailbox":"Sent","use":5,"subscribed":true,"uidvalidity":1466,"look":false}
 *       all that follows is about this mailbox, which is made if it is not there (look: nothing is changed).
 *       uidvalidity 0: the messages there have no UIDs. With "new_only":true, an existing mailbox keeps its subscription
 *       ► {"next":17,"keeps":true,"follows":true}   next: the first UID that has not been taken over; follows: only imports
 *         have changed the mailbox. "mapped":true if the map knows this source and UIDVALIDITY.
 *         "first":9 answers new_only: lower UIDs went to a mailbox that was since renamed or deleted here; 0: not known.
 *         "own_subscription":true if the subscription differs from the source's, and stays so.
 *         "dry":true answers look: the lines below are answered as usual but change nothing. With "compares":true, messages
 *         are recognized by their content, so it is worth sending them.
 *         "verifies":true, if next is above 1: the node answers "shared" and "sample"
 *         "mirrored":40, if UIDs were taken over before: the number of messages if only imports have changed the mailbox, else 0
 *   {"shared":[17,18,…]}
 *       at most IMPORT_FOLLOW_MAX UIDs below next
 *       ► {"at":[0,…]}   positions of those that the mailbox has, or that it can only recognize by content
 *   {"messages":[{…}],"sample":true}
 *       one message with such a UID, which is compared and not stored
 *       ► {"verdict":"same"}   or "different". If the mailbox may have had it: "moved" if the account has it elsewhere or
 *         retains it as deleted, else "unknown"
 *   {"have":[1278455344230334865,…]}
 *       at most IMPORT_FOLLOW_MAX ids, which name a message in all folders of the source
 *       ► {"sizes":[812,0,…]}   0: the node cannot copy it from another mailbox
 *   {"messages":[{"size":812,"uid":17,"flags":1,"keywords":["$Forwarded"],"time_ms":1734,"uidl":"…"}]}
 *       at most IMPORT_MESSAGES_MAX, by ascending UID, in CRLF lines. flags: enum message_flag. An optional "earlier" is the
 *       hash, in hex, of the text that releases before 0.4.0 made of the same message. With "id" and "copy":true, no octets follow
 *       ► {"added":1,"bytes":812,"present":0,"refused":[{"at":0,"error":"…","added":false}]}   durable on a majority, or refused
 *       An error ends the connection, unless it is that of a quota
 *   {"follow":[17,1,0,…],"keywords":["$Forwarded"],"ids":[…]}
 *       what the source has of the UIDs below next: UID, flags, bits of keywords in turn. Changes no mail.
 *       The bits stand for the first IMPORT_KEYWORD_BITS keywords. An optional "more":[[0,64,70],…] lists the others: the
 *       position of a message in this line, then positions in "keywords"
 *       ► {"lacks":[18]}   those that never came, or that only their text identifies. With new_only, "lacks_keywords":true
 *         if such a run had keywords refused: "reconcile" then tries these again, and changes no other mail
 *   {"late":true}
 *       the messages from here on are such ones: they get UIDs of the mailbox's own
 *       ► {}
 *   {"end":4711}                  the mailbox's UIDNEXT there; 0: not known. With "partial":true if some texts were not sent
 *       ► {}
 *   {"unvisited":true,"skip":0}   after the last mailbox
 *       ► {"mailboxes":["Old"]}   imported earlier, but not named on this connection; at most IMPORT_UNVISITED_MAX
 *   {"reconcile":"Sent","gone":false,"overwrite":false,"apply":true,"deletions":true}
 *       after the last mailbox: compares one with what "follow" and "messages" have listed. gone: it is unvisited. apply: changes
 *       flags, and removes a gone mailbox that ends up empty. deletions: also expunges. overwrite: the source wins conflicts
 *       ► the numbers of messages afterwards:
 *           flags          lack a flag change of the source; flags_id: a checksum of these changes;
 *                          first_flags: the source UID of the first one
 *           conflicts      have other flags, and the map does not say which side changed them
 *           stored         came from this source in earlier runs
 *           missing        of those, are no longer listed
 *           lost           of those, have not moved to another folder; large: too many (node/transfer/import/loss.h);
 *                          last_missing: the source UID of the last one
 *           changed_here   were flagged, moved or deleted on the cluster
 *           unclear        are not listed, and may have come from this source
 *           local          did not come from this source
 *         recognized: the source still has some mail that it brought earlier. removed: the mailbox
 *
 * Calendars and contacts. The numbers ID, KEY and VERSION are checksums of the source's strings; VERSION 0 is unknown.
 *   {"collection":ID,"contacts":false,"name":"Work","color":"#ff0000","dry":false,"overwrite":false}   name "": the default one
 *       ► {} or {"refusal":"why"}
 *   {"versions":[[KEY,VERSION]]}     at most IMPORT_FOLLOW_MAX items that the source has; with "gone":true, that it lacks after all
 *       ► {"known":[true]}           that version was imported
 *   {"items":[[KEY,VERSION,size]]}   and their texts
 *       ► {"results":[1,"why not"]}  enum import_item_outcome, and "replaces_answers":[true,false]
 *   {"prune":false}                  deletes unchanged items that were not named; true: even many
 *       ► {"removed":1,"withheld":0}
 *   {"person":"ann.tan@example.org"}   the user's address at the source
 *       ► {"addresses":[…]}          those that lead only to the account, with that one if it does
 *   {"zone":"China Standard Time"}
 *       ► {"name":"Asia/Shanghai"} or {} */
#ifndef ADMIN_IMPORT_H
#define ADMIN_IMPORT_H

#include "base/err.h"

#include <stdbool.h>

enum {
    IMPORT_MESSAGES_MAX = 64,
    IMPORT_BATCH_BYTES = 4 << 20, /* of more than one message */
    IMPORT_FOLLOW_MAX = 4000,     /* UIDs in one line */
    IMPORT_KEYWORD_BITS = 64,
    IMPORT_UNVISITED_MAX = 200,
    IMPORT_BATCH_KEYWORDS = 4096, /* of all messages in one line, or in its "more" */
    IMPORT_UIDL_MAX = 200,        /* octets, printable; RFC 1939 7 has 70, and others have more */
    IMPORT_ITEMS_MAX = 128,
    IMPORT_ITEMS_BYTES = 1 << 20,
    LEFT_BEHIND_ENTRIES_MAX = 200, /* in one user's row of mailctl's result */
};

/* KEPT: it was changed or deleted on the cluster, and stays so. */
enum import_item_outcome { IMPORT_ITEM_ADDED = 1, IMPORT_ITEM_CHANGED, IMPORT_ITEM_PRESENT, IMPORT_ITEM_KEPT };

static inline bool import_is_over_quota(int rc)
{
    return rc == ERR_QUOTA || rc == ERR_MESSAGES;
}

#endif
