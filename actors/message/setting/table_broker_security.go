package setting

// brokerSecurity has the settings for encryption and authentication. All can be set for one
// listener, and those of SASL for one mechanism of it: see Layers.OfListener and OfMechanism.
var brokerSecurity = []Setting{
	{Name: "sasl.enabled.mechanisms", Type: List, Default: "GSSAPI",
		Doc: "SASL mechanisms that clients can use: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. Troupe does not have GSSAPI (Kerberos)."},
	{Name: "sasl.jaas.config", Type: Password, Null: true,
		Doc: "Users of a mechanism, as in listener.name.NAME.plain.sasl.jaas.config. PLAIN: org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"PASSWORD\"; SCRAM: ScramLoginModule; its username and password can log in as long as the cluster has no user of that name. Without it, the JAAS file that KAFKA_OPTS names is read."},
	{Name: "sasl.server.callback.handler.class", Type: Class, Null: true,
		Doc: "Java class that checks credentials. Troupe has only OAuthBearerValidatorCallbackHandler, for OAUTHBEARER."},
	{Name: "sasl.oauthbearer.jwks.endpoint.url", Type: String, Null: true,
		Doc: "Address of the public keys that sign tokens for OAUTHBEARER, as a JWKS: file:///PATH or https://. Without it, tokens need no signature, as in Kafka, and everybody can log in."},
	{Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: Long, Default: "3600000", Min: 1, MinSet: true,
		Doc: "Interval at which the keys are read again. A token with an unknown key triggers an immediate " +
			"refresh."},
	{Name: "sasl.oauthbearer.expected.audience", Type: List, Null: true,
		Doc: "Accepted audiences (aud) of tokens. If it is not set, a token must have the audience kafka, or " +
			"none."},
	{Name: "sasl.oauthbearer.expected.issuer", Type: String, Null: true,
		Doc: "Issuer (iss) that a token must have. If it is not set, a token must have none, or an issuer whose " +
			"URL is a parent of sasl.oauthbearer.jwks.endpoint.url."},
	{Name: "sasl.oauthbearer.allow.unverified.audience", Type: Boolean, Default: "false",
		Doc: "Whether tokens may have any audience while sasl.oauthbearer.expected.audience is not set. Tokens " +
			"that were issued for other services can then log in."},
	{Name: "sasl.oauthbearer.allow.unverified.issuer", Type: Boolean, Default: "false",
		Doc: "Whether signed tokens may have any issuer while sasl.oauthbearer.expected.issuer is not set. Other " +
			"tenants of a provider that shares its signing keys can then log in."},
	{Name: "sasl.oauthbearer.allow.unsigned.tokens", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether a port that other machines reach may take tokens without a signature, with which everybody " +
			"can log in as anybody. With false, a node with such a port does not start."},
	{Name: "sasl.oauthbearer.clock.skew.seconds", Type: Int, Default: "30", Min: 0, MinSet: true,
		Doc: "Time by which the clocks of broker and issuer may differ."},
	{Name: "sasl.scram.allowed.users", Type: List, Default: "", TroupeOnly: true,
		Doc: "Names of the only users who can log in with SCRAM, usually set for one listener. Empty allows all."},
	{Name: "sasl.oauthbearer.sub.claim.name", Type: String, Default: "sub", Doc: "Claim of a token with the user's name."},
	{Name: "sasl.oauthbearer.scope.claim.name", Type: String, Default: "scope", Doc: "Claim of a token with its scopes."},
	{Name: GroupsClaim, Type: String, Default: "", TroupeOnly: true,
		Doc: "Claim of a signed token with the user's groups, such as groups or realm_access.roles. ACLs for " +
			"Group:NAME apply to their members. If it is empty, nobody is in a group. See docs/operate/teams.md."},
	{Name: "sasl.server.max.receive.size", Type: Int, Default: "524288", Min: 1, MinSet: true,
		Doc: "Maximum size of a request before the client has authenticated."},
	{Name: "connections.max.reauth.ms", Type: Long, Default: "0",
		Doc: "Time after which clients must authenticate again. 0 means never."},
	{Name: DeletedUserDisconnect, Type: Boolean, Default: "true", Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Whether open Kafka connections end when their user is deleted, or their delegation token is revoked. " +
			"See docs/operate/security.md."},
	{Name: ChangedPasswordDisconnect, Type: Boolean, Default: "true", Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Whether open Kafka connections end when the password with which they logged in is changed."},
	{Name: "connection.failed.authentication.delay.ms", Type: Int, Default: "100", Min: 0, MinSet: true,
		Doc: "Time that the response to a failed login is held back."},
	{Name: "ssl.client.auth", Type: String, Default: "none", Valid: []string{"required", "requested", "none"},
		Doc: "Whether clients must present a certificate. For SASL_SSL, only listener.name.NAME.ssl.client.auth " +
			"applies."},
	{Name: "ssl.principal.mapping.rules", Type: String, Default: "DEFAULT",
		Doc: "Rules that map the subject of a client certificate to a user name: RULE:pattern/replacement/[LU], " +
			"separated by commas. DEFAULT is the whole subject, as in CN=alice,O=Acme."},
	{Name: "ssl.enabled.protocols", Type: List, Default: "TLSv1.2,TLSv1.3",
		Doc: "Versions of TLS that clients can use."},
	{Name: "ssl.cipher.suites", Type: List, Default: "",
		Doc: "Cipher suites that clients can use, by Java's or OpenSSL's names. Empty means Go's defaults. All suites of TLS 1.3 stay enabled."},
	{Name: "ssl.keystore.location", Type: String, Null: true,
		Doc: "File with the broker's key and certificate. It is read again when it changes."},
	{Name: "ssl.keystore.type", Type: String, Default: "JKS", NoEffect: true,
		Doc: "Format of the file in ssl.keystore.location: PEM, PKCS12 or JKS. Troupe recognises it by the content."},
	{Name: "ssl.keystore.password", Type: Password, Null: true, Doc: "Password of the file in ssl.keystore.location."},
	{Name: "ssl.key.password", Type: Password, Null: true,
		Doc: "Password of the private key, if it differs from the keystore's."},
	{Name: "ssl.keystore.key", Type: Password, Null: true, Doc: "The broker's private key itself, as PEM, instead of ssl.keystore.location."},
	{Name: "ssl.keystore.certificate.chain", Type: Password, Null: true, Doc: "The certificates for ssl.keystore.key, as PEM."},
	{Name: "ssl.truststore.location", Type: String, Null: true,
		Doc: "File with the CA certificates to trust for client certificates (mTLS). It is read again when it " +
			"changes."},
	{Name: "ssl.truststore.type", Type: String, Default: "JKS", NoEffect: true,
		Doc: "Format of the file in ssl.truststore.location: PEM, PKCS12 or JKS. Troupe recognises it by the content."},
	{Name: "ssl.truststore.password", Type: Password, Null: true, Doc: "Password of the file in ssl.truststore.location."},
	{Name: "ssl.truststore.certificates", Type: Password, Null: true,
		Doc: "Trusted CA certificates as PEM text, instead of ssl.truststore.location."},
	{Name: "delegation.token.secret.key", Type: Password, Null: true,
		Doc: "Master key for delegation tokens, the same on all nodes. If it is not set, delegation tokens are " +
			"disabled."},
	{Name: "delegation.token.max.lifetime.ms", Type: Long, Default: week, Min: 1, MinSet: true, Doc: "Maximum lifetime of a delegation token with all renewals."},
	{Name: "delegation.token.expiry.time.ms", Type: Long, Default: day, Min: 1, MinSet: true, Doc: "Time after which a delegation token expires if it is not renewed."},
}

// DeletedUserDisconnect is the setting by which a deleted user's Kafka connections end.
const DeletedUserDisconnect = "deleted.user.disconnect.enable"

// ChangedPasswordDisconnect is the setting by which the Kafka connections of an old password end.
const ChangedPasswordDisconnect = "changed.password.disconnect.enable"

// GroupsClaim is the setting by which logins get groups.
const GroupsClaim = "sasl.oauthbearer.groups.claim.name"
