//go:build integration

package queues

import "testing"

// TestAClientOfV1GetsWhatItCanFinish sends librdkafka's requests for one producer batch.
func TestAClientOfV1GetsWhatItCanFinish(t *testing.T) {
	q := startNode(t).newQueue(t)
	q.keepDeadLetters()
	q.produce(jobs(40)...)
	single, unconfigured := q.newMember(), q.newMember()
	single.version = 1
	unconfigured.version = 1
	single.getsOf(1, "0")
	unconfigured.getsOf(500, "1-4")
	unconfigured.acknowledge(span(1, 4, accept))
	unconfigured.getsOf(500, "5-36")
}
