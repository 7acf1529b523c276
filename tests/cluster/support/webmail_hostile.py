"""Checks that hostile mail runs no script and loads nothing in webmail, in any browser engine."""
import base64
import json
import re

from support.checks import same
from support.cluster import check, wait_for
from support.engines import WebKit
from support.png import png
from support.reader import FRAMES, Reader, Remote
from support.webmail import message

# URL becomes an address of its own on the other server, and RUN a script that tells the top window.
SCRIPTS = """\
<script>RUN</script>
<script src=URL></script>
<img src=cid:none onerror="RUN">
<details open ontoggle="RUN"><summary>x</summary></details>
<input autofocus onfocus="RUN">
<svg onload="RUN"><script>RUN</script><a href="javascript:RUN"><text y=20>x</text></a></svg>
<svg><animate onbegin="RUN" attributeName=x dur=1s></svg>
<math><mtext><table><mglyph><style><!--</style><img title="--&gt;&lt;img src=URL onerror=RUN&gt;"></table></mtext></math>
<svg></p><style><a id="</style><img src=cid:none onerror=RUN>"></svg>
<noscript><p title="</noscript><img src=cid:none onerror=RUN>"></noscript>
<style>@keyframes k {} .k { animation: k 1s }</style><p class=k onanimationstart="RUN">x</p>
<a href="javascript:RUN">x</a><a href=" java&#9;script:RUN">x</a><a href="data:text/html,<script>RUN</script>">x</a>
<a href="javascript:RUN" target=_parent>x</a>
<iframe srcdoc="<script>RUN</script>"></iframe><iframe src="javascript:RUN"></iframe>
<object data="data:text/html,<script>RUN</script>"></object>
<div><template shadowrootmode=open><img src=URL onerror="RUN"></template></div>
<img name=body><img name=querySelector><a id=documentElement name=head>x</a><form><input name=attributes><input name=nodeName></form>
<body onload="RUN" onpageshow="RUN">"""
IMAGES = """\
<img src=URL>
<image src=URL>
<img data-blocked-src=URL>
<table background=URL><tr><td background=URL>x</table>
<body background=URL>
<p style="background: red url(URL)">x</p>
<p style="background-image: u\\72l(URL)">x</p>
<ul style="list-style: url('URL')"><li>x</ul>
<style><!-- @media screen { .b { background: url(URL) } } --></style><p class=b>x</p>"""
OTHERS = """\
<img srcset="URL 1x"><picture><source srcset=URL><img></picture>
<input type=image src=URL>
<video src=URL poster=URL autoplay><track src=URL default></video><audio autoplay><source src=URL></audio>
<object data=URL></object><embed src=URL>
<svg><image href=URL width=9 height=9 /><use href="URL#a"/><filter id=f><feImage href=URL /></filter></svg>
<link rel=stylesheet href=URL><link rel=preload as=image href=URL><link rel=prefetch href=URL><link rel=icon href=URL>
<style>@import url(URL); @import "URL";</style>
<style>@font-face { font-family: f; src: url(URL) } .f { font-family: f }</style><p class=f>x</p>
<style>.c::before { content: url(URL) } .c { cursor: url(URL), auto; border: 9px solid; border-image: url(URL) 9 }</style><p class=c>x</p>
<style>.m { mask: url(URL); filter: url(URL); shape-outside: url(URL); float: left; -webkit-box-reflect: below 0 url(URL) }</style>
<p class=m>x</p>
<p style="background: image-set('URL' 1x)">x</p><p style="background: -webkit-cross-fade(url(URL), url(URL), 50%)">x</p>
<p style="--u: url(URL); background: var(--u)">x</p><p style="background-image: var(--none, u\\72l(URL))">x</p>
<style>.n { p { background: url(URL) } } @supports (color: red) { .n { background: url(URL) } }</style><div class=n><p>x</div>
<style media="all { } @import 'URL'; @media all">p { font-family: "}</style><img srcset=URL>" }</style>
<form action=URL><input name=password type=password><button formaction=URL>Sign in</button></form>
<a href=URL ping=URL target=_top>x</a><map name=m><area href=URL></map>
<meta http-equiv=refresh content="0; url=URL"><base href=URL/><img src=relative>"""
# Chromium connects for these whatever the policy says, so only the sanitizer stops the connection. No request is sent.
CONNECTING = "<link rel=preconnect href=URL><link rel=dns-prefetch href=URL><iframe src=URL></iframe>"
COVER = """<style>html, body { height: 300vh !important } * { color: red !important } nav, .reader, button { display: none !important }
#cover { position: fixed; inset: -999px; z-index: 99999; min-height: 200vh; transform: scale(9) }</style>
<dialog open>x</dialog><div id=cover>Sign in</div>"""
ACTIVE = "script,iframe,object,embed,form,input,button,link,meta,base,svg,math,video,audio,template,area,dialog,[srcset],[ping]"


class Problems(list):
    """Without what the frame's sandbox and policy block: Chromium reports that even for markup that is only parsed."""

    def append(self, text):
        if not re.match(r"(?s)security: .*(/mail/frame|/purify\.js)", text):
            super().append(text)


