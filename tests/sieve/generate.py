"""The messages of the differential Sieve test, and seeded scripts and messages. The generator stays clear of the listed differences."""
import base64
import collections
import quopri
import random
import re

Case = collections.namedtuple("Case", "name script message sender recipient difference")
SENDER, USER = "sender@example.com", "user@example.org"
EXTENSIONS = {  # what a script needs, by the words in it
    "fileinto": "fileinto", "envelope": "envelope", "copy": ":copy", "body": r"\bbody ", "variables": r"\bset |\bstring |\$\{\w+\}",
    "relational": ":count|:value", "comparator-i;ascii-numeric": "ascii-numeric", "subaddress": ":user|:detail", "date": r"date [:\"]",
    "index": ":index", "imap4flags": "flag", "mailbox": ":create|mailboxexists", "special-use": "specialuse", "vacation": "vacation",
    "vacation-seconds": "vacation :seconds", "reject": r"\breject", "ereject": "ereject", "regex": ":regex|:quoteregex",
    "include": r"\binclude |global ", "duplicate": "duplicate", "editheader": "addheader|deleteheader", "enotify": "notify|:encodeurl",
    "mime": ":mime [:\"\\[]", "foreverypart": "foreverypart", "spamtestplus": "spamtest", "encoded-character": r"\$\{(hex|unicode):",
    "environment": "environment", "ihave": r"ihave|\berror ", "comparator-i;unicode-casemap": "unicode-casemap",
    "extracttext": "extracttext", "mboxmetadata": "metadata"}
HEADER = """Received: from b by c; Tue, 5 Mar 2024 23:30:00 -0800
Received: from a by b; Mon, 4 Mar 2024 01:02:03 +0000
From: "Doe, Jo" <Jo.Doe+work@Example.COM>
To: user@example.org, Team: a@example.net, b@example.net;
Cc: undisclosed-recipients:;
Subject: [dev] =?iso-8859-1?Q?Gr=FC=DFe?= from
\tthe list
Date: Tue, 5 Mar 2024 23:30:15 -0830
Message-ID: <id@example.com>
References: <one@example.com> <two@example.com>
X-Number: 42
X-Number: 007 agents
X-Empty:
X-Spam-Score: 57
"""
MULTIPART = """Content-Type: multipart/mixed; boundary=out

preamble
--out
Content-Type: multipart/alternative; boundary=in

--in
Content-Type: text/plain; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

sch=F6ne Gr=FC=
=DFe
--in
Content-Type: text/html

<p>big <b>sa</b>le &amp; more</p>
--in--
--out
Content-Type: application/pdf; name="=?utf-8?Q?b=C3=A4r.pdf?="
Content-Disposition: attachment; filename*=utf-8''r%C3%A9sum%C3%A9.exe
Content-Transfer-Encoding: base64

c2VjcmV0IHBkZg==
--out
Content-Type: message/rfc822

From: inner@example.net
Subject: enclosed

inner text
--out--
epilogue
"""
MESSAGES = {name: text.replace("\n", "\r\n").encode() for name, text in {
    "plain": HEADER + "\nHello world.\nSecond line.\n",
    "multipart": HEADER + MULTIPART,
    "empty": HEADER + "\n",
    "header": HEADER,
    "flowed": HEADER + "Content-Type: text/plain; format=flowed\n\nlong \nline\n",
    "malformed": HEADER + "Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: text\n\nword\n--b--\n",
    "newsletter": HEADER + "\n" + "Offer of the week, click for more and read our news\n" * 400 + "Unsubscribe here\n",
    "bare": "From: sender@example.com\nTo: other@example.org\nMessage-ID: <id@example.com>\n\ntext\n",
}.items()}
WORDS = ["alpha", "Beta", "GAMMA", "al", "a*b", "42", "7", "grün", "dev"]
ADDRESSES = ["a@example.net", "Bob+dev@Example.COM", USER, "alpha@dev.example"]


def require(script):
    return "".join(f'require "{name}"; ' for name, pattern in EXTENSIONS.items() if re.search(pattern, script))


