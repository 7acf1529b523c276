/* What the entries of `user protocols` and `domain protocols` in admin_verbs share. */
#ifndef ADMIN_VERBS_PROTOCOLS_H
#define ADMIN_VERBS_PROTOCOLS_H

#define PROTOCOLS_ABOUT                                                                                                \
    "A login with the right password is refused with a message that says so, and open sessions of the protocol are "   \
    "closed on all nodes. Inbound mail, forwarding and Sieve scripts are not affected.\n\n"                            \
    "The command waits about two seconds for all nodes to apply the change, and names those that have not (JSON: "     \
    "`unreached`). The exit status is still 0."
#define PROTOCOL_ARG(name, what)                                                                                       \
    {                                                                                                                  \
        name, ADMIN_STRING, .choices = "on off default", .help = what                                                  \
    }
#define PROTOCOL_ARGS                                                                                                  \
    PROTOCOL_ARG("imap", "reading mail with IMAP"), PROTOCOL_ARG("pop3", "reading mail with POP3"),                    \
        PROTOCOL_ARG("submission", "sending mail with SMTP submission"),                                               \
        PROTOCOL_ARG("managesieve", "editing Sieve scripts")
#define PROTOCOL_COLUMNS                                                                                               \
    {                                                                                                                  \
        {"protocol", "PROTOCOL", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT},                                          \
        {                                                                                                              \
            "set_by", "SET BY", ADMIN_TEXT                                                                             \
        }                                                                                                              \
    }

#endif
