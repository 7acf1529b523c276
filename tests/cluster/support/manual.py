"""Commands from the manual, for scenarios that run them."""
import re

from support.cluster import check


def mailctl_lines(page: str, heading: str = "") -> list[str]:
    """The arguments of each mailctl example in the text of a page, or under one of its headings. There must be at least one."""
    text = page.split(f"## {heading}\n")[1].split("\n#")[0] if heading else page
    lines = re.findall(r"(?m)^    mailctl (.*)", text.replace("\\\n", ""))
    check(lines, f"the manual has no mailctl example under {heading or page.splitlines()[0]}")
    return lines
