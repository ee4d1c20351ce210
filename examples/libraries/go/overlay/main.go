// Overlay runs the go command so that the program that it builds can use package bubble:
//
//	go run quorate/overlay build -o my-node ./my-node
//	go run quorate/overlay test ./my-node
//
// It passes -overlay with changed copies of some files of Go's runtime. Neither the installed Go
// nor the library is changed.
package main

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

//go:embed _runtime/bubble.go
var bubbleSource string

// releases are the releases of Go whose runtime fits the edits. Each has the expression for the
// channel of a waiting goroutine, which differs between them.
var releases = []struct{ name, channel string }{
	{"go1.25", "waiter.c"},
	{"go1.26", "waiter.c.get()"},
}

// An edit replaces a text that must occur just once in a file of the standard library. The new
// text has $0 for the old one, and no further line, so that tracebacks keep their line numbers.
type edit struct{ file, old, new string }

var edits = []edit{
	// Each bubble has a scheduler.
	{"runtime/synctest.go", "type synctestBubble struct {", "$0 node *nodeBubble;"},
	{"runtime/proc.go", "runqput(pp, newg, true)", "if !bubbleStarts(newg) { $0 }"},
	{"runtime/proc.go", "runqput(mp.p.ptr(), gp, next)", "if !bubbleWakes(gp) { $0 }"},
	{"runtime/proc.go", "\t\tbubble.decActive()\n\t}\n\n\tschedule()", "\t\tbubble.decActive()\n\t}\n\n\tbubbleParked(gp); schedule()"},
	{"runtime/proc.go", "func gosched_m(gp *g) {", "$0 bubbleYields(gp);"},
	{"runtime/proc.go", "\tgdestroy(gp)\n\tschedule()", "\tb := nodeBubbleOf(gp); gdestroy(gp)\n\tif b != nil { b.next() }; schedule()"},
	{"runtime/sema.go", "\t\tlockWithRank(&root.lock, lockRankRoot)\n\t\t// Add ourselves", "bubbleAcquires(gp, addr, reason); $0"},
	{"runtime/sema.go", "func notifyListWait(l *notifyList, t uint32) {", "$0 bubbleAwaitsSignal(l);"},
	{"runtime/panic.go", "\tpreprintpanics(&p)", "bubblePanics(e); $0"},

	// What would end the process ends only the node.
	{"runtime/panic.go", "func sync_fatal(s string) {", `$0 bubbleDies("fatal error: " + s);`},
	{"runtime/panic.go", "func internal_sync_fatal(s string) {", `$0 bubbleDies("fatal error: " + s);`},
	{"runtime/proc.go", "func os_beforeExit(exitCode int) {", "$0 bubbleExits();"},

	// A node has no thread of its own, gets no signal, and its finalizers never run.
	{"runtime/proc.go", "func LockOSThread() {", "$0 if bubbleIsInside() { return };"},
	{"os/signal/signal.go", "func Notify(c chan<- os.Signal, sig ...os.Signal) {", "$0 if bubbleIsInside() { return };"},
	{"os/signal/signal.go", "func cancel(sigs []os.Signal, action func(int)) {", "$0 if bubbleIsInside() { return };"},
	{"runtime/mfinal.go", "func SetFinalizer(obj any, finalizer any) {", "$0 if bubbleIsCalledByLibrary(2) { return };"},
	{"runtime/mcleanup.go", "cleanup func(S), arg S) Cleanup {", "$0 if bubbleIsCalledByLibrary(2) { return Cleanup{} };"},

	// A bubble knows its locks, and may switch before one.
	{"sync/mutex.go", "\tm.mu.Lock()", "bubbleMaySwitch(m); bubbleLocks(m); $0"},
	{"sync/mutex.go", "return m.mu.TryLock()", "return bubbleTried(m, m.mu.TryLock())"},
	{"sync/mutex.go", "\tm.mu.Unlock()", "bubbleUnlocks(m); $0"},
	{"sync/rwmutex.go", "func (rw *RWMutex) RLock() {", "$0 bubbleMaySwitch(rw); bubbleLocks(rw);"},
	{"sync/rwmutex.go", "func (rw *RWMutex) Lock() {", "$0 bubbleMaySwitch(rw);"},
	{"sync/rwmutex.go", "if rw.readerCount.CompareAndSwap(c, c+1) {", "$0 bubbleTried(rw, true);"},
	{"sync/rwmutex.go", "func (rw *RWMutex) RUnlock() {", "$0 bubbleUnlocks(rw);"},

	// Each node has its own part of a pool. What is done once in a process must not change a run.
	{"sync/pool.go", "\tl, _ := p.pin()", "if bubblePuts(p, x) { return }; $0"},
	{"sync/pool.go", "func (p *Pool) Get() any {", "$0 if x, is := bubbleGets(p); is { if x == nil && p.New != nil { x = p.New() }; return x };"},
	{"sync/once.go", "func (o *Once) doSlow(f func()) {", "$0 defer bubbleComesBack(bubbleStepsAside());"},
	{"encoding/gob/type.go", "func setTypeId(typ gobType) {", "$0 if typ.id() == 0 { bubbleNumbersType() };"},

	// The kit must know whether time matters to a node that waits for no timer.
	{"runtime/time.go", "sec = bubble.now / (1000 * 1000 * 1000)", "now := bubbleReadsClock(); sec = now / 1e9"},
	{"runtime/time.go", "nsec = int32(bubble.now % (1000 * 1000 * 1000))", "nsec = int32(now % 1e9)"},
	{"runtime/time.go", "t.isChan = true", "$0; bubbleWatchesClock()"},

	// A mutex is handed over differently after a long wait, so it must read the bubble's clock.
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "$0 if b := nodeBubbleOf(getg()); b != nil { return b.now };"},

	// The seed decides between the cases of a select, and between timers with one deadline.
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "bubbleOrder() % uint32(norder+1)"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = bubbleOrder()"},

	// It also decides the order of maps, which must hash alike in each process.
	{"runtime/rand.go", "func rand() uint64 {", "$0 if b := getg().bubble; b != nil && b.node != nil { return b.node.mapSeed };"},
	{"runtime/rand.go", "globalRand.state.Init(*seed)\n\tclear(seed[:])", "clear(seed[:]); $0"},
	{"internal/runtime/maps/table.go", "it.entryOffset = rand()", "it.entryOffset = bubbleMapStart(typ.Key.Hash, m.used)"},
	{"internal/runtime/maps/table.go", "it.dirOffset = rand()", "it.dirOffset = it.entryOffset >> 32"},

	// Random numbers come from the bubble, even if the library has called rand.Seed.
	{"math/rand/rand.go", "runtime_rand runtime.rand", "runtime_rand runtime.bubbleRand"},
	{"math/rand/rand.go", "func globalRand() *Rand {", "$0 if _, is := bubbleRandom(); is { return New(&runtimeSource{}) };"},
	{"math/rand/v2/rand.go", "runtime_rand runtime.rand", "runtime_rand runtime.bubbleRand"},
	{"hash/maphash/maphash_runtime.go", "runtime_rand runtime.rand", "runtime_rand runtime.bubbleRand"},
	{"os/tempfile.go", "runtime_rand runtime.rand", "runtime_rand runtime.bubbleRand"},
	{"crypto/internal/sysrand/rand.go", "func Read(b []byte) {", "$0 if _, is := bubbleRandom(); is { for i := range b { n, _ := bubbleRandom(); b[i] = byte(n) }; return };"},
}

