"""Webmail's settings, notifications, languages and themes, its installation as a web app, and the end of its login."""
import json
import re

from support.cluster import PASSWORD, check
from support.push import NOTIFICATIONS
from support.webmail import ANN, BOB, Webmail, message
from support.webmail_list import expect, see_rows

MISMATCHES = r"""import("/assets/lib/catalogue.js").then(({CHINESE}) => {
    const names = (text) => [...new Set(text.match(/\{\w+\}/g))].sort().join();
    return Object.entries(CHINESE).filter(([english, chinese]) => names(english) !== names(chinese)).map(([english]) => english);
})"""
PREFERENCES = "import('/assets/mail/preferences.js').then((m) => %s)"
ERRORS = """Promise.all([import("/assets/lib/api.js"), import("/assets/mail/jmap.js")]).then(([api, jmap]) => Promise.all([
    api.call("sieve read", {owner: api.session().address, name: "missing"}),
    jmap.call("Email/query", {sort: [{property: "color"}]}),
    jmap.call("Mailbox/set", {ifInState: "old"}),
    Promise.reject(jmap.problemOf({type: "ofALaterRelease", description: "why"})),
].map((failing) => failing.catch((error) => error.message))))"""


def stored(w, user=ANN):
    return w.jmap(user).call("Preferences/get")["values"]


def carried_over(w):
    """The browser has choices from release 0.5.0, and the server those of another browser."""
    w.jmap().call("Preferences/set", values={"undoSeconds": 20, "collapsed": ["a"], "imageSenders": 1})
    old = {"undoSeconds": "5", "collapsed": '["a","b"]', "richText": "false", "unfinished": "false", "drafts/x": "{}"}
    old = {"mail/theme": '"light"', **{f"mail/{ANN}/{name}": value for name, value in old.items()}}
    w.page.open(f"{w.origin}/mail/")
    w.page.find("button", "Sign in")
    w.page.run(f"Object.assign(localStorage, {json.dumps(old)})")
    w.page.open("about:blank")
    page = w.sign_in()
    expect(lambda: stored(w), {"undoSeconds": 20, "collapsed": ["a", "b"], "imageSenders": 1, "richText": False, "theme": "light"},
           "carried over")
    found = page.run(PREFERENCES % "[m.preference('undoSeconds', 10), m.preference('imageSenders', [])]")
    check(found == [20, []], f"the server's value, and one of the wrong type: {found}")
    return page


def other_browser(w, page):
    w.jmap().call("Preferences/set", values={"theme": "dark"})
    page.run("dispatchEvent(new Event('focus'))")
    page.until("document.documentElement.style.colorScheme === 'dark'", "another browser's choice does not arrive")
    page.ask("Network.setBlockedURLs", urls=["*/jmap/api"])
    page.run(PREFERENCES % "m.setPreference('theme', '')")
    page.reload()
    page.ask("Network.setBlockedURLs", urls=[])
    expect(lambda: stored(w)["theme"], "", "a choice that was made without a connection")
    page.run(PREFERENCES % "m.setPreference('large', 'x'.repeat(70000))")
    page.see("The server did not store this choice")
    page.click("button", "Dismiss")


def new_browser(w, page):
    """Bob has chosen Chinese."""
    page.fill("邮箱地址", BOB)
    page.fill("密码", "not the password")
    page.click("button", "登录")
    page.see("登录失败")
    page.screenshot("login-error-chinese")
    page.run("localStorage.clear()")
    page.open("about:blank")
    w.sign_in(BOB)
    page.find("link", re.compile("^收件箱 1"))
    check(stored(w, BOB) == {"language": "zh-Hans", "interfaceLanguage": "zh"},
          f"Bob has another user's choices: {stored(w, BOB)}")
    errors = page.run(ERRORS)
    check(errors and len(set(errors)) == 4 and not re.search("[a-z]", "".join(errors)), f"the server's errors: {errors}")


def installation(page):
    page.until("navigator.serviceWorker.getRegistration().then((r) => r?.active?.state === 'activated')", "no service worker")
    errors = page.ask("Page.getInstallabilityErrors")["installabilityErrors"]
    check(not errors, f"Chromium would not install it: {errors}")


