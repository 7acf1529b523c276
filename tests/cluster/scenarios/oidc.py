"""The recipes of docs/guide/single-sign-on.md with a real OpenID provider: tokens on all protocols, key rotation and outages."""
import base64
import concurrent.futures
import json

from support.cluster import PASSWORD, check, wait_for
from support.ldap import Slapd
from support.mail import Imap
from support.oidc import CLIENT_SECRET, PROTOCOLS, expect, package_folder, providers_start, token_login
from support.restore import restored_node

ANN, BOB, EVE = "ann@example.org", "bob@example.org", "eve@example.net"


def offers_tokens(node):
    client = Imap(node)
    offered = b"AUTH=OAUTHBEARER" in client.do("CAPABILITY")[0][0]
    client.logout()
    return offered


def steps(node, domain="example.org", token=None, user=None):
    """What mailctl oidc test says, as {step: "result: detail"}."""
    options = (["--token-file", "-"] if token else []) + (["--user", user] if user else [])
    r = node.ctl("oidc", "test", domain, "--json", *options, text=token and token + "\n", ok=False)
    check(r.stdout, f"oidc test: {r.stderr}")
    data = json.loads(r.stdout)
    check(data["passed"] == (r.returncode == 0) == all(s["result"] == "ok" for s in data["steps"]), f"oidc test: {r.returncode} {data}")
    return {s["step"]: f"{s['result']}: {s['detail']}" for s in data["steps"]}


def configure(cluster, ours, theirs):
    node = cluster.nodes[0]
    check(not offers_tokens(node), "OAUTHBEARER is offered without a provider")
    valid = ["--issuer", ours.issuer, "--audience", "mail"]
    for words, error in ((["--issuer", ours.issuer], "--audience"), (["--issuer", "http://sso.example", "--audience", "mail"], "https"),
                         (valid + ["--client-id", "merlion"], "--client-secret-file"), (valid + ["--ca-file", __file__], "PEM")):
        r = node.ctl("oidc", "set", "example.org", *words, ok=False)
        check(r.returncode == 2 and error in r.stderr, f"oidc set {words}: {r.returncode} {r.stderr}")
    check(node.ctl("oidc", "show", "example.org", ok=False).returncode == 3, "a refused command has left a configuration")

    node.ctl("oidc", "set", "example.org", *valid, "--scope", "mail")
    check("certificate" in steps(node)["discovery"], "the provider's certificate is accepted without its CA")
    node.ctl("oidc", "set", "example.org", "--ca-file", cluster.ca, "--client-id", "merlion", "--client-secret-file", "-", text="wrong\n")
    check("client id and secret" in steps(node)["introspection"], "a wrong client secret is not explained")
    node.ctl("oidc", "set", "example.org", "--client-secret-file", "-", text=CLIENT_SECRET + " \r\n \n")
    found = steps(node, token=ours.token(ANN))
    check(list(found) == ["discovery", "keys", "introspection", "token"] and all(s.startswith("ok") for s in found.values()), f"{found}")
    r = node.ctl("oidc", "set", "example.org", "--issuer", theirs.issuer, ok=False)
    check(r.returncode == 2, "the client secret follows the domain to another issuer")

    with open(cluster.ca) as f:
        line = {"domain": "example.net", "oidc": {"issuer": theirs.issuer, "audiences": ["mail"], "ca": f.read()}}
    node.ctl("apply", "-", "--yes", text=json.dumps(line) + "\n")
    wait_for(lambda: all(map(offers_tokens, cluster.nodes)), 30, "OAUTHBEARER is not offered")