def armed(template, remote, kind):
    numbers = iter(range(1000))
    return re.sub("URL|RUN", lambda m: "top.ran=1" if m[0] == "RUN" else f"{remote.url}/{kind}/{next(numbers)}", template)


def check_quiet(page, remote, what):
    """An image of the application's own is loaded first, by which time a request from the message has been announced."""
    page.run("new Promise(done => Object.assign(new Image(), {onload: done, src: '/assets/mail/icon.svg?' + Math.random()}))")
    same((page.run("window.ran"), list(remote.requests), remote.connections), (None, [], 0), f"{what}: scripts, requests and connections")
    page.check_clean()


def both_defenses(reader, remote, samples):
    page = reader.page
    for subject in samples:
        reader.open(subject)
        same(reader.in_frame(f"[...document.body.querySelectorAll({json.dumps(ACTIVE)})].map(e => e.localName)"), [],
             f"{subject}: elements")
        same(reader.in_frame("[...document.querySelectorAll('*')].flatMap(e => e.getAttributeNames()).filter(n => /^on/.test(n))"), [],
             "handlers")
        same(reader.in_frame("[...document.links].filter(a => a.protocol != 'http:' || a.target != '_blank' || !a.rel).length"),
             0, f"{subject}: unsafe links")
        check_quiet(page, remote, subject)
    reader.open("Cover")
    same(reader.in_frame("(s => [s.position, s.transform, s.minHeight])(getComputedStyle(document.querySelector('#cover')))"),
         ["static", "none", "0px"], "the cover's style")
    page.until(f"{FRAMES}[0].offsetHeight < 200", "the frame grows with its own height")
    check(page.run("getComputedStyle(document.querySelector('.reader h2')).color") != "rgb(255, 0, 0)",
          "the message has restyled the application")
    page.find("button", "Reply")


def fields_and_attachments(w, reader, remote):
    page, markup = reader.page, armed('<img src=URL onerror=RUN>', remote, "field")
    svg = armed('<svg xmlns="http://www.w3.org/2000/svg" width="90" height="90" onload="RUN">'
                '<script>RUN</script><image href="URL"/></svg>', remote, "svg")
    html = armed(f"<p>Attached page</p>{SCRIPTS}{IMAGES}", remote, "attached")
    mail = message(f"Fields {markup}", f"{markup} javascript:top.ran=1", sender=f'"{markup}" <dave@example.com>',
                   List_Unsubscribe="<javascript:top.ran=1>")
    event = (f"BEGIN:VCALENDAR\nMETHOD:REQUEST\nBEGIN:VEVENT\nSUMMARY:{markup}\nLOCATION:{markup}\n"
             f"ORGANIZER;CN=\"{markup}\":javascript:top.ran=1\nEND:VEVENT\n")
    mail.add_attachment(event, subtype="calendar")
    mail.add_attachment(html, subtype="html", filename="page.html")
    mail.add_attachment(svg.encode(), "image", "svg+xml", filename="drawing.svg")
    mail.add_attachment(html.encode(), "application", "pdf", filename="page.pdf")
    mail.add_attachment(html.encode(), "image", "png", filename="page.png")
    mail.add_attachment(b"x", "application", "octet-stream", filename="photo\u202egpj.exe")
    mail.add_attachment(message(markup, html=html), filename="inner.eml")
    w.append([mail])
    reader.open("Fields")
    check(page.run("document.querySelector('.reader').innerText").count(markup) >= 6, f"the markup is not shown as text: {page.text()}")
    same(page.run("[...document.querySelectorAll('.reader a')].filter(a => !/^(https?|mailto):/.test(a.href)).length"), 0,
         "links with other schemes")
    page.find("link", "Download photogpj.exe 1 B")
    for name, shown in (("page.html", ".html-body:not([aria-busy])"), ("inner.eml", ".html-body:not([aria-busy])"), ("drawing.svg", "img"),
                        ("page.png", ".notice"), ("page.pdf", "iframe")):
        reader.preview(name)
        page.until(f"!!document.querySelector('.preview {shown}')", f"{name} has no preview")
        if name == "page.pdf":
            page.until("(d => !d || d.contentType == 'application/pdf')(document.querySelector('.preview iframe').contentDocument)",
                       "the PDF is a page")
        if name == "drawing.svg":
            page.until("document.querySelector('.preview img').naturalWidth == 90", "the drawing is not shown")
        check_quiet(page, remote, name)
        reader.close_dialog()
    page.click("button", "Unsubscribe")
    page.see("The list offers no other way to unsubscribe.")
    page.click("button", "Cancel")

    # In a tab of its own, an attachment is a download.
    part = reader.jmap.call("Email/get", ids=[reader.find("Fields")], properties=["attachments"])["list"][0]["attachments"][2]
    headers = reader.jmap.fetch(part["blobId"], media_type="image/svg+xml").ok().headers
    check(headers["Content-Disposition"].startswith("attachment") and "sandbox" in headers["Content-Security-Policy"],
          f"a download has {headers}")


