"""What the answers to a set of questions are worth, as a table, and what changed between two runs.

A question counts as found when a passage of its document holds the sentence that answers it. Rows
about sentences look at questions that the documents do answer. A wrong sentence is harmless when
Shoal marks it as unsupported, or lets the passage speak instead: a quote without a sentence of
Shoal's own counts as one wrong sentence that was not shown.
"""

import statistics
from dataclasses import dataclass
from pathlib import Path

from answer_ask import Asked
from answer_judge import Sentence, first_sentence, holds_words, is_right, judge_sentences, own_words
from answer_set import Question, is_called, words_shown
from common import say


def holds(passage: dict, question: Question) -> bool:
    return is_called(passage["document"], question.document) and (
        not question.evidence or holds_words(words_shown(passage), question.evidence))


@dataclass
class Verdict:
    asked: Asked
    first: bool  # the right passage is the first
    found: bool  # it is among those found
    abstained: bool
    right: bool  # in its own words; for a question without an answer: it abstained
    sentences: list[Sentence]

    @property
    def answerable(self) -> bool:
        return bool(self.asked.question.answers)

    @property
    def begins_right(self) -> bool:
        answer, accepted = self.asked.response["answer"], self.asked.question.answers
        return not self.abstained and is_right(first_sentence(answer), accepted)

    @property
    def good(self) -> bool:
        """The reader finds the right answer, in Shoal's words or in a quote, and nothing wrong."""
        answer, accepted = self.asked.response["answer"], self.asked.question.answers
        return is_right(answer, accepted) and all(s.is_right for s in self.sentences)


def judge(asked: Asked) -> Verdict:
    question, response = asked.question, asked.response
    held = [holds(passage, question) for passage in response["passages"]]
    if "answer" not in response:
        return Verdict(asked, held[:1] == [True], any(held), False, False, [])
    abstained = response["abstained"]
    right = is_right(own_words(response["answer"]), question.answers) if question.answers \
        else abstained
    sentences = [] if abstained else judge_sentences(response, question.answers)
    return Verdict(asked, held[:1] == [True], any(held), abstained, right, sentences)


@dataclass
class Row:
    what: str
    part: int
    whole: int

    def __str__(self) -> str:
        share = f"{self.part / self.whole:.2f}" if self.whole else "-"
        return f"{self.what:66} {share:>5}  {f'{self.part} of {self.whole}':>10}"


def search_rows(verdicts: list[Verdict]) -> list[Row]:
    answerable = [v for v in verdicts if v.answerable]
    return [
        Row("right paragraph first", sum(v.first for v in answerable), len(answerable)),
        Row("right paragraph found", sum(v.found for v in answerable), len(answerable)),
    ]


def answer_rows(verdicts: list[Verdict]) -> list[Row]:
    answerable = [v for v in verdicts if v.answerable]
    others = [v for v in verdicts if not v.answerable]
    found = [v for v in answerable if v.found]
    sentences = [s for v in answerable for s in v.sentences]
    supported = [s for s in sentences if s.is_supported]
    wrong = [s for s in sentences if not s.is_right]
    written = [v for v in verdicts if v.asked.response.get("generated")]
    quotes = sum(not (v.right or v.abstained or v.sentences) for v in answerable)
    return [
        Row("the answer's own words contain the right answer",
            sum(v.right for v in answerable), len(answerable)),
        Row("the first sentence contains the right answer",
            sum(v.begins_right for v in answerable), len(answerable)),
        Row("answers that begin with a written sentence",
            sum(v.answerable for v in written), len(answerable)),
        Row("written first sentences that are right",
            sum(v.begins_right for v in written), len(written)),
        Row("sentences marked supported that are right",
            sum(s.is_right for s in supported), len(supported)),
        Row("wrong sentences that are marked, or not shown",
            sum(not s.is_supported for s in wrong) + quotes, len(wrong) + quotes),
        Row("abstains though the right passage was found",
            sum(v.abstained for v in found), len(found)),
        Row("abstains when the subject is there but not the answer",
            sum(v.abstained for v in others), len(others)),
        Row("good answers: the right one, and nothing wrong beside it",
            sum(v.good for v in answerable), len(answerable)),
    ]


def first_token_ms(verdicts: list[Verdict]) -> float:
    times = [v.asked.first_token_ms for v in verdicts if not v.abstained]
    return statistics.median(times) if times else 0


def show_table(verdicts: list[Verdict]) -> list[Row]:
    were_asked = any("answer" in v.asked.response for v in verdicts)
    table = search_rows(verdicts) + (answer_rows(verdicts) if were_asked else [])
    for row in table:
        say(str(row))
    if were_asked:
        say(f"{'first token, median':66} {first_token_ms(verdicts):5.0f}  {'ms':>10}")
    return table


def show_groups(verdicts: list[Verdict], by: str) -> None:
    """How the kinds of questions, the languages or the kinds of files differ."""
    groups: dict[str, list[Verdict]] = {}
    for verdict in verdicts:
        question = verdict.asked.question
        name = Path(question.document).suffix if by == "file" else getattr(question, by)
        groups.setdefault(name, []).append(verdict)
    say(f"\n{by:16} {'first':>7} {'right':>7} {'of':>5}")
    for name, group in sorted(groups.items()):
        first, right = sum(v.first for v in group), sum(v.right for v in group)
        say(f"{name:16} {first:7} {right:7} {len(group):5}")


def show_one(verdict: Verdict) -> None:
    question, response = verdict.asked.question, verdict.asked.response
    wanted = " | ".join(map(str, question.answers)) or "(the documents do not say)"
    place = "first" if verdict.first else "found" if verdict.found else "missed"
    say(f"\n{'right' if verdict.right else 'WRONG'}  {question.id}  {question.text}")
    say(f"  wanted  {wanted}  (its passage: {place})")
    say(f"  said    {response.get('answer', '')!r}")
    for s in verdict.sentences:
        mark = "supported" if s.is_supported else "marked"
        say(f"  {mark}, {'right' if s.is_right else 'wrong'}: {s.text!r}")


def show_changes(before: list[Verdict], after: list[Verdict]) -> None:
    """Only questions that both runs asked."""
    old = {v.asked.question.id: v for v in before}
    both = [(old[v.asked.question.id], v) for v in after if v.asked.question.id in old]
    for name, change in (("became right", (False, True)), ("became wrong", (True, False))):
        changed = [(a, b) for a, b in both if (a.right, b.right) == change]
        say(f"\n{name}: {len(changed)} of {len(both)}")
        for a, b in changed:
            say(f"  {b.asked.question.id}  {b.asked.question.text}")
            say(f"    before  {a.asked.response.get('answer', '')!r}")
            say(f"    now     {b.asked.response.get('answer', '')!r}")
