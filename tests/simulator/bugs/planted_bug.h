// Bugs to plant, so that the judge is judged: each breaks one thing at the seam of the node and
// its world, as a mistake in the node, the store or the shell would, and the checker must notice
// within a few seeds. Only the simulator knows them.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace eddy::sim {

enum class PlantedBug : uint16_t {
  kNone,
  kAckBeforeSync,     // what was only committed is called durable
  kForgetHistory,     // after a crash the history goes on as if nothing could have been forgotten
  kReuseCounters,     // after a start the counters begin where they first began
  kDropJoin,          // now and then a replica acknowledges a record without keeping it
  kOverwriteJoin,     // a replica keeps the siblings it is sent in place of its own
  kPutSeesAll,        // a put replaces what its client has never seen
  kPutSeesNothing,    // a put forgets what its client has seen
  kDeleteErases,      // a delete leaves no tombstone
  kDeleteAsksNobody,  // a replica does not tell a delete what else it holds
  // Of additions (tests/simulator/availability/cart_world.h).
  kUpdateNeedsPrimary,    // an update's read is refused like a plain one
  kAdditionNeedsPrimary,  // a blind addition is refused
  kAdditionCreatesKey,    // a blind addition writes the key's type and expiry
  // Of reads and writes again.
  kErrorIsAbsent,       // a read error is called 'not found'
  kStaleRead,           // a replica now and then shows a record that it held before
  kSameAlways,          // a replica says that it holds the same without looking
  kNoRequestIds,        // a retry is taken for a new write
  kUnknownIsNotDone,    // a write of unknown outcome is reported as not done
  kNoAnswer,            // now and then a client gets none
  kTwoAnswers,          // and now and then two
  kFlipBit,             // a value changes on its way to the disk
  kDropHint,            // a stand-in acknowledges a hint and does not keep it
  kFallbackUncounted,   // a coordinator sends a hint, and does not count its fallback node
  kHintUnacked,         // a hint is removed when it is sent, before its owner has it
  kHintsStay,           // hints are never found again
  kHintAsOwn,           // a stand-in that coordinates writes its own record and no hint
  kNoReadRepair,        // what reads bring to replicas that are behind is acknowledged and not kept
  kNoSync,              // replicas are never compared
  kTreeMissed,          // now and then a hash tree is not told of a change
  kTreeSameAlways,      // a replica says that its tree is the same without looking
  kTreesOutlive,        // the hash trees of an older stop are believed after a crash
  kJournalIgnoresGap,   // the trees' journal is replayed although others have written since
  kSubtreeSameAlways,   // a replica says that the fine leaves of a colocated database are equal
  kFilterLooksEmpty,    // every invertible filter is read as empty, so narrowing finds no token
  kRepairAwaitsRest,    // a replica has no Merkle tree while clients write
  kBuildForgetsStaged,  // the build of a tree forgets writes that its next page does not show
  kTreeKeepsOld,        // a hash tree is not told when a write takes the place of others
  kSegmentForgets,      // a list of the records in some leaves lacks its last
  kSyncedAtOnce,        // a member says that it holds what a new layout gives it, unfilled
  kLayoutsForgotten,    // a restart forgets all layouts but the first
  kHandoverKeeps,       // what was handed over is not let go
  kHandoverUnheard,     // what was to be handed over is let go unheard
  kGossipMute,          // nothing of gossip leaves a node
  kReapUnasked,         // members say that they keep nothing for others, whatever they keep
  kReapNever,           // what is reaped stays
  kSiblingsUncapped,    // a key takes siblings without end
  kJoinUnasked,         // a node that wants to wait for an order does not say so
  kTakenAtOnce,         // whoever is taken over from goes before it has handed over
  kDamageForgotten,     // a replica that has lost a record answers as if it had not
  kNewerRefused,        // what a node of a newer version says is taken for damaged
  kStageMute,           // members do not tell each other what is staged
  kCancelMiscounts,     // a cancelled n also counts in the layout from before its change
  kLimitsForgotten,     // a node remembers more than it was given room for
  kColdIsEmpty,         // a row that is not in memory is taken for an empty one
  kScanEndsEarly,       // a scan that meets a row it cannot read ends as if there were no more
  kSlowAskedFirst,      // replicas are asked in the order of the ring, however slow
  kFoundUnasked,        // a first seed that has lost its disk founds a cluster and asks nobody
  kSettingsMute,        // members do not tell each other the settings
  kSettingsForgotten,   // a restart forgets the settings
  kReplicasAtOnce,      // a bucket's new number of replicas counts before data has moved for it
  kTreesMiscount,       // hash trees are kept as a bucket gets another number of replicas
  kEditForgets,         // an edit ends what others have added, as if its command had removed it
  kPromiseForgotten,    // an owner promises a round and does not note it
  kVotesForAll,         // an owner votes for changes that it promised to refuse
  kPopKeeps,            // whoever waits gets an element and leaves it there
  kWokenBlind,          // whoever is woken, since there is something, does not find it
  kLeaveUnheard,        // nobody is told that a client waits no longer
  kChunksUntold,        // a collection is not told that it has chunks
  kHeldIsShown,         // a reader is shown what a key was that a transaction holds
  kHoldsAnyVersion,     // a transaction takes a key that has changed since it has seen it
  kLetGoAsItWas,        // now and then a key forgets what a committed transaction made of it
  kCommitUnwritten,     // a transaction is called committed, and its record does not say so
  kOutcomesUnread,      // a request that was done is not looked for among those that a key names
  kSessionForgotten,    // a node does not heed what a session has seen through others
  kChunksUnnoticed,     // a first owner keeps its counts when a hint or a repair brings it a chunk
  kSummarySkipped,      // a page of chunk summaries lacks its last
  kTidyingCopies,       // a leader gives a new dot to an element that lies in two records
  kDeleteInSteps,       // the first batch of a large delete does not note it
  kSweepEndsEarly,      // the sweep of a large delete is noted as done while chunks are left
  kDeleteIgnoresContext,  // the key leader deletes a large collection, whatever its client has read
  kDeleteBeginsHere,   // a delete without a context removes the elements that its coordinator has
  kExpiredChunkAlone,  // an expired field leaves its increments in another record behind
  kReservedForEver,   // nobody is woken for an element that a client was told of and has left there
  kDigestsUnheard,    // the others' digests are taken to be this node's own
  kMisfitAcked,       // a patch of another record than is here is acknowledged
  kChecksUnheard,     // who is asked for a digest again before it answers is taken to say the same
  kCoresAreMachines,  // each core of a machine counts as a machine, for quorums and for votes
  kScriptUnvoted,     // a script that only reads is answered without a vote on what it has read
  kFormatUntold,      // a new member does not learn the common format from the others
  kHolderHidden,   // a read is not told who holds a key while a round is promised and not voted in
  kAbsentIsBlind,  // the context of an absent key is no condition in a linearizable bucket
  kDeleteUnnoticed,  // nor does a write with the context of a value notice that the value has gone
  kBatchSplit,       // a store accepts or refuses each record of a batch by itself
  kPopUnreported,    // a blocking pop takes an element and answers that its time is over
  kGroupRepeats,  // a program gets the reply of an equal one before it in its group, and is not run
  kCommitRepeats,      // likewise, among the programs that share a linearizable commit
  kGroupUnrecorded,    // a shared linearizable commit records only its first command
  kGuessAnswered,      // a program that runs again is answered with what it has made of its guesses
  kConditionInSteps,   // MSETNX across hash slots reads its keys, and then writes them
  kBatchTorn,          // now and then a transaction loses its last command
  kDoneIsBusy,         // now and then a write that was done is answered with TRYAGAIN
  kWriteBehind,        // a SET lets the connection's next command run before it
  kSetKeepsOld,        // a SET does not replace what is there
  kLeaderUnsynced,     // a key leader ignores what it has read from the other replicas
  kChangesDropped,     // a member tells a subscriber's node of no changed key
  kLanesIgnored,       // a node does not know which writes come from one connection
  kResignationUntold,  // a node that has resigned announces that it is fit
  kHeldUntold,         // a replica does not tell a SET what that has missed
  kAddSkipsPresent,    // ZADD writes nothing for a member that is present
  kEvictedReturns,     // an old write is taken for a new one after its key was evicted
  kEvictNever,         // the keys that the evictor names are not deleted
  kEvictsPersistent,   // a volatile policy evicts keys that have no expiry
  kCreditUnlimited,    // writers never wait for eviction
  kGrowthUnreserved,   // a batch in a cache is sent without its reserved bytes
  kReserveIgnored,     // the leader does not stop a batch at its reserved bytes
  kCountsExpired,      // the counts of keys do not notice that time passes
  kFlushDropped,       // a flush stores nothing in the chunks, and then removes the log
  kReceiptsDropped,    // a batch travels without the receipts of its commands
  kStoredBeforeArrival,  // a leader stores a command that no other node has received
  kResendUnnamed,        // a command is sent to a linearizable key again without its id
  kResendUnordered,      // the id of a command does not tell its connection
  kReturnUnheard,        // a node goes on leading the keys that a restarted peer has taken back
  kFallbackAtOnce,       // a fallback node replaces a replica that is only slow
  kDerivedIsNew,         // a value that a command derives from the key ranks like a new SET
  kSetErasesLater,       // a SET wins over every change that has not seen it, however late
  kSetsNeedLeader,       // pipelined SETs of one hash slot go to its leader
  kSlotReadKeyByKey,     // a program sees each key as of the key's own read
  kRunsBehindFailure,  // a connection does not notice a temporary error, and runs what is behind it
  kExpiryIsValue,      // a change of the expiry writes the value again
  kGroupKeepsOnlyId,   // a consumer group remembers only the last id that it has delivered
  kBlindUpdateLasts,   // a blind update does not take the expiry of its siblings
  kTokensRounded,      // several Paxos rounds give the same fencing token
  kGenerationUnchecked,   // a member accepts a node that has started from an old snapshot
  kRemovalsUntold,        // nobody tells an old disk that tombstones were removed since
  kAgreedTimeForgotten,   // a node starts without the time that it has stored
  kOldDiskDiscards,       // a node that seems to have missed a removal deletes its records
  kZonesIgnored,          // a write is acknowledged from one zone, although another answers
  kRoundFloorLost,        // a node does not remember the rounds of removed keys
  kOwnClockTrusted,       // a node goes by its own clock, whatever the others' say
  kReconnectionTrusted,   // a node treats a new connection like one that has lasted
  kReturnsAtOnce,         // a start into a running cluster brings no penalty
  kBeaconVouchesForDisk,  // a node that is blocked on its disk still says that it is only busy
  kLeaveAwaited,          // a blocked client moves or times out only when its leader confirms that
  kDiskLagUntold,         // a node does not hear that the disk of another one lags
  kPopNotPutBack,         // what a blocking pop takes for a client that has hung up is dropped
  // Of partitions that move (tests/simulator/bugs/move_bugs.h).
  kNoFence,              // replicas serve requests of any epoch
  kFenceInMemory,        // a restart forgets which epochs are refused
  kCopyBeforeFence,      // a copy counts although its source may still take earlier requests
  kLeaverSkipped,        // nothing is copied from the replica that leaves
  kCopyFromOne,          // nothing is copied from the replicas that stay
  kWritesOldOnly,        // a new replica drops the writes that arrive before its switch
  kEarlierReportCounts,  // a copy for an earlier target counts for the newest one
  kAllAcknowledge,       // no partition takes a step while some member is absent
  kSwitchTogether,       // no partition switches before all can
  kHintKeepsEpoch,       // a hint is delivered with the epoch of its write
  kReleaseDeletes,       // a former replica deletes its records without asking who else has them
  kJoinOrderRepeated,    // an order to admit a node outlasts that node's membership
  // Of admin commands (tests/simulator/operator/operator_world.h).
  kOrderUnjudged,         // a change begins whichever members are down
  kForceSkipsCopy,        // a member that answers is removed without a handover
  kCancelKeepsOrders,     // a cancellation ignores the changes that wait
  kQuorumLossUnmarked,    // only the loss of all replicas is marked
  kListEmptiedByMove,     // the list of losses is emptied without a verification
  kFourLayoutsOnly,       // no member is removed while four layouts are live
  kOrderInMemory,         // an order that waits is neither stored nor told to the others
  kVerdictIgnoresChange,  // the verdict leaves out the other live layouts
  kSilenceIsDeath,        // a member that does not answer the operator counts as lost
  // Of point-in-time recovery (tests/simulator/rewind/rewind_judge.h).
  kCutByOwnClock,         // messages carry no tick
  kTickFollowsClockBack,  // a tick falls to the clock's second
  kTickNotStored,         // a node that restarts takes its tick from its clock
  kCheckpointBeforeTick,  // a node takes its checkpoint before it passes the backup's tick
  kBatchSpansTicks,       // all images of a batch get the tick of its first write
  kImageInLaterBatch,     // a checkpoint lacks the images of its last batch
  kSavedOutlivesTick,     // a saved row is not saved again in later ticks
  kNewestImageWins,       // pages are applied from the oldest to the newest
  kAbsenceNotSaved,       // a new row has no image
  kRemovalNotSaved,       // a row that is reaped or handed over has no image
  kHintsNotSaved,         // hints have no images
  kOwnRowsNotSaved,       // transaction records and log rows have no images
  kOutlineSavedAsImage,   // the image of a large record lacks its values
  kDropStopsSaving,       // dropping a bucket switches its history off
  kShortHistoryUsed,      // a node is rewound although it has dropped the pages
  kTwoMembersMissing,     // a restore accepts as many missing members as a write quorum has
  // From here on they need a world with regions.
  kCoordinatorNotesAlone,  // only the coordinator notes a write in its outbox
  kConfirmsEarlierLife,    // a restarted coordinator's word clears the notes of its earlier life
  kParcelAckedEarly,       // a parcel is acknowledged before it is stored
  kParcelsUnfenced,        // a parcel arrives once more, long after a fence
  kOutboxKeepsRecords,     // a note holds the record, which is sent however old it is
  kReapOwnRegion,          // the reaper takes other regions to have the tombstone
  kOutboxIsHints,          // writes for other regions stop the reaper, as hints do
  kNoteWithoutRecord,      // a note is dropped when its record is a hint, or has left the node
  kOverflowForgotten,      // after an outbox has overflowed, the lag falls without a comparison
  kRegionReadsEarly,       // a new region says that it is filled, and is not
  kRegionsIgnored,         // one node stores a restricted bucket in all regions
  kWRegionsIgnored,        // a write with w_regions = 2 is acknowledged by one region
  kWaitsAbroad,            // a write to an ordinary bucket waits for another region
  kBookMissesParcel,       // a leader keeps the counts of a collection when a parcel brings a chunk
  kMajorityOfOwnRegion,    // each region votes on a linearizable key by itself
  kFallbackAbroad,         // a hint goes to a fallback node in another region
  kRelayUnjoined,          // the second hop of a parcel arrives once more, after a fence
  kFillBeforeNotes,        // a new region is filled before the others note writes for it
  kLostRegionReturns,      // members take the parcels of a region that was given up
  kTwinRegion,             // a region keeps its actors after it was restored from snapshots
  kTreesByN,               // anti-entropy carries a restricted bucket to another region
  kExpiredClearedLocally,  // a region deletes a key that has expired there
  kOrphanChunkCleared,     // a chunk that arrives without its collection's head is dropped
  kHomeReturnsEarly,       // a region runs a bucket before the former home's writes arrive
  kDropWithoutRegion,      // parcels leave out the records of a closed bucket
  kRetryAbroad,            // a client repeats a write in another region
  kClaimsUnheard,          // a region does not hear that another one runs a bucket
  kVoteIgnored,            // both sides of a cut run a bucket with failover = "vote"
  kNeighbourForgotten,     // a node speaks for its region without a neighbour that others reach
  kRestartUnnoticed,       // likewise, but only once it has seen that neighbour's process end
  kDroppedHintsForgotten,  // after an overflow, the lag leaves out the writes that were hints
  kDrainUnsent,            // the nodes of a drained region leave without sending their last writes
  // Of rows and indexes (tests/simulator/rows/sim_rows.h).
  kRangeOneReplica,       // a range lists one replica
  kRangeSilenceAgrees,    // a row that a replica has not listed counts as absent
  kRangeEndsEarly,        // a range ends where a list ends
  kRangeErrorIsEmpty,     // a range without its replicas is empty
  kIndexUnverified,       // a look-up trusts the entries
  kEntryAfterValue,       // an entry is written after its value
  kEntryWithoutStamp,     // an entry is named by its term and key alone
  kRowEntryRemovedEarly,  // an entry is removed before its value is replaced
  kEntryRemovedByReader,  // a look-up removes the entries that no value names
  kRepairTakesYoung,      // a repair removes the entries of writes in flight
  // Of tables (tests/simulator/tables/table_bugs.h).
  kPageLongest,              // a page ends where the list with the records ends, not the shortest
  kPageHidesTombstones,      // replicas list only live items
  kPageTrustsUnsettled,      // equal rows count although a later round was promised
  kPageUnsynced,             // a replica lists rows that are not on its disk yet
  kPageIgnoresLock,          // a page shows an item that a transaction holds
  kPageListsOnce,            // a page that has met a difference does not list again
  kIndexKeepsCopies,         // a query of an index shows a copy instead of reading the item
  kIndexDropsMovedItem,      // it leaves out an item whose sort key is not that of the entry
  kEntryAfterItem,           // an entry is written when its item may have been voted on
  kEntryRemovedEarly,        // the old entry is removed before the vote has succeeded
  kLockWithoutEntry,         // a transaction writes no entries
  kCleanByRead,              // a cleaner removes an entry without beginning a new epoch
  kStaleEntriesKept,         // no entry is removed
  kBackfillUnfenced,         // a backfill begins before every member knows the index
  kBackfillSkipsUncertain,   // a backfill leaves out the rows on which replicas differ
  kBackfillSkipsDeleted,     // a backfill visits only live items
  kOldDefinitionAccepted,    // a leader takes a write that does not know an index
  kInheritEventual,          // a write to a global table keeps the entries of the item it replaces
  kExpiryUnconditional,      // TTL deletes an item that has been renewed since it was read
  kExpiryNever,              // TTL deletes nothing
  kRetryRunsAgain,           // an item does not remember invocations
  kRefusalUnrecorded,        // a retry passes for a first attempt, whose refusal is not recorded
  kRepeatedIdIsRetry,        // a new request gets the reply of an earlier one with its id
  kArchiveUnwritten,         // a write claims an archive of receipts that was never stored
  kTokenForgotten,           // a transaction does not find its idempotency token
  kTokenOutsideTransaction,  // a token is recorded before its transaction runs
  kTransactionTorn,          // a transaction leaves out its second write
  kTableIdReused,            // a new table gets the id of a deleted one
  kDroppedRowsKept,          // the rows of a deleted table stay
  // Of streams (tests/simulator/tables/stream_bugs.h).
  kStreamFromFeed,        // an item keeps only its latest event
  kMoverReadsOneReplica,  // a mover takes the events that its own store has
  kMarksInMemory,         // a restart loses the marks
  kOnlyLeaderMarks,       // the other replicas do not report an item
  kTrimTakesAll,          // a trim removes all events of its item
  kTrimBeforeBatch,       // events are trimmed before their batch is stored
  kTrimUnawaited,         // an item leaves the untrimmed list before its trim has ended
  kBatchUnconditional,    // a batch overwrites one with the same number
  kUntrimmedNotCarried,   // a batch lists only its own items as untrimmed
  kFloorUnchecked,        // a batch counts although its number has expired
  kFenceDropsEvents,      // a fence removes its item's events
  kEnableWithoutVotes,    // a stream is enabled without a vote on each row
  kCloseWithoutScan,      // a stream is closed while items hold its events
  // Of lasting faults (tests/simulator/availability/availability.h).
  kTunnelReportsClosed,  // the end of a tunnel counts as the end of the peer's process
  kNoTunnels,            // nothing is relayed
  kLeadsByOwnView,       // a node takes a replica that it lacks for one that all nodes lack
  kFailedDiskLeads,      // the other nodes go on choosing a replica whose store has failed
  kSlowNodeLeads,        // a slow network brings no penalty
  // Of partial failures (tests/simulator/availability/sickness.h).
  kStallsUnmeasured,    // only a constant delay brings a penalty
  kLoopStallsUntold,    // a node does not say that it has waited for a processor
  kSlowNodeKeepsKeys,   // the other nodes ignore a penalty for eventually consistent keys
  kRoutesIgnoreHealth,  // a sick relay keeps its tunnels, and a lossy link gets none
  // Of replicated logs (tests/simulator/bugs/log_bugs.h).
  kLogAppliedUndecided,  // a replica applies an entry as soon as it votes for it
  kLogAppliedAtLeader,   // the other replicas acknowledge an entry's records without storing them
  kLogUnsynced,          // the other replicas vote before their sync
  kLogGapIgnored,        // a new leader takes its own records for complete
  kLogPromiseIgnored,    // a replica votes although it has promised a later round
  kLogReadUnconfirmed,   // reads wait for no other replica
  kLogEntryUnrecovered,  // a new leader drops the entry that it finds
  kLogOutcomesLost,      // a new leader forgets which commands have taken effect
  kLogScriptEarly,       // a script runs although the one before it has to be sent again
  kLogReadTorn,          // MGET reads its keys one by one
  kLogDroppedAtOnce,     // a database loses its log while replies still precede their records
  kSweepMissesRecords,   // a flush ends although its records are not deleted
  kGenerationLost,       // a page of records does not show which were written after a clearing
  kSummaryIgnoresClearing,  // a chunk index counts the chunks that a clearing has deleted
  kListingMissesChange,     // KEYS is not corrected by the writes during its walk
  kListingByOwnClock,       // listings and counts do not use the log's time
  kBatchFollowsPartial,     // a batch runs although its predecessor has stopped early
  kReplyInLaterEntry,       // a new leader finds an entry without its long replies
  kRowKeepsReplies,         // every vote carries all unconfirmed replies and messages
  kColdReadIgnoresTerm,     // a record from the leader's disk counts after the next election
  kMessageBeforeDecision,   // a replica publishes an entry's messages when it votes
  kReadKeepsExpired,        // a read does not delete the expired key that it finds
  kPatchBaseLost,           // a crash keeps a stored patch, but not the row that it changes
  kHintOfUndecidedEntry,    // a leader keeps hints of an entry as soon as it votes for it
  kHintCountsAsVote,        // a leader that keeps a hint needs one vote less
  // Of connections (tests/simulator/redis/connection_plan.h).
  kRefusalStopsNothing,  // the commands behind a temporary error run
  kLateReadTrusted,      // the reply of a read counts although it has overtaken an earlier read
  kFailedWatchIgnored,   // EXEC commits after a WATCH that has failed
  kMoveUnconditional,    // MOVE copies and deletes, whatever happens in between
  kRunSkipsVote,         // a node answers a run of reads from its own replica
  kRunHidesUnread,       // a key that a run has not read counts as absent
  kMessageGapIgnored,    // subscribers stay connected after their node has missed messages
  kInvalidationLate,     // invalidations take a slower path than messages
  kMarkerLate,           // a subscription takes effect later than its place in the log
  kLeaseIgnored,         // a subscription does not wait for the nodes that hold a lease
  kLeaderUnwatched,      // subscribers stay connected to a node that is cut off
  // Of admission (tests/simulator/node/sim_admission.h).
  kWaitsExpireLate,  // requests that have waited too long are refused only every five seconds
  kReplyLost,        // now and then the reply to an admitted request does not reach its connection
  kCount
};

