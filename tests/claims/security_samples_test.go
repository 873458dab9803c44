//go:build integration

package claims

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// securitySamples adds samples for the APIs of authentication, delegation tokens and quotas. The
// broker has no users, tokens or quotas.
func securitySamples(all map[kmsg.Key]sample) {
	const illegalSASLState, tokensNotAllowed = 34, 64
	always := func(code int16, q func() kmsg.Request) sample {
		return sample{good: func(int16) kmsg.Request { return q() }, always: code}
	}
	maps.Copy(all, map[kmsg.Key]sample{
		kmsg.SASLHandshake:           always(illegalSASLState, func() kmsg.Request { return kmsg.NewPtrSASLHandshakeRequest() }),
		kmsg.SASLAuthenticate:        always(illegalSASLState, func() kmsg.Request { return kmsg.NewPtrSASLAuthenticateRequest() }),
		kmsg.CreateDelegationToken:   always(tokensNotAllowed, func() kmsg.Request { return kmsg.NewPtrCreateDelegationTokenRequest() }),
		kmsg.RenewDelegationToken:    always(tokensNotAllowed, func() kmsg.Request { return kmsg.NewPtrRenewDelegationTokenRequest() }),
		kmsg.ExpireDelegationToken:   always(tokensNotAllowed, func() kmsg.Request { return kmsg.NewPtrExpireDelegationTokenRequest() }),
		kmsg.DescribeDelegationToken: always(tokensNotAllowed, func() kmsg.Request { return kmsg.NewPtrDescribeDelegationTokenRequest() }),
		kmsg.DescribeClientQuotas: {good: func(int16) kmsg.Request { return kmsg.NewPtrDescribeClientQuotasRequest() }, bad: func(int16) kmsg.Request {
			return &kmsg.DescribeClientQuotasRequest{Components: []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "planet"}}}
		}},
		kmsg.AlterClientQuotas: {good: alterQuotaRequest("producer_byte_rate"), bad: alterQuotaRequest("rings_per_planet")},
		kmsg.DescribeUserSCRAMCredentials: {good: func(int16) kmsg.Request { return kmsg.NewPtrDescribeUserSCRAMCredentialsRequest() }, bad: func(int16) kmsg.Request {
			return &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "missing"}}}
		}},
		kmsg.AlterUserSCRAMCredentials: {good: func(int16) kmsg.Request { return kmsg.NewPtrAlterUserSCRAMCredentialsRequest() }, bad: func(int16) kmsg.Request {
			return &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "missing", Mechanism: 1}}}
		}},
	})
}

// alterQuotaRequest sets a quota.
func alterQuotaRequest(name string) func(int16) kmsg.Request {
	return func(int16) kmsg.Request {
		return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: ptr("a")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: name, Value: 1 << 30}},
		}}}
	}
}
