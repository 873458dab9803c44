// Package kafka serves Kafka clients: a TCP listener, an actor per connection, and one file per
// API.
//
//	socket ─▶ reader goroutine ─▶ *Frame ─▶ connection actor ─▶ handler of the API ─▶ other actors
//	socket ◀─ ClientConn.Respond, in order, with sendfile ◀─ Request.Respond, now or later
//
// The connection actor does not depend on its transport: it receives a *Frame and writes to a
// ClientConn. The Listener gives it TCP sockets, the simulator models of them (NewConnection). The
// one exception is joined.go: only a socket gets several responses in one write, so the simulator
// never runs that. Socket and model both leave their decisions about memory to Window, Arrival and
// ReaderWatch.
//
// How to add an API: write a file with its name and a row of type api in it, and add the row to the
// list in table.go. A row has the served versions, the schema of a request's body (schema.go) and
// the handler:
//
//	var describe = api{key: 99, min: 0, max: 1, schema: "[s] 1@1+", handle: decoded(onDescribe)}
//
//	func onDescribe(c stage.Context, r *Request, q *kmsg.DescribeThingsRequest) {
//		if r.respondIfRefused(c, r.checkCluster(c, kmsg.ACLOperationDescribe)) {
//			return
//		}
//		broker := message.BrokerAt(r.Node())
//		r.Ask(c, broker, &message.Describe{}, timeout, func(c stage.Context, answer any) {
//			r.Respond(c, &kmsg.DescribeThingsResponse{...})
//		})
//	}
//
// With access control, a request waits while the node has no lease. If that is wrong for the API,
// give its row a leasePolicy (lease.go), and add it to TestEveryAPIInEveryStateOfTheLease.
//
// If its response grows with the cluster, give it a case in estimateResponse (response_memory.go).
//
// Troupe's own requests (vitals, backups, restores, mirrors) travel in tagged fields of
// DescribeCluster. Each operation has a row in own_table.go, which names its checks and handler.
//
// Every request is completed exactly once, by Respond, RespondNothing or Refuse.
//
// State that outlives a connection is reached through Options, and has its own lock. Sessions, for
// example, has the slots of fetch sessions and the topics for which a producer was sent away. The
// package knows partitions only by their addresses and by the views that they publish.
package kafka