def accepted_tokens(cluster, ours):
    node = cluster.nodes[0]
    before, tokens = ours.requests("/jwks"), [ours.token(ANN) for _ in range(8)]
    with concurrent.futures.ThreadPoolExecutor(len(tokens)) as pool:
        results = set(pool.map(lambda token: token_login(node, ANN, token), tokens))
    check(results == {"accepted"} and ours.requests("/jwks") == before + 1, f"concurrent logins: {results}, {ours.call('log')}")
    for i, protocol in enumerate(PROTOCOLS):
        for mechanism in ("OAUTHBEARER", "XOAUTH2"):
            for form in ("jwt", "opaque"):
                token = ours.token(ANN, format=form)
                expect("accepted", f"{form} with {mechanism} on {protocol}", cluster.nodes[i % 3], ANN, token, protocol, mechanism)
    expect("accepted", "a JWT without a user name", node, "", ours.token(BOB))
    expect("accepted", "an address in upper case, in a domain alias", node, ANN, ours.token("Ann@Example.COM"))
    Imap(node, ANN, PASSWORD).logout()


def with_claims(token, **changes):
    header, payload, signature = token.split(".")
    claims = {**json.loads(base64.urlsafe_b64decode(payload + "==")), **changes}
    return ".".join([header, base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip("="), signature])


def refused_tokens(cluster, ours, theirs):
    node, revoked = cluster.nodes[0], ours.token(ANN, format="opaque")
    ours.call("revoke", token=revoked)
    cases = [(ANN, theirs.token(ANN), "another issuer"), (ANN, with_claims(ours.token(BOB), email=ANN), "signature is invalid"),
             (ANN, revoked, "not active"), (ANN, "eyJhbGciOiJub25lIn0." + ours.token(ANN).split(".")[1] + ".", "algorithm"),
             (ANN, "two words", "malformed")]
    for form in ("jwt", "opaque"):
        cases += [(BOB, ours.token(ANN, format=form), "another user"), (EVE, ours.token(EVE, format=form), "another domain"),
                  (ANN, ours.token(ANN, format=form, audience="wiki"), "another audience"),
                  (ANN, ours.token(ANN, format=form, scope="wiki"), "scope"),
                  (ANN, ours.token(ANN, format=form, claims={"email_verified": False}), "not verified"),
                  (ANN, ours.token("ann", format=form), "not an email address")]
    for user, token, reason in cases:
        explained = steps(node, token=token, user=user)["token"]
        check(explained.startswith("refused") and reason in explained, f"expected '{reason}': {explained}")
    # Failed logins are answered after a delay, so these run side by side.
    logins = [(EVE, ours.token(EVE)), ("", ours.token(EVE)), (ANN, theirs.token(ANN), "pop3"),
              (BOB, ours.token(ANN), "submission", "XOAUTH2"), (ANN, revoked, "managesieve"),
              (EVE, ours.token(EVE, format="opaque")), ("", ours.token(ANN, format="opaque"))]
    before = ours.requests("/token/introspection")
    with concurrent.futures.ThreadPoolExecutor(len(logins)) as pool:
        results = list(pool.map(lambda login: token_login(cluster.nodes[2], *login), logins))
    check(results == ["refused"] * len(logins), f"logins with bad tokens: {results}")
    check(ours.requests("/token/introspection") == before + 1, "a token has been sent to the provider of another user's domain")


def bare_names(node, ours):
    node.ctl("oidc", "set", "example.org", "--claim", "preferred_username", "--bare-names", "on")
    expect("accepted", "a bare user name", node, ANN, ours.token("7", claims={"preferred_username": "ann"}))
    node.ctl("oidc", "set", "example.org", "--claim", "email", "--bare-names", "off")


def expect_reason(node, token, user, wanted):
    found = steps(node, token=token, user=user)["token"]
    check(wanted in found, f"expected '{wanted}': {found}")


