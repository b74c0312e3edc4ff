package eddy

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Operation is a get, put or delete in a batch.
type Operation struct {
	op      string
	key     string
	value   []byte
	options []Option
}

// Get is the operation of Keys.Get.
func Get(key string, options ...Option) Operation { return Operation{"get", key, nil, options} }

// Put is the operation of Keys.Put.
func Put(key string, value []byte, options ...Option) Operation {
	return Operation{"put", key, value, options}
}

// Delete is the operation of Keys.Delete.
func Delete(key string, options ...Option) Operation { return Operation{"delete", key, nil, options} }

// Result is the outcome of an operation. After a write, the entry has only a context, and a version if
// the write had a condition.
type Result struct {
	Entry
	Err error
}

const (
	operationsMax  = 1000
	batchBytesMax  = 768 << 10 // of a request with several operations; nginx refuses 1 MiB by default
	operationBytes = 256
)

// Batch runs operations together, not atomically, and returns a result for each. The error is that of
// an operation whose outcome is unknown, or else of the first one that has failed.
func (k *Keys) Batch(ctx context.Context, bucket string, operations ...Operation) ([]Result, error) {
	results := make([]Result, len(operations))
	if slices.ContainsFunc(operations, func(each Operation) bool { return !membersOf(each.options).describeWithText() }) {
		failure := ErrInvalidArgument.with("nothing sent: terms, metadata and content types must be UTF-8, so encode bytes as hex")
		return slices.Repeat([]Result{{Err: failure}}, len(operations)), failure
	}
	for begin := 0; begin < len(operations); {
		talk := newBatch(bucket, operations[begin:], results[begin:])
		begin += len(talk.pending)
		if failure := k.run(ctx, talk); failure != nil && failure.isWorthRetrying() && !talk.wasAnswered {
			for ; begin < len(operations); begin++ {
				results[begin].Err = &Error{Code: "skipped", Text: "not tried, because no node responded"}
			}
		}
		for place, dots := range talk.leftOut {
			talk.results[place] = k.fetchValues(ctx, bucket, talk.operations[place], talk.results[place].Entry, dots)
		}
	}
	var worst *Error
	for _, result := range results {
		failure, _ := result.Err.(*Error)
		if worst == nil || (failure != nil && failure.Code == ErrUnknownOutcome.Code) {
			worst = failure
		}
	}
	if worst == nil {
		return results, nil
	}
	return results, worst
}

func (k *Keys) run(ctx context.Context, talk *batch) *Error {
	if k.session != nil {
		talk.session = <-k.session
		defer func() { k.session <- talk.session }()
	}
	// Tokens often come back from a browser.
	failure := ErrInvalidArgument.with("the session's token has a character that no token has: pass it unchanged")
	if !strings.ContainsFunc(talk.session, func(letter rune) bool { return letter < ' ' || letter > '~' }) {
		failure = k.cluster.send(ctx, talk)
	}
	for _, place := range talk.pending {
		isDoubted := failure.Code == ErrUnknownOutcome.Code
		switch result := &talk.results[place]; {
		case isDoubted && talk.operations[place].op == "get":
			if result.Err == nil {
				result.Err = ErrUnavailable.with("no node has answered")
			}
		case isDoubted || result.Err == nil || ctx.Err() != nil:
			result.Err = failure
		}
	}
	return failure
}

// fetchValues reads the siblings that were too large for the reply, one by one.
func (k *Keys) fetchValues(ctx context.Context, bucket string, get Operation, entry Entry, dots map[int]string) Result {
	if _, isOneSibling := membersOf(get.options)["dot"]; isOneSibling {
		return Result{Err: ErrTooLarge.with("the key is too large for one reply: read parts of it with Command")}
	}
	for place, dot := range dots {
		one, err := k.Get(ctx, bucket, get.key, with(get.options, Option{"dot", dot})...)
		if err != nil {
			return Result{Err: err}
		}
		if len(one.Siblings) == 0 {
			// It has been replaced meanwhile.
			again, err := k.Get(ctx, bucket, get.key, get.options...)
			return Result{again, err}
		}
		entry.Siblings[place].Value, entry.Type = one.Siblings[0].Value, one.Type
	}
	return Result{Entry: entry}
}

// batch is one request. Each attempt sends only the operations that have no final result yet.
type batch struct {
	bucket      string
	operations  []Operation
	results     []Result
	pending     []int
	leftOut     map[int]map[int]string
	session     string
	wasAnswered bool
}

// newBatch takes as many of the operations as fit into one request.
func newBatch(bucket string, operations []Operation, results []Result) *batch {
	b := &batch{bucket: bucket, operations: operations, results: results, leftOut: map[int]map[int]string{}}
	names, size := map[[2]any]bool{}, 0
	for place, operation := range operations {
		name := [2]any{operation.key, membersOf(operation.options)["sort"]}
		size += operationBytes + len(operation.key) + len(operation.value)
		// A node refuses a key that is in one batch twice.
		if place > 0 && (place == operationsMax || size > batchBytesMax || names[name]) {
			break
		}
		names[name], b.pending = true, append(b.pending, place)
	}
	return b
}

func (b *batch) next() request {
	asked := request{method: http.MethodPost, target: "/batch", contentType: framesType}
	var listed []members
	frames := 0
	for _, place := range b.pending {
		operation := b.operations[place]
		member := membersOf(operation.options).setBytes("key", operation.key)
		if sort, ok := member["sort"].(string); ok {
			member.setBytes("sort", sort)
		}
		if member["op"] = operation.op; operation.op == "put" {
			member["value_frame"], asked.body = frames, appendFrame(asked.body, operation.value)
			frames++
		}
		asked.writes = asked.writes || operation.op != "get"
		asked.once = asked.once || member["if_match"] != nil || member["if_none_match"] != nil
		listed = append(listed, member)
	}
	// The members are strings, numbers and maps of them, which cannot fail.
	document, _ := json.Marshal(members{"operations": listed}.setBytes("bucket", b.bucket))
	if asked.body = appendFrame(asked.body, document); b.session != "" {
		asked.header = map[string]string{"X-Eddy-Session": b.session}
	}
	return asked
}

func (b *batch) take(reply *response) (worst *Error) {
	if reply.status != http.StatusOK {
		return errorOf(reply)
	}
	var shown struct{ Results []shownKey }
	frames, failure := decode(reply, &shown)
	if failure != nil || len(shown.Results) != len(b.pending) {
		cause := fmt.Errorf("%d results for %d operations", len(shown.Results), len(b.pending))
		return ErrUnknownOutcome.because(cause, "the reply cannot be read")
	}
	if token := reply.header.Get("X-Eddy-Session"); token != "" {
		b.session = token
	}
	var pending []int
	for at, place := range b.pending {
		result := &shown.Results[at]
		if result.Error == nil {
			entry, leftOut := result.entry(frames)
			if b.results[place] = (Result{Entry: entry}); leftOut != nil {
				b.leftOut[place] = leftOut
			}
			continue
		}
		result.Error.Version, result.Error.noPrimary = result.Version, result.NoPrimary
		if b.results[place].Err = result.Error; result.Error.isWorthRetrying() {
			pending = append(pending, place)
			if worst == nil || result.Error.Code == ErrUnknownOutcome.Code {
				worst = result.Error
			}
		}
	}
	b.pending, b.wasAnswered = pending, true
	return worst
}
