// Package console has the pages with which people look at a cluster and change it. It is a client
// of the cluster: a node serves it at its HTTP port, or it runs alone for any Kafka cluster.
//
// This package decides who is let in. The sections below it get a user's clients, and no others.
// The file roles.go decides who may use each route, and records reach pages only through
// decode.Masker.
//
// # Sessions
//
// Sessions use a cookie and end when the node stops. The cookie is Secure with TLS, including TLS
// at a proxy. Browsers send it to every port of the host.
//
// A session that started over TLS works only over TLS. One that started with a certificate works
// only with that certificate.
//
// Failed logins are limited by user and address. Behind a proxy, the address is the last one in
// X-Forwarded-For, Forwarded or X-Real-IP. Clients can forge these headers, so each proxy is
// limited too. A refused attempt gets 429 with Retry-After.
//
// A second cookie remembers who last logged in with a browser. Until the node restarts, only that
// browser's own failures count against it. Attackers with many addresses, or behind a proxy that
// reports none, can therefore lock out only new browsers.
//
// Cross-site changes (CSRF) are rejected, and GET requests change nothing. Another port on the same
// host counts as another site unless it is in console.hosts.
//
// # Proxies
//
//   - A proxy may strip the base path or keep it. The path comes from the URL in console.hosts or
//     --hosts, from --base-path, or from X-Forwarded-Prefix.
//   - If the proxy replaces Host, that name must be listed too, and the original sent in
//     X-Forwarded-Host or Forwarded.
//   - Without TLS, forms need the browser's port in one of those headers, in X-Forwarded-Port, or
//     in console.hosts.
//   - The scheme comes from X-Forwarded-Proto or Forwarded. With single sign-on, the scheme of the
//     configured url decides.
//   - The standalone console answers /healthz at the root and below the base path, without a login.
//     Its /metrics has only the expiry of its certificates, and needs none either.
//     It returns 200 even while the brokers or the identity provider are down.
//
// # Pages
//
//   - Only the previewed change is applied, and only once. If the facts behind the preview have
//     changed, the confirmation is refused. The equivalent command lacks the flag --ca, which a
//     private CA needs.
//   - A redrive stops after a minute, and continues when it is run again.
//   - An edit of a connector's class, or of a URL that contains [hidden], needs the secret again.
//   - Java's workers report no lag, counters or past errors. The consumer group of a sink has its
//     lag.
//   - Each node keeps the history of 2,000 topics and 2,000 groups for graphs, and only the latest
//     values of the rest.
//
// # Other nodes
//
// A node's console reaches other nodes at their cluster.bulk.listen, using the cluster's secret and
// certificates. It never connects to an advertised address or one entered by a user.
package console
