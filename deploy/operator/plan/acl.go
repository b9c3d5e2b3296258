package plan

import "slices"

// ACL is one ACL of a user. A name that ends in * is a prefix, and the cluster has no name.
type ACL struct {
	Permission, Operation, Resource, Name, Host string
}

// ChangeACLs returns the dlog commands that turn have into want. No intermediate state allows more than both do:
// new denials come first, and old denials go last.
func ChangeACLs(user string, have, want []ACL) [][]string {
	var commands [][]string
	change := func(verb, permission string, these, except []ACL) {
		for _, acl := range these {
			if acl.Permission != permission || slices.Contains(except, acl) {
				continue
			}
			resource := "--" + acl.Resource
			if acl.Resource != "cluster" {
				resource += "=" + acl.Name
			}
			commands = append(commands, []string{"acl", verb, "--" + permission + "=" + user,
				"--operation=" + acl.Operation, resource, "--host=" + acl.Host})
		}
	}
	change("add", "deny", want, have)
	change("delete", "allow", have, want)
	change("add", "allow", want, have)
	change("delete", "deny", have, want)
	return commands
}