def address_in_userinfo(node, ours):
    def nameless(**options):
        return ours.token(ANN, claims={"email": None, "email_verified": True}, **options)

    def thin():
        return nameless(format="opaque", audience=None, scope="openid email mail")
    answers = {"JWT accepted": {"sub": ANN, "email": ANN}, "not about the token's subject": {"sub": BOB, "email": ANN},
               "sub is missing": {"email": ANN}, "another user": {"sub": ANN, "email": BOB}, "another domain": {"sub": ANN, "email": EVE},
               "not verified": {"sub": ANN, "email": ANN, "email_verified": False}, "lacks the claim": {"sub": ANN}}
    tokens = {wanted: nameless() for wanted in answers}
    ours.call("set", userinfo={tokens[wanted]: answer for wanted, answer in answers.items()})
    for wanted, token in tokens.items():
        expect_reason(node, token, ANN, wanted)
    expect_reason(node, nameless(), ANN, "UserInfo endpoint refuses it")
    before = ours.requests("/me")
    expect_reason(node, with_claims(tokens["JWT accepted"], jti="forged"), ANN, "signature is invalid")
    expect_reason(node, nameless(audience="wiki"), ANN, "another audience")
    expect_reason(node, thin(), ANN, "another audience")
    check(ours.requests("/me") == before, "UserInfo is asked about a token that is refused anyway")

    node.ctl("oidc", "set", "example.org", "--audience", "mail", "--audience", "webmail")
    for token in tokens["JWT accepted"], thin():
        before = ours.requests("/me")
        for protocol in PROTOCOLS:
            expect("accepted", f"the address from UserInfo on {protocol}", node, ANN, token, protocol)
        check(ours.requests("/me") == before + 1, f"{ours.requests('/me') - before} UserInfo requests for one token")
    ours.call("set", mode="down")
    expect("temporary", "UserInfo is down", node, ANN, nameless())
    ours.call("set", mode="up")
    expect("accepted", "UserInfo is back", node, ANN, thin())

    ours.call("set", discovery={"introspection_endpoint": None})
    node.ctl("oidc", "set", "example.org", "--audience", "webmail", "--audience", "mail", "--audience", "unused")  # discovers again
    found, before = steps(node, token=ours.token(ANN)), ours.requests("/me")
    check(all(step.startswith("ok") for step in found.values()), f"without introspection: {found}")
    expect("refused", "an opaque token without introspection", node, ANN, thin())
    check(ours.requests("/me") == before, "UserInfo has stood in for introspection")
    ours.call("set", discovery={})
    node.ctl("oidc", "set", "example.org", "--audience", "mail")


def unusable_replies(node, ours):
    """A reply that says nothing about the token neither accepts nor refuses it."""
    opaque, nameless = ours.token(ANN, format="opaque"), ours.token(ANN, claims={"email": None})
    ours.call("set", replies={"/token/introspection": {"body": {"active": "true", "aud": "mail", "scope": "mail", "email": ANN}},
                              "/me": {"status": 500, "body": {"sub": ANN, "email": ANN}}})
    expect("temporary", "an introspection result whose 'active' is not a boolean", node, ANN, opaque)
    expect("temporary", "UserInfo with an error status", node, ANN, nameless)
    ours.call("set", replies={}, discovery={"userinfo_endpoint": None})
    expect_reason(node, nameless, ANN, "refused: JWT: the token lacks the claim that names the user")
    ours.call("set", discovery={})


def backdated_tokens(node, ours):
    """As those of Entra ID. Each token is issued after the change that it is checked against, and dated five minutes back."""
    def add(user):
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")

    def too_old(user, age=300):
        expect_reason(node, ours.token(user, age=age), user, "before the account got its address")
    new, renamed, alias = (f"{name}@example.org" for name in ("new", "renamed", "sales"))
    add(new)
    for form in "jwt", "opaque":
        expect("accepted", f"a backdated {form} token at a new address", node, new, ours.token(new, format=form, age=300))
    too_old(new, 3600)
    node.ctl("user", "rename", new, renamed, "--no-alias")
    expect("accepted", "a backdated token after a rename to a new address", node, renamed, ours.token(renamed, age=300))
    node.ctl("user", "remove", renamed, "--yes")
    node.ctl("alias", "add", alias, ANN)
    node.ctl("alias", "remove", alias, "--yes")
    for user in new, renamed, alias:
        add(user)
        too_old(user)


