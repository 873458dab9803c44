# Keycloak sends the paths of groups, and has roles only in the access token.
oidc: {issuer: "https://login.example/realms/corp"}
discovery:
  token_endpoint: https://login.example/realms/corp/protocol/openid-connect/token
  jwks_uri: https://login.example/realms/corp/protocol/openid-connect/certs
  userinfo_endpoint: https://login.example/realms/corp/protocol/openid-connect/userinfo
  end_session_endpoint: https://login.example/realms/corp/protocol/openid-connect/logout
id:
  typ: ID
  azp: troupe
  sub: 12345678-0000-4000-8000-000000000017
  preferred_username: ann
  email: ann@corp.example
  email_verified: false
  groups: [/platform, /sales/admins]
access: {aud: account, realm_access: {roles: [on-call]}, resource_access: {troupe: {roles: [reader]}}}
logout: client_id id_token_hint post_logout_redirect_uri
logout-of-large-token: client_id post_logout_redirect_uri
logins:
  - {members: {groups: [platform]}}
  - {members: {groups: [admins, sales]}, miss: /sales/admins}
  - {members: {groups: [on-call]}, groups-claim: realm_access.roles}
  - {members: {groups: [reader]}, groups-claim: resource_access.troupe.roles}
  - {members: {users: [ann, ann@corp.example]}, miss: not verified}
  - {members: {users: [ann@corp.example]}, id: {email_verified: true}}