// declarations returns a file that lets a package call the hooks that the runtime marks for it.
func declarations(packageClause string) string {
	text := packageClause + "\nimport _ \"unsafe\"\n"
	for _, hook := range regexp.MustCompile(`//go:linkname (\w+)\n(func .*?) {`).FindAllStringSubmatch(bubbleSource, -1) {
		text += fmt.Sprintf("//go:linkname %s runtime.%[1]s\n%s\n", hook[1], hook[2])
	}
	return text
}

func main() {
	err := run(os.Args[1:])
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(2)
	}
}

func run(arguments []string) error {
	if len(arguments) == 0 || strings.HasPrefix(arguments[0], "-") {
		return errors.New("name a command of go, as in: go run quorate/overlay build -o my-node ./my-node")
	}

	output, err := exec.Command("go", "env", "GOVERSION", "GOROOT", "GOMODCACHE").Output()
	settings := strings.Split(strings.ReplaceAll(string(output), "\r", ""), "\n")
	if err != nil || len(settings) < 3 {
		return fmt.Errorf("`go env` has failed: %v", err)
	}
	version, root, moduleCache := settings[0], settings[1], settings[2]

	files, err := changedFiles(version, filepath.Join(root, "src"))
	if err != nil {
		return err
	}
	if moduleCache != "" && strings.HasPrefix(root, moduleCache+string(filepath.Separator)) {
		return fmt.Errorf("go allows no overlay for a toolchain that it has downloaded itself: install %s, and set GOTOOLCHAIN=local", version)
	}

	folder, err := os.MkdirTemp("", "quorate-overlay")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	overlay, err := writeOverlay(folder, files)
	if err != nil {
		return err
	}

	command := exec.Command("go", append([]string{arguments[0], "-overlay", overlay}, arguments[1:]...)...)
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	return command.Run()
}

