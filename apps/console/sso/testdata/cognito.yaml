# A user pool of Amazon Cognito. UserInfo has booleans as text, and logout takes logout_uri.
oidc: {issuer: "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Example"}
discovery:
  token_endpoint: https://login.corp.example/oauth2/token
  jwks_uri: https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Example/.well-known/jwks.json
  userinfo_endpoint: https://login.corp.example/oauth2/userInfo
  end_session_endpoint: https://login.corp.example/logout
id:
  sub: 12345678-0000-4000-8000-000000000017
  token_use: id
  cognito:username: ann
  cognito:groups: [platform]
  email: ann@corp.example
  email_verified: false
access: {aud: null, client_id: troupe, token_use: access, username: ann, "cognito:groups": [platform]}
userinfo: {username: ann, email: ann@corp.example, email_verified: "false"}
logout: client_id logout_uri
logout-of-large-token: client_id logout_uri
logins:
  - {members: {groups: [platform]}, groups-claim: "cognito:groups"}
  - {members: {groups: [platform]}, miss: 'did send "cognito:groups"'}
  - {members: {users: [ann, ann@corp.example]}, miss: not verified}
  - {members: {domains: [corp.example]}, miss: not verified}
  - {members: {domains: [corp.example]}, id: {email_verified: "true"}}
