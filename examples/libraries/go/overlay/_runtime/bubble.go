// This file is added to Go's runtime by the command overlay, which also inserts the calls of the
// hooks below. Package bubble is its only user.
//
// A nodeBubble is a bubble of testing/synctest, which has its own clock and timers, with a
// scheduler of its own. Go's scheduler gets one goroutine of the bubble at a time, and the next one
// only when that has blocked, yielded or ended. So preemption, system calls and garbage collection
// can delay a goroutine, but cannot change the order of the goroutines.
//
// Nothing here is locked, because package bubble sets GOMAXPROCS to 1.

package runtime

import (
	"internal/runtime/sys"
	"internal/stringslite"
	"unsafe"
)

// bubbleOrigin is the time at which the clock of a bubble starts, as in testing/synctest.
const bubbleOrigin = 946684800000000000

type nodeBubble struct {
	synctestBubble

	// The goroutines that can run and have not been given to Go's scheduler.
	runnable gQueue
	// The goroutine outside the bubble that waits in Run. It is nil between two calls of Run.
	caller       guintptr
	switchesLeft int

	// The states of two generators: one for the order of goroutines, select and timers, and one
	// for the random numbers that the library asks for.
	order, random uint64
	// What the runtime takes as the seed of each map. It is no sequence, because then a cache that is
	// filled once in the process would shift it.
	mapSeed uint64
	// The iterations over maps in the present event. For the same reason, they are counted apart by
	// the type of the keys and the size.
	iterations [256]uint32

	// The goroutine, if any, whose work must not change the run because a replay may skip it, and the
	// number of its iterations over maps.
	aside           guintptr
	iterationsAside uint32

	// By how many nanoseconds time.Now is ahead of the timers.
	lead int64
	// Whether the library has read the clock, or has made a timer that it can poll.
	watchesClock bool

	// One entry for each goroutine that holds a lock or waits for it.
	locks           []unsafe.Pointer
	switchesAtLocks bool
	// The bubble's own items of each sync.Pool, which may have its timers and channels.
	pools map[bubblePool][]any

	// Why the bubble has stopped for good, and the goroutine that shows it.
	failure string
	culprit guintptr
	// The value of a panic that no goroutine has recovered, and the calls that have led to it.
	panicValue any
	panicStack []uintptr

	// The goroutines that have waited for a lock or a WaitGroup, with its address.
	semaphores []bubbleSemaphore
	// The lists of each sync.Cond for which a goroutine has waited.
	conditions map[*notifyList]bool
}

type bubblePool struct {
	pool    unsafe.Pointer
	isAside bool
}

type bubbleSemaphore struct {
	waiter  guintptr
	address *uint32
	reason  waitReason
}

// lock returns the address of the sync.Mutex or sync.RWMutex that has the semaphore, or else 0.
func (s bubbleSemaphore) lock() uintptr {
	switch address := uintptr(unsafe.Pointer(s.address)); s.reason {
	case waitReasonSyncMutexLock:
		return address - 4
	case waitReasonSyncRWMutexLock:
		return address - 8
	case waitReasonSyncRWMutexRLock:
		return address - 12
	}
	return 0
}

// bubbleHasNumberedType says whether encoding/gob has given a type its number within a bubble.
var bubbleHasNumberedType bool

// NewNodeBubble returns a bubble without goroutines. It is a method, so that package bubble can ask
// whether it exists, and still compiles without the overlay.
func (Frame) NewNodeBubble() any {
	if raceenabled {
		return "the race detector cannot follow a bubble's scheduler: build without -race"
	}

	// Most goroutines live for one step, and growing their stacks would take a sixth of the time.
	debug.adaptivestackstart, startingStackSize = 0, 16<<10

	if _, file, _, _ := Caller(0); bubbleSources == "" {
		bubbleSources = stringslite.TrimSuffix(file, "runtime/quorate_bubble.go")
	}

	b := new(nodeBubble)
	b.id, b.now, b.node = bubbleGen.Add(1), bubbleOrigin, b
	// A bubble that counts as active never wakes the goroutines of testing/synctest.
	b.active = 1
	b.pools, b.conditions = map[bubblePool][]any{}, map[*notifyList]bool{}
	return b
}

