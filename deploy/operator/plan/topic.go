package plan

import (
	"fmt"
	"maps"
	"slices"
)

// Topic is an existing or a wanted topic. A wanted count of 0 accepts any.
type Topic struct {
	Partitions, Replicas int
	Config               map[string]string
}

// ChangeTopic returns the dlog commands that turn have, which is nil for a missing topic, into want. Of the settings
// that want lacks, only those in managed are reset: SQL keeps a table's definition in others.
func ChangeTopic(name string, have *Topic, want Topic, managed []string) ([][]string, error) {
	var flags []string
	for _, key := range slices.Sorted(maps.Keys(want.Config)) {
		if have == nil || have.Config[key] != want.Config[key] {
			flags = append(flags, "--config="+key+"="+want.Config[key])
		}
	}
	if have == nil {
		if want.Partitions > 0 {
			flags = append(flags, fmt.Sprint("--partitions=", want.Partitions))
		}
		if want.Replicas > 0 {
			flags = append(flags, fmt.Sprint("--replication-factor=", want.Replicas))
		}
		return [][]string{append([]string{"topic", "create", name}, flags...)}, nil
	}
	if want.Partitions > 0 && want.Partitions < have.Partitions {
		return nil, fmt.Errorf("the topic has %d partitions, and their number can only grow", have.Partitions)
	}
	if want.Replicas > 0 && want.Replicas < have.Replicas {
		return nil, fmt.Errorf("the topic has %d replicas, and the operator only adds replicas", have.Replicas)
	}
	for _, key := range managed {
		_, isWanted := want.Config[key]
		if _, isSet := have.Config[key]; isSet && !isWanted {
			flags = append(flags, "--delete-config="+key)
		}
	}
	if want.Partitions > have.Partitions {
		flags = append(flags, fmt.Sprint("--partitions=", want.Partitions))
	}
	var commands [][]string
	// Replicas come first, because a setting such as write.quorum may need them.
	if want.Replicas > have.Replicas {
		commands = append(commands, []string{"topic", "alter", name, fmt.Sprint("--replicas=", want.Replicas)})
	}
	if len(flags) > 0 {
		commands = append(commands, append([]string{"topic", "alter", name}, flags...))
	}
	return commands, nil
}
