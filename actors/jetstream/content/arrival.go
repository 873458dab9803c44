package content

import (
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/persistence/index"
)

// The age of a message begins when it arrives, and Kafka's clients may write any timestamp. The log
// keeps that. The leader notes the arrival of each record whose timestamp is too far from it, and
// stores these notes with the sequence up to which it has looked at the records. Kafka's records
// after that sequence arrive when the next leader begins: a failure may make a message younger, and
// never older.

// arrivalError is by how much of its life a message's time may differ from its arrival, and
// arrivalErrorMax the most in any case. Producers need a moment to send a record, and their clocks
// differ.
const (
	arrivalError    = 100 // a hundredth
	arrivalErrorMax = 10 * time.Second
)

// tolerance returns by how many milliseconds a record's timestamp may differ from its arrival.
func (c *Content) tolerance(r *Record) int64 {
	most := arrivalErrorMax
	if c.Config.MaxAge > 0 {
		most = min(most, c.Config.MaxAge/arrivalError)
	}
	if c.Config.AllowMsgTTL {
		if ttl, _ := ParseTTL(Value(r.Headers, server.JSMessageTTL)); ttl > 0 {
			most = min(most, ttl/arrivalError)
		}
	}
	if !r.FromKafka { // its timestamp is right, unless it has waited for the end of a transaction
		most = max(most, time.Second)
	}
	return most.Milliseconds()
}

// Arrive sets the time of a record that is applied next. With keepPast a timestamp in the past is
// right. noted is set if Arrivals has another entry.
func (c *Content) Arrive(r *Record, now time.Time, keepPast bool) (noted bool) {
	at, tolerance := now.UnixMilli(), c.tolerance(r)
	ahead := r.FromKafka && r.Time > at+tolerance
	switch {
	case !c.leading && ahead: // the leader may not have noted it
		r.Time = at
	case !c.leading:
	case ahead, r.FromKafka && r.Time == 0, !keepPast && r.Time < at-tolerance:
		noted = c.Arrivals.Add(r.Sequence, r.Sequence+1, at, tolerance)
		r.Time = c.Arrivals.TimeOf(r.Sequence, at)
	}
	return noted
}

// kafkaRun are the sequences from one on and before another, whose messages Kafka's clients wrote.
type kafkaRun struct{ From, To uint64 }

// kafkaRunsMax is how many of the last runs are known. Each new one has the arrivals stored within
// a moment.
const kafkaRunsMax = 1024

// noteOrigin notes who has written a record.
func (c *Content) noteOrigin(r *Record) {
	continues, n := c.lastFromKafka, len(c.kafkaRuns)
	c.lastFromKafka = r.FromKafka
	switch {
	case !r.FromKafka, n > 0 && r.Sequence < c.kafkaRuns[n-1].To: // the saved runs may have it
	case continues && n > 0:
		c.kafkaRuns[n-1].To = r.Sequence + 1
	case n == kafkaRunsMax: // the first two become one, with the messages between them
		c.kafkaRuns[1].From = c.kafkaRuns[0].From
		c.kafkaRuns = c.kafkaRuns[1:]
		fallthrough
	default:
		c.kafkaRuns = append(c.kafkaRuns, kafkaRun{r.Sequence, r.Sequence + 1})
	}
}

// storedArrivals is what a leader stores.
type storedArrivals struct {
	// Checked is the sequence before which Arrivals has every record that needs an entry.
	Checked  uint64
	Arrivals index.Arrivals
}

// StoredArrivals returns the arrivals as they are stored.
func (c *Content) StoredArrivals() string {
	c.Arrivals.Keep(c.State().First, c.NextSequence())
	value, _ := msgpack.Marshal(&storedArrivals{c.NextSequence(), c.Arrivals}) // it has only numbers
	return string(value)
}

// CutArrivals returns stored arrivals without the sequences from end on. A value that cannot be
// read stays as it is.
func CutArrivals(value string, end uint64) string {
	var s storedArrivals
	if msgpack.Unmarshal([]byte(value), &s) != nil {
		return value
	}
	s.Checked = min(s.Checked, end)
	s.Arrivals.Keep(0, end)
	cut, _ := msgpack.Marshal(&s) // it has only numbers
	return string(cut)
}

// RestoreArrivals takes over what earlier leaders have stored. An empty value stands for none up to
// the sequence checked. Without keepPast, the records of Kafka's clients after that arrive now.
// noted is set if there are any.
func (c *Content) RestoreArrivals(value string, checked uint64, now time.Time, keepPast bool) (noted bool, err error) {
	s := storedArrivals{Checked: checked}
	if value != "" {
		if err := msgpack.Unmarshal([]byte(value), &s); err != nil {
			return false, err
		}
	}
	next := c.NextSequence() // an unclean election can have shortened the log
	s.Arrivals.Keep(0, next)
	c.kafkaRuns = slices.DeleteFunc(c.kafkaRuns, func(run kafkaRun) bool { return run.From >= next || run.To <= s.Checked })
	for i := range c.kafkaRuns {
		run := &c.kafkaRuns[i]
		run.To = min(run.To, next)
		if from := max(run.From, s.Checked); !keepPast && from < run.To {
			s.Arrivals.Add(from, run.To, now.UnixMilli(), -1)
			noted = true
		}
	}
	if len(s.Arrivals) > 0 {
		c.expiring.rewrite(func(e *expiry) bool {
			at := s.Arrivals.TimeOf(e.sequence, -1)
			if at < 0 {
				return true
			}
			m, exists := c.Get(e.sequence)
			e.at += at - m.Time
			return exists
		})
	}
	c.Arrivals = s.Arrivals
	return noted, nil
}
