//go:build !unix

package node

import "time"

func describeOwner(string) string { return "" }

func changedAt(string) time.Time { return time.Time{} }
