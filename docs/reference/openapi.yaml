openapi: 3.0.3
info:
  title: Eddy HTTP API
  version: "1"
  license: {name: Apache-2.0}
  description: |
    The data and admin APIs of the Eddy key-value store. Any node accepts any key.

    In a query, encode a space as `%20` and a plus sign as `%2B`. In JSON, a name or value that is not text is in a field that ends
    in `_base64`. Later versions may add fields to any response. Every `GET` of a range, a probe or an admin call also accepts `HEAD`.

    Every response of a node has the header `X-Eddy-Reply`. A response without it is a proxy's, and says nothing about a key or a write.
    Proxies change paths such as `..` and `a//b`, so `/kv/{bucket}/` and `/rows/{bucket}/` also take such a key as the parameter `key`.
servers:
  - url: "{scheme}://{host}:{port}"
    variables:
      scheme: {default: http, enum: [http, https]}
      host: {default: localhost}
      port: {default: "7480"}
security: [{}, {basic: []}, {bearer: []}]
tags:
  - {name: data, description: "Keys, rows, indexes, batches, transactions and change feeds."}
  - {name: monitoring, description: "Probes, metrics and the web console."}
  - {name: admin, description: The calls behind eddyctl and the web console.}

components:
  securitySchemes:
    basic: {type: http, scheme: basic}
    bearer: {type: http, scheme: bearer, description: A password that eddyctl generated.}

  parameters:
    bucket: {name: bucket, in: path, required: true, schema: {type: string, minLength: 1}}
    key: {name: key, in: path, required: true, schema: {type: string, minLength: 1}}
    r:
      name: r
      in: query
      schema: {$ref: "#/components/schemas/Quorum"}
      description: How many nodes must answer.
    pr:
      name: pr
      in: query
      schema: {$ref: "#/components/schemas/Quorum"}
      description: How many of the nodes that answer must be primary replicas.
    w:
      name: w
      in: query
      schema: {$ref: "#/components/schemas/Quorum"}
      description: How many nodes must store the write.
    pw:
      name: pw
      in: query
      schema: {$ref: "#/components/schemas/Quorum"}
      description: How many of the nodes that store it must be primary replicas.
    replicas: {name: "n", in: query, schema: {type: integer}, description: Must equal the bucket's replication factor.}
    sloppy: {name: sloppy, in: query, schema: {type: boolean}, description: Whether fallback nodes count towards the quorum.}
    timeout: {name: timeout, in: query, schema: {type: string, example: 250ms}, description: How long to wait for replicas or a change.}
    prefix: {name: prefix, in: query, schema: {type: string}, description: Only keys with this prefix.}
    sort: {name: sort, in: query, schema: {type: string, minLength: 1}, description: The sort key of one of the key's rows.}
    all: {name: all, in: query, schema: {type: boolean}, description: "Returns all siblings as JSON, also equal ones."}
    values: {name: values, in: query, schema: {type: boolean}, description: "`false` returns siblings as JSON, without their values."}
    dot: {name: dot, in: query, schema: {type: string}, description: Returns only this sibling.}
    wait: {name: wait, in: query, allowEmptyValue: true, schema: {type: string}, description: Waits until the key has another version.}
    rangePrefix: {name: prefix, in: query, schema: {type: string}, description: Only sort keys or terms with this prefix.}
    from: {name: from, in: query, schema: {type: string}, description: "The least sort key or term, inclusive."}
    to: {name: to, in: query, schema: {type: string}, description: "The greatest sort key or term, inclusive."}
    reverse: {name: reverse, in: query, schema: {type: boolean}, description: Begins with the greatest.}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}, description: The size of a page.}
    after: {name: after, in: query, schema: {type: string}, description: The `next` of the previous page.}
    RequestId:
      name: X-Eddy-Request-Id
      in: header
      schema: {type: string, minLength: 1}
      description: >-
        A unique text, such as a UUID. A repeated command, conditional write, or write in a linearizable bucket then takes effect
        once, and gets the first response or 504. A retry appends `; age=MILLISECONDS`, the time since the first attempt.
    Context:
      name: X-Eddy-Context
      in: header
      schema: {type: string}
      description: The context of the last read. The write replaces exactly the values that were read. Excludes a condition.
    Session:
      name: X-Eddy-Session
      in: header
      schema: {type: string}
      description: The token from the session's previous response, or `new` to start a session.
    IfMatch: {name: If-Match, in: header, schema: {type: string}, description: Only if the key has this ETag.}
    IfNoneMatch: {name: If-None-Match, in: header, schema: {type: string}, description: "With `*`, only if the key does not exist."}

  headers:
    Context: {schema: {type: string}, description: For the next write of this key.}
    Session: {schema: {type: string}, description: For the session's next request.}
    NoPrimary: {schema: {type: boolean}, description: None of the key's primary replicas answered.}
    Blind: {schema: {type: boolean}, description: "A read without `X-Eddy-For-Update` would have failed, so the key may hold other values."}
    RequestIds: {schema: {type: boolean}, description: Every member of the cluster recognises a repeated write by its request id.}
    ExpiresAt: {schema: {type: integer, format: int64}, description: The expiry in Unix milliseconds.}
    WrittenAt: {schema: {type: integer, format: int64}, description: "When the value was written, in Unix milliseconds."}
    Type: {schema: {type: string}, description: The type of a Redis collection.}
    Typed: {schema: {type: boolean}, description: The `Content-Type` is the one that was stored with the value.}
    ETag: {schema: {type: string}, description: "The key's version, in quotes."}

  responses:
    Error:
      description: >-
        The request failed. A write that fails with the code `unknown-outcome` may have been stored. A request that is not valid
        HTTP, or exceeds a limit before it is complete, gets plain text.
      headers:
        X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
        X-Eddy-Session: {$ref: "#/components/headers/Session"}
        X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
      content:
        application/json: {schema: {$ref: "#/components/schemas/ErrorResponse"}}
        text/plain: {schema: {type: string}}
    ConditionFailed:
      description: The condition does not hold, and nothing was written. There is no ETag if the key does not exist.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        X-Eddy-Context: {$ref: "#/components/headers/Context"}
        X-Eddy-Session: {$ref: "#/components/headers/Session"}
        X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
      content:
        application/json: {schema: {$ref: "#/components/schemas/ErrorResponse"}}
    Written:
      description: The write is stored.
      headers:
        X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
        ETag: {$ref: "#/components/headers/ETag"}
        X-Eddy-Context: {$ref: "#/components/headers/Context"}
        X-Eddy-Session: {$ref: "#/components/headers/Session"}
        X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
    RangePage:
      description: A page. It can be short or empty although it has a `next`.
      content:
        application/json: {schema: {$ref: "#/components/schemas/RangePage"}}
        application/x-eddy-frames: {schema: {$ref: "#/components/schemas/Frames"}}

  schemas:
    Quorum:
      description: A number of replicas, or one, a majority or all of the key's replicas.
      anyOf: [{type: integer}, {type: string, enum: [one, quorum, all]}]
    Error:
      type: object
      required: [code, text]
      properties:
        code: {type: string, description: "Stable and for programs, such as `unavailable` or `conflict`."}
        text: {type: string, description: For people.}
    ErrorResponse:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/Error"}
        needed: {type: integer, description: Replicas that the quorum needed.}
        answered: {type: integer}
    Sibling:
      type: object
      required: [dot, written_ms, bytes]
      properties:
        dot: {type: string}
        written_ms: {type: integer, format: int64}
        expires_at_ms: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        content_type: {type: string}
        metadata: {type: object, additionalProperties: {type: string}}
        index: {type: object, additionalProperties: {type: array, items: {type: string}}, description: "The value's terms, by index."}
        type: {type: string, description: The type of a Redis collection.}
        value: {description: "A string, or the JSON of a Redis collection. Omitted if the values are too large together."}
        value_base64: {type: string, format: byte}
        value_frame: {type: integer, description: The number of the frame that has the value.}
    Frames:
      description: >-
        A series of frames, each after its length in four bytes, big-endian. The last frame is the JSON document, in which
        `"value_frame": 0` stands for the first frame. A response has this form only if `Accept` names its type.
      type: string
      format: binary
    KeyState:
      type: object
      required: [context, siblings]
      properties:
        error: {$ref: "#/components/schemas/Error"}
        context: {type: string}
        version: {type: string}
        needed: {type: integer}
        answered: {type: integer}
        siblings: {type: array, items: {$ref: "#/components/schemas/Sibling"}}
    Change:
      description: The data of an unnamed event of a change feed. A deleted key has no siblings.
      type: object
      required: [context, siblings]
      properties:
        key: {type: string}
        key_base64: {type: string, format: byte}
        sort: {type: string}
        sort_base64: {type: string, format: byte}
        context: {type: string}
        version: {type: string}
        siblings: {type: array, items: {$ref: "#/components/schemas/Sibling"}}
    KeyPage:
      type: object
      required: [keys]
      properties:
        keys:
          type: array
          items:
            type: object
            required: [siblings, bytes]
            properties:
              key: {type: string}
              key_base64: {type: string, format: byte}
              siblings: {type: integer}
              bytes: {type: integer, format: int64}
        next: {type: string, description: Pass it as `after`. The last page has none.}
    Row:
      description: A row of a range, or a key or row that a look-up has found. Only the latter has `term` and `key`.
      type: object
      required: [context, siblings]
      properties:
        term: {type: string}
        key: {type: string}
        key_base64: {type: string, format: byte}
        sort: {type: string}
        sort_base64: {type: string, format: byte}
        context: {type: string}
        version: {type: string}
        siblings: {type: array, items: {$ref: "#/components/schemas/Sibling"}}
    RangePage:
      description: >-
        Has `rows` for a read of rows, `keys` for a look-up, and `deleted` for a delete. If `answered` is below `needed`, too few
        primary replicas have answered, and recent writes may be missing.
      type: object
      required: [needed, answered]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/Row"}}
        keys: {type: array, items: {$ref: "#/components/schemas/Row"}}
        deleted: {type: integer}
        next: {type: string, description: Pass it as `after`. The last page has none.}
        next_base64: {type: string, format: byte, description: Pass its bytes as `after`.}
        needed: {type: integer}
        answered: {type: integer}
    Command:
      type: object
      required: [command]
      properties:
        command:
          description: A single-key Redis command without its key.
          type: array
          minItems: 1
          items:
            anyOf:
              - {type: string}
              - {type: number}
              - {type: object, required: [base64], properties: {base64: {type: string, format: byte}}}
          example: [HINCRBY, logins, 1]
        request_id: {type: string, minLength: 1, description: A unique text. A retry with the same id never counts twice.}
        sent_ago_ms: {type: integer, format: int64, minimum: 0, description: "In a retry, the time since the first attempt."}
    CommandResult:
      type: object
      properties:
        answer: {description: The reply of the command.}
        blind: {type: boolean, description: "No primary replica has seen the addition yet, so it has no answer."}
    BatchOptions:
      description: Like the query parameters of a single request. Those of an operation override those of its batch.
      type: object
      properties:
        r: {$ref: "#/components/schemas/Quorum"}
        pr: {$ref: "#/components/schemas/Quorum"}
        w: {$ref: "#/components/schemas/Quorum"}
        pw: {$ref: "#/components/schemas/Quorum"}
        "n": {type: integer}
        sloppy: {type: boolean}
        timeout: {type: string, example: 250ms}
    BatchOperation:
      allOf:
        - $ref: "#/components/schemas/KeyName"
        - $ref: "#/components/schemas/BatchOptions"
        - type: object
          required: [op]
          properties:
            op: {type: string, enum: [get, put, delete]}
            all: {type: boolean, description: For a get.}
            values: {type: boolean, description: For a get.}
            dot: {type: string, description: For a get.}
            for_update: {type: boolean, description: For a get.}
            context: {type: string, description: For a put or a delete.}
            if_match: {type: string, description: For a put or a delete. A version.}
            if_none_match: {type: string, description: "For a put or a delete. A version, or `*`."}
            value: {type: string, description: This and the following are for a put.}
            value_base64: {type: string, format: byte}
            value_frame: {type: integer}
            ttl_ms: {type: integer, format: int64, minimum: 1}
            expires_at_ms: {type: integer, format: int64, minimum: 100000000000}
            content_type: {type: string}
            metadata: {type: object, additionalProperties: {type: string}}
            index:
              type: object
              additionalProperties: {anyOf: [{type: string}, {type: array, items: {type: string}}]}
    Batch:
      allOf:
        - $ref: "#/components/schemas/BatchOptions"
        - type: object
          required: [operations]
          properties:
            bucket: {type: string, description: For the operations that name none.}
            bucket_base64: {type: string, format: byte}
            operations: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/BatchOperation"}}
    BatchResult:
      type: object
      required: [status]
      properties:
        status: {type: integer, description: "That of a single request, except that a get with siblings has 200."}
        error: {$ref: "#/components/schemas/Error"}
        context: {type: string}
        version: {type: string}
        siblings: {type: array, items: {$ref: "#/components/schemas/Sibling"}}
        needed: {type: integer}
        answered: {type: integer}
        no_primary: {type: boolean}
        blind: {type: boolean}
    BatchResults:
      type: object
      required: [results]
      properties:
        results: {type: array, items: {$ref: "#/components/schemas/BatchResult"}}
    KeyName:
      type: object
      properties:
        bucket: {type: string}
        bucket_base64: {type: string, format: byte}
        key: {type: string}
        key_base64: {type: string, format: byte}
        sort: {type: string}
        sort_base64: {type: string, format: byte}
    TransactionCheck:
      description: Has one of `version`, `value` and `exists`.
      allOf:
        - $ref: "#/components/schemas/KeyName"
        - type: object
          properties:
            version: {type: string}
            value: {type: string}
            value_base64: {type: string, format: byte}
            exists: {type: boolean}
    TransactionWrite:
      description: Has one of `value`, `delete` and `command`.
      allOf:
        - $ref: "#/components/schemas/KeyName"
        - type: object
          properties:
            value: {type: string}
            value_base64: {type: string, format: byte}
            ttl_ms: {type: integer, format: int64, minimum: 1}
            delete: {type: boolean}
            command: {type: array, items: {type: string}, description: A single-key Redis command without its key.}
    Transaction:
      type: object
      properties:
        bucket: {type: string, description: For the entries that name none.}
        bucket_base64: {type: string, format: byte}
        checks: {type: array, items: {$ref: "#/components/schemas/TransactionCheck"}}
        reads: {type: array, items: {$ref: "#/components/schemas/KeyName"}}
        writes: {type: array, items: {$ref: "#/components/schemas/TransactionWrite"}}
    TransactionKey:
      description: A key that was read, ran a command, or failed its check.
      type: object
      properties:
        bucket: {type: string}
        bucket_base64: {type: string, format: byte}
        key: {type: string}
        key_base64: {type: string, format: byte}
        sort: {type: string}
        sort_base64: {type: string, format: byte}
        version: {type: string, nullable: true}
        value: {type: string, nullable: true}
        value_base64: {type: string, format: byte}
        answer: {description: The reply of the command.}
    TransactionResult:
      type: object
      required: [committed]
      properties:
        committed: {type: boolean}
        reads: {type: array, items: {$ref: "#/components/schemas/TransactionKey"}}
        answers: {type: array, items: {$ref: "#/components/schemas/TransactionKey"}}
        failed: {$ref: "#/components/schemas/TransactionKey"}

    # The admin API. The response of a call such as key.show is the schema KeyShowResponse, or else any object.
    AdminCalls:
      type: object
      required: [calls]
      properties:
        calls:
          type: array
          items:
            type: object
            properties:
              call: {type: string}
              method: {type: string, enum: [GET, POST]}
              arguments: {type: array, items: {type: string}}
              text: {type: string}
    MembershipChange:
      type: object
      description: Names either a node or a whole region.
      required: [kind]
      properties:
        kind: {type: string, enum: [join, leave, remove, replace, replace_lost, weight, zone, rename]}
        node: {type: string}
        region: {type: string}
        to: {type: string, description: The new name of the region.}
        by: {type: string, description: The node that replaces it.}
        weight: {type: integer}
        zone: {type: string}
    SettingsChange:
      type: object
      required: [name]
      properties:
        name: {type: string, example: bucket/shop}
        value: {description: Null deletes the setting.}
        seen: {type: integer, format: int64, description: The version of the value that settings.show returned.}
    FaultRule:
      type: object
      required: [peer]
      properties:
        peer: {type: string}
        way: {type: string, enum: [in, out, both]}
        drop: {type: boolean}
        tunnel: {type: boolean}
        lose_per_mille: {type: integer}
        delay_ms: {type: integer}
    Event:
      type: object
      properties:
        at_ms: {type: integer, format: int64}
        kind: {type: string}
        node: {type: string}
        text: {type: string}
        by: {type: array, items: {type: string}}
    Task:
      type: object
      properties:
        kind: {type: string}
        unit: {type: string}
        done: {type: integer, format: int64}
        total: {type: integer, format: int64}
        left: {type: integer, format: int64}
        can_be_cancelled: {type: boolean}
    Plan:
      type: object
      properties:
        version: {type: integer, format: int64}
        partitions: {type: integer, format: int64}
        changes: {type: array, items: {type: string}}
        moves: {type: array, items: {type: object}}
        bytes_per_second: {type: integer, format: int64}
        databases: {type: array, items: {type: object}}
        lacks_majority: {type: boolean}
        verdict: {type: string}
        headline: {type: string}
        waiting: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}}
        digest: {type: string}
        members:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              zone: {type: string}
              weight: {type: integer, format: int64}
              replicas_before: {type: integer, format: int64}
              replicas_after: {type: integer, format: int64}
              change: {type: string}
    Latencies:
      type: object
      properties:
        not_ok: {type: object}
        took_below_us: {type: array, items: {type: array, items: {type: integer, format: int64}}}
    BucketsPageResponse:
      type: object
      properties:
        records: {type: integer, format: int64}
        cursor: {type: string, format: byte}
        buckets:
          type: array
          items:
            type: object
            properties:
              bucket_base64: {type: string, format: byte}
              keys: {type: integer, format: int64}
              bytes: {type: integer, format: int64}
              stored_bytes: {type: integer, format: int64}
              keys_with_siblings: {type: integer, format: int64}
    ChangesNextResponse:
      type: object
      properties:
        keys_base64: {type: array, items: {type: string, format: byte}}
        since: {type: string}
        listing_begins: {type: boolean}
        listing_ended: {type: boolean}
        level: {type: boolean}
        r: {type: integer, format: int64}
    ClusterClearResponse:
      type: object
      properties:
        cleared: {type: integer, format: int64}
        waiting: {type: array, items: {type: string}}
    ClusterDoctorResponse:
      type: object
      properties:
        problems: {type: integer, format: int64}
        warnings: {type: integer, format: int64}
        findings:
          type: array
          items:
            type: object
            properties:
              weight: {type: string}
              subject: {type: string}
              text: {type: string}
              advice: {type: string}
              commands: {type: array, items: {type: string}}
    ClusterEventsResponse:
      type: object
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        silent: {type: array, items: {}}
    ClusterHistoryResponse:
      type: object
      properties:
        made:
          type: array
          items:
            type: object
            properties:
              version: {type: integer, format: int64}
              at_ms: {type: integer, format: int64}
              by: {type: string}
              changes: {type: array, items: {type: string}}
    ClusterOrderResponse:
      type: object
      properties:
        ordered: {type: integer, format: int64}
        waiting: {type: array, items: {type: string}}
    ClusterPlanResponse: {$ref: "#/components/schemas/Plan"}
    ClusterRepairResponse:
      type: object
      properties:
        oldest_equal_ms_ago: {type: integer, format: int64, nullable: true}
        partitions_never_equal: {type: integer, format: int64}
        nodes: {type: array, items: {type: object}}
        partitions:
          type: array
          items:
            type: object
            properties:
              partition: {type: integer, format: int64}
              equal_ms_ago: {type: integer, format: int64, nullable: true}
    ClusterLinksResponse:
      type: object
      properties:
        nodes:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              error: {type: string}
              fault_injection: {type: boolean}
              peers:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string}
                    reachable: {type: boolean}
                    gossip: {type: string}
                    read_us: {type: integer, format: int64, nullable: true}
                    hints: {type: integer, format: int64}
                    relay: {type: string}
                    cut: {type: boolean}
    ClusterTraceResponse:
      type: object
      properties:
        requests: {type: array, items: {type: object}}
        under_way: {type: boolean}
        silent: {type: array, items: {type: string}}
    ClusterRingResponse:
      type: object
      properties:
        partitions: {type: integer, format: int64}
        first: {type: integer, format: int64}
        reading: {type: integer, format: int64}
        layouts:
          type: array
          items:
            type: object
            properties:
              version: {type: integer, format: int64}
              members:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string}
                    zone: {type: string}
              lists: {type: array, items: {type: array, items: {type: integer, format: int64}}}
    ClusterShowResponse:
      type: object
      properties:
        member: {type: boolean}
        identity: {type: string}
        versions: {type: array, items: {type: integer, format: int64}}
        reading: {type: integer, format: int64}
        orders: {type: array, items: {}}
        staged: {type: array, items: {type: string}}
        waiting: {type: array, items: {type: string}}
        askers: {type: array, items: {}}
        handed_over: {type: boolean}
        cancelled: {type: boolean}
        members:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              id: {type: string}
              zone: {type: string}
              weight: {type: integer, format: int64}
              leaving: {type: boolean}
              replicas: {type: integer, format: int64}
              reachable: {type: boolean}
              gossip: {type: string}
              down_ms: {type: integer, format: int64}
              slow: {type: boolean}
    ClusterStageResponse: {$ref: "#/components/schemas/Plan"}
    ClusterStatusResponse:
      type: object
      properties:
        cluster: {type: string}
        verdict: {type: string}
        headline: {type: string}
        advice: {type: array, items: {type: string}}
        failures_tolerated: {type: integer, format: int64}
        safety: {type: object}
        partitions: {type: integer, format: int64}
        partitions_impaired: {type: integer, format: int64}
        layout_version: {type: integer, format: int64}
        nodes:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              id: {type: string}
              zone: {type: string}
              weight: {type: integer, format: int64}
              state: {type: string}
              up: {type: boolean}
              ready: {type: boolean}
              software: {type: string}
              uptime_seconds: {type: integer, format: int64}
              clock_error_ms: {type: integer, format: int64}
              store_failed: {type: boolean}
              penalty: {type: string}
              leads: {type: array, items: {type: string}}
              keys_estimate: {type: integer, format: int64}
              data_bytes: {type: integer, format: int64}
              doors: {type: object}
              counters: {type: object}
              requests: {type: object}
    ClusterTasksResponse:
      type: object
      properties:
        tasks: {type: array, items: {$ref: "#/components/schemas/Task"}}
        transfers: {type: object}
    ClusterTransfersResponse:
      type: object
      properties:
        layout: {type: integer, format: int64}
        elapsed_ms: {type: integer, format: int64, nullable: true}
        partitions: {type: integer, format: int64}
        copied: {type: integer, format: int64}
        checked: {type: integer, format: int64}
        sources: {type: array, items: {type: object}}
        partitions_to_hand_over: {type: integer, format: int64}
        handed_over: {type: boolean}
        bytes_per_second: {type: integer, format: int64}
    ConfigShowResponse:
      type: object
      properties:
        seeds: {type: array, items: {type: string}}
        fault_injection: {type: boolean}
        not_obeyed: {type: array, items: {}}
        settings:
          type: array
          items:
            type: object
            properties:
              section: {type: string}
              key: {type: string}
              value: {}
              default: {}
    EventsShowResponse:
      type: object
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
    FaultSetResponse:
      type: object
      properties:
        rules: {type: integer, format: int64}
    FaultShowResponse:
      type: object
      properties:
        rules: {type: array, items: {$ref: "#/components/schemas/FaultRule"}}
        clock_offset_ms: {type: integer, format: int64}
        disk_full: {type: boolean}
        dropped: {type: integer, format: int64}
        lost: {type: integer, format: int64}
        delayed: {type: integer, format: int64}
        delayed_bytes: {type: integer, format: int64}
    HintsShowResponse:
      type: object
      properties:
        bytes_max: {type: integer, format: int64}
        refused: {type: integer, format: int64}
        owners: {type: array, items: {type: object}}
    KeyExplainResponse:
      type: object
      properties:
        token: {type: string}
        partition: {type: integer, format: int64}
        "n": {type: integer, format: int64}
        layouts: {type: array, items: {type: object}}
        nodes: {type: array, items: {type: object}}
        converged: {type: boolean}
        verdict: {type: array, items: {type: string}}
        writers: {type: object, additionalProperties: {type: string}}
        clock: {type: array, items: {type: object}}
        versions: {type: array, items: {type: object}}
        versions_left_out: {type: integer, format: int64}
    KeyShowResponse:
      type: object
      properties:
        "n": {type: integer, format: int64}
        record: {}
        hints: {type: array, items: {type: object}}
        actor: {type: string}
        writers: {type: object, additionalProperties: {type: string}}
    KeyTraceResponse:
      type: object
      properties:
        begun: {type: boolean}
        ended: {type: boolean}
        requests: {type: array, items: {type: object}}
    KeysPageResponse:
      type: object
      properties:
        cursor: {type: string, format: byte}
        keys:
          type: array
          items:
            type: object
            properties:
              bucket_base64: {type: string, format: byte}
              key_base64: {type: string, format: byte}
    KeysTopResponse:
      type: object
      properties:
        seconds: {type: number}
        requests: {type: integer, format: int64}
        keys:
          type: array
          items:
            type: object
            properties:
              bucket_base64: {type: string, format: byte}
              key_base64: {type: string, format: byte}
              key_bytes: {type: integer, format: int64}
              table: {type: string}
              item: {type: string}
              reads: {type: integer, format: int64}
              writes: {type: integer, format: int64}
              bytes: {type: integer, format: int64}
        full_keys:
          type: array
          description: The keys for which the node has refused a write because of their siblings, and has stored none since.
          items:
            type: object
            properties:
              bucket_base64: {type: string, format: byte}
              key_base64: {type: string, format: byte}
              key_bytes: {type: integer, format: int64}
    LogLevelResponse:
      type: object
      properties:
        level: {type: string}
        before: {type: string}
    ProcessShowResponse:
      type: object
      properties:
        name: {type: string}
        software: {type: string}
        protocol: {type: integer, format: int64}
        pid: {type: integer, format: int64}
        wall_ms: {type: integer, format: int64}
        uptime_seconds: {type: integer, format: int64}
        data_dir: {type: string}
        resident_bytes: {type: integer, format: int64}
        open_files: {type: integer, format: int64}
        open_files_max: {type: integer, format: int64}
        log_level: {type: string}
        disk:
          type: object
          properties:
            bytes: {type: integer, format: int64}
            bytes_free: {type: integer, format: int64}
    RepairStartResponse:
      type: object
      properties:
        begun: {type: integer, format: int64}
    RepairStatusResponse:
      type: object
      properties:
        compares: {type: boolean}
        trees_known: {type: integer, format: int64}
        partitions:
          type: array
          items:
            type: object
            properties:
              partition: {type: integer, format: int64}
              equal_ms_ago: {type: integer, format: int64, nullable: true}
              under_way: {type: boolean}
    RequestsHistoryResponse:
      type: object
      properties:
        intervals:
          type: array
          items:
            type: object
            properties:
              from_ms_ago: {type: integer, format: int64}
              to_ms_ago: {type: integer, format: int64}
              get: {type: object}
              put: {type: object}
              delete: {type: object}
    RequestsShowResponse:
      type: object
      properties:
        get: {$ref: "#/components/schemas/Latencies"}
        put: {$ref: "#/components/schemas/Latencies"}
        delete: {$ref: "#/components/schemas/Latencies"}
    SettingsChangeResponse:
      type: object
      properties:
        order: {type: string}
        version: {type: integer, format: int64}
        waits_for: {type: string}
        replicas: {type: array, items: {type: object}}
    SettingsShowResponse:
      type: object
      properties:
        version: {type: integer, format: int64}
        values: {type: object}
        waits: {type: boolean}
        not_obeyed: {type: array, items: {}}
        made:
          type: array
          items:
            type: object
            properties:
              version: {type: integer, format: int64}
              order: {type: string}
              at_ms: {type: integer, format: int64}
              by: {type: string}
              changes: {type: array, items: {type: object}}
    SiblingsPageResponse:
      type: object
      properties:
        records: {type: integer, format: int64}
        cursor: {type: string, format: byte}
        keys:
          type: array
          items:
            type: object
            properties:
              bucket_base64: {type: string, format: byte}
              key_base64: {type: string, format: byte}
              siblings: {type: integer, format: int64}
              bytes: {type: integer, format: int64}
    SlowShowResponse:
      type: object
      properties:
        slower_than_us: {type: integer, format: int64}
        operations: {type: array, items: {type: object}}
    StalenessShowResponse:
      type: object
      properties:
        buckets:
          type: array
          items:
            type: object
            properties:
              bucket_base64: {type: string, format: byte}
              writes: {type: integer, format: int64}
              reads: {type: integer, format: int64}
              predicted: {type: array, items: {type: object}}
              observed: {}
    StatusResponse:
      type: object
      properties:
        cluster: {type: string}
        software: {type: string}
        node: {type: string}
        name: {type: string}
        ready: {type: boolean}
        reason: {type: string}
        uptime_seconds: {type: integer, format: int64}
        layout_version: {type: integer, format: int64}
        partitions: {type: integer, format: int64}
        partitions_owned: {type: integer, format: int64}
        keys_estimate: {type: integer, format: int64}
        data_bytes: {type: integer, format: int64}
        operations_in_flight: {type: integer, format: int64}
        equal_seconds_ago: {type: integer, format: int64, nullable: true}
        counters: {type: object}
        health:
          type: object
          properties:
            verdict: {type: string}
            headline: {type: string}
            advice: {type: array, items: {type: string}}
            failures_tolerated: {type: integer, format: int64}
            partitions_impaired: {type: integer, format: int64}
        members:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              name: {type: string}
              zone: {type: string}
              weight: {type: integer, format: int64}
              host: {type: string}
              native: {type: integer, format: int64}
              peer: {type: integer, format: int64}
              resp: {type: integer, format: int64}
              http: {type: integer, format: int64}
              reachable: {type: boolean}
    TasksCancelResponse:
      type: object
      properties:
        cancelled: {type: integer, format: int64}
    TasksShowResponse:
      type: object
      properties:
        tasks: {type: array, items: {$ref: "#/components/schemas/Task"}}

