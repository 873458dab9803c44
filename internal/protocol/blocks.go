package protocol

import "time"

// BlocksTag of DescribeCluster carries a BlockQuery, and its BlockReply.
const BlocksTag = 10_700

// BlockedText ends the refusal of a login whose credentials are right, and whose user is blocked.
const BlockedText = "is blocked in this cluster: an operator can lift that with 'troupe user unblock'"

// BlockQuery asks for one operation on blocks.
type BlockQuery struct {
	// Set adds a block, or adds principals to the one with its name. The node fills in By and At
	// unless they are given.
	Set *Block `json:"set,omitempty"`
	// Lift is the name of a block to remove.
	Lift string `json:"lift,omitempty"`
	// List asks for all blocks.
	List bool `json:"list,omitempty"`
	// Find asks whom a block of this name would reach at this node. The reply also has that block, if
	// the node's metadata has it.
	Find string `json:"find,omitempty"`
	// Check asks whether somebody is blocked.
	Check *Visitor `json:"check,omitempty"`
}

// Block is a message.Block.
type Block struct {
	Name       string    `json:"name"`
	Principals []string  `json:"principals,omitempty"`
	Spared     []string  `json:"spared,omitempty"`
	Reason     string    `json:"reason,omitempty"`
	By         string    `json:"by,omitempty"`
	At         time.Time `json:"at,omitzero"`
}

// Visitor is somebody who has logged in at a program outside the brokers.
type Visitor struct {
	Principal string   `json:"principal"`
	Names     []string `json:"names,omitempty"`
	// Port names that program, so that Find reports the login. It is empty if there is no login.
	Port string `json:"port,omitempty"`
}

// BlockReply answers a BlockQuery.
type BlockReply struct {
	Code    int16   `json:"code,omitempty"`
	Message string  `json:"message,omitempty"`
	Blocks  []Block `json:"blocks,omitempty"`
	// Matches and OpenListeners answer Find. At those listeners, clients without a login may do
	// everything.
	Matches       []BlockMatch `json:"matches,omitempty"`
	OpenListeners []string     `json:"open_listeners,omitempty"`
	// IsBlocked answers Check.
	IsBlocked bool `json:"blocked,omitempty"`
}

// BlockMatch is one way in which a node knows somebody.
type BlockMatch struct {
	Principal string `json:"principal"`
	// Name is the readable name, if there is one.
	Name string `json:"name,omitempty"`
	// Source is something stored, such as "password" or "ACL". It is empty for a login.
	Source string `json:"source,omitempty"`
	// Listener is where the principal has last logged in at LastLogin, and has open Connections.
	Listener    string    `json:"listener,omitempty"`
	LastLogin   time.Time `json:"last_login,omitzero"`
	Connections int       `json:"connections,omitempty"`
	// IsVisitor is set if only a Visitor has linked the principal to the name.
	IsVisitor bool `json:"visitor,omitempty"`
}