def discovery_guard(node, ours, theirs):
    """`theirs` stands for any other server on a private address."""
    before = theirs.requests()
    ours.call("set", discovery={"jwks_uri": f"{theirs.issuer}/jwks", "introspection_endpoint": f"{theirs.issuer}/token/introspection"})
    found = steps(node)
    check(found["keys"].startswith("failed") and found["introspection"].startswith("failed") and theirs.requests() == before, f"{found}")
    ours.call("set", discovery={"issuer": theirs.issuer})
    check("issuer differs" in steps(node)["discovery"], "a discovery document of another issuer is accepted")
    ours.call("set", discovery={})


def rotation(node, ours):
    withdrawn, algorithms = ours.token(ANN), ["RS256", "PS256", "EdDSA"]
    ours.call("rotate", algorithms=algorithms)
    for alg in algorithms:
        expect("accepted", f"a new {alg} key", node, ANN, ours.token(ANN, alg=alg))
    check("not signed with a key of the provider" in steps(node, token=withdrawn)["token"], "a withdrawn key is accepted")
    return withdrawn


def outage(node, ours, theirs):
    """The node has cached the keys of `ours`, and must still fetch those of `theirs`."""
    before = ours.requests()
    ours.call("set", mode="stalled")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        stalled = pool.submit(token_login, node, ANN, ours.token(ANN, format="opaque"))
        wait_for(lambda: ours.requests() > before, 30, "the token is not introspected")
        expect("accepted", "another domain during a stall", node, EVE, theirs.token(EVE))
        ours.call("set", mode="down")
        check(stalled.result() == "temporary", f"a stalled introspection: {stalled.result()}")
    expect("accepted", "a cached key during an outage", node, ANN, ours.token(ANN))
    for protocol in PROTOCOLS:
        expect("temporary", f"an opaque token on {protocol} during an outage", node, ANN, ours.token(ANN, format="opaque"), protocol)
    check(node.metric('merlion_oidc_requests_total{kind="introspection",result="failed"}') >= 5, "failed requests are not counted")
    ours.call("set", mode="up")
    expect("accepted", "an opaque token after the outage", node, ANN, ours.token(ANN, format="opaque"))


def old_tokens_refused(node, provider, user, tokens):
    """The address has changed hands since the tokens were issued."""
    domain = user.split("@")[1]
    for token in tokens:
        explained = steps(node, domain, token, user)["token"]
        check("before the account got its address" in explained, explained)
    expect("refused", "a token of the address's last holder", node, user, tokens[-1])
    wait_for(lambda: steps(node, domain, provider.token(user), user)["token"].startswith("ok"), 30, "a new token is refused")
    expect("accepted", "a token of the address's new holder", node, user, provider.token(user))


def renamed_user(node, ours):
    cy = "cy@example.org"
    node.ctl("user", "add", cy, "--password-stdin", text=PASSWORD + "\n")
    token = ours.token(cy)
    expect("accepted", "a token right after user add", node, cy, token)
    node.ctl("user", "remove", cy, "--yes")
    node.ctl("user", "rename", BOB, cy)
    old_tokens_refused(node, ours, cy, [token])


def users_from_ldap(t, cluster, provider):
    """The directory supplies the users and disables them; the provider logs them in."""
    node, user = cluster.nodes[0], "dee@staff.example"
    node.ctl("domain", "add", "staff.example")
    node.ctl("oidc", "set", "staff.example", "--issuer", provider.issuer, "--audience", "mail", "--ca-file", cluster.ca,
             "--client-id", "merlion", "--client-secret-file", "-", text=CLIENT_SECRET + "\n")
    with Slapd(t.folder("slapd")) as ldap:
        for uid in ("dee", "fay"):
            ldap.add_user(uid, f"{uid}@staff.example", password=None)
        ldap.configure(node, "staff.example")
        node.ctl("directory", "sync", "staff.example")
        token = provider.token(user)
        expect("accepted", "a user from LDAP", node, user, token)
        ldap.disable("dee")
        node.ctl("directory", "sync", "staff.example")
        expect("refused", "a valid token of a user who is disabled in LDAP", node, user, token)
        old = [token, provider.token(user, format="opaque")]
        ldap.delete(ldap.dn("dee"))
        ldap.add_user("successor", user, password=None)
        node.ctl("directory", "sync", "staff.example", "--allow-removals", "1")
        old_tokens_refused(node, provider, user, old)
        check(ldap.binds() == 0, "a token has been sent to the directory")
    expect("accepted", "a user from LDAP while it is down", node, "fay@staff.example", provider.token("fay@staff.example"))
    node.ctl("oidc", "remove", "staff.example", "--yes")


