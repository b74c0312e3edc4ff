"""Makes the two kinds of checkpoint that nodes of 0.6 gave to an older eddyctl, which hide their real format and settings.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/cluster/backup/golden/make_masked.py DIRECTORY
"""

import glob
import os
import sys
import tarfile

import harness

# For each mask, the newest format of the eddyctl that got it.
TOOL_FORMATS = {"masked": 15, "masked-2": 19}

with harness.Cluster(1) as cluster:
    [node] = cluster.nodes
    cluster.wait_for_format(20)
    for words in (("bucket", "create", "pages", "metadata=true"), ("put", "--bucket", "pages", "key", "value", "--meta", "owner=ann")):
        assert node.ctl(*words).returncode == harness.OK, words
    for name, tool_format in TOOL_FORMATS.items():
        node.admin("backup.begin", id=name, format=tool_format, supersede=True)
        [checkpoint] = glob.glob(os.path.join(node.directory, "*", name))
        with tarfile.open(os.path.join(sys.argv[1], name + ".tar.xz"), "w:xz") as archive:
            archive.add(checkpoint, node.name)
