"""Rules that look plausible and break a promise. The model must catch each of them."""

import enum


class Wrong(enum.Enum):
    # Epochs, for every kind of data.
    NO_FENCE = "a replica serves a request that names an earlier epoch"
    FENCE_IN_MEMORY = "a layout that came with a request is forgotten in a crash"
    OLD_QUORUM_ONLY = "during a move, a quorum of the old replicas is enough"
    ANSWERS_OUTLIVE_EPOCH = "a request that is resent in a new epoch keeps its earlier answers"
    COPY_OUTLIVES_EPOCH = "a copy from an earlier epoch counts for the switch"
    PARTIAL_SWITCH = "each new replica, or each region, switches when its own copy is complete"
    MAJORITY_OF_SURVIVORS = "a majority of the replicas that are not removed is a majority"

    # Eventually consistent keys, and changes of n.
    LEAVER_IS_SKIPPED = "a copy needs only a majority, without the replicas that leave"
    REPAIRS_OLD_ONLY = "a read writes its result back to the old replicas alone"
    N_CHANGES_AT_ONCE = "a new n takes effect without a move"
    STAYERS_NEVER_COPY = "replicas that stay copy nothing when n falls"
    LISTED_NODES_NEVER_COPY = "a node that only moves up in the partition's list copies nothing"
    WALKS_THE_RING = "replicas after the third change when another partition switches"

    # Linearizable keys.
    COPY_DROPS_PROMISES = "a copy carries the votes without the promises"
    NEW_ROUND_REPLACES_PROMISES = "likewise, but each epoch needs a new round"
    ELECTS_BY_OLD_ONLY = "during a move, an election needs no promises of the new replicas"
    WRITES_BACK_TO_OLD_ONLY = "a read completes a change on the old replicas alone"
    ROUND_OUTLIVES_HANDOVER = "a leader continues its round after it has deleted its row"

    # Logs.
    APPLIES_TO_OLD_ONLY = "votes bring no records to a new replica, because it copies them"
    TERM_OUTLIVES_HANDOVER = "a leader still trusts its disk after it has deleted records"
    COPY_EARNS_TRUST = "a leader trusts its disk because it has copied the partition"
    RECORD_READS_ARE_UNFENCED = "reads of records name no epoch, because a vote follows them"

    # Tombstones.
    ASKS_REPLICAS_ONLY = "the remover relies on the epoch, and asks only the replicas"
    SKIPS_ABSENT_MEMBER = "the remover does not wait for an absent member that is no replica"
    SYNCHRONISES_OLD_ONLY = "during a move, only the old replicas must store the tombstone"
    IGNORES_EPOCH = "a member answers the remover by whatever epoch it has"
    IGNORES_JOINS = "a member answers the remover although it knows of more members"
    RESEND_ESCAPES_FENCE = "a write that is resent in a new epoch counts as a new operation"
    SERVES_REMOVED_MEMBERS = "a replica serves a removed member whose epoch is current"
