"""The Python client behind the protocol of drivers.py."""

import concurrent.futures
import json
import ssl
import sys

from eddy_client import DELETE, BatchError, Client, EddyError, Entry

BYTES = ("key", "sort", "value", "prefix", "from", "to", "after")
MERGES = {"increment": lambda values, _: str(int(values[0] if values else 0) + 1),
          "union": lambda values, more: b",".join(sorted({item for value in (*values, more) for item in value.split(b",")})),
          "first": lambda values, _: values[0], "nothing": lambda *_: None, "delete": lambda *_: DELETE}


def text(data):
    return [text(item) for item in data] if isinstance(data, (list, tuple)) else data.decode("latin-1") if isinstance(data, bytes) else data


def shown(result):
    if isinstance(result, EddyError):
        return {"error": result.code, "text": str(result), "version": getattr(result, "version", None)}
    if not isinstance(result, Entry):
        return {"context": result, "version": result.version if result is not None else None}
    return {"values": text(result.values), "context": result.context, "version": result.version, "type": result.type,
            **{name: text(getattr(result, name, None)) for name in ("key", "sort", "term")},
            "siblings": [{name: getattr(each, name) for name in ("content_type", "metadata", "index", "expires_at_ms")}
                         for each in result.siblings]}


def arguments(call):
    given = {"from_" if name == "from" else name: value.encode("latin-1") if name in BYTES else value for name, value in call.items()}
    if "ttl_ms" in given:
        given["ttl"] = given.pop("ttl_ms") / 1000
    return given


def transfer(transaction, bucket, key, to):
    transaction.put(bucket, key, str(int(transaction.get(bucket, key)) - 10))
    transaction.command(bucket, to, "INCRBY", 10)


def run(keys, op, **given):
    if op == "update":
        merge, more = MERGES[given.pop("merge")], given.pop("value", None)
        return shown(keys.update(merge=lambda values: merge(values, more), **given))
    if op == "batch":
        try:
            return {"results": [shown(each) for each in keys.batch(given["bucket"], map(arguments, given["operations"]))]}
        except BatchError as error:
            return {"results": [shown(each) for each in error.results]}
    if op in ("rows", "find"):
        page = getattr(client, op)(**{"index" if name == "name" else name: value for name, value in given.items()})
        return {"rows": [shown(row) for row in page], "next": text(page.next)}
    if op == "delete_rows":
        return {"deleted": client.delete_rows(**given)}
    if op == "command":
        return {"answer": text(client.command(given["bucket"], given["key"], *given["words"], sort=given.get("sort")))}
    if op == "keys":
        page = client.key_page(given["bucket"], given["prefix"], cursor=text(given.get("after")), limit=given["limit"])
        return {"keys": text(page.keys), "next": page.cursor}
    if op == "transfer":
        return client.transact(lambda transaction: transfer(transaction, **given)) or {}
    return shown(getattr(keys, op)(**given))


def answer(call):
    global client, feed
    try:
        if call["op"] == "open":
            client = Client(call["nodes"], user=call.get("user", ""), password=call.get("password", ""),
                            tls=ssl.create_default_context(cafile=call["ca"]) if "ca" in call else None,
                            **{name: call[name + "_ms"] / 1000 for name in ("timeout", "attempt_timeout") if name + "_ms" in call})
            return {}
        if call["op"] == "follow":
            feed = client.changes(call["bucket"], prefix=call["prefix"], since=call.get("since"), rows=call.get("rows", False))
            return {}
        if call["op"] == "next":
            change = feed.poll()
            return {"kind": change.kind, "position": feed.position, **(shown(change.entry) if change.entry else {}),
                    "key": text(change.key), "sort": text(change.sort)}
        session = client.session(call["session"]) if "session" in call else None
        result = run(session or client, **arguments({name: value for name, value in call.items() if name != "session"}))
        return {**result, "session": session.token} if session else result
    except EddyError as error:
        return shown(error)
    except TypeError as error:
        return {"error": "invalid-argument", "text": str(error)}


for line in sys.stdin:
    calls = json.loads(line)
    with concurrent.futures.ThreadPoolExecutor(300) as threads:
        print(json.dumps(list(threads.map(answer, calls))), flush=True)
