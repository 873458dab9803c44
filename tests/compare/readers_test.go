//go:build integration

package compare

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// readers are the commands that only read, and the dry runs that scheduled checks use. Each must
// succeed on the older build. $LOGIN, $WORKER and $REGISTRY reach the cluster, and $DATA and $HTTP
// its first node.
var readers = []string{
	"acl list --json $LOGIN",
	"acl test shop read topic orders --json $LOGIN",
	"apply -f shop.yaml --prune --scope topic:shop.* --exit-code --json $LOGIN",
	"backup list backups --json",
	"backup verify backups --json",
	"cluster balance --dry-run --json $LOGIN",
	"cluster status --json $LOGIN",
	"cluster what-if --node 1 --json $LOGIN",
	"completion bash",
	"config check server.properties --json",
	"config commands",
	"config describe broker 1 --json $LOGIN",
	"config describe group mail --json $LOGIN",
	"config describe topic orders --all --json $LOGIN",
	"config metrics",
	"config reference",
	"connect list --json $WORKER",
	"connect offsets show archive --json $WORKER",
	"connect plugins --json $WORKER",
	"connect status archive --json $WORKER",
	"connect validate archive.properties --json $WORKER",
	"consume orders --from start --until-end --json $LOGIN",
	"doctor --json $LOGIN",
	"explain group billing --json $LOGIN",
	"explain topic orders --json $LOGIN",
	"explain transaction booking --json $LOGIN",
	"export $LOGIN",
	"group describe billing --json $LOGIN",
	"group describe stopped mail --json $LOGIN",
	"group list --json $LOGIN",
	"log dump --topic orders --records $DATA",
	"log segments --json $DATA",
	"log verify --json $DATA",
	"metadata dump $DATA",
	"mirror list --json $LOGIN",
	"mirror status east --json $LOGIN",
	"mirror verify east --json $LOGIN",
	"node list --json $LOGIN",
	"partition list --json $LOGIN",
	"queue describe mail --json $LOGIN",
	"queue list --json $LOGIN",
	"queue peek mail --json $LOGIN",
	"quota list --json $LOGIN",
	"ready $HTTP",
	"salvage list --json $DATA",
	"schema check orders-value order.avsc --json $REGISTRY $LOGIN",
	"schema config --json $REGISTRY $LOGIN",
	"schema diff orders-value order.avsc --json $REGISTRY $LOGIN",
	"schema get orders-value --json $REGISTRY $LOGIN",
	"schema list --json $REGISTRY $LOGIN",
	"topic describe orders --json $LOGIN",
	"topic list --json $LOGIN",
	"txn describe booking --json $LOGIN",
	"txn hanging --json $LOGIN",
	"txn list --json $LOGIN",
	"usage --json $LOGIN",
	"user list --json $LOGIN",
	"version --json",
}

// otherCommands change something or serve, apart from those of table, which read no cluster.
const otherCommands = `acl allow, acl deny, acl remove, backup create, backup prune, bench fetch, bench latency,
	bench produce, budget list, budget set, budget unset,
	cert create, chaos, cluster recover, cluster up, cluster upgrade, config set, config unset,
	connect create, connect delete, connect offsets reset, connect offsets set, connect pause, connect restart,
	connect resume, connect run, connect set, connect stop, connect takeover, connect worker, console, group delete,
	group delete-offsets, group redrive, group remove-member, group reset, group seek, mirror create, mirror delete,
	mirror failback, mirror failover, mirror pause, mirror promote, mirror resume, mirror update, node drain,
	node remove, node undrain, partition elect, partition move, partition release, produce, proxy, queue cancel,
	queue create, queue delete, queue pause, queue purge, queue redrive, queue reset, queue resume, queue retry,
	queue work, quota set, quota unset, restore, salvage produce, schema copy, schema delete, schema register,
	schema register-tree, server, sim, streams reset, table diff, table reread, table status, table sync, topic alter,
	topic copy, topic create, topic delete, topic delete-records, topic undelete, txn abort, txn end, user add,
	user block, user blocks, user unblock,
	user delete, user password, kubernetes await-restore, kubernetes configure, kubernetes operate,
	kubernetes prepare-scale, kubernetes recover, kubernetes restore`

// TestEveryCommandIsListed keeps a new command that only reads from being left out of the upgrade.
func TestEveryCommandIsListed(t *testing.T) {
	commands := commandsOf(t, findBuild(t, checkout))
	others := regexp.MustCompile(`,\s+`).Split(otherCommands, -1)
	for _, command := range commands {
		reads := slices.ContainsFunc(readers, func(line string) bool { return invokes(line, command) })
		if reads == slices.Contains(others, command) {
			t.Errorf("%q must be in either readers or otherCommands", command)
		}
	}
	for _, line := range slices.Concat(readers, others) {
		if !hasCommand(commands, line) {
			t.Errorf("%q is no command", line)
		}
	}
}

// commandsOf returns the commands of a build that run, from the page that it writes of its tree.
func commandsOf(t *testing.T, b build) (commands []string) {
	entries, err := parseReference(outputOf(t, b.program, "config", "commands"))
	must(t, err)
	for name, entry := range entries.(map[string]any) {
		if entry == true {
			commands = append(commands, strings.TrimPrefix(name, "troupe "))
		}
	}
	return commands
}

func invokes(line, command string) bool { return strings.HasPrefix(line+" ", command+" ") }

func hasCommand(commands []string, line string) bool {
	return slices.ContainsFunc(commands, func(command string) bool { return invokes(line, command) })
}
