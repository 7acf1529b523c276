"""Formatting in webmail: what is forwarded or pasted from Office looks as it did; font, size and color; a signature with a logo."""
from support.webmail import Webmail
from support.webmail_format import check_formatting


def run(t):
    w = Webmail(t)
    w.sign_in().find("button", "Compose")
    check_formatting(t, w)
