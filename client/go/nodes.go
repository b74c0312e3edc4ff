package eddy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

const (
	defaultPort  = "7480"
	lookUpPeriod = 30 * time.Second
	downMax      = 30 * time.Second
)

type request struct {
	method      string
	target      string
	contentType string
	body        []byte
	header      map[string]string
	writes      bool
	once        bool // often no other node can take over, so it is worth a longer wait
	streams     bool // the caller reads the body of a 200
}

type response struct {
	status int
	header http.Header
	body   []byte
	stream io.ReadCloser
	host   *host
}

// host is one network address of a listed node. Its mutable fields are guarded by nodes.mutex.
type host struct {
	base      *url.URL
	address   string
	transport *http.Transport
	failures  int
	downUntil time.Time
	isChecked bool // it has shown that it is a node of this cluster since it last failed
}

// nodes knows the hosts that the listed addresses stand for, and their recent failures.
type nodes struct {
	config Config
	listed []*url.URL

	mutex     sync.Mutex
	hosts     map[*url.URL][]*host
	lookUpAt  time.Time
	turn      int
	clusterID string
}

func newNodes(config Config) (*nodes, error) {
	all := &nodes{config: config, hosts: map[*url.URL][]*host{}, turn: time.Now().Nanosecond()}
	for _, given := range config.Nodes {
		text := strings.TrimSpace(given)
		if !strings.Contains(text, "://") {
			text = "eddy://" + text
		}
		base, err := url.Parse(text)
		if err != nil || base.Hostname() == "" || base.User != nil ||
			(base.Scheme != "eddy" && base.Scheme != "http" && base.Scheme != "https") {
			return nil, ErrInvalidArgument.with("%q is not an address: give HOST, HOST:PORT or a URL without a login", given)
		}
		if base.Scheme == "http" && config.TLS != nil {
			return nil, ErrInvalidArgument.with("%q would not use TLS: write https://", given)
		}
		if base.Port() == "" {
			base.Host = net.JoinHostPort(base.Hostname(), map[string]string{"eddy": defaultPort, "http": "80", "https": "443"}[base.Scheme])
		}
		if config.TLS != nil {
			base.Scheme = "https"
		} else if base.Scheme == "eddy" {
			base.Scheme = "http"
		}
		base.Path = strings.TrimSuffix(base.Path, "/")
		all.listed = append(all.listed, base)
	}
	if len(all.listed) == 0 {
		return nil, ErrInvalidArgument.with("no node to talk to: give at least one")
	}
	return all, nil
}

func (n *nodes) newHost(base *url.URL, address string) *host {
	var config *tls.Config
	if n.config.TLS != nil {
		config = n.config.TLS.Clone()
	}
	dialer := net.Dialer{Timeout: n.config.AttemptTimeout}
	return &host{base: base, address: address, transport: &http.Transport{
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, address)
		},
		TLSClientConfig:     config,
		TLSHandshakeTimeout: n.config.AttemptTimeout,
		MaxIdleConnsPerHost: n.config.Connections,
		IdleConnTimeout:     downMax,
	}}
}

// lookUp lets a name keep its hosts while the name server fails.
func (n *nodes) lookUp(ctx context.Context) (failure error) {
	ctx, cancel := context.WithTimeout(ctx, n.config.AttemptTimeout)
	defer cancel()
	for _, base := range n.listed {
		found, err := net.DefaultResolver.LookupHost(ctx, base.Hostname())
		if err != nil {
			failure = err
			continue
		}
		n.mutex.Lock()
		known := map[string]*host{}
		for _, each := range n.hosts[base] {
			known[each.address] = each
		}
		n.hosts[base] = nil
		for _, ip := range found {
			address := net.JoinHostPort(ip, base.Port())
			if known[address] == nil {
				known[address] = n.newHost(base, address)
			}
			n.hosts[base] = append(n.hosts[base], known[address])
		}
		n.mutex.Unlock()
	}
	return failure
}

// inTurn returns the hosts that are up, beginning with another one each time, and then those that are down.
func (n *nodes) inTurn(ctx context.Context, isRetry bool) (chosen []*host, failure error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if isRetry || len(n.hosts) == 0 || time.Now().After(n.lookUpAt) {
		n.lookUpAt = time.Now().Add(lookUpPeriod)
		n.mutex.Unlock()
		failure = n.lookUp(ctx)
		n.mutex.Lock()
	}
	var up, down []*host
	for _, base := range n.listed {
		for _, each := range n.hosts[base] {
			if time.Now().Before(each.downUntil) {
				down = append(down, each)
			} else {
				up = append(up, each)
			}
		}
	}
	n.turn++
	for place := range up {
		chosen = append(chosen, up[(n.turn+place)%len(up)])
	}
	return append(chosen, down...), failure
}

