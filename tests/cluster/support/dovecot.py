"""A Dovecot of a scenario's own, on loopback, with IMAP, POP3 and LMTP, and users in Maildirs."""
import os
import shutil
import socket
import subprocess

from support.cluster import PASSWORD, check, free_base, wait_for

CONF = """
base_dir = {dir}/run
state_dir = {dir}/state
instance_name = migrate
log_path = {dir}/log
listen = 127.0.0.1
protocols = imap pop3 lmtp
first_valid_uid = 1
first_valid_gid = 1
ssl = no
mail_fsync = never
disable_plaintext_auth = no
auth_master_user_separator = *
default_vsz_limit = 0
passdb {{
  driver = passwd-file
  args = scheme=PLAIN {dir}/masters
  master = yes
}}
passdb {{
  driver = passwd-file
  args = scheme=PLAIN username_format=%u {dir}/users
}}
userdb {{
  driver = passwd-file
  args = username_format=%u {dir}/users
}}
namespace inbox {{
  inbox = yes
  mailbox "Sent Items" {{
    special_use = \\Sent
    auto = subscribe
  }}
}}
service imap-login {{
  inet_listener imap {{
    port = {imap}
  }}
  inet_listener imaps {{
    port = 0
  }}
}}
service lmtp {{
  inet_listener lmtp {{
    port = {lmtp}
  }}
}}
service pop3-login {{
  inet_listener pop3 {{
    port = {pop3}
  }}
  inet_listener pop3s {{
    port = 0
  }}
}}
"""


class Dovecot:
    """users: {address: settings of its mail_location behind "maildir:~/Maildir"}."""

    host = "127.0.0.1"

    def __init__(self, directory, users):
        self.dir, self.users, self.process = directory, users, None
        base = free_base(4)
        self.port = {"imap": base + 1, "pop3": base + 2, "lmtp": base + 3}
        for part in ("run", "state", "mail"):
            os.makedirs(os.path.join(directory, part), exist_ok=True)
        os.chmod(os.path.dirname(directory), 0o755)
        os.chmod(directory, 0o755)
        shutil.chown(os.path.join(directory, "mail"), "mail", "mail")
        self.conf = os.path.join(directory, "dovecot.conf")
        with open(self.conf, "w") as f:
            f.write(CONF.format(dir=directory, **self.port))
        with open(os.path.join(directory, "users"), "w") as f:
            for user, layout in users.items():
                f.write(f"{user}:{{PLAIN}}{PASSWORD}:mail:mail::{directory}/mail/{user}::userdb_mail=maildir:~/Maildir{layout}\n")
        with open(os.path.join(directory, "masters"), "w") as f:
            f.write(f"master:{{PLAIN}}{PASSWORD}\n")

    def maildir(self, user):
        return os.path.join(self.dir, "mail", user, "Maildir")

    def start(self):
        with open(os.path.join(self.dir, "stderr"), "ab") as err:
            self.process = subprocess.Popen(["dovecot", "-F", "-c", self.conf], stdin=subprocess.DEVNULL, stdout=err, stderr=err,
                                            start_new_session=True)
        wait_for(self.answers, 20, lambda: "Dovecot does not start: " + open(os.path.join(self.dir, "log")).read()[-500:])

    def answers(self):
        check(self.process.poll() is None, "Dovecot ended")
        try:
            self.connect("imap").close()
            return True
        except OSError:
            return False

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.terminate()
            self.process.wait(20)

    def connect(self, service, timeout=60):
        return socket.create_connection((self.host, self.port[service]), timeout=timeout)
