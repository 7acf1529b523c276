#include "protocol/admin/verbs.h"

#include <string.h>

#define REQUIRED .required = true, .positional = true
/* Of long lists mailctl asks for one piece after the other. */
#define AFTER                                                                                                          \
    {                                                                                                                  \
        "after", ADMIN_STRING, .inner = true, .help = "the last row of the piece before"                               \
    }
#define ADDRESS_ARG                                                                                                    \
    {                                                                                                                  \
        "address", ADMIN_STRING, REQUIRED, .help = "mail address of the user"                                          \
    }

#define MEMBER_COLUMNS                                                                                                 \
    {                                                                                                                  \
        {"name", "NODE", ADMIN_TEXT}, {"role", "ROLE", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT},                    \
            {"term", "TERM", ADMIN_NUMBER}, {"applied", "APPLIED", ADMIN_NUMBER}, {"lag", "LAG", ADMIN_NUMBER},        \
            {"missing", "MISSING", ADMIN_NUMBER}, {"lost", "LOST", ADMIN_NUMBER}, {"version", "VERSION", ADMIN_TEXT},  \
            {"uptime_ms", "UPTIME", ADMIN_DURATION},                                                                   \
    }
#define USER_COLUMNS                                                                                                   \
    {                                                                                                                  \
        {"address", "ADDRESS", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"messages", "MESSAGES", ADMIN_NUMBER},    \
            {"used", "USED", ADMIN_BYTES}, {"quota", "QUOTA", ADMIN_QUOTA}, {"created_ms", "CREATED", ADMIN_TIME},     \
    }
#define MAILBOX_COLUMNS                                                                                                \
    {                                                                                                                  \
        {"name", "MAILBOX", ADMIN_TEXT}, {"messages", "MESSAGES", ADMIN_NUMBER}, {"unseen", "UNSEEN", ADMIN_NUMBER},   \
            {"bytes", "SIZE", ADMIN_BYTES}, {"uidvalidity", "UIDVALIDITY", ADMIN_NUMBER},                              \
            {"uidnext", "UIDNEXT", ADMIN_NUMBER}, {"modseq", "MODSEQ", ADMIN_NUMBER},                                  \
    }

#define SESSION_COLUMNS                                                                                                \
    {                                                                                                                  \
        {"user", "USER", ADMIN_TEXT}, {"protocol", "PROTOCOL", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT},        \
            {"since_ms", "SINCE", ADMIN_TIME}, {"node", "NODE", ADMIN_TEXT}, {"tls", "TLS", ADMIN_TEXT},               \
            {"id", "ID", ADMIN_TEXT},                                                                                  \
    }

#define SINCE_UNTIL(which)                                                                                             \
    {"since", ADMIN_STRING, .help = "only those " which " since then: 4h, 2d, or \"2026-12-22 15:30\" (UTC)"},         \
    {                                                                                                                  \
        "until", ADMIN_STRING, .help = "the same, until then"                                                          \
    }

#define QUEUE_FILTERS                                                                                                  \
    {"sender", ADMIN_STRING, .help = "of this sender, or of this user, whoever he wrote as (<> for notices)"},         \
        {"recipient", ADMIN_STRING, .help = "to this recipient"},                                                      \
        {"domain", ADMIN_STRING, .help = "to this destination"},                                                       \
    {                                                                                                                  \
        "older_than", ADMIN_STRING, .help = "that entered the queue longer ago, as 90s, 10m, 4h, 2d"                   \
    }
#define QUEUE_CHOICE                                                                                                   \
    {                                                                                                                  \
        {"ids", ADMIN_LIST, .positional = true, .help = "ids from mailctl queue list"}, QUEUE_FILTERS,                 \
        {                                                                                                              \
            "all", ADMIN_BOOL, .help = "every message in the queue"                                                    \
        }                                                                                                              \
    }
#define QUEUE_CHANGED                                                                                                  \
    {                                                                                                                  \
        {"messages", "MESSAGES", ADMIN_NUMBER},                                                                        \
    }

#define ALIAS_COLUMNS                                                                                                  \
    {                                                                                                                  \
        {"address", "ALIAS", ADMIN_TEXT}, {"targets", "TARGETS", ADMIN_JOINED},                                        \
    }

#define SHARE_COLUMNS                                                                                                  \
    {                                                                                                                  \
        {"address", "MAILBOXES OF", ADMIN_TEXT}, {"member", "MEMBER", ADMIN_TEXT}, {"may", "MAY", ADMIN_TEXT},         \
            {"send_as", "SENDS AS IT", ADMIN_TEXT}, {"seen", "SEEN", ADMIN_TEXT},                                      \
    }

