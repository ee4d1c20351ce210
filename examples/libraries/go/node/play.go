package node

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
)

// compared has the first words of the lines that must stay as they were saved, if the file says
// `exact`.
var compared = []string{"send", "timer", "task", "done", "end", "reach", "members", "now"}

// Play gives the events of a file from `quorate check --trace FILE.lines` to new nodes, and returns
// how many have happened. There is an error if the nodes violate a requirement, or the file cannot be
// read or has no events. If the library now acts so that the run cannot go on after N events, that is
// an error too, unless the file has the line `ends after N`.
func (library Library[M, D]) Play(path string) (played int, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	if !strings.Contains(string(text), "\n> boot ") {
		return 0, fmt.Errorf("%s has no events: save a run with --trace FILE.lines", path)
	}

	var answer strings.Builder
	var saved []string
	give := library.server(&answer)
	p := player{answers: map[int][]string{}, surplus: map[string]int{}, values: map[string]claim{}, reads: map[string]int{}}
	lines := strings.Split(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n")
	endEarly := func(index int) error {
		if slices.Contains(lines, fmt.Sprint("ends after ", played)) {
			return nil
		}
		return fmt.Errorf("%s:%d: the run cannot go on here, so the rest is not tested: "+
			"if a repair is the reason, add the line `ends after %d` to the file", path, index+1, played)
	}

	for index, line := range lines {
		switch keyword, rest := split(line); {
		case strings.HasPrefix(line, "> !"):
			if me, is := strings.CutPrefix(rest, "!use "); is {
				p.me = number(me)
			}
			give(rest)
		case keyword == ">":
			event, canHappen := p.asItCanHappen(rest)
			if !canHappen {
				return played, endEarly(index)
			}
			answer.Reset()
			give(event)
			p.answers[p.me], saved = strings.Split(answer.String(), "\n"), nil
			played++
			err = p.judge()
		case keyword == "." && !p.canGoOn(saved):
			return played, endEarly(index)
		case keyword == "exact":
			p.isExact = true
		case keyword == "traitor":
			p.traitors = append(p.traitors, number(rest))
		case keyword == "clocks":
			p.clocks = strings.Fields(rest)
		case keyword == "stuck":
			err = fmt.Errorf("violated: %s", rest)
		default:
			saved = append(saved, line)
		}

		if err != nil {
			return played, fmt.Errorf("%s:%d: %w", path, index+1, err)
		}
	}
	return played, nil
}

type player struct {
	isExact  bool
	traitors []int
	// The node that has the present event, and what all clocks show during it.
	me     int
	clocks []string
	// The last answer of each node.
	answers map[int][]string
	// How much more often each node has written each line `send` than in the saved run.
	surplus map[string]int
	// The first value of each key.
	values map[string]claim
	// The highest index that a node has reached, and what that was when each read began.
	reached int
	reads   map[string]int
}

type claim struct {
	value string
	by    int
}

// said returns what follows a keyword in each line of a node's last answer.
func (p *player) said(node int, keyword string) (rests []string) {
	for _, line := range p.answers[node] {
		if first, rest := split(line); first == keyword {
			rests = append(rests, rest)
		}
	}
	return rests
}

// asItCanHappen returns the line of a saved event, or false if the event cannot happen any more.
func (p *player) asItCanHappen(event string) (string, bool) {
	verb, rest := split(event)
	first, rest := split(rest)
	if verb != "boot" && p.said(p.me, "stop") != nil {
		return event, false
	}

	switch verb {
	case "recv":
		surplus, isSent := p.surplus[fmt.Sprintf("%s send %d %s", first, p.me, rest)]
		return event, isSent && surplus >= 0
	case "timer", "task":
		return event, slices.ContainsFunc(p.said(p.me, verb), func(line string) bool {
			name, _ := split(line)
			return name == first
		})
	case "boot":
		// A repaired library may store something else, and restarts with that.
		n, disk := split(rest)
		disks := p.said(p.me, "disk")
		if disk != "-" && len(disks) > 0 && !slices.Contains(p.said(p.me, "unsynced"), disk) {
			return fmt.Sprintf("boot %s %s %s", first, n, disks[0]), true
		}
	}
	return event, true
}

// canGoOn compares the last answer with the saved one.
func (p *player) canGoOn(saved []string) bool {
	count := func(answer []string, change int) (lines []string) {
		for _, line := range answer {
			keyword, _ := split(line)
			if slices.Contains(compared, keyword) {
				lines = append(lines, line)
			}
			if keyword == "send" {
				p.surplus[fmt.Sprint(p.me, " ", line)] += change
			}
		}
		slices.Sort(lines)
		return lines
	}
	return slices.Equal(count(p.answers[p.me], 1), count(saved, -1)) || !p.isExact
}

// judge judges the facts of the last answer.
func (p *player) judge() error {
	if errors := p.said(p.me, "error"); errors != nil {
		return fmt.Errorf("the adapter reports an error: %s", errors[0])
	}
	if slices.Contains(p.traitors, p.me) {
		return nil
	}
	if panics := p.said(p.me, "panic"); panics != nil {
		return fmt.Errorf("violated: no-panic: p%d panics %s", p.me, panics[0])
	}

	for _, fact := range p.said(p.me, "agree") {
		key, value := split(fact)
		if first, isKnown := p.values[key]; !isKnown {
			p.values[key] = claim{value, p.me}
		} else if first.value != value {
			return fmt.Errorf("violated: agreement: p%d says %s = %s, and p%d says %s = %s",
				first.by, key, first.value, p.me, key, value)
		}
	}

	// What a step reaches counts last, because the order of its lines means nothing.
	for _, id := range p.said(p.me, "begin") {
		p.reads[id] = p.reached
	}
	for _, fact := range p.said(p.me, "end") {
		if id, index := split(fact); number(index) < p.reads[id] {
			return fmt.Errorf("violated: fresh-reads: read %s ends at %s on p%d, but a node had reached %d before it began",
				id, index, p.me, p.reads[id])
		}
	}
	for _, index := range p.said(p.me, "reach") {
		p.reached = max(p.reached, number(index))
	}

	for rival := range p.clocks {
		for _, key := range p.held(rival) {
			if rival != p.me && slices.Contains(p.held(p.me), key) {
				return fmt.Errorf("violated: mutual-exclusion: p%d and p%d hold %s", rival, p.me, key)
			}
		}
	}
	return nil
}

// held returns the keys that a node holds during the present event.
func (p *player) held(node int) (keys []string) {
	if p.said(node, "stop") != nil {
		return nil
	}
	for _, hold := range p.said(node, "holds") {
		if key, until := split(hold); readTime(p.clocks[node]) < readTime(until) && !slices.Contains(p.traitors, node) {
			keys = append(keys, key)
		}
	}
	return keys
}

// split returns the first word and the rest.
func split(line string) (string, string) {
	first, rest, _ := strings.Cut(line, " ")
	return first, rest
}

// readTime reads milliseconds. A hold without a time lasts for ever, and the clock of a node that
// is down is infinite.
func readTime(text string) float64 {
	if milliseconds, err := strconv.ParseFloat(text, 64); err == nil {
		return milliseconds
	}
	return math.Inf(1)
}