def preferences(w, page):
    page.ask("Browser.grantPermissions", origin=w.origin, permissions=["notifications"])
    page.click("link", "Settings")
    page.tick("Group messages into conversations", False)
    page.tick("Notify me of new mail")
    page.audit("settings")
    page.select("Theme", "Dark")
    color = page.run("getComputedStyle(document.body).backgroundColor")
    check(color == "rgb(16, 22, 21)", f"the dark theme's background is {color}")
    page.select("Theme", "As the system")
    page.click("link", "Out of office")
    page.fill("Message", "Back on Monday.")
    page.click("button", "Turn on")
    page.see("Your reply is on")
    page.click("link", "Back to mail")
    see_rows(page, "Re: Plan", "Plan")
    page.run("document.hasFocus = () => false")

    def is_notified():  # mail that arrives before the page's first look at the inbox counts as old
        w.deliver(message("News"))
        return ["Dave Lee", "News"] in (page.run(NOTIFICATIONS) or [])
    page.wait(is_notified, "no notification")


def one_page(w, page):
    """The calendar's choices are among the settings, and the server learns the language."""
    page.click("link", "Calendar")
    expect(lambda: stored(w).get("interfaceLanguage"), "en", "the language of invitations")
    page.click("button", "More")
    page.click("menuitem", "Calendar settings")
    page.select("Time format", "24 hours")
    expect(lambda: stored(w).get("hourCycle"), "h23", "the time format")
    page.audit("settings-calendar")
    page.run("location.hash = '#/setup'")
    page.find("heading", "Set up a device")
    page.click("link", "Mail")


def self_service(w, page):
    """Bob has chosen Chinese, and the browser prefers English."""
    page.open(f"{w.origin}/account/")
    page.see("存储空间")
    page.find("link", "设置设备")
    page.screenshot("account-chinese")
    page.click("link", "打开网页邮箱")
    page.find("link", re.compile("^收件箱 1"))


def ended_login(w, page):
    """The next user of the page sees nothing of the previous one."""
    page.click("button", "Compose")
    page.find("textbox", "Subject")
    w.ctl("user", "web-login", "remove", ANN)
    page.see("Your session has ended")
    page.run("""window.previousUser = true;
        import("/assets/mail/write/window.js").then(({composers: [composer]}) => {
            composer.fields.subject.value = "Private";
            composer.autosave.changed();
        })""")
    page.until("Object.values(localStorage).some(value => value.includes('Private'))", "the browser does not keep the draft")
    inherited = page.on_event
    page.on_event = lambda method, params: (check(method != "Page.javascriptDialogOpening", "the next user is asked whether to leave"),
                                            inherited(method, params))
    page.fill("Email address", BOB)
    page.fill("Password", PASSWORD)
    page.click("button", "Sign in")
    page.see("Your inbox is empty")
    check(not page.run("window.previousUser"), "the page was not loaded anew")
    page.on_event = inherited
    page.run("import('/assets/mail/write/composer.js').then(({resume}) => resume())")
    page.see_no("Private")


def chinese(w, page):
    w.deliver(message("季度预算", "请在周五之前确认。", sender="王芳 <fang@example.com>", to=BOB), to=BOB)
    page.click("link", "Settings")
    page.select("Language", "简体中文")
    page.click("link", "概览")
    page.see("存储空间")
    page.audit("settings-chinese")
    page.click("link", "返回邮件")
    page.find("link", re.compile("^收件箱 1"))
    expect(lambda: page.run("document.documentElement.lang"), "zh-Hans", "the language")
    page.audit("inbox-chinese")
    mismatches = page.run(MISMATCHES)
    check(mismatches == [], f"translations with other placeholders: {mismatches}")
    page.until("caches.match('/mail/offline').then((r) => r.text()).then((text) => text.includes('zh-Hans'))", "no offline page in Chinese")
    page.click("button", BOB)
    page.run("window.signedIn = true")
    page.click("menuitem", "退出登录")
    page.until("!window.signedIn", "the page keeps the mail in memory")
    page.find("button", "登录")
    page.audit("login-chinese")


def without_server(w, page):
    w.kill_serving()
    page.ask("Page.reload")
    page.until("document.body.innerText.includes('连接恢复后将显示你的邮件')", "no offline page")


def run(t):
    w = Webmail(t)
    w.append([message("Plan", Message_ID="<plan@example.com>"), message("Re: Plan", In_Reply_To="<plan@example.com>")])
    page = carried_over(w)
    see_rows(page, "Re: Plan")
    installation(page)
    other_browser(w, page)
    preferences(w, page)
    one_page(w, page)
    ended_login(w, page)
    chinese(w, page)
    new_browser(w, page)
    self_service(w, page)
    without_server(w, page)
