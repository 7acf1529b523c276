"""Tries a limit at its value and one beyond. An attempt returns None if it is accepted, and otherwise the refusal."""
from support.checks import same
from support.cluster import PASSWORD, Failure, check
from support.dns import Dns
from support.mail import ImapNo, Refused


def node_with_users(t, count, settings=()):
    dns = Dns({})
    t.cleanups.append(dns.end)
    cluster = t.cluster(nodes=1, settings=[f"queue.resolvers={dns.address}", "limits.password_cost=1", *settings])
    cluster.add_many_users(count, PASSWORD)
    return cluster.nodes[0], [f"u{i + 1}@example.sg" for i in range(count)]


def boundary(what, limit, attempt, refusal):
    same(attempt(limit), None, f"{what}, {limit}")
    answer = str(attempt(limit + 1))
    check(refusal in answer, f"{what}, {limit + 1}: {answer:.400} instead of {refusal}")


def refusal(action, *args, **options):
    """What a client of any protocol raises, or the SetErrors of a JMAP result."""
    try:
        result = action(*args, **options)
    except (Failure, ImapNo, Refused) as error:
        return str(error)
    return next(filter(None, map(result.get, ("notCreated", "notUpdated", "notDestroyed"))), None) if isinstance(result, dict) else None


def mail(name, size=200, head=""):
    """Exactly `size` bytes, if the header leaves room."""
    start = f"{head}From: u1@example.sg\r\nSubject: {name}\r\n\r\n".encode()
    lines, rest = divmod(max(size - len(start) - 2, 0), 78)
    return start + (b"x" * 76 + b"\r\n") * lines + b"x" * rest + b"\r\n"
