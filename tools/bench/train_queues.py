"""Job queues for the training of the profile-guided build (train.py). They use the kinds of commands that Sidekiq, Celery and BullMQ
use, but need no library, so that a package builds with Python alone."""

import concurrent.futures
import socket

from bench_clients import PATIENCE_SECONDS, Address, packed

Reply = str | list["Reply"] | None

# Enough waiting and finished jobs that their collections get chunks.
BACKLOG = 160
PAYLOAD = "x" * 600

KEYS = ["meta", "waiting", "active", "finished", "events", "signal", "absent"]
ENQUEUE = """
local job = cmsgpack.unpack(cmsgpack.pack({name = 'job', options = {attempts = 3, tags = {'a', 'b'}}}))
local id = redis.call('INCR', 'next-id')
local limit = redis.call('HGET', KEYS[1], 'events') or 1000
redis.call('HSET', KEYS[1], 'version', 1)
redis.call('HMSET', 'job:' .. id, 'name', job.name, 'data', ARGV[1], 'options', cjson.encode(job.options), 'at', id)
if redis.call('HEXISTS', KEYS[1], 'paused') == 0 then redis.call('LPUSH', KEYS[2], id) end
redis.call('ZADD', KEYS[6], 0, 'work')
for _, event in ipairs({'created', 'queued'}) do redis.call('XADD', KEYS[5], 'MAXLEN', '~', limit, '*', 'event', event, 'id', id) end
return tostring(id)"""
TAKE = """
redis.call('HMGET', KEYS[1], 'paused', 'rate')
redis.call('ZRANGEBYSCORE', KEYS[7], 0, 1e12, 'LIMIT', 0, 100)
local id = redis.call('RPOPLPUSH', KEYS[2], KEYS[3])
redis.call('SET', 'lease:' .. id, ARGV[1], 'PX', 600000)
redis.call('HINCRBY', 'job:' .. id, 'tries', 1)
redis.call('XADD', KEYS[5], '*', 'event', 'taken', 'id', id)
return {id, redis.call('HGETALL', 'job:' .. id), redis.call('LLEN', KEYS[2])}"""
FINISH = """
local id = ARGV[1]
if redis.call('EXISTS', 'job:' .. id) == 0 or not redis.call('GET', 'lease:' .. id) then return redis.error_reply('lost job') end
redis.call('DEL', 'lease:' .. id)
redis.call('SREM', KEYS[7], id)
redis.call('LREM', KEYS[3], -1, id)
redis.call('ZADD', KEYS[4], id, id)
redis.call('HSET', 'job:' .. id, 'result', 'null')
for _, old in ipairs(redis.call('ZREVRANGE', KEYS[4], 200, -1)) do redis.call('DEL', 'job:' .. old, 'log:' .. old) end
redis.call('ZREMRANGEBYRANK', KEYS[4], 0, -201)
redis.call('XTRIM', KEYS[5], 'MAXLEN', '~', 1000)
return redis.call('ZCARD', KEYS[7])"""


class QueueClient:
    def __init__(self, connection: socket.socket, database: int) -> None:
        self.connection, self.replies = connection, connection.makefile("rb")
        self.ask(["SELECT", str(database)])
        self.digests = {script: str(self.ask(["SCRIPT", "LOAD", script])[0]) for script in (ENQUEUE, TAKE, FINISH)}

    def ask(self, *commands: list[str]) -> list[Reply]:
        self.connection.sendall(b"".join(map(packed, commands)))
        return [self.read() for _ in commands]

    def read(self) -> Reply:
        line = self.replies.readline().decode().rstrip()
        if line in ("$-1", "*-1"):
            return None
        if line.startswith("*"):
            return [self.read() for _ in range(int(line[1:]))]
        if line.startswith("$"):
            return self.replies.read(int(line[1:]) + 2)[:-2].decode()
        if not line or line.startswith("-"):
            raise ConnectionError(line[1:] or "a server has closed the connection")
        return line[1:]

    def call(self, script: str, argument: str) -> list[str]:
        return ["EVALSHA", self.digests[script], str(len(KEYS)), *KEYS, argument]

    def enqueue_jobs(self) -> None:
        self.ask(["SADD", "queues", "small"], ["LPUSH", "small", PAYLOAD[:150]])
        self.ask(["LPUSH", "large", PAYLOAD])
        self.ask(self.call(ENQUEUE, "{}"), self.call(ENQUEUE, "{}"))

    def run_jobs(self, tag: str) -> None:
        self.ask(["BRPOP", "small", "1"])
        self.ask(["BRPOP", "urgent", "large", "1"])
        self.ask(["MULTI"], ["ZADD", "deadlines", "1.5", tag], ["HSET", "running", tag, PAYLOAD], ["EXEC"])
        self.ask(["MULTI"], ["ZREM", "deadlines", tag], ["HDEL", "running", tag], ["EXEC"])
        self.ask(["BZPOPMIN", "signal", "0.01"])
        taken = self.ask(self.call(TAKE, tag), self.call(TAKE, tag))
        self.ask(*(self.call(FINISH, str(job[0])) for job in taken if job))


def run_queues(addresses: list[Address], database: int, rounds: int) -> None:
    """With one client at each address. Raises OSError if a command fails."""
    def work(number: int) -> None:
        with socket.create_connection(addresses[number], PATIENCE_SECONDS) as connection:
            client = QueueClient(connection, database)
            for turn in range(rounds):
                client.enqueue_jobs()
                if turn >= BACKLOG // len(addresses):
                    client.run_jobs(f"{number}:{turn}")

    with concurrent.futures.ThreadPoolExecutor(len(addresses)) as clients:
        list(clients.map(work, range(len(addresses))))
