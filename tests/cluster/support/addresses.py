"""Addresses on which a scenario and the support modules that it uses must agree."""

ANN, BOB, CAT, DEE, EVE = (f"{name}@example.org" for name in ("ann", "bob", "cat", "dee", "eve"))
TEAM, ARCHIVE = "team@example.org", "archive@example.org"
SENDER = "alarm@elsewhere.example"
