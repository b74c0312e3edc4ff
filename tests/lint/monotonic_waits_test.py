"""No thread of eddyd waits for a time of day, because setting the clock back by an hour would stall it for an hour."""

import os
import subprocess
import unittest


class MonotonicWaitsTest(unittest.TestCase):
    def test_condition_variables_use_the_monotonic_clock(self):
        eddyd = os.path.join(os.environ["EDDY_BIN"], "eddyd")
        listing = subprocess.run(["nm", "-D", "--undefined-only", eddyd], check=True, capture_output=True, text=True).stdout
        imports = {line.split()[-1].partition("@")[0] for line in listing.splitlines()}
        self.assertEqual(imports & {"pthread_cond_clockwait", "pthread_cond_timedwait"}, {"pthread_cond_clockwait"})


if __name__ == "__main__":
    unittest.main()
