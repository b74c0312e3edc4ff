package eddy

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"unicode/utf8"
)

// Command runs a Redis command on a counter, set or map, and never counts twice:
//
//	logins, err := client.Command(ctx, "stats", "ann", "HINCRBY", "logins", 1)
//
// Arguments are strings, byte slices, numbers and options. The answer is an int64, a float64, a string, a
// []any or nil. It is also nil for an addition that no primary replica has seen yet.
func (c *Client) Command(ctx context.Context, bucket, key, command string, arguments ...any) (any, error) {
	words, options, err := wordsOf(command, arguments)
	if err == nil && key == "" {
		err = errEmptyKey
	}
	if err != nil {
		return nil, err
	}
	var shown struct{ Answer any }
	_, err = c.cluster.call(ctx, post(target("kv", bucket, key, options), members{"command": words}, true), &shown)
	return answerOf(shown.Answer), err
}

func post(target string, document members, writes bool) request {
	// The members are strings, numbers and collections of them, which cannot fail.
	body, _ := json.Marshal(document)
	return request{method: http.MethodPost, target: target, contentType: "application/json", body: body, writes: writes, once: writes}
}

func wordsOf(command string, arguments []any) (words []any, options []Option, err error) {
	words = []any{command}
	for _, argument := range arguments {
		text := fmt.Sprint(argument)
		switch given := argument.(type) {
		case Option:
			options = append(options, given)
			continue
		case []byte:
			text = string(given)
		default:
			if value := reflect.ValueOf(argument); value.Kind() != reflect.String && !value.CanInt() && !value.CanUint() && !value.CanFloat() {
				return nil, nil, ErrInvalidArgument.with("an argument of a command is a string, a []byte or a number, and not %T", argument)
			}
		}
		if utf8.ValidString(text) {
			words = append(words, text)
		} else {
			words = append(words, members{"base64": []byte(text)})
		}
	}
	return words, options, nil
}

func answerOf(shown any) any {
	switch answer := shown.(type) {
	case json.Number:
		if whole, err := answer.Int64(); err == nil {
			return whole
		}
		real, _ := answer.Float64()
		return real
	case map[string]any:
		bytes, _ := base64.StdEncoding.DecodeString(fmt.Sprint(answer["base64"]))
		return string(bytes)
	case []any:
		for place, item := range answer {
			answer[place] = answerOf(item)
		}
	}
	return shown
}
