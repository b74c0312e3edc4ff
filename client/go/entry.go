package eddy

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"slices"
	"time"
)

// Sibling is one of a key's values, with all that was written with it.
type Sibling struct {
	Value     []byte
	WrittenAt time.Time
	// ExpiresAt is zero if the value never expires.
	ExpiresAt   time.Time
	ContentType string
	Metadata    map[string]string
	// Terms are by the name of their index.
	Terms map[string][]string
}

// Entry is the state of a key or a row.
type Entry struct {
	// Siblings were written concurrently, the oldest first. There are none if the key does not exist.
	Siblings []Sibling
	// Context is for the write that replaces these siblings.
	Context string
	// Version is for a conditional write.
	Version string
	// Type is "string", or that of a collection, such as "hash", whose value is JSON.
	Type string
	// NoPrimary means that only fallback nodes answered, so the key may hold other values too.
	NoPrimary bool

	isBlind bool
}

// Values returns the distinct values, the oldest first.
func (e Entry) Values() [][]byte {
	var values [][]byte
	for place, sibling := range e.Siblings {
		if lastWith(e.Siblings, sibling.Value) == place {
			values = append(values, sibling.Value)
		}
	}
	return values
}

// Value returns the only value, nil if the key does not exist, or ErrSiblings.
func (e Entry) Value() ([]byte, error) {
	switch values := e.Values(); len(values) {
	case 0:
		return nil, nil
	case 1:
		return values[0], nil
	}
	return nil, ErrSiblings
}

// ExpiresAt returns when the last sibling expires, or zero if one never does.
func (e Entry) ExpiresAt() (latest time.Time) {
	for _, sibling := range e.Siblings {
		if sibling.ExpiresAt.IsZero() {
			return time.Time{}
		}
		if sibling.ExpiresAt.After(latest) {
			latest = sibling.ExpiresAt
		}
	}
	return latest
}

func lastWith(siblings []Sibling, value []byte) int {
	place := len(siblings) - 1
	for place >= 0 && !bytes.Equal(siblings[place].Value, value) {
		place--
	}
	return place
}

type shownName struct {
	Key        string
	KeyBase64  []byte `json:"key_base64"`
	Sort       string
	SortBase64 []byte `json:"sort_base64"`
}

func (n shownName) key() string  { return n.Key + string(n.KeyBase64) }
func (n shownName) sort() string { return n.Sort + string(n.SortBase64) }

type shownSibling struct {
	Dot         string
	WrittenMs   int64 `json:"written_ms"`
	ExpiresAtMs int64 `json:"expires_at_ms"`
	Type        string
	Value       json.RawMessage
	ValueBase64 []byte `json:"value_base64"`
	ValueFrame  *int   `json:"value_frame"`
	ContentType string `json:"content_type"`
	Metadata    map[string]string
	Index       map[string][]string
}

// shownKey is a key as nodes show it in a batch, a page or a change feed.
type shownKey struct {
	shownName
	Status    int
	Error     *Error
	Term      string
	Context   string
	Version   string
	Siblings  []shownSibling
	NoPrimary bool `json:"no_primary"`
	Blind     bool
}

// entry leaves the Value of a sibling nil if it was too large to be shown, and returns its dot.
func (s *shownKey) entry(frames [][]byte) (entry Entry, leftOut map[int]string) {
	entry = Entry{Context: s.Context, Version: s.Version, Type: "string", NoPrimary: s.NoPrimary, isBlind: s.Blind}
	slices.SortStableFunc(s.Siblings, func(a, b shownSibling) int { return cmp.Compare(a.WrittenMs, b.WrittenMs) })
	for place, shown := range s.Siblings {
		sibling := Sibling{shown.ValueBase64, time.UnixMilli(shown.WrittenMs), time.Time{}, shown.ContentType, shown.Metadata, shown.Index}
		var text string
		switch {
		case shown.ValueFrame != nil && *shown.ValueFrame < len(frames):
			sibling.Value = frames[*shown.ValueFrame]
		case shown.Type != "":
			entry.Type, sibling.Value = shown.Type, shown.Value
		case json.Unmarshal(shown.Value, &text) == nil:
			sibling.Value = []byte(text)
		case sibling.Value == nil:
			if leftOut == nil {
				leftOut = map[int]string{}
			}
			leftOut[place] = shown.Dot
		}
		if shown.ExpiresAtMs != 0 {
			sibling.ExpiresAt = time.UnixMilli(shown.ExpiresAtMs)
		}
		entry.Siblings = append(entry.Siblings, sibling)
	}
	return entry, leftOut
}

// Values travel outside the JSON document: frames with a length before each, the document last.
const framesType = "application/x-eddy-frames"

func appendFrame(body, frame []byte) []byte {
	return append(binary.BigEndian.AppendUint32(body, uint32(len(frame))), frame...)
}

// decode also takes plain JSON.
func decode(reply *response, document any) (frames [][]byte, failure *Error) {
	rest := reply.body
	for reply.header.Get("Content-Type") == framesType && len(rest) >= 4 {
		end := 4 + int64(binary.BigEndian.Uint32(rest))
		if end >= int64(len(rest)) {
			rest = rest[4:]
			break
		}
		frames, rest = append(frames, rest[4:end:end]), rest[end:]
	}
	decoder := json.NewDecoder(bytes.NewReader(rest))
	decoder.UseNumber()
	if err := decoder.Decode(document); err != nil {
		return nil, ErrUnknownOutcome.because(err, "the node's reply cannot be read")
	}
	return frames, nil
}
