package batches

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/nats-io/nats-server/v2/server"
)

// TestPlays sends events to the batches of a stream, line by line, and prints their effects. The
// name of a file is its claim; go test -rewrite writes the answers again.
//
//	atomic ID SEQUENCE [commit=1] [bytes=10] [max=1000000]
//	fast ID.INTERVAL.fail.NUMBER.OPERATION
//	    both also take [owner=anna] [disabled] [unsupported]
//	stored NUMBER SEQUENCE | duplicate NUMBER SEQUENCE | refused NUMBER | drop NUMBER
//	sleep 10s | repeat COUNT EVENT                # in the event stands for 1 to COUNT
func TestPlays(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := scene{t: t, now: time.UnixMilli(1_700_000_000_000), places: map[uint64]Place{}}
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
			var answers strings.Builder
			for _, line := range strings.Split(d.Input, "\n") {
				fmt.Fprintf(&answers, "%-36s %s\n", line, cmp.Or(s.play(strings.Fields(line)), "-"))
			}
			return answers.String()
		})
	})
}

type scene struct {
	t       *testing.T
	now     time.Time
	atomics Atomics[string]
	fasts   Fasts
	// places has the last place that was given for each number.
	places map[uint64]Place
}

func (s *scene) number(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

func (s *scene) play(words []string) (answer string) {
	switch words[0] {
	case "atomic":
		return s.addAtomic(words[1], words[2], options(words))
	case "fast":
		return s.addFast(words[1], options(words))
	case "stored":
		return describe(s.fasts.Stored(s.places[s.number(words[1])], s.number(words[2])))
	case "duplicate":
		return describe(s.fasts.Duplicate(s.places[s.number(words[1])], s.number(words[2])))
	case "refused":
		return describe(s.fasts.Refused(s.places[s.number(words[1])], server.NewJSStreamSealedError()))
	case "drop":
		dropped, responses := s.fasts.Drop(s.places[s.number(words[1])])
		return strings.TrimSpace(fmt.Sprint(dropped, " ", describe(responses)))
	case "sleep":
		return s.sleep(words[1])
	case "repeat":
		for i := range s.number(words[1]) {
			answer = s.play(strings.Fields(strings.ReplaceAll(strings.Join(words[2:], " "), "#", fmt.Sprint(i+1))))
		}
		return answer
	}
	s.t.Fatalf("unknown event %q", words[0])
	return ""
}

// options maps each word of a line to the value after its equals sign, or else to itself.
func options(words []string) map[string]string {
	all := map[string]string{}
	for _, w := range words {
		name, value, _ := strings.Cut(w, "=")
		all[name] = cmp.Or(value, name)
	}
	return all
}

func (s *scene) addAtomic(id, sequence string, o map[string]string) string {
	part := AtomicPart{Key: Key{o["owner"], id}, Sequence: sequence, Commit: o["commit"], Commits: o["commit"] != "",
		Unsupported: o["unsupported"] != "", Bytes: int(s.number(cmp.Or(o["bytes"], "10")))}
	c := AtomicConfig{Allowed: o["disabled"] == "", MaxMessageBytes: int(s.number(cmp.Or(o["max"], "1000000")))}
	switch out := s.atomics.Add(&part, o["owner"]+sequence, c, s.now); {
	case out.Abandoned != "":
		return fmt.Sprintf("abandoned (%s), refused: %s", out.Abandoned, out.Refusal.Description)
	case out.Refusal != nil:
		return "refused: " + out.Refusal.Description
	case out.Committed != nil:
		return fmt.Sprintf("committed %v, %d bytes, marked %t", out.Committed.Messages, out.Committed.Bytes, out.Committed.Marked)
	}
	return "waits"
}

func (s *scene) addFast(reply string, o map[string]string) string {
	m := FastMessage{Owner: o["owner"], Reply: "inbox." + reply + server.FastBatchSuffix, Unsupported: o["unsupported"] != ""}
	place, responses := s.fasts.Add(m, FastConfig{Stream: "S", Allowed: o["disabled"] == ""}, s.now)
	if !place.InBatch() {
		return describe(responses)
	}
	s.places[place.number] = place
	return strings.TrimSpace("store " + describe(responses))
}

func (s *scene) sleep(text string) string {
	d, err := time.ParseDuration(text)
	if err != nil {
		s.t.Fatal(err)
	}
	s.now = s.now.Add(d)
	s.fasts.Expire(s.now)
	var all []string
	for _, id := range s.atomics.Expire(s.now) {
		all = append(all, "abandoned "+id)
	}
	for _, due := range []time.Time{s.atomics.Due(), s.fasts.Due()} {
		if !due.IsZero() {
			all = append(all, fmt.Sprint("due in ", due.Sub(s.now)))
		}
	}
	return strings.Join(all, ", ")
}

func describe(responses []Response) string {
	var all []string
	for _, r := range responses {
		switch {
		case r.Refusal == nil:
			body, _ := json.Marshal(r.Body)
			all = append(all, string(body))
		case r.Reply == "":
			all = append(all, "refusal counted")
		default:
			all = append(all, "refused: "+r.Refusal.Description)
		}
	}
	return strings.Join(all, ", ")
}
