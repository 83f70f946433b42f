"""The judge gives credit only for the cause, and counts every green: python3 -m unittest benches.incidents.test_judge"""

import tempfile
import unittest
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from .alarm_report import alarm_rows
from .day_report import DAY_VIEWS, by_hand
from .figures import AGE, find_untrue_figures
from .judge import Grade, Run
from .ledger import Ledger, Wait
from .libraries import PGWAKE
from .report import Scorecard, grade_rows
from .scenario import Scenario, Truth
from .statements import Figure, Statement, View, from_check
from .titles import names_by_title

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
            (2, "PGWAKE CRITICAL - jobs: probably no worker, it left", Grade.RIGHT),
            (1, "PGWAKE WARNING - jobs: workers hung or gone, their sessions ended", Grade.RIGHT),
            (1, "PGWAKE WARNING - jobs: no job starts, 3 jobs wait", Grade.VAGUE),
            (1, "PGWAKE WARNING - jobs ready is 900", Grade.VAGUE),
            (1, "PGWAKE WARNING - jobs: probably no worker serves these jobs, mail", Grade.WRONG),
            (1, "PGWAKE WARNING - jobs: no worker serves one queue, 3 jobs wait", Grade.WRONG),
            (2, "PGWAKE CRITICAL - jobs: table locked, by pid 7", Grade.WRONG),
            (0, "PGWAKE OK - jobs: no worker alive, 3 jobs wait (pending)", Grade.HINT),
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


OK = Statement(0, "ok", (), "", workers=1)
UNKNOWN = replace(OK, level="unknown")
ALARM = replace(OK, level="warning", names=("no-worker",))
HINT = replace(OK, level="pending", pending=("no-worker",))
EVERY_HINT = replace(HINT, pending=tuple(set(names_by_title().values())))


def watched(program: Callable[[int], Statement], truth: Truth | None = TRUTH) -> Run:
    """A program that's asked for an hour. A fault begins at second 0."""
    run = Run(Scenario(lambda _stage: None, PGWAKE, truth), fault_at=0 if truth else None)
    for view in (View.WATCHER, View.METRICS):
        run.timelines[view] = [replace(program(at), at=at) for at in range(-20, 3600, 4)]
    return run


def scraped(program: Callable[[int], Statement], truth: Truth | None = TRUTH) -> Grade:
    return watched(program, truth).grade(View.METRICS)


def alarming_after(seconds: int) -> Run:
    return watched(lambda at: OK if at < 8 else HINT if at < seconds else ALARM)


class Alarms(unittest.TestCase):
    def test_only_an_alarm_is_in_time(self) -> None:
        # pgwake polls every 30 s, so its alarm is due after 90 s.
        for alarm_at, is_in_time in [(60, True), (104, True), (108, False), (4000, False)]:
            self.assertEqual(alarming_after(alarm_at).is_in_time(View.WATCHER), is_in_time, alarm_at)

    def test_they_are_counted_beside_the_baseline(self) -> None:
        symptom = replace(ALARM, names=("nothing-starts",))
        runs = [
            alarming_after(80),
            watched(lambda at: OK if at < 100 else symptom),
            watched(lambda at: OK if at < 8 else HINT),
            watched(lambda at: ALARM if 60 <= at < 3500 else OK),
        ]
        for run in runs[:3]:
            run.waits = [Wait(2, 4000)]
        rows = {row[0]: row[1:] for row in alarm_rows(runs)}
        self.assertEqual(rows[View.WATCHER], ["1", "1", "2", "90 s"])
        self.assertEqual(rows["by hand"], ["0", "3", "1", "64 s"])


class StupidPrograms(unittest.TestCase):
    def test_a_sensible_one_passes(self) -> None:
        self.assertEqual(scraped(lambda at: OK if at < 8 else HINT if at < 60 else ALARM), Grade.RIGHT)
        self.assertEqual(scraped(lambda _at: OK, truth=None), Grade.RIGHT)

    def test_a_hint_is_no_alarm(self) -> None:
        self.assertEqual(scraped(lambda at: OK if at < 8 else HINT), Grade.HINT)

    def test_a_constant_page_fails(self) -> None:
        self.assertEqual(scraped(lambda _at: EVERY_HINT), Grade.VAGUE)
        self.assertEqual(scraped(lambda _at: EVERY_HINT, truth=None), Grade.VAGUE)
        self.assertEqual(scraped(lambda _at: HINT), Grade.VAGUE)
        self.assertEqual(scraped(lambda _at: ALARM), Grade.WRONG)

    def test_listing_every_finding_names_none(self) -> None:
        self.assertEqual(scraped(lambda at: OK if at < 8 else EVERY_HINT), Grade.VAGUE)

    def test_four_right_seconds_are_not_enough(self) -> None:
        self.assertEqual(scraped(lambda at: OK if at < 8 else ALARM if at <= 12 else UNKNOWN), Grade.VAGUE)

    def test_a_page_by_the_clock_has_the_wrong_name(self) -> None:
        for name, passes in [("no-worker", True), ("table-missing", False)]:
            run = Run(Scenario(lambda _stage: None, PGWAKE, None, is_day=True), fault_at=1000)
            page = replace(OK, level="critical", names=(name,))
            for view in DAY_VIEWS:
                run.timelines[view] = [replace(OK if at < 1300 else page, at=at) for at in range(0, 1400, 10)]
            self.assertEqual(Scorecard([run], {}).meets_goals, passes, name)

    def test_changing_false_hints_fail(self) -> None:
        other = replace(HINT, pending=("failing",))
        self.assertEqual(scraped(lambda at: HINT if at % 8 else other, truth=None), Grade.VAGUE)

    def test_an_age_of_zero_is_untrue_while_jobs_wait(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "ledger")
            file.write_text("".join(f"{second} added job-{second}\n" for second in range(60)))
            for share, untrue in [(1, 0), (0, 1)]:
                said = [replace(OK, at=at, figures={AGE: Figure(at * share, "exact", at)}) for at in range(60)]
                self.assertEqual(len(find_untrue_figures(said, Ledger(file, copies=0))), untrue)

    def test_only_the_ledger_makes_a_job_late(self) -> None:
        said = replace(ALARM, at=400, figures={AGE: Figure(400, "exact", 400)})
        for later_lines, grade, baseline in [
            ("1 began 7\n2 failed 7\n410 began 7\n", Grade.WRONG, "ok"),
            ("100 began 7\n", Grade.WRONG, "ok"),
            ("390 began 7\n", Grade.RIGHT, "ok"),
            ("", Grade.RIGHT, "critical"),
        ]:
            with self.subTest(later_lines), tempfile.TemporaryDirectory() as folder:
                file = Path(folder, "ledger")
                file.write_text(f"0 added 7\n{later_lines}")
                run = Run(Scenario(lambda _stage: None, PGWAKE, None, is_day=True))
                run.waits = Ledger(file, copies=0).waits()
                run.timelines[View.WATCHER].append(said)
                self.assertEqual(run.grade(View.WATCHER), grade)
                self.assertEqual(by_hand(run)[0].level, baseline)
