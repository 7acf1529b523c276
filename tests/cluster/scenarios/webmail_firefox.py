"""Webmail in Firefox: the core of organizing and writing, formatting, hostile mail, and a meeting through a failover."""
from support.engines import Firefox
from support.webmail_engine import check_engine


def run(t):
    check_engine(t, Firefox)