// Seed sets the generators, and whether a goroutine may lose its turn before it takes a lock.
func (b *nodeBubble) Seed(order, random uint64, switchesAtLocks bool) {
	b.order, b.random = bubbleMix(order), bubbleMix(^random)
	b.mapSeed, b.switchesAtLocks, b.aside = bubbleDraw(&b.order), switchesAtLocks, 0
	clear(b.iterations[:])
}

// Aside calls f so that it changes neither the order of the run nor the pools of the library.
func (b *nodeBubble) Aside(f func()) {
	defer bubbleComesBack(bubbleStepsAside())
	f()
}

// SetLead sets by how many nanoseconds time.Now is ahead of the timers.
func (b *nodeBubble) SetLead(lead int64) { b.lead = lead }

// WatchesClock returns true if the library has read the clock, or has made a timer with a channel.
func (b *nodeBubble) WatchesClock() bool { return b.watchesClock }

// HasNumberedType returns true if encoding/gob has met a new type in any bubble.
func (b *nodeBubble) HasNumberedType() bool { return bubbleHasNumberedType }

// SetNow sets the clock, in nanoseconds since 1970. It fires no timer.
func (b *nodeBubble) SetNow(now int64) { b.now = now }

// Deadlines appends the times of all timers for which a goroutine or a function waits.
func (b *nodeBubble) Deadlines(deadlines []int64) []int64 {
	for _, entry := range b.timers.heap {
		if t := entry.timer; t.state&timerZombie == 0 && t.when > 0 {
			deadlines = append(deadlines, t.when)
		}
	}
	return deadlines
}

// Start makes f a goroutine of the bubble. It runs in the next Run, beside that call's work.
func (b *nodeBubble) Start(f func()) {
	gp, pc := getg(), sys.GetCallerPC()
	systemstack(func() {
		gp.bubble = &b.synctestBubble
		code := *(**funcval)(unsafe.Pointer(&f))
		b.runnable.pushBack(newproc1(code, gp, pc, false, waitReasonZero))
		gp.bubble = nil
	})
}

// Run starts f as a goroutine of the bubble, or fires the timers that are due if f is nil. It
// returns when all goroutines of the bubble are blocked, or with a failure: "panic", "exit", "busy"
// after switchesMax switches, "socket" or "shared". A failure comes with the calls of a goroutine.
func (b *nodeBubble) Run(f func(), switchesMax int) (failure string, panicValue any, stack []uintptr) {
	if b.failure == "" {
		gp := getg()
		b.caller.set(gp)
		b.switchesLeft = switchesMax

		if f != nil {
			b.Start(f)
		} else {
			systemstack(func() {
				// A timer's function must not take the caller for the goroutine that runs it.
				gp.m.curg = nil
				b.timers.check(b.now, &b.synctestBubble)
				gp.m.curg = gp
			})
		}
		if !b.runnable.empty() {
			gopark(bubbleBegin, unsafe.Pointer(b), waitReasonSynctestWait, traceBlockSynctest, 0)
		}
		b.caller = 0
		b.checkLocks()
	}

	if b.failure == "" || b.panicStack != nil {
		return b.failure, b.panicValue, b.panicStack
	}

	// Nothing can move the stack of the culprit while the only thread is on its system stack.
	stack = make([]uintptr, 64)
	systemstack(func() { stack = stack[:gcallers(b.culprit.ptr(), 0, stack)] })
	return b.failure, nil, stack
}

