package tholos

import (
	"bytes"
	"slices"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// identity tells the client's cluster from others. Its id is empty until all nodes run release 0.6.
type identity struct {
	name, id string
	members  []*api.TopologyNode
}

func identityOf(topology *api.Topology, before *identity) *identity {
	next := &identity{topology.ClusterName, topology.ClusterId, topology.Nodes}
	if next.id == "" && before != nil {
		next.id = before.id
	}
	return next
}

// matches believes a known member with another id too: a cluster gets its id at the end of an upgrade.
func (known *identity) matches(topology *api.Topology) bool {
	isSender := func(member *api.TopologyNode) bool { return bytes.Equal(member.HostId, topology.HostId) }
	return topology.ClusterName == known.name && (topology.ClusterId == known.id || slices.ContainsFunc(known.members, isSender))
}
