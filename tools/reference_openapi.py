"""The admin paths of docs/reference/openapi.yaml, generated from a node's list of admin calls."""

import json
from collections.abc import Sequence
from typing import Any

STRING = "{type: string}"
BYTES = "{type: string, format: byte}"
INTEGER = "{type: integer, format: int64}"
BOOLEAN = "{type: boolean}"


def reference(name: str) -> str:
    return f'{{$ref: "#/components/schemas/{name}"}}'


def array(items: str) -> str:
    return f"{{type: array, items: {items}}}"


# By "argument" or "call argument", because a node lists only the names. An argument that is missing here accepts any JSON.
ARGUMENT_SCHEMAS = {
    **dict.fromkeys(["by", "digest", "id", "kind", "level", "node", "order", "rows", "since"], STRING),
    **dict.fromkeys(["bucket_base64", "cursor", "key_base64", "prefix_base64"], BYTES),
    **dict.fromkeys(["after_ms", "clock_offset_ms", "end", "least", "most", "ms", "partition", "replicas", "wait_ms"], INTEGER),
    **dict.fromkeys(["disk_full", "hot_keys", "passwords", "plan", "staged", "wait"], BOOLEAN),
    "buckets_base64": array(BYTES),
    "changes": array(reference("MembershipChange")),
    "settings.change changes": array(reference("SettingsChange")),
    "leaving": array(STRING),
    "rules": array(reference("FaultRule")),
    "slots": array(array(INTEGER)),
    "unused": array(STRING),
}
# The port sets these from the caller's rights. Listing one would turn its call from a GET into a POST for generated clients.
PORT_ARGUMENTS = {"values"}


def admin_path(call: Any, document: str) -> str:
    name = call["call"]
    schemas = {argument: ARGUMENT_SCHEMAS.get(f"{name} {argument}") or ARGUMENT_SCHEMAS.get(argument, "{}")
               for argument in call["arguments"] if argument not in PORT_ARGUMENTS}
    # A query string can carry only strings and numbers, and read-only calls accept POST too.
    is_get = call["method"] == "GET" and set(schemas.values()) <= {STRING, BYTES, INTEGER}
    title = name.title().replace(".", "").replace("_", "")
    response = reference(f"{title}Response") if f"\n    {title}Response:" in document else "{type: object}"
    lines = [f"operationId: {title[0].lower()}{title[1:]}", "tags: [admin]",
             f"summary: {json.dumps(call['text'][0].upper() + call['text'][1:] + '.')}"]
    if not is_get:
        lines += ["requestBody:", "  required: true", "  content:", "    application/json:", "      schema:", "        type: object"]
    if schemas and is_get:
        lines += ["parameters:", *(f'  - {{name: "{argument}", in: query, schema: {schema}}}' for argument, schema in schemas.items())]
    elif schemas:
        lines += ["        properties:", *(f'          "{argument}": {schema}' for argument, schema in schemas.items())]
    lines += ["responses:", '  "200":', "    description: The result.", "    content:", f"      application/json: {{schema: {response}}}",
              '  default: {$ref: "#/components/responses/Error"}']
    return "\n".join([f"  /admin/v1/{name}:", f"    {'get' if is_get else 'post'}:", *(f"      {line}" for line in lines)])


def admin_paths(calls: Sequence[Any], document: str) -> list[str]:
    """`document` is the current file, whose hand-written part has the schemas of the responses."""
    return [admin_path(call, document) for call in calls]
