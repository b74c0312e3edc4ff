// Package eddy is a client for the Eddy key-value store. It talks HTTP to any node, and fails over to
// another node when one fails.
//
//	client, err := eddy.New(eddy.Config{Nodes: []string{"10.0.0.1", "10.0.0.2"}})
//	entry, err := client.Get(ctx, "carts", "ann")
//	_, err = client.Put(ctx, "carts", "ann", merge(entry.Values()), eddy.Replacing(entry.Context))
//
// Keys and sort keys are strings that may hold any bytes. A write that returns an error has stored
// nothing, unless the error is ErrUnknownOutcome.
package eddy

import (
	"context"
	"crypto/tls"
	"net/http"
	"time"
)

// Config says how to reach a cluster. Only Nodes is required.
type Config struct {
	// Nodes are the HTTP addresses of some nodes in one region, as HOST, HOST:PORT or URL. The client
	// spreads its requests over them, and over all addresses of a name.
	Nodes    []string
	User     string
	Password string
	// TLS enables TLS. An https URL enables it with the system's certificate authorities.
	TLS *tls.Config
	// Timeout limits a request with all its retries. The default is 10 seconds.
	Timeout time.Duration
	// AttemptTimeout is the silence after which the client tries another node. The default is 2 seconds.
	AttemptTimeout time.Duration
	// Connections limits the requests in flight; others wait for their turn. The default is 64.
	Connections int
}

// Client is safe for any number of goroutines.
type Client struct {
	Keys
}

// New checks the configuration. The client connects with its first request.
func New(config Config) (*Client, error) {
	cluster, err := newCluster(config)
	if err != nil {
		return nil, err
	}
	return &Client{Keys{cluster: cluster}}, nil
}

// Close closes the idle connections. A client that is used again opens new ones.
func (c *Client) Close() {
	c.cluster.nodes.closeIdle()
}

// Session reads its own writes, and never reads an older state of a key than before, with any quorum
// and through any node. Its requests run one at a time.
type Session struct {
	Keys
}

// Session starts a session, or continues the one that has this token.
func (c *Client) Session(token string) *Session {
	if token == "" {
		token = "new"
	}
	state := make(chan string, 1)
	state <- token
	return &Session{Keys{cluster: c.cluster, session: state}}
}

// Token lets Client.Session continue the session in another process.
func (s *Session) Token() string {
	token := <-s.session
	s.session <- token
	return token
}

// KeyPage is a part of a listing. It can be short or empty, although more keys follow.
type KeyPage struct {
	Keys []string
	// Next is for the option After, through any client. It is empty at the end.
	Next string
}

// ListKeys returns a page of the bucket's keys, in no particular order. It takes Prefix, After, Limit and R.
func (c *Client) ListKeys(ctx context.Context, bucket string, options ...Option) (KeyPage, error) {
	var shown struct {
		Keys []shownName
		Next string
	}
	_, err := c.cluster.call(ctx, request{method: http.MethodGet, target: target("kv", bucket, "", options)}, &shown)
	page := KeyPage{Next: shown.Next}
	for _, name := range shown.Keys {
		page.Keys = append(page.Keys, name.key())
	}
	return page, err
}
