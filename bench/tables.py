"""Markdown tables that bench/run collects and prints at its end, for docs/benchmarks.md."""
from typing import Optional, Sequence


def number(value: Optional[float], decimals: int = 0) -> str:
    """A dash stands for a figure that was not measured."""
    return "–" if value is None else f"{value:,.{decimals}f}"


def ratio(above: Optional[float], below: Optional[float]) -> str:
    return number(above / below if above and below else None, 2)


class Tables:
    def __init__(self) -> None:
        self.lines: dict[str, list[str]] = {}

    def add(self, title: str, header: Sequence[str], row: Sequence[str], labels: int = 1) -> None:
        """Adds a row to the table with this title. The first `labels` columns are aligned left, the others right."""
        rule = ["---"] * labels + ["---:"] * (len(header) - labels)
        lines = self.lines.setdefault(title, [self.line(header), self.line(rule)])
        lines.append(self.line(row))

    @staticmethod
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(cells) + " |"

    def text(self) -> str:
        return "".join(f"\n## {title}\n\n" + "\n".join(lines) + "\n" for title, lines in self.lines.items())