paths:
  /kv/{bucket}/{key}:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/replicas"
      - $ref: "#/components/parameters/sloppy"
      - $ref: "#/components/parameters/timeout"
      - $ref: "#/components/parameters/sort"
    get:
      operationId: getKey
      tags: [data]
      summary: Reads a key or a row.
      description: A value comes with its `Content-Type`, and with a header `X-Eddy-Meta-NAME` for each entry of its metadata.
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/pr"
        - $ref: "#/components/parameters/all"
        - $ref: "#/components/parameters/values"
        - $ref: "#/components/parameters/dot"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/IfMatch"
        - $ref: "#/components/parameters/IfNoneMatch"
        - $ref: "#/components/parameters/Session"
        - {name: X-Eddy-For-Update, in: header, schema: {type: string}, description: "`true`, or `w=N` with the quorum of the PUT that follows. That quorum then suffices."}
      responses:
        "200":
          description: The value. It is JSON with `all` or `values`, and for a Redis collection.
          headers:
            X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
            X-Eddy-Blind: {$ref: "#/components/headers/Blind"}
            ETag: {$ref: "#/components/headers/ETag"}
            X-Eddy-Context: {$ref: "#/components/headers/Context"}
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
            X-Eddy-Expires-At-Ms: {$ref: "#/components/headers/ExpiresAt"}
            X-Eddy-Written-Ms: {$ref: "#/components/headers/WrittenAt"}
            X-Eddy-Type: {$ref: "#/components/headers/Type"}
            X-Eddy-Typed: {$ref: "#/components/headers/Typed"}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json:
              schema:
                anyOf: [{$ref: "#/components/schemas/KeyState"}, {type: object}, {type: array, items: {}}]
            application/x-eddy-frames: {schema: {$ref: "#/components/schemas/Frames"}}
        "304":
          description: The key still has the version in `If-None-Match` or `wait`.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            X-Eddy-Context: {$ref: "#/components/headers/Context"}
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
        "404":
          description: The key does not exist. Use the context for the write that creates it.
          headers:
            X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
            X-Eddy-Blind: {$ref: "#/components/headers/Blind"}
            X-Eddy-Context: {$ref: "#/components/headers/Context"}
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeyState"}}
        "409":
          description: The key has siblings that differ. Merge them, and write the result with the context.
          headers:
            X-Eddy-Context: {$ref: "#/components/headers/Context"}
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeyState"}}
            application/x-eddy-frames: {schema: {$ref: "#/components/schemas/Frames"}}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Error"}
    head:
      operationId: headKey
      tags: [data]
      summary: Returns the status and the headers of a read, without moving the value between replicas that agree.
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/pr"
        - $ref: "#/components/parameters/all"
        - $ref: "#/components/parameters/values"
        - $ref: "#/components/parameters/dot"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/IfMatch"
        - $ref: "#/components/parameters/IfNoneMatch"
        - $ref: "#/components/parameters/Session"
      responses:
        "200":
          description: The key exists.
          headers:
            X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
            X-Eddy-Blind: {$ref: "#/components/headers/Blind"}
            ETag: {$ref: "#/components/headers/ETag"}
            X-Eddy-Context: {$ref: "#/components/headers/Context"}
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
            X-Eddy-Expires-At-Ms: {$ref: "#/components/headers/ExpiresAt"}
            X-Eddy-Written-Ms: {$ref: "#/components/headers/WrittenAt"}
            X-Eddy-Type: {$ref: "#/components/headers/Type"}
            X-Eddy-Typed: {$ref: "#/components/headers/Typed"}
        default:
          description: Any other status of a `GET`, such as 404 or 409.
          headers:
            X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
            X-Eddy-Blind: {$ref: "#/components/headers/Blind"}
            ETag: {$ref: "#/components/headers/ETag"}
            X-Eddy-Context: {$ref: "#/components/headers/Context"}
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
    put:
      operationId: putKey
      tags: [data]
      summary: Writes a key or a row.
      description: >-
        The value keeps its `Content-Type`, and each header `X-Eddy-Meta-NAME` as an entry of its metadata. In a linearizable bucket,
        an outdated context fails with the code `conflict`, and an empty context or condition is refused.
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/pw"
        - $ref: "#/components/parameters/Context"
        - $ref: "#/components/parameters/IfMatch"
        - $ref: "#/components/parameters/IfNoneMatch"
        - $ref: "#/components/parameters/Session"
        - $ref: "#/components/parameters/RequestId"
        - {name: ttl, in: query, schema: {type: string, example: 30s}, description: The value's time to live.}
        - name: metadata
          in: query
          schema: {type: boolean}
          description: "`false` drops the content type and the metadata. `true` fails in a bucket that would drop them."
        - name: index
          in: query
          explode: true
          schema: {type: array, items: {type: string, example: "email:ann@example.org"}}
          description: The value's terms, each as `INDEX:TERM`.
        - name: X-Eddy-Expires-At-Ms
          in: header
          schema: {type: integer, format: int64, minimum: 100000000000}
          description: The value's expiry in Unix milliseconds, as a read returns it. Overrides `ttl`.
      requestBody:
        required: true
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
          "*/*": {schema: {type: string, format: binary}}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteKey
      tags: [data]
      summary: Deletes the values that the context has seen, or without a context all values.
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/pw"
        - $ref: "#/components/parameters/Context"
        - $ref: "#/components/parameters/IfMatch"
        - $ref: "#/components/parameters/IfNoneMatch"
        - $ref: "#/components/parameters/Session"
        - $ref: "#/components/parameters/RequestId"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: runCommand
      tags: [data]
      summary: Runs a Redis command on a counter, a set, a map or another collection.
      description: A key with several siblings or with index terms refuses every change but `SET` and `DEL` with 409.
      parameters:
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/pr"
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/pw"
        - $ref: "#/components/parameters/RequestId"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Command"}}
      responses:
        "200":
          description: The command has run.
          headers:
            X-Eddy-No-Primary: {$ref: "#/components/headers/NoPrimary"}
            X-Eddy-Blind: {$ref: "#/components/headers/Blind"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/CommandResult"}}
        default: {$ref: "#/components/responses/Error"}
  /kv/{bucket}/:
    get:
      operationId: listKeys
      tags: [data]
      summary: Lists one page of a bucket's keys, in no useful order. A page before the last can be short or empty.
      parameters:
        - $ref: "#/components/parameters/bucket"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/r"
      responses:
        "200":
          description: A page.
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeyPage"}}
        default: {$ref: "#/components/responses/Error"}
  /rows/{bucket}/{key}:
    parameters:
      - $ref: "#/components/parameters/bucket"
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/rangePrefix"
      - $ref: "#/components/parameters/from"
      - $ref: "#/components/parameters/to"
      - $ref: "#/components/parameters/reverse"
      - $ref: "#/components/parameters/after"
      - $ref: "#/components/parameters/r"
      - $ref: "#/components/parameters/pr"
      - $ref: "#/components/parameters/sloppy"
      - $ref: "#/components/parameters/timeout"
    get:
      operationId: readRows
      tags: [data]
      summary: Reads one page of a key's rows, in the order of their sort keys.
      parameters:
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/values"
      responses:
        "200": {$ref: "#/components/responses/RangePage"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteRows
      tags: [data]
      summary: Deletes one page of a range of rows. A concurrent write survives.
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/pw"
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}, description: The size of a page.}
        - {name: all, in: query, schema: {type: boolean}, description: Must be `true` if the range has no bound.}
      responses:
        "200": {$ref: "#/components/responses/RangePage"}
        default: {$ref: "#/components/responses/Error"}
  /index/{bucket}/{index}:
    get:
      operationId: findKeys
      tags: [data]
      summary: Reads one page of the keys and rows that have a term. An ordered index also takes a range of terms.
      parameters:
        - $ref: "#/components/parameters/bucket"
        - {name: index, in: path, required: true, schema: {type: string, minLength: 1}}
        - {name: term, in: query, schema: {type: string, minLength: 1}, description: Only this term.}
        - $ref: "#/components/parameters/rangePrefix"
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/to"
        - $ref: "#/components/parameters/reverse"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/pr"
        - $ref: "#/components/parameters/sloppy"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/values"
      responses:
        "200": {$ref: "#/components/responses/RangePage"}
        default: {$ref: "#/components/responses/Error"}
  /batch:
    post:
      operationId: runBatch
      tags: [data]
      summary: Runs gets, puts and deletes together, not atomically. A key may appear only once.
      parameters:
        - $ref: "#/components/parameters/Session"
        - $ref: "#/components/parameters/RequestId"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Batch"}}
          application/x-eddy-frames: {schema: {$ref: "#/components/schemas/Frames"}}
      responses:
        "200":
          description: One result for each operation, in order, also if some have failed.
          headers:
            X-Eddy-Session: {$ref: "#/components/headers/Session"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/BatchResults"}}
            application/x-eddy-frames: {schema: {$ref: "#/components/schemas/Frames"}}
        default: {$ref: "#/components/responses/Error"}
  /kv/table:{table}/{key}:
    get:
      operationId: readTable
      tags: [data]
      summary: Lists the items of a table's partition key, or reads its item if the table has no sort key.
      parameters:
        - {name: table, in: path, required: true, schema: {type: string}}
        - {name: key, in: path, required: true, schema: {type: string}, description: The partition key.}
        - {name: from, in: query, schema: {type: string}, description: The least sort key of a listing.}
        - {name: to, in: query, schema: {type: string}, description: The greatest sort key of a listing.}
        - {name: reverse, in: query, schema: {type: boolean}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}}
        - {name: after, in: query, schema: {type: string}, description: The sort key in the `LastEvaluatedKey` of the previous page.}
      responses:
        "200":
          description: The reply of DynamoDB's `GetItem` or `Query`.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}
  /kv/table:{table}/{key}/{sort}:
    get:
      operationId: readTableItem
      tags: [data]
      summary: Reads an item of a table that has a sort key.
      parameters:
        - {name: table, in: path, required: true, schema: {type: string}}
        - {name: key, in: path, required: true, schema: {type: string}, description: The partition key.}
        - {name: sort, in: path, required: true, schema: {type: string}, description: The sort key.}
      responses:
        "200":
          description: The reply of DynamoDB's `GetItem`.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}
  /txn:
    post:
      operationId: runTransaction
      tags: [data]
      summary: Runs checks, reads and writes on keys of linearizable buckets atomically.
      parameters:
        - $ref: "#/components/parameters/RequestId"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Transaction"}}
      responses:
        "200":
          description: The transaction has committed.
          content:
            application/json: {schema: {$ref: "#/components/schemas/TransactionResult"}}
        "412":
          description: A check failed, and nothing was written.
          content:
            application/json: {schema: {$ref: "#/components/schemas/TransactionResult"}}
        default: {$ref: "#/components/responses/Error"}
  /changes/{bucket}:
    get:
      operationId: subscribeToChanges
      tags: [data]
      summary: Subscribes to a change feed.
      parameters:
        - $ref: "#/components/parameters/bucket"
        - $ref: "#/components/parameters/prefix"
        - {name: key, in: query, schema: {type: string}, description: Only this key.}
        - {name: since, in: query, schema: {type: string}, description: "A position, or `0` for all existing keys first."}
        - {name: rows, in: query, schema: {type: boolean}, description: Also the changes of rows.}
        - {name: Last-Event-ID, in: header, schema: {type: string}, description: Overrides `since`.}
      responses:
        "200":
          description: >-
            Server-sent events, whose `id` is the position. An unnamed event has a `Change`. The events `listing` and `listed`
            enclose a listing of all keys, and `refused` ends the stream with an `ErrorResponse`. If the stream began in the middle of
            a listing, `listed` has `{"resumed": true}`, because the earlier keys did not come again.
          content:
            text/event-stream: {schema: {type: string}}
        default: {$ref: "#/components/responses/Error"}
  /:
    get:
      operationId: getConsole
      tags: [monitoring]
      summary: Returns the web console.
      responses:
        "200":
          description: The page.
          content:
            text/html: {schema: {type: string}}
        default: {$ref: "#/components/responses/Error"}
  /livez:
    get:
      operationId: checkLive
      tags: [monitoring]
      summary: Checks that the process responds.
      responses:
        "200":
          description: The node is alive.
          headers:
            X-Eddy-Cluster-Base64: {description: The cluster's name., schema: {type: string}}
            X-Eddy-Cluster-Id: {description: The cluster's id. Absent until the node has joined., schema: {type: string}}
            X-Eddy-Node-Id: {description: The node's id., schema: {type: string}}
            X-Eddy-Request-Ids: {$ref: "#/components/headers/RequestIds"}
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/Error"}
  /readyz:
    get:
      operationId: checkReady
      tags: [monitoring]
      summary: Checks that the node serves requests. If it does not, the status is 503.
      parameters:
        - name: lag
          in: query
          description: A duration such as 5s. The status is also 503 while the lag from another region is greater or unknown.
          schema: {type: string}
      responses:
        "200":
          description: The node is ready.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/Error"}
  /quorumz:
    get:
      operationId: checkQuorum
      tags: [monitoring]
      summary: Checks that the node is ready and reaches a quorum. If not, the status is 503.
      parameters:
        - name: bucket
          in: query
          description: The bucket whose quorum counts. The default is that of the tables that name no bucket.
          schema: {type: string}
      responses:
        "200":
          description: The node reaches a quorum.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      operationId: getMetrics
      tags: [monitoring]
      summary: Returns the node's metrics.
      responses:
        "200":
          description: The metrics, in Prometheus's text format.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/Error"}
  /admin/v1/:
    get:
      operationId: listAdminCalls
      tags: [admin]
      summary: Lists the admin calls.
      responses:
        "200":
          description: The calls.
          content:
            application/json: {schema: {$ref: "#/components/schemas/AdminCalls"}}
        default: {$ref: "#/components/responses/Error"}

  # The rest of this file is generated by tools/reference.py. Change the source code, not this text.

  /admin/v1/backup.last:
    get:
      operationId: backupLast
      tags: [admin]
      summary: "Shows the cluster's last good backup, verification and failed round."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/backup.record:
    post:
      operationId: backupRecord
      tags: [admin]
      summary: "Adds to what backup.last shows."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "record": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/buckets.pace:
    get:
      operationId: bucketsPace
      tags: [admin]
      summary: "Returns how long the drop of a closed bucket should pause, and shows it as a task."
      parameters:
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/buckets.page:
    post:
      operationId: bucketsPage
      tags: [admin]
      summary: "Live keys and bytes per bucket on this node or on the member `node`, by pages."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "slots": {type: array, items: {type: array, items: {type: integer, format: int64}}}
                "buckets_base64": {type: array, items: {type: string, format: byte}}
                "cursor": {type: string, format: byte}
                "node": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/BucketsPageResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/buckets.plan:
    post:
      operationId: bucketsPlan
      tags: [admin]
      summary: "Lists a bucket's properties, and previews a change of them."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "bucket": {}
                "properties": {}
                "vacant": {}
                "counts": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/buckets.rules:
    post:
      operationId: bucketsRules
      tags: [admin]
      summary: "Returns the live layouts, and the regions and quorums of each bucket in them."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "bucket_names": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/buckets.stored:
    post:
      operationId: bucketsStored
      tags: [admin]
      summary: "Keys for which this node stores values, also expired ones and in hints, by pages."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "buckets_base64": {type: array, items: {type: string, format: byte}}
                "cursor": {type: string, format: byte}
                "node": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/changes.next:
    get:
      operationId: changesNext
      tags: [admin]
      summary: "Returns the keys of a bucket that changed after a position."
      parameters:
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "key_base64", in: query, schema: {type: string, format: byte}}
        - {name: "prefix_base64", in: query, schema: {type: string, format: byte}}
        - {name: "rows", in: query, schema: {type: string}}
        - {name: "since", in: query, schema: {type: string}}
        - {name: "wait_ms", in: query, schema: {type: integer, format: int64}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ChangesNextResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.cancel:
    post:
      operationId: clusterCancel
      tags: [admin]
      summary: "Cancels the change in progress and all waiting ones."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "plan": {type: boolean}
                "by": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.clear:
    post:
      operationId: clusterClear
      tags: [admin]
      summary: "Discards the staged membership changes."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterClearResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.commit:
    post:
      operationId: clusterCommit
      tags: [admin]
      summary: "Commits the staged changes if the plan still has this digest."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "digest": {type: string}
                "by": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.doctor:
    post:
      operationId: clusterDoctor
      tags: [admin]
      summary: "Lists problems of the cluster, with advice."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "hot_keys": {type: boolean}
                "bucket_names": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterDoctorResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.events:
    get:
      operationId: clusterEvents
      tags: [admin]
      summary: "Lists restarts, outages and faults recorded by all members."
      parameters:
        - {name: "after_ms", in: query, schema: {type: integer, format: int64}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterEventsResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.force:
    post:
      operationId: clusterForce
      tags: [admin]
      summary: "Removes permanently lost nodes without a majority."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "changes": {type: array, items: {$ref: "#/components/schemas/MembershipChange"}}
                "insist": {}
                "by": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.found:
    post:
      operationId: clusterFound
      tags: [admin]
      summary: "Bootstraps a cluster although some seeds are unreachable."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.history:
    get:
      operationId: clusterHistory
      tags: [admin]
      summary: "Lists past membership changes and who requested them."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterHistoryResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.links:
    get:
      operationId: clusterLinks
      tags: [admin]
      summary: "Shows which members reach each other, and the hints that they hold for each other."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterLinksResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.order:
    post:
      operationId: clusterOrder
      tags: [admin]
      summary: "Applies membership changes without staging them."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "changes": {type: array, items: {$ref: "#/components/schemas/MembershipChange"}}
                "by": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterOrderResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.plan:
    post:
      operationId: clusterPlan
      tags: [admin]
      summary: "Previews the given or the staged membership changes."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "changes": {type: array, items: {$ref: "#/components/schemas/MembershipChange"}}
                "staged": {type: boolean}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterPlanResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.preview:
    get:
      operationId: clusterPreview
      tags: [admin]
      summary: "Previews the staged membership changes, with sizes and the members' warnings."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.recovery:
    post:
      operationId: clusterRecovery
      tags: [admin]
      summary: "Shows how far back each bucket and table can be restored."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "leaving": {type: array, items: {type: string}}
                "bucket_names": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.repair:
    get:
      operationId: clusterRepair
      tags: [admin]
      summary: "Shows when the replicas of each partition were last found equal."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterRepairResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.ring:
    get:
      operationId: clusterRing
      tags: [admin]
      summary: "Lists the replicas of each partition in each live layout."
      parameters:
        - {name: "partition", in: query, schema: {type: integer, format: int64}}
        - {name: "replicas", in: query, schema: {type: integer, format: int64}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterRingResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.show:
    get:
      operationId: clusterShow
      tags: [admin]
      summary: "Lists the members, the live layouts and each member's progress."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.stage:
    post:
      operationId: clusterStage
      tags: [admin]
      summary: "Stages membership changes and returns the resulting plan."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "changes": {type: array, items: {$ref: "#/components/schemas/MembershipChange"}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterStageResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.status:
    post:
      operationId: clusterStatus
      tags: [admin]
      summary: "Returns the health of the cluster and the status of every member."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "bucket_names": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterStatusResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.tasks:
    get:
      operationId: clusterTasks
      tags: [admin]
      summary: "Lists long-running tasks and data transfers on all members."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterTasksResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.trace:
    get:
      operationId: clusterTrace
      tags: [admin]
      summary: "Traces this node's next HTTP request for a key on all members, or returns the trace."
      parameters:
        - {name: "id", in: query, schema: {type: string}}
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "key_base64", in: query, schema: {type: string, format: byte}}
        - {name: "end", in: query, schema: {type: integer, format: int64}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterTraceResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/cluster.transfers:
    get:
      operationId: clusterTransfers
      tags: [admin]
      summary: "Shows the data that this node is receiving and handing over."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ClusterTransfersResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/compact.start:
    post:
      operationId: compactStart
      tags: [admin]
      summary: "Starts to free the disk space of deleted and expired keys on this node."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "purge": {}
                "keep_history": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/compact.status:
    get:
      operationId: compactStatus
      tags: [admin]
      summary: "Shows the progress or result of the last compact.start."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/config.show:
    get:
      operationId: configShow
      tags: [admin]
      summary: "Returns the effective configuration."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ConfigShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/events.show:
    get:
      operationId: eventsShow
      tags: [admin]
      summary: "Lists restarts, outages and faults recorded by this node."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/EventsShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/fault.set:
    post:
      operationId: faultSet
      tags: [admin]
      summary: "Injects network, clock or disk faults into a test node."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "rules": {type: array, items: {$ref: "#/components/schemas/FaultRule"}}
                "clock_offset_ms": {type: integer, format: int64}
                "disk_full": {type: boolean}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/FaultSetResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/fault.show:
    get:
      operationId: faultShow
      tags: [admin]
      summary: "Lists the injected faults."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/FaultShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/hints.show:
    get:
      operationId: hintsShow
      tags: [admin]
      summary: "Shows the hints stored for each unreachable replica."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/HintsShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/key.explain:
    get:
      operationId: keyExplain
      tags: [admin]
      summary: "Compares every member's copy of a key."
      parameters:
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "key_base64", in: query, schema: {type: string, format: byte}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeyExplainResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/key.show:
    get:
      operationId: keyShow
      tags: [admin]
      summary: "Returns this node's record and hints for a key."
      parameters:
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "key_base64", in: query, schema: {type: string, format: byte}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeyShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/key.trace:
    get:
      operationId: keyTrace
      tags: [admin]
      summary: "Starts tracing requests for a key, or returns the trace."
      parameters:
        - {name: "id", in: query, schema: {type: string}}
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "key_base64", in: query, schema: {type: string, format: byte}}
        - {name: "end", in: query, schema: {type: integer, format: int64}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeyTraceResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/keys.page:
    get:
      operationId: keysPage
      tags: [admin]
      summary: "Lists the keys stored on this node, one page at a time."
      parameters:
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "cursor", in: query, schema: {type: string, format: byte}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeysPageResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/keys.top:
    post:
      operationId: keysTop
      tags: [admin]
      summary: "Lists the most requested and the largest keys on this node, or on `node`; `crowded` adds what fills an oversized partition."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "most": {type: integer, format: int64}
                "node": {type: string}
                "crowded": {}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/KeysTopResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/log.level:
    post:
      operationId: logLevel
      tags: [admin]
      summary: "Returns the log level, and sets it until the next restart if one is given."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "level": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/LogLevelResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/process.show:
    get:
      operationId: processShow
      tags: [admin]
      summary: "Returns the version, the clock, and disk, memory and file usage."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/ProcessShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/region.promote:
    post:
      operationId: regionPromote
      tags: [admin]
      summary: "Lets this node serve buckets with failover = vote until it has the vote again."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/repair.start:
    post:
      operationId: repairStart
      tags: [admin]
      summary: "Starts anti-entropy for one partition or for all."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "partition": {type: integer, format: int64}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/RepairStartResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/repair.status:
    get:
      operationId: repairStatus
      tags: [admin]
      summary: "Shows when this node last found each partition equal on its replicas."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/RepairStatusResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/requests.history:
    get:
      operationId: requestsHistory
      tags: [admin]
      summary: "Requests, latencies and resource usage of the last hour, here or on the member `node`."
      parameters:
        - {name: "node", in: query, schema: {type: string}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/RequestsHistoryResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/requests.show:
    get:
      operationId: requestsShow
      tags: [admin]
      summary: "Returns latency histograms and failures of this node's client requests."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/RequestsShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/settings.change:
    post:
      operationId: settingsChange
      tags: [admin]
      summary: "Changes cluster-wide settings; needs a majority of the members."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "changes": {type: array, items: {$ref: "#/components/schemas/SettingsChange"}}
                "by": {type: string}
                "unused": {type: array, items: {type: string}}
                "wait": {type: boolean}
                "plan": {type: boolean}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/SettingsChangeResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/settings.show:
    post:
      operationId: settingsShow
      tags: [admin]
      summary: "Returns the cluster-wide settings and their history."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "order": {type: string}
                "passwords": {type: boolean}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/SettingsShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/siblings.page:
    get:
      operationId: siblingsPage
      tags: [admin]
      summary: "Lists keys with at least `least` siblings, on this node or on `node`."
      parameters:
        - {name: "least", in: query, schema: {type: integer, format: int64}}
        - {name: "bucket_base64", in: query, schema: {type: string, format: byte}}
        - {name: "cursor", in: query, schema: {type: string, format: byte}}
        - {name: "node", in: query, schema: {type: string}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/SiblingsPageResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/slow.show:
    get:
      operationId: slowShow
      tags: [admin]
      summary: "Returns the slow log of this node, or of the member `node`."
      parameters:
        - {name: "node", in: query, schema: {type: string}}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/SlowShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/staleness.show:
    get:
      operationId: stalenessShow
      tags: [admin]
      summary: "Returns the predicted and observed share of stale reads per bucket."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/StalenessShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/status:
    get:
      operationId: status
      tags: [admin]
      summary: "Returns the status of this node and its view of the other members."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/StatusResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/tasks.cancel:
    post:
      operationId: tasksCancel
      tags: [admin]
      summary: "Cancels a repair that repair.start began."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "kind": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/TasksCancelResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/tasks.show:
    get:
      operationId: tasksShow
      tags: [admin]
      summary: "Lists long-running tasks on this node."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {$ref: "#/components/schemas/TasksShowResponse"}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/undo.save:
    post:
      operationId: undoSave
      tags: [admin]
      summary: "Keeps undo pages for all buckets until the backup `id` has its checkpoint."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "id": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/undo.show:
    get:
      operationId: undoShow
      tags: [admin]
      summary: "Shows how far back each bucket can be restored, and the seconds with the most deletes."
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/upgrade.finish:
    post:
      operationId: upgradeFinish
      tags: [admin]
      summary: "Begins the new disk format, after which no node can return to the previous release."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "plan": {type: boolean}
                "by": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}

  /admin/v1/upgrade.hold:
    post:
      operationId: upgradeHold
      tags: [admin]
      summary: "Keeps the disk format of the previous release until upgrade.finish."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "by": {type: string}
      responses:
        "200":
          description: The result.
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Error"}
