"""The web console in Chromium, with the actions of its user. With EDDY_PICTURES=FOLDER, `snapshot` saves pictures."""

import json
import os

from browser import Page
from harness import HTTP

PICTURES = os.environ.get("EDDY_PICTURES")


def origin(node):
    return f"http://{node.address}:{HTTP}"


def selected(selector):
    return f"document.querySelector({json.dumps(selector)})"


class Console(Page):
    def __init__(self, address, **how):
        super().__init__(**how)
        try:
            self.open(address)
            self.wait_for_nodes()
        except BaseException:
            self.close()
            raise

    def wait_for_nodes(self):
        self.wait(f"!window.isReplaced && {selected('#members tr')}", "the nodes")

    def reload(self):
        self.run("window.isReplaced = true")
        self.send("Page.reload")
        self.wait_for_nodes()

    def shows(self, selector, text):
        try:
            self.wait(f"{selected(selector)}?.innerText.includes({json.dumps(text)})")
        except AssertionError as error:
            error.add_note(f"It shows: {self.text(selector)[:2000]}")
            raise

    def texts(self, selector):
        return self.run(f"[...document.querySelectorAll({json.dumps(selector)})].map((each) => each.textContent)")

    def click(self, selector, text=""):
        """Focuses and clicks the first such element that contains the text, as soon as there is one."""
        self.wait(f"""((found) => found && (found.focus(), found.click(), true))(
            [...document.querySelectorAll({json.dumps(selector)})].find((each) => each.textContent.includes({json.dumps(text)})))""")

    def fill(self, form, **fields):
        self.wait(f"$('{form}')")
        self.run(f"""for (const [name, value] of Object.entries({json.dumps(fields)})) {{
            const field = $('{form}').elements[name];
            field[typeof value === 'boolean' ? 'checked' : 'value'] = value;
            for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, {{bubbles: true}}));
        }}""")

    def submit(self, form, **fields):
        self.wait_until_idle()
        self.fill(form, **fields)
        self.run(f"$('{form}').requestSubmit()")
        self.wait_until_idle()

    def wait_until_idle(self):
        self.wait("![opened, listing, editor, staging, linkChange].some((state) => state?.busy)", "the end of the action")

    def refresh(self):
        """Has every section ask its node again, as they do from time to time."""
        self.run("Promise.all(turns.map(take))")

    def press_enter(self):
        for kind in ("keyDown", "keyUp"):
            self.send("Input.dispatchKeyEvent", type=kind, key="Enter", windowsVirtualKeyCode=13, text="\r")

    def snapshot(self, name, section):
        """Also checks that nothing is wider than the window."""
        assert self.run("document.documentElement.scrollWidth <= document.documentElement.clientWidth"), name
        if PICTURES:
            self.picture(os.path.join(PICTURES, name + ".png"), element=section)
