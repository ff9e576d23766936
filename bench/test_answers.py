#!/usr/bin/env python3
"""The rules that judge answers, and the questions in answers/: each must have an accepted answer in
the sentence that it names as its evidence. Needs no server and takes a moment."""

import json
import subprocess
import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path

import blind_answers
from answer_documents import LISTED
from answer_judge import first_sentence, is_right, judge_sentences, own_words, words_of
from answer_set import QUESTIONS, Question, alternatives, check_question
from common import ROOT, read_json_lines

RIGHT = [
    ("It happened on 18 May 1756.", "May 18, 1756"),
    ("Es war der 18. Mai 1756.", "1756-05-18"),
    ("Released 5/18/1756", "18/05/1756"),
    ("About 1,160,000 square miles", "1160000"),
    ("It holds 1.2 million rows.", "1,200,000"),
    ("He had 4 interceptions.", "four"),
    ("Twenty-five people came.", "25"),
    ("Es sind 5,3 Prozent.", "5.3%"),
    ("The capital is Yaounde.", "Yaoundé"),
    ("Run `apt-get update` first.", "apt-get update"),
    ("It was the Montreal Protocol", "the Montreal protocol"),
    ("自動的に削除します。", "削除"),
    ("It was believed to disadvantage applicants with a low income.",
     "believed to disadvantage low-income applicants"),
]
WRONG = [
    ("It was in 2017.", "17"),
    ("Version 3.11.2", "3.11"),
    ("It opens at 16:30.", "6"),
    ("The 19th of May 1756", "May 18, 1756"),
    ("1.5 million", "15"),
    ("the cell's border", "s"),
    ("Everyone knows it.", "no"),
]


def response(answer: str, sentences: list[tuple[str, bool]]) -> dict:
    passage = {"text": "The harbour opens at six. Boats need a pilot."}
    return {"answer": answer, "passages": [passage],
            "sentences": [{"text": text, "supported": supported} for text, supported in sentences]}


class Judge(unittest.TestCase):
    def test_answers_are_right_in_many_forms(self) -> None:
        for text, accepted in RIGHT:
            self.assertTrue(is_right(text, [accepted]), (words_of(text), words_of(accepted)))

    def test_what_only_looks_alike_is_wrong(self) -> None:
        for text, accepted in WRONG:
            self.assertFalse(is_right(text, [accepted]), (words_of(text), words_of(accepted)))

    def test_of_a_list_everything_has_to_be_said(self) -> None:
        self.assertTrue(is_right("EPUB, and also PDF", [["EPUB", "PDF"]]))
        self.assertFalse(is_right("EPUB", [["EPUB", "PDF"]]))

    def test_either_name_will_do(self) -> None:
        for said in ("ctDNA", "cpDNA"):
            self.assertTrue(is_right(said, [*alternatives("ctDNA, or cpDNA")]), said)
        self.assertTrue(is_right("ENR counts them.", [*alternatives("News-Record (ENR)")]))

    def test_the_first_sentence_stands_by_itself(self) -> None:
        for first in ("Dr. J. Berg paid 4.5 euros.", "The documents say:\n\nIt is open."):
            self.assertEqual(first_sentence(f"{first} It shuts at six."), first)
        self.assertEqual(first_sentence('In the U.S.\n\nThe documents say: "No."'), "In the U.S.")

    def test_a_quote_is_none_of_the_own_words(self) -> None:
        said = 'It is open.\n\nThe documents say: "The harbour opens at six."'
        self.assertEqual(own_words(said), "It is open.")
        self.assertEqual(own_words('The documents say: "Six."'), "")
        self.assertEqual(own_words("Do this.\n\nThe documents say:\n\n- one\n\n- two"), "Do this.")

    def test_a_sentence_is_right_beside_the_answer_if_the_passage_says_it(self) -> None:
        first, second, third = "It opens at six.", "Boats need a pilot.", "Boats need a licence."
        said = response(f"{first} {second} {third}",
                        [(first, True), (second, True), (third, False)])
        self.assertEqual([s.is_right for s in judge_sentences(said, ["six"])], [True, True, False])
        alone = response(second, [(second, True)])
        self.assertEqual([s.is_right for s in judge_sentences(alone, ["six"])], [False])


