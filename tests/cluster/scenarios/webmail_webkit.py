"""Webmail in WebKit, the engine of Safari and iPhones: the checks of webmail-firefox."""
from support.engines import WebKit
from support.webmail_engine import check_engine


def run(t):
    check_engine(t, WebKit)
