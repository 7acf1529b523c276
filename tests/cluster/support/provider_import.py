"""Imports from the provider mocks (providers.py), with a user and a provider for each case."""
import imaplib
import json
import os
from concurrent.futures import ThreadPoolExecutor

from support.cluster import PASSWORD, check
from support.mail_import import add_user
from support.providers import snapshot


class Move:
    """One user, and a provider of their own."""

    def __init__(self, t, node, name, provider):
        self.node, self.provider, self.user = node, provider, add_user(node, name)
        self.path = os.path.join(t.folder(name), "credentials")
        self.write(json.dumps(provider.credentials()))

    def write(self, credentials):
        with open(self.path, "w") as f:
            f.write(credentials)

    def words(self):
        return ["import", self.provider.url, "--oauth", self.path, "--json", "--progress"]

    def run(self, *words, status=0, **fields):
        r = self.node.ctl(*self.words(), "--user", self.user, *words, ok=False)
        said = json.loads(r.stdout or "{}")
        check(r.returncode == status and all(said["users"][0][key] == value for key, value in fields.items()),
              f"{self.user} {words}: wanted {status} and {fields}, got {r.returncode}: {r.stdout[:3000]} {r.stderr[-300:]}")
        return said

    def stored(self):
        with imaplib.IMAP4_SSL(self.node.host, self.node.port["imaps"]) as client:
            client.login(self.user, PASSWORD)
            return snapshot(client)

    def expect(self, wanted=None):
        wanted, found = wanted or self.provider.expected(self.user), self.stored()
        for name in {*wanted, *found}:
            check(found.get(name) == wanted.get(name), f"{self.user}, {name}: {found.get(name)} instead of {wanted.get(name)}"[:3000])


def run_cases(t, node, cases):
    def run_case(number):
        case, kind, *arguments = cases[number]
        with kind() as provider:
            case(Move(t, node, f"{case.__name__}{number}", provider), provider, *arguments)
            check(not provider.violations, f"{case.__name__}: {provider.violations}")
    with ThreadPoolExecutor(4) as pool:
        failures = [f.exception() for f in [pool.submit(run_case, number) for number in range(len(cases))]]
    check(not any(failures), "\n".join(f"{case[0].__name__}: {failure!r}" for case, failure in zip(cases, failures) if failure))
    t.say(f"{len(cases)} cases")
