"""Messages with scripts, handlers and remote references in every position run nothing and load nothing in webmail.

The sanitizer and the frame are also tried alone. Every reference points at a server of this scenario, on loopback."""
from support.webmail import Webmail
from support.webmail_hostile import check_hostile


def run(t):
    w = Webmail(t)
    w.sign_in()
    check_hostile(t, w)
