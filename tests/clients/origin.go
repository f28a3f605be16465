package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"

	"github.com/gorilla/websocket"
	"google.golang.org/grpc"
	pb "google.golang.org/grpc/interop/grpc_testing"
)

// serve answers until the process ends. What a page reports by POST /report
// goes to the file; the page itself, and what it loads, are files of the
// directory `page` where the process was started.
func serve(httpAddress, grpcAddress, reportFile string) error {
	listener, err := net.Listen("tcp", grpcAddress)
	if err != nil {
		return err
	}
	calls := grpc.NewServer()
	pb.RegisterTestServiceServer(calls, &answerer{})
	go calls.Serve(listener)

	pages := http.NewServeMux()
	pages.Handle("/", http.FileServer(http.Dir("page")))
	pages.HandleFunc("/hello", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "hello") })
	pages.HandleFunc("/echo", echo)
	pages.HandleFunc("/api", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("content-type", "application/json")
		fmt.Fprintf(w, `{"method":%q,"token":%q,"origin":%q}`, r.Method, r.Header.Get("x-token"), r.Header.Get("origin"))
	})
	pages.HandleFunc("/report", func(w http.ResponseWriter, r *http.Request) {
		report, err := io.ReadAll(r.Body)
		if err == nil { // atomic, so that a reader never sees part of it
			err = os.WriteFile(reportFile+".new", report, 0o644)
		}
		if err == nil {
			err = os.Rename(reportFile+".new", reportFile)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return http.ListenAndServe(httpAddress, pages)
}

// echo says again whatever it hears, and closes as it is closed.
func echo(w http.ResponseWriter, r *http.Request) {
	upgrader := websocket.Upgrader{
		Subprotocols:      []string{"echo"},
		EnableCompression: true,
		CheckOrigin:       func(*http.Request) bool { return true },
	}
	connection, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer connection.Close()
	for {
		kind, message, err := connection.ReadMessage()
		if err != nil {
			return
		}
		if err = connection.WriteMessage(kind, message); err != nil {
			return
		}
	}
}