// checkLocks fails if a goroutine waits for a lock that none of this bubble holds. The holder is then
// another node, which may have crashed long ago.
func (b *nodeBubble) checkLocks() {
	for _, semaphore := range b.semaphores {
		lock, holders := semaphore.lock(), 0
		if lock == 0 || readgstatus(semaphore.waiter.ptr())&^_Gscan != _Gwaiting {
			continue
		}

		for _, other := range b.locks {
			if uintptr(other) == lock {
				holders++
			}
		}
		for _, other := range b.semaphores {
			if other.lock() == lock {
				holders--
			}
		}
		if holders <= 0 {
			b.fail("shared", semaphore.waiter.ptr())
		}
	}
}

func bubbleBegin(_ *g, b unsafe.Pointer) bool {
	(*nodeBubble)(b).next()
	return true
}

// next gives one goroutine to Go's scheduler: a runnable one of the bubble, or else the caller.
func (b *nodeBubble) next() {
	// The poller may wake a goroutine long after its bubble has failed.
	if b.caller == 0 {
		return
	}

	if b.switchesLeft--; b.switchesLeft < 0 && !b.runnable.empty() {
		b.fail("busy", b.runnable.head.ptr())
	}
	if b.failure != "" || b.runnable.empty() {
		ready(b.caller.ptr(), 0, true)
		return
	}

	// The choice is among the first eight, so that a long queue does not make each switch slow.
	if b.runnable.size > 1 {
		for skip := bubbleDraw(&b.order) % uint64(min(b.runnable.size, 8)); skip > 0; skip-- {
			b.runnable.pushBack(b.runnable.pop())
		}
	}
	runqput(getg().m.p.ptr(), b.runnable.pop(), true)
}

func (b *nodeBubble) fail(failure string, culprit *g) {
	if b.failure == "" {
		b.failure = failure
		b.culprit.set(culprit)
	}
}

// Freeze follows the failure "exit". The goroutines that could still run never will, and Run works
// again, so that the caller can read what the node has left.
func (b *nodeBubble) Freeze() {
	b.runnable, b.failure, b.panicValue, b.panicStack = gQueue{}, "", nil, nil
}

// Destroy ends all goroutines of the bubble where they are, as a crash does. No deferred call runs.
func (b *nodeBubble) Destroy() {
	for list := range b.conditions {
		b.leave(list)
	}

	systemstack(func() {
		// A goroutine that waits for a socket is known to the poller, and cannot be removed.
		if b.failure == "socket" {
			return
		}

		for _, semaphore := range b.semaphores {
			root := semtable.rootFor(semaphore.address)
			lock(&root.lock)
			if waiter, _, _ := root.dequeue(semaphore.address); waiter != nil {
				root.nwait.Add(-1)
			}
			unlock(&root.lock)
		}

		mp := getg().m
		caller := mp.curg
		forEachGRace(func(gp *g) {
			// A goroutine that the runtime has locked to its thread could end only with it, and stays.
			if gp.bubble != &b.synctestBubble || gp.lockedm != 0 {
				return
			}

			// The waiters point into a stack that is freed below. Even a channel of this bubble may
			// outlive it, if a global variable refers to the node, and the garbage collector would
			// then follow those pointers.
			for waiter := gp.waiting; waiter != nil; waiter = waiter.waitlink {
				if c := bubbleChannel(waiter); c != nil {
					lock(&c.lock)
					bubbleDequeue(&c.recvq, waiter)
					bubbleDequeue(&c.sendq, waiter)
					unlock(&c.lock)
				}
			}
			gp.waiting, gp.coroarg, gp.activeStackChans = nil, nil, false
			gp.selectDone.Store(0)

			// gdestroy ends the goroutine that runs on this thread.
			gp.bubble = nil
			casgstatus(gp, readgstatus(gp)&^_Gscan, _Grunning)
			mp.curg, gp.m = gp, mp
			gdestroy(gp)
			mp.curg = caller
		})
	})
}

// leave takes the goroutines of the bubble off the list of a sync.Cond. Another node may reach that
// through a global variable, and its signal would wake whichever goroutine has taken their place.
func (b *nodeBubble) leave(list *notifyList) {
	link := &list.head
	for list.tail = nil; *link != nil; {
		if waiter := *link; nodeBubbleOf(waiter.g) == b {
			*link = waiter.next
		} else {
			list.tail, link = waiter, &waiter.next
		}
	}

	// Signal serves the tickets in order, and would spend itself on those that nobody holds any more.
	if list.head == nil {
		list.notify = list.wait.Load()
	}
}

