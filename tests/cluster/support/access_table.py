"""The table "When access ends" of the manual, made from the events that the scenario access-matrix tests."""
import re
from pathlib import Path

from support.access_matrix import CLUSTER_RESTORE, CONNECTIONS, LINKS, LOSSES, OAUTH, PROGRAMS, Loss
from support.cluster import TOP, check

PAGE = Path(TOP, "docs", "guide", "security.md")
COMMAND = "MERLION_UPDATE=1 tests/cluster/run access-matrix"
MARK = f"<!-- This table is generated. To rewrite it, run: {COMMAND} -->"
# For each column, the credentials of each variant. A cell names the variants only if they differ.
COLUMNS = {
    "Password, in mail clients": {"local": {"password", "cached password"},
                                  "directory": {"directory password", "cached directory password"}},
    "App password": {"": {"app password"}},
    "OAuth token": {"": OAUTH - CONNECTIONS},
    "Web login": {"local": {"web login"}, "directory": {"directory web login"}, "single sign-on": {"sso web login"}},
    "The user's link": {"": {"link"}},
    "Link that the user made": {"": {"link for another user", "link of a token"}},
    "Personal API token": {"": {"api token", "api token of a token"}},
    "Program's token that the user made": {"": PROGRAMS - LINKS},
}


def fate(loss: Loss, credential: str) -> str:
    if credential not in loss.stops:
        return "As in the backup" if loss is CLUSTER_RESTORE else "Stays"
    return "Paused" if credential in loss.paused else "Ends"


def cell(loss: Loss, variants: dict[str, set[str]]) -> str:
    if loss.users == "directory" and variants.get("") == {"link"}:
        return "Has none"
    fates: dict[str, list[str]] = {}
    for variant, credentials in variants.items():
        found = {fate(loss, credential) for credential in credentials}
        check(len(found) == 1, f"{loss.title}: one cell cannot describe {credentials}")
        if (loss.users, variant) != ("local", "directory"):
            fates.setdefault(found.pop(), []).append(variant)
    return "; ".join(word if len(fates) == 1 else f"{word} ({', '.join(names)})" for word, names in fates.items())


def page() -> str:
    """The page, with the table as it should be."""
    rows = [["Event", *COLUMNS], ["---"] * (len(COLUMNS) + 1)]
    rows += [[loss.title, *(cell(loss, variants) for variants in COLUMNS.values())]
             for loss in (*LOSSES.values(), CLUSTER_RESTORE) if loss.title]
    table = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    text, found = re.subn(re.escape(MARK) + r"\n\n(\|.*\n)+", lambda _: f"{MARK}\n\n{table}", PAGE.read_text())
    check(found == 1, f"{PAGE} lacks a table after {MARK}")
    return text
