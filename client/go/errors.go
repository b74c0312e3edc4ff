package eddy

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Error is a failed operation. Compare it with errors.Is and one of the Err values.
type Error struct {
	// Code is for programs, such as "unavailable".
	Code string
	// Text says what happened and what to do.
	Text string
	// Version is the key's current version after a failed condition, or empty if there is no key.
	Version string

	cause     error
	noPrimary bool
}

// The errors that programs usually handle.
var (
	// ErrUnknownOutcome means that the write may be stored. Read the key, or write again if that does no harm.
	ErrUnknownOutcome = &Error{Code: "unknown-outcome", Text: "the write may be stored"}
	// ErrConflict means that nothing was written, because a key has changed or a condition does not hold.
	ErrConflict        = &Error{Code: "conflict", Text: "the key has changed"}
	ErrSiblings        = &Error{Code: "siblings", Text: "the key has several values: merge them, as Update does"}
	ErrUnavailable     = &Error{Code: "unavailable", Text: "too few nodes answer"}
	ErrInvalidArgument = &Error{Code: "invalid-argument", Text: "the request is wrong"}
	ErrTooLarge        = &Error{Code: "too-large", Text: "the request is too large"}
	ErrDenied          = &Error{Code: "denied", Text: "the user may not do this"}
)

func (e *Error) Error() string { return "eddy: " + e.Code + ": " + e.Text }

// Is compares the codes.
func (e *Error) Is(target error) bool {
	other, ok := target.(*Error)
	return ok && other.Code == e.Code
}

// Unwrap returns the network's or the context's error, if that was the cause.
func (e *Error) Unwrap() error { return e.cause }

func (e *Error) with(format string, arguments ...any) *Error {
	return &Error{Code: e.Code, Text: fmt.Sprintf(format, arguments...)}
}

func (e *Error) because(cause error, what string) *Error {
	return &Error{Code: e.Code, Text: what + ": " + cause.Error(), cause: cause}
}

func (e *Error) isWorthRetrying() bool {
	switch e.Code {
	case "unavailable", "busy", "timeout", "corruption", "io", "http-503", "unknown-outcome":
		return true
	}
	return false
}

func errorOf(reply *response) *Error {
	var shown struct{ Error *Error }
	if json.Unmarshal(reply.body, &shown) != nil || shown.Error == nil {
		return &Error{Code: fmt.Sprint("http-", reply.status), Text: strings.TrimSpace(string(reply.body))}
	}
	shown.Error.noPrimary = reply.header.Get("X-Eddy-No-Primary") != ""
	return shown.Error
}