func bubbleDequeue(queue *waitq, waiter *sudog) {
	for member := queue.first; member != nil; member = member.next {
		if member == waiter {
			queue.dequeueSudoG(waiter)
			return
		}
	}
}

// The hooks.

func nodeBubbleOf(gp *g) *nodeBubble {
	if gp.bubble == nil {
		return nil
	}
	return gp.bubble.node
}

// bubbleBlocks returns true if only the library or its clock can end a wait. Any other wait is for
// the runtime itself, such as for the garbage collector, and the goroutine keeps its turn.
func bubbleBlocks(reason waitReason) bool {
	switch reason {
	case waitReasonChanReceive, waitReasonChanSend, waitReasonSelect, waitReasonSyncWaitGroupWait,
		waitReasonSyncMutexLock, waitReasonSyncRWMutexLock, waitReasonSyncRWMutexRLock:
		return true
	}
	return reason.isIdleInSynctest()
}

// bubbleParked is called when a goroutine has begun to wait.
func bubbleParked(gp *g) {
	b := nodeBubbleOf(gp)
	if b == nil {
		return
	}

	if gp.waitreason == waitReasonIOWait {
		b.fail("socket", gp)
		b.next()
	} else if bubbleBlocks(gp.waitreason) {
		// A global channel with a buffer is a lock or a queue, and keeps what a crashed node has left.
		isOnGlobal := gp.waitreason == waitReasonChanSend || gp.waitreason == waitReasonChanReceive
		if isOnGlobal && gp.waiting != nil && bubbleChannel(gp.waiting).dataqsiz > 0 {
			b.fail("shared", gp)
		}
		b.next()
	}
}

// bubbleStarts is called for a new goroutine. It returns true if a bubble has taken it.
func bubbleStarts(gp *g) bool {
	b := nodeBubbleOf(gp)
	if b == nil {
		return false
	}
	b.runnable.pushBack(gp)
	return true
}

// bubbleWakes is called for a goroutine whose wait has ended. It returns true if a bubble has
// taken it. The garbage collector calls it too, but only for waits that return before any write.
//
//go:yeswritebarrierrec
func bubbleWakes(gp *g) bool {
	b := nodeBubbleOf(gp)
	if b == nil || !bubbleBlocks(gp.waitreason) {
		return false
	}

	// Between its own steps, only another node or a goroutine outside all bubbles can wake it.
	if b.caller == 0 {
		b.fail("shared", gp)
		if waker := getg().m.curg; waker != nil && nodeBubbleOf(waker) != nil {
			nodeBubbleOf(waker).fail("shared", gp)
		}
	}
	b.forgetSemaphore(gp)
	b.runnable.pushBack(gp)
	return true
}

// bubbleYields is called for runtime.Gosched, and does not return in a bubble.
func bubbleYields(gp *g) {
	if b := nodeBubbleOf(gp); b != nil {
		casgstatus(gp, _Grunning, _Grunnable)
		dropg()
		b.runnable.pushBack(gp)
		b.next()
		schedule()
	}
}

// bubbleAcquires is called before a goroutine may wait for a semaphore.
func bubbleAcquires(gp *g, address *uint32, reason waitReason) {
	if b := nodeBubbleOf(gp); b != nil && bubbleBlocks(reason) {
		b.forgetSemaphore(gp)
		b.semaphores = append(b.semaphores, bubbleSemaphore{gp.guintptr(), address, reason})
	}
}

func (b *nodeBubble) forgetSemaphore(gp *g) {
	for i := range b.semaphores {
		if b.semaphores[i].waiter.ptr() == gp {
			last := len(b.semaphores) - 1
			b.semaphores[i] = b.semaphores[last]
			b.semaphores = b.semaphores[:last]
			return
		}
	}
}

