"""Draws how often answers of each confidence were right, as SVG."""

from __future__ import annotations

import math
import statistics

BINS = 8
LEFT, TOP, SIDE = 56, 16, 300


def x_of(share: float) -> float:
    return LEFT + SIDE * share


def y_of(share: float) -> float:
    return TOP + SIDE * (1 - share)


def line(x1: float, y1: float, x2: float, y2: float, colour: str) -> str:
    return (
        f'<line x1="{x_of(x1):.1f}" y1="{y_of(y1):.1f}" x2="{x_of(x2):.1f}" '
        f'y2="{y_of(y2):.1f}" stroke="{colour}"/>'
    )


def label(x: float, y: float, text: str, more: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="middle" {more}>{text}</text>'


def plot_confidence(answers: list[tuple[float, bool]]) -> str:
    """Each point stands for equally many answers, and its bar for two standard errors."""
    shapes = [f'<rect width="{LEFT + SIDE + 20}" height="{TOP + SIDE + 48}" fill="white"/>']
    for tick in (0, 0.25, 0.5, 0.75, 1):
        shapes += [
            line(tick, 0, tick, 1, "#eee"),
            line(0, tick, 1, tick, "#eee"),
            label(x_of(tick), y_of(0) + 16, f"{tick:g}"),
            label(LEFT - 18, y_of(tick) + 4, f"{tick:g}"),
        ]
    shapes += [
        line(0, 0, 1, 1, "#999"),
        label(x_of(0.5), y_of(0) + 38, f"confidence of {len(answers)} answers"),
        label(-y_of(0.5), 14, "share that is right", 'transform="rotate(-90)"'),
    ]
    ordered = sorted(answers)
    for i in range(BINS):
        own = ordered[i * len(ordered) // BINS : (i + 1) * len(ordered) // BINS]
        confidence = statistics.fmean(c for c, _ in own)
        right = statistics.fmean(r for _, r in own)
        error = 2 * math.sqrt(right * (1 - right) / len(own))
        shapes += [
            line(confidence, max(0, right - error), confidence, min(1, right + error), "#1f6feb"),
            f'<circle cx="{x_of(confidence):.1f}" cy="{y_of(right):.1f}" r="4" fill="#1f6feb"/>',
        ]
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{LEFT + SIDE + 20}" '
        f'height="{TOP + SIDE + 48}" font-family="sans-serif" font-size="12">\n'
        + "\n".join(shapes)
        + "\n</svg>\n"
    )
