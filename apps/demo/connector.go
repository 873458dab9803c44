package demo

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect/builtin"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// workerGroup is not the default group, so that a user's own workers get no tasks of the demo.
const workerGroup = "shop-connect"

// firstStores are the first rows of the file that the connector tails. The demo has no file sink,
// because its file would grow without a limit.
const firstStores = `store,city,country
1,Berlin,DE
2,Lyon,FR
3,Osaka,JP
`

// importStores runs a worker with its REST API, and a connector that tails a CSV file.
func (s *Shop) importStores(ctx context.Context, client *sdk.Client) error {
	file := filepath.Join(s.config.Files, storesTopic+".csv")
	if err := createStoresFile(file); err != nil {
		return err
	}
	server, err := rest.Listen(ctx, rest.Options{Listen: s.config.Connect, KafkaLogins: s.config.HasLogins,
		Client: client, Version: s.config.Version})
	if err != nil {
		return err
	}
	member, err := worker.Start(ctx, worker.Options{Client: client, Connectors: builtin.Connectors(),
		Group: workerGroup, Name: server.Addr(), Directories: []string{s.config.Files}})
	if err != nil {
		server.Close()
		return err
	}
	defer member.Close()
	defer server.Close()
	server.Serve(member)
	settings := map[string]string{"connector.class": "FileStreamSource", "file": file, "format": "csv",
		"topic": storesTopic, "value.converter": "JsonConverter", "value.converter.schemas.enable": "false"}
	_, err = member.Create(ctx, "import-stores", settings, worker.Running)
	if err != nil && !errors.Is(err, worker.ErrExists) {
		return err
	}
	<-ctx.Done()
	return nil
}

// createStoresFile keeps a file that exists, since the user may have added rows.
func createStoresFile(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(firstStores), 0o644)
}
