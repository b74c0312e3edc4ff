// The cart of docs/start/cart.md: cart NODE USER [add ITEM COUNT | remove ITEM]
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"example.org/eddy"
)

// cart has an item and its quantity for each addition's id, or nil once that is removed.
type cart map[string][]any

func merge(entry eddy.Entry) cart {
	merged := cart{}
	for _, value := range entry.Values() {
		var sibling cart
		check(json.Unmarshal(value, &sibling))
		for id, line := range sibling {
			if known, isKnown := merged[id]; !isKnown || known != nil {
				merged[id] = line
			}
		}
	}
	return merged
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, words := context.Background(), append(os.Args[1:], "", "", "")
	node, user, verb, item := words[0], words[1], words[2], words[3]
	count, _ := strconv.Atoi(words[4])
	newID := uuid.New().String()
	client, err := eddy.New(eddy.Config{Nodes: []string{node}})
	check(err)

	if verb != "" {
		_, err = client.Update(ctx, "carts", user, func(entry eddy.Entry) ([]byte, error) {
			changed := merge(entry)
			for id, line := range changed {
				if verb == "remove" && line != nil && line[0] == item {
					changed[id] = nil
				}
			}
			if verb == "add" {
				changed[newID] = []any{item, count}
			}
			return json.Marshal(changed)
		})
		check(err)
	}

	entry, err := client.Get(ctx, "carts", user)
	check(err)
	totals := map[string]float64{}
	for _, line := range merge(entry) {
		if line != nil {
			totals[line[0].(string)] += line[1].(float64)
		}
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		lines = append(lines, fmt.Sprint(totals[name], " ", name))
	}
	fmt.Println(cmp.Or(strings.Join(lines, ", "), "empty"))
}
