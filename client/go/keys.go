package eddy

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"
)

// Keys has the operations that clients and sessions share.
type Keys struct {
	cluster *cluster
	session chan string // holds the token while no request has it; nil outside a session
}

// Written is the result of a write.
type Written struct {
	// Context is for the next write.
	Context string
	// Version is the key's new version after a conditional put.
	Version string
}

// Get reads a key. The entry has no siblings if the key does not exist.
func (k *Keys) Get(ctx context.Context, bucket, key string, options ...Option) (Entry, error) {
	results, err := k.Batch(ctx, bucket, Get(key, options...))
	return results[0].Entry, err
}

// Put stores a value. Without Replacing it becomes a sibling, or replaces the others in a last-writer-wins bucket.
func (k *Keys) Put(ctx context.Context, bucket, key string, value []byte, options ...Option) (Written, error) {
	results, err := k.Batch(ctx, bucket, Put(key, value, options...))
	return Written{results[0].Context, results[0].Version}, err
}

// Delete removes the values that Replacing names, or else all values. The key's rows stay.
func (k *Keys) Delete(ctx context.Context, bucket, key string, options ...Option) (Written, error) {
	results, err := k.Batch(ctx, bucket, Delete(key, options...))
	return Written{results[0].Context, results[0].Version}, err
}

// ErrDelete is what a merge function returns to delete the key.
var ErrDelete = errors.New("eddy: delete the key")

// Update reads a key, passes its entry to merge, and writes the result. An error of merge writes
// nothing, and ErrDelete deletes the key. A nil value is an error, and so is a collection.
//
// The key keeps its expiry. A result that equals a sibling keeps that one's content type, metadata and
// terms. Any other gets the last content type and metadata, and all terms. Options override these.
//
// A concurrent write is not lost. In an eventually consistent bucket it becomes a sibling. In a
// linearizable bucket the update starts again, so merge can run several times. A client's updates of one
// key run in turn.
func (k *Keys) Update(ctx context.Context, bucket, key string, merge func(Entry) ([]byte, error), options ...Option) (Written, error) {
	defer k.cluster.updates.take(ctx, [3]any{bucket, key, membersOf(options)["sort"]}, k.cluster.config.Timeout)()
	var err error
	deadline := time.Now().Add(k.cluster.config.Timeout)
	for round := 0; pause(ctx, round, deadline); round++ {
		entry, readErr := k.Get(ctx, bucket, key, with(only(options, "sort", "r", "pr", "w", "sloppy"), Option{"for_update", true})...)
		if readErr != nil {
			return Written{}, readErr
		}
		if entry.Type != "string" {
			return Written{}, ErrInvalidArgument.with(
				"nothing written: the key is a %s, which Update would turn into a string; use Command", entry.Type)
		}
		value, mergeErr := merge(entry)
		var written Written
		switch {
		case errors.Is(mergeErr, ErrDelete):
			written, err = k.deleteRead(ctx, bucket, key, entry, options)
		case mergeErr != nil:
			return Written{}, mergeErr
		case value == nil:
			return Written{}, ErrInvalidArgument.with("nothing written: the merge function returned nil; return a value, or ErrDelete")
		default:
			written, err = k.Put(ctx, bucket, key, value, append(keptOf(entry, value, options), options...)...)
		}
		// At the limit of siblings, a write succeeds only if it has read some of them.
		isCrowded := errors.Is(err, ErrTooLarge) && strings.Contains(err.Error(), "siblings")
		if errors.Is(err, ErrUnknownOutcome) || !(errors.Is(err, ErrConflict) || isCrowded) {
			return written, err
		}
	}
	if ctx.Err() != nil {
		err = ErrUnavailable.because(ctx.Err(), "nothing written")
	}
	return Written{}, err
}

func (k *Keys) deleteRead(ctx context.Context, bucket, key string, entry Entry, options []Option) (Written, error) {
	if entry.isBlind {
		return Written{}, ErrUnavailable.with("nothing deleted: too few of the key's primary replicas answered to know what it holds")
	}
	// A delete without a context would remove values that were written after the read.
	if entry.Context == "" {
		return Written{}, nil
	}
	return k.Delete(ctx, bucket, key, with(only(options, "sort", "w", "pw", "sloppy"), Replacing(entry.Context))...)
}

// keptOf returns what the result of a merge keeps of the entry.
func keptOf(entry Entry, value []byte, given []Option) []Option {
	var kept []Option
	if entry.Context != "" {
		kept = append(kept, Replacing(entry.Context))
	}
	if len(only(given, "ttl_ms")) == 0 {
		kept = append(kept, ExpiresAt(entry.ExpiresAt()))
	}
	siblings := entry.Siblings
	if place := lastWith(siblings, value); place >= 0 {
		siblings = siblings[place : place+1]
	}
	var described []Option
	terms := map[string][]string{}
	for _, sibling := range siblings {
		if sibling.Metadata != nil {
			described = []Option{ContentType(sibling.ContentType), Metadata(sibling.Metadata)}
		} else if sibling.ContentType != "" {
			described = []Option{ContentType(sibling.ContentType)}
		}
		for index, own := range sibling.Terms {
			terms[index] = append(terms[index], own...)
		}
	}
	return append(append(kept, described...), Option{"index", terms})
}

// turns lets the callers with the same name through one at a time. Correctness does not depend on it,
// so a caller goes ahead when its queue has not moved for a while, and nested updates cannot deadlock.
type turns struct {
	mutex  sync.Mutex
	queues map[any]*queue
}

type queue struct {
	turn    chan struct{}
	callers int
	movedAt time.Time
}

func (t *turns) take(ctx context.Context, name any, patience time.Duration) (end func()) {
	t.mutex.Lock()
	if t.queues == nil {
		t.queues = map[any]*queue{}
	}
	if t.queues[name] == nil {
		t.queues[name] = &queue{turn: make(chan struct{}, 1)}
	}
	q := t.queues[name]
	q.callers++
	t.mutex.Unlock()
	hasTurn := false
	for isMoving := true; isMoving && !hasTurn && ctx.Err() == nil; {
		select {
		case q.turn <- struct{}{}:
			hasTurn = true
		case <-time.After(patience):
			t.mutex.Lock()
			isMoving = time.Since(q.movedAt) < patience
			t.mutex.Unlock()
		case <-ctx.Done():
		}
	}
	return func() {
		t.mutex.Lock()
		defer t.mutex.Unlock()
		if q.callers--; q.callers == 0 {
			delete(t.queues, name)
		}
		if hasTurn {
			q.movedAt = time.Now()
			<-q.turn
		}
	}
}
