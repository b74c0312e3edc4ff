"""The part `statements` of ./dev bench --tables: the CPU time of PartiQL statements, against that of the operations that they become.
Each operation has the condition that its statement implies."""

import argparse
import itertools
import random
from collections.abc import Iterator
from typing import Any

from bench_console import fail
from bench_tables import (ITEM_BYTES, PAGE_ITEMS, QUERIES_FEWER, Json, Options, Requests, Table, api_request, call, cluster, cost_rows,
                          costs_of)

TIMES_MAX = 1.2
BATCH_ITEMS = 10
WHERE_KEY = "WHERE pk = ? AND sk = ?"


def statement(text: str, *parameters: Json, **more: Any) -> Json:
    return {"Statement": text, "Parameters": parameters, **more}


class Pairs:
    """Makes the requests of both kinds for one table."""

    def __init__(self, table: Table) -> None:
        self.table = table
        self.new_numbers = itertools.count()

    def read(self, number: int) -> Json:
        return statement(f"SELECT * FROM {self.table.name} {WHERE_KEY}", *self.table.key(number).values(), ConsistentRead=True)

    def select_item(self, number: int) -> bytes:
        return api_request("ExecuteStatement", **self.read(number))

    def select_page(self, number: int) -> bytes:
        first = self.table.key(number % self.table.size // PAGE_ITEMS * PAGE_ITEMS)
        return api_request("ExecuteStatement", **statement(f"SELECT * FROM {self.table.name} WHERE pk = ? AND sk >= ?", *first.values(),
                                                           Limit=PAGE_ITEMS, ConsistentRead=True))

    def new_item(self) -> Json:
        return {"pk": {"S": f"new{next(self.new_numbers)}"}, "sk": {"S": "0"}, "text": {"S": random.randbytes(ITEM_BYTES // 2).hex()}}

    def put_item(self, _: int) -> bytes:
        return api_request("PutItem", TableName=self.table.name, Item=self.new_item(), ConditionExpression="attribute_not_exists(pk)")

    def insert(self, _: int) -> bytes:
        text = f"INSERT INTO {self.table.name} VALUE {{'pk': ?, 'sk': ?, 'text': ?}}"
        return api_request("ExecuteStatement", **statement(text, *self.new_item().values()))

    def update_item(self, number: int) -> bytes:
        return self.table.update(number, ConditionExpression="attribute_exists(pk)")

    def update(self, number: int) -> bytes:
        text = f'UPDATE {self.table.name} SET "count" = "count" + 1 {WHERE_KEY}'
        return api_request("ExecuteStatement", **statement(text, *self.table.key(number).values()))

    def batch_get_item(self, number: int) -> bytes:
        keys = [self.table.key(number + k) for k in range(BATCH_ITEMS)]
        return api_request("BatchGetItem", RequestItems={self.table.name: {"Keys": keys, "ConsistentRead": True}})

    def select_batch(self, number: int) -> bytes:
        return api_request("BatchExecuteStatement", Statements=[self.read(number + k) for k in range(BATCH_ITEMS)])


def measure(options: Options) -> Iterator[Json]:
    with cluster(options) as eddy:
        table = Table(options, eddy, "plain", options.items)
        pairs = Pairs(table)
        # A statement that finds nothing would be cheap, and a batch reports its errors with status 200.
        found = [len(call(eddy, requests(0))["Items"]) for requests in (pairs.select_item, pairs.select_page)]
        found.append(sum("Item" in response for response in call(eddy, pairs.select_batch(0))["Responses"]))
        if found != [1, PAGE_ITEMS, BATCH_ITEMS]:
            fail(f"the statements have found {found} items instead of {[1, PAGE_ITEMS, BATCH_ITEMS]}")
        compared: list[tuple[str, Requests, str, Requests, int]] = [
            ("GetItem by its key", table.get, "SELECT of one item", pairs.select_item, 1),
            ("query of 100 items", table.query, "SELECT of 100", pairs.select_page, QUERIES_FEWER),
            ("BatchGetItem of 10", pairs.batch_get_item, "batch of 10 SELECTs", pairs.select_batch, BATCH_ITEMS),
            ("UpdateItem if it exists", pairs.update_item, "UPDATE", pairs.update, 1),
            ("PutItem if it is absent", pairs.put_item, "INSERT", pairs.insert, 1)]
        for operation, of_operation, name, of_statement, times_fewer in compared:
            sized = argparse.Namespace(**{**vars(options), "requests": max(options.requests // times_fewer, 1)})
            costs = costs_of(sized, {operation: (eddy, of_operation), name: (eddy, of_statement)})
            yield from cost_rows(costs, {name: (operation, TIMES_MAX)})
