//go:build !integration

package long

const isIntegration = false
