"""`eddyctl backup run` with a round each second, for as long as a `with` block lasts."""

import json
import pathlib
import subprocess
import tempfile
import time

import harness


class BackupService:
    def __init__(self, node, place, *words, variables=None):
        self.folder = tempfile.TemporaryDirectory(prefix="eddy-backup-run-")
        self.log = pathlib.Path(self.folder.name, "log")
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([harness.EDDYCTL, "backup", "run", place, "--node", node.address, "--json", "--every", "1s",
                                             *words], env={"TMPDIR": self.folder.name, **(variables or {})}, stdout=log, stderr=log)

    def events(self, kind):
        lines = [json.loads(line) for line in self.log.read_text(encoding="utf-8").split("\n")[:-1] if line.startswith("{")]
        return [line for line in lines if line.get("event") == kind]

    def wait_for(self, kind, fits=lambda event: True, since=None):
        """The next such event, or the first after `since` others of its kind."""
        since = len(self.events(kind)) if since is None else since
        try:
            return harness.wait_until(lambda: next(filter(fits, self.events(kind)[since:]), None), f"the event {kind}", 90)
        except AssertionError as error:
            error.add_note(self.log.read_text(encoding="utf-8")[-3000:])
            raise

    def next_backup(self, without=()):
        """One that has begun after this call."""
        now_ms = 1000 * time.time()
        return self.wait_for("backup", lambda event: event["began_ms"] > now_ms and event["without"] == list(without))

    def stop(self):
        self.process.terminate()
        return self.process.wait(harness.END_SECONDS)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            self.stop()
        finally:
            self.process.kill()
            self.folder.cleanup()
