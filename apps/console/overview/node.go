package overview

import (
	"cmp"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// expirySoon is from when the expiry of a certificate stands out.
const expirySoon = 14 * 24 * time.Hour

// nodeID returns the node that the address names.
func nodeID(r *web.Request) (int32, error) {
	if r.Typed("id") == "" {
		return 0, web.Invalid("The URL does not specify a node.")
	}
	id, err := r.Number("id", 0, 0, math.MaxInt32)
	return int32(id), err
}

func nodeAddress(path string, id int32) string { return web.URL(path, "id", strconv.Itoa(int(id))) }

// newNodePage returns a page of a node with the tabs that lead to the others.
func newNodePage(id int32) *web.Page {
	return &web.Page{Title: nodeName(id), Parents: []web.Link{{Text: "Overview", URL: web.URL("")}},
		Tabs: []web.Link{{Text: "State", URL: web.NodeURL(id)}, {Text: "Settings", URL: nodeAddress("node-settings", id)}}}
}

func nodePage(r *web.Request) (*web.Page, error) {
	id, err := nodeID(r)
	if err != nil {
		return nil, err
	}
	s, err := loadState(r, false)
	if err != nil {
		return nil, err
	}
	if s.refusal != nil {
		return nil, s.refusal
	}
	all := s.nodes()
	at := slices.IndexFunc(all, func(n node) bool { return n.id == id })
	if at < 0 {
		return nil, web.Errorf(http.StatusNotFound, "There is no node %d.", id)
	}
	n, page := all[at], newNodePage(id)
	page.Refresh = refresh
	page.Badges = []web.Cell{n.status()}
	page.Actions = nodeActions(s, n)
	if v, has := nodeVerdict(s, n); has {
		page.Add(v.block())
	}
	if n.reports() {
		page.Add(nodeNumbers(n.vitals))
	}
	page.Add(nodeFacts(n))
	if h := n.history; h != nil {
		size := sizeGraph(&admin.ClusterHistory{History: *h, Nodes: map[int32]*admin.History{id: h}})
		page.Add(graphRows(history.BytesGraph(h), history.RecordsGraph(h), latencyGraph(h), size)...)
	}
	if n.reports() {
		page.Add(portsTable(r, n.vitals))
	}
	if n.reports() && n.vitals.Memory != nil {
		page.Add(memoryTable(r, n.vitals.Memory))
	}
	if n.reports() && len(n.vitals.Certificates) > 0 {
		page.Add(certificatesTable(r, n.vitals))
	}
	return page, nil
}

// nodeVerdict returns the findings about a node, or else why it is not well.
func nodeVerdict(s *state, n node) (v verdict, has bool) {
	if s.isChecked {
		own := slices.DeleteFunc(slices.Clone(s.check.diagnosis.Findings), func(f admin.Finding) bool { return !slices.Contains(f.Nodes, n.id) })
		v = verdictOn(own)
		if len(v.Shown) > 0 {
			return v, true
		}
	}
	switch {
	case n.vitals == nil:
		return verdict{Tone: web.Bad, Headline: "It is not registered", Text: "Partitions still have replicas on it."}, true
	case isSilent(n.vitals):
		return verdict{Tone: web.Bad, Headline: nodeName(n.id) + " does not answer", Text: "Its address is " + n.vitals.Address + "."}, true
	case n.vitals.Unready != "":
		return verdict{Tone: web.Warning, Headline: "It accepts no writes", Text: "It reports: " + n.vitals.Unready + "."}, true
	}
	return v, len(v.Folded) > 0
}

func nodeActions(s *state, n node) (links []web.Link) {
	if n.member == nil {
		return nil
	}
	if s.check.mayChange(kmsg.ACLOperationAlter) && len(misledPartitions(s.cluster(), n.id)) > 0 {
		links = append(links, web.Link{Text: "Restore preferred leaders", URL: nodeAddress("elect-leaders", n.id)})
	}
	if !s.check.mayChange(kmsg.ACLOperationAlter, kmsg.ACLOperationAlterConfigs) {
		return links
	}
	if n.member.Cordoned {
		links = append(links, web.Link{Text: "Undrain", URL: nodeAddress("node-undrain", n.id)})
	}
	if len(s.cluster().Nodes) > 1 && (!n.member.Cordoned || n.member.Replicas > 0) {
		links = append(links, web.Link{Text: "Drain", URL: nodeAddress("node-drain", n.id)})
	}
	return links
}

func nodeNumbers(v *admin.NodeVitals) web.Stats {
	d, p := v.Disk, v.Process
	var stats web.Stats
	if d.Size > 0 {
		stats = append(stats, web.Stat{Label: "Disk", Value: percent(usedShare(d)), Tone: diskTone(d), Note: text.Bytes(d.Free) + " free"})
	}
	syncs := web.Stat{Label: "Disk sync", Value: "–", Note: "none in 5 minutes"}
	switch {
	case d.Syncing > time.Second:
		syncs = web.Stat{Label: syncs.Label, Value: text.Duration(d.Syncing), Note: "and still waiting", Tone: web.Bad}
	case d.Syncs.Count > 0:
		syncs = web.Stat{Label: syncs.Label, Value: text.Duration(d.Syncs.P50), Note: "p99 " + text.Duration(d.Syncs.P99)}
	}
	stats = append(stats, syncs)
	if s := d.Saturation; s != nil {
		stats = append(stats, saturationStat(s))
	}
	stats = append(stats, web.Stat{Label: "CPU", Value: percent(p.CPU / float64(max(p.Cores, 1))),
		Note: "of " + text.Plural(p.Cores, "core")})
	if p.Memory > 0 {
		stats = append(stats, web.Stat{Label: "Memory", Value: text.Bytes(p.Memory), Note: "resident"})
	}
	stats = append(stats, web.Stat{Label: "Connections", Value: text.Count(p.Connections), Note: "of clients"})
	if p.DescriptorsMax > 0 {
		stats = append(stats, web.Stat{Label: "Open files", Value: text.Count(p.Descriptors), Note: "of " + text.Count(p.DescriptorsMax)})
	}
	return stats
}

// saturationStat shows the budget that the disk has used up, and the topics that use it.
func saturationStat(s *vitals.Saturation) web.Stat {
	stat := web.Stat{Label: "Disk at its limit", Value: text.Bytes(s.Bytes) + "/s", Tone: web.Warning}
	if s.Budget == vitals.OperationsBudget {
		stat.Value = text.Count(int(s.Operations)) + " IOPS"
	}
	var users []string
	for _, t := range s.Topics {
		users = append(users, t.Topic+" "+percent(t.Share))
	}
	stat.Note = strings.Join(users, ", ")
	return stat
}

func nodeFacts(n node) web.Facts {
	var facts web.Facts
	if n.vitals != nil {
		facts.Add("Address", web.Text(n.place()))
	}
	if m := n.member; m != nil {
		facts.Add("Quorum", roleCell(m))
		facts.Add("Leaders", n.leadsCell())
		facts.Add("Replicas", n.replicasCell())
	}
	if !n.reports() {
		return facts
	}
	v, d := n.vitals, n.vitals.Disk
	facts.Add("Version", web.Text(v.Version))
	facts.Add("Started", web.Time(v.Started))
	facts.Add("Clock", web.Text(skewText(v)))
	facts.Add("Data directory", web.Text(d.Path))
	facts.Items = append(facts.Items, storeFacts(v.Store)...)
	for _, trouble := range []struct {
		label string
		count int64
	}{{"Failed syncs", d.FailedSyncs}, {"Damaged ranges", int64(d.DamagedRanges)}, {"Records set aside", d.SetAsideRecords},
		{"Partitions that cannot be compacted", int64(d.Uncleanable)}} {
		if trouble.count > 0 {
			facts.Add(trouble.label, web.Count(trouble.count).In(web.Bad))
		}
	}
	return facts
}

// skewText compares the node's clock with that of the console's machine.
func skewText(v *admin.NodeVitals) string {
	switch {
	case v.Skew.Abs() < v.RoundTrip+100*time.Millisecond:
		return "Agrees with the console's"
	case v.Skew > 0:
		return text.Duration(v.Skew) + " ahead of the console's"
	}
	return text.Duration(-v.Skew) + " behind the console's"
}

var portUses = map[vitals.PortKind]string{vitals.KafkaPort: "Kafka clients", vitals.HTTPPort: "Console and metrics",
	vitals.NATSPort: "NATS clients", vitals.LeafPort: "NATS leaf nodes", vitals.RegistryPort: "Schema registry",
	vitals.ClusterPort: "Other nodes"}

func portsTable(r *web.Request, v *admin.NodeVitals) *web.Table {
	protection := func(p vitals.Port, has bool, yes string) web.Cell {
		switch {
		case has:
			return web.Badge(yes, web.Good)
		case p.Local:
			return web.Muted("None")
		}
		return web.Badge("None", web.Warning)
	}
	type column = web.Column[vitals.Port]
	return web.NewTable(r, "ports", v.Ports,
		column{Name: "For", Cell: func(p vitals.Port) web.Cell {
			return web.Text(cmp.Or(portUses[p.Kind], string(p.Kind)))
		}},
		column{Name: "Name", Minor: true, Cell: func(p vitals.Port) web.Cell { return web.Muted(p.Name) }},
		column{Name: "Address", Searched: true, Cell: func(p vitals.Port) web.Cell { return web.Text(p.Address) }},
		column{Name: "Reached from", Minor: true, Cell: func(p vitals.Port) web.Cell {
			return web.Text(map[bool]string{true: "This machine", false: "The network"}[p.Local])
		}},
		column{Name: "Encryption", Cell: func(p vitals.Port) web.Cell { return protection(p, p.Encrypted, "TLS") }},
		column{Name: "Login", Cell: func(p vitals.Port) web.Cell {
			if p.ConsoleLogin && !p.Login {
				return web.Badge("Console only", web.Neutral).WithNote("Metrics need none")
			}
			return protection(p, p.Login, "Required")
		}},
	).Titled("Ports")
}

func certificatesTable(r *web.Request, v *admin.NodeVitals) *web.Table {
	type column = web.Column[vitals.Certificate]
	return web.NewTable(r, "certificates", v.Certificates,
		column{Name: "Subject", Cell: func(c vitals.Certificate) web.Cell {
			return web.Name(c.Subject, "").WithNote(c.Source)
		}},
		column{Name: "Use", Searched: true, Cell: func(c vitals.Certificate) web.Cell {
			return web.Text(map[bool]string{true: "Trusted by ", false: "Presented by "}[c.Authority] + c.Port)
		}},
		column{Name: "Valid until", Minor: true, Cell: func(c vitals.Certificate) web.Cell {
			return web.Time(c.NotAfter)
		}},
		column{Name: "Time left", Numeric: true, Cell: func(c vitals.Certificate) web.Cell {
			switch left := c.NotAfter.Sub(v.Clock); {
			case left <= 0:
				return web.Badge("Expired", web.Bad)
			case left < expirySoon:
				return web.Duration(left).In(web.Warning)
			default:
				return web.Duration(left)
			}
		}},
	).Titled("Certificates")
}
