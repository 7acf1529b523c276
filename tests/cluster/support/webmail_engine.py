"""The checks of webmail that are repeated in Firefox and WebKit."""
from support import webmail_organize, webmail_write
from support.webmail import Webmail
from support.webmail_format import check_formatting
from support.webmail_hostile import check_hostile
from support.webmail_list import keep_toasts
from support.webmail_meeting import check_meeting


def check_engine(t, engine):
    w = Webmail(t, nodes=3, engine=engine)
    webmail_organize.fill_inbox(w)
    page = w.sign_in()
    keep_toasts(page)
    webmail_organize.conversations(w, page)
    webmail_organize.keyboard(w, page)
    t.say("organizing")
    for part in webmail_write.conversions, webmail_write.undo, webmail_write.links:
        part(t, w, page)
    t.say("writing")
    check_formatting(t, w)
    page.click("link", "Calendar")
    keep_toasts(page)
    check_meeting(t, w)
    page.click("button", "Close")
    page.click("link", "Mail")
    check_hostile(t, w)  # last, because it leaves unsanitized markup running, which can abort a navigation
