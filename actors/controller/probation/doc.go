// Package probation decides which nodes are sick, and when they have recovered. Reports of disks,
// pings and fencings go in, and the record that begins or ends a probation comes out.
//
// A node is only ever compared with its peers, so none is sick when all are slow. The state
// belongs to one leader of the quorum: its successor counts a node's healthy time anew.
//
// # Thresholds
//
//   - disk_hangs: a probe has waited for 1.75 s, and five times as long as on most other nodes.
//   - disk_slow: for 10 s, probes take at least 50 ms, and eight times as long as on most other
//     nodes.
//   - follower_slow: after late acknowledgements, the leader's pings take at least 20 ms for 10 s,
//     and eight times as long as its pings to most other nodes. So a slow leader does not make its
//     followers look slow.
//   - link_unstable: the node was fenced three times in 90 s without a restart, and most others
//     were not.
//   - link_cut: two nodes reach the controller but not each other, which would stop transactions,
//     queues and streams. The node with more cut links steps aside, or else the node with the
//     higher ID. It also sends its NATS clients away.
//
// # Exceptions
//
//   - A node does not count as slow while it writes and reads more than 8 MiB a second, and 1.5
//     times as much as the others.
//   - A disk does not count as slow while its node recovers from a start, and as hanging only after
//     5 s without a sync. The node's own reports see to that: see package probing. The same
//     5 s hold while a node reads from its disk.
//   - After link_cut, a tenth of node.probation.ms is enough.
//   - A node that has recovered returns early if another node's disk becomes slow or hangs.
//   - follower_slow needs three running nodes, and writes to a partition that the node follows.
//     Fewer than half of the nodes step aside for it. A constant network delay counts as distance.
package probation
