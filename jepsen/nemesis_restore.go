// The nemesis that restores a follower's data directory from an older copy.
package main

import (
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// restoreOnce copies a follower's directory, lets the follower acknowledge more writes, and
// puts the copy back. The leader stays up. The follower must catch up without an election.
//
// Membership changes rest meanwhile, because they could move the leadership or remove the
// follower before the leader has detected the loss (docs/reference/consistency.md).
func restoreOnce(c *cluster, random *rand.Rand) (func() error, error) {
	if err := c.waitLeader(); err != nil {
		return nil, err
	}
	var n *node
	for _, follower := range c.shuffled(random)[1:] {
		if !follower.isOut {
			n = follower
			break
		}
	}
	saved := filepath.Join(c.o.out, n.name+".copy")
	mend := func() error {
		os.RemoveAll(saved)
		return c.start(n)
	}

	n.kill()
	if err := replaceDirectory(saved, n.data); err != nil {
		return mend, err
	}
	if err := c.startAndCatchUp(n); err != nil {
		return mend, err
	}
	time.Sleep(c.o.pace)
	n.kill()
	if err := replaceDirectory(n.data, saved); err != nil {
		return mend, err
	}
	return mend, c.startAndCatchUp(n)
}

func replaceDirectory(to, from string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if said, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %s", from, firstLine(string(said)))
	}
	return nil
}

// servedRevision is 0 while the node does not answer.
func (c *cluster) servedRevision(n *node) uint64 {
	_, text := c.health(n, "/readyz?verbose")
	revision, _ := strconv.ParseUint(metric(text, "revision"), 10, 64)
	return revision
}

// startAndCatchUp waits until the node serves the newest revision that any node serves now.
func (c *cluster) startAndCatchUp(n *node) error {
	var wanted uint64
	for _, other := range c.others(n) {
		if revision := c.servedRevision(other); revision > wanted {
			wanted = revision
		}
	}
	if err := c.start(n); err != nil {
		return err
	}
	if err := until(upLimit, func() bool { return c.servedRevision(n) >= wanted }); err != nil {
		return fmt.Errorf("%s does not reach revision %d: %w", n.name, wanted, err)
	}
	return nil
}
