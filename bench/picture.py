"""A bar chart as SVG, for light and dark pages."""

import dataclasses
import html
from typing import Mapping, Sequence

WIDTH, MARGIN, LABELS = 860, 14, 196
VALUE = 48  # the room for a number after the longest bar
BAR, ROW, HEADING = 12, 32, 26
NOTE = "Shorter is better. Each column has its own scale."
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 15px; font-weight: 600 }
.heading { font-weight: 600 }
.value { font-size: 11px }
.page { fill: #ffffff }
.rule { stroke: #d1d9e0 }
.ours { fill: #0969da }
.other { fill: #6e7781 }
.first { opacity: 0.45 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .page { fill: #0d1117 }
  .rule { stroke: #3d444d }
  .ours { fill: #4493f8 }
  .other { fill: #9198a1 }
}"""


@dataclasses.dataclass(frozen=True)
class Row:
    label: str
    is_ours: bool
    pairs: Sequence[tuple[float, float]]  # one for each column


def _text(x: float, y: float, kind: str, words: str) -> str:
    return f'<text class="{kind}" x="{x:.0f}" y="{y:.0f}">{html.escape(words)}</text>'


def _bar(x: float, y: float, kind: str, width: float) -> str:
    return (f'<rect class="{kind}" x="{x:.0f}" y="{y:.0f}" width="{max(width, 2):.1f}" '
            f'height="{BAR - 1}"/>')


def paired_bars(title: str, legend: tuple[str, str], columns: Sequence[str],
                groups: Mapping[str, Sequence[Row]]) -> str:
    """Each row has two bars in each column, which `legend` names. A column has its own linear
    scale."""
    column_width = (WIDTH - LABELS - MARGIN) / len(columns)
    lefts = [LABELS + number * column_width for number in range(len(columns))]
    longest = [max(max(row.pairs[number]) for rows in groups.values() for row in rows)
               for number in range(len(columns))]
    shades = (" first", "")
    parts = [_text(MARGIN, 26, "title", title)]
    for x, shade, words in zip((MARGIN, MARGIN + 210), shades, legend):
        parts += [_bar(x, 39, "other" + shade, 18), _text(x + 24, 49, "label", words)]
    parts.append(_text(MARGIN + 440, 49, "label", NOTE))
    parts += [_text(left, 78, "heading", name) for left, name in zip(lefts, columns)]
    y = 86
    for name, rows in groups.items():
        parts += [f'<path class="rule" d="M{MARGIN} {y}.5H{WIDTH - MARGIN}"/>',
                  _text(MARGIN, y + 18, "heading", name)]
        y += HEADING
        for row in rows:
            parts.append(_text(MARGIN, y + BAR + 4, "label", row.label))
            for left, most, pair in zip(lefts, longest, row.pairs):
                for top, shade, value in zip((y, y + BAR), shades, pair):
                    width = (column_width - VALUE) * value / most
                    parts += [_bar(left, top, ("ours" if row.is_ours else "other") + shade, width),
                              _text(left + max(width, 2) + 4, top + BAR - 2, "value",
                                    f"{value:.2f}" if value < 1 else f"{value:.1f}")]
            y += ROW
    height = y + 4
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" '
            f'width="{WIDTH}" height="{height}" role="img">\n'
            f"<title>{html.escape(title)}</title>\n<style>{STYLE}\n</style>\n"
            f'<rect class="page" width="{WIDTH}" height="{height}"/>\n'
            + "\n".join(parts) + "\n</svg>\n")