def secret_is_kept(cluster, ours, backup):
    node = cluster.nodes[0]
    exported = node.ctl("export").stdout
    shown = [exported, node.ctl("oidc", "show", "example.org", "--json").stdout, node.ctl("audit").stdout]
    shown += [n.log_text() for n in cluster.nodes]
    check(not any(CLIENT_SECRET in text for text in shown), "the client secret is shown")
    node.ctl("oidc", "remove", "example.org", "--yes")
    expect("refused", "a token after oidc remove", node, ANN, ours.token(ANN))
    node.ctl("apply", "-", "--yes", "--restore-access", text=exported)
    node.ctl("cluster", "renew")
    node.ctl("domain", "rename", "example.org", "renamed.example")
    expect("accepted", "an opaque token after apply, renew and rename", node, "ann@renamed.example", ours.token(ANN, format="opaque"))
    node.ctl("backup", "run", backup, "--plain")
    for domain in ("renamed.example", "example.net"):
        node.ctl("oidc", "remove", domain, "--yes")
    wait_for(lambda: not any(map(offers_tokens, cluster.nodes)), 30, "OAUTHBEARER is still offered")


def run(t):
    package = package_folder()
    cluster = t.cluster(settings=["limits.password_cost=1"])
    node = cluster.nodes[0]
    ours, theirs = providers_start(t, package, 2, cluster)
    for domain in ("example.org", "example.net"):
        node.ctl("domain", "add", domain)
    node.ctl("domain", "alias", "add", "example.com", "example.org")
    for user in (ANN, BOB, EVE):
        node.ctl("user", "add", user, "--password-stdin", text=PASSWORD + "\n")
    configure(cluster, ours, theirs)
    t.say("configured")
    expiring = ours.token(BOB, lifetime=2)
    accepted_tokens(cluster, ours)
    t.say("JWTs and opaque tokens are accepted on all protocols")
    refused_tokens(cluster, ours, theirs)
    discovery_guard(node, ours, theirs)
    t.say("bad tokens and discovery documents are refused")
    withdrawn = rotation(node, ours)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        wait_for(lambda: "has expired" in steps(node, token=expiring)["token"], 30, "the token does not expire")
        late = [pool.submit(token_login, node, ANN, withdrawn), pool.submit(token_login, node, BOB, expiring)]
        check([login.result() for login in late] == ["refused"] * 2, "a withdrawn key or an expired token logs in")
    t.say("keys rotated")
    outage(node, ours, theirs)
    t.say("outage")
    bare_names(node, ours)
    address_in_userinfo(node, ours)
    unusable_replies(node, ours)
    backdated_tokens(node, ours)
    t.say("UserInfo and backdated tokens")
    renamed_user(node, ours)
    users_from_ldap(t, cluster, theirs)
    t.say("users from LDAP")
    backup = t.folder("backup")
    secret_is_kept(cluster, ours, backup)
    cluster.verify()
    node = restored_node(cluster, backup)
    wait_for(lambda: offers_tokens(node), 30, "OAUTHBEARER is not offered after a restore")
    for form in ("jwt", "opaque"):
        expect("accepted", f"{form} after a restore", node, "ann@renamed.example", ours.token(ANN, format=form))
