"""What a user does in the console, as steps for test_screens.py."""

from __future__ import annotations

import pathlib

import pytest
from playwright.sync_api import Locator, Page, expect


def settle(page: Page) -> None:
    expect(page.locator("main[data-screen]")).to_be_visible()
    expect(page.locator(".waiting, [aria-busy]")).to_have_count(0)


def button(within: Page | Locator, name: str) -> Locator:
    return within.get_by_role("button", name=name, exact=True)


def follow(page: Page, *names: str) -> None:
    for name in names:
        page.get_by_role("link", name=name, exact=True).click()
        settle(page)


def come_back(page: Page) -> None:
    """Returns from another window, upon which all views look at the server."""
    page.evaluate("dispatchEvent(new Event('focus'))")


def confirm(page: Page, verb: str) -> None:
    button(page.get_by_role("dialog"), verb).click()


def ask(page: Page, question: str) -> Locator:
    page.get_by_label("Question").fill(question)
    page.keyboard.press("Enter")
    settle(page)
    return page.locator(".reply").last


def tab_to(page: Page, target: Locator, key: str = "Tab") -> None:
    expect(target).to_be_visible()
    for _ in range(40):
        if target.evaluate("element => element === document.activeElement"):
            return
        page.keyboard.press(key)
    pytest.fail(f"{key} does not reach {target}")


def choose(page: Page, name: str, path: pathlib.Path) -> None:
    with page.expect_file_chooser() as chooser:
        button(page, name).press("Enter")
    chooser.value.set_files(path)


def drop(page: Page, path: pathlib.Path) -> None:
    """Drags as the desktop does, so that the page gets a folder's entries."""
    zone = page.locator(".drop").bounding_box()
    assert zone
    session = page.context.new_cdp_session(page)
    for step in ("dragEnter", "dragOver", "drop"):
        session.send("Input.dispatchDragEvent", {
            "type": step, "x": zone["x"] + 20, "y": zone["y"] + 20,
            "data": {"items": [], "files": [str(path)], "dragOperationsMask": 1}})


def add_filter(page: Page, field: str, condition: str, value: str) -> None:
    button(page, "Filter").click()
    page.get_by_role("dialog").get_by_label("Field").fill(field)
    page.get_by_label("Condition").select_option(label=condition)
    page.get_by_label("Value").fill(value)
    confirm(page, "Add")
    expect(page.get_by_role("dialog")).to_have_count(0)
    settle(page)


def walk(page: Page, question: str) -> str:
    """Goes through all screens about a collection, and returns all the text that they had."""
    texts = []

    def look() -> None:
        settle(page)
        texts.append(page.locator("body").text_content())

    look()
    ask(page, question).locator(".source").first.click()
    look()
    follow(page, "Documents")
    page.locator("td .link").first.click()
    look()
    follow(page, "Search")
    page.get_by_label("Search for").fill(question)
    page.keyboard.press("Enter")
    look()
    follow(page, "Compare")
    look()
    follow(page, "Points")
    page.get_by_text("Payload and vectors").first.click()
    expect(page.locator("pre")).to_be_visible()
    look()
    follow(page, "Map")
    page.locator(".map").press("ArrowLeft")
    look()
    follow(page, "Operate")
    for tab in page.locator(".tabs a").all_inner_texts():
        follow(page, tab)
        look()
    return "\n".join(map(str, texts))