const struct admin_verb admin_verbs[] = {
    {.name = "cluster init",
     .summary = "Make a new cluster of this node alone",
     .about = "Makes this node's certificate and starts serving. Run it once, on the first node. Every further node "
              "joins with a\n"
              "token: see mailctl member add.",
     .examples = "mailctl cluster init\n",
     .columns = {{"cluster", "CLUSTER", ADMIN_TEXT}, {"name", "NODE", ADMIN_TEXT}}},
    {.name = "cluster join",
     .summary = "Join this node to a cluster with a token",
     .about = "Run it on the new node. It asks for the token that mailctl member add printed on a node of the cluster, "
              "or reads\n"
              "it from standard input. The node then copies all state and mail; follow it with mailctl status --watch.",
     .examples = "mailctl cluster join\nssh n1 mailctl member add n2 mail2.example.org:7450 --json | jq -r .token | "
                 "mailctl cluster join\n",
     .args = {{"token", ADMIN_TOKEN, .required = true, .help = "the one-time token from mailctl member add"}},
     .columns = {{"cluster", "CLUSTER", ADMIN_TEXT}, {"name", "NODE", ADMIN_TEXT}},
     .wait = "until this node has caught up"},
    {.name = "cluster renew",
     .summary = "Give every node a new certificate, and secrets a new key",
     .about =
         "Nodes make new certificates by themselves once a month. Do it when a disk, a backup or a copy of a node's "
         "data\n"
         "folder may be in the wrong hands: what is in it opens no node then, and no secret that is set later. It "
         "takes some\n"
         "seconds. A node that is down does it when it is back, and its old certificate is good until then: if that is "
         "the\n"
         "one in the wrong hands, use member remove --compromised.",
     .examples = "mailctl cluster renew\n",
     .done = "The nodes make new certificates now; mailctl status says when one has not. Until then its old one is "
             "still good.\n"},
    {.name = "status",
     .looks = true,
     .summary = "Show the cluster and every node in it",
     .about =
         "ROLE      voter, standby (replicates and serves, no vote), spare, or invited\n"
         "STATE     ok, or what keeps the node from it; the leader is marked with *, this node with @\n"
         "LAG       log entries the node has still to apply\n"
         "MISSING   bodies of mail that the node has still to fetch\n"
         "LOST      of those, the ones that no node has that answers: their mail cannot be read. A node that is down\n"
         "          may have them: bring it back. Otherwise mailctl restore repairs them from a backup\n\n"
         "What is wrong stands below, a line each: clocks, ports that are blocked, certificates that end, replicas "
         "that differ.\nExit code 1 then, and 4 when there is no leader.",
     .examples = "mailctl status\nmailctl status --watch\nmailctl status --json\n",
     .rows = "members",
     .columns = MEMBER_COLUMNS},
    {.name = "upgrade",
     .looks = true,
     .summary = "Show how far an upgrade is",
     .about =
         "Install the new package on one node after the other, in any order, and restart maild there. Versions may "
         "be mixed for as\n"
         "long as you like, and each node can go back to its earlier one. What only a newer version can read is not "
         "written\n"
         "until mailctl upgrade finalize.\n\n"
         "FORMAT    the form of all that is written now\n"
         "KNOWS     the newest one that this node's version can read",
     .examples = "mailctl upgrade\nmailctl upgrade finalize\n",
     .head = {{"format", "FORMAT", ADMIN_NUMBER}},
     .rows = "members",
     .columns = {{"name", "NODE", ADMIN_TEXT},
                 {"state", "STATE", ADMIN_TEXT},
                 {"version", "VERSION", ADMIN_TEXT},
                 {"knows", "KNOWS", ADMIN_NUMBER}}},
    {.name = "upgrade finalize",
     .summary = "Write the new version's format from now on: no way back",
     .about = "When all nodes have the new version, and you are content with it. Refused while a node has an earlier "
              "one, or does not\n"
              "answer. Nobody's mail is touched, and clients notice nothing. An earlier version that is put back "
              "afterwards does not start,\n"
              "says which one to install, and leaves its disk as it is.",
     .examples = "mailctl upgrade finalize\nmailctl upgrade finalize --yes\n",
     .head = {{"format", "FORMAT", ADMIN_NUMBER}},
     .confirm = "Is the new version good? No node can go back to an earlier one afterwards."},
    {.name = "member list",
     .looks = true,
     .summary = "List the nodes with their addresses",
     .about = "As status, with peer addresses.",
     .examples = "mailctl member list\n",
     .rows = "members",
     .columns = {{"name", "NODE", ADMIN_TEXT},
                 {"id", "ID", ADMIN_TEXT},
                 {"role", "ROLE", ADMIN_TEXT},
                 {"state", "STATE", ADMIN_TEXT},
                 {"zone", "ZONE", ADMIN_TEXT},
                 {"address", "ADDRESS", ADMIN_TEXT},
                 {"version", "VERSION", ADMIN_TEXT}}},
    {.name = "member add",
     .summary = "Invite a node: make its join token",
     .about =
         "The token works once, within a day. On the new node start maild, then run mailctl cluster join and type the "
         "token.\n"
         "It enters as standby, copies everything and is promoted when it lacks nothing and the cluster wants another "
         "voter.",
     .examples = "mailctl member add n2 mail2.example.org:7450\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the new node's name, as in its configuration"},
              {"address", ADMIN_STRING, REQUIRED,
               .help = "its peer address, HOST:PORT, reachable from the other nodes"}},
     .columns = {{"name", "NODE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}, {"token", "TOKEN", ADMIN_TEXT}},
     .done = "Next, on the new node: mailctl cluster join, and type the token there.\n",
     .wait = "until the node has joined and caught up"},
    {.name = "member remove",
     .summary = "Take a node out of the cluster for good",
     .about =
         "Refused if any message would be left on fewer nodes than a majority; --force does it all the same and "
         "may lose\n"
         "mail. A removed node comes back only as a new one, with a new token.\n\n"
         "Who has its disk has all mail up to now, the hashes of passwords, and the secrets that were in the "
         "settings. With\n"
         "--compromised the others get new certificates, and what is set from then on is sealed under a new key. "
         "Then set the\n"
         "smarthosts' passwords anew (settings set queue.routes), and queue.srs to its domain again, sign with new "
         "keys\n"
         "(domain sign --rotate), and get new certificates (certificate renew --new-account).",
     .examples = "mailctl member remove n3\nmailctl member remove n3 --yes\nmailctl member remove n3 --compromised\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the node's name"},
              {"force", ADMIN_BOOL, .help = "even if messages may be lost with it"},
              {"compromised", ADMIN_BOOL, .help = "its disk may be in the wrong hands: then mailctl cluster renew"}},
     .confirm = "Take node %s out of the cluster?",
     .done = "Removed node %s.\n",
     .wait = "until the node is out"},
    {.name = "member replace",
     .summary = "Let a new machine take the place of a dead node",
     .about = "Takes the dead node out and invites the new one, which may have its name and address. The others go on "
              "meanwhile: a node that\n"
              "is down helps no majority. Refused while the old one runs (to move it, add the new machine, then remove "
              "the old one), and\n"
              "when messages would be left on fewer nodes than a majority; --force does it all the same and may lose "
              "mail.",
     .examples = "mailctl member replace n2 n2 mail2.example.org:7450\nmailctl member replace n2 n4 "
                 "mail4.example.org:7450\n",
     .args = {{"old", ADMIN_STRING, REQUIRED, .help = "the dead node"},
              {"name", ADMIN_STRING, REQUIRED, .help = "the new node's name, as in its configuration"},
              {"address", ADMIN_STRING, REQUIRED,
               .help = "its peer address, HOST:PORT, reachable from the other nodes"},
              {"force", ADMIN_BOOL, .help = "even if messages may be lost with the dead node"}},
     .columns = {{"name", "NODE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}, {"token", "TOKEN", ADMIN_TEXT}},
     .confirm = "Is %s dead for good? It is taken out of the cluster, and comes back only as a new node.",
     .done = "Took out %s. Next, on the new node: mailctl cluster join, and type the token there.\n",
     .wait = "until the node has joined and caught up"},
    {.name = "member readdress",
     .summary = "Tell the cluster where a node is now",
     .about = "A node that can reach the others tells its new address itself, after a restart with another [peer] "
              "advertise.\n"
              "This is for one that cannot.",
     .examples = "mailctl member readdress n2 mail2.example.net:7450\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the node's name"},
              {"address", ADMIN_STRING, REQUIRED, .help = "its peer address, HOST:PORT"}},
     .columns = {{"name", "NODE", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}}},
    {.name = "member role",
     .summary = "Make a node voter, standby or spare",
     .about = "A voter counts for the majority. A standby replicates and serves clients, without a vote. A spare does "
              "neither. A voter stops being one as soon as another member has its place; refused when none may.",
     .examples = "mailctl member role n3 voter\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the node's name"},
              {"role", ADMIN_STRING, REQUIRED, .choices = "voter standby spare", .help = "its new role"}},
     .columns = {{"name", "NODE", ADMIN_TEXT}, {"role", "ROLE", ADMIN_TEXT}},
     .wait = "until the node has the role"},
    {.name = "leader transfer",
     .summary = "Hand leadership to another node",
     .about = "Without a name the best voter is chosen. Clients notice nothing but a pause of some milliseconds.",
     .examples = "mailctl leader transfer\nmailctl leader transfer n2\n",
     .args = {{"to", ADMIN_STRING, .positional = true, .help = "the voter that takes over"}},
     .columns = {{"leader", "LEADER", ADMIN_TEXT}},
     .wait = "until another node leads"},
    {.name = "domain add",
     .summary = "Accept mail for a domain",
     .about = "Mail to unknown users goes to the catch-all address, if there is one. Adding the domain again with "
              "--catch-all\n"
              "changes it; none removes it.",
     .examples = "mailctl domain add example.org\nmailctl domain add example.org --catch-all ann@example.org\n"
                 "mailctl domain add example.org --catch-all none\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the domain"},
              {"catch_all", ADMIN_STRING, .help = "address that gets mail for unknown users, or none"}},
     .done = "Mail for %s is accepted. Next: mailctl user add NAME@DOMAIN\n"},
    {.name = "domain list",
     .looks = true,
     .summary = "List the domains",
     .about = "",
     .examples = "mailctl domain list\n",
     .args = {AFTER},
     .rows = "domains",
     .columns = {{"name", "DOMAIN", ADMIN_TEXT}, {"catch_all", "CATCH-ALL", ADMIN_TEXT}}},
    {.name = "domain remove",
     .summary = "Stop accepting mail for a domain",
     .about = "Refused while the domain has users or aliases.",
     .examples = "mailctl domain remove example.org\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the domain"}},
     .confirm = "Stop accepting mail for %s?",
     .done = "Removed domain %s.\n"},
    {.name = "domain sign",
     .summary = "Sign a domain's mail (DKIM)",
     .about = "Makes a key of each kind that receivers know, RSA and Ed25519. Mail is signed with a key as soon as DNS "
              "shows\n"
              "its record, so nothing breaks between the two. --rotate makes new ones: publish their records beside "
              "the old\n"
              "ones, and remove those of the old ones a week later.",
     .examples =
         "mailctl domain sign example.org\nmailctl domain dns example.org\nmailctl domain sign example.org --rotate\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the domain"},
              {"rotate", ADMIN_BOOL, .help = "make new keys; those in use stay until the new ones are published"}},
     .done = "Keys are there. Publish what mailctl domain dns %s prints.\n"},
    {.name = "domain unsign",
     .summary = "Sign a domain's mail no more, and forget its keys",
     .about = "",
     .examples = "mailctl domain unsign example.org\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the domain"}},
     .confirm = "Forget the keys of %s?",
     .done = "Mail of %s is not signed any more.\n"},
    {.name = "domain dns",
     .looks = true,
     .summary = "The DNS records that a domain publishes",
     .about =
         "Lines of a zone file: where its mail goes, which hosts send it, the keys that sign it, what receivers do "
         "with\n"
         "mail that is neither, and where mail programs find the servers (mailctl settings set clients.server). Write\n"
         "p=quarantine, then p=reject, once the reports show that all of yours passes.",
     .examples = "mailctl domain dns example.org\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the domain"}},
     .rows = "records",
     .columns = {{"record", "; RECORD", ADMIN_TEXT}}}, /* a remark, as a zone file has them */
    {.name = "domain check",
     .looks = true,
     .summary = "Is in DNS what a domain should publish?",
     .about =
         "Asks DNS for all that mailctl domain dns prints, and says of each whether it is right, missing or wrong, and "
         "what\n"
         "to write. What means the same is right, whatever its text. Also for the names of all nodes: has each an "
         "address,\n"
         "does the address lead back (PTR), and may it send for the domain (SPF)? Exit code 1 if something is missing "
         "or\n"
         "wrong, 4 if DNS did not answer all.",
     .examples = "mailctl domain check example.org\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the domain"}},
     .rows = "records",
     .columns = {{"state", "STATE", ADMIN_TEXT},
                 {"type", "TYPE", ADMIN_TEXT},
                 {"name", "NAME", ADMIN_TEXT},
                 {"what", "WHAT", ADMIN_TEXT}}},
    {.name = "user add",
     .summary = "Add a user",
     .about =
         "The password is asked for twice, or read as one line from standard input with --password-stdin. The domain\n"
         "must have been added before. Passwords that are short (mailctl settings get password.length) or that "
         "guessers\n"
         "try first are refused.\n"
         "\n"
         "With --password-hash it is a hash that is given, as Dovecot has it: {ARGON2ID}, {BLF-CRYPT}, {SHA512-CRYPT}, "
         "{SHA256-CRYPT}, {SSHA512}\n"
         "and others. The user logs in with the password as before, and is given a hash of ours by that.",
     .examples = "mailctl user add ann@example.org\nmailctl user add ann@example.org --quota 10G\n"
                 "pwgen -s 20 1 | mailctl user add ann@example.org --password-stdin\n",
     .args = {ADDRESS_ARG,
              {"password", ADMIN_PASSWORD, .required = true, .help = "asked for, or read with --password-stdin"},
              {"password_hash", ADMIN_BOOL, .help = "the password is given as its hash"},
              {"quota", ADMIN_SIZE, .help = "octets the user may store, as 500M or 10G; 0: no limit"},
              {"messages", ADMIN_STRING, .help = "and how many messages; the setting quota.messages unless told"}},
     .done = "Added user %s.\n"},
    {.name = "user passwd",
     .summary = "Change a user's password",
     .about =
         "Takes effect on all nodes at once: sessions that are logged in end. Nodes that cannot be reached are named.",
     .examples = "mailctl user passwd ann@example.org\n",
     .args = {ADDRESS_ARG,
              {"password", ADMIN_PASSWORD, .required = true, .help = "asked for, or read with --password-stdin"},
              {"password_hash", ADMIN_BOOL, .help = "the password is given as its hash: see mailctl user add --help"}},
     .done = "Changed the password of %s.\n"},
    {.name = "user list",
     .looks = true,
     .summary = "List the users",
     .about = "",
     .examples = "mailctl user list\nmailctl user list example.org\n",
     .args = {{"domain", ADMIN_STRING, .positional = true, .help = "only users of this domain"}, AFTER},
     .rows = "users",
     .columns = USER_COLUMNS},
    {.name = "user show",
     .looks = true,
     .summary = "Show one user",
     .about = "",
     .examples = "mailctl user show ann@example.org\n",
     .args = {ADDRESS_ARG},
     .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                 {"state", "STATE", ADMIN_TEXT},
                 {"messages", "MESSAGES", ADMIN_NUMBER},
                 {"used", "USED", ADMIN_BYTES},
                 {"quota", "QUOTA", ADMIN_QUOTA},
                 {"quota_messages", "MESSAGES ALLOWED", ADMIN_LIMIT},
                 {"created_ms", "CREATED", ADMIN_TIME},
                 {"deleted_messages", "DELETED MESSAGES", ADMIN_NUMBER},
                 {"deleted", "DELETED MAIL", ADMIN_BYTES},
                 {"retention", "DAYS THAT IT STAYS", ADMIN_TEXT},
                 {"held", "ON HOLD", ADMIN_TEXT}}},
    {.name = "user remove",
     .summary = "Remove a user with all mail",
     .about = "The user's mailboxes are gone for good, and sessions end. Their space comes back by and by,\n"
              "a million messages within a minute or so; merlion_upkeep_pending is 1 meanwhile.",
     .examples = "mailctl user remove ann@example.org\nmailctl user remove ann@example.org --yes\n",
     .args = {ADDRESS_ARG},
     .confirm = "Remove %s with all mail?",
     .done = "Removed user %s.\n"},
    {.name = "user hold",
     .summary = "Keep all that a user deletes",
     .about = "Legal hold: all that is deleted from the account or moved out of it is retained, and the user cannot\n"
              "be removed. The user notices nothing until the retained mail exceeds twice the quota: then saving and\n"
              "copying fail as over quota, while incoming mail is still accepted. mailctl user show has the amount.",
     .examples = "mailctl user hold ann@example.org\n",
     .args = {ADDRESS_ARG},
     .done = "What %s deletes stays.\n"},
    {.name = "user release",
     .summary = "Undo user hold",
     .about = "What was deleted longer ago than it stays for others goes now.",
     .examples = "mailctl user release ann@example.org\n",
     .args = {ADDRESS_ARG},
     .confirm = "Let go of old mail that %s has deleted?",
     .done = "What %s deletes goes after its time.\n"},
    {.name = "user retention",
     .summary = "Set for how long a user's deleted mail stays",
     .about = "Until then mailctl undelete brings it back. For all others it is the setting deleted.days.",
     .examples = "mailctl user retention ann@example.org 90\nmailctl user retention ann@example.org default\n",
     .args = {ADDRESS_ARG, {"days", ADMIN_STRING, REQUIRED, .help = "a number, 0: it goes at once; or default"}},
     .columns = {{"address", "ADDRESS", ADMIN_TEXT}, {"days", "DAYS", ADMIN_TEXT}}},
    {.name = "user lock",
     .summary = "Lock a user: no login",
     .about =
         "Sessions of the user end at once on all nodes, and mail that is being sent is not taken. The account goes on "
         "receiving\nwhile you sort things out; with --refuse-mail senders get theirs back, as for somebody who has "
         "left.\n"
         "Mail of theirs that waits in the queue is held when its turn comes, but for --refuse-mail: see mailctl queue "
         "list --sender.\nWith --only-sending the user can log in, and send nothing; that is also what happens to who "
         "sends spam\n(settings filter.stop_after). Undo it with mailctl user unlock.",
     .examples = "mailctl user lock ann@example.org\nmailctl user lock left@example.org --refuse-mail\n"
                 "mailctl user lock bob@example.org --only-sending\n",
     .args = {ADDRESS_ARG,
              {"refuse_mail", ADMIN_BOOL, .help = "take no new mail either"},
              {"only_sending", ADMIN_BOOL, .help = "the user logs in and gets mail, and sends none"}},
     .done = "Locked user %s.\n"},
    {.name = "user unlock",
     .summary = "Undo user lock",
     .about = "Mail of theirs that was held meanwhile stays so until you look at it: mailctl queue list --sender, then "
              "queue release or\nqueue cancel.",
     .examples = "mailctl user unlock ann@example.org\n",
     .args = {ADDRESS_ARG},
     .done = "Unlocked user %s.\n"},
    {.name = "user quota",
     .summary = "Set what a user may store",
     .about = "Lowering it below what is stored deletes nothing, but refuses new mail. Deleted mail that can be had "
              "back keeps its days, too. Users hear of it by mail when "
              "they have used 80 and "
              "95 %\nof it (settings quota.warnings, quota.text). Who has a quota and no number of messages has at "
              "most 100,000, or one a "
              "KiB.",
     .examples = "mailctl user quota ann@example.org 20G\nmailctl user quota ann@example.org 0\n"
                 "mailctl user quota ann@example.org --messages 50000\n",
     .args = {ADDRESS_ARG,
              {"quota", ADMIN_SIZE, .positional = true, .help = "octets, as 500M or 10G; 0: no limit"},
              {"messages", ADMIN_STRING,
               .help = "how many messages; 0: no limit of its own; default: as quota.messages says"}},
     .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                 {"quota", "QUOTA", ADMIN_QUOTA},
                 {"quota_messages", "MESSAGES ALLOWED", ADMIN_LIMIT}}},
    {.name = "alias add",
     .summary = "Deliver an address to other addresses",
     .about = "Makes the alias, or gives one that is there more targets. Targets may be aliases themselves; one that "
              "nobody gets mail for, or that leads\n"
              "back to the alias, is refused.",
     .examples = "mailctl alias add info@example.org ann@example.org bob@example.org\n"
                 "mailctl alias add info@example.org eve@example.org\n",
     .args = {{"address", ADMIN_STRING, REQUIRED, .help = "the alias"},
              {"targets", ADMIN_LIST, REQUIRED, .help = "addresses that get its mail"}},
     .columns = ALIAS_COLUMNS},
    {.name = "alias set",
     .summary = "Deliver an address to these addresses and no others",
     .about = "As alias add, but the targets that it had are replaced.",
     .examples = "mailctl alias set info@example.org eve@example.org\n",
     .args = {{"address", ADMIN_STRING, REQUIRED, .help = "the alias"},
              {"targets", ADMIN_LIST, REQUIRED, .help = "addresses that get its mail"}},
     .columns = ALIAS_COLUMNS},
    {.name = "alias list",
     .looks = true,
     .summary = "List the aliases",
     .about = "",
     .examples = "mailctl alias list\n",
     .args = {{"domain", ADMIN_STRING, .positional = true, .help = "only aliases in this domain"}, AFTER},
     .rows = "aliases",
     .columns = ALIAS_COLUMNS},
    {.name = "alias remove",
     .summary = "Remove an alias, or some of its targets",
     .about = "With targets these alone get its mail no more. Without, the alias is gone.",
     .examples = "mailctl alias remove info@example.org bob@example.org\nmailctl alias remove info@example.org\n",
     .args = {{"address", ADMIN_STRING, REQUIRED, .help = "the alias"},
              {"targets", ADMIN_LIST, .positional = true, .help = "addresses that get its mail no more"}},
     .columns = ALIAS_COLUMNS,
     .confirm = "Remove alias %s?",
     .unasked = "targets"},
    {.name = "share add",
     .summary = "Share a user's mailboxes with others",
     .about =
         "The members see them among their own, as Shared/info@example.org/INBOX, and read, file and delete there. "
         "Each has what\n"
         "he has read marked for himself, unless --common-seen is given; mail from before counts as read. For a member "
         "who is\n"
         "there already it sets what he may do anew.\n"
         "\n"
         "With --send-as they may write as that address, and a copy of what they send so is put into the shared Sent.\n"
         "\n"
         "The address is a user's: make one with mailctl user add, and nobody needs its password (mailctl user lock).",
     .examples = "mailctl share add info@example.org ann@example.org bob@example.org --send-as\n"
                 "mailctl share add info@example.org eve@example.org --read-only\n",
     .args = {{"address", ADMIN_STRING, REQUIRED, .help = "the user whose mailboxes are shared"},
              {"members", ADMIN_LIST, REQUIRED, .help = "users who get them"},
              {"send_as", ADMIN_BOOL, .help = "they may write as that address"},
              {"read_only", ADMIN_BOOL, .help = "they may read, and change nothing"},
              {"common_seen", ADMIN_BOOL, .help = "what one of them has read is read for all"}},
     .rows = "shares",
     .columns = SHARE_COLUMNS},
    {.name = "share list",
     .looks = true,
     .summary = "List who shares mailboxes with whom",
     .about =
         "MAY is all, read, or the letters of RFC 4314; \"some mailboxes\" are those that the user has shared by "
         "a mail program. A member who gave those up has refused: until share remove nothing is shared with him so.",
     .examples = "mailctl share list\nmailctl share list info@example.org\n",
     .args = {{"address", ADMIN_STRING, .positional = true, .help = "only what this user shares, or has from others"},
              AFTER},
     .rows = "shares",
     .columns = SHARE_COLUMNS},
    {.name = "share remove",
     .summary = "End sharing a user's mailboxes",
     .about = "Takes effect at once, also where a member has one open. Without members nobody has them any more.",
     .examples = "mailctl share remove info@example.org bob@example.org\nmailctl share remove info@example.org\n",
     .args = {{"address", ADMIN_STRING, REQUIRED, .help = "the user whose mailboxes are shared"},
              {"members", ADMIN_LIST, .positional = true, .help = "users who lose them"}},
     .rows = "shares",
     .columns = SHARE_COLUMNS,
     .confirm = "Share the mailboxes of %s with nobody any more?",
     .unasked = "members"},
    {.name = "session list",
     .looks = true,
     .summary = "List who is connected, on all nodes",
     .about = "Newest and oldest alike, at most 1000 of each node; name a user to see all of one.",
     .examples = "mailctl session list\nmailctl session list ann@example.org\nmailctl session list --json\n",
     .args = {{"who", ADMIN_STRING, .positional = true, .help = "only this user's, or the session of this id"}},
     .head = {{"total", "SESSIONS", ADMIN_NUMBER}, {"silent", "NO ANSWER FROM", ADMIN_JOINED}},
     .rows = "sessions",
     .columns = SESSION_COLUMNS},
    {.name = "session kick",
     .summary = "End sessions, on all nodes",
     .about = "Who knows the password comes back at once: to keep somebody out use mailctl user lock or user passwd.",
     .examples = "mailctl session kick ann@example.org\nmailctl session kick 694431a2-1f\n",
     .args = {{"who", ADMIN_STRING, REQUIRED, .help = "the user whose sessions end, or the id of one session"}},
     .head = {{"total", "ENDED", ADMIN_NUMBER}, {"silent", "NO ANSWER FROM", ADMIN_JOINED}},
     .rows = "sessions",
     .columns = SESSION_COLUMNS},
    {.name = "mailbox list",
     .looks = true,
     .summary = "List a user's mailboxes",
     .about = "",
     .examples = "mailctl mailbox list ann@example.org\n",
     .args = {{"user", ADMIN_STRING, REQUIRED, .help = "mail address of the user"}},
     .rows = "mailboxes",
     .columns = MAILBOX_COLUMNS},
    {.name = "mailbox status",
     .looks = true,
     .summary = "Show one mailbox",
     .about = "",
     .examples = "mailctl mailbox status ann@example.org INBOX\n",
     .args = {{"user", ADMIN_STRING, REQUIRED, .help = "mail address of the user"},
              {"mailbox", ADMIN_STRING, REQUIRED, .help = "the mailbox's name"}},
     .columns = MAILBOX_COLUMNS},
    {.name = "verify",
     .looks = true,
     .summary = "Check that all replicas are the same",
     .about = "Every node computes its digest at one and the same log index; they must be equal. Exit code 1 if they "
              "are\nnot or if message bodies are lost, 4 if some could not be compared.",
     .examples = "mailctl verify\n",
     .rows = "members",
     .columns = {{"name", "NODE", ADMIN_TEXT},
                 {"digest", "DIGEST", ADMIN_TEXT},
                 {"index", "INDEX", ADMIN_NUMBER},
                 {"state", "STATE", ADMIN_TEXT}}},
    {.name = "settings list",
     .looks = true,
     .summary = "List the cluster's settings",
     .about =
         "audit.days              for how long nodes keep what operators did (mailctl audit); 0: not at all\n"
         "clients.server          the name by which mail programs connect, as mail.example.org, or with ports that "
         "others open:\n"
         "                        mail.example.org imaps:993 submissions:465 https:443\n"
         "certificates            names that the cluster gets certificates for, and terms=agreed (of the authority; "
         "Let's Encrypt\n"
         "                        unless directory=URL says else); maybe contact=ADDRESS. See mailctl certificate "
         "list\n"
         "trace.days              for how long nodes keep what became of mail (mailctl trace); 0: not at all\n"
         "postmaster              who gets mail for postmaster where no such user or alias is; else the domain's first "
         "user\n"
         "check.mail              yes: SPF, DKIM and DMARC are checked for mail from other servers; no\n"
         "check.dmarc             obey what the author's domain wishes; junk: refuse nothing; mark: results only\n"
         "check.except            domains in From whose wishes do not count, as example.org .example.com\n"
         "check.greylist          seconds after which mail that neither SPF nor DKIM proves is taken; 0: at once\n"
         "check.lists             DNS block lists, whose clients are refused, as zen.spamhaus.org bl.example:junk\n"
         "check.trusted           networks whose mail is not checked, as private 192.0.2.0/24; none\n"
         "filter.learn            yes: the spam filter learns from what users move into Junk and out of it; no\n"
         "filter.on_failure       when the spam filter does not answer: accept mail without it; defer: senders try "
         "again\n"
         "filter.stop_after       refused messages of a user within an hour, after which the user sends nothing; 0: "
         "never\n"
         "filter.users            yes: what users send is checked, and spam refused; no\n"
         "journal.to              an address, here or elsewhere, that gets a copy of mail, with who sent it to whom\n"
         "journal.of              whose mail that is: users and domains, as ann@example.org example.com; none: "
         "everybody's\n"
         "journal.required        yes: mail waits while nobody can take its copy; no: it goes on without\n"
         "logins.domain           of users who log in without one, as \"ann\"\n"
         "leader.prefer           nodes and zones that shall lead, the best first, as mail1 sg1\n"
         "deleted.days            for how long deleted mail stays, and mailctl undelete brings it back; 0: it goes at "
         "once\n"
         "mta_sts                 testing|enforce and the hosts that MX names: how other servers know them; none\n"
         "network.connections     what a network of other servers (a /24, or /64) may do in an hour, all nodes "
         "together; 0: "
         "no limit.\n"
         "network.messages        Who wants more is told to come again later\n"
         "network.recipients\n"
         "network.except          networks that may do more, as 192.0.2.0/24; those in check.trusted may, too\n"
         "password.length         characters that a new password has at least, 8 to 64\n"
         "quota.messages          how many messages a user may have of whom mailctl user quota says nothing else; 0: "
         "no limit\n"
         "quota.text              what users are told instead of our words when they have little room left; its first "
         "line is the "
         "subject.\n"
         "                        {percent}, {address} and {facts} stand for what is so, the last one for a line or "
         "two\n"
         "quota.warnings          yes: users get a mail when they have used 80 and 95 % of their quota; no\n"
         "queue.schedule          waits after the 1st, 2nd ... attempt; the last one repeats\n"
         "queue.lifetime          how long mail is tried before it goes back to its sender\n"
         "queue.notice_after      after which a sender is told, once, that mail is late; 0: never\n"
         "queue.destination_max   deliveries at once to one destination, all nodes; 0: half of each node's slots\n"
         "queue.rate              recipients elsewhere a user may send to in an hour; 0: no limit\n"
         "queue.sender            own: users send as their own addresses only; any\n"
         "queue.rotate            days after which new keys are made to sign mail with, and postmaster hears what to "
         "publish; "
         "0:\n"
         "                        by domain sign --rotate alone\n"
         "queue.private           yes: DNS may name mail hosts in private networks; no\n"
         "queue.reports           yes: domains that ask for it hear once a day how TLS with their hosts went; no\n"
         "queue.routes            lines: DOMAIN|.DOMAIN|* host=NAME[:PORT] tls=may|none|require|verify|wrapped "
         "user=... "
         "password=...\n"
         "                        source=ADDRESS rate=MESSAGES-AN-HOUR hold=yes\n"
         "queue.sources           lines: @DOMAIN|USER@DOMAIN ADDRESS: what mail of a sender is sent from\n"
         "queue.hosts             lines: NAME ADDRESS[:PORT][,...]: hosts known without DNS\n"
         "queue.warmup            lines: NODE|ADDRESS DATE [FIRST]: what is new to others sends FIRST messages on that "
         "day, "
         "and\n"
         "                        half as many more each day, for 30 days\n"
         "queue.srs               a domain here: senders of mail that an alias sends on become addresses there\n"
         "sharing.users           yes: users share mailboxes with colleagues of their domain by themselves; no\n"
         "pop3.mark_read          yes: what a POP3 client fetched is marked as read when it quits; no",
     .examples = "mailctl settings list\n",
     .rows = "settings",
     .columns = {{"name", "NAME", ADMIN_TEXT}, {"value", "VALUE", ADMIN_TEXT}, {"default", "DEFAULT", ADMIN_TEXT}}},
    {.name = "settings get",
     .looks = true,
     .summary = "Show one setting",
     .about = "",
     .examples = "mailctl settings get postmaster\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the setting"}},
     .columns = {{"name", "NAME", ADMIN_TEXT}, {"value", "VALUE", ADMIN_TEXT}, {"default", "DEFAULT", ADMIN_TEXT}}},
    {.name = "settings set",
     .summary = "Change a setting on all nodes",
     .about =
         "An empty value removes the setting. - reads it from standard input: passwords are not for the command line.",
     .examples = "mailctl settings set postmaster ann@example.org\n"
                 "mailctl settings set queue.routes - <routes\n",
     .args = {{"name", ADMIN_STRING, REQUIRED, .help = "the setting"},
              {"value", ADMIN_STRING, REQUIRED, .empty_ok = true, .help = "its new value"}},
     .done = "Set %s.\n"},
    {.name = "certificate list",
     .looks = true,
     .summary = "List the certificates that clients see",
     .about =
         "First those that the cluster gets by itself, for the names in the setting certificates (see mailctl settings "
         "list). STATE is ok;\n"
         "waiting, until the leader has one; or failing: then WHY says what to do, and NEXT when it is tried again: "
         "three times in the\n"
         "first hour, later less often. Then those of this node's files, which maild.conf names: ok, ends soon, ended, "
         "not yet good, or\n"
         "untrusted: made by the node itself, as it has no other one.",
     .examples = "mailctl certificate list\n",
     .rows = "certificates",
     .columns = {{"name", "NAME", ADMIN_TEXT},
                 {"from", "FROM", ADMIN_TEXT},
                 {"state", "STATE", ADMIN_TEXT},
                 {"ends_ms", "ENDS", ADMIN_TIME},
                 {"next_ms", "NEXT", ADMIN_TIME},
                 {"why", "WHY", ADMIN_TEXT}}},
    {.name = "certificate renew",
     .summary = "Get new certificates now",
     .about =
         "They come by themselves when a third of their life is left. Do it when what kept them away is mended, or "
         "when "
         "keys may be in\n"
         "the wrong hands: with a node's disk or a backup, then with --new-account. Authorities make few of the same "
         "name in a week:\n"
         "Let's Encrypt five.",
     .examples = "mailctl certificate renew\nmailctl certificate renew mail.example.org\n",
     .args = {{"names", ADMIN_LIST, .positional = true, .help = "only for these names"},
              {"new_key", ADMIN_BOOL, .help = "with new keys: remove TLSA records of the old ones first"},
              {"new_account", ADMIN_BOOL,
               .help = "with new keys and another account at the authority, so its old key is worth nothing"}},
     .done = "The leader gets them now: mailctl certificate list shows how it goes.\n"},
    {.name = "queue list",
     .looks = true,
     .summary = "List mail that waits to leave",
     .about =
         "One line for each message and destination, oldest first. STATE is waiting (until NEXT), delivering (by a "
         "node) or held. What was canceled while it is being delivered is here until that ends.",
     .examples = "mailctl queue list\nmailctl queue list --domain example.com --older-than 4h\n"
                 "mailctl queue list --sender ann@example.org --limit 2000 --json\n",
     .args = {QUEUE_FILTERS,
              {"state", ADMIN_STRING, .choices = "waiting delivering held", .help = "in this state"},
              {"limit", ADMIN_SIZE, .help = "rows shown, 100 unless told, at most 2000"},
              {"ids", ADMIN_LIST, .help = "only these"}},
     .rows = "queue",
     .columns = {{"id", "ID", ADMIN_NUMBER},
                 {"received_ms", "RECEIVED", ADMIN_TIME},
                 {"size", "SIZE", ADMIN_BYTES},
                 {"sender", "SENDER", ADMIN_TEXT},
                 {"recipients", "RECIPIENTS", ADMIN_JOINED},
                 {"state", "STATE", ADMIN_TEXT},
                 {"attempts", "TRIES", ADMIN_NUMBER},
                 {"next_ms", "NEXT", ADMIN_TIME},
                 {"reply", "LAST REPLY", ADMIN_TEXT}}},
    {.name = "queue show",
     .looks = true,
     .summary = "Show one queued message and every attempt to deliver it",
     .about =
         "Why it is still here: when, from which node, to which host and address, with which TLS it was tried, and "
         "what was answered.",
     .examples = "mailctl queue show 1042\n",
     .args = {{"id", ADMIN_STRING, REQUIRED, .help = "its id from mailctl queue list"}},
     .head = {{"id", "ID", ADMIN_NUMBER},
              {"session", "SESSION", ADMIN_TEXT},
              {"sender", "SENDER", ADMIN_TEXT},
              {"size", "SIZE", ADMIN_BYTES},
              {"received_ms", "RECEIVED", ADMIN_TIME},
              {"expires_ms", "EXPIRES", ADMIN_TIME},
              {"held", "HELD", ADMIN_TEXT},
              {"canceled", "CANCELED", ADMIN_TEXT}},
     .rows = "attempts",
     .columns = {{"time_ms", "TIME", ADMIN_TIME},
                 {"recipients", "RECIPIENTS", ADMIN_JOINED},
                 {"node", "NODE", ADMIN_TEXT},
                 {"host", "HOST", ADMIN_TEXT},
                 {"address", "ADDRESS", ADMIN_TEXT},
                 {"tls", "TLS", ADMIN_TEXT},
                 {"outcome", "OUTCOME", ADMIN_TEXT},
                 {"reply", "REPLY", ADMIN_TEXT}}},
    {.name = "queue stats",
     .looks = true,
     .summary = "Show how much waits, for how long, and for whom",
     .about = "Destinations with the most messages come first, 50 of them.",
     .examples = "mailctl queue stats\nmailctl queue stats --json\n",
     .head = {{"messages", "MESSAGES", ADMIN_NUMBER},
              {"recipients", "RECIPIENTS", ADMIN_NUMBER},
              {"bytes", "SIZE", ADMIN_BYTES},
              {"waiting", "WAITING", ADMIN_NUMBER},
              {"delivering", "DELIVERING", ADMIN_NUMBER},
              {"held", "HELD", ADMIN_NUMBER},
              {"oldest_ms", "OLDEST", ADMIN_DURATION},
              {"destination_count", "DESTINATIONS", ADMIN_NUMBER}},
     .rows = "destinations",
     .columns = {{"destination", "DESTINATION", ADMIN_TEXT},
                 {"waiting", "WAITING", ADMIN_NUMBER},
                 {"delivering", "DELIVERING", ADMIN_NUMBER},
                 {"held", "HELD", ADMIN_NUMBER},
                 {"next_ms", "NEXT", ADMIN_TIME}}},
    {.name = "queue flush",
     .summary = "Try all that waits now",
     .about = "Or all that waits for one domain. What is held stays held.",
     .examples = "mailctl queue flush\nmailctl queue flush example.com\n",
     .args = {{"domain", ADMIN_STRING, .positional = true, .help = "only this destination"}},
     .columns = QUEUE_CHANGED},
    {.name = "queue hold",
     .summary = "Keep messages in the queue, untried",
     .about = "Until mailctl queue release. What is being delivered at this moment ends first.",
     .examples = "mailctl queue hold 1042 1043\nmailctl queue hold --sender ann@example.org\n",
     .args = QUEUE_CHOICE,
     .columns = QUEUE_CHANGED},
    {.name = "queue release",
     .summary = "Undo queue hold",
     .about = "They are tried when it is their time; mailctl queue retry does not wait for it.",
     .examples = "mailctl queue release 1042\nmailctl queue release --all\n",
     .args = QUEUE_CHOICE,
     .columns = QUEUE_CHANGED},
    {.name = "queue retry",
     .summary = "Try messages now instead of at their next time",
     .about = "",
     .examples = "mailctl queue retry 1042\nmailctl queue retry --domain example.com\n",
     .args = QUEUE_CHOICE,
     .columns = QUEUE_CHANGED},
    {.name = "queue cancel",
     .summary = "Drop messages from the queue",
     .about = "They are gone, and their senders are not told. What is being delivered at this moment may still arrive.",
     .examples =
         "mailctl queue cancel 1042\nmailctl queue cancel --sender ann@example.org --domain example.com --yes\n",
     .args = QUEUE_CHOICE,
     .columns = QUEUE_CHANGED,
     .confirm = "Drop these messages for good?"},
    {.name = "backup",
     .summary = "Write a backup of everything into a folder",
     .about = "One moment of the whole cluster: users with their passwords, domains, aliases, settings, mailboxes with "
              "UIDs and "
              "flags, the queue, all mail.\n"
              "The node writes it itself, into a folder of its machine that its user may write to. A follower is best, "
              "as the "
              "leader has more to do.\n"
              "A directory that maild and mailctl do not both see is refused, such as maild's private /var/tmp.\n"
              "The next run writes only what is new. One that was interrupted goes on when it is run again. Files in "
              "the folder "
              "never change,\n"
              "so restic, borg or rclone can carry it away at any time. Each run makes a point; --keep removes old "
              "ones with what "
              "only they needed.\n"
              "\n"
              "Who can read the folder can read all mail, and has the keys that sign mail and the passwords of "
              "smarthosts: encrypt "
              "what you carry\n"
              "away. With --no-keys those two are left out, and have to be set anew after a restore.",
     .examples = "mailctl backup /var/lib/merlion-backup\nmailctl backup /var/lib/merlion-backup --keep 14\n",
     .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "where to; an empty one, or that of the last backup"},
              {"keep", ADMIN_COUNT, .help = "how many points remain, the newest ones; all unless told"},
              {"no_keys", ADMIN_BOOL, .help = "leave out what opens the cluster's secrets"}},
     .columns = {{"point", "POINT", ADMIN_TEXT},
                 {"messages", "MESSAGES", ADMIN_NUMBER},
                 {"added", "NEW", ADMIN_NUMBER},
                 {"added_bytes", "WRITTEN", ADMIN_BYTES},
                 {"state_bytes", "STATE", ADMIN_BYTES},
                 {"lost", "LOST", ADMIN_NUMBER},
                 {"removed", "POINTS REMOVED", ADMIN_NUMBER}},
     .done = "Who can read %s can read all mail: encrypt what you carry away.\n"},
    {.name = "backup list",
     .looks = true,
     .summary = "List what a backup can take you back to",
     .about = "Each point is everything as it was at that time (UTC).",
     .examples = "mailctl backup list /var/lib/merlion-backup\n",
     .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup's folder"}},
     .rows = "points",
     .columns = {{"point", "POINT", ADMIN_TEXT},
                 {"messages", "MESSAGES", ADMIN_NUMBER},
                 {"state_bytes", "STATE", ADMIN_BYTES},
                 {"lost", "LOST", ADMIN_NUMBER}}},
    {.name = "backup verify",
     .looks = true,
     .summary = "Read a backup and check that it is whole",
     .about =
         "Exit code 1 if messages are damaged, or were already lost when the backup was made. Remove a file that is "
         "named:\nthe next backup writes its contents again.",
     .examples = "mailctl backup verify /var/lib/merlion-backup\n",
     .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup's folder"},
              {"point", ADMIN_STRING, .help = "one from mailctl backup list; the newest unless told"}},
     .columns = {{"point", "POINT", ADMIN_TEXT},
                 {"messages", "MESSAGES", ADMIN_NUMBER},
                 {"damaged", "DAMAGED", ADMIN_NUMBER},
                 {"pack", "IN FILE", ADMIN_TEXT},
                 {"lost", "LOST BEFORE", ADMIN_NUMBER}}},
    {.name = "restore",
     .summary = "Bring mail back from a backup: users, a mailbox or a message",
     .about =
         "Adds what is not there, and changes nothing that is: what is in the mailbox already stays once. A user or a "
         "mailbox that was removed\n"
         "is made again. The node needs space for the backup's accounts and mailboxes meanwhile (STATE in mailctl "
         "backup "
         "list).\n"
         "Mail belongs to an account, not to its address. If the address now belongs to a different account, a restore "
         "of all users\nskips it and says so, and --user is refused. --into-new-account overrides that.\n"
         "To restore a whole cluster see maild restore in maild(8).",
     .examples = "mailctl restore /var/lib/merlion-backup --user ann@example.org\n"
                 "mailctl restore /var/lib/merlion-backup --user ann@example.org --mailbox INBOX --to Restored\n"
                 "mailctl restore /var/lib/merlion-backup --user ann@example.org --message "
                 "'<20261218.4711@example.com>'\n",
     .args = {{"folder", ADMIN_PATH, REQUIRED, .help = "the backup's folder"},
              {"user", ADMIN_STRING, .help = "mail address of the user; all users unless told"},
              {"mailbox", ADMIN_STRING, .help = "only this mailbox"},
              {"message", ADMIN_STRING, .help = "only the message with this Message-ID"},
              SINCE_UNTIL("that were saved to their mailbox"),
              {"to", ADMIN_STRING, .help = "the mailbox it goes into; for a whole user, one above all that come"},
              {"point", ADMIN_STRING, .help = "one from mailctl backup list; the newest unless told"},
              {"into_new_account", ADMIN_BOOL,
               .help = "restore even if the address now belongs to a different account"}},
     .columns = {{"restored", "RESTORED", ADMIN_NUMBER},
                 {"present", "THERE ALREADY", ADMIN_NUMBER},
                 {"repaired", "BODIES REPAIRED", ADMIN_NUMBER},
                 {"lost", "NOT IN THE BACKUP", ADMIN_NUMBER},
                 {"skipped_users", "USERS SKIPPED", ADMIN_NUMBER}}},
    {.name = "import",
     .summary = "Move mail in from another server, so that clients notice nothing",
     .about =
         "FROM is a Maildir (Dovecot's, with its UIDs and subscriptions, or a plain one), an mbox file, or "
         "imaps://HOST[:PORT], imap://HOST[:PORT].\n"
         "%u, %n and %d in it, and in --login, are the user's address, what is before the @, and the domain.\n"
         "\n"
         "UIDVALIDITY, UIDs, flags, keywords, dates, subscriptions and what POP3 clients know messages by stay as they "
         "are, where the mailbox here\n"
         "has had no mail yet. Run it days before the move and once more at the end, with --last, when the old server "
         "has "
         "stopped: each run brings what\n"
         "is new. Flags that changed over there and mail that was deleted follow, as long as nobody has changed the "
         "mailbox here.\n"
         "It can be cut off at any time: the next run goes on.\n"
         "\n"
         "--users names a file whose first line has the names of its columns: user, and where they differ from "
         "one "
         "to another from, login, password;\n"
         "and hash, with which users are added who are not here yet (mailctl user add --password-hash). Passwords that "
         "the old server kept as\n"
         "they are, {PLAIN}secret, are hashed then, and never stored.\n"
         "\n"
         "An mbox file is INBOX when it is called inbox, mbox or as the user is, or lies in /var/mail. Else it "
         "becomes a mailbox of its name.",
     .examples = "mailctl import /var/vmail/example.org/ann/Maildir --user ann@example.org\n"
                 "mailctl import /var/vmail/%d/%n/Maildir --users users.csv --jobs 4 --last\n"
                 "mailctl import imaps://old.example.org --users users.csv --login '%u*master' --password-stdin\n",
     .args = {{"from", ADMIN_STRING, .positional = true, .help = "where the mail is"},
              {"user", ADMIN_STRING, .help = "the user it is for"},
              {"users", ADMIN_PATH, .help = "many users: a file with a line each"},
              {"login", ADMIN_STRING, .help = "the name at the old server, for IMAP; the user's address unless told"},
              {"uidl", ADMIN_STRING, .help = "the old server's pop3_uidl_format, if that was set"},
              {"jobs", ADMIN_COUNT, .help = "users at once, 2 unless told, at most 8"},
              {"last", ADMIN_BOOL, .help = "the old server has stopped: mail that it has not numbered comes, too"},
              {"dry_run", ADMIN_BOOL, .help = "say what would come, and change nothing"},
              {"insecure", ADMIN_BOOL, .help = "believe whatever server answers, with TLS or without"},
              {"hash", ADMIN_PASSWORD, .inner = true, .help = "of a user who would be added"}},
     .rows = "users",
     .columns = {{"user", "USER", ADMIN_TEXT},
                 {"mailboxes", "MAILBOXES", ADMIN_NUMBER},
                 {"messages", "NEW", ADMIN_NUMBER},
                 {"bytes", "SIZE", ADMIN_BYTES},
                 {"changed", "FLAGS", ADMIN_NUMBER},
                 {"removed", "DELETED", ADMIN_NUMBER},
                 {"waiting", "LEFT FOR --last", ADMIN_NUMBER},
                 {"refused", "REFUSED", ADMIN_NUMBER},
                 {"error", "TROUBLE", ADMIN_TEXT}}},
    {.name = "trace",
     .summary = "Say what became of mail: who took or refused it, where it went, who moved or deleted it",
     .about = "Name an address, a Message-ID, or the id that a server was told (queued as …). Of several words each "
              "must fit, "
              "as sender and\n"
              "recipient. Each node keeps notes of what it did itself, for as long as the setting trace.days says. All "
              "nodes "
              "are asked, and\n"
              "those that do not answer are named. Times are UTC.",
     .examples = "mailctl trace ann@example.org --since 4h\nmailctl trace bob@example.com ann@example.org\n"
                 "mailctl trace '<20261222.4711@example.com>' --json\n",
     .args = {{"what", ADMIN_LIST, REQUIRED, .help = "an address, a Message-ID or an id; at most 4"},
              SINCE_UNTIL("that came")},
     .head = {{"silent", "NO ANSWER FROM", ADMIN_JOINED}},
     .rows = "steps",
     .columns = {{"time_ms", "TIME", ADMIN_MOMENT},
                 {"node", "NODE", ADMIN_TEXT},
                 {"id", "ID", ADMIN_TEXT},
                 {"step", "STEP", ADMIN_TEXT},
                 {"address", "WHO", ADMIN_TEXT},
                 {"what", "WHAT", ADMIN_TEXT}}},
    {.name = "audit",
     .summary = "Say who changed what with mailctl, on all nodes",
     .about = "Also who traced mail. Each node keeps what was asked of it, for as long as the setting audit.days says. "
              "Times are UTC.",
     .examples = "mailctl audit --since 7d\nmailctl audit ann@example.org\n",
     .args = {{"what", ADMIN_LIST, .positional = true, .help = "only commands that name this; at most 4"},
              SINCE_UNTIL("that were given")},
     .looks = true,
     .head = {{"silent", "NO ANSWER FROM", ADMIN_JOINED}},
     .rows = "commands",
     .columns = {{"time_ms", "TIME", ADMIN_MOMENT},
                 {"node", "NODE", ADMIN_TEXT},
                 {"who", "WHO", ADMIN_TEXT},
                 {"command", "COMMAND", ADMIN_TEXT},
                 {"outcome", "OUTCOME", ADMIN_TEXT}}},
    {.name = "undelete",
     .summary = "Bring deleted mail back",
     .about =
         "Each message comes back into the mailbox where it was, with its flags and date; a mailbox that was deleted "
         "is "
         "made again. Clients\n"
         "see new mail. Deleted mail stays for 14 days (settings set deleted.days, user retention); old backups may "
         "have "
         "older mail: see\n"
         "restore. Interrupted, or run twice, it goes on where it was.",
     .examples = "mailctl undelete ann@example.org --since 2h\n"
                 "mailctl undelete ann@example.org --mailbox Projects --to Found\n"
                 "mailctl undelete ann@example.org --message '<20261218.4711@example.com>'\n",
     .args = {{"user", ADMIN_STRING, REQUIRED, .help = "mail address of the user"},
              {"mailbox", ADMIN_STRING, .help = "only what was in this mailbox"},
              SINCE_UNTIL("that were deleted"),
              {"message", ADMIN_STRING, .help = "only the message with this Message-ID"},
              {"to", ADMIN_STRING, .help = "the mailbox it goes into; where it was unless told"},
              {"dry_run", ADMIN_BOOL, .help = "say what would come back"}},
     .rows = "mail",
     .columns = {{"mailbox", "MAILBOX", ADMIN_TEXT},
                 {"messages", "MESSAGES", ADMIN_NUMBER},
                 {"size", "SIZE", ADMIN_BYTES}}},
    {.name = "undelete list",
     .summary = "List deleted mail that can be had back",
     .about = "The last deleted first.",
     .examples =
         "mailctl undelete list ann@example.org\nmailctl undelete list ann@example.org --mailbox INBOX --since 1d\n",
     .args = {{"user", ADMIN_STRING, REQUIRED, .help = "mail address of the user"},
              {"mailbox", ADMIN_STRING, .help = "only what was in this mailbox"},
              SINCE_UNTIL("that were deleted"),
              {"message", ADMIN_STRING, .help = "only the message with this Message-ID"},
              {"limit", ADMIN_COUNT, .help = "rows shown, 100 unless told, at most 2000"}},
     .rows = "mail",
     .columns = {{"deleted_ms", "DELETED", ADMIN_TIME},
                 {"mailbox", "MAILBOX", ADMIN_TEXT},
                 {"size", "SIZE", ADMIN_BYTES},
                 {"received_ms", "RECEIVED", ADMIN_TIME},
                 {"from", "FROM", ADMIN_TEXT},
                 {"subject", "SUBJECT", ADMIN_TEXT}}},
    {.name = "node drain",
     .summary = "Stop serving new clients on this node",
     .about = "Gives leadership away, lets load balancers see the node as not ready, and ends sessions as they become "
              "idle.\n"
              "Do it before maintenance. A restart of maild, or mailctl node undrain, ends it.",
     .examples = "mailctl node drain\n",
     .done = "Draining: new clients go to other nodes.\n"},
    {.name = "node undrain",
     .summary = "Undo node drain",
     .about = "The node serves clients again, delivers mail, and may lead. Right after a drain that waits until the "
              "sessions that\n"
              "were told to end are over, 10 seconds at most.",
     .examples = "mailctl node undrain\n",
     .done = "Serving clients again.\n"},
    {.name = "apply",
     .summary = "Make domains, users, aliases and settings as a file says",
     .about =
         "A line for each, in JSON; what a line does not say stays as it is, and lines that begin with # are remarks:\n"
         "\n"
         "  {\"domain\": \"example.org\", \"catch_all\": \"none\"}\n"
         "  {\"user\": \"ann@example.org\", \"quota\": \"10G\", \"state\": \"active\"}\n"
         "  {\"alias\": \"info@example.org\", \"targets\": [\"ann@example.org\", \"bob@example.com\"]}\n"
         "  {\"setting\": \"postmaster\", \"value\": \"ann@example.org\"}\n"
         "\n"
         "A new user may have a \"password\", or a \"hash\" from mailctl export --hashes; else one is made and shown, "
         "once. Users who\n"
         "are there keep theirs. mailctl export writes such a file to begin with.\n"
         "\n"
         "Nothing is changed unless all lines are right, and what is done already is not done again: run it as often "
         "as you like,\n"
         "also when it was interrupted. What the file does not have stays, unless --prune is given.",
     .examples = "mailctl apply accounts --dry-run\nmailctl apply accounts --passwords new-passwords\n"
                 "mailctl apply accounts --prune\n"
                 "jq -Rc 'split(\",\") | {user: .[0], quota: .[1]}' users.csv | mailctl apply -\n",
     .args = {{"file", ADMIN_STRING, REQUIRED, .help = "what shall be; -: standard input"},
              {"dry_run", ADMIN_BOOL, .help = "show what would change, and change nothing"},
              {"prune", ADMIN_BOOL, .help = "remove aliases and domains that are not in it"},
              {"prune_users", ADMIN_COUNT, .help = "and users with all their mail, so many at most"},
              {"passwords", ADMIN_STRING, .help = "a file that passwords which are made are added to"},
              {"step", ADMIN_STRING, .inner = true, .required = true, .choices = "text plan lines passwords run",
               .help = "what is asked"},
              {"text", ADMIN_PASSWORD, .inner = true, .empty_ok = true, .help = "a piece of the file"}},
     .done = ""},
    {.name = "export",
     .looks = true,
     .summary = "Write domains, users, aliases and settings as a file for mailctl apply",
     .about =
         "Everything that mailctl apply knows, as it is now. With --hashes another cluster takes the users with "
         "their passwords:\n"
         "keep that file as you keep passwords. Smarthosts' passwords stay sealed, and only this cluster opens them.",
     .examples = "mailctl export >accounts\nmailctl export --hashes >accounts\n",
     .args = {{"hashes", ADMIN_BOOL, .help = "with the hashes of passwords"},
              {"more", ADMIN_BOOL, .inner = true, .help = "the next piece"}},
     .done = ""},
};
const size_t admin_verb_n = sizeof(admin_verbs) / sizeof(admin_verbs[0]);

const struct admin_verb *admin_verb_find(const char *name)
{
    for (size_t i = 0; i < admin_verb_n; i++)
        if (strcmp(admin_verbs[i].name, name) == 0)
            return &admin_verbs[i];
    return NULL;
}
