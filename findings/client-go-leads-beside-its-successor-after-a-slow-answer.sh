#!/usr/bin/env bash
# One would expect: with right clocks and no pause, and the usual lease of 15 s, deadline of 10 s and
# retry of 2 s, the context of a leader is cancelled before another candidate leads. The package
# promises no fencing, but offers the gap between deadline and lease as the margin for clock drift.
# What happens: in client-go 0.32.3 that holds if the leader is merely cut off. But two lead at once
# - if the last answer before the cut is slow, because the next deadline counts from that answer, or
# - with ReleaseOnCancel, because the context is cancelled only after the release has timed out.
# A standby polls at random times, so each case runs in twelve groups at once.
set -uo pipefail
package=golang-k8s-client-go-dev version=0.32.3-2

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT

# The packages are those of Debian 13, so apt gets a list of sources of its own.
# shellcheck disable=SC2016
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | sed -n '/security/!{p;q}')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >list
mkdir -p lists/partial
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$dir/list" -o Dir::Etc::sourceparts=-
  -o "Dir::State::lists=$dir/lists" -o "Dir::Cache=$dir" -o Acquire::Languages=none)
{ "${apt[@]}" update && "${apt[@]}" download "$package=$version" \
  golang-k8s-{api,apimachinery,klog,kube-openapi,utils,sigs-{json,structured-merge-diff,yaml}}-dev \
  golang-golang-x-{net,sys,text,time,term,oauth2}-dev golang-google-protobuf-dev \
  golang-gopkg-{inf.v0,yaml.v2,yaml.v3}-dev golang-github-google-{gnostic-models,go-cmp,gofuzz,uuid}-dev \
  golang-github-{davecgh-go-spew,evanphx-json-patch,fxamacker-cbor,gogo-protobuf,golang-protobuf-1-5}-dev \
  golang-github-{pkg-errors,go-logr-logr,x448-float16,json-iterator-go,modern-go-{reflect2,concurrent}}-dev \
  golang-github-{emicklei-go-restful,mailru-easyjson,josharian-intern,munnerz-goautoneg}-dev \
  golang-github-go-openapi-{swag,jsonreference,jsonpointer}-dev; } 2>apt.log ||
  cannot "apt-get has no $package $version"
for deb in ./*.deb; do dpkg -x "$deb" debian; done
micromamba create -q -y -p "$dir/go" -c conda-forge go-nocgo=1.26.3 >/dev/null || cannot "no Go"

mkdir -p src/candidates
printf 'module candidates\n\ngo 1.25\n' >src/candidates/go.mod
cat >src/candidates/main.go <<'EOF'
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	v1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// An apiServer keeps one Lease. The candidate a is cut off after its third write.
type apiServer struct {
	sync.Mutex
	stored     *v1.Lease
	version    int
	lastAnswer time.Duration
	lastWrite  chan bool
}

func (s *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var sent v1.Lease
	body, _ := io.ReadAll(r.Body)
	json.Unmarshal(body, &sent)
	isOfA, isWrite, status := r.Header.Get("Authorization") == "Bearer a", r.Method != "GET", http.StatusOK

	s.Lock()
	switch {
	case isOfA && s.version >= 3:
		s.Unlock()
		<-r.Context().Done()
		return
	case !isWrite && s.stored == nil:
		status = http.StatusNotFound
	case isWrite && s.stored != nil && sent.ResourceVersion != s.stored.ResourceVersion:
		status = http.StatusConflict
	case isWrite:
		s.version++
		sent.ResourceVersion, s.stored = fmt.Sprint(s.version), &sent
	}
	answer, isLast := s.stored, isOfA && s.version == 3
	s.Unlock()

	if isLast {
		close(s.lastWrite)
		time.Sleep(s.lastAnswer)
	}
	w.Header().Set("Content-Type", "application/json")
	if w.WriteHeader(status); status == http.StatusOK {
		json.NewEncoder(w).Encode(answer)
	}
}

// lead returns the context of a candidate once that leads.
func lead(url, name string, releases bool) context.Context {
	config := &rest.Config{Host: url, BearerToken: name}
	config.ContentType = "application/json"
	identity := resourcelock.ResourceLockConfig{Identity: name}
	lock, _ := resourcelock.NewFromKubeconfig("leases", "default", "job", identity, config, 10*time.Second)

	leading := make(chan context.Context)
	go leaderelection.RunOrDie(context.Background(), leaderelection.LeaderElectionConfig{
		Lock: lock, ReleaseOnCancel: releases,
		LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { leading <- ctx },
			OnStoppedLeading: func() {},
		},
	})
	return <-leading
}

// overlaps returns true if b begins to lead while the context of a is live.
func overlaps(lastAnswer time.Duration, releases bool) bool {
	server := &apiServer{lastAnswer: lastAnswer, lastWrite: make(chan bool)}
	url := httptest.NewServer(server).URL
	a := lead(url, "a", releases)
	<-server.lastWrite
	lead(url, "b", releases)
	return a.Err() == nil
}

func main() {
	var cutOff, slow, released atomic.Int32
	var groups sync.WaitGroup
	try := func(count *atomic.Int32, lastAnswer time.Duration, releases bool) {
		groups.Go(func() {
			if overlaps(lastAnswer, releases) {
				count.Add(1)
			}
		})
	}
	for range 12 {
		try(&cutOff, 0, false)
		try(&slow, 4700*time.Millisecond, false)
		try(&released, 0, true)
	}
	groups.Wait()
	fmt.Printf("%d if cut off, %d after an answer of 4.7 s, %d with ReleaseOnCancel", cutOff.Load(), slow.Load(), released.Load())
}
EOF
GO111MODULE=off GOPATH="$dir:$dir/debian/usr/share/gocode" GOCACHE="$dir/cache" \
  go/bin/go build -gcflags='all=-N -l' -o main candidates 2>build.txt ||
  cannot "it does not build: $(head -1 build.txt)"
found=$(timeout 60 ./main 2>/dev/null) || changed "the program fails"
[[ "$found" =~ ^'0 if cut off, '[1-9][0-9]?' after an answer of 4.7 s, '[1-9] ]] || changed "$found"
echo "$package $version: of 12 groups, two candidates lead at once in $found"