// note lets a host that has failed be tried last for a while, and longer after each failure.
func (n *nodes) note(h *host, hasAnswered bool) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if hasAnswered {
		h.failures, h.downUntil = 0, time.Time{}
		return
	}
	h.failures++
	pause := min(500*time.Millisecond<<min(h.failures, 6), downMax)
	h.downUntil, h.isChecked = time.Now().Add(pause), false
	h.transport.CloseIdleConnections()
}

func (n *nodes) closeIdle() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, hosts := range n.hosts {
		for _, each := range hosts {
			each.transport.CloseIdleConnections()
		}
	}
}

// check asks a host who it is before it gets a password or a write. A hung node so leaves no write in doubt.
func (n *nodes) check(ctx context.Context, h *host) *Error {
	n.mutex.Lock()
	isChecked := h.isChecked
	if h.failures > 0 {
		// One request at a time finds out whether it works again.
		h.downUntil = time.Now().Add(n.config.AttemptTimeout)
	}
	n.mutex.Unlock()
	if isChecked {
		return nil
	}
	reply, err := h.exchange(ctx, request{method: http.MethodHead, target: "/livez"}, n.config.AttemptTimeout)
	if err != nil {
		return ErrUnavailable.because(err, h.address)
	}
	id := reply.header.Get("X-Eddy-Cluster-Id")
	if id == "" {
		return ErrUnavailable.with("%s answers %d, and is no member of a cluster yet", h.address, reply.status)
	}
	if reply.header.Get("X-Eddy-Request-Ids") == "" {
		return ErrUnavailable.with("%s: this client needs the cluster's upgrade to 0.7 to be finished", h.address)
	}
	n.mutex.Lock()
	defer n.mutex.Unlock()
	// The cluster may have been rebuilt at the same addresses, but then no host of the old one answers.
	for _, hosts := range n.hosts {
		for _, other := range hosts {
			if other.isChecked && id != n.clusterID {
				return ErrUnavailable.with("%s belongs to another cluster than %s: check the addresses", h.address, other.address)
			}
		}
	}
	n.clusterID, h.isChecked = id, true
	return nil
}

var errLate = errors.New("no response in time")

// watchedBody ends a request whose body stays silent for too long.
type watchedBody struct {
	io.ReadCloser
	timer   *time.Timer
	silence time.Duration
	cancel  context.CancelFunc
}

func (b *watchedBody) Read(into []byte) (int, error) {
	b.timer.Reset(b.silence)
	defer b.timer.Stop()
	return b.ReadCloser.Read(into)
}

func (b *watchedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// exchange treats a response that is not a node's like a broken connection, because it says nothing
// about a key or about the outcome of a write.
func (h *host) exchange(parent context.Context, asked request, silence time.Duration) (*response, error) {
	ctx, cancel := context.WithCancel(parent)
	timer := time.AfterFunc(silence, cancel)
	failed := func(err error) (*response, error) {
		if timer.Stop(); ctx.Err() != nil && parent.Err() == nil {
			err = errLate
		}
		cancel()
		return nil, err
	}
	sent, err := http.NewRequestWithContext(ctx, asked.method, h.base.String()+asked.target, bytes.NewReader(asked.body))
	if err != nil {
		return failed(err)
	}
	for name, value := range asked.header {
		sent.Header.Set(name, value)
	}
	if sent.Header.Set("Accept", framesType); asked.contentType != "" {
		sent.Header.Set("Content-Type", asked.contentType)
	}
	got, err := h.transport.RoundTrip(sent)
	if err != nil {
		return failed(err)
	}
	timer.Stop()
	body := &watchedBody{got.Body, timer, silence, cancel}
	reply := &response{status: got.StatusCode, header: got.Header, host: h}
	// A body that is too large for a proxy has reached no node, and would be refused again.
	if got.Header.Get("X-Eddy-Reply") == "" && reply.status != http.StatusRequestEntityTooLarge {
		defer body.Close()
		return failed(fmt.Errorf("the response %d is not from a node of version 0.7 or later; does the proxy reach one?", reply.status))
	}
	if asked.streams && reply.status == http.StatusOK {
		body.silence, reply.stream = heartbeat+silence, body
		return reply, nil
	}
	defer body.Close()
	var read bytes.Buffer
	if got.ContentLength > 0 && got.ContentLength <= 1<<27 {
		read.Grow(int(got.ContentLength) + bytes.MinRead)
	}
	if _, err = read.ReadFrom(body); err != nil {
		return failed(err)
	}
	reply.body = read.Bytes()
	return reply, nil
}
