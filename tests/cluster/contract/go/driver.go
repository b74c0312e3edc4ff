// The Go client behind the protocol of drivers.py.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"example.org/eddy"
)

type object map[string]any

var (
	ctx    = context.Background()
	client *eddy.Client
	feed   *eddy.Feed
)

func (o object) text(name string) string { text, _ := o[name].(string); return text }
func (o object) number(name string) int  { number, _ := o[name].(float64); return int(number) }
func (o object) ms(name string) time.Duration {
	return time.Duration(o.number(name)) * time.Millisecond
}

func (o object) bytes(name string) string {
	var bytes []byte
	for _, letter := range o.text(name) {
		bytes = append(bytes, byte(letter))
	}
	return string(bytes)
}

func latin1(bytes string) string {
	letters := make([]rune, len(bytes))
	for place := range letters {
		letters[place] = rune(bytes[place])
	}
	return string(letters)
}

func convert[T any](given any) (converted T) {
	text, _ := json.Marshal(given)
	_ = json.Unmarshal(text, &converted)
	return converted
}

func (o object) options() (options []eddy.Option) {
	for name, option := range map[string]eddy.Option{
		"sort": eddy.Sort(o.bytes("sort")), "context": eddy.Replacing(o.text("context")), "if_version": eddy.IfVersion(o.text("if_version")),
		"if_absent": eddy.IfAbsent(), "ttl_ms": eddy.TTL(o.ms("ttl_ms")),
		"expires_at_ms": eddy.ExpiresAt(time.UnixMilli(int64(o.number("expires_at_ms")))),
		"content_type":  eddy.ContentType(o.text("content_type")), "metadata": eddy.Metadata(convert[map[string]string](o["metadata"])),
		"r": eddy.R(eddy.Quorum(o.number("r"))), "w": eddy.W(eddy.Quorum(o.number("w"))), "prefix": eddy.Prefix(o.bytes("prefix")),
		"from": eddy.From(o.bytes("from")), "to": eddy.To(o.bytes("to")), "after": eddy.After(o.bytes("after")),
		"term":    eddy.Term(o.text("term")),
		"reverse": eddy.Reverse(), "limit": eddy.Limit(o.number("limit")), "all": eddy.AllRows(),
		"since": eddy.Since(o.text("since")), "rows": eddy.WithRows(),
	} {
		if o[name] != nil {
			options = append(options, option)
		}
	}
	for index, terms := range convert[map[string][]string](o["index"]) {
		options = append(options, eddy.Terms(index, terms...))
	}
	return options
}

func orFailure(result object, err error) object {
	if failure, ok := errors.AsType[*eddy.Error](err); ok {
		return object{"error": failure.Code, "text": failure.Text, "version": failure.Version}
	}
	return result
}

func shown(row eddy.Row) object {
	values, siblings := []string{}, []object{}
	for _, value := range row.Values() {
		values = append(values, latin1(string(value)))
	}
	for _, each := range row.Siblings {
		siblings = append(siblings, object{"content_type": each.ContentType, "metadata": each.Metadata, "index": each.Terms})
		if !each.ExpiresAt.IsZero() {
			siblings[len(siblings)-1]["expires_at_ms"] = each.ExpiresAt.UnixMilli()
		}
	}
	return object{"values": values, "siblings": siblings, "context": row.Context, "version": row.Version, "type": row.Type,
		"key": latin1(row.Key), "sort": latin1(row.Sort), "term": row.Term}
}

func written(result eddy.Written, err error) object {
	return orFailure(object{"context": result.Context, "version": result.Version}, err)
}

func pageOf(page eddy.Page, err error) object {
	rows := []object{}
	for _, row := range page.Rows {
		rows = append(rows, shown(row))
	}
	return orFailure(object{"rows": rows, "next": latin1(page.Next)}, err)
}

func (o object) merge(entry eddy.Entry) ([]byte, error) {
	values := append(entry.Values(), []byte(o.text("value")))
	switch o["merge"] {
	case "increment":
		number, _ := strconv.Atoi(string(values[0]))
		return []byte(fmt.Sprint(number + 1)), nil
	case "union":
		items := slices.Sorted(strings.SplitSeq(string(bytes.Join(values, []byte(","))), ","))
		return []byte(strings.Join(slices.Compact(items), ",")), nil
	case "first":
		return values[0], nil
	case "delete":
		return nil, eddy.ErrDelete
	}
	return nil, nil
}

