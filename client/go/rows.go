package eddy

import (
	"context"
	"math"
	"net/http"
	"net/url"
	"strings"
)

// Row is a row of a range, or a key that a look-up has found.
type Row struct {
	Entry
	Key string
	// Sort is empty for a plain key.
	Sort string
	// Term is the one by which it was found.
	Term string
}

// Page is a range of rows or keys.
type Page struct {
	Rows []Row
	// Next is for the option After. It is empty at the end.
	Next string
	// Degraded means that fewer primary replicas than the read quorum answered, so recent writes may be missing.
	Degraded bool
}

const pageMax = 1000

var errEmptyKey = ErrInvalidArgument.with("a key cannot be empty")

type shownPage struct {
	Rows, Keys       []shownKey
	Deleted          int
	Next             string
	NextBase64       []byte `json:"next_base64"`
	Needed, Answered int
}

func (p *shownPage) next() string { return p.Next + string(p.NextBase64) }

// Rows returns the key's rows in the order of their sort keys: all, or as many as Limit says. It also
// takes Prefix, From, To, Reverse, After and the read quorums.
func (c *Client) Rows(ctx context.Context, bucket, key string, options ...Option) (Page, error) {
	if key == "" {
		return Page{}, errEmptyKey
	}
	return c.readRange(ctx, bucket, key, options, func(page []Option) string { return target("rows", bucket, key, page) })
}

// Find returns the keys and rows that have a Term in one of the bucket's indexes. An ordered index also
// takes a range of terms, with the options of Rows.
func (c *Client) Find(ctx context.Context, bucket, index string, options ...Option) (Page, error) {
	return c.readRange(ctx, bucket, "", options, func(page []Option) string {
		return strings.Replace(target("index", bucket, "", page), "/?", "/"+url.PathEscape(index)+"?", 1)
	})
}

func (c *Client) readRange(ctx context.Context, bucket, key string, options []Option, targetOf func([]Option) string) (Page, error) {
	limit, isLimited := membersOf(options)["limit"].(int)
	if !isLimited {
		limit = math.MaxInt
	}
	var page Page
	for {
		wanted := min(limit-len(page.Rows), pageMax)
		var shown shownPage
		frames, err := c.cluster.call(ctx, request{method: http.MethodGet, target: targetOf(with(options, Limit(wanted)))}, &shown)
		if err != nil {
			return Page{}, err
		}
		for _, found := range append(shown.Rows, shown.Keys...) {
			entry, leftOut := found.entry(frames)
			row := Row{entry, key + found.key(), found.sort(), found.Term}
			if leftOut != nil {
				if row.Entry, err = c.Get(ctx, bucket, row.Key, with(only(options, "r", "pr", "sloppy"), sortOrNone(row.Sort))...); err != nil {
					return Page{}, err
				}
			}
			if len(row.Siblings) > 0 {
				page.Rows = append(page.Rows, row)
			}
		}
		page.Next, page.Degraded = shown.next(), page.Degraded || shown.Answered < shown.Needed
		if page.Next == "" || len(page.Rows) == limit {
			return page, nil
		}
		options = with(options, After(page.Next))
	}
}

func sortOrNone(sort string) Option {
	if sort == "" {
		return Option{"sort", nil}
	}
	return Sort(sort)
}

// DeleteRows deletes a range of rows, or with AllRows every row of the key, and returns their number. A
// concurrent write survives.
func (c *Client) DeleteRows(ctx context.Context, bucket, key string, options ...Option) (deleted int, err error) {
	if key == "" {
		return 0, errEmptyKey
	}
	if membersOf(options)["limit"] != nil {
		return 0, ErrInvalidArgument.with("nothing deleted: DeleteRows takes no Limit; give From or To")
	}
	for next := ""; ; {
		var shown shownPage
		asked := request{method: http.MethodDelete, target: target("rows", bucket, key, with(options, After(next))), writes: true}
		_, err = c.cluster.call(ctx, asked, &shown)
		if deleted, next = deleted+shown.Deleted, shown.next(); err != nil || next == "" {
			return deleted, err
		}
	}
}