inline constexpr std::array<std::string_view, static_cast<size_t>(PlantedBug::kCount)>
    kPlantedBugNames = {"none",
                        "ack-before-sync",
                        "forget-history",
                        "reuse-counters",
                        "drop-join",
                        "overwrite-join",
                        "put-sees-all",
                        "put-sees-nothing",
                        "delete-erases",
                        "delete-asks-nobody",
                        "update-needs-primary",
                        "addition-needs-primary",
                        "addition-creates-key",
                        "error-is-absent",
                        "stale-read",
                        "same-always",
                        "no-request-ids",
                        "unknown-is-not-done",
                        "no-answer",
                        "two-answers",
                        "flip-bit",
                        "drop-hint",
                        "fallback-uncounted",
                        "hint-unacked",
                        "hints-stay",
                        "hint-as-own",
                        "no-read-repair",
                        "no-sync",
                        "tree-missed",
                        "tree-same-always",
                        "trees-outlive",
                        "journal-ignores-gap",
                        "subtree-same-always",
                        "filter-looks-empty",
                        "repair-awaits-rest",
                        "build-forgets-staged",
                        "tree-keeps-old",
                        "segment-forgets",
                        "synced-at-once",
                        "layouts-forgotten",
                        "handover-keeps",
                        "handover-unheard",
                        "gossip-mute",
                        "reap-unasked",
                        "reap-never",
                        "siblings-uncapped",
                        "join-unasked",
                        "taken-at-once",
                        "damage-forgotten",
                        "newer-refused",
                        "stage-mute",
                        "cancel-miscounts",
                        "limits-forgotten",
                        "cold-is-empty",
                        "scan-ends-early",
                        "slow-asked-first",
                        "found-unasked",
                        "settings-mute",
                        "settings-forgotten",
                        "replicas-at-once",
                        "trees-miscount",
                        "edit-forgets",
                        "promise-forgotten",
                        "votes-for-all",
                        "pop-keeps",
                        "woken-blind",
                        "leave-unheard",
                        "chunks-untold",
                        "held-is-shown",
                        "holds-any-version",
                        "let-go-as-it-was",
                        "commit-unwritten",
                        "outcomes-unread",
                        "session-forgotten",
                        "chunks-unnoticed",
                        "summary-skipped",
                        "tidying-copies",
                        "delete-in-steps",
                        "sweep-ends-early",
                        "delete-ignores-context",
                        "delete-begins-here",
                        "expired-chunk-alone",
                        "reserved-for-ever",
                        "digests-unheard",
                        "misfit-acked",
                        "checks-unheard",
                        "cores-are-machines",
                        "script-unvoted",
                        "format-untold",
                        "holder-hidden",
                        "absent-is-blind",
                        "delete-unnoticed",
                        "batch-split",
                        "pop-unreported",
                        "group-repeats",
                        "commit-repeats",
                        "group-unrecorded",
                        "guess-answered",
                        "condition-in-steps",
                        "batch-torn",
                        "done-is-busy",
                        "write-behind",
                        "set-keeps-old",
                        "leader-unsynced",
                        "changes-dropped",
                        "lanes-ignored",
                        "resignation-untold",
                        "held-untold",
                        "add-skips-present",
                        "evicted-returns",
                        "evict-never",
                        "evicts-persistent",
                        "credit-unlimited",
                        "growth-unreserved",
                        "reserve-ignored",
                        "counts-expired",
                        "flush-dropped",
                        "receipts-dropped",
                        "stored-before-arrival",
                        "resend-unnamed",
                        "resend-unordered",
                        "return-unheard",
                        "fallback-at-once",
                        "derived-is-new",
                        "set-erases-later",
                        "sets-need-leader",
                        "slot-read-key-by-key",
                        "runs-behind-failure",
                        "expiry-is-value",
                        "group-keeps-only-id",
                        "blind-update-lasts",
                        "tokens-rounded",
                        "generation-unchecked",
                        "removals-untold",
                        "agreed-time-forgotten",
                        "old-disk-discards",
                        "zones-ignored",
                        "round-floor-lost",
                        "own-clock-trusted",
                        "reconnection-trusted",
                        "returns-at-once",
                        "beacon-vouches-for-disk",
                        "leave-awaited",
                        "disk-lag-untold",
                        "pop-not-put-back",
                        "no-fence",
                        "fence-in-memory",
                        "copy-before-fence",
                        "leaver-skipped",
                        "copy-from-one",
                        "writes-old-only",
                        "earlier-report-counts",
                        "all-acknowledge",
                        "switch-together",
                        "hint-keeps-epoch",
                        "release-deletes",
                        "join-order-repeated",
                        "order-unjudged",
                        "force-skips-copy",
                        "cancel-keeps-orders",
                        "quorum-loss-unmarked",
                        "list-emptied-by-move",
                        "four-layouts-only",
                        "order-in-memory",
                        "verdict-ignores-change",
                        "silence-is-death",
                        "cut-by-own-clock",
                        "tick-follows-clock-back",
                        "tick-not-stored",
                        "checkpoint-before-tick",
                        "batch-spans-ticks",
                        "image-in-later-batch",
                        "saved-outlives-tick",
                        "newest-image-wins",
                        "absence-not-saved",
                        "removal-not-saved",
                        "hints-not-saved",
                        "own-rows-not-saved",
                        "outline-saved-as-image",
                        "drop-stops-saving",
                        "short-history-used",
                        "two-members-missing",
                        "coordinator-notes-alone",
                        "confirms-earlier-life",
                        "parcel-acked-early",
                        "parcels-unfenced",
                        "outbox-keeps-records",
                        "reap-own-region",
                        "outbox-is-hints",
                        "note-without-record",
                        "overflow-forgotten",
                        "region-reads-early",
                        "regions-ignored",
                        "w-regions-ignored",
                        "waits-abroad",
                        "book-misses-parcel",
                        "majority-of-own-region",
                        "fallback-abroad",
                        "relay-unjoined",
                        "fill-before-notes",
                        "lost-region-returns",
                        "twin-region",
                        "trees-by-n",
                        "expired-cleared-locally",
                        "orphan-chunk-cleared",
                        "home-returns-early",
                        "drop-without-region",
                        "retry-abroad",
                        "claims-unheard",
                        "vote-ignored",
                        "neighbour-forgotten",
                        "restart-unnoticed",
                        "dropped-hints-forgotten",
                        "drain-unsent",
                        "range-one-replica",
                        "range-silence-agrees",
                        "range-ends-early",
                        "range-error-is-empty",
                        "index-unverified",
                        "entry-after-value",
                        "entry-without-stamp",
                        "row-entry-removed-early",
                        "entry-removed-by-reader",
                        "repair-takes-young",
                        "page-longest",
                        "page-hides-tombstones",
                        "page-trusts-unsettled",
                        "page-unsynced",
                        "page-ignores-lock",
                        "page-lists-once",
                        "index-keeps-copies",
                        "index-drops-moved-item",
                        "entry-after-item",
                        "entry-removed-early",
                        "lock-without-entry",
                        "clean-by-read",
                        "stale-entries-kept",
                        "backfill-unfenced",
                        "backfill-skips-uncertain",
                        "backfill-skips-deleted",
                        "old-definition-accepted",
                        "inherit-eventual",
                        "expiry-unconditional",
                        "expiry-never",
                        "retry-runs-again",
                        "refusal-unrecorded",
                        "repeated-id-is-retry",
                        "archive-unwritten",
                        "token-forgotten",
                        "token-outside-transaction",
                        "transaction-torn",
                        "table-id-reused",
                        "dropped-rows-kept",
                        "stream-from-feed",
                        "mover-reads-one-replica",
                        "marks-in-memory",
                        "only-leader-marks",
                        "trim-takes-all",
                        "trim-before-batch",
                        "trim-unawaited",
                        "batch-unconditional",
                        "untrimmed-not-carried",
                        "floor-unchecked",
                        "fence-drops-events",
                        "enable-without-votes",
                        "close-without-scan",
                        "tunnel-reports-closed",
                        "no-tunnels",
                        "leads-by-own-view",
                        "failed-disk-leads",
                        "slow-node-leads",
                        "stalls-unmeasured",
                        "loop-stalls-untold",
                        "slow-node-keeps-keys",
                        "routes-ignore-health",
                        "log-applied-undecided",
                        "log-applied-at-leader",
                        "log-unsynced",
                        "log-gap-ignored",
                        "log-promise-ignored",
                        "log-read-unconfirmed",
                        "log-entry-unrecovered",
                        "log-outcomes-lost",
                        "log-script-early",
                        "log-read-torn",
                        "log-dropped-at-once",
                        "sweep-misses-records",
                        "generation-lost",
                        "summary-ignores-clearing",
                        "listing-misses-change",
                        "listing-by-own-clock",
                        "batch-follows-partial",
                        "reply-in-later-entry",
                        "row-keeps-replies",
                        "cold-read-ignores-term",
                        "message-before-decision",
                        "read-keeps-expired",
                        "patch-base-lost",
                        "hint-of-undecided-entry",
                        "hint-counts-as-vote",
                        "refusal-stops-nothing",
                        "late-read-trusted",
                        "failed-watch-ignored",
                        "move-unconditional",
                        "run-skips-vote",
                        "run-hides-unread",
                        "message-gap-ignored",
                        "invalidation-late",
                        "marker-late",
                        "lease-ignored",
                        "leader-unwatched",
                        "waits-expire-late",
                        "reply-lost"};

