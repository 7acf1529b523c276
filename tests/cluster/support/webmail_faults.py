"""Interrupts an edit in webmail: a lost response, and a login that ends."""
from support.webmail import ANN

# The server makes the next PUT, but its response is lost. The page learns that when the test calls lose().
LOSE_RESPONSE = """(real => { XMLHttpRequest.prototype.send = function (body) {
    if (!window.lose && body?.startsWith("BEGIN:")) {
        const report = this.onloadend;
        Object.defineProperty(this, "status", {value: 0});
        this.onloadend = () => { window.lose = report; };
    }
    real.call(this, body);
}; })(XMLHttpRequest.prototype.send)"""


def end_login(w, page):
    w.ctl("user", "web-login", "remove", ANN)
    page.see("continue your unsaved edit")
    page.until("!document.querySelector('dialog')", "the login page has the editor")
