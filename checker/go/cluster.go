package quorate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	// Experiments mostly wait for timeouts, so several can share few cores.
	experimentsAtOnce = 4
	// The lines of each node's log that a failed test shows.
	logLinesMax = 40
	// The time that quorate has to stop its nodes and report, before `go test` gives up.
	stopTime = 10 * time.Second
)

// Run runs a workload as a subtest of t, which has the name of the workload. The arguments are options of
// `quorate run`.
//
// Like [Probe] and [Regress], it fails unless the result is as expected, so an inconclusive one fails too. A failure
// shows the answer and the end of each node's log, and keeps all files. The subtest is skipped on a machine that cannot
// give nodes their network namespaces.
func Run(t *testing.T, workload string, args ...string) {
	t.Helper()
	t.Run(stem(workload), func(t *testing.T) {
		call(t, "run", workload, args).judge(t)
	})
}

// Probe measures the quorums of the cluster of a workload, with one subtest for each experiment. So
// `go test -run TestStore/lease` runs only that experiment. The arguments are options of `quorate probe`.
func Probe(t *testing.T, workload string, args ...string) {
	t.Helper()
	plan := call(t, "probe", workload, append([]string{"--dry-run"}, args...))
	if plan.judge(t); len(plan.Experiments) == 0 {
		t.Fatalf("%s has listed no experiments", plan.command)
	}
	var subtests sync.WaitGroup
	room := make(chan struct{}, experimentsAtOnce)
	for _, experiment := range plan.Experiments {
		room <- struct{}{}
		subtests.Go(func() {
			defer func() { <-room }()
			t.Run(experiment, func(t *testing.T) {
				probed := call(t, "probe", workload, append(withoutChoice(args), "--experiment", experiment))
				probed.skipIfImpossible(t)
				probed.judge(t)
			})
		})
	}
	subtests.Wait()
}

// Regress runs a saved finding, or each one in a folder, as a subtest with its name. The arguments are options of
// `quorate regress`, such as "--quick".
func Regress(t *testing.T, findings string, args ...string) {
	t.Helper()
	files := []string{findings}
	if entries, err := os.ReadDir(findings); err == nil {
		files = nil
		for _, entry := range entries {
			if filepath.Ext(entry.Name()) == ".toml" {
				files = append(files, filepath.Join(findings, entry.Name()))
			}
		}
	}
	if len(files) == 0 {
		t.Fatalf("%s has no saved findings; expected files that end in .toml", findings)
	}
	for _, file := range files {
		t.Run(stem(file), func(t *testing.T) {
			call(t, "regress", file, args).judge(t)
		})
	}
}

func stem(path string) string {
	return strings.TrimSuffix(filepath.Base(path), ".toml")
}

// withoutChoice returns the options without those that choose experiments, since each subtest has only one.
func withoutChoice(args []string) (others []string) {
	for i := 0; i < len(args); i++ {
		if args[i] == "--experiment" {
			i++
		} else if !strings.HasPrefix(args[i], "--experiment=") {
			others = append(others, args[i])
		}
	}
	return others
}

// answer is what a command has printed as JSON, and how it has ended.
type answer struct {
	Headline    struct{ Text string }
	Error       struct{ Message, Kind string }
	Experiments []string
	Probes      []struct {
		Properties []struct{ Result, Why string }
	}

	command  *exec.Cmd
	markdown string
	store    string
	stderr   string
}

// call runs a command of quorate with a folder of its own, which is removed unless the test fails.
func call(t *testing.T, command, input string, args []string) *answer {
	t.Helper()
	store, err := os.MkdirTemp("", "quorate-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if !t.Failed() {
			os.RemoveAll(store)
		}
	})
	summary := filepath.Join(store, "answer.md")
	line := append([]string{command, input, "--json", "--store", store, "--markdown", summary}, args...)
	result := &answer{command: exec.Command(cmp.Or(os.Getenv("QUORATE"), "quorate"), line...), store: store}
	var output, stderr bytes.Buffer
	result.command.Stdout, result.command.Stderr = &output, &stderr
	if err := result.command.Start(); err != nil {
		t.Fatalf("cannot run quorate: %v; expected its path in the environment variable QUORATE, or quorate in PATH", err)
	}
	if deadline, ok := t.Deadline(); ok {
		stop := time.AfterFunc(time.Until(deadline)-stopTime, func() { result.command.Process.Signal(os.Interrupt) })
		defer stop.Stop()
	}
	var exit *exec.ExitError
	if err := result.command.Wait(); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s: %v", result.command, err)
	}
	if err := json.Unmarshal(output.Bytes(), result); err != nil {
		t.Fatalf("%s: %s without a result; found:\n%s%s", result.command, result.command.ProcessState, &output, &stderr)
	}
	// An error before the start leaves no such file.
	markdown, _ := os.ReadFile(summary)
	result.markdown, result.stderr = string(markdown), stderr.String()
	return result
}

// skipIfImpossible skips an experiment that the cluster turned out not to allow, such as concurrent writes through
// several nodes if only one accepts writes.
func (a *answer) skipIfImpossible(t *testing.T) {
	t.Helper()
	if a.command.ProcessState.ExitCode() != 2 || len(a.Probes) != 1 {
		return
	}
	for _, property := range a.Probes[0].Properties {
		if property.Result == "skipped" {
			t.Skip(property.Why)
		}
	}
}

// judge ends the test unless the answer is as expected.
func (a *answer) judge(t *testing.T) {
	t.Helper()
	switch {
	case a.Error.Kind == "no-namespaces":
		t.Skip(a.Error.Message)
	case a.command.ProcessState.Success():
		t.Log(cmp.Or(a.Headline.Text, "planned: "+strings.Join(a.Experiments, ", ")))
	default:
		text := cmp.Or(a.Error.Message, a.markdown, a.Headline.Text)
		t.Fatalf("%s\n%s%s\nAll files are in %s", text, a.stderr, logsIn(a.store), a.store)
	}
}

// logsIn returns the end of the log of each node in a folder.
func logsIn(store string) string {
	var text strings.Builder
	filepath.WalkDir(store, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || filepath.Base(filepath.Dir(path)) != "log" {
			return nil
		}
		log, err := os.ReadFile(path)
		if err != nil {
			log = []byte(err.Error())
		}
		if lines := strings.Split(strings.TrimSpace(string(log)), "\n"); lines[0] != "" {
			fmt.Fprintf(&text, "\n%s ends with:\n%s\n", path, strings.Join(lines[max(0, len(lines)-logLinesMax):], "\n"))
		}
		return nil
	})
	return text.String()
}
