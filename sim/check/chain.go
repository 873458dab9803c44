package check

import "fmt"

// Chain is what is known of a chain of transactions. A source writes numbers into the first topic.
// Copiers write them to the second topic, together with the offset they have read up to. Readers of
// committed records see both topics. Every number is written once.
type Chain struct {
	Name             string
	Partitions       int
	history          *History
	txns             []*Txn
	txnOf            map[int64]*Txn
	committedOffsets []int64 // of the copiers, from acknowledged commits
	input, output    []*seenRecords
	sourceEnded      bool
	atCommit         func()
}

// seenRecords holds the committed records that a reader has seen in a partition, in order.
type seenRecords struct {
	numbers []int64
	seen    map[int64]bool
	matched int // how many agree with the other topic
}

// Txn is one transaction of the source.
type Txn struct {
	chain           *Chain
	number          int
	records         map[int64]int // the partition of each number
	commitRequested bool          // a client is about to send the commit
	committed       bool          // the commit was acknowledged
	seen            int           // how many of its records were seen
}

// Chain returns the chain of a name, and creates it with so many partitions if needed.
func (h *History) Chain(name string, partitions int) *Chain {
	for _, c := range h.chains {
		if c.Name == name {
			return c
		}
	}
	c := &Chain{Name: name, Partitions: partitions, history: h, txnOf: map[int64]*Txn{}, committedOffsets: make([]int64, partitions)}
	for range partitions {
		c.input = append(c.input, &seenRecords{seen: map[int64]bool{}})
		c.output = append(c.output, &seenRecords{seen: map[int64]bool{}})
	}
	h.chains = append(h.chains, c)
	return c
}

// Begin starts a transaction of the source.
func (c *Chain) Begin() *Txn {
	t := &Txn{chain: c, number: len(c.txns), records: map[int64]int{}}
	c.txns = append(c.txns, t)
	return t
}

// AddRecord adds a record to the transaction and returns its number.
func (t *Txn) AddRecord(partition int) int64 {
	n := int64(len(t.chain.txnOf))
	t.records[n], t.chain.txnOf[n] = partition, t
	return n
}

// String returns "transaction 3 (5 records)".
func (t *Txn) String() string {
	return fmt.Sprintf("transaction %d (%d records)", t.number, len(t.records))
}

// CommitRequested must be called before the transaction's commit is requested. Without it no reader
// may see any of its records.
func (t *Txn) CommitRequested() {
	t.commitRequested = true
	if do := t.chain.atCommit; do != nil {
		t.chain.atCommit = nil
		do()
	}
}

// AtNextCommit has a function called once, before the source requests its next commit.
func (c *Chain) AtNextCommit(do func()) { c.atCommit = do }

// Committed records that the commit was acknowledged.
func (t *Txn) Committed() { t.committed = true }

// EndSource records that the source starts no more transactions.
func (c *Chain) EndSource() { c.sourceEnded = true }

// SourceEnded reports whether EndSource was called.
func (c *Chain) SourceEnded() bool { return c.sourceEnded }

// Floor returns the lower bound for the offset that a copier fetches now.
func (c *Chain) Floor(partition int) int64 { return c.committedOffsets[partition] }

// OffsetCommitted records that a copier's commit was acknowledged.
func (c *Chain) OffsetCommitted(partition int, offset int64) {
	c.committedOffsets[partition] = max(c.committedOffsets[partition], offset)
}

// CheckFetchedOffset checks the offset at which a copier is to continue. floor is from before its
// request.
func (c *Chain) CheckFetchedOffset(link string, partition int, floor, offset int64) {
	if offset < floor {
		c.history.Fail(TransactionOffsetsStay, "Chain %s: %s got for partition %d the offset %d, after %d was committed in an acknowledged transaction.", c.Name, link, partition, offset, floor)
	}
}

