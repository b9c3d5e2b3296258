// Package admin administers a cluster by running the dlog program as the chart's super user.
package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"dlog/operator/plan"
)

const User = "admin"

// A command that waits for replicas to move is interrupted after this time, and repeated later.
const commandTimeout = 20 * time.Second

// A cluster is under the control of its namespace, and must not exhaust the operator's memory.
const outputBytesMax = 32 << 20

var ErrUnfinished = errors.New("the command has not finished yet")

type Client struct {
	Address   string
	Password  string
	Authority []byte // the CA certificate in PEM format
}

type boundedBuffer struct{ content bytes.Buffer }

func (b *boundedBuffer) Write(data []byte) (int, error) {
	if b.content.Len()+len(data) > outputBytesMax {
		return 0, errors.New("the output is too large")
	}
	return b.content.Write(data)
}

func (c Client) execute(ctx context.Context, input string, words []string) ([]byte, error) {
	authority, err := os.CreateTemp("", "ca")
	if err != nil {
		return nil, err
	}
	defer os.Remove(authority.Name())
	_, err = authority.Write(c.Authority)
	if err = errors.Join(err, authority.Close()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	connection := []string{"--bootstrap=" + c.Address, "--timeout-ms=5000", "--setting=security.protocol=sasl_ssl",
		"--setting=sasl.username=" + User, "--setting=ssl.ca.location=" + authority.Name()}
	command := exec.CommandContext(ctx, "dlog", slices.Concat(words[:2], connection, words[2:])...)
	var output, diagnostics boundedBuffer
	command.Env = []string{"DLOG_PASSWORD=" + c.Password}
	command.Stdin, command.Stdout, command.Stderr = strings.NewReader(input), &output, &diagnostics
	switch err := command.Run(); {
	case err == nil:
		return output.content.Bytes(), nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("dlog %s %s: %w", words[0], words[1], ErrUnfinished)
	default:
		text := strings.Join(strings.Fields(diagnostics.content.String()), " ")
		return nil, fmt.Errorf("dlog %s %s: %w: %s", words[0], words[1], err, text)
	}
}

// Run runs commands of at least two words each, and stops at the first failure.
func (c Client) Run(ctx context.Context, commands ...[]string) error {
	for _, words := range commands {
		if _, err := c.execute(ctx, "", words); err != nil {
			return err
		}
	}
	return nil
}

func query[T any](ctx context.Context, c Client, words ...string) (result T, err error) {
	output, err := c.execute(ctx, "", slices.Concat(words[:2], []string{"--json"}, words[2:]))
	if err == nil {
		err = json.Unmarshal(output, &result)
	}
	return result, err
}

// Status returns the members and the number of partitions without a leader. It queries every node directly.
func (c Client) Status(ctx context.Context) (map[int]plan.Member, int, error) {
	status, err := query[struct {
		Leaderless int `json:"without_leader"`
		Nodes      []struct {
			Node, Replicas int
			State, Rack    string
			Lagging        int `json:"not_in_sync"`
		}
	}](ctx, c, "cluster", "status")
	if err != nil {
		return nil, 0, err
	}
	members := map[int]plan.Member{}
	for _, node := range status.Nodes {
		members[node.Node] = plan.Member{
			Up: node.State == "up", Replicas: node.Replicas, Lagging: node.Lagging, Rack: node.Rack}
	}
	return members, status.Leaderless, nil
}

// Topics describes the selected topics.
func (c Client) Topics(ctx context.Context, isSelected func(name string) bool) (map[string]*plan.Topic, error) {
	names, err := query[[]string](ctx, c, "topic", "list", "--all")
	if err != nil {
		return nil, err
	}
	topics := map[string]*plan.Topic{}
	for batch := range slices.Chunk(slices.DeleteFunc(names, func(name string) bool { return !isSelected(name) }), 200) {
		described, err := query[[]struct {
			Name       string
			Partitions []struct{ Replicas []int }
			Settings   []struct{ Name, Value, Source string }
		}](ctx, c, append([]string{"topic", "describe", "--"}, batch...)...)
		if err != nil {
			return nil, err
		}
		for _, one := range described {
			topic := &plan.Topic{Partitions: len(one.Partitions), Config: map[string]string{}}
			// A partition that is being moved lists both its old and its new replicas.
			for index, partition := range one.Partitions {
				if index == 0 || len(partition.Replicas) < topic.Replicas {
					topic.Replicas = len(partition.Replicas)
				}
			}
			for _, setting := range one.Settings {
				if setting.Source == "topic" {
					topic.Config[setting.Name] = setting.Value
				}
			}
			topics[one.Name] = topic
		}
	}
	return topics, nil
}

func (c Client) HasUser(ctx context.Context, name string) (bool, error) {
	type entry struct{ User string }
	users, err := query[[]entry](ctx, c, "user", "list")
	return slices.Contains(users, entry{name}), err
}

func (c Client) SetPassword(ctx context.Context, user, password string) error {
	_, err := c.execute(ctx, password, []string{"user", "add", user, "--password-file=-"})
	return err
}

// ACLs returns the ACLs that name the user.
func (c Client) ACLs(ctx context.Context, user string) ([]plan.ACL, error) {
	listed, err := query[[]map[string]string](ctx, c, "acl", "list", "--user="+user)
	var acls []plan.ACL
	for _, one := range listed {
		acl := plan.ACL{Permission: one["permission"], Operation: one["operation"], Resource: one["resource_type"],
			Name: one["resource_name"], Host: one["host"]}
		switch {
		case acl.Resource == "cluster":
			acl.Name = ""
		case one["pattern_type"] == "prefixed":
			acl.Name += "*"
		}
		if one["principal"] == "User:"+user {
			acls = append(acls, acl)
		}
	}
	return acls, err
}
