package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/troupe/console"
	"github.com/troupe-broker/troupe/cmd/troupe/console/web"
	"github.com/troupe-broker/troupe/sdk/schema/rest"
)

func newConsole() *cobra.Command {
	var b clusterAddress
	var listen, registry, natsURL string
	c := &cobra.Command{
		Use: "console", Short: "Run the web console alone, for any Kafka cluster", Args: cobra.NoArgs,
		Example: `  troupe console -b kafka-1:9092`,
		RunE: func(c *cobra.Command, _ []string) error {
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				user := &web.User{Principal: "User:ANONYMOUS", Kafka: client, KafkaFlags: []string{"-b", b.bootstrap},
					RegistryFlags: []string{"--registry", registry}, NATSFlags: []string{"--server", natsURL}}
				user.Registry = sync.OnceValues(func() (*rest.Client, error) {
					if registry == "" {
						return nil, web.ErrNoRegistry
					}
					return rest.Open(rest.Config{URL: registry, Kafka: b.bootstrap})
				})
				connect := sync.OnceValues(func() (*nats.Conn, error) {
					if natsURL == "" {
						return nil, web.ErrNoNATS
					}
					return nats.Connect(natsURL)
				})
				user.NATS = func(context.Context) (*nats.Conn, error) { return connect() }
				l, err := net.Listen("tcp", listen)
				if err != nil {
					return err
				}
				fmt.Fprintf(c.OutOrStdout(), "ready console=http://%s\n", l.Addr())
				return http.Serve(l, console.New(user))
			})
		},
	}
	b.flag(c)
	c.Flags().StringVar(&listen, "listen", "localhost:9645", "where to listen for browsers, `HOST:PORT`")
	c.Flags().StringVar(&registry, "registry", "", "the `URL` of the schema registry")
	c.Flags().StringVar(&natsURL, "nats", "", "the `URL` of the port for NATS clients")
	return c
}
