"""merlion-setup --spam-filter and --virus-filter, with Debian's rspamd, Redis and ClamAV."""
import email.utils
import imaplib
import json
import smtplib
import time

from machine import check
from zone import DOMAIN, REMOTE

GTUBE = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X"
PROSE = "The harbour office opens at nine tomorrow, so please bring both signed forms, your badge and the spare key for locker twelve."
CONF, LOCAL = "/etc/merlion/maild.conf", "/etc/rspamd/local.d"
SNAPSHOT = f"find {CONF} /etc/rspamd /etc/redis -type f -exec md5sum {{}} + | sort; systemctl show -P MainPID maild rspamd redis-server"


def wait_for(condition, text):
    deadline = time.monotonic() + 60
    while not condition():
        check(time.monotonic() < deadline, text())
        time.sleep(0.2)


def message(to, text):
    head = {"From": f"bob@{REMOTE}", "To": to, "Subject": "Tomorrow", "Date": email.utils.formatdate(),
            "Message-ID": email.utils.make_msgid(domain=REMOTE), "MIME-Version": "1.0", "Content-Type": "text/plain"}
    return "".join(f"{name}: {value}\r\n" for name, value in head.items()) + f"\r\n{text}\r\n"


def offer(machine, text):
    """The reply to a message from the remote server."""
    with smtplib.SMTP(machine.address, 25, local_hostname=REMOTE, timeout=60) as s:
        s.ehlo()
        s.mail(f"bob@{REMOTE}")
        s.rcpt(f"ann@{DOMAIN}")
        return s.data(message(f"ann@{DOMAIN}", text))


def unfiltered(machine):
    status = json.loads(machine.feed("mailctl status --json || [ $? = 1 ]", ""))
    return [name for notice in status["notices"] if notice["code"] == "no-spam-filter" for name in notice["nodes"]]


def filters(machine):
    reply = offer(machine, GTUBE)
    check(reply[0] == 550 and b"gtube" in reply[1].lower(), f"{machine.name} answers GTUBE with {reply}")
    reply = offer(machine, PROSE)
    check(reply[0] == 250, f"{machine.name} answers ordinary mail with {reply}")
    with open(f"/proc/{machine.first}/net/tcp") as v4:
        listening = [row[1].split(":") for row in map(str.split, v4) if row[3] == "0A"]
    addresses = {(address, int(port, 16)) for address, port in listening if int(port, 16) in (6379, 11332, 11333, 11334)}
    check(addresses == {("0100007F", port) for port in (6379, 11332, 11333, 11334)}, f"rspamd and Redis listen on {addresses}")


def learns(operator, machines):
    """A move into Junk through the first machine reaches the Redis of each."""
    with imaplib.IMAP4_SSL(machines[0].address, timeout=60) as c:
        c.login(f"ann@{DOMAIN}", operator.password)
        c.select("INBOX")
        found = c.search(None, "SUBJECT", "Tomorrow")[1][0].split()
        check(found, "the ordinary message is not in INBOX")
        reply = c.xatom("MOVE", found[0].decode(), "Junk")
        check(reply[0] == "OK", f"MOVE: {reply}")
    for m in machines:
        wait_for(lambda: m.output("redis-cli hget RS learns_spam") == ["1"],
                 lambda: f"{m.name} has learned nothing: {m.output('journalctl -u maild -o cat | grep filter')}")


def hasten(machine):
    """rspamd spends most of its first start on compiling the list of top-level domains. It need not be installed yet."""
    path = "/usr/share/rspamd/effective_tld_names.dat"
    machine.feed(f"dpkg-divert --no-rename --local {path} && install -D -m 644 /dev/stdin {path}", "com\norg\nexample\n")


def added_later(operator):
    """To a node that runs without a filter."""
    m = operator.machines["mail1"]
    check(unfiltered(m) == ["mail1"], f"the notice names {unfiltered(m)}")
    hasten(m)
    said = m.feed("merlion-setup --spam-filter", "")
    check("systemctl restart maild" in said, f"merlion-setup does not ask for a restart:\n{said}")
    m.feed("systemctl restart maild", "")
    before = m.output(SNAPSHOT)
    m.feed("merlion-setup --spam-filter", "")
    check(m.output(SNAPSHOT) == before, f"a second run has changed {set(m.output(SNAPSHOT)) ^ set(before)}")
    check(not unfiltered(m), f"the notice names {unfiltered(m)}")
    filters(m)
    learns(operator, [m])
    m.feed("systemctl kill --signal=KILL rspamd; systemctl stop rspamd", "")  # it would go on compiling its rules
    operator.say("--spam-filter on a running node: GTUBE is rejected, and Junk trains rspamd")


