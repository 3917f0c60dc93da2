// Package quorate tests whether concurrent code, or a client of a database, is linearizable.
//
// A test records its operations in a [History]. [History.Check] passes them to the program quorate, which it
// finds through the environment variable QUORATE, or else in PATH.
//
// [Run], [Probe] and [Regress] test a whole cluster under faults, as subtests of a Go test.
package quorate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// History records operations. The zero value is empty and ready to use, by several goroutines at once.
type History struct {
	mutex  sync.Mutex
	start  time.Time
	events []event
	err    error // the first misuse
}

// event has the fields that histories/README.md describes.
type event struct {
	Time     time.Duration   `json:"time"`
	Process  int             `json:"process"`
	Type     string          `json:"type"`
	Function string          `json:"f"`
	Key      json.RawMessage `json:"key,omitempty"`
	Value    json.RawMessage `json:"value"`
}

// Operation is an operation that has begun. When it ends, call OK, Fail or Info, once.
type Operation struct {
	history   *History
	event     event
	completed bool
	err       error // the key is not valid JSON
}

// Invoke records that an operation begins: call it just before. A process is a number from 0, usually one per
// goroutine, and has one operation at a time. The function is one that quorate knows, such as "read", "write" or
// "cas", and value is its argument or nil. The key is nil if there is only one object.
//
// Keys and values can have any type that [json.Marshal] accepts. [History.Check] reports misuse.
func (h *History) Invoke(process int, function string, key, value any) *Operation {
	op := &Operation{history: h, event: event{Process: process, Function: function}}
	if key != nil {
		op.event.Key, op.err = json.Marshal(key)
	}
	op.record("invoke", value)
	return op
}

// OK records that the operation took effect, and its result, or nil if it has none.
func (op *Operation) OK(result any) { op.record("ok", result) }

// Fail records that the operation did not take effect and never will.
func (op *Operation) Fail() { op.record("fail", nil) }

// Info records that the outcome is unknown, such as after a timeout: the operation may take effect later, or never.
// The process can continue. Quorate counts it as a new one from then on, whose number is higher by 1000000.
func (op *Operation) Info() { op.record("info", nil) }

func (op *Operation) record(kind string, value any) {
	// The caller may change the value later.
	encoded, err := json.Marshal(value)
	err = cmp.Or(op.err, err)

	h := op.history
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if op.completed {
		err = errors.New("completed twice; expected one call of OK, Fail or Info")
	}
	if err != nil {
		h.err = cmp.Or(h.err, fmt.Errorf("%s of process %d: %w", op.event.Function, op.event.Process, err))
	}
	op.completed = kind != "invoke"
	if h.events == nil {
		h.start = time.Now()
	}
	event := op.event
	event.Time, event.Type, event.Value = time.Since(h.start), kind, encoded
	h.events = append(h.events, event)
}

// Verdict says whether a history is linearizable.
type Verdict string

const (
	Valid   Verdict = "valid"
	Invalid Verdict = "invalid"
	// Unknown means that the history could not have shown a violation, or that the search was too long.
	Unknown Verdict = "unknown"
)

// Result is the result of a check.
type Result struct {
	Verdict    Verdict
	Headline   string      // the result in one line, with the reason if the verdict is Unknown
	Violations []Violation // one for each invalid key
}

// Violation is a minimal counterexample.
type Violation struct {
	Title    string   // the kind of violation, and its key
	Story    []string // why no order of the operations explains their results
	Timeline string   // the operations over time
}

// String returns the headline and the first violation.
func (r Result) String() string {
	if len(r.Violations) == 0 {
		return r.Headline
	}
	first := r.Violations[0]
	return fmt.Sprintf("%s\n\n%s\n  %s\n\n%s", r.Headline, first.Title, strings.Join(first.Story, "\n  "), first.Timeline)
}

// Check checks what was recorded so far. The arguments are options of `quorate check`, such as "--initial", "0" for
// a register that initially holds 0.
//
// An error means that there is no verdict: quorate was not found, rejected the history or an option, or was stopped
// by the context.
func (h *History) Check(ctx context.Context, args ...string) (Result, error) {
	h.mutex.Lock()
	events, err := h.events, h.err
	h.mutex.Unlock()
	if err != nil {
		return Result{}, err
	}
	var input, output, stderr bytes.Buffer
	lines := json.NewEncoder(&input)
	for _, event := range events {
		if err := lines.Encode(event); err != nil {
			return Result{}, fmt.Errorf("%s of process %d: %w", event.Function, event.Process, err)
		}
	}

	program := cmp.Or(os.Getenv("QUORATE"), "quorate")
	command := exec.CommandContext(ctx, program, append([]string{"check", "-", "--json"}, args...)...)
	command.Stdin, command.Stdout, command.Stderr = &input, &output, &stderr
	// If the program is a script, what it started can outlive it and keep the output open.
	command.WaitDelay = time.Second
	err = command.Run()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return Result{}, fmt.Errorf("quorate check was stopped: %w", context.Cause(ctx))
	case err != nil && !errors.As(err, &exit):
		return Result{}, fmt.Errorf("cannot run quorate: %w; expected its path in the environment variable QUORATE, "+
			"or quorate in PATH", err)
	}
	return parse(command, output.Bytes(), stderr.String(), len(events))
}

// parse returns the result that the program printed. Its exit code and the number of events that it read must agree.
func parse(command *exec.Cmd, output []byte, stderr string, eventCount int) (Result, error) {
	var failure struct{ Error struct{ Message string } }
	if json.Unmarshal(output, &failure) == nil && failure.Error.Message != "" {
		return Result{}, fmt.Errorf("%s: %s", command, failure.Error.Message)
	}
	var checked []struct {
		Events   int
		Verdict  Verdict
		Headline struct{ Text string }
		Keys     []struct {
			Verdict Verdict
			Violation
		}
	}
	verdict, ok := map[int]Verdict{0: Valid, 1: Invalid, 2: Unknown}[command.ProcessState.ExitCode()]
	if json.Unmarshal(output, &checked) != nil || len(checked) != 1 ||
		!ok || checked[0].Verdict != verdict || checked[0].Events != eventCount {
		return Result{}, fmt.Errorf("%s: %s without a verdict; expected that of quorate on %d events, found:\n%s%s",
			command, command.ProcessState, eventCount, output, stderr)
	}
	result := Result{Verdict: verdict, Headline: checked[0].Headline.Text}
	for _, key := range checked[0].Keys {
		if key.Verdict == Invalid {
			result.Violations = append(result.Violations, key.Violation)
		}
	}
	return result, nil
}
