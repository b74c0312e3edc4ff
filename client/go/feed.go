package eddy

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"
)

// A node sends something at least this often.
const heartbeat = 10 * time.Second

// ChangeKind says what a change is.
type ChangeKind string

// After Listing, all keys follow. At Listed, discard every key that has not appeared since Listing.
const (
	Changed ChangeKind = "changed"
	Listing ChangeKind = "listing"
	Listed  ChangeKind = "listed"
)

// Change has a key's current state, without siblings if it was deleted. A collection that is too large
// for HTTP has one sibling without a value.
type Change struct {
	Kind ChangeKind
	Row
}

// Since resumes a feed from the Position of an earlier one. With "0", all existing keys come first.
func Since(position string) Option { return Option{"since", position} }

// OnlyKey makes a feed follow one key.
func OnlyKey(key string) Option { return Option{"key", key} }

// WithRows makes a feed follow the rows of its keys too.
func WithRows() Option { return Option{"rows", true} }

// Feed delivers every change at least once, whichever nodes fail. It is for one goroutine.
type Feed struct {
	ctx       context.Context
	cancel    context.CancelFunc
	client    *Client
	bucket    string
	options   []Option
	position  string
	isListing bool
	reply     *response
	lines     *bufio.Reader
	first     map[string]string // an event that has been read and not handled
}

// Changes subscribes to a bucket, and misses no change after it has returned. It takes Since, Prefix,
// OnlyKey and WithRows. The feed ends with the context.
func (c *Client) Changes(ctx context.Context, bucket string, options ...Option) (*Feed, error) {
	f := &Feed{client: c, bucket: bucket, options: options}
	f.ctx, f.cancel = context.WithCancel(ctx)
	f.position, _ = membersOf(options)["since"].(string)
	var err error
	if f.first, err = f.nextEvent(); err == nil && f.first["data"] == "" {
		_, err = f.handle(f.first)
		f.first = nil
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Position is what to save after a change has been processed, for the option Since.
func (f *Feed) Position() string {
	// A reader that resumed in the middle of a listing would take the rest for all keys.
	if f.isListing {
		return "0"
	}
	return f.position
}

// Close ends the feed, and a call of Next in another goroutine.
func (f *Feed) Close() { f.cancel() }

// Next waits for a change. An error skips nothing, and the next call continues.
func (f *Feed) Next() (Change, error) {
	for {
		event := f.first
		var err error
		if f.first = nil; event == nil {
			event, err = f.nextEvent()
		}
		var change Change
		if err == nil {
			change, err = f.handle(event)
		}
		if err != nil {
			f.disconnect()
		}
		if err != nil || change.Kind != "" {
			return change, err
		}
	}
}

func (f *Feed) nextEvent() (map[string]string, error) {
	for event := map[string]string{}; ; {
		if f.reply == nil {
			since := Option{"since", nil}
			if f.position != "" {
				since.value = f.position
			}
			where := strings.Replace(target("changes", f.bucket, "", with(f.options, since)), "/?", "?", 1)
			talk := &single{request: request{method: http.MethodGet, target: where, streams: true}}
			if failure := f.client.cluster.send(f.ctx, talk); failure != nil {
				return nil, failure
			}
			f.reply, f.lines, event = talk.reply, bufio.NewReader(talk.reply.stream), map[string]string{}
		}
		line, err := f.lines.ReadString('\n')
		if err != nil {
			f.leaveNode()
		} else if name, text, _ := strings.Cut(line, ":"); line != "\n" {
			event[name] = strings.TrimSpace(text)
		} else {
			return event, nil
		}
	}
}

func (f *Feed) disconnect() {
	if f.reply != nil {
		f.reply.stream.Close()
	}
	f.reply = nil
}

func (f *Feed) leaveNode() {
	if f.ctx.Err() == nil {
		f.client.cluster.nodes.note(f.reply.host, false)
	}
	f.disconnect()
	pause(f.ctx, 5, time.Now().Add(heartbeat))
}

func (f *Feed) handle(event map[string]string) (change Change, err error) {
	switch kind := ChangeKind(event["event"]); {
	case kind == "refused":
		f.leaveNode()
		if failure := errorOf(&response{body: []byte(event["data"])}); !failure.isWorthRetrying() {
			return Change{}, failure
		}
	case kind == Listing || kind == Listed:
		change.Kind, f.isListing = kind, kind == Listing
	case kind == "" && event["data"] != "":
		var shown shownKey
		if json.Unmarshal([]byte(event["data"]), &shown) != nil || shown.Siblings == nil {
			return Change{}, ErrInvalidArgument.with("this client cannot follow a table: read its stream with an AWS SDK")
		}
		entry, leftOut := shown.entry(nil)
		if change = (Change{Changed, Row{entry, shown.key(), shown.sort(), ""}}); leftOut != nil {
			if err = f.readLarge(&change.Row); err != nil {
				return Change{}, err
			}
		}
	}
	if id := event["id"]; id != "" {
		f.position = id
	}
	return change, nil
}

func (f *Feed) readLarge(row *Row) error {
	entry, err := f.client.Get(f.ctx, f.bucket, row.Key, sortOrNone(row.Sort))
	if err == nil && entry.Version != row.Version {
		// The entry is newer than the event, or older because the bucket's read quorum is smaller than the feed's.
		var feed struct{ R Quorum }
		query := encodeQuery(map[string][]string{"bucket": {f.bucket}, "key": {row.Key}, "wait_ms": {"0"}})
		_, err = f.client.cluster.call(f.ctx, request{method: http.MethodGet, target: "/admin/v1/changes.next?" + query}, &feed)
		if err == nil && feed.R > 0 {
			entry, err = f.client.Get(f.ctx, f.bucket, row.Key, sortOrNone(row.Sort), R(feed.R), Sloppy(false))
		}
	}
	if errors.Is(err, ErrTooLarge) {
		return nil
	}
	row.Entry = entry
	return err
}
