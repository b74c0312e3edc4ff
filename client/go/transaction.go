package eddy

import (
	"context"
	"strings"
	"time"
)

// Transaction reads and writes any keys of linearizable buckets atomically. Its reads are consistent with
// each other only if the commit succeeds. Nothing is locked. It is for one goroutine.
type Transaction struct {
	client    *Client
	values    map[[2]string][]byte // as read or written; nil: there is no key
	commanded map[[2]string]bool   // only the commit computes their values
	checks    []members
	writes    []members
	err       error // of a step whose error the caller may have overlooked
}

// Transact calls steps with a transaction, commits it, and returns the answers of its commands. It starts
// again if a key that steps has read has changed, until the client's timeout. An error of steps writes nothing.
func (c *Client) Transact(ctx context.Context, steps func(*Transaction) error) ([]any, error) {
	deadline := time.Now().Add(c.cluster.config.Timeout)
	for round := 0; pause(ctx, round, deadline); round++ {
		t := &Transaction{c, map[[2]string][]byte{}, map[[2]string]bool{}, []members{}, []members{}, nil}
		if err := steps(t); err != nil {
			return nil, err
		}
		if t.err != nil || len(t.checks)+len(t.writes) == 0 {
			return nil, t.err
		}
		var shown struct {
			Failed  any
			Answers []struct{ Answer any }
		}
		if _, err := c.cluster.call(ctx, post("/txn", members{"checks": t.checks, "writes": t.writes}, len(t.writes) > 0), &shown); err != nil {
			return nil, err
		}
		if shown.Failed == nil {
			var answers []any
			for _, each := range shown.Answers {
				answers = append(answers, answerOf(each.Answer))
			}
			return answers, nil
		}
	}
	if ctx.Err() != nil {
		return nil, ErrUnavailable.because(ctx.Err(), "nothing written")
	}
	return nil, ErrConflict.with("nothing written: the keys kept changing")
}

func stepOn(bucket, key string, fields members) members {
	return fields.setBytes("bucket", bucket).setBytes("key", key)
}

// Get returns the value, or nil if the key does not exist. It sees the transaction's own puts and deletes.
func (t *Transaction) Get(ctx context.Context, bucket, key string) ([]byte, error) {
	name := [2]string{bucket, key}
	if t.commanded[name] {
		t.err = ErrInvalidArgument.with("a command changes this key at the commit: read the key before the command")
		return nil, t.err
	}
	if value, isKnown := t.values[name]; isKnown {
		return value, nil
	}
	entry, err := t.client.Get(ctx, bucket, key)
	var value []byte
	if err == nil {
		value, err = entry.Value()
	}
	if err != nil {
		t.err = err
		return nil, err
	}
	check := members{"exists": false}
	if len(entry.Siblings) > 0 {
		check = members{"version": entry.Version}
	}
	t.values[name], t.checks = value, append(t.checks, stepOn(bucket, key, check))
	return value, nil
}

// Put writes a value at the commit. It takes the option TTL.
func (t *Transaction) Put(bucket, key string, value []byte, options ...Option) {
	t.write(bucket, key, append([]byte{}, value...), membersOf(options).setBytes("value", string(value)))
}

// Delete deletes a key at the commit.
func (t *Transaction) Delete(bucket, key string) {
	t.write(bucket, key, nil, members{"delete": true})
}

// Command runs a Redis command on one key at the commit, such as Command("bank", "bob", "INCRBY", 3).
func (t *Transaction) Command(bucket, key, command string, arguments ...any) {
	// The node omits the answers of SET and DEL in upper case, which is how it runs puts and deletes.
	words, options, err := wordsOf(strings.ToLower(command), arguments)
	if err != nil {
		t.err = err
	}
	t.write(bucket, key, nil, membersOf(with(options, Option{"command", words})))
	t.commanded[[2]string{bucket, key}] = true
}

func (t *Transaction) write(bucket, key string, value []byte, fields members) {
	name := [2]string{bucket, key}
	t.values[name], t.commanded[name], t.writes = value, false, append(t.writes, stepOn(bucket, key, fields))
}