class Generator(random.Random):
    def words(self):
        return " ".join(self.choices(WORDS, k=self.randint(1, 4)))

    def part(self, depth):
        if depth < 2 and self.random() < 0.4:
            parts = "".join(f"--b{depth}\r\n{self.part(depth + 1)}\r\n" for _ in range(self.randint(1, 3)))
            return f"Content-Type: multipart/mixed; boundary=b{depth}\r\n\r\n{parts}--b{depth}--\r\n"
        charset = self.choice(["utf-8", "iso-8859-1"])
        name, encode = self.choice([("base64", base64.b64encode), ("quoted-printable", quopri.encodestring)])
        return (f"Content-Type: text/{self.choice(['plain', 'csv'])}; charset={charset}\r\nContent-Transfer-Encoding: {name}\r\n\r\n"
                + encode(self.words().encode(charset)).decode())

    def message(self):
        fields = [f"From: Name <{self.choice(ADDRESSES)}>", "To: " + ", ".join(self.sample(ADDRESSES, self.randint(1, 3))),
                  f"Subject: =?utf-8?B?{base64.b64encode(self.words().encode()).decode()}?=", "Message-ID: <id@example.com>",
                  f"Date: {self.randint(1, 28)} Feb 2024 {self.randint(10, 23)}:15:00 {self.choice(['+0000', '-0700', '+0530'])}"]
        fields += [f"X-Tag: {self.choice(WORDS[:7])}" for _ in range(self.randint(0, 3))]
        return "\r\n".join(self.sample(fields, len(fields)) + [self.part(0)]).encode()

    def match(self):
        word = self.choice(WORDS + ["example", "example.net", "text", "02"])
        comparator = self.choice(["", "", ':comparator "i;octet" '])
        relation = self.choice(["gt", "ge", "lt", "le", "eq", "ne"])
        return self.choice([
            (comparator + ":is", f'"{word}"'), (comparator + ":contains", f'["{word}", "{self.choice(WORDS)}"]'),
            (comparator + ":matches", f'"*{word}*"'), (":matches", f'"?*{word[-1]}*"'),
            (":regex", f'"(^| )({self.choice(WORDS[:4])}|[0-9]+)"'), (f'{comparator}:value "{relation}"', f'"{word}"'),
            (f':count "{relation}" :comparator "i;ascii-numeric"', f'"{self.randint(0, 3)}"')])

    def test(self, depth=0):
        if depth < 2 and self.random() < 0.3:
            tests = ", ".join(self.test(depth + 1) for _ in range(self.randint(1, 3)))
            return f"{self.choice(['allof', 'anyof', 'not allof', 'not anyof'])}({tests})"
        how, keys = self.match()
        index = "" if ":count" in how else f":index {self.randint(1, 2)} {self.choice(['', ':last'])}"
        field, part = self.choice(["subject", "x-tag", "x-none"]), self.choice([":all", ":localpart", ":domain", ":user"])
        return self.choice([
            f'header {how} "{field}" {keys}', f'header {index} {how} "x-tag" {keys}',
            f'address {part} {how} ["from", "to"] {keys}', f'envelope {part} {how} "from" {keys}', f'exists "{field}"',
            f"size :over {self.randint(200, 600)}", f'string {how} "${{v}}" {keys}', f"hasflag {how} {keys}",
            f'body {self.choice([":text", ":raw"])} :contains "{self.choice(WORDS)}"',
            f'date :zone "-0900" {how} "date" "{self.choice(["day", "hour", "weekday", "month"])}" {keys}',
            f'header :mime :anychild :subtype {how} "content-type" {keys}'])

    def command(self, depth):
        if depth < 2 and self.random() < 0.7:
            otherwise = self.choice(["", f" else {self.block(depth + 1)}", f" elsif {self.test()} {self.block(depth + 1)}"])
            return f"if {self.test()} {self.block(depth + 1)}{otherwise}"
        flag, modifier = self.choice(["\\\\Seen", "alpha", "dev", "alpha dev"]), self.choice(["", ":lower", ":length", ":upperfirst"])
        return self.choice([
            f'fileinto "box{self.randint(0, 9)}";', f'fileinto :copy "v${{v}}x{self.randint(0, 3)}";', f'addflag "{flag}";',
            f'removeflag "{flag}";', f'set {modifier} "v" "{self.choice(WORDS)}";', 'set "v" "${1}";', "discard;",
            f'addheader {self.choice(["", ":last"])} "X-Tag" "{self.choice(WORDS[:7])}";', 'deleteheader :index 1 "X-Tag";',
            f'fileinto :flags "{flag}" "flagged{self.randint(0, 999)}";', 'redirect :copy "a@example.net";'])

    def block(self, depth):
        return "{ " + " ".join(self.command(depth) for _ in range(self.randint(1, 2))) + " }"


def case(seed):
    g = Generator(seed)
    script = " ".join(g.command(0) for _ in range(4))
    return Case(f"seed {seed}", require(script) + script, g.message(), SENDER, USER, "")
