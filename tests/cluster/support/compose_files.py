"""Reads the Compose files as Compose does when none of their variables is set."""

import os
import pathlib
import re

import yaml

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])


def services(path):
    text = (ROOT / path).read_text(encoding="utf-8")
    return yaml.safe_load(re.sub(r"(?<!\$)\$\{\w+:-([^}]*)\}", r"\1", text))["services"]
