# Google has no groups and no logout. Only accounts of a Workspace have hd.
oidc: {issuer: "https://accounts.google.com"}
discovery:
  token_endpoint: https://oauth2.googleapis.com/token
  jwks_uri: https://www.googleapis.com/oauth2/v3/certs
  userinfo_endpoint: https://openidconnect.googleapis.com/v1/userinfo
id: {sub: "100000000000000000017", azp: troupe, email: ann@corp.example, email_verified: true}
userinfo: {name: Ann, email: ann@corp.example, email_verified: true}
logins:
  - {members: {users: [ann@corp.example]}}
  - {members: {users: [100000000000000000017]}, id: {iss: accounts.google.com}}
  - {members: {domains: [corp.example]}, id: {hd: corp.example}}
  - {members: {domains: [corp.example]}, miss: claim hd}
  - {members: {domains: [corp.example]}, id: {hd: other.example}, miss: claim hd}
  - {members: {groups: [platform]}, miss: Google sends no groups}
