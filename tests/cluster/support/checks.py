"""Assertions that scenarios of any subject use."""
from support.cluster import Failure, check
from support.jmap import MethodError
from support.mail import ImapNo, Refused, Uncertain


def same(actual, expected, what):
    check(actual == expected, f"{what}: {actual!r:.1500} instead of {expected!r:.1500}")


def raises(text, action, *args, **options):
    """The action must be refused, with this text in the error."""
    try:
        result = action(*args, **options)
    except (Failure, ImapNo, MethodError, Refused, Uncertain) as e:
        check(text in str(e), f"{args}: expected {text!r}, got {e}")
    else:
        raise Failure(f"{args}: expected {text!r}, got {result}")


def equal(found, expected):
    check(found == expected, f"{found!r:.2000} instead of {expected!r:.2000}")
