# Okta's org authorization server. The ID token is thin, and logout requires it as a hint.
oidc: {issuer: "https://corp.okta.com", scopes: [profile, email, groups]}
discovery:
  token_endpoint: https://corp.okta.com/oauth2/v1/token
  jwks_uri: https://corp.okta.com/oauth2/v1/keys
  userinfo_endpoint: https://corp.okta.com/oauth2/v1/userinfo
  end_session_endpoint: https://corp.okta.com/oauth2/v1/logout
id: {ver: 1, sub: 00u1ann, idp: 00o1corp, amr: [pwd], preferred_username: ann@corp.example, email: ann@corp.example}
userinfo: {email: ann@corp.example, email_verified: true, groups: [Everyone, Kafka Admins]}
logout: client_id id_token_hint post_logout_redirect_uri
logout-of-large-token: client_id id_token_hint post_logout_redirect_uri
logins:
  - {members: {groups: [Kafka Admins]}}
  - {members: {groups: [kafka admins]}, miss: "Everyone, Kafka Admins"}
  - {members: {users: [ann@corp.example]}}
  - {members: {domains: [Corp.Example]}}
  - {members: {users: [ben@corp.example]}, id: {email: ben@corp.example}, miss: 00u1ann}
