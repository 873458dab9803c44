package image

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// anyFilter also draws invalid filters, which rights have to decide on too.
var anyFilter = rapid.StringMatching(`[ab*>](\.[ab*>]?){0,2}`)

func sameElements[T comparable](t *rapid.T, what string, got, want []T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

func TestFiltersAgreeWithRoutesAndOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOf(anyFilter).Draw(t, "filters")
		var f Filters[int]
		var routes subject.Routes[int]
		for i, filter := range all {
			f = f.With(filter, i)
			routes.Add(filter, i)
		}
		emptied := f
		for i, filter := range all {
			emptied = emptied.Without(filter, i)
		}
		if emptied.next != nil {
			t.Fatal("nodes are left after all filters were removed")
		}
		asked := anyFilter.Draw(t, "asked")
		var got, want []int
		f.Visit(asked, func(i int) { got = append(got, i) })
		routes.Visit(asked, func(i int) { want = append(want, i) })
		sameElements(t, "matching", got, want)
		got, want = nil, nil
		f.VisitOverlapping(asked, func(i int) { got = append(got, i) })
		for i, filter := range all {
			if subject.Overlap(filter, asked) {
				want = append(want, i)
			}
		}
		slices.Sort(got)
		sameElements(t, "overlapping", got, want)
	})
}

func configRecord(kind message.ResourceKind, name, key string, value *string) *message.ConfigRecord {
	return &message.ConfigRecord{Resource: message.Resource{Kind: kind, Name: name}, Key: key, Value: value}
}

// anyStreamChange creates, configures, deletes, undeletes or purges one of three topics.
func anyStreamChange(t *rapid.T, i *Image) message.MetadataRecord {
	n := rapid.ByteRange(0, 2).Draw(t, "topic")
	id, name := message.TopicID{1, n}, []string{"a", "a.b", "c"}[n]
	stored := i.StoredTopic(id)
	if stored == nil {
		return &message.TopicRecord{Name: name, ID: id}
	}
	value := func(g *rapid.Generator[string]) *string { return rapid.Ptr(g, true).Draw(t, "value") }
	switch rapid.IntRange(0, 6).Draw(t, "kind") {
	case 0:
		return &message.TopicRemoved{ID: id}
	case 1:
		if !stored.IsDeleted() {
			deletions := []message.Deletion{{Name: name}}
			return &message.TopicNameRecord{ID: id, Name: stored.Alias(name), Deletions: deletions}
		}
		return &message.TopicNameRecord{ID: id, Name: name, Deletions: stored.Deletions}
	case 2:
		group := rapid.StringMatching(`[gh]`).Draw(t, "group")
		return configRecord(message.ResourceQueue, group, name, value(rapid.Just("")))
	case 3, 4:
		definitions := []string{`{}`, `{"config":{"mirror":{"name":"a"}}}`,
			`{"config":{"sources":[{"name":"a%2Eb:1"},{"name":"a"},{"name":"a"}]}}`}
		return configRecord(message.ResourceTopic, stored.Name, "nats.stream", value(rapid.SampledFrom(definitions)))
	}
	subjects := rapid.Map(rapid.SliceOfN(anyFilter, 1, 3), setting.JoinSubjects)
	return configRecord(message.ResourceTopic, stored.Name, "nats.subjects", value(subjects))
}

// TestIndexesAgreeWithSettings checks every image after all later ones were made from it.
func TestIndexesAgreeWithSettings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		images := []*Image{Empty()}
		for n := range rapid.IntRange(1, 40).Draw(t, "entries") {
			next, _, err := images[n].Apply(int64(n+1), anyStreamChange(t, images[n]))
			if err != nil {
				t.Fatal(err)
			}
			images = append(images, next)
		}
		filter, other := anyFilter.Draw(t, "filter"), rapid.SampledFrom(images).Draw(t, "other")
		for _, i := range images {
			checkIndexes(t, i, filter)
			changed := i.StreamsChangedSince(other)
			for _, topic := range slices.AppendSeq(slices.Collect(i.Streams()), other.Streams()) {
				a, b := i.Config(message.ResourceTopic, topic), other.Config(message.ResourceTopic, topic)
				if !maps.Equal(a, b) && !slices.Contains(changed, topic) {
					t.Fatalf("%s is not among the changed streams %v", topic, changed)
				}
			}
		}
	})
}

