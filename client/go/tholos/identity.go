package tholos

import (
	"bytes"
	"slices"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// identity tells the client's cluster from others.
type identity struct {
	name, id string
	members  []*api.TopologyNode
}

// matches believes a known member with another id too: a seed may give up its empty cluster for another.
func (known *identity) matches(topology *api.Topology) bool {
	isSender := func(member *api.TopologyNode) bool { return bytes.Equal(member.HostId, topology.HostId) }
	return topology.ClusterName == known.name && (topology.ClusterId == known.id || slices.ContainsFunc(known.members, isSender))
}
