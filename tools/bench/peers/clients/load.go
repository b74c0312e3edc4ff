// The load of the Go client. tools/bench/peers/libraries.py describes its arguments and its output.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"example.org/eddy"
)

const valueBytes = 1000

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func repeat(keys int, duration time.Duration, request func(int)) (requests int) {
	began := time.Now()
	for ; requests == 0 || time.Since(began) < duration; requests++ {
		request(requests)
	}
	fmt.Println(float64(requests*keys) / time.Since(began).Seconds())
	return requests
}

func writeAndRead(client *eddy.Client, prefix string, keys int, duration time.Duration) {
	ctx := context.Background()
	values := make([][]byte, keys)
	for k := range values {
		values[k] = make([]byte, valueBytes)
		rand.Read(values[k])
	}
	name := func(request, k int) string { return fmt.Sprintf("%s%d-%d", prefix, request, k) }
	operations := make([]eddy.Operation, keys)
	written := repeat(keys, duration, func(request int) {
		if keys == 1 {
			must(client.Put(ctx, "values", name(request, 0), values[0]))
			return
		}
		for k, value := range values {
			operations[k] = eddy.Put(name(request, k), value)
		}
		must(client.Batch(ctx, "values", operations...))
	})
	check := func(entry eddy.Entry, k int) {
		if len(entry.Siblings) != 1 || !bytes.Equal(entry.Siblings[0].Value, values[k]) {
			log.Fatal("a read has returned other values than were written")
		}
	}
	repeat(keys, duration, func(request int) {
		if keys == 1 {
			check(must(client.Get(ctx, "values", name(request%written, 0))), 0)
			return
		}
		for k := range values {
			operations[k] = eddy.Get(name(request%written, k))
		}
		for k, result := range must(client.Batch(ctx, "values", operations...)) {
			check(result.Entry, k)
		}
	})
}

func main() {
	client := must(eddy.New(eddy.Config{Nodes: strings.Split(os.Args[1], ",")}))
	for _, pass := range []string{"warm-", "measured-"} {
		writeAndRead(client, os.Args[2]+pass, must(strconv.Atoi(os.Args[3])), must(time.ParseDuration(os.Args[4]+"s")))
	}
}
