// Package login turns a password, a token or a certificate into a principal with a lifetime. It
// serves the clients that send their credentials as they are, over HTTP and NATS. The users are
// those of Kafka clients, whose exchanges of SASL are in transport/kafka/auth.
//
// A Realm is what one listener asks for. A Port checks the clients of its own realm, and a Gateway
// lets in the users of other listeners. Both return a Login and write the audit log. A refusal
// never reveals whether a user exists.
//
// # Console logins
//
// Users defined only for the HTTP port can log in only if no Kafka listener authenticates. The
// console does not ask for the HTTP port's password in addition to a listener's, but does require
// that port's client certificate.
//
// A session uses the registry or the NATS port only if it also meets that port's requirements. If
// the port requires a certificate, the session needs one that the port trusts, presented at login.
// Without SASL, the certificate must map to the session's principal. If the port uses SASL, the
// session needs a password that the port accepts, or a token that it accepts for the same
// principal. NATS does not accept tokens. If the port requires neither, the session keeps its
// principal. A port on localhost also needs a browser or proxy on the node's machine, unless
// console.hosts is set. NATS clients have no groups, so a session with groups cannot become one.
//
// # Revocation
//
// A console session and its live tails end within half a second of a revocation, but a change in
// progress is completed. connections.max.reauth.ms limits the sessions that use a password. The
// schema registry checks the password or OAuth token on every request, and closes certificate
// connections as the HTTP port does.
package login
