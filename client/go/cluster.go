package eddy

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"uuid"
)

const (
	largeBytes = 1 << 20
	// A node allows itself so long for a large value.
	patience = 10 * time.Second
	// After so many attempts without a response in time, a large value is a likelier cause than another hung node.
	hastyAttempts = 2
	backoffMax    = 500 * time.Millisecond
)

// cluster sends a request to one node after another, and tracks whether a write may have been stored.
type cluster struct {
	config     Config
	nodes      *nodes
	slots      chan struct{}
	answeredAt atomic.Int64 // in Unix nanoseconds
	writeIDs   writeIDs
	updates    turns
}

func newCluster(config Config) (*cluster, error) {
	if config.Timeout <= 0 {
		config.Timeout = 10 * time.Second
	}
	if config.AttemptTimeout <= 0 {
		config.AttemptTimeout = 2 * time.Second
	}
	if config.Connections <= 0 {
		config.Connections = 64
	}
	nodes, err := newNodes(config)
	if err != nil {
		return nil, err
	}
	return &cluster{config: config, nodes: nodes, slots: make(chan struct{}, config.Connections), writeIDs: writeIDs{name: uuid.New()}}, nil
}

// conversation is a request whose later attempts may ask for less, as those of a batch do.
type conversation interface {
	next() request
	// take returns nil if the reply is final, and otherwise why the request has failed so far.
	take(reply *response) *Error
}

type single struct {
	request request
	reply   *response
}

func (s *single) next() request { return s.request }

func (s *single) take(reply *response) *Error {
	if s.reply = reply; reply.status == http.StatusOK || reply.status == http.StatusPreconditionFailed {
		return nil
	}
	return errorOf(reply)
}

// call sends a request, and decodes its reply into the document.
func (c *cluster) call(ctx context.Context, asked request, document any) ([][]byte, error) {
	talk := &single{request: asked}
	failure := c.send(ctx, talk)
	var frames [][]byte
	if failure == nil {
		frames, failure = decode(talk.reply, document)
	}
	if failure != nil {
		return nil, failure
	}
	return frames, nil
}

func (c *cluster) send(ctx context.Context, talk conversation) *Error {
	queuedAt := time.Now()
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return ErrUnavailable.because(ctx.Err(), "nothing sent")
	}
	// A queue that moves may be long. During an outage, its requests must not each wait for a timeout of their own.
	if time.Since(queuedAt) > c.config.Timeout && time.Since(time.Unix(0, c.answeredAt.Load())) > c.config.Timeout {
		return ErrUnavailable.with("nothing sent: no node answered while the request waited for a connection")
	}
	tries := attempts{cluster: c, talk: talk, began: time.Now()}
	defer func() { c.writeIDs.end(tries.number) }()
	failure := tries.run(ctx)
	if failure != nil && tries.maybeStored && failure.Code != ErrUnknownOutcome.Code {
		return ErrUnknownOutcome.because(failure, "the write may be stored")
	}
	return failure
}

// attempts is what the attempts of one request have shown so far.
type attempts struct {
	*cluster
	talk        conversation
	began       time.Time
	number      uint64 // of the write; 0 for a read
	maybeStored bool
	late        int
	unknown     int
}

func (a *attempts) run(ctx context.Context) *Error {
	failure := ErrUnavailable.with("no node could be tried in time")
	deadline := a.began.Add(a.config.Timeout)
	for round := 0; pause(ctx, round, deadline); round++ {
		hosts, err := a.nodes.inTurn(ctx, round > 0)
		if len(hosts) == 0 && err != nil {
			failure = ErrUnavailable.because(err, "no node has an address")
		}
		var distrust, noPrimary *Error
		for _, h := range hosts {
			if ctx.Err() != nil || time.Now().After(deadline) {
				break
			}
			if failure = a.try(ctx, h); failure == nil || !failure.isWorthRetrying() || a.unknown > len(hosts) {
				return failure
			}
			if failure.noPrimary {
				noPrimary = failure
			} else if _, isDistrusted := errors.AsType[x509.UnknownAuthorityError](failure); isDistrusted {
				distrust = failure
			}
		}
		// Waiting would change neither of these, and a node that is down must not hide them.
		if lasting := cmp.Or(noPrimary, distrust); lasting != nil {
			return lasting
		}
	}
	if ctx.Err() != nil {
		return ErrUnavailable.because(ctx.Err(), "given up")
	}
	return failure
}

func (a *attempts) try(ctx context.Context, h *host) *Error {
	if failure := a.nodes.check(ctx, h); failure != nil {
		if ctx.Err() == nil {
			a.nodes.note(h, false)
		}
		return failure
	}
	asked := a.withHeaders(a.talk.next())
	silence := a.config.AttemptTimeout
	if asked.once {
		silence *= 3
	}
	if len(asked.body) >= largeBytes || a.late >= hastyAttempts {
		silence = max(silence, patience)
	}
	var wasSent atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { wasSent.Store(true) }})
	reply, err := h.exchange(traced, asked, silence)
	if err != nil {
		if a.maybeStored = a.maybeStored || (asked.writes && wasSent.Load()); errors.Is(err, errLate) {
			a.late++
		}
		if ctx.Err() == nil {
			a.nodes.note(h, false)
		}
		return ErrUnavailable.because(err, h.address)
	}
	failure := a.talk.take(reply)
	a.nodes.note(h, failure == nil || failure.Code != ErrUnavailable.Code)
	if failure == nil || !failure.isWorthRetrying() {
		a.answeredAt.Store(time.Now().UnixNano())
	} else if failure.Code == ErrUnknownOutcome.Code {
		a.maybeStored = true
		a.unknown++
	}
	return failure
}

func (a *attempts) withHeaders(asked request) request {
	if asked.header == nil {
		asked.header = map[string]string{}
	}
	if a.config.User != "" || a.config.Password != "" {
		asked.header["Authorization"] = "Basic " + base64.StdEncoding.EncodeToString([]byte(a.config.User+":"+a.config.Password))
	}
	if asked.writes {
		id := a.writeIDs.text(&a.number)
		if a.maybeStored {
			id += fmt.Sprint("; age=", time.Since(a.began).Milliseconds()+1)
		}
		asked.header["X-Eddy-Request-Id"] = id
	}
	return asked
}

// pause waits for a random and growing time, except in round 0. It returns false when no time is left.
func pause(ctx context.Context, round int, deadline time.Time) bool {
	if round == 0 {
		return ctx.Err() == nil
	}
	longest := min(5*time.Millisecond<<min(round, 7), backoffMax)
	if time.Until(deadline) < longest {
		return false
	}
	select {
	case <-time.After(longest/10 + rand.N(longest*9/10)):
		return true
	case <-ctx.Done():
		return false
	}
}

// writeIDs numbers the writes of a client, so that nodes recognise one that is repeated.
type writeIDs struct {
	name  uuid.UUID
	mutex sync.Mutex
	last  uint64
	open  []uint64 // ascending
}

// text gives the write a number if it has none.
func (w *writeIDs) text(number *uint64) string {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if *number == 0 {
		w.last++
		*number, w.open = w.last, append(w.open, w.last)
	}
	return fmt.Sprintf("%s; seq=%d; done=%d", w.name, *number, w.open[0])
}

func (w *writeIDs) end(number uint64) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if place, isOpen := slices.BinarySearch(w.open, number); isOpen {
		w.open = slices.Delete(w.open, place, place+1)
	}
}