// CheckVisible checks that a copier reads only committed records.
func (c *Chain) CheckVisible(partition int, numbers []int64) {
	for _, n := range numbers {
		c.checkVisible(partition, n)
	}
}

// checkVisible checks that a reader may see a number in the first topic, and returns its
// transaction.
func (c *Chain) checkVisible(partition int, n int64) *Txn {
	t := c.txnOf[n]
	switch {
	case t == nil:
		c.history.Fail(BytesAreKept, "Chain %s: %d was never written, and is in partition %d.", c.Name, n, partition)
		return nil
	case t.records[n] != partition:
		c.history.Fail(BytesAreKept, "Chain %s: %d was written to partition %d and is in %d.", c.Name, n, t.records[n], partition)
		return nil
	case !t.commitRequested:
		c.history.Fail(UncommittedIsNotSeen, "Chain %s: %d in partition %d belongs to transaction %d, whose commit was never requested.", c.Name, n, partition, t.number)
		return nil
	}
	return t
}

// ReadInput checks the next records that a reader has found in the first topic.
func (c *Chain) ReadInput(partition int, numbers []int64) {
	at := c.input[partition]
	for _, n := range numbers {
		if t := c.checkVisible(partition, n); t != nil && c.checkOnce(at, "in", partition, n) {
			t.seen++
		}
	}
	c.compareTopics(partition)
}

// ReadOutput checks the next records that it has found in the second topic.
func (c *Chain) ReadOutput(partition int, numbers []int64) {
	for _, n := range numbers {
		c.checkOnce(c.output[partition], "out", partition, n)
	}
	c.compareTopics(partition)
}

func (c *Chain) checkOnce(at *seenRecords, topic string, partition int, n int64) bool {
	if at.seen[n] {
		c.history.Fail(ExactlyOnce, "Chain %s: %d is twice in partition %d of %s.", c.Name, n, partition, topic)
		return false
	}
	at.seen[n] = true
	at.numbers = append(at.numbers, n)
	return true
}

// compareTopics checks that both topics have the same records in the same order, as far as both
// were read.
func (c *Chain) compareTopics(partition int) {
	in, out := c.input[partition], c.output[partition]
	for ; out.matched < min(len(in.numbers), len(out.numbers)); out.matched++ {
		if a, b := in.numbers[out.matched], out.numbers[out.matched]; a != b {
			c.history.Fail(ExactlyOnce, "Chain %s: record %d of partition %d is %d in the first topic and %d in the second.", c.Name, out.matched, partition, a, b)
			return
		}
	}
}

// CheckCut checks the numbers whose commit markers are below the ends of a backup's cut.
func (c *Chain) CheckCut(committed []int64) {
	found := map[*Txn]int{}
	for _, n := range committed {
		found[c.txnOf[n]]++
	}
	for _, t := range c.txns {
		if n := found[t]; n > 0 && n < len(t.records) {
			c.history.Fail(CutTearsNothing, "Chain %s: of %v the cut has %d records.", c.Name, t, n)
		}
	}
}

// CheckComplete checks the first topic after a reader has read all of it and the source has ended.
// It returns what is still missing from the second topic.
func (c *Chain) CheckComplete() string {
	for _, t := range c.txns {
		switch {
		case t.committed && t.seen < len(t.records):
			c.history.Fail(TransactionIsKept, "Chain %s: of transaction %d, whose commit was acknowledged, the log has %d of %d records.", c.Name, t.number, t.seen, len(t.records))
		case t.seen > 0 && t.seen < len(t.records):
			c.history.Fail(TransactionIsWhole, "Chain %s: of transaction %d the log has %d of %d records.", c.Name, t.number, t.seen, len(t.records))
		}
	}
	for p := range c.input {
		if in, out := len(c.input[p].numbers), len(c.output[p].numbers); out != in {
			return fmt.Sprintf("of %d records in partition %d the second topic has %d", in, p, out)
		}
	}
	return ""
}
