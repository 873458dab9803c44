// Package rights decides which ACLs, users and quotas a mirror copies, and what a standby lacks of
// them. It has no input or output.
//
// # Moved users
//
// A user counts as moved if an ACL lets it read a moved group or write to a promoted topic. An ACL
// on '*' counts only if no narrower one names a user. If a group has no ACL for any single user,
// the readers of its topics count.
//
// # Copied users
//
// A user that the source deletes and adds again between two copies only gets the new password, and
// keeps its Kafka connections to the target.
//
// # Comparison
//
// The commands status, verify and the dry runs of promote and failover report:
//
//   - a SCRAM user of the source who has no password on the target, apart from the mirror's own;
//   - a user who was deleted at the source and can still log in;
//   - in a failback, a user who was deleted on the former primary and can still log in at the
//     source;
//   - an ACL that the target lacks, and a deny of its own that overrides a copied grant;
//   - a target without authorizer.class.name, which stores ACLs but does not enforce them. No
//     mirror is created there while its source has ACLs. Later ones from Kafka fail no command;
//   - a different allow.everyone.if.no.acl.found, if the source lets the mirror find out;
//   - differences in super.users, from a Troupe source that allows DescribeConfigs on the cluster.
//
// Without --copy-users, passwords and quotas are not compared.
package rights
