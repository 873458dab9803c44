# Dex in front of GitHub. It sends groups only for the scope of that name.
oidc: {issuer: "https://dex.example/dex", scopes: [profile, email, groups]}
discovery:
  token_endpoint: https://dex.example/dex/token
  jwks_uri: https://dex.example/dex/keys
  userinfo_endpoint: https://dex.example/dex/userinfo
id: {sub: CgIxNxIGZ2l0aHVi, name: Ann, preferred_username: ann, email: ann@corp.example, email_verified: true}
logins:
  - {members: {groups: ["corp:platform"]}, id: {groups: ["corp:platform"]}}
  - {members: {groups: ["corp:platform"]}, miss: oidc.scopes}
  - {members: {domains: [corp.example]}, id: {aud: [other, troupe], azp: troupe}}
  - {members: {domains: [corp.example]}, id: {email: ann@eu.corp.example}, miss: not listed}
  - {members: {domains: [corp.example]}, id: {email: ann@notcorp.example}, miss: not listed}
  - {members: {domains: [corp.example]}, id: {email: ann@corp.example@other.example}, miss: not listed}