class Questions(unittest.TestCase):
    def setUp(self) -> None:
        self.everyday = [Question(**line) for line in read_json_lines(QUESTIONS / "everyday.jsonl")]
        self.shoal = [Question(**line) for line in read_json_lines(QUESTIONS / "shoal.jsonl")]

    def test_the_evidence_has_the_answer(self) -> None:
        for question in self.everyday + self.shoal:
            self.assertEqual(check_question(question, question.evidence), "", question.id)

    def test_a_question_is_refused_if_its_document_does_not_say_it(self) -> None:
        question = self.everyday[0]
        self.assertIn("does not say", check_question(question, "Something else."))
        question.answers = ["nobody says that"]
        self.assertIn("has no accepted answer", check_question(question, question.evidence))

    def test_the_set_is_as_wide_as_the_docs_say(self) -> None:
        questions = self.everyday
        listed = {line["name"]: line for line in read_json_lines(LISTED)}
        self.assertEqual({q.document for q in questions}, set(listed))
        self.assertEqual(max(Counter(q.id for q in questions).values()), 1)
        self.assertGreaterEqual(len(questions), 300)
        self.assertGreaterEqual(len({name.rsplit(".", 1)[1] for name in listed}), 8)
        self.assertGreaterEqual(len({line["language"] for line in listed.values()}), 4)
        halves = Counter(q.half for q in questions)
        self.assertLessEqual(abs(halves["tune"] - halves["judge"]), 2, halves)


class BlindJudging(unittest.TestCase):
    def test_the_sheet_hides_the_runs_and_its_labels_find_them_again(self) -> None:
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        work = Path(scratch.name)
        command = [sys.executable, blind_answers.__file__, str(work)]
        (work / "runs").mkdir()
        replies = {"alpha": "Three days.\n    written by alpha at home\n",
                   "beta": "The documents do not say."}
        for run, reply in replies.items():
            (work / f"runs/{run}.jsonl").write_text(json.dumps({"id": "code-1", "reply": reply}))
        subprocess.check_call([*command, "sheet", "--set", "tuning"])
        sheet = (work / "sheet.md").read_text()
        self.assertNotRegex(sheet, "alpha|beta")
        (work / "labels.txt").write_text("".join(
            f"{shown.split()[0]} {'right' if 'Three' in shown else 'misleading'}\n"
            for shown in sheet.split("### ")[1:]))
        table = subprocess.check_output([*command, "score", "--set", "tuning"], text=True)
        self.assertIn("| alpha | all | 1.00 of 1 | 1.00 of 1 | 0.00 of 1 | 0.00 of 1 |", table)
        self.assertIn("| beta | all | 0.00 of 1 | 0.00 of 1 | 1.00 of 1 | 1.00 of 1 |", table)

    def test_a_finished_run_is_counted_without_a_server(self) -> None:
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        work = Path(scratch.name)
        (work / "facts").mkdir()
        texts = {"hits-1": "It needs Go.", "hits-3": "It **requires**\n `go` 1.11 now.",
                 "context-1000": None}
        (work / "facts/old.jsonl").write_text(json.dumps({"id": "code-1", "texts": texts}))
        table = subprocess.check_output(
            [sys.executable, blind_answers.__file__, str(work), "facts", "old", "--set", "tuning",
             "--folders", "code", "--every", "100", "--columns", *texts], text=True)
        self.assertEqual(table.splitlines()[2:], [
            "| small | 1 | hits-1 | 0.00 | 3 |",
            "| small | 1 | hits-3 | 1.00 | 8 |",
            "| small | 0 | context-1000 | not in this build | |"])

    def test_a_fifth_have_no_answer_and_the_others_have_a_fact(self) -> None:
        for name, count in (("tuning", 120), ("blind", 150)):
            questions = read_json_lines(ROOT / "bench/answers" / name / "questions.jsonl")
            answerable = [q for q in questions if q["reference"]]
            self.assertEqual(len({q["id"] for q in questions}), count)
            self.assertEqual(len(answerable), count * 4 // 5)
            for question in answerable:
                self.assertFalse(blind_answers.has_fact(question, ""), question["id"])


if __name__ == "__main__":
    unittest.main()
