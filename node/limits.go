package node

import "math"

// Descriptors that clients may not use, in addition to those of the data directory: for the HTTP
// listener, connections between nodes, and files that the process opens briefly.
const (
	descriptorReserveMin = 48
	descriptorReserveMax = 256
)

// clientSocketsMax returns how many descriptors clients may use if this many are for files.
func clientSocketsMax(files int) int {
	limit, known := openFilesLimit()
	if !known {
		return math.MaxInt32
	}
	return clientDescriptorsMax(int64(min(limit, math.MaxInt32)), int64(files))
}

func clientDescriptorsMax(limit, files int64) int {
	return int(max(limit-files-descriptorReserve(limit), limit/8, 1))
}

func descriptorReserve(limit int64) int64 {
	return min(max(limit/8, descriptorReserveMin), descriptorReserveMax)
}

// httpConnectionsMax returns how many descriptors of the reserve the HTTP listener may use.
func httpConnectionsMax() int {
	limit, known := openFilesLimit()
	if !known {
		return descriptorReserveMax / 2
	}
	return int(descriptorReserve(int64(min(limit, math.MaxInt32))) / 2)
}

// openFilesDefault is openFilesMax where the limit of the process is not known.
const openFilesDefault = 512

// openFilesMax returns how many of the data directory's files may be open at once: the configured
// number, or half of what the process may open, which leaves as many for sockets. Go's runtime has
// already raised the soft limit of the process to its hard limit.
func openFilesMax(configured int64) int {
	if configured > 0 {
		return int(min(configured, math.MaxInt32))
	}
	limit, known := openFilesLimit()
	if !known {
		return openFilesDefault
	}
	return int(max(16, min(limit/2, 1<<16)))
}
