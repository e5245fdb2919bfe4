package main

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// Each node has a network namespace, joined by a veth pair to a bridge in the checker's own namespace.
// The clients sit on the bridge and reach every node, also during a partition.
const (
	subnet = "192.0.2"
	bridge = "nodes"
)

// A namespace is kept open by a process that does nothing, so that it outlives the node's process.
type namespace struct {
	holder  *exec.Cmd
	address string
}

func run(command *exec.Cmd) error {
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command.Args, " "), err, strings.TrimSpace(string(output)))
	}
	return nil
}

func runScript(command *exec.Cmd, lines ...string) error {
	command.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	return run(command)
}

func createBridge() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, each := range interfaces {
		if each.Flags&net.FlagUp != 0 {
			return errors.New("this network namespace is in use; start the checker with tests/linearizability/run")
		}
	}
	return runScript(exec.Command("ip", "-batch", "-"),
		"link set lo up",
		"link add "+bridge+" type bridge",
		"address add "+subnet+".254/24 dev "+bridge,
		"link set "+bridge+" up")
}

func createNamespace(number int) (*namespace, error) {
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := holder.Start(); err != nil {
		return nil, fmt.Errorf("creating a network namespace: %w", err)
	}
	space := &namespace{holder, fmt.Sprintf("%s.%d", subnet, number)}
	link := fmt.Sprintf("node%d", number)
	err := runScript(exec.Command("ip", "-batch", "-"),
		fmt.Sprintf("link add %s type veth peer name eth0 netns %d", link, holder.Process.Pid),
		"link set "+link+" master "+bridge+" up")
	if err != nil {
		return nil, err
	}
	return space, runScript(space.command("ip", "-batch", "-"),
		"link set lo up",
		"address add "+space.address+"/24 dev eth0",
		"link set eth0 up")
}

// The command runs in the namespace, with the process id that starting it gives.
func (space *namespace) command(words ...string) *exec.Cmd {
	enter := []string{"--target", strconv.Itoa(space.holder.Process.Pid), "--net"}
	return exec.Command("nsenter", append(enter, words...)...)
}

// dropFrom silently drops every packet from these addresses. Without any, it ends the partition.
func (space *namespace) dropFrom(addresses ...string) error {
	rules := []string{
		"add table ip partition",
		"flush table ip partition",
		"add chain ip partition input { type filter hook input priority 0; }",
	}
	for _, address := range addresses {
		rules = append(rules, "add rule ip partition input ip saddr "+address+" drop")
	}
	return runScript(space.command("nft", "-f", "-"), rules...)
}
