"""Pictures of measurements: panels with lines, as one SVG that loads nothing. It brings its own ground and follows the reader's
choice of light or dark, so that it can stand in any page."""

import math
from xml.sax.saxutils import escape

# Each class of what is drawn, in light and in dark.
COLOURS = {
    "ground": ("fill", "#ffffff", "#15191e"),
    "grid": ("stroke", "#dfe3e8", "#333b44"),
    "text": ("fill", "#59636e", "#a3adb8"),
    "title": ("fill", "#1f2328", "#e6eaee"),
    "mark": ("stroke", "#8a5ba6", "#c08bd8"),
    "mark-name": ("fill", "#7a4b96", "#c9a0dd"),
    "a": ("stroke", "#2f6db5", "#7fb2e5"),
    "a-dot": ("fill", "#2f6db5", "#7fb2e5"),
    "b": ("stroke", "#c8653d", "#f0a060"),
    "b-dot": ("fill", "#c8653d", "#f0a060"),
}
CHARACTER_WIDTH = 6.3  # about


def style():
    def rules(which):
        return "".join(".%s{%s:%s}" % (name, colours[0], colours[which]) for name, colours in COLOURS.items())
    return "<style>%s @media (prefers-color-scheme:dark){%s}</style>" % (rules(1), rules(2))


def microseconds(value):
    for unit, size in (("s", 1e6), ("ms", 1e3)):
        if value >= size:
            return "%g %s" % (value / size, unit)
    return "%g µs" % value


def size_of(value):
    for unit, size in (("MiB", 1 << 20), ("KiB", 1 << 10)):
        if value >= size:
            return "%g %s" % (value / size, unit)
    return "%g B" % value


def number(value):
    for unit, size in (("M", 1e6), ("k", 1e3)):
        if value >= size:
            return "%g%s" % (value / size, unit)
    return "%g" % value


class Axis:
    """Values to places from 0 to 1, and the values that get a line and a name."""

    def __init__(self, low, high, ticks, is_log, name_of):
        self.low, self.high, self.ticks, self.is_log, self.name_of = low, high, ticks, is_log, name_of

    def at(self, value):
        scale = math.log if self.is_log else float
        if self.high <= self.low:
            return 0.5
        value = min(max(value, self.low), self.high)
        return (scale(value) - scale(self.low)) / (scale(self.high) - scale(self.low))


def log_axis(values, name_of):
    """From one round value to another: 1, 2 and 5 of each power of ten, or the powers alone where there are many."""
    values = [value for value in values if value > 0] or [1, 10]
    low, high = math.floor(math.log10(min(values))), math.ceil(math.log10(max(values)) + 1e-9)
    rounds = [float("%de%d" % (digit, power)) for power in range(low, high + 1) for digit in (1, 2, 5)]
    first = max(value for value in rounds if value <= min(values) * 1.0001)
    last = min(value for value in rounds if value >= max(values) * 0.9999)
    if first == last:
        last = rounds[rounds.index(first) + 1]
    ticks = [value for value in rounds if first <= value <= last]
    if len(ticks) > 6:
        ticks = [float("1e%d" % power) for power in range(low, high + 1)]
    return Axis(ticks[0], ticks[-1], ticks, True, name_of)


def points_axis(values, name_of, is_log=True):
    """Named where it was measured."""
    return Axis(min(values), max(values), sorted(set(values)), is_log, name_of)


def linear_axis(high, name_of, ends_at_tick=True):
    """From zero, in at most seven steps."""
    power = 10 ** math.floor(math.log10(high))
    step = next(power * part for part in (0.1, 0.2, 0.5, 1, 2, 5) if high / (power * part) <= 7)
    steps = math.ceil(high / step - 1e-9) if ends_at_tick else math.floor(high / step)
    return Axis(0, max(high, steps * step), [step * i for i in range(steps + 1)], False, name_of)


class Chart:
    """Panels are put where the caller wants them; `write` makes the file."""

    def __init__(self, width, height, title):
        self.width, self.height = width, height
        self.parts = ['<title>%s</title>' % escape(title), style(),
                      '<rect class="ground" width="%d" height="%d"/>' % (width, height)]

    def text(self, x, y, text, kind="text", anchor="start", size=11):
        weight = ' font-weight="600"' if kind == "title" else ""
        self.parts.append('<text class="%s" x="%.1f" y="%.1f" text-anchor="%s" font-size="%d"%s>%s</text>' % (
            kind, x, y, anchor, size, weight, escape(text)))

    def line(self, x1, y1, x2, y2, kind):
        self.parts.append('<path class="%s" d="M%.1f %.1fL%.1f %.1f"/>' % (kind, x1, y1, x2, y2))

    def legend(self, x, y, names):
        """`names`: (class of the line, its name)."""
        for kind, name in names:
            self.parts.append('<path class="%s" stroke-width="2.5" d="M%.1f %.1fh18"/>' % (kind, x, y - 4))
            self.text(x + 24, y, name)
            x += 24 + len(name) * CHARACTER_WIDTH + 22

    def panel(self, box, title, x_axis, y_axis, lines, marks=(), dots=True):
        """`box`: left, top, width, height of the part in which lines are. `lines`: (class, points); a point without a value
        breaks the line. `marks`: (x, name), of which a name may be empty."""
        left, top, width, height = box
        self.text(left, top - 9, title, "title", size=12)
        for tick in y_axis.ticks:
            y = top + height * (1 - y_axis.at(tick))
            self.line(left, y, left + width, y, "grid")
            self.text(left - 7, y + 4, y_axis.name_of(tick), anchor="end")
        taken = -math.inf
        for tick in x_axis.ticks:
            x, name = left + width * x_axis.at(tick), x_axis.name_of(tick)
            self.line(x, top + height, x, top + height + 4, "grid")
            half = len(name) * CHARACTER_WIDTH / 2
            if x - half > taken:
                self.text(x, top + height + 17, name, anchor="middle")
                taken = x + half + 4
        for i, (at, name) in enumerate(marks):
            x = left + width * x_axis.at(at)
            self.parts.append('<path class="mark" stroke-dasharray="4 3" d="M%.1f %.1fv%.1f"/>' % (x, top, height))
            if name:
                # Beside its line, on the side where there is more room.
                others = [left + width * x_axis.at(other) for other, _ in marks] + [left, left + width]
                room_after = min((other - x for other in others if other > x), default=0)
                room_before = min((x - other for other in others if other < x), default=0)
                is_after = room_after > min(room_before, len(name) * CHARACTER_WIDTH)
                self.text(x + (4 if is_after else -4), top + 11 + 13 * (i % 2), name, "mark-name",
                          "start" if is_after else "end")
        for kind, points in lines:
            path, is_on = "", False
            for x_value, y_value in points:
                if y_value is None:
                    is_on = False
                    continue
                x, y = left + width * x_axis.at(x_value), top + height * (1 - y_axis.at(y_value))
                path += "%s%.1f %.1f" % ("L" if is_on else "M", x, y)
                is_on = True
                if dots:
                    self.parts.append('<circle class="%s-dot" cx="%.1f" cy="%.1f" r="3"/>' % (kind, x, y))
            self.parts.append('<path class="%s" stroke-width="1.8" stroke-linejoin="round" d="%s"/>' % (kind, path or "M0 0"))

    def write(self, name):
        with open(name, "w", encoding="utf-8") as file:
            file.write('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" fill="none" '
                       'font-family="DejaVu Sans, Verdana, sans-serif">\n%s\n</svg>\n' % (
                           self.width, self.height, self.width, self.height, "\n".join(self.parts)))
