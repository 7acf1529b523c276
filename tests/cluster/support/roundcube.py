"""Debian's Roundcube in front of a cluster, and what a user does in it."""
import json
import os
import re
import subprocess

from support.cluster import PASSWORD, check, free_base
from support.forward import Forward
from support.mail import Imap

HOME = "/var/lib/roundcube"
CONF = """<?php
$tls = ['ssl' => ['verify_peer' => true, 'cafile' => '{ca}']];
$config = [
    'db_dsnw' => 'sqlite:///{dir}/db?mode=0600', 'log_dir' => '{dir}', 'temp_dir' => '{dir}', 'log_driver' => 'file',
    'des_key' => 'twenty-four octets long!',
    'imap_host' => 'ssl://localhost:{imaps}', 'imap_conn_options' => $tls, 'imap_debug' => true,
    'smtp_host' => 'ssl://localhost:{submissions}', 'smtp_conn_options' => $tls, 'smtp_user' => '%u', 'smtp_pass' => '%p',
    'plugins' => ['acl', 'archive', 'markasjunk'], 'language' => 'en_US', 'mail_pagesize' => 20,
    'message_sort_col' => 'date', 'create_default_folders' => false,
];
"""
SUBJECTS = "$('#messagelist tbody tr.message:visible span.subject a').map((i, e) => e.innerText.trim()).get()"


class Roundcube:
    """Its own PHP serves it, and a balancer leads to the nodes in turns."""

    def __init__(self, cluster, directory):
        self.dir, base = directory, free_base(4)
        ports = {service: base + i + 1 for i, service in enumerate(("imaps", "submissions"))}
        self.ways = [Forward(("127.0.0.1", port), [(n.host, n.port[service]) for n in cluster.nodes]) for service, port in ports.items()]
        for name in ("defaults.inc.php", "mimetypes.php"):
            os.symlink(f"/etc/roundcube/{name}", f"{directory}/{name}")
        with open(f"{directory}/config.inc.php", "w") as f:
            f.write(CONF.format(dir=directory, ca=cluster.ca, **ports))
        self.url = f"http://127.0.0.1:{base + 3}/"
        with open(f"{directory}/php", "wb") as log:
            self.process = subprocess.Popen(["php", "-S", self.url[7:-1], "-t", f"{HOME}/public_html"], stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, start_new_session=True,
                                            env=dict(os.environ, ROUNDCUBE_CONFIG_DIR=directory, PHP_CLI_SERVER_WORKERS="4"))

    def end(self):
        os.killpg(self.process.pid, 15)
        self.process.wait()
        for way in self.ways:
            way.end()


def log_in(page, url, user):
    page.open(url)
    page.until("!!document.getElementById('rcmloginuser')", "no login form")
    page.run(f"rcmloginuser.value = {json.dumps(user)}; rcmloginpwd.value = {json.dumps(PASSWORD)}; rcmloginsubmit.click()")
    page.until("rcmail.env.task == 'mail' && !rcmail.busy", "not logged in")


def sends(page, url, node, ann, bob):
    page.open(f"{url}?_task=mail&_action=compose&_to={bob}")
    page.until("rcmail.env.action == 'compose' && !rcmail.busy && rcmail.commands.send", "no letter can be written")
    page.run("$('#compose-subject').val('from Roundcube'); $('#composebody').val('Hello\\n.\\nünï'); $('button.send')[0].click()")
    page.until("rcmail.env.action != 'compose'", "the letter is not sent")
    for user, mailbox in ((bob, "INBOX"), (ann, "Sent")):
        c = Imap(node, user)
        got = c.fetch_all(mailbox)[1]
        check(len(got) == 1 and b"\r\nHello\r\n.\r\n" in got[0][1], f"{mailbox} of {user}: {got}")
        c.logout()


def refused(directory):
    """What nodes said no to."""
    with open(f"{directory}/imap.log", errors="replace") as f:
        return [line for line in f if re.search(r" S: A\d+ (NO|BAD)", line)]
