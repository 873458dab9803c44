package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// kind is a kind of fault. It is empty in a run without faults.
type kind string

const (
	killAfterCommit  kind = "kill-after-commit"
	killBeforeCommit kind = "kill-before-commit"
	stop             kind = "stop"
	pause            kind = "pause"
	lostAck          kind = "lost-ack"
	rejectedWrite    kind = "rejected-write"
	nodeDown         kind = "node-down"
)

var kinds = []kind{killAfterCommit, killBeforeCommit, stop, pause, lostAck, rejectedWrite, nodeDown}

// action is what a request does with records.
type action int

const (
	fetching action = iota + 1
	committing
	producing
)

// firesAt returns the action that triggers the fault; 0 without a fault.
func (k kind) firesAt() action {
	switch k {
	case killAfterCommit, killBeforeCommit:
		return committing
	case lostAck, rejectedWrite:
		return producing
	case stop, pause, nodeDown:
		return fetching
	}
	return 0
}

// partition is a partition of a topic.
type partition struct {
	topic  string
	number int32
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.number) }

// position is the place of a record.
type position struct {
	partition
	offset int64
}

// fault is a value of --fault.
type fault struct {
	kind kind
	// at has a record for each time that the fault fires. If it is empty, the run chooses them.
	at []position
}

// String returns the fault as --fault takes it.
func (f fault) String() string {
	s, separator := string(f.kind), "@"
	for _, p := range f.at {
		s += fmt.Sprintf("%s%s/%d:%d", separator, p.topic, p.number, p.offset)
		separator = ","
	}
	return s
}

// parseFaults reads the values of --fault. Without any, it returns every kind.
func parseFaults(values []string) (faults []fault, err error) {
	if len(values) == 0 {
		for _, k := range kinds {
			faults = append(faults, fault{kind: k})
		}
		return faults, nil
	}
	for word := range strings.SplitSeq(strings.Join(values, ","), ",") {
		word = strings.TrimSpace(word)
		name, place, hasPlace := strings.Cut(word, "@")
		switch {
		case !hasPlace && strings.Contains(word, "/") && len(faults) > 0:
			place, hasPlace = word, true // a further record of the last fault
		case !slices.Contains(kinds, kind(name)):
			return nil, fmt.Errorf("there is no fault %q: choose from %s", name, kindNames())
		case slices.ContainsFunc(faults, func(f fault) bool { return f.kind == kind(name) }):
			return nil, fmt.Errorf("the fault %s is named twice", name)
		default:
			faults = append(faults, fault{kind: kind(name)})
		}
		if hasPlace {
			p, err := parsePosition(place)
			if err != nil {
				return nil, err
			}
			last := &faults[len(faults)-1]
			last.at = append(last.at, p)
		}
	}
	return faults, nil
}

func parsePosition(place string) (position, error) {
	topic, rest, _ := strings.Cut(place, "/")
	numberText, offsetText, _ := strings.Cut(rest, ":")
	number, numberErr := strconv.ParseUint(numberText, 10, 31)
	offset, offsetErr := strconv.ParseUint(offsetText, 10, 62)
	if topic == "" || numberErr != nil || offsetErr != nil {
		return position{}, fmt.Errorf("%q is no record: write TOPIC/PARTITION:OFFSET, as in stop@orders/1:140", place)
	}
	return position{partition{topic, int32(number)}, int64(offset)}, nil
}

func kindNames() string {
	names := make([]string, len(kinds))
	for i, k := range kinds {
		names[i] = string(k)
	}
	return strings.Join(names, ", ")
}
