package main

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/console/records/filter"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// searchFlags select the records that consume prints.
type searchFlags struct {
	filter.Conditions
	headers []string
}

func (s *searchFlags) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&s.Key, "record-key", "", "only records with this `key`, as it is stored or printed; 0x... for binary keys")
	f.StringArrayVarP(&s.headers, "header", "H", nil, "only records with this header, `name=value` or name; may be repeated")
	f.StringVar(&s.Text, "contains", "", "only records with this `text` in key, value or headers, in any case")
	f.StringVar(&s.CEL, "filter", "", "only records for which this CEL `expression` is true, such as 'value.total > 100'")
}

var searchFlagNames = []string{"record-key", "header", "contains", "filter"}

func (*searchFlags) isGiven(c *cobra.Command) bool {
	return slices.ContainsFunc(searchFlagNames, c.Flags().Changed)
}

// newSearch returns nil if all records are printed.
func (s *consumeFlags) newSearch(ctx context.Context, c *cobra.Command, topic string,
	registry func() (*rest.Client, error)) (*filter.Search, error) {
	if !s.search.isGiven(c) {
		return nil, nil
	}
	for _, name := range searchFlagNames {
		switch f := c.Flags().Lookup(name); {
		case !f.Changed:
		case f.Value.String() == "":
			return nil, usagef("--%s is empty", name)
		case s.group+s.queue != "":
			return nil, usagef("--%s does not go with --group or --queue, which would lose the other records", name)
		}
	}
	var headers []filter.Header
	for _, h := range s.search.headers {
		name, value, hasValue := strings.Cut(h, "=")
		headers = append(headers, filter.Header{Name: name, Value: value, IsAnyValue: !hasValue})
	}
	search, err := filter.NewSearch(ctx, s.search.Conditions, headers, s.registry.qualify(topic), registry)
	if err != nil {
		return nil, usagef("--filter: %w", err)
	}
	return search, nil
}