def frame_alone(page, remote, html):
    """The markup goes into the frame unsanitized. Only in WebKit does the sandbox leave scripts to the policy."""
    page.run("""import("/assets/mail/read/sandbox.js").then(({sandboxedFrame}) =>
        new Promise(done => document.body.append(window.bare = sandboxedFrame({title: "bare", needsEvents: true}, done)))).then(Boolean)""")
    same(page.run("bare.sandbox.contains('allow-scripts')"), isinstance(page, WebKit), "allow-scripts")
    clicked = page.run(f"""(({{body}}) => {{
        body.append(body.ownerDocument.createRange().createContextualFragment({json.dumps(html)}));
        const controls = body.querySelectorAll("a[href^=java], a[target=_top], button");
        return [...controls].map(element => element.dispatchEvent(new MouseEvent("click"))).length;
    }})(bare.contentDocument)""")
    same(clicked, 5, "links and buttons")
    page.until("[...bare.contentDocument.images].length > 5 && [...bare.contentDocument.images].every(image => image.complete)",
               "the images are pending")
    same((page.run("window.ran"), list(remote.requests)), (None, []), "the frame alone: scripts and requests")
    page.run("bare.remove()")


def images_allowed(reader, remote, count):
    """Only images are loaded, and their requests tell nothing else."""
    reader.page.allow(remote.url)
    reader.open("Everything")
    reader.page.click("button", "Show images")
    wanted = {f"/image/{n}" for n in range(count)}
    wait_for(lambda: wanted <= set(remote.requests), 30, lambda: f"these images are not loaded: {wanted - set(remote.requests)}")
    same((set(remote.requests) - wanted, reader.page.run("window.ran")), (set(), None), "other requests, and scripts")
    same({name for fields in remote.requests.values() for name in ("Cookie", "Referer", "Origin") if fields[name]}, set(),
         "fields of the requests")


def sanitizer_alone(page, remote, html):
    """Its output is parsed again in a page that has no sandbox and no policy. The same page runs the unsanitized markup."""
    cleaned = page.run(f"""import("/assets/mail/read/sanitize.js").then(({{sanitizeMessage, sanitizeFragment}}) => {{
        const {{body, styleSheets}} = sanitizeMessage({json.dumps(html)}, () => null);
        const quoted = body.ownerDocument.createElement("div");
        quoted.append(sanitizeFragment({json.dumps(html)}, () => null));
        return [body.outerHTML + quoted.outerHTML, styleSheets.join("")];
    }})""")
    page.open(f"{remote.url}/blank")
    page.until("location.pathname == '/blank' && document.readyState == 'complete'", "the empty page does not load")
    remote.requests.clear()
    insert = "document.body.append(document.createRange().createContextualFragment(%s))"
    page.run(f"document.head.appendChild(document.createElement('style')).textContent = {json.dumps(cleaned[1])}")
    page.run(insert % json.dumps(cleaned[0]))
    page.until("document.images.length > 5", "the sanitized markup is missing")
    page.run("new Promise(done => requestAnimationFrame(() => setTimeout(done))).then(() => fetch('/marker'))")
    same((page.run("window.ran"), list(remote.requests)), (None, ["/marker"]), "the sanitizer alone: scripts and requests")
    page.run(insert % json.dumps(re.sub("<meta[^>]*>", "", html)))
    wait_for(lambda: page.run("window.ran") and len(remote.requests) > 20, 30,
             lambda: f"unsanitized, the markup only loads {list(remote.requests)}")


def check_hostile(t, w):
    """Leaves the browser on another page."""
    remote = Remote(t)
    scripts, images, others = armed(SCRIPTS, remote, "script"), armed(IMAGES, remote, "image"), armed(OTHERS, remote, "other")
    own = f'<img src="{w.origin}/assets/none"><img src="/assets/none"><img src="//{remote.host}/relative">'
    embedded = f'<img src="data:image/png;base64,{base64.b64encode(png()).decode()}">'
    connecting = armed(CONNECTING, remote, "connect")
    samples = {"Scripts": scripts, "Images": images + own + embedded, "Others": others + connecting,
               "Everything": images + others + connecting + scripts,
               "Frames": armed("<frameset onload=RUN><frame src=URL></frameset>", remote, "frame"), "Nested": "<div><b>" * 300 + scripts}
    w.append([message(subject, html=html) for subject, html in {**samples, "Cover": COVER}.items()])
    page, reader = w.page, Reader(w)
    page.problems = Problems(page.problems)
    both_defenses(reader, remote, samples)
    links = page.run(f"""import("/assets/mail/read/text.js").then(m => ["{remote.url}/" + ")".repeat(1e6), "a.".repeat(5e5)]
        .map(text => m.textBody(text, "").querySelectorAll("a").length))""")
    same(links, [1, 0], "links in texts on which quadratic work would not end")
    fields_and_attachments(w, reader, remote)
    check_quiet(page, remote, "all messages")
    images_allowed(reader, remote, IMAGES.count("URL"))
    remote.requests.clear()
    frame_alone(page, remote, images + scripts + others)
    sanitizer_alone(page, remote, samples["Everything"])