constexpr bool IsOfAdmission(PlantedBug bug) { return bug >= PlantedBug::kWaitsExpireLate; }
constexpr bool IsOfCarts(PlantedBug bug) {
  return bug >= PlantedBug::kUpdateNeedsPrimary && bug <= PlantedBug::kAdditionCreatesKey;
}
constexpr bool IsOfConnections(PlantedBug bug) {
  return bug >= PlantedBug::kRefusalStopsNothing && bug <= PlantedBug::kLeaderUnwatched;
}
constexpr bool IsOfLogs(PlantedBug bug) { return bug > PlantedBug::kCloseWithoutScan; }
constexpr bool IsOfAvailability(PlantedBug bug) {
  return bug >= PlantedBug::kTunnelReportsClosed && bug < PlantedBug::kStallsUnmeasured;
}
constexpr bool IsOfSickness(PlantedBug bug) {
  return bug >= PlantedBug::kStallsUnmeasured && bug <= PlantedBug::kRoutesIgnoreHealth;
}
constexpr bool IsOfTables(PlantedBug bug) {
  return bug > PlantedBug::kDrainUnsent && !IsOfLogs(bug);
}
constexpr bool IsOfRows(PlantedBug bug) {
  return bug >= PlantedBug::kRangeOneReplica && bug <= PlantedBug::kRepairTakesYoung;
}
constexpr bool IsOfStreams(PlantedBug bug) {
  return bug > PlantedBug::kDroppedRowsKept && !IsOfLogs(bug);
}
constexpr bool IsOfThinWrites(PlantedBug bug) {
  return bug == PlantedBug::kSyncedAtOnce || bug == PlantedBug::kLeaverSkipped ||
         bug == PlantedBug::kCopyFromOne || bug == PlantedBug::kQuorumLossUnmarked ||
         bug == PlantedBug::kListEmptiedByMove;
}
constexpr bool IsOfOperators(PlantedBug bug) {
  return bug >= PlantedBug::kOrderUnjudged && bug <= PlantedBug::kSilenceIsDeath;
}
constexpr bool IsOfRewinds(PlantedBug bug) {
  return bug >= PlantedBug::kCutByOwnClock && bug <= PlantedBug::kTwoMembersMissing;
}
constexpr bool IsOfRegions(PlantedBug bug) {
  return bug == PlantedBug::kInheritEventual ||
         (bug >= PlantedBug::kCoordinatorNotesAlone && bug <= PlantedBug::kDrainUnsent);
}

