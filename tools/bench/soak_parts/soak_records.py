"""What was acknowledged of each key, in five bytes a key: values are made of the key, the number of the write and the seed, so
that whoever reads one can tell what it must be. Only a key about which something is unknown takes more."""

import array
import random

# Sizes as stores have them: most are small, and most bytes are in the few that are not.
SIZES = ((70, 100, 1_000), (25, 1_000, 8_000), (5, 8_000, 64_000))
DRAWN_SIZES = 1024
POOL_BYTES = 1 << 20

EXPIRES = 0x80  # beside the number of siblings
SIBLINGS_MAX = 4


class Unsure:
    """Of a key to which a write went whose outcome nobody told."""

    __slots__ = ("there", "maybe", "some")

    def __init__(self, there, maybe, some):
        self.there = there  # writes that must be shown
        self.maybe = maybe  # that may be, now or later
        self.some = some  # one at least must be


class Records:
    """The keys are numbers from 0 on. Writes of a key are numbered from 1 on, across deletes."""

    def __init__(self, seed, data_bytes):
        drawn = random.Random(seed)
        self.pool = drawn.randbytes(POOL_BYTES + SIZES[-1][2])  # which does not compress
        kinds = drawn.choices(SIZES, [weight for weight, _, _ in SIZES], k=DRAWN_SIZES)
        self.sizes = [drawn.randrange(least, most) for _, least, most in kinds]
        self.keys = max(DRAWN_SIZES, data_bytes * DRAWN_SIZES // sum(self.sizes))
        self.newest = array.array("I", bytes(4 * self.keys))
        self.siblings = bytearray(self.keys)
        self.unsure = {}

    def value(self, key, write):
        draw = (key * 2_654_435_761 + write * 40_503) & 0xFFFFFFFF
        begin = draw % POOL_BYTES
        return b"%d %d " % (key, write) + self.pool[begin:begin + self.sizes[draw % DRAWN_SIZES]]

    def write_of(self, key, value):
        """Which write a value is from; None: nobody wrote it."""
        words = value[:24].split(b" ", 2)
        if len(words) != 3 or not words[1].isdigit():
            return None
        write = int(words[1])
        return write if value == self.value(key, write) else None

    def expires(self, key):
        return bool(self.siblings[key] & EXPIRES)

    def there(self, key):
        """The writes that a read must show."""
        if key in self.unsure:
            return self.unsure[key].there
        newest = self.newest[key]
        return set(range(newest - (self.siblings[key] & ~EXPIRES) + 1, newest + 1))

    def judge(self, key, values):
        """What is wrong with what a read has shown; None: nothing."""
        if len(values) == 1 and self.siblings[key] == 1 and values[0] == self.value(key, self.newest[key]):
            return None
        shown = {self.write_of(key, value) for value in values}
        there = self.there(key)
        unsure = self.unsure.get(key)
        if None in shown:
            return "shows a value that no client wrote"
        if not shown >= there and not self.expires(key):
            return "has lost what was acknowledged: write %s" % max(there - shown)
        back = shown - there - (unsure.maybe if unsure else set())
        if back:
            return "shows write %s, which was replaced, deleted or has expired" % max(back)
        if unsure and unsure.some and not shown:
            return "has lost what was acknowledged"
        return None

    # What became of a write, which has the number after the newest; 0 stands for a delete. `seen`: the writes that its client had
    # been shown, which a replacement and a delete take away. Where nothing was done there is nothing to say.

    def replaced(self, key, write, seen, expires=False):
        self.done(key, write, {write} if write else set(), seen, expires)

    def added(self, key, write):
        self.done(key, write, self.there(key) | {write}, set(), False)

    def done(self, key, write, there, seen, expires):
        newest = self.newest[key] = max(write, self.newest[key])
        self.siblings[key] = len(there) | (EXPIRES if expires else 0)
        before = self.unsure.pop(key, None)
        maybe = before.maybe - seen if before else set()
        if maybe or there != set(range(newest - len(there) + 1, newest + 1)):
            self.unsure[key] = Unsure(there, maybe, False)

    def unknown(self, key, write, adds, expires=False):
        """It may be there or not, and may come later."""
        before = self.unsure.get(key) or Unsure(self.there(key), set(), False)
        written = {write} if write else set()
        if adds:
            after = Unsure(before.there, before.maybe | written, before.some)
        else:
            some = bool(write) and not expires and not self.expires(key) and (before.some or bool(before.there))
            after = Unsure(set(), before.maybe | before.there | written, some)
        self.unsure[key] = after
        self.newest[key] = max(write, self.newest[key])
        if expires:
            self.siblings[key] |= EXPIRES

    def expire(self):
        """Enough time has passed for all that was to expire."""
        for key, siblings in enumerate(self.siblings):
            if siblings & EXPIRES:
                self.siblings[key] = 0
                if key in self.unsure:
                    self.unsure[key].there = set()