func batch(keys *eddy.Keys, call object) object {
	var operations []eddy.Operation
	for _, each := range convert[[]object](call["operations"]) {
		key, options := each.bytes("key"), each.options()
		operations = append(operations, map[any]eddy.Operation{"get": eddy.Get(key, options...),
			"put": eddy.Put(key, []byte(each.bytes("value")), options...), "delete": eddy.Delete(key, options...)}[each["op"]])
	}
	results, _ := keys.Batch(ctx, call.text("bucket"), operations...)
	var listed []object
	for _, result := range results {
		listed = append(listed, orFailure(shown(eddy.Row{Entry: result.Entry}), result.Err))
	}
	return object{"results": listed}
}

func run(keys *eddy.Keys, call object) object {
	bucket, key, options := call.text("bucket"), call.bytes("key"), call.options()
	switch call["op"] {
	case "get":
		entry, err := keys.Get(ctx, bucket, key, options...)
		return orFailure(shown(eddy.Row{Entry: entry}), err)
	case "put":
		return written(keys.Put(ctx, bucket, key, []byte(call.bytes("value")), options...))
	case "delete":
		return written(keys.Delete(ctx, bucket, key, options...))
	case "update":
		return written(keys.Update(ctx, bucket, key, call.merge, options...))
	case "batch":
		return batch(keys, call)
	case "rows":
		return pageOf(client.Rows(ctx, bucket, key, options...))
	case "find":
		return pageOf(client.Find(ctx, bucket, call.text("name"), options...))
	case "delete_rows":
		deleted, err := client.DeleteRows(ctx, bucket, key, options...)
		return orFailure(object{"deleted": deleted}, err)
	case "command":
		words := call["words"].([]any)
		for _, option := range options {
			words = append(words, option)
		}
		answer, err := client.Command(ctx, bucket, key, words[0].(string), words[1:]...)
		return orFailure(object{"answer": answer}, err)
	case "keys":
		page, err := client.ListKeys(ctx, bucket, options...)
		for place, key := range page.Keys {
			page.Keys[place] = latin1(key)
		}
		return orFailure(object{"keys": page.Keys, "next": page.Next}, err)
	case "transfer":
		_, err := client.Transact(ctx, func(t *eddy.Transaction) error {
			value, err := t.Get(ctx, bucket, key)
			balance, _ := strconv.Atoi(string(value))
			t.Put(bucket, key, []byte(fmt.Sprint(balance-10)))
			t.Command(bucket, call.text("to"), "INCRBY", 10)
			return err
		})
		return orFailure(object{}, err)
	case "follow":
		var err error
		feed, err = client.Changes(ctx, bucket, options...)
		return orFailure(object{}, err)
	}
	change, err := feed.Next()
	result := shown(change.Row)
	result["kind"], result["position"] = change.Kind, feed.Position()
	return orFailure(result, err)
}

func open(call object) (err error) {
	config := eddy.Config{Nodes: convert[[]string](call["nodes"]), User: call.text("user"), Password: call.text("password"),
		Timeout: call.ms("timeout_ms"), AttemptTimeout: call.ms("attempt_timeout_ms")}
	if pem, missing := os.ReadFile(call.text("ca")); missing == nil {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	if feed != nil {
		feed.Close()
	}
	if client != nil {
		client.Close()
	}
	client, err = eddy.New(config)
	return err
}

func answer(call object) object {
	if call["op"] == "open" {
		return orFailure(object{}, open(call))
	}
	if call["session"] == nil {
		return run(&client.Keys, call)
	}
	session := client.Session(call.text("session"))
	result := run(&session.Keys, call)
	result["session"] = session.Token()
	return result
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var calls []object
		if input.Decode(&calls) != nil {
			return
		}
		var group sync.WaitGroup
		for place := range calls {
			group.Go(func() { calls[place] = answer(calls[place]) })
		}
		group.Wait()
		_ = json.NewEncoder(os.Stdout).Encode(calls)
	}
}
