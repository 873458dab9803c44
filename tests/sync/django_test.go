//go:build integration

package sync

import (
	"os/exec"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

func TestDjangoHistoryEndsEqual(t *testing.T) {
	postgres, mysql, lake := startServer(t, "postgres"), startServer(t, "mysql"), startServer(t, "iceberg")
	for name, create := range map[string]server{"postgres": postgres, "mysql": mysql} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPipeline(t, create(t), postgres(t), mysql(t), lake(t))
			p.source.run(t, "CREATE TABLE first (id int PRIMARY KEY); INSERT INTO first VALUES (1)")
			must(t, p.awaitEqual(patience))
			django := exec.CommandContext(t.Context(), servers.Python(t), "testdata/django_history.py", p.source.url)
			output, err := django.CombinedOutput()
			t.Logf("%s", output)
			must(t, err)
			if p.source.run(t, "SELECT count(*) FROM django_celery_beat_periodictask") == "0" {
				t.Error("the application has written no task")
			}
			must(t, p.finish(patience))
		})
	}
}
