"""Counterexamples, step by step. Each begins with the partition on ABC, and with members D and E.

`world.do(action, "A", "AB")` begins an operation at A, and lets A and B exchange messages. All
other messages stay in flight until `time_out`.
"""

from log import Log
from paxos import Paxos
from quorums import Quorums, every, one
from tombstones import KEY, Tombstones

# Linearizable keys.


def sources_restart_after_the_copy(world: Paxos) -> None:
    world.move("ABD")
    world.work("D")
    world.connect("BCD")
    world.switch()
    world.time_out()
    for name in "BC":
        world.crash(world.nodes[name])
    world.tell("AD")
    world.do(world.write, "A", "AD")
    world.do(world.read, "E", "BCE")


def new_replica_answers_before_its_copy(world: Paxos) -> None:
    world.do(world.write, "B", "BC")
    world.time_out()
    world.move("ABD")
    world.tell("E")
    world.do(world.read, "E", "DE")
    world.work("BCD")
    world.switch()
    world.tell("A")
    world.connect("AE")


def move_of_two_replicas_is_cancelled_after_one_copy(world: Paxos) -> None:
    """With one voter in each of three regions, D and E are in different regions."""
    world.move("DEC")
    world.work("ABD")
    world.time_out()
    world.tell("C")
    world.do(world.write, "C", "ACE")
    world.switch()
    world.cancel()
    world.tell("B")
    world.do(world.read, "B", "BD")


def two_of_five_replicas_are_removed(world: Paxos) -> None:
    world.move("ABCDE", n=5)
    world.work("ABCDE")
    world.switch()
    world.tell("C")
    world.do(world.write, "C", "CDE")
    world.time_out()
    for name in "DE":
        world.remove_member(name, successor=world.add_member())
    world.tell("A")
    world.do(world.read, "A", "ABF")


def election_spans_a_move(world: Paxos) -> None:
    """B has the promises of B and C. After the move, A and D are a majority without either."""
    world.clock_lags["A"] = 1000
    world.do(world.write, "A", "AB")
    world.time_out()
    world.do(world.write, "B", "B")
    world.reach("B", "C")
    world.move("ABD")
    world.work("ACD")
    world.switch()
    world.tell("AD")
    world.do(world.write, "A", "AD")
    world.connect("BCD")


def election_follows_the_copy(world: Paxos) -> None:
    world.do(world.write, "A", "AB")
    world.move("ABD")
    world.work("ACD")
    world.time_out()
    world.tell("B")
    world.do(world.write, "B", "B")
    world.reach("B", "C")
    world.switch()
    world.tell("AD")
    world.do(world.write, "A", "AD")
    world.connect("BCD")


def read_completes_a_change_after_the_copy(world: Paxos) -> None:
    world.move("ABD")
    world.work("ABCD")
    world.do(world.write, "A", "ABCD")
    world.do(world.write, "A", "A")
    world.time_out()
    world.do(world.read, "C", "C")
    world.reach("C", "AD")
    world.reach("AD", "C")
    world.connect("AC")
    world.time_out()
    world.switch()
    world.tell("B")
    world.do(world.read, "B", "BD")


def leave_and_return(world: Paxos) -> None:
    """A hands the partition over and deletes it. Then it becomes a new replica again."""
    world.move("DBC")
    world.work("ABCD")
    world.switch()
    world.work("ABCD")
    world.move("ABC")
    world.tell("ABCDE")


def returning_leader_gets_an_outdated_row(world: Paxos) -> None:
    world.do(world.write, "A", "ABC")
    world.move("ABE")
    world.work("ABCE")
    world.cancel()
    world.tell("ABC")
    world.do(world.write, "A", "ABC")
    leave_and_return(world)
    world.do(lambda node: world.hand_over(node, "row"), "E", "AE")
    world.do(world.write, "A", "ABCD")


# Logs.


def leader_returns_with_an_empty_disk(world: Log) -> None:
    for action in (world.write, world.compare, world.command):
        world.do(action, "A", "ABC")
    leave_and_return(world)
    world.do(world.command, "A", "ABCD")