// bubbleAwaitsSignal is called before a goroutine waits for a sync.Cond.
func bubbleAwaitsSignal(list *notifyList) {
	if b := nodeBubbleOf(getg()); b != nil {
		b.conditions[list] = true
	}
}

// bubblePanics is called for a panic that would end the program, and does not return in a bubble.
func bubblePanics(value any) {
	if bubbleIsInside() {
		runningPanicDefers.Add(-1)
		bubbleDies(value)
	}
}

// bubbleDies is called for anything else that would end the program, and does not return in a bubble.
func bubbleDies(value any) { bubbleEnds("panic", value) }

// bubbleExits is called by os.Exit, and does not return in a bubble.
func bubbleExits() { bubbleEnds("exit", nil) }

func bubbleEnds(failure string, value any) {
	if b := nodeBubbleOf(getg()); b != nil {
		stack := make([]uintptr, 64)
		b.panicValue, b.panicStack = value, stack[:callers(1, stack)]
		b.fail(failure, getg())
		block()
	}
}

//go:linkname bubbleIsInside
func bubbleIsInside() bool { return nodeBubbleOf(getg()) != nil }

// bubbleIsCalledByLibrary returns true in a bubble, if the function that is so many calls above this
// one is not in the standard library.
func bubbleIsCalledByLibrary(calls int) bool {
	if !bubbleIsInside() {
		return false
	}

	var pcs [1]uintptr
	callers(calls, pcs[:])
	caller := findfunc(pcs[0] - 1)
	if !caller.valid() {
		return false
	}
	file, _ := funcline(caller, pcs[0]-1)
	if bubbleSources != "" {
		return !stringslite.HasPrefix(file, bubbleSources)
	}

	// With -trimpath, only the path of a module tells it from the standard library.
	folder, _, _ := stringslite.Cut(file, "/")
	return stringslite.IndexByte(folder, '.') >= 0 || stringslite.HasPrefix(funcname(caller), "main.")
}

// bubbleSources is the folder of the standard library. It is empty with -trimpath.
var bubbleSources string

// bubbleAddress returns the pointer that an interface holds.
func bubbleAddress(pointer any) unsafe.Pointer { return efaceOf(&pointer).data }

// bubbleMaySwitch is called before a goroutine takes a lock, and may let another one run first. It
// never does so for a lock that is a global variable or that the standard library takes, because many
// of those guard a cache, and are taken only the first time in a process.
//
//go:linkname bubbleMaySwitch
func bubbleMaySwitch(lock any) {
	b := nodeBubbleOf(getg())
	if b == nil || !b.switchesAtLocks || b.runnable.empty() || b.aside.ptr() == getg() {
		return
	}
	if inheap(uintptr(bubbleAddress(lock))) && bubbleIsCalledByLibrary(3) && bubbleDraw(&b.order)%4 == 0 {
		b.switchesLeft++
		Gosched()
	}
}

// bubbleLocks is called next. The writer of a sync.RWMutex calls it for the sync.Mutex at its start.
//
//go:linkname bubbleLocks
func bubbleLocks(lock any) {
	if b := nodeBubbleOf(getg()); b != nil {
		b.locks = append(b.locks, bubbleAddress(lock))
	}
}

// bubbleTried is called after a goroutine has tried to take a lock, and returns isTaken.
//
//go:linkname bubbleTried
func bubbleTried(lock any, isTaken bool) bool {
	b := nodeBubbleOf(getg())
	if b != nil && isTaken {
		b.locks = append(b.locks, bubbleAddress(lock))
	} else if b != nil && b.findLock(lock) < 0 {
		b.fail("shared", getg())
		block()
	}
	return isTaken
}

//go:linkname bubbleUnlocks
func bubbleUnlocks(lock any) {
	if b := nodeBubbleOf(getg()); b != nil {
		if i, last := b.findLock(lock), len(b.locks)-1; i >= 0 {
			b.locks[i] = b.locks[last]
			b.locks = b.locks[:last]
		}
	}
}

