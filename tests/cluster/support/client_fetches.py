"""The FETCH commands with which mail clients list a mailbox."""

LISTS = {
    "Thunderbird": "UID FETCH {set} (UID RFC822.SIZE FLAGS BODY.PEEK[HEADER.FIELDS (From To Cc Bcc Subject Date Message-ID Priority "
                   "X-Priority References Newsgroups In-Reply-To Content-Type Reply-To)])",
    "Outlook": "UID FETCH {set} (UID FLAGS RFC822.SIZE BODY.PEEK[HEADER] INTERNALDATE)",
    "iOS Mail": "UID FETCH {set} (INTERNALDATE UID RFC822.SIZE FLAGS BODYSTRUCTURE BODY.PEEK[HEADER])",
    "K-9 Mail": "UID FETCH {set} (UID FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[HEADER.FIELDS (date subject from content-type to cc bcc "
                "reply-to message-id references in-reply-to list-post list-unsubscribe sender)])",
    "Roundcube": "UID FETCH {set} (UID RFC822.SIZE FLAGS INTERNALDATE BODY.PEEK[HEADER.FIELDS (DATE FROM TO SUBJECT CONTENT-TYPE CC "
                 "REPLY-TO LIST-POST DISPOSITION-NOTIFICATION-TO X-PRIORITY)])",
    "envelopes": "UID FETCH {set} (ENVELOPE BODYSTRUCTURE BODY.PEEK[HEADER.FIELDS.NOT (Subject)])",
    "SORT": "UID SORT (REVERSE DATE SUBJECT) UTF-8 UID {set}",
    "THREAD": "UID THREAD REFERENCES UTF-8 UID {set}",
    "header search": "UID SEARCH UID {set} HEADER List-Id list3",
    "text search": 'UID SEARCH UID {set} TEXT "a refrigerator that nobody mentions"',
}
