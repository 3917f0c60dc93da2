package quorate_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate"
)

const flawedStores = "../../tests/live/flawed"

// TestStore is what a user writes. It only runs below the other tests, which expect some of it to fail.
func TestStore(t *testing.T) {
	switch os.Getenv("STORE_TEST") {
	case "probe":
		quorate.Probe(t, "quorum.toml", "--timeout", "2s", "--experiment", "ties,first-write")
	case "run":
		quorate.Run(t, "majority-abd", "--seed", "1", "-r", os.Getenv("SIZE"), "-w", os.Getenv("SIZE"))
	case "regress":
		quorate.Regress(t, os.Getenv("FINDINGS"), "--quick")
	default:
		t.Skip("the other tests run it")
	}
}

// goTest runs TestStore in a process of its own, and returns its output. `prefix` is a command to run it with.
func goTest(t *testing.T, prefix []string, environment ...string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	line := append(prefix, self, "-test.run=^TestStore$", "-test.v")
	command := exec.Command(line[0], line[1:]...)
	command.Dir = flawedStores
	command.Env = append(os.Environ(), append(environment, "TMPDIR="+t.TempDir())...)
	output, _ := command.CombinedOutput()
	return string(output)
}

func expect(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Fatalf("expected %q in:\n%s", part, output)
		}
	}
}

func TestWorkloadIsASubtest(t *testing.T) {
	expect(t, goTest(t, nil, "STORE_TEST=run", "SIZE=3"), "--- PASS: TestStore/majority-abd")
	expect(t, goTest(t, nil, "STORE_TEST=run", "SIZE=1"), "--- FAIL: TestStore/majority-abd", "Not linearizable")
}

func TestEachExperimentIsASubtestAndAFailureShowsTheLogs(t *testing.T) {
	output := goTest(t, nil, "STORE_TEST=probe", "QUORATE_FLAW=absent-key")
	if strings.Contains(output, "--- SKIP") {
		t.Skip(output)
	}
	expect(t, output, "--- PASS: TestStore/ties", "--- FAIL: TestStore/first-write", "n3.log ends with:", "listening on")

	_, store, _ := strings.Cut(output, "All files are in ")
	saved, _ := filepath.Glob(filepath.Join(strings.Fields(store)[0], "*", "regressions"))
	if len(saved) != 1 {
		t.Fatalf("expected the saved test of:\n%s", output)
	}
	findings := "FINDINGS=" + saved[0]
	expect(t, goTest(t, nil, "STORE_TEST=regress", findings, "QUORATE_FLAW=absent-key"), "--- FAIL: TestStore/first-write")
	expect(t, goTest(t, nil, "STORE_TEST=regress", findings), "--- PASS: TestStore/first-write")
}

func TestMachineWithoutNamespacesSkips(t *testing.T) {
	// As in a container that is not privileged.
	unprivileged := []string{"setpriv", "--bounding-set=-sys_admin,-net_admin"}
	if exec.Command(unprivileged[0], unprivileged[1], "true").Run() != nil {
		t.Skip("only root can give up its capabilities")
	}
	expect(t, goTest(t, unprivileged, "STORE_TEST=probe"), "--- SKIP: TestStore/ties", "--- PASS: TestStore ")
}
