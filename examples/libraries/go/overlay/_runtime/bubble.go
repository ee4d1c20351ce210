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
	// What the runtime takes as the seed of each map, and as the start of each iteration. It is no
	// sequence, because then a cache that is filled once in the process would shift it.
	mapSeed uint64

	// Why the bubble has stopped for good, and the goroutine that shows it.
	failure string
	culprit guintptr
	// The value of a panic that no goroutine has recovered, and the calls that have led to it.
	panicValue any
	panicStack []uintptr

	// The goroutines that have waited for a lock or a WaitGroup, with its address.
	semaphores []bubbleSemaphore
}

// lastBubble is the id of the bubble that has run last.
var lastBubble uint64

type bubbleSemaphore struct {
	waiter  guintptr
	address *uint32
}

// NewNodeBubble returns a bubble without goroutines. It is a method, so that package bubble can ask
// whether it exists, and still compiles without the overlay.
func (Frame) NewNodeBubble() any {
	if raceenabled {
		return "the race detector cannot follow a bubble's scheduler: build without -race"
	}

	// Most goroutines live for one step, and growing their stacks would take a sixth of the time.
	debug.adaptivestackstart, startingStackSize = 0, 16<<10

	b := new(nodeBubble)
	b.id, b.now, b.node = bubbleGen.Add(1), bubbleOrigin, b
	// A bubble that counts as active never wakes the goroutines of testing/synctest.
	b.active = 1
	return b
}

// Seed sets the generators.
func (b *nodeBubble) Seed(order, random uint64) {
	b.order, b.random = bubbleMix(order), bubbleMix(^random)
	b.mapSeed = bubbleDraw(&b.order)
}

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

// Run starts f as a goroutine of the bubble, or fires the timers that are due if f is nil. It
// returns when all goroutines of the bubble are blocked, or with a failure: "panic", "busy" after
// switchesMax switches, "socket" or "shared". A failure comes with the calls of a goroutine.
func (b *nodeBubble) Run(f func(), switchesMax int) (failure string, panicValue any, stack []uintptr) {
	if b.failure == "" {
		gp, pc := getg(), sys.GetCallerPC()
		b.caller.set(gp)
		b.switchesLeft = switchesMax

		systemstack(func() {
			// A sync.Pool must not pass a timer or a channel from one bubble to another. Its items
			// survive one cleaning.
			if lastBubble != b.id && poolcleanup != nil {
				poolcleanup()
				poolcleanup()
			}
			lastBubble = b.id

			if f == nil {
				// A timer's function must not take the caller for the goroutine that runs it.
				gp.m.curg = nil
				b.timers.check(b.now, &b.synctestBubble)
				gp.m.curg = gp
				return
			}
			gp.bubble = &b.synctestBubble
			b.runnable.pushBack(newproc1(*(**funcval)(unsafe.Pointer(&f)), gp, pc, false, waitReasonZero))
			gp.bubble = nil
		})
		if !b.runnable.empty() {
			gopark(bubbleBegin, unsafe.Pointer(b), waitReasonSynctestWait, traceBlockSynctest, 0)
		}
		b.caller = 0
	}

	if b.failure == "" || b.panicStack != nil {
		return b.failure, b.panicValue, b.panicStack
	}

	// Nothing can move the stack of the culprit while the only thread is on its system stack.
	stack = make([]uintptr, 64)
	systemstack(func() { stack = stack[:gcallers(b.culprit.ptr(), 0, stack)] })
	return b.failure, nil, stack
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

// Destroy ends all goroutines of the bubble where they are, as a crash does. No deferred call runs.
func (b *nodeBubble) Destroy() {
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
			// A goroutine that has locked its thread could end only with that thread, and stays.
			if gp.bubble != &b.synctestBubble || gp.lockedm != 0 {
				return
			}

			// A channel that was made outside the bubble outlives it.
			for waiter := gp.waiting; waiter != nil; waiter = waiter.waitlink {
				if c := bubbleChannel(waiter); c != nil && c.bubble == nil {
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
		b.semaphores = append(b.semaphores, bubbleSemaphore{gp.guintptr(), address})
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

// bubblePanics is called for a panic that would end the program, and does not return in a bubble.
func bubblePanics(value any) {
	if b := nodeBubbleOf(getg()); b != nil {
		runningPanicDefers.Add(-1)
		stack := make([]uintptr, 64)
		b.panicValue, b.panicStack = value, stack[:callers(1, stack)]
		b.fail("panic", getg())
		block()
	}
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