def read_of_records_arrives_after_the_handover(world: Log) -> None:
    for action in (world.write, world.command, world.command):
        world.do(action, "B", "BC")
    world.time_out()
    world.do(world.write, "A", "ABC")
    world.do(world.command, "A", "A")
    world.move("DE" + world.add_member())
    world.work("DEF")
    world.connect("ADEF")
    world.connect("BCDEF")
    world.switch()
    world.work("BCDEF")
    world.connect("ABCDEF")


# Tombstones.


def put_and_delete(world: Tombstones, put_among: str) -> None:
    world.do(world.put, "A", put_among)
    world.time_out()
    world.do(world.delete, "A", "ABC")
    world.time_out()


def remove_tombstone(world: Tombstones, among: str) -> None:
    world.do(world.remove, "A", among)
    world.persist(among)


def absent_member_holds_a_hint(world: Tombstones) -> None:
    """E delivers its hint under the current epoch, as it must if that is a write's only copy."""
    put_and_delete(world, "ABCE")
    world.cut_off = "E"
    remove_tombstone(world, "ABCD")
    world.work("ABCE")


def removed_member_holds_a_hint(world: Tombstones) -> None:
    """E is no replica, so its removal leaves the epoch as it is."""
    put_and_delete(world, "ABCE")
    world.remove_member("E", successor=world.add_member())
    world.tell("ABCDF")
    remove_tombstone(world, "ABCDF")
    world.do(lambda node: world.hand_over(node, KEY), "E", "ABCE")


def new_replica_has_copied_the_value(world: Tombstones) -> None:
    world.do(world.put, "A", "ABC")
    world.time_out()
    world.move("ABD")
    world.work("ABCD")
    world.do(world.delete, "A", "ABC")
    world.time_out()
    remove_tombstone(world, "ABCDE")
    world.switch()


def former_replica_has_missed_the_switch(world: Tombstones) -> None:
    world.do(world.put, "A", "ABC")
    world.time_out()
    world.move("ABD")
    world.work("ABCD")
    world.switch()
    world.tell("ABDE")
    world.do(world.delete, "A", "ABD")
    world.time_out()
    remove_tombstone(world, "ABCDE")
    world.work("ABCDE")


def begin_fence_during_a_put(world: Tombstones) -> None:
    """D's put has reached only A, was deleted there, and names an epoch that has ended."""
    world.do(world.put, "D", "AD")
    world.move("ABE")
    world.cancel()
    world.tell("ABC")
    world.do(world.delete, "A", "ABC")
    world.messages.clear()
    world.do(world.remove, "A", "ABC")
    world.deliver(lambda message: "A" in (message.sender, message.receiver))
    world.resend("D")


def put_is_resent_during_the_fence(world: Tombstones) -> None:
    begin_fence_during_a_put(world)
    world.reach("D", "B")
    world.reach("B", "D")
    world.messages.clear()
    world.persist("ABCDE")
    world.resend("D")
    world.connect("ABCD")


def put_is_resent_to_a_new_member(world: Tombstones) -> None:
    """The join leaves the epoch as it is, and makes F the fallback node."""
    begin_fence_during_a_put(world)
    world.add_member()
    world.tell("D")
    world.connect("ABCDF")
    world.persist("ABCDE")
    world.work("ABCF")


# No rule prevents these two.


def majority_is_removed(world: Paxos) -> None:
    """The cluster has to mark the partition as lost."""
    world.do(world.write, "B", "BC")
    world.time_out()
    for name in "BC":
        world.remove_member(name, successor=world.add_member())
    world.tell("A")
    world.do(world.read, "A", "AF")


def removed_member_answers_alone(world: Quorums) -> None:
    world.excuses_removed_members = False
    world.remove_member("C", successor=world.add_member())
    world.tell("A")
    world.do(lambda node: world.write(node, "fixed", every), "A", "ABF")
    world.do(lambda node: world.read(node, "fixed", one), "C", "C")