// Too few seeds expose these, so a scenario names each after "fails with".
inline constexpr std::array kBugsOfScenarios = {
    PlantedBug::kRemovalsUntold,       PlantedBug::kAgreedTimeForgotten,
    PlantedBug::kOldDiskDiscards,      PlantedBug::kZonesIgnored,
    PlantedBug::kJournalIgnoresGap,    PlantedBug::kHeldUntold,
    PlantedBug::kSubtreeSameAlways,    PlantedBug::kForgetHistory,
    PlantedBug::kHintUnacked,          PlantedBug::kHintAsOwn,
    PlantedBug::kDamageForgotten,      PlantedBug::kScriptUnvoted,
    PlantedBug::kHolderHidden,         PlantedBug::kReservedForEver,
    PlantedBug::kResignationUntold,    PlantedBug::kAddSkipsPresent,
    PlantedBug::kTidyingCopies,        PlantedBug::kDeleteInSteps,
    PlantedBug::kDeleteBeginsHere,     PlantedBug::kExpiredChunkAlone,
    PlantedBug::kReceiptsDropped,      PlantedBug::kStoredBeforeArrival,
    PlantedBug::kResendUnnamed,        PlantedBug::kResendUnordered,
    PlantedBug::kFallbackAtOnce,       PlantedBug::kGroupUnrecorded,
    PlantedBug::kGenerationUnchecked,  PlantedBug::kRoundFloorLost,
    PlantedBug::kLeaveAwaited,         PlantedBug::kReconnectionTrusted,
    PlantedBug::kReturnsAtOnce,        PlantedBug::kBeaconVouchesForDisk,
    PlantedBug::kAckBeforeSync,        PlantedBug::kLeadsByOwnView,
    PlantedBug::kLogUnsynced,          PlantedBug::kLogReadUnconfirmed,
    PlantedBug::kLeaveUnheard,         PlantedBug::kGroupRepeats,
    PlantedBug::kLogReadTorn,          PlantedBug::kLogDroppedAtOnce,
    PlantedBug::kFormatUntold,         PlantedBug::kFilterLooksEmpty,
    PlantedBug::kHintOfUndecidedEntry, PlantedBug::kHintCountsAsVote,
    PlantedBug::kGrowthUnreserved,     PlantedBug::kReserveIgnored,
    PlantedBug::kGroupKeepsOnlyId,     PlantedBug::kBlindUpdateLasts,
    PlantedBug::kListingByOwnClock,    PlantedBug::kNoFence,
    PlantedBug::kFenceInMemory,        PlantedBug::kCopyBeforeFence,
    PlantedBug::kLeaverSkipped,        PlantedBug::kWritesOldOnly,
    PlantedBug::kEarlierReportCounts,  PlantedBug::kAllAcknowledge,
    PlantedBug::kSwitchTogether,       PlantedBug::kHintKeepsEpoch,
    PlantedBug::kReleaseDeletes,       PlantedBug::kJoinOrderRepeated,
    PlantedBug::kSetsNeedLeader,       PlantedBug::kSweepEndsEarly,
    PlantedBug::kDeleteIgnoresContext, PlantedBug::kDiskLagUntold,
    PlantedBug::kPopNotPutBack};

