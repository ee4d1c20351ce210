// An adapter for the leader election of Kubernetes' client-go, with the library's own LeaseLock.
//
// p0 is the API server, which keeps one Lease and refuses an update of an old version. Each other node
// is a candidate. It holds the key for as long as the context of OnStartedLeading is not cancelled.
package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	v1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"quorate/bubble"
)

var (
	lease   = flag.Duration("lease", 15*time.Second, "LeaseDuration")
	renew   = flag.Duration("renew", 10*time.Second, "RenewDeadline")
	retry   = flag.Duration("retry", 2*time.Second, "RetryPeriod")
	timeout = flag.Duration("timeout", 5*time.Second, "of one request; NewFromKubeconfig takes half of RenewDeadline")
	release = flag.Bool("release", false, "ReleaseOnCancel")
)

type message struct {
	verb  string
	lease *v1.Lease
}

// A member implements those methods of the interface that the LeaseLock calls.
type member struct {
	typed.LeaseInterface
	host    *bubble.Host[message, int]
	stored  *v1.Lease
	version int
	leading context.Context
}

func boot(host *bubble.Host[message, int], _ *int) bubble.Node[message, int] {
	m := &member{host: host}
	if host.Me > 0 {
		go leaderelection.RunOrDie(context.Background(), leaderelection.LeaderElectionConfig{
			Lock: &resourcelock.LeaseLock{LeaseMeta: meta.ObjectMeta{Name: "job"}, Client: m,
				LockConfig: resourcelock.ResourceLockConfig{Identity: fmt.Sprint("p", host.Me)}},
			LeaseDuration: *lease, RenewDeadline: *renew, RetryPeriod: *retry, ReleaseOnCancel: *release,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) { m.leading = ctx },
				OnStoppedLeading: func() {},
			},
		})
	}
	return m
}

// Receive is the API server.
func (m *member) Receive(_ int, got message) message {
	switch {
	case got.verb == "get" && m.stored == nil:
		return message{verb: "missing"}
	case got.verb == "create" && m.stored != nil, got.verb == "update" && got.lease.ResourceVersion != m.stored.ResourceVersion:
		return message{verb: "conflict"}
	case got.verb != "get":
		m.version++
		m.stored = got.lease.DeepCopy()
		m.stored.ResourceVersion = fmt.Sprint(m.version)
	}
	return message{"ok", m.stored}
}

// ask is the client of the API server.
func (m *member) ask(ctx context.Context, verb string, sent *v1.Lease) (*v1.Lease, error) {
	wait := *timeout
	if deadline, has := ctx.Deadline(); has {
		wait = min(wait, time.Until(deadline))
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	got, err := m.host.Request(0, message{verb, sent.DeepCopy()}, wait)
	if got.verb == "missing" {
		err = errors.NewNotFound(v1.Resource("leases"), "job")
	} else if got.verb == "conflict" {
		err = errors.NewConflict(v1.Resource("leases"), "job", nil)
	}
	return got.lease.DeepCopy(), err
}

func (m *member) Leases(string) typed.LeaseInterface { return m }

func (m *member) Get(ctx context.Context, _ string, _ meta.GetOptions) (*v1.Lease, error) {
	return m.ask(ctx, "get", nil)
}

func (m *member) Create(ctx context.Context, sent *v1.Lease, _ meta.CreateOptions) (*v1.Lease, error) {
	return m.ask(ctx, "create", sent)
}

func (m *member) Update(ctx context.Context, sent *v1.Lease, _ meta.UpdateOptions) (*v1.Lease, error) {
	return m.ask(ctx, "update", sent)
}

func (m *member) Call(string, int, int) {}

func (m *member) Describe() (string, int) {
	if m.leading != nil && m.leading.Err() == nil {
		m.host.Holds("job")
	}
	return "", 0
}

func label(m message) string {
	if m.lease == nil {
		return m.verb
	}
	spec := m.lease.Spec
	return fmt.Sprintf("%s v%s holder=%s for %ds acquired %s renewed %s change %d", m.verb, m.lease.ResourceVersion, *spec.HolderIdentity,
		*spec.LeaseDurationSeconds, spec.AcquireTime.Format("4:05.999999999"), spec.RenewTime.Format("4:05.999999999"), *spec.LeaseTransitions)
}

func main() {
	flag.Parse()
	klog.SetLogger(logr.Discard())
	bubble.Library[message, int]{
		Name: "client-go 0.32.3", Links: "lossy no-duplicates", Clock: true, Label: label, Boot: boot,
	}.Serve()
}
