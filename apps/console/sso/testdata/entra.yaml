# Microsoft Entra ID, v2.0. It sends no email_verified, and its subject differs for each application.
oidc: {issuer: "https://login.microsoftonline.com/11111111-2222-3333-4444-555555555555/v2.0"}
discovery:
  token_endpoint: https://login.microsoftonline.com/11111111-2222-3333-4444-555555555555/oauth2/v2.0/token
  jwks_uri: https://login.microsoftonline.com/11111111-2222-3333-4444-555555555555/discovery/v2.0/keys
  userinfo_endpoint: https://graph.microsoft.com/oidc/userinfo
  end_session_endpoint: https://login.microsoftonline.com/11111111-2222-3333-4444-555555555555/oauth2/v2.0/logout
id:
  ver: "2.0"
  sub: pairwise-Zk3
  tid: 11111111-2222-3333-4444-555555555555
  oid: 66666666-7777-8888-9999-00000000000a
  preferred_username: ann@corp.example
  email: ann@corp.example
userinfo: {name: Ann, email: ann@corp.example}
logout: client_id id_token_hint post_logout_redirect_uri
logout-of-large-token: client_id post_logout_redirect_uri
logins:
  - {members: {users: [66666666-7777-8888-9999-00000000000A]}}
  - {members: {users: [ann@corp.example]}, miss: xms_edov}
  - {members: {domains: [corp.example]}, id: {xms_edov: false}, miss: not verified}
  - {members: {users: [ann@corp.example]}, id: {xms_edov: true}}
  - {members: {domains: [corp.example]}, id: {xms_edov: true, acct: 0}}
  - members: {domains: [corp.example]}
    id: {xms_edov: true, idp: "https://sts.windows.net/11111111-2222-3333-4444-555555555555/"}
  - {members: {domains: [corp.example]}, id: {xms_edov: true, acct: 1}, miss: guests}
  - {members: {domains: [corp.example]}, id: {xms_edov: true, idp: live.com}, miss: guests}
  - {id: {iss: "https://login.microsoftonline.com/another-tenant/v2.0"}, miss: wrong issuer}
  - {members: {groups: [00000000-0000-0000-0000-000000000007]}, id: {groups: [00000000-0000-0000-0000-000000000007]}}
  - {members: {groups: [Kafka.Admin]}, id: {roles: [Kafka.Admin]}, groups-claim: roles}
  - {members: {groups: [Kafka.Admin]}, id: {roles: [Kafka.Admin]}, miss: did send "roles"}
  - {members: {groups: [a]}, id: {hasgroups: true}, miss: too many groups}
  - members: {groups: [a]}
    id: {_claim_names: {groups: src1}, _claim_sources: {src1: {endpoint: "https://graph.microsoft.com/v1.0/users/a/getMemberObjects"}}}
    miss: too many groups