// Few seeds expose these, or none. Directed tests do.
inline constexpr std::array kBugsWithoutSeed = {
    PlantedBug::kArchiveUnwritten,   PlantedBug::kBackfillSkipsDeleted,
    PlantedBug::kBackfillUnfenced,   PlantedBug::kPageHidesTombstones,
    PlantedBug::kPageListsOnce,      PlantedBug::kPageTrustsUnsettled,
    PlantedBug::kMarksInMemory,      PlantedBug::kOnlyLeaderMarks,
    PlantedBug::kFloorUnchecked,     PlantedBug::kEnableWithoutVotes,
    PlantedBug::kCloseWithoutScan,   PlantedBug::kBatchUnconditional,
    PlantedBug::kUntrimmedNotCarried};

// These need a cut inside a region, as in tests/simulator/regions/region_schedules.h.
inline constexpr std::array kBugsOfBridges = {PlantedBug::kNeighbourForgotten,
                                              PlantedBug::kRestartUnnoticed,
                                              PlantedBug::kDroppedHintsForgotten};

constexpr bool IsFoundBySeed(PlantedBug bug) {
  const auto is_in = [bug](const auto& bugs) { return std::ranges::count(bugs, bug) > 0; };
  return !is_in(kBugsOfScenarios) && !is_in(kBugsWithoutSeed) && !is_in(kBugsOfBridges);
}

}  // namespace eddy::sim