func (b *nodeBubble) findLock(lock any) int {
	i := len(b.locks) - 1
	for i >= 0 && b.locks[i] != bubbleAddress(lock) {
		i--
	}
	return i
}

// bubblePuts adds an item to a sync.Pool, and returns true, if it is called in a bubble.
//
//go:linkname bubblePuts
func bubblePuts(pool, item any) bool {
	b := nodeBubbleOf(getg())
	if b != nil {
		key := bubblePool{bubbleAddress(pool), b.aside.ptr() == getg()}
		b.pools[key] = append(b.pools[key], item)
	}
	return b != nil
}

// bubbleGets takes the newest item from a sync.Pool, and returns whether it is called in a bubble.
//
//go:linkname bubbleGets
func bubbleGets(pool any) (item any, isInside bool) {
	b := nodeBubbleOf(getg())
	if b != nil {
		key := bubblePool{bubbleAddress(pool), b.aside.ptr() == getg()}
		if items := b.pools[key]; len(items) > 0 {
			item, b.pools[key] = items[len(items)-1], items[:len(items)-1]
		}
	}
	return item, b != nil
}

// bubbleStepsAside begins work that must not change the run. Its result is for bubbleComesBack.
//
//go:linkname bubbleStepsAside
func bubbleStepsAside() (wasAside bool) {
	b := nodeBubbleOf(getg())
	if b == nil || b.aside.ptr() == getg() {
		return true
	}
	b.aside, b.iterationsAside = getg().guintptr(), 0
	return false
}

//go:linkname bubbleComesBack
func bubbleComesBack(wasAside bool) {
	if !wasAside {
		nodeBubbleOf(getg()).aside = 0
	}
}

//go:linkname bubbleNumbersType
func bubbleNumbersType() { bubbleHasNumberedType = bubbleHasNumberedType || bubbleIsInside() }

// bubbleReadsClock returns the time for time.Now in a bubble, which may be one of testing/synctest.
func bubbleReadsClock() int64 {
	bubbleWatchesClock()
	if b := nodeBubbleOf(getg()); b != nil {
		return b.now + b.lead
	}
	return getg().bubble.now
}

func bubbleWatchesClock() {
	// A timer that fires reads the clock too, but on the system stack.
	gp := getg()
	if b := nodeBubbleOf(gp); b != nil && gp != gp.m.g0 && gp != b.aside.ptr() {
		b.watchesClock = true
	}
}

// bubbleMapStart returns a random number for the start of an iteration over a map.
//
//go:linkname bubbleMapStart
func bubbleMapStart(keyType uint32, size uint64) uint64 {
	b := nodeBubbleOf(getg())
	if b == nil {
		return rand()
	}

	kind := bubbleMix(uint64(keyType)<<32 + size)
	count := &b.iterations[kind%uint64(len(b.iterations))]
	if b.aside.ptr() == getg() {
		count = &b.iterationsAside
	}
	*count++
	return bubbleMix(b.mapSeed ^ (kind + uint64(*count)))
}

// bubbleOrder returns a random number for the order of select and of timers.
func bubbleOrder() uint32 {
	if b := nodeBubbleOf(getg()); b != nil {
		return uint32(bubbleDraw(&b.order))
	}
	return cheaprand()
}

// bubbleRandom returns a random number for the library, and whether it runs in a bubble.
//
//go:linkname bubbleRandom
func bubbleRandom() (uint64, bool) {
	if b := nodeBubbleOf(getg()); b != nil {
		return bubbleDraw(&b.random), true
	}
	return rand(), false
}

//go:linkname bubbleRand
func bubbleRand() uint64 {
	number, _ := bubbleRandom()
	return number
}

// bubbleDraw and bubbleMix are SplitMix64 (Steele, Lea and Flood, 2014).
func bubbleDraw(state *uint64) uint64 {
	*state += 0x9e3779b97f4a7c15
	return bubbleMix(*state)
}

func bubbleMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
