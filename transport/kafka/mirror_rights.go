package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

func onMirrorRights(q ownRequest, c stage.Context, query *mirroring.Query) {
	r := &mirroring.Rights{AllowsByDefault: q.Layers().Bool("allow.everyone.if.no.acl.found"),
		Seen: q.Image.AccountNotes(query.Rights, message.AccountSeen)}
	for m := range q.Image.Mirrors() {
		if m.SourceCluster == query.Rights && m.State >= message.MirrorFailedOver {
			r.HasMirror = true
			r.HasFailedOver = r.HasFailedOver || m.State == message.MirrorFailedOver
			r.ACLs = append(r.ACLs, m.ACLs...)
		}
	}
	for _, m := range slices.Backward(q.Image.FormerMirrors()) {
		if m.SourceCluster == query.Rights && m.State >= message.MirrorFailedOver && !r.HasMirror {
			r.HasMirror = true
			r.HasFailedOver = m.State == message.MirrorFailedOver
			r.ACLs = m.ACLs
		}
	}
	mirrorStep(q).reply(c, mirroring.Reply{Rights: r})
}

func onMirrorAccounts(q ownRequest, c stage.Context, query *mirroring.Query) {
	mirrorStep(q).decide(c, query.Accounts, 1)
}

// onMirrorCredentials stores a source's keys. Kafka's request cannot: it takes a salted password.
func onMirrorCredentials(q ownRequest, c stage.Context, query *mirroring.Query) {
	ask := &message.AlterSCRAMCredentials{By: q.loginForController(c)}
	for _, k := range query.Credentials {
		mechanism := message.SCRAMMechanism(k.Mechanism)
		if size := scramKeyBytes[mechanism]; size == 0 || len(k.StoredKey) != size || len(k.ServerKey) != size {
			p := message.Problem{Code: message.InvalidRequest, Message: "The keys do not fit their mechanism."}
			refuseMirrorStep(c, q, p)
			return
		}
		if code := q.checkActsFor(userType+":"+k.User, access.OnCluster(kmsg.ACLOperationAlter)); code != message.OK {
			p := message.Problem{Code: code, Message: "Only a super user may set the password of a super user."}
			refuseMirrorStep(c, q, p)
			return
		}
		ask.Upsertions = append(ask.Upsertions, message.SCRAMCredential{User: k.User, Mechanism: mechanism,
			Iterations: k.Iterations, Salt: string(k.Salt),
			StoredKey: string(k.StoredKey), ServerKey: string(k.ServerKey)})
	}
	mirrorStep(q).decide(c, ask, len(ask.Upsertions))
}