def virus_filter_added(operator):
    """With a local signature file, since the machine cannot reach ClamAV's mirror."""
    m, virus = operator.machines["mail1"], "merlion-test-virus-7f3a"
    m.feed("mkdir -p /var/lib/clamav && cat >/var/lib/clamav/local.ndb", f"Merlion-Test:0:*:{virus.encode().hex()}\n")
    m.feed(f"sed -i /^rspamd/d {CONF}", "")
    said = m.feed(f"merlion-setup --virus-filter && merlion-setup --virus-filter && systemctl restart maild && grep ^milter {CONF}", "")
    check(said.count("systemctl restart maild") == 1 and said.endswith("\nmilter = inet:127.0.0.1:7359\n"), f"--virus-filter:\n{said}")
    infected, clean = offer(m, virus), offer(m, PROSE)
    check(infected[0] == 550 and b"Merlion-Test" in infected[1] and clean[0] == 250, f"ClamAV causes the replies {infected} and {clean}")
    wait_for(lambda: "virus-signatures-old" in (said := "".join(m.output("mailctl status --json"))) and "milter-unreachable" not in said,
             lambda: f"without official signatures: {m.output('mailctl status')}")
    limits = r"grep -E '^(MaxScanSize|AlertExceedsMax) ' /etc/clamav/clamd.conf"
    check(m.output(limits) == ["MaxScanSize 400M", "AlertExceedsMax true"], f"clamd.conf has {m.output(limits)}")
    m.feed(f"cp {CONF} /run/maild.conf && cat >>{CONF} && systemctl restart maild && cp /run/maild.conf {CONF}",
           "[limits]\nmessage_size_mb = 60\n")
    check("MaxScanSize 480M" in m.output(limits), f"clamd's limits do not follow message_size_mb: {m.output(limits)}")
    m.feed("systemctl restart maild", "")
    m.feed("systemctl kill --signal=KILL clamav-daemon", "")
    wait_for(lambda: m.output("systemctl is-active merlion-clamav-milter") != ["active"], lambda: "the milter outlives clamd")
    wait_for(lambda: offer(m, virus)[0] == 550, lambda: f"ClamAV does not return: {m.output('systemctl status merlion-clamav-milter')}")
    operator.say("--virus-filter: an infected message is rejected, also after a crash of clamd")


def without_mirror(machine):
    machine.feed("dpkg --remove rspamd && rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/* /var/cache/apt/archives/*.deb &&"
                 " cat >/etc/apt/sources.list", "deb http://mirror.invalid/debian stable main\n")
    machine.setup_refuses("--spam-filter", "can reach a Debian mirror")


def operators_own(machine):
    """A Redis that is in use, and an rspamd configuration, beside a milter."""
    machine.feed(f"apt-get install -y redis-server && rm -f {LOCAL}/* && systemctl start redis-server && redis-cli set shop 1", "")
    machine.setup_refuses("--spam-filter", "Redis has data")
    machine.feed(f"mkdir -p {LOCAL} && cat >{LOCAL}/actions.conf", "reject = 20;\n")
    machine.feed(f"cat >>{CONF}", "\n[filter]\nmilter = inet:127.0.0.1:7357\n")
    said = machine.feed("merlion-setup --spam-filter && merlion-setup --spam-filter", "")
    files, section = machine.output(f"grep -r . {LOCAL}"), machine.output(f"tail -n 3 {CONF}")
    check("configuration already exists" in said and files == [f"{LOCAL}/actions.conf:reject = 20;"], f"{said}\nrspamd has {files}")
    check(section == ["[filter]", "rspamd = 127.0.0.1:11333", "milter = inet:127.0.0.1:7357"], f"maild.conf ends with {section}")


def new_cluster(operator):
    """The first node is asked, and starts an unmodified rspamd. The second inherits the filter, and the third has no filter."""
    for m in operator.machines.values():
        m.end()
    operator.machines.clear()
    for name in ("mail1", "mail2", "mail3"):
        operator.buy(name)
        operator.do(operator.machines[name], "apt install ./*.deb")
    first, second, third = operator.machines.values()
    first.type("merlion-setup", {**operator.answers(first), "Load balancers": "", "Install a spam filter": ""})
    hasten(second)
    for m, option in (second, "--inherit"), (third, ""):
        operator.do(first, f"mailctl node add {m.name} {m.name}.{DOMAIN}:7450")
        said = m.feed(f"merlion-setup --join {option}", operator.token + "\n")
        check(("has no spam filter" in said) == (m is third), f"merlion-setup --join {option}:\n{said}")
    operator.follow([("mail1", f"mailctl domain add {DOMAIN}"), ("mail1", f"mailctl user add ann@{DOMAIN}")])
    wait_for(lambda: unfiltered(first) == ["mail3"], lambda: f"the notice names {unfiltered(first)}")
    filters(first)
    filters(second)
    learns(operator, [first, second])
    operator.say("a new cluster: two nodes filter and learn, and status names the third")
    hasten(third)
    operators_own(third)
    third.feed(f"sed -i /^rspamd/d {CONF}", "")
    without_mirror(third)
    operator.say("an operator's Redis and rspamd configuration are left alone, and a missing mirror is explained")
