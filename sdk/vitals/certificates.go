package vitals

// CertificateProblem is why a start or a new connection would fail, although the node runs.
type CertificateProblem struct {
	Kind CertificateProblemKind `json:"kind"`
	// Port is the Name of a [Port].
	Port  string `json:"port"`
	Cause string `json:"cause"`
}

// CertificateProblemKind is what fails.
type CertificateProblemKind string

// The kinds of problems with certificates.
const (
	// UnusableFiles means that the node keeps older certificates, and would not start again.
	UnusableFiles CertificateProblemKind = "files"
	// RefusedByNode means that this node and another could not open a new link.
	RefusedByNode CertificateProblemKind = "node"
	// RefusedClients means that handshakes of clients fail since the port's files have changed.
	RefusedClients CertificateProblemKind = "clients"
)
