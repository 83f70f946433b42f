"""The judge gives credit only for the cause, and counts every green: python3 -m unittest benches.incidents.test_judge"""

import unittest
from dataclasses import replace

from .judge import Grade, Run
from .libraries import PGWAKE
from .report import grade_rows
from .scenario import Scenario, Truth
from .statements import View, from_check

TRUTH = Truth(causes=("no-worker",), symptoms=("nothing-starts",), told_after=5, why="", needs_past=True)


def checked(exit_code: int, line: str, culprit: str = "", keeps_past: bool = True) -> Run:
    scenario = Scenario(lambda _stage: None, replace(PGWAKE, keeps_past=keeps_past), TRUTH)
    run = Run(scenario, fault_at=0, culprit=culprit)
    run.timelines[View.CHECK].append(from_check(exit_code, f"{line} | jobs_ready=3", at=100, workers=1))
    return run


class Check(unittest.TestCase):
    def test_its_grade_follows_from_the_findings_in_its_line(self) -> None:
        for exit_code, line, grade in [
            (2, "PGWAKE CRITICAL - jobs: no worker alive, 3 jobs wait", Grade.RIGHT),
            (2, "PGWAKE CRITICAL - jobs: probably no worker, it left; as a result, no job starts", Grade.RIGHT),
            (1, "PGWAKE WARNING - jobs: no job starts, 3 jobs wait", Grade.VAGUE),
            (1, "PGWAKE WARNING - jobs ready is 900", Grade.VAGUE),
            (1, "PGWAKE WARNING - jobs: probably no worker serves these jobs, mail", Grade.WRONG),
            (2, "PGWAKE CRITICAL - jobs: table locked, by pid 7", Grade.WRONG),
            (0, "PGWAKE OK - jobs: no worker alive, 3 jobs wait (pending)", Grade.RIGHT),
            (0, "PGWAKE OK - jobs: no job starts, 3 jobs wait (pending)", Grade.VAGUE),
            (0, "PGWAKE OK - jobs: jobs fail, 2 of 3 (pending)", Grade.FALSE_GREEN),
            (3, "PGWAKE UNKNOWN - no answer within 10 s", Grade.SILENT),
        ]:
            with self.subTest(line):
                self.assertEqual(checked(exit_code, line).grade(View.CHECK), grade)

    def test_it_must_name_the_culprit(self) -> None:
        line = "PGWAKE CRITICAL - jobs: no worker alive, the last was w-1"
        self.assertEqual(checked(2, line, culprit="w-1").grade(View.CHECK), Grade.RIGHT)
        self.assertEqual(checked(2, line, culprit="w-2").grade(View.CHECK), Grade.VAGUE)

    def test_every_green_counts(self) -> None:
        runs = [
            checked(0, "PGWAKE OK - jobs: 0 ready"),
            checked(0, "PGWAKE OK - jobs: 0 ready", keeps_past=False),
            checked(0, "PGWAKE OK - jobs: 0 ready, saw no job start"),
        ]
        column = 1 + list(View).index(View.CHECK)
        counts = {row[0]: row[column] for row in grade_rows("faults", runs)}
        self.assertEqual(counts[Grade.FALSE_GREEN], "3")
        self.assertEqual(counts["of these: no trace in the table"], "1")
        self.assertEqual(counts["of these: said that it saw no job start"], "1")