func checkIndexes(t *rapid.T, i *Image, filter string) {
	var streams, taking, copies, queues []string
	for topic, own := range i.Configured(message.ResourceTopic) {
		streams = append(streams, topic)
		if _, _, overlaps := subject.FindOverlap(setting.Subjects(own["nats.subjects"]), []string{filter}); overlaps {
			taking = append(taking, topic)
		}
	}
	for topic := range i.StoredTopics() {
		if strings.Contains(i.Config(message.ResourceTopic, topic.Name)["nats.stream"], "a%2Eb") {
			copies = append(copies, topic.Name)
		}
	}
	for group, topics := range i.Configured(message.ResourceQueue) {
		if _, reads := topics["a"]; reads {
			queues = append(queues, group)
		}
	}
	slices.Sort(copies)
	sameElements(t, "streams", slices.Collect(i.Streams()), streams)
	sameElements(t, "taking", i.StreamsTaking(filter), taking)
	sameElements(t, "copies", i.CopiesOf("a.b"), copies)
	sameElements(t, "queues", i.QueuesOf("a"), queues)
}

func TestACLIndexesAgreeWithRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var records []message.MetadataRecord
		for range rapid.IntRange(0, 30).Draw(t, "rules") {
			a := anyACL(t)
			a.Principal = rapid.SampledFrom([]string{"User:a", "User:ab", "User:*", "Group:g"}).Draw(t, "whose")
			a.Permission = kmsg.ACLPermissionType(rapid.IntRange(2, 3).Draw(t, "permission"))
			records = append(records, &message.ACLRecord{ACL: a})
			if rapid.Bool().Draw(t, "gone") {
				records = append(records, &message.ACLRecord{ACL: a, Gone: true})
			}
		}
		i, _, err := Empty().Apply(1, records...)
		if err != nil {
			t.Fatal(err)
		}
		where := func(accept func(*message.ACL) bool) []*message.ACL {
			return slices.DeleteFunc(slices.Collect(i.ACLs()), func(a *message.ACL) bool { return !accept(a) })
		}
		f := &message.ACLFilter{Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
			ResourceType: kmsg.ACLResourceType(rapid.IntRange(1, 3).Draw(t, "type")),
			Pattern:      kmsg.ACLResourcePatternType(rapid.IntRange(1, 4).Draw(t, "pattern")),
			Name:         rapid.Ptr(rapid.StringMatching(`[abc*]{0,3}`), true).Draw(t, "name"),
			Principal:    rapid.Ptr(rapid.Just("User:a"), true).Draw(t, "principal")}
		sameElements(t, "matching", i.MatchingACLs(f), where(f.Matches))
		sameElements(t, "denies", slices.Collect(i.TopicDenies()), where(func(a *message.ACL) bool {
			return a.ResourceType == kmsg.ACLResourceTypeTopic && a.Permission == kmsg.ACLPermissionTypeDeny
		}))
		about := slices.SortedFunc(i.ACLsAbout("User:a"), func(a, b *message.ACL) int {
			return strings.Compare(aclKey(a), aclKey(b))
		})
		sameElements(t, "about", about, where(func(a *message.ACL) bool { return a.Principal != "User:ab" }))
	})
}

// TestStreamsCostWhatTheyTouch adds streams one by one, beyond a cut of the list of changes.
func TestStreamsCostWhatTheyTouch(t *testing.T) {
	const streams = 3 * streamChangesMin
	i, visited := Empty(), 0
	var allocations []float64
	for n := range streams {
		name := fmt.Sprint("s", n)
		next, _, err := i.Apply(int64(n+1), configRecord(message.ResourceTopic, name, "nats.stream", new("{}")),
			configRecord(message.ResourceTopic, name, "nats.subjects", new("$KV."+name+".>")))
		if err != nil {
			t.Fatal(err)
		}
		visited += len(next.StreamsChangedSince(i))
		i = next
		if n == 10 || n == streams-1 {
			allocations = append(allocations,
				testing.AllocsPerRun(5, func() { i.OverlappingSubjects("new", []string{"$KV.s1.>"}) }))
		}
	}
	if visited > 4*streams {
		t.Errorf("following %d new streams has visited %d", streams, visited)
	}
	if allocations[1] > 2*allocations[0] {
		t.Errorf("the search for an overlap allocates %v times among few and many streams", allocations)
	}
}
