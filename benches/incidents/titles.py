"""Finds the findings that a line of `check` names. The line has their titles, which come from pgwake's source."""

import re
from functools import cache
from itertools import chain
from pathlib import Path

FINDINGS = Path(__file__).parents[2] / "src/diagnosis/findings"
NAME = re.compile(r'^    name: "([^"]+)"', re.MULTILINE)
#: A finding's usual title, and those for its special cases.
TITLE = re.compile(r'\btitle(?:: | = )[^"\n]*"([^"]+)"')
TWO_TITLES = re.compile(r'\btitle =\s+if [^{;]*\{ "([^"]+)" \} else \{ "([^"]+)" \}')
WORDS = FINDINGS.with_name("words") / "mod.rs"
TITLE_OF_CAUSE = re.compile(r'Blame::.* => Some\("([^"]+)"\)')
#: A cause gives its title to whichever finding leads. These findings state the same.
TITLES_OF_CAUSES = {
    "jobs are stuck behind one type": "job-runs-long",
    "no job succeeds": "stopped",
    "no worker serves one queue": "type-waits",
    "one queue stands still": "type-waits",
}


@cache
def names_by_title() -> dict[str, str]:
    names = {}
    for file in sorted(FINDINGS.glob("*.rs")):
        source = file.read_text()
        if name := NAME.search(source):
            for title in chain(TITLE.findall(source), *TWO_TITLES.findall(source)):
                names[title] = name[1]
    assert names, f"no finding in {FINDINGS}"
    titles_of_causes = set(TITLE_OF_CAUSE.findall(WORDS.read_text()))
    differing = (titles_of_causes - names.keys()) ^ TITLES_OF_CAUSES.keys()
    assert not differing, f"TITLES_OF_CAUSES and {WORDS} differ in {differing}"
    return names | TITLES_OF_CAUSES


def findings_in(line: str) -> tuple[str, ...]:
    """In the order of the line. A title follows its queue, or another title."""
    names = names_by_title()
    longest_first = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    pattern = rf"(?:: | and )({longest_first})(?=$|[,;]| \(| and )"
    return tuple(dict.fromkeys(names[title] for title in re.findall(pattern, line)))
