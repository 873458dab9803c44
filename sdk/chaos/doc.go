// Package chaos runs your own code with its ordinary clients against brokers that fail: they are
// killed, paused, cut off from each other and lose power, their disks are slow and their clocks
// wrong. It runs on virtual time, so 20 seconds take a fraction of one.
//
//	func TestOrders(t *testing.T) {
//		chaos.Run(t, chaos.Plan{Seeds: 100, Faults: 5}, func(t *testing.T, c *chaos.Cluster) {
//			client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(c.DialContext))
//			...
//			c.Heal()
//			chaos.NothingLost(t, sent, handled)
//		})
//	}
//
// A seed decides everything that the brokers do and suffer. A seed that fails is shrunk to the
// faults that are needed. The test prints those, a short story, the path of a timeline, and the
// flags that repeat the run.
//
// The function runs in a bubble of testing/synctest. It must end what it starts, and reaches
// nothing outside: no real socket, and no channel, timer or context that was made elsewhere.
//
// # What is simulated
//
// Go cannot end or stop goroutines from outside, so chaos intercepts a copy's connections and its
// calls of Copy.Do instead. It does not prevent other writes to your variables, and the timers of a
// paused copy still fire. Computation takes no virtual time, so use time.Sleep to model slow work.
//
// Nodes have no racks. To imitate the loss of a zone, kill or partition one node of three.
//
// JetStream's streams and consumers are Troupe's own code. The NATS server in front of them is a
// model: it has subjects, queue groups and requests, but no logins or limits, and Partition does
// not separate its clients from each other.
//
// # Speed
//
// Every request costs real time, so a client that retries without a pause makes a seed slow. A
// plain franz-go consumer does this after RecreateTopic, if it ignores UNKNOWN_TOPIC_ID and polls
// again.
//
// A process runs one simulation at a time. Parallel tests take turns, and use one processor
// meanwhile. Run two processes to use two processors.
//
// # Reports
//
// The report starts with the needed faults, or with "fails without any fault". It then lists that
// run's faults, notes and first errors, and the requests that carried the first value reported by a
// built-in check. A failure that does not reproduce is shown with all its faults.
//
// The timeline is a single HTML file. It has a row for each node, copy and client ID, bars for
// faults, and every request with its topic, offsets, values and error code. For a long run it keeps
// 150,000 requests, errors first, and the values of the first 32 MiB of records. The text of a
// plain t.Errorf is captured while shrinking. Without shrinking, only the built-in checks can give
// the timeline a title.
//
// # Samples
//
// Five sample programs each have a bug that only shows under faults: a consumer that commits before
// it handles, a producer without idempotence, a cache that goes on with "latest", a transaction
// whose error is ignored, and deduplication state that is kept only in memory. This shows how they
// fail:
//
//	go test ./sdk/chaos -run 'TestBilling|TestShop|TestPrices|TestPayments|TestMailer' -mistakes
package chaos
