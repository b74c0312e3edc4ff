"""A disk whose syncs hang at the turn of a switch, made by a library that is preloaded into eddyd."""

import os
import pathlib
import subprocess

SOURCE = b"""
#include <fnmatch.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int file) {
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) > 0 && fnmatch(FILES, path, 0) == 0) {
    while (access(SWITCH, F_OK) == 0) usleep(10000);  // poll
  }
  return syscall(SYS_fdatasync, file);
}
"""


def prepare_hanging_syncs(cluster, *nodes, files="*"):
    """Returns the switch, a path. While it exists, syncs of `files` hang. Requires nodes that have not started."""
    switch, library = pathlib.Path(cluster.folder, "hang"), os.path.join(cluster.folder, "hang.so")
    macros = (f'-DSWITCH="{switch}"', f'-DFILES="{files}"')
    subprocess.run(["cc", "-shared", "-fPIC", *macros, "-o", library, "-xc", "-"], input=SOURCE, check=True)
    for node in nodes:
        node.environment = {"LD_PRELOAD": library, "ASAN_OPTIONS": "verify_asan_link_order=0"}
    return switch
