"""merlion-setup --restore --inherit makes a serving node of a new machine and a backup, with its load balancer and certificate."""
from support.cluster import check, wait_for
from support.hosts import PATIENCE_S, SHARED, Lan

OTHER_SHARED = "192.0.2.150"


def backed_up(lan):
    """Returns the node, and a directory that all machines see."""
    old, backup = lan.add(1)[0], lan.dir / "backup"
    old.must(f"""mkdir -p /etc/merlion/tls; cp {lan.dir}/mail.{{pem,key}} /etc/merlion/tls
        sed -i 's|{lan.dir}/mail|/etc/merlion/tls/mail|' /usr/share/merlion/maild.conf
        printf '\\n[limits]\\nlogin_s = 77 # by hand\\n' >>/usr/share/merlion/maild.conf
        sed -i s/127.0.0.1:8443/10.9.0.1:8443/ /usr/share/merlion/maild.conf; ip address add 10.9.0.1/24 dev eth0""")
    old.create()
    lan.wait_login()
    with lan.imap() as session:
        session.append("INBOX", None, None, b"Subject: kept\r\n\r\nHello.\r\n")
    wait_for(lambda: any(job["name"] == "config-copy" and job["runs"] and job["ok"] for job in old.ask("node jobs")["jobs"]), PATIENCE_S,
             lambda: old.ctl("node", "jobs"), 0.3)
    old.ctl("backup", "run", backup, "--key-to", lan.dir / "storage.key")
    check(not old.works(f"grep -rqF -e \"$(sed -n 2p {lan.dir}/mail.key)\" -e 'by hand' /var/lib/merlion {backup}"),
          "a copy is not encrypted")
    return old, backup


def private_join(lan, old):
    """The default route leads to the console's private address from a public one."""
    other = lan.add(5)[0]
    token = old.ask(f"node add {other.name} {other.host}:7450")["token"]
    r = other.run(f"ip route add default via {old.address}; merlion-setup --join --inherit --host {other.host}", token + "\n")
    check(r.returncode == 1 and "10.9.0.1:8443" in r.stderr, f"a node that joins makes the console public: {r}")


def run(t):
    with Lan(t) as lan:
        old, backup = backed_up(lan)
        private_join(lan, old)
        new = lan.add(4)[0]
        new.must("echo merlion:x:0:0::/:/bin/false >>/etc/passwd; echo merlion:x:0: >>/etc/group")
        restore = f"merlion-setup --restore {backup} --inherit --host {new.host}"
        r = new.run(restore)
        check(r.returncode == 1 and "with --key-file" in r.stderr, f"a restore without the keys: {r}")
        restore += f" --key-file {lan.dir}/storage.key"
        r = new.run(restore)
        check(r.returncode == 1 and f"another machine has {SHARED}" in r.stderr, f"a rehearsal takes the old cluster's address: {r}")
        r = new.run(restore + " --shared-address 198.51.100.1")
        check(r.returncode == 1 and "no other address in the network" in r.stderr and "single-node" not in r.stdout, r)
        for more, said in ("--shared-address none --point 2020-01-01", "an earlier run"), ("--shared-address 192.0.2.255", "broadcast"):
            r = new.run(f"{restore} {more}")
            check(r.returncode == 1 and said in r.stderr, f"{more}: {r}")
        r = new.run(f"{restore} --shared-address {OTHER_SHARED}")
        check(r.returncode == 1 and "[listener console] listened on 10.9.0.1" in r.stderr, f"the private console is moved: {r}")
        new.must(f"{restore} --shared-address {OTHER_SHARED} --listen 10.9.0.1=127.0.0.1")
        old.power_off()
        lan.wait_login(OTHER_SHARED)  # the client verifies the certificate
        with lan.imap(OTHER_SHARED) as session:
            check(session.select("INBOX")[1] == [b"1"], "the mail is missing")
        conf = new.must("cat /etc/merlion/maild.conf")
        check("login_s = 77" in conf and old.address not in conf and old.name not in conf, conf)
        r = new.run(restore)
        check(r.returncode == 1 and "already exists" in r.stderr and lan.logs_in(OTHER_SHARED), f"a serving node is restored over: {r}")
        t.say("the restored node serves at another shared address")
