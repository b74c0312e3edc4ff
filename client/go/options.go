package eddy

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Option changes one operation. A node refuses an option that the operation does not take.
type Option struct {
	name  string
	value any
}

// Sort makes an operation use the key's row with this sort key.
func Sort(sort string) Option { return Option{"sort", sort} }

// Replacing makes a write replace the values that this context has seen, and keep the others.
func Replacing(context string) Option { return Option{"context", context} }

// IfVersion makes a write fail with ErrConflict unless the key still has this version.
func IfVersion(version string) Option { return Option{"if_match", version} }

// IfAbsent makes a put fail with ErrConflict if the key exists.
func IfAbsent() Option { return Option{"if_none_match", "*"} }

// TTL lets a value expire after so long.
func TTL(ttl time.Duration) Option {
	return Option{"ttl_ms", int64((ttl + time.Millisecond - 1) / time.Millisecond)}
}

// ExpiresAt lets a value expire at this time. With the zero time, the bucket decides.
func ExpiresAt(at time.Time) Option {
	if at.IsZero() {
		return Option{"expires_at_ms", nil}
	}
	return Option{"expires_at_ms", at.UnixMilli()}
}

// ContentType is stored with a value.
func ContentType(contentType string) Option { return Option{"content_type", contentType} }

// Metadata is stored with a value. Names are converted to lower case.
func Metadata(entries map[string]string) Option { return Option{"metadata", entries} }

// Terms lets Find find a value by these terms in one of the bucket's indexes. Give it once for each index.
func Terms(index string, terms ...string) Option {
	return Option{"index", map[string][]string{index: append([]string{}, terms...)}}
}

// Quorum is a number of replicas, or one of the constants.
type Quorum int

// A majority, or all, of the key's replicas.
const (
	Majority Quorum = -1
	All      Quorum = -2
)

func (q Quorum) text() string {
	switch q {
	case Majority:
		return "quorum"
	case All:
		return "all"
	}
	return fmt.Sprint(int(q))
}

// R is how many nodes must answer a read. Linearizable buckets refuse all quorum options.
func R(replicas Quorum) Option { return Option{"r", replicas.text()} }

// PR is how many of them must be primary replicas.
func PR(replicas Quorum) Option { return Option{"pr", replicas.text()} }

// W is how many nodes must store a write.
func W(replicas Quorum) Option { return Option{"w", replicas.text()} }

// PW is how many of them must be primary replicas.
func PW(replicas Quorum) Option { return Option{"pw", replicas.text()} }

// Sloppy says whether fallback nodes count.
func Sloppy(sloppy bool) Option { return Option{"sloppy", sloppy} }

// Prefix selects the keys, sort keys or terms that begin with it.
func Prefix(prefix string) Option { return Option{"prefix", prefix} }

// From is the least sort key or term of a range.
func From(least string) Option { return Option{"from", least} }

// To is the greatest sort key or term of a range.
func To(greatest string) Option { return Option{"to", greatest} }

// Term selects the keys that have exactly this term.
func Term(term string) Option { return Option{"term", term} }

// Reverse begins a range at its greatest sort key or term.
func Reverse() Option { return Option{"reverse", true} }

// Limit ends a page after so many rows or keys.
func Limit(count int) Option { return Option{"limit", count} }

// After continues behind the page that had this Next. The empty string is the beginning.
func After(next string) Option {
	if next == "" {
		return Option{"after", nil}
	}
	return Option{"after", next}
}

// AllRows lets DeleteRows delete every row of the key.
func AllRows() Option { return Option{"all", true} }

// members are the options by name. A later option overrides an earlier one, and nil removes it.
type members map[string]any

func membersOf(options []Option) members {
	all := members{}
	for _, option := range options {
		if terms, ok := option.value.(map[string][]string); ok && all[option.name] != nil {
			merged := maps.Clone(all[option.name].(map[string][]string))
			maps.Copy(merged, terms)
			option.value = merged
		}
		if all[option.name] = option.value; option.value == nil {
			delete(all, option.name)
		}
	}
	return all
}

// setBytes uses Base64 where JSON could not hold the bytes.
func (m members) setBytes(name, bytes string) members {
	delete(m, name)
	if utf8.ValidString(bytes) {
		m[name] = bytes
	} else {
		m[name+"_base64"] = []byte(bytes)
	}
	return m
}

// only returns the options with these names.
func only(options []Option, names ...string) (kept []Option) {
	for _, option := range options {
		if slices.Contains(names, option.name) {
			kept = append(kept, option)
		}
	}
	return kept
}

// with leaves the caller's slice unchanged.
func with(options []Option, more ...Option) []Option {
	return slices.Concat(options, more)
}

// target has the key in the query, because proxies change paths such as "a//b".
func target(api, bucket, key string, options []Option) string {
	query := url.Values{}
	if key != "" {
		query.Set("key", key)
	}
	for name, value := range membersOf(options) {
		query.Set(name, fmt.Sprint(value))
	}
	return "/" + api + "/" + url.PathEscape(bucket) + "/?" + encodeQuery(query)
}

func encodeQuery(query url.Values) string {
	return strings.ReplaceAll(query.Encode(), "+", "%20")
}

// describeWithText checks the members that travel as JSON strings, whose encoder replaces invalid bytes.
func (m members) describeWithText() bool {
	return utf8.ValidString(fmt.Sprint(m["index"], m["metadata"], m["content_type"]))
}
