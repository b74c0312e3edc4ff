"""What the nodes know about a failed verification. It tells a stalled disk or machine from a fault in Eddy."""

import contextlib
import datetime
import http.client
import re
import subprocess

SLOW_OPERATIONS_SHOWN = 12
WARNINGS_SHOWN = 4
SLOW_SYNC_SECONDS = 0.1
TROUBLE_COUNTER = re.compile(r"^eddy_\w*(?:stalls|hangs|hung|too_late|stranger|malformed|busy)\w*_total [1-9]\d*$", re.M)
SYNC_BUCKET = re.compile(r'^eddy_sync_seconds_bucket\{.*le="([^"]+)".*\} (\d+)$', re.M)


@contextlib.contextmanager
def explaining_failure(deployment):
    """Adds the diagnostics to any exception as notes, which are printed with its traceback."""
    try:
        yield
    except Exception as failure:
        failure.add_note(f"failed at {datetime.datetime.now(datetime.UTC):%H:%M:%S} UTC")
        failure.add_note(f"eddyctl slow:\n{slow_operations(deployment)}")
        for member in deployment.member_names():
            failure.add_note(f"metrics of {member}: {trouble_metrics(deployment, member)}")
        for node in deployment.nodes:
            warnings = [line for line in node.log().splitlines() if '"level":"info"' not in line]
            failure.add_note("\n".join([f"last warnings of {node.name}:", *warnings[-WARNINGS_SHOWN:]]))
        raise


def slow_operations(deployment):
    try:
        ended = deployment.run("slow", "--count", str(SLOW_OPERATIONS_SHOWN))
    except subprocess.TimeoutExpired as error:
        return str(error)
    return (ended.stdout + ended.stderr).decode(errors="replace").rstrip()


def trouble_metrics(deployment, member):
    """The log reports a sync only after 10 seconds, but much shorter ones make requests miss their deadlines."""
    try:
        with deployment.http_of_member(member) as client:
            metrics = client.request("GET", "/metrics")[1].decode()
    except (OSError, http.client.HTTPException) as error:
        return str(error)
    buckets = [(float(bound), int(count)) for bound, count in SYNC_BUCKET.findall(metrics)]
    syncs = buckets[-1][1] if buckets else 0
    slow = [f"{syncs - count} over {bound} s" for bound, count in buckets if bound >= SLOW_SYNC_SECONDS and count < syncs]
    return ", ".join([f"{syncs} syncs", *slow, *TROUBLE_COUNTER.findall(metrics)])
