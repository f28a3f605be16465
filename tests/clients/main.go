// Command clients sends requests through a gateway with common libraries: gRPC, a WebSocket
// library and Go's HTTP/2. It also provides the upstream for them.
//
// It prints one line per result in the format of tests/lib/tap.sh, so that an end-to-end
// test can pass its output on.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

const usage = `usage: clients COMMAND
  origin HTTP_ADDRESS GRPC_ADDRESS [REPORT_FILE]
                            what stands behind: pages, a WebSocket echo, gRPC without TLS
  grpc ADDRESS [CA_FILE]    calls of every kind; without CA_FILE without TLS
  websocket URL [CA_FILE]   echoes of every kind
  load URL CA_FILE COUNT    so many clients that ask again and again, until a signal ends it
  tunnels URL CA_FILE COUNT so many WebSockets that echo again and again, until a signal ends it
  calls ADDRESS CA_FILE COUNT  so many streams of gRPC that do the same
`

func run(arguments []string) error {
	argument := func(i int) string {
		if i < len(arguments) {
			return arguments[i]
		}
		return ""
	}
	if len(arguments) < 2 {
		return errors.New(usage)
	}
	switch arguments[0] {
	case "origin":
		return serve(argument(1), argument(2), argument(3))
	case "grpc":
		return callAll(argument(1), argument(2))
	case "websocket":
		return echoAll(argument(1), argument(2))
	case "load":
		return loadUntil(ended(), argument(1), argument(2), argument(3))
	case "tunnels":
		return tunnelsUntil(ended(), argument(1), argument(2), argument(3))
	case "calls":
		return callsUntil(ended(), argument(1), argument(2), argument(3))
	}
	return errors.New(usage)
}

// ended is closed once a signal asks this process to end.
func ended() <-chan struct{} {
	signals := make(chan os.Signal, 1)
	done := make(chan struct{})
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		<-signals
		close(done)
	}()
	return done
}

// check prints a result. The calling test detects failures by the exit status.
func check(name string, err error) error {
	if err == nil {
		fmt.Println("ok " + name)
		return nil
	}
	fmt.Printf("not ok %s\n# %v\n", name, err)
	return errFailed
}

var errFailed = errors.New("a check failed")

func main() {
	if err := run(os.Args[1:]); err != nil {
		if !errors.Is(err, errFailed) {
			fmt.Fprintln(os.Stderr, "clients:", err)
		}
		os.Exit(1)
	}
}
