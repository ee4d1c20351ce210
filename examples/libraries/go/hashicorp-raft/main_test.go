package main

import (
	"strings"
	"testing"
)

// Version 1.5.0 has the bug, so this test expects the violation. After a repair, it would expect
// no error.
func TestVerifyLeaderCountsAnAnswerFromBeforeTheCall(t *testing.T) {
	played, err := library.Play("testdata/stale-read.lines")
	if err == nil || !strings.Contains(err.Error(), "violated: fresh-reads") {
		t.Fatalf("after %d events: %v", played, err)
	}
}