// changedFiles returns the new texts of files by their paths, for the sources of a release of Go.
func changedFiles(version, sources string) (map[string]string, error) {
	files := map[string]string{}
	var names []string
	for _, release := range releases {
		names = append(names, release.name)
		if strings.HasPrefix(version, release.name+".") {
			accessor := "\nfunc bubbleChannel(waiter *sudog) *hchan { return " + release.channel + " }\n"
			files[filepath.Join(sources, "runtime", "quorate_bubble.go")] = bubbleSource + accessor
		}
	}
	supported := strings.Join(names, " and ")
	if len(files) == 0 {
		return nil, fmt.Errorf("this is %s, but the kit for goroutines changes Go's runtime, and knows only that of %s: put one of those first on the PATH", version, supported)
	}

	for _, edit := range edits {
		path := filepath.Join(sources, filepath.FromSlash(edit.file))
		if _, isRead := files[path]; !isRead {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			files[path] = string(text)
		}

		if count := strings.Count(files[path], edit.old); count != 1 {
			return nil, fmt.Errorf("%s is not as in the releases %s, since it has %q %d times and not once: take an unchanged Go", path, supported, edit.old, count)
		}
		files[path] = strings.Replace(files[path], edit.old, strings.ReplaceAll(edit.new, "$0", edit.old), 1)
		if !strings.HasPrefix(edit.file, "runtime/") {
			packageClause := regexp.MustCompile(`(?m)^package \w+`).FindString(files[path])
			files[filepath.Join(filepath.Dir(path), "quorate_bubble.go")] = declarations(packageClause)
		}
	}

	// Go's cache shares a package between two installations of one release, but a changed file keeps
	// the path at which it was first compiled. The kit tells the standard library by its path, so each
	// installation needs texts of its own.
	for path := range files {
		files[path] += fmt.Sprintf("\n// This copy is for %q.\n", sources)
	}
	return files, nil
}

// writeOverlay writes the files into a folder, and returns the path of their list for -overlay.
func writeOverlay(folder string, files map[string]string) (string, error) {
	var pairs []string
	for path, text := range files {
		replacement := filepath.Join(folder, fmt.Sprint(len(pairs), ".go"))
		if err := os.WriteFile(replacement, []byte(text), 0o644); err != nil {
			return "", err
		}
		pairs = append(pairs, fmt.Sprintf("%q: %q", path, replacement))
	}

	list := filepath.Join(folder, "overlay.json")
	return list, os.WriteFile(list, []byte(`{"Replace": {`+strings.Join(pairs, ", ")+"}}"), 0o644)
}
