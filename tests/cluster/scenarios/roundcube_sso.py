"""Roundcube in a browser logs in by single sign-on at a real OpenID provider, reads its INBOX and sends a message."""
import json

from support.browser import Browser
from support.cluster import check, needs
from support.mail import Imap
from support.oidc import CLIENT_SECRET, package_folder, providers_start
from support.roundcube import SUBJECTS, Roundcube, refused, sends

OAUTH = """
$config['oauth_provider'] = 'generic';
$config['oauth_provider_name'] = 'Company login';
$config['oauth_client_id'] = 'webmail';
$config['oauth_client_secret'] = '{secret}';
$config['oauth_auth_uri'] = '{issuer}/auth';
$config['oauth_token_uri'] = '{issuer}/token';
$config['oauth_identity_uri'] = '{issuer}/me';
$config['oauth_scope'] = 'openid email mail';
"""


def sign_on(page, url, user):
    """The provider's development login accepts any password."""
    page.open(url)
    page.until("!!document.getElementById('rcmloginoauth')", "Roundcube offers no single sign-on")
    page.run("rcmloginoauth.click()")
    page.until("!!document.querySelector('input[name=login] ~ button[type=submit]')", "no login form at the provider")
    page.run(f"form = document.forms[0]; form.login.value = {json.dumps(user)}; form.password.value = 'anything'; form.submit()")
    page.until("!!document.querySelector('input[name=prompt][value=consent]')", "the provider does not ask for consent")
    page.run("document.forms[0].submit()")
    page.until("rcmail.env.task == 'mail' && !rcmail.busy", "not logged in")


def run(t):
    needs("roundcube-core", "roundcube-plugins", "roundcube-sqlite3", "php-cli", "chromium")
    package = package_folder()
    cluster = t.cluster(settings=["limits.password_cost=1"])
    ann, bob = cluster.add_users(2)
    client = Imap(cluster.nodes[0], ann)
    client.append("INBOX", b"Subject: behind single sign-on\r\n\r\nText\r\n")
    client.logout()
    server = Roundcube(cluster, t.folder("roundcube"))
    t.cleanups.append(server.end)
    provider, = providers_start(t, package, 1, redirect=f"{server.url}index.php/login/oauth")
    with open(f"{server.dir}/config.inc.php", "a") as f:
        f.write(OAUTH.format(issuer=provider.issuer, secret=CLIENT_SECRET))
    cluster.nodes[0].ctl("oidc", "set", "example.sg", "--issuer", provider.issuer, "--audience", "mail", "--scope", "mail")
    page = Browser(t.folder("browser"))
    t.cleanups.append(page.end)
    sign_on(page, server.url, ann)
    page.until(f"{SUBJECTS}.join() == 'behind single sign-on'", "the INBOX is not shown")
    t.say("logged in")
    sends(page, server.url, cluster.nodes[1], ann, bob)
    accepted = sum(node.metric('merlion_oidc_checks_total{result="accepted"}') for node in cluster.nodes)
    check(accepted > 0, "Roundcube has not logged in with a token")
    check(not refused(server.dir), f"refused: {refused(server.dir)}")
    t.say("sent")
    cluster.verify()
